/* SPDX-License-Identifier: Apache-2.0
 *
 * share_offset_calls.c -- see share_offset_calls.h.
 */
#include "broker/coordinator/share_offset_calls.h"

#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"

static void call_ended(struct share_offset_call *call, enum wire_error error)
{
    struct share_offset_item *item = container_of(call, struct share_offset_item, call);
    struct share_offset_calls *calls = item->calls;
    item->error = error;
    item->calls = NULL;
    if (--calls->running == 0) {
        calls->done(calls);
    }
}

static uint64_t raft_group_of(const struct broker_shard *shard,
                              const struct share_offset_item *item)
{
    enum wire_error error = WIRE_ERROR_NONE;
    const struct cluster_topic *topic = topic_place_by_id(shard, &item->topic_id, &error);
    return topic != NULL ? topic_place_group(topic, item->partition) : 0;
}

void share_offset_calls_start(struct broker_shard *shard, struct share_offset_calls *calls)
{
    calls->running = 0;
    for (size_t i = 0; i < calls->count; i++) {
        struct share_offset_item *item = &calls->items[i];
        item->call.raft_group_id = raft_group_of(shard, item);
        if (item->error == WIRE_ERROR_NONE && item->call.raft_group_id == 0) {
            item->error = shard->metadata_is_loaded ? WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION
                                                    : WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
        }
        if (item->error == WIRE_ERROR_NONE) {
            item->call.group_id = calls->group_id;
            item->call.done = call_ended;
            item->calls = calls;
            calls->running++;
            share_offset_call_start(shard, &item->call);
        }
    }
    if (calls->running == 0) {
        calls->done(calls);
    }
}

void share_offset_calls_cancel(struct share_offset_calls *calls)
{
    for (size_t i = 0; i < calls->count; i++) {
        if (calls->items[i].calls != NULL) {
            share_offset_call_cancel(&calls->items[i].call);
        }
    }
}
