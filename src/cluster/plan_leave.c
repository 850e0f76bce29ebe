/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_leave.c -- plans how a broker leaves service: marks it as drained or leaving, and
 * unregisters it.
 *
 * Each step reads from the metadata what remains, so a new controller leader continues the work.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/metadata.h"
#include "cluster/plan.h"
#include "cluster/record.h"

#include "wire/broker_unregistered.h"
#include "wire/directory_given_up.h"

static const struct cluster_broker *find_broker(const struct cluster_metadata *metadata,
                                                uint32_t broker_id, struct cluster_problem *problem)
{
    const struct cluster_broker *broker = cluster_broker_find(metadata, broker_id);
    if (broker == NULL) {
        plan_refuse(problem, WIRE_ERROR_BROKER_ID_NOT_REGISTERED,
                    "broker %u is not part of the cluster", broker_id);
    }
    return broker;
}

/* ---- To leave, or to stay after all ---- */

/* Returns true when enough brokers remain for the replicas of every topic. */
static bool check_enough_brokers(const struct cluster_metadata *metadata, uint32_t leaver,
                                 struct cluster_problem *problem)
{
    struct metadata_want want;
    if (metadata_may_leave(metadata, leaver, &want)) {
        return true;
    }
    if (want.staying == 0) {
        plan_refuse(problem, WIRE_ERROR_POLICY_VIOLATION,
                    "broker %u is the last broker that is not leaving", leaver);
        return false;
    }
    plan_refuse(problem, WIRE_ERROR_POLICY_VIOLATION,
                "topic %.*s has %u replicas, and without broker %u there are %u brokers to hold "
                "them: add brokers first, or give it fewer replicas",
                (int)want.topic->name_length, want.topic->name, want.replicas, leaver,
                want.staying);
    return false;
}

void cluster_plan_decommission_broker(const struct cluster_metadata *metadata, uint32_t broker_id,
                                      struct wire_writer *record, struct cluster_problem *problem)
{
    if (find_broker(metadata, broker_id, problem) == NULL ||
        !check_enough_brokers(metadata, broker_id, problem)) {
        return;
    }
    cluster_record_write_leaving(record, broker_id, true);
    plan_accept(problem);
}

void cluster_plan_recommission_broker(const struct cluster_metadata *metadata, uint32_t broker_id,
                                      struct wire_writer *record, struct cluster_problem *problem)
{
    if (find_broker(metadata, broker_id, problem) == NULL) {
        return;
    }
    cluster_record_write_leaving(record, broker_id, false);
    plan_accept(problem);
}

void cluster_plan_unregister_broker(const struct cluster_metadata *metadata, uint32_t broker_id,
                                    struct wire_writer *record, struct cluster_problem *problem)
{
    const struct cluster_broker *broker = find_broker(metadata, broker_id, problem);
    if (broker == NULL) {
        return;
    }
    uint64_t replicas = cluster_broker_replica_count(metadata, broker_id);
    if (!broker->is_leaving || replicas > 0) {
        plan_refuse(problem, WIRE_ERROR_INVALID_REQUEST,
                    "broker %u holds %llu replicas: decommission it, which moves them away",
                    broker_id, (unsigned long long)replicas);
        return;
    }
    struct broker_unregistered_record unregistered = {.broker_id = broker_id};
    cluster_record_begin(record, CLUSTER_RECORD_BROKER_UNREGISTERED);
    broker_unregistered_record_encode(&unregistered, CLUSTER_RECORD_VERSION, record);
    plan_accept(problem);
}

void cluster_plan_give_up_directory(const struct cluster_metadata *metadata, uint32_t broker_id,
                                    struct wire_writer *record, struct cluster_problem *problem)
{
    const struct cluster_broker *broker = find_broker(metadata, broker_id, problem);
    if (broker == NULL) {
        return;
    }
    if (uuid_is_zero(&broker->directory.id)) {
        plan_refuse(problem, WIRE_ERROR_INVALID_REQUEST,
                    "broker %u has no data directory that could be invalidated", broker_id);
        return;
    }
    struct directory_given_up_record given_up = {.broker_id = broker_id,
                                                 .directory_id = broker->directory.id};
    cluster_record_begin(record, CLUSTER_RECORD_DIRECTORY_GIVEN_UP);
    directory_given_up_record_encode(&given_up, CLUSTER_RECORD_VERSION, record);
    plan_accept(problem);
}

void cluster_plan_forbid_returns(const struct cluster_metadata *metadata,
                                 struct wire_writer *record)
{
    for (size_t i = 0; i < metadata->given_up_count; i++) {
        if (metadata->given_up[i].may_return) {
            cluster_record_begin(record, CLUSTER_RECORD_DIRECTORY_GIVEN_UP);
            directory_given_up_record_encode(&(struct directory_given_up_record){0},
                                             CLUSTER_RECORD_VERSION, record);
            return;
        }
    }
}

void cluster_plan_drain_broker(const struct cluster_metadata *metadata, uint32_t broker_id,
                               enum cluster_drain drain, struct wire_writer *record,
                               struct cluster_problem *problem)
{
    if (find_broker(metadata, broker_id, problem) != NULL) {
        cluster_record_write_drained(record, broker_id, drain);
        plan_accept(problem);
    }
}
