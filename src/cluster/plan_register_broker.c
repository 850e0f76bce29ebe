/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_register_broker.c -- checks the registration of a broker and writes its record.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/feature.h"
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
        bool stores_both =
            cluster_feature_level(metadata, CLUSTER_FEATURE_FLOTILLA) >= CLUSTER_LEVEL_FOUNDING_ID;
        cluster_id = is_chosen ? *chosen_id : broker->incarnation; /* which is random */
        founding_id = stores_both ? broker->incarnation : cluster_id;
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
    bool has_observers =
        cluster_feature_level(metadata, CLUSTER_FEATURE_FLOTILLA) >= CLUSTER_LEVEL_BALANCE;
    size_t count_max =
        has_observers ? CLUSTER_BROKERS_ADMITTED_MAX : CLUSTER_BROKERS_WITHOUT_OBSERVERS_MAX;
    if (cluster_broker_count(metadata) >= count_max &&
        cluster_broker_find(metadata, broker->id) == NULL) {
        plan_refuse(problem, WIRE_ERROR_POLICY_VIOLATION,
                    "the cluster has %zu brokers, which is the maximum%s", count_max,
                    has_observers ? "" : " at its feature level: run flotilla cluster upgrade");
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
