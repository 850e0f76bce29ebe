/* SPDX-License-Identifier: Apache-2.0
 *
 * share_host.c -- see share_host.h.
 */
#include "broker/coordinator/share_host.h"

#include "base/memory.h"
#include "broker/coordinator/coordinator.h"
#include "broker/coordinator/share_offset_calls.h"
#include "broker/state/broker_shard.h"
#include "cluster/feature.h"
#include "consumer/share/share.h"
#include "share/hold.h"

_Static_assert(SHARE_GROUP_ID_BYTES_MAX <= SHARE_HOLD_GROUP_ID_BYTES_MAX, "each group has a hold");

enum wire_error share_host_check_feature(const struct broker_shard *shard)
{
    if (!shard->metadata_is_loaded) {
        return WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    }
    int16_t level = cluster_feature_level(shard->metadata, CLUSTER_FEATURE_SHARE);
    return level >= CLUSTER_SHARE_GROUPS ? WIRE_ERROR_NONE : WIRE_ERROR_UNSUPPORTED_VERSION;
}

const char *share_host_explain(enum wire_error error)
{
    if (error == WIRE_ERROR_UNSUPPORTED_VERSION) {
        return "The feature share.version is off: run flotilla cluster upgrade.";
    }
    if (error == WIRE_ERROR_INVALID_GROUP_ID) {
        return "The id of a share group has 1 to 400 bytes.";
    }
    if (error == WIRE_ERROR_NON_EMPTY_GROUP) {
        return "The share group has members: stop them first.";
    }
    return error == WIRE_ERROR_GROUP_ID_NOT_FOUND ? "No share group has this id." : NULL;
}

/* ---- Members ---- */

static void add_member(struct wire_string member_id, void *members)
{
    share_members_add(members, member_id);
}

void share_host_list_members(struct broker_shard *shard, const struct share_message *message)
{
    struct coordinator *runtime =
        coordinator_find(shard, INTERNAL_TOPIC_OFFSETS, (uint64_t)message->body.raft_group_id);
    struct wire_writer members;
    wire_writer_init(&members, 256);
    bool is_known = runtime != NULL && coordinator_leads(runtime) &&
                    share_walk_members(coordinator_enter(runtime), message->body.group_id,
                                       add_member, &members);
    const struct tell_shares_request answer = {
        .kind = SHARE_MESSAGE_ANSWER,
        .call_id = message->body.call_id,
        .error_code = is_known ? WIRE_ERROR_NONE : WIRE_ERROR_GROUP_ID_NOT_FOUND,
        .value = {members.buf->data, (int32_t)members.buf->length_bytes}};
    share_message_send(shard, message->from_broker_id, &answer);
    wire_writer_free(&members);
}

/* ---- Tasks ---- */

struct task_calls {
    struct share_offset_calls calls; /* first */
    struct share_task *task;
    struct share_offset_item items[];
};

static void task_ended(struct share_offset_calls *calls)
{
    struct task_calls *work = container_of(calls, struct task_calls, calls);
    struct share_task *task = work->task;
    for (size_t i = 0; i < calls->count; i++) {
        enum wire_error error = calls->items[i].error;
        task->partitions[i].is_done =
            error == WIRE_ERROR_NONE ||
            (task->deletes && error == WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    }
    memory_free(work);
    share_task_return(task);
}

static void start_task(void *owner, struct share_task *task)
{
    size_t count = (size_t)task->partition_count;
    struct task_calls *work = memory_allocate_zeroed(sizeof *work + count * sizeof work->items[0]);
    work->calls = (struct share_offset_calls){
        .group_id = task->group_id, .items = work->items, .count = count, .done = task_ended};
    work->task = task;
    for (size_t i = 0; i < count; i++) {
        work->items[i].call.action = task->deletes ? SHARE_OFFSET_DELETE : SHARE_OFFSET_INITIALIZE;
        work->items[i].call.is_added = task->partitions[i].is_added && !task->deletes;
        work->items[i].topic_id = task->topic_id;
        work->items[i].partition = task->partitions[i].index;
    }
    task->host_state = work;
    share_offset_calls_start(owner, &work->calls);
}

static void cancel_task(void *owner, struct share_task *task)
{
    (void)owner;
    struct task_calls *work = task->host_state;
    share_offset_calls_cancel(&work->calls);
    memory_free(work);
}

void share_host_attach(struct broker_shard *shard, struct consumer_table *table)
{
    share_set_host(table, &(struct share_host){start_task, cancel_task, shard});
}
