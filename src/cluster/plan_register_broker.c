/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_register_broker.c -- checks the registration of a broker and writes its record.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/plan.h"
#include "cluster/record.h"

/* The first registration proposes the cluster's ids, and the later ones repeat them. */
static void write_registration(const struct cluster_metadata *metadata,
                               const struct cluster_broker *broker, const struct uuid *chosen_id,
                               struct wire_writer *record)
{
    struct uuid cluster_id = cluster_metadata_id(metadata);
    struct uuid founding_id = cluster_founding_id(metadata);
    if (cluster_broker_count(metadata) == 0) {
        bool is_chosen = chosen_id != NULL && !uuid_is_zero(chosen_id);
        cluster_id = is_chosen ? *chosen_id : broker->incarnation; /* which is random */
        founding_id = broker->incarnation;
    }
    cluster_record_write_broker(record, broker, &cluster_id, &founding_id);
}

void cluster_plan_register_broker(const struct cluster_metadata *metadata,
                                  const struct cluster_broker *broker, const struct uuid *chosen_id,
                                  struct wire_writer *record, struct cluster_problem *problem)
{
    if (broker->id < 1 || broker->id > INT32_MAX) {
        plan_refuse(problem, WIRE_ERROR_INVALID_REQUEST,
                    "broker id %u is out of range; use 1 to %d", broker->id, INT32_MAX);
        return;
    }
    if (broker->kafka_host[0] == '\0' || broker->kafka_port == 0 || broker->peer_host[0] == '\0' ||
        broker->peer_port == 0) {
        plan_refuse(problem, WIRE_ERROR_INVALID_REQUEST,
                    "broker %u sent no address for clients or for brokers", broker->id);
        return;
    }
    if (cluster_broker_count(metadata) >= CLUSTER_BROKERS_ADMITTED_MAX &&
        cluster_broker_find(metadata, broker->id) == NULL) {
        plan_refuse(problem, WIRE_ERROR_POLICY_VIOLATION,
                    "the cluster has %d brokers, which is the maximum",
                    CLUSTER_BROKERS_ADMITTED_MAX);
        return;
    }
    enum cluster_directory_verdict verdict =
        cluster_directory_judge(metadata, broker->id, &broker->directory);
    if (verdict != CLUSTER_DIRECTORY_CURRENT) {
        plan_refuse(problem, cluster_directory_error(verdict), "%s",
                    cluster_directory_text(verdict));
        return;
    }
    write_registration(metadata, broker, chosen_id, record);
    plan_accept(problem);
}
