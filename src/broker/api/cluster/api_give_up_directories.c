/* SPDX-License-Identifier: Apache-2.0
 *
 * api_give_up_directories.c -- GiveUpDirectories (1018), on the controller leader: an operator has
 * declared brokers lost (lost_brokers.h).
 *
 * Raft groups have continued without the data of these brokers.  The controller therefore records
 * that their data directories are lost, and refuses a broker that returns with one.  A running
 * broker is left alone: either it has lost nothing, or it returned with an empty directory and its
 * registration has given up the old one.  After every recovery, also one without lost brokers, the
 * cluster takes no such displaced directory back.
 *
 * Locality: shard 0.
 */
#include "base/array.h"
#include "base/trace.h"
#include "broker/api/api.h"
#include "broker/controller/metadata_write.h"
#include "broker/peer/live_brokers.h"
#include "broker/peer/peer_link.h"
#include "broker/route/leader_table.h"
#include "broker/state/broker_shard.h"
#include "cluster/plan.h"
#include "wire/give_up_directories.h"

#include <inttypes.h>

#define NAMED_MAX 100 /* limit for the partitions without a copy whose topics the log names */

/* ---- Partitions without a copy ---- */

static bool is_gone(const struct broker_shard *shard, const struct cluster_partition *partition,
                    const struct give_up_directories_request *lost)
{
    uint32_t leader = 0;
    uint64_t term = 0;
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        if (!array_has_id(lost->broker_ids, (size_t)lost->broker_ids_count,
                          partition->replicas[i])) {
            return false;
        }
    }
    return !leader_table_get(shard->leaders, partition->raft_group_id, &leader, &term) ||
           !broker_is_live(shard, leader);
}

static uint32_t count_gone(const struct broker_shard *shard,
                           const struct give_up_directories_request *lost)
{
    const struct cluster_topic *topic = NULL;
    size_t position = 0;
    uint32_t count = 0;
    while ((topic = cluster_topic_next(shard->metadata, &position)) != NULL) {
        uint32_t of_topic = 0;
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            of_topic += is_gone(shard, &topic->partitions[i], lost) ? 1 : 0;
        }
        if (of_topic > 0 && count < NAMED_MAX) {
            trace_warn("No copy is left of %" PRIu32 " partitions of topic %s: delete it", of_topic,
                       topic->name);
        }
        count += of_topic;
    }
    return count;
}

/* ---- The write ---- */

/* Returns true when a broker runs on another directory than the metadata names.  Its registration
 * is about to displace a directory from before the recovery. */
static bool awaits_registration(const struct broker_shard *shard)
{
    bool awaits = !shard->metadata_is_loaded;
    size_t position = 0;
    const struct cluster_broker *broker;
    while (!awaits && (broker = cluster_broker_next(shard->metadata, &position)) != NULL) {
        const struct peer_status *status = peer_link_status(shard->links, broker->id);
        awaits = status != NULL && status->is_attached && !uuid_is_zero(&broker->directory.id) &&
                 !uuid_is_zero(&status->directory_id) &&
                 !uuid_equal(&status->directory_id, &broker->directory.id);
    }
    return awaits;
}

static void plan_forbid_returns(const struct broker_shard *shard, struct metadata_plan *plan)
{
    if (awaits_registration(shard)) {
        plan_refuse(&plan->problem, WIRE_ERROR_BROKER_NOT_AVAILABLE,
                    "a broker has yet to register");
    } else {
        cluster_plan_forbid_returns(shard->metadata, &plan->record);
    }
}

static void plan_give_up(struct metadata_write *write, uint32_t item, struct metadata_plan *plan)
{
    const struct give_up_directories_request *body = write->body;
    const struct broker_shard *shard = write->request->shard;
    if (item == (uint32_t)body->broker_ids_count) {
        plan_forbid_returns(shard, plan);
        return;
    }
    uint32_t broker_id = body->broker_ids[item];
    struct cluster_problem problem; /* no error for the sender */
    if (broker_is_live(shard, broker_id)) {
        return;
    }
    cluster_plan_give_up_directory(shard->metadata, broker_id, &plan->record, &problem);
    if (problem.error != WIRE_ERROR_NONE) {
        trace_info("No data directory to invalidate: %s", problem.message);
        return;
    }
    trace_warn("The data directory of broker %" PRIu32 " is declared lost, and refused from now on",
               broker_id);
}

static void respond(struct metadata_write *write)
{
    struct give_up_directories_response response = {.error_code = (int16_t)write->refusal.error};
    for (uint32_t i = 0; i < write->count; i++) {
        /* INVALID_REQUEST: the broker has registered with another directory since the plan. */
        enum wire_error error = write->results[i].error;
        if (error != WIRE_ERROR_NONE && error != WIRE_ERROR_INVALID_REQUEST) {
            response.error_code = (int16_t)error;
        }
    }
    if (write->refusal.error == WIRE_ERROR_NONE) {
        response.partitions_gone = (int32_t)count_gone(write->request->shard, write->body);
    }
    give_up_directories_respond(write->request, &response);
}

void api_give_up_directories(struct request *request, struct give_up_directories_request *body)
{
    static const struct metadata_write_type type = {.plan = plan_give_up, .respond = respond};
    struct metadata_write *write =
        metadata_write_new(&type, request, body, body->broker_ids_count + 1);
    if (write != NULL) {
        metadata_write_run(write);
    }
}
