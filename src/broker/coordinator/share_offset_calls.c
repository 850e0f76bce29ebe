/* SPDX-License-Identifier: Apache-2.0
 *
 * share_offset_calls.c -- see share_offset_calls.h.
 */
#include "broker/coordinator/share_offset_calls.h"

#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"

/* Each running call has a message with the group's id under way. */
#define RUNNING_MAX 1024
#define RUNNING_ID_BYTES_MAX (256u << 10)
#define START_WITHIN_NS (5 * NS_PER_SECOND)

static void start_more(struct share_offset_calls *calls);

static void call_ended(struct share_offset_call *call, enum wire_error error)
{
    struct share_offset_item *item = container_of(call, struct share_offset_item, call);
    struct share_offset_calls *calls = item->calls;
    item->error = error;
    item->calls = NULL;
    calls->running--;
    start_more(calls);
}

static uint64_t raft_group_of(const struct broker_shard *shard,
                              const struct share_offset_item *item)
{
    enum wire_error error = WIRE_ERROR_NONE;
    const struct cluster_topic *topic = topic_place_by_id(shard, &item->topic_id, &error);
    return topic != NULL ? topic_place_group(topic, item->partition) : 0;
}

/* Returns why the call cannot be made, or NONE. */
static enum wire_error route(const struct share_offset_calls *calls, struct share_offset_item *item)
{
    const struct broker_shard *shard = calls->shard;
    if (!shard->metadata_is_loaded || io_now_ns(shard->loop) > calls->last_start_ns) {
        return WIRE_ERROR_COORDINATOR_NOT_AVAILABLE;
    }
    item->call.raft_group_id = raft_group_of(shard, item);
    return item->call.raft_group_id != 0 ? WIRE_ERROR_NONE : WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
}

static void start_more(struct share_offset_calls *calls)
{
    while (calls->next < calls->count && calls->running < RUNNING_MAX &&
           calls->running * (size_t)calls->group_id.length < RUNNING_ID_BYTES_MAX) {
        struct share_offset_item *item = &calls->items[calls->next++];
        if (item->error == WIRE_ERROR_NONE) {
            item->error = route(calls, item);
        }
        if (item->error == WIRE_ERROR_NONE) {
            item->call.group_id = calls->group_id;
            item->call.done = call_ended;
            item->calls = calls;
            calls->running++;
            share_offset_call_start(calls->shard, &item->call);
        }
    }
    if (calls->running == 0) {
        calls->done(calls);
    }
}

void share_offset_calls_start(struct broker_shard *shard, struct share_offset_calls *calls)
{
    calls->shard = shard;
    calls->last_start_ns = io_now_ns(shard->loop) + START_WITHIN_NS;
    start_more(calls);
}

void share_offset_calls_cancel(struct share_offset_calls *calls)
{
    for (size_t i = 0; i < calls->count; i++) {
        if (calls->items[i].calls != NULL) {
            share_offset_call_cancel(&calls->items[i].call);
        }
    }
}
