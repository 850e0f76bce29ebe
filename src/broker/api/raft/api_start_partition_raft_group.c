/* SPDX-License-Identifier: Apache-2.0
 *
 * api_start_partition_raft_group.c -- StartPartitionRaftGroup (1003): starts the Raft group of a
 * partition here, for the controller leader.
 *
 * For a group that runs already, the response is "Raft group already running".  This response
 * counts as success when partition and members are the same: the reconciler was faster and has
 * logged the start.
 *
 * A broker with a new data directory may have lost a replica, with its votes, in the old one.
 * Until the broker sees its registration in the metadata, it cannot tell such a group from a new
 * one.  The request waits for that, and is refused when it takes too long; the reconciler then
 * starts the group later.
 *
 * Locality: shard 0.
 */
#include "base/assert.h"
#include "base/list.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/api/api.h"
#include "broker/partition/replica_error.h"
#include "broker/reconcile/group_order.h"
#include "broker/reconcile/reconciler.h"
#include "broker/route/delayed_operation.h"
#include "broker/state/broker_process.h"
#include "wire/start_partition_raft_group.h"

#include <inttypes.h>
#include <string.h>

#define KNOWING_NS 2000000000ull

struct start_work {
    struct delayed_operation knows; /* waits until the metadata is known */
    struct request *request;
    struct partition_spec spec;
    const char *objection; /* NULL, or why the group cannot be started */
};

static void respond(struct request *request, bool success, enum wire_error error,
                    const char *message)
{
    struct start_partition_raft_group_response response;
    start_partition_raft_group_response_init(&response);
    response.success = success;
    response.error_code = (int16_t)error;
    response.message = wire_string_from(message);
    start_partition_raft_group_respond(request, &response);
}

static const char *join_text(bool join)
{
    return join ? "true" : "false";
}

static void start_group_started(void *context, const struct group_order_result *result)
{
    struct start_work *work = context;
    struct request *request = work->request;
    const struct partition_spec *spec = &work->spec;
    const char *text = result->result == REPLICA_BAD_REQUEST && work->objection != NULL
                           ? work->objection
                           : replica_result_text(result->result);
    if (result->result == REPLICA_OK) {
        partition_spec_trace_started(spec);
        respond(request, true, WIRE_ERROR_NONE, "");
    } else if (result->runs_the_same) {
        respond(request, true, WIRE_ERROR_NONE, text);
    } else {
        trace_warn("Failed to start Raft group %" PRIu64 " for partition %s-%" PRIu32 ": %s",
                   spec->raft_group_id, spec->topic, spec->partition, text);
        respond(request, false, replica_error(result->result), text);
    }
    memory_free(work);
}

/* Returns NULL, or why the members cannot found the group here. */
static const char *read_members(const struct start_partition_raft_group_request *message,
                                const struct broker_shard *shard, struct raft_membership *members)
{
    bool has_self = false;
    if (message->members_count < 1 || message->members_count > CLUSTER_REPLICAS_MAX) {
        return "a group needs 1 to 15 members";
    }
    for (int32_t i = 0; i < message->members_count; i++) {
        uint32_t broker_id = message->members[i].broker_id;
        has_self = has_self || broker_id == shard->broker_id;
        uint32_t at = members->voter_count++;
        while (at > 0 && members->voters[at - 1] > broker_id) {
            members->voters[at] = members->voters[at - 1];
            at--;
        }
        members->voters[at] = broker_id;
    }
    if (!raft_membership_is_valid(members)) {
        return "the list of members is invalid";
    }
    return has_self || message->join ? NULL : "this broker is not a member of the group";
}

/* Returns NULL, or what is wrong with the request.  The caller has checked the group id. */
static const char *read_spec(const struct start_partition_raft_group_request *message,
                             const struct broker_shard *shard, struct partition_spec *spec)
{
    memset(spec, 0, sizeof *spec);
    spec->raft_group_id = (uint64_t)message->raft_group_id;
    const char *error =
        cluster_topic_name_error(message->topic_name.data, (size_t)message->topic_name.length);
    if (error != NULL) {
        return error;
    }
    memcpy(spec->topic, message->topic_name.data, (size_t)message->topic_name.length);
    if (message->partition < 0 || message->partition >= CLUSTER_PARTITIONS_PER_TOPIC_MAX ||
        uuid_is_zero(&message->topic_id)) {
        return "the partition number or the topic id is invalid";
    }
    spec->topic_id = message->topic_id;
    spec->partition = (uint32_t)message->partition;
    spec->join = message->join;
    spec->preferred = message->members_count > 0 ? message->members[0].broker_id : 0;
    return read_members(message, shard, &spec->members);
}

static void start(struct start_work *work)
{
    struct broker_shard *shard = work->request->shard;
    require(work->spec.join || reconciler_knows_founding(shard));
    work->spec.join = work->spec.join || reconciler_must_join(shard, work->spec.raft_group_id);
    group_order_start(shard, &work->spec, work->objection, start_group_started, work);
}

static bool knows(struct delayed_operation *condition)
{
    struct start_work *work = container_of(condition, struct start_work, knows);
    return work->spec.join || reconciler_knows_founding(work->request->shard);
}

static void start_group_waited(struct delayed_operation *condition, bool in_time)
{
    struct start_work *work = container_of(condition, struct start_work, knows);
    if (in_time) {
        start(work);
        return;
    }
    const char *error = "whether the group is older than the data directory is not known yet";
    trace_warn("Failed to start Raft group %" PRIu64 ": %s", work->spec.raft_group_id, error);
    respond(work->request, false, WIRE_ERROR_REPLICA_NOT_AVAILABLE, error);
    memory_free(work);
}

static const char *group_id_error(int64_t raft_group_id)
{
    if (raft_group_id <= 0) {
        return replica_result_text(REPLICA_INVALID_GROUP_ID);
    }
    return raft_group_id < CLUSTER_FIRST_PARTITION_GROUP_ID
               ? "the group id does not belong to a partition"
               : NULL;
}

void api_start_partition_raft_group(struct request *request,
                                    struct start_partition_raft_group_request *body)
{
    trace_info("Received StartPartitionRaftGroup request: GroupID=%" PRId64
               ", Topic=%.*s, Partition=%" PRId32 ", Join=%s",
               body->raft_group_id, (int)body->topic_name.length, body->topic_name.data,
               body->partition, join_text(body->join));
    const char *error = group_id_error(body->raft_group_id);
    if (error != NULL) {
        trace_warn("Failed to start Raft group %" PRId64 ": %s", body->raft_group_id, error);
        respond(request, false, WIRE_ERROR_INVALID_REQUEST, error);
        return;
    }
    struct start_work *work = memory_allocate_zeroed(sizeof *work);
    work->request = request;
    work->objection = read_spec(body, request->shard, &work->spec);
    if (knows(&work->knows)) {
        start(work);
        return;
    }
    work->knows.holds = knows;
    work->knows.done = start_group_waited;
    delayed_operation_start(request->shard, &work->knows,
                            io_now_ns(request->shard->loop) + KNOWING_NS);
}
