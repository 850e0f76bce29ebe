/* SPDX-License-Identifier: Apache-2.0
 *
 * api_stop_partition_raft_group.c -- StopPartitionRaftGroup (1004): stops the Raft group of a
 * deleted partition and removes its data.
 *
 * Stopping a group that does not run succeeds and still writes its tombstone, so that a late start
 * request cannot bring the group back.
 *
 * Locality: shard 0.
 */
#include "base/memory.h"
#include "base/trace.h"
#include "broker/api/api.h"
#include "broker/partition/replica_error.h"
#include "broker/reconcile/group_order.h"
#include "broker/state/broker_process.h"
#include "wire/stop_partition_raft_group.h"

#include <inttypes.h>
#include <string.h>

struct stop_work {
    struct request *request;
    uint64_t raft_group_id;
    uint32_t partition;
    char topic[CLUSTER_TOPIC_NAME_BYTES_MAX + 1];
};

static void respond(struct request *request, bool success, enum wire_error error,
                    const char *message)
{
    struct stop_partition_raft_group_response response;
    stop_partition_raft_group_response_init(&response);
    response.success = success;
    response.error_code = (int16_t)error;
    response.message = wire_string_from(message);
    stop_partition_raft_group_respond(request, &response);
}

static void stop_group_stopped(void *context, const struct group_order_result *result)
{
    struct stop_work *work = context;
    const char *text = replica_result_text(result->result);
    bool is_gone = result->result == REPLICA_OK || result->result == REPLICA_NOT_RUNNING ||
                   result->result == REPLICA_DELETED;
    if (is_gone) {
        trace_info("Successfully stopped Raft group %" PRIu64 " for partition %s-%" PRIu32,
                   work->raft_group_id, work->topic, work->partition);
        respond(work->request, true, WIRE_ERROR_NONE, result->result == REPLICA_OK ? "" : text);
    } else {
        trace_warn("Failed to stop Raft group %" PRIu64 " for partition %s-%" PRIu32 ": %s",
                   work->raft_group_id, work->topic, work->partition, text);
        respond(work->request, false, replica_error(result->result), text);
    }
    memory_free(work);
}

static const char *objection(const struct stop_partition_raft_group_request *message)
{
    if (message->raft_group_id <= 0) {
        return replica_result_text(REPLICA_INVALID_GROUP_ID);
    }
    if (message->raft_group_id < CLUSTER_FIRST_PARTITION_GROUP_ID) {
        return "the group id does not belong to a partition";
    }
    if (message->partition < 0) {
        return "the partition number or the topic id is invalid";
    }
    return cluster_topic_name_error(message->topic_name.data, (size_t)message->topic_name.length);
}

void api_stop_partition_raft_group(struct request *request,
                                   struct stop_partition_raft_group_request *body)
{
    trace_info("Received StopPartitionRaftGroup request: GroupID=%" PRId64
               ", Topic=%.*s, Partition=%" PRId32,
               body->raft_group_id, (int)body->topic_name.length, body->topic_name.data,
               body->partition);
    const char *error = objection(body);
    if (error != NULL) {
        trace_warn("Failed to stop Raft group %" PRId64 ": %s", body->raft_group_id, error);
        respond(request, false, WIRE_ERROR_INVALID_REQUEST, error);
        return;
    }
    struct stop_work *work = memory_allocate_zeroed(sizeof *work);
    work->request = request;
    work->raft_group_id = (uint64_t)body->raft_group_id;
    work->partition = (uint32_t)body->partition;
    memcpy(work->topic, body->topic_name.data, (size_t)body->topic_name.length);
    group_order_remove(request->shard, work->raft_group_id, stop_group_stopped, work);
}
