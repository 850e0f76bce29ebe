/* SPDX-License-Identifier: Apache-2.0
 *
 * api_give_up_directories.c -- GiveUpDirectories (1018), on the controller leader: an operator has
 * declared brokers lost (lost_brokers.h).
 *
 * Raft groups have continued without the data of these brokers.  The controller therefore records
 * that their data directories are lost, and refuses a broker that returns with one.  A running
 * broker is left alone: either it has lost nothing, or it returned with an empty directory and its
 * registration has given up the old one.
 *
 * Locality: shard 0.
 */
#include "base/memory.h"
#include "base/trace.h"
#include "broker/api/api.h"
#include "broker/controller/controller.h"
#include "broker/peer/live_brokers.h"
#include "broker/route/leader_table.h"
#include "broker/state/broker_shard.h"
#include "wire/give_up_directories.h"

#include <inttypes.h>

#define NAMED_MAX 100 /* limit for the partitions without a copy whose topics the log names */

struct giving_up {
    struct request *request;
    uint32_t records; /* number of records being committed, plus one for the handler */
    enum wire_error error;
    uint32_t partitions_gone;
};

static void give_up_directories_respond(struct request *request, enum wire_error error,
                                        uint32_t partitions_gone)
{
    struct give_up_directories_response response;
    struct wire_writer body;
    give_up_directories_response_init(&response);
    response.error_code = (int16_t)error;
    response.partitions_gone = (int32_t)partitions_gone;
    wire_writer_init(&body, 16);
    give_up_directories_response_encode(&response, request->version, &body);
    request_respond(request, &body);
}

static void one_less(struct giving_up *giving_up)
{
    if (--giving_up->records == 0) {
        give_up_directories_respond(giving_up->request, giving_up->error,
                                    giving_up->partitions_gone);
        memory_free(giving_up);
    }
}

static void give_up_directories_recorded(void *context, enum wire_error error,
                                         const struct cluster_change *change)
{
    struct giving_up *giving_up = context;
    (void)change;
    /* The record was refused when it was applied: the broker has registered with another directory
     * since. */
    if (error != WIRE_ERROR_NONE && error != WIRE_ERROR_INVALID_REQUEST) {
        giving_up->error = error;
    }
    one_less(giving_up);
}

static void give_up(struct giving_up *giving_up, uint32_t broker_id)
{
    struct broker_shard *shard = giving_up->request->shard;
    struct wire_writer record;
    struct cluster_problem problem;
    if (broker_is_live(shard, broker_id)) {
        return;
    }
    wire_writer_init(&record, 64);
    cluster_plan_give_up_directory(shard->metadata, broker_id, &record, &problem);
    if (problem.error != WIRE_ERROR_NONE) {
        wire_writer_free(&record);
        trace_info("No data directory to give up: %s", problem.message);
        return;
    }
    trace_warn("The data directory of broker %" PRIu32
               " is given up for lost, and refused from now on",
               broker_id);
    giving_up->records++;
    controller_propose(shard, &record, give_up_directories_recorded, giving_up);
}

/* ---- What no broker has a copy of ---- */

static bool is_among(const struct give_up_directories_request *lost, uint32_t broker_id)
{
    for (int32_t i = 0; i < lost->broker_ids_count; i++) {
        if (lost->broker_ids[i] == broker_id) {
            return true;
        }
    }
    return false;
}

static bool is_gone(const struct broker_shard *shard, const struct cluster_partition *partition,
                    const struct give_up_directories_request *lost)
{
    uint32_t leader = 0;
    uint64_t term = 0;
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        if (!is_among(lost, partition->replicas[i])) {
            return false;
        }
    }
    return !leader_table_get(shard->leaders, partition->group_id, &leader, &term) ||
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

void api_give_up_directories(struct request *request)
{
    struct give_up_directories_request message;
    struct wire_cursor cursor = request_cursor(request);
    if (!give_up_directories_request_decode(&message, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    if (!controller_is_leader(request->shard)) {
        give_up_directories_respond(request, WIRE_ERROR_NOT_CONTROLLER, 0);
        return;
    }
    struct giving_up *giving_up = memory_allocate_zeroed(sizeof *giving_up);
    giving_up->request = request;
    giving_up->records = 1;
    giving_up->partitions_gone = count_gone(request->shard, &message);
    for (int32_t i = 0; i < message.broker_ids_count; i++) {
        give_up(giving_up, message.broker_ids[i]);
    }
    one_less(giving_up);
}
