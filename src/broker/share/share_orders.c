/* SPDX-License-Identifier: Apache-2.0
 *
 * share_orders.c -- serves the calls of share_offset_call.h at the leader of the partition.
 *
 * An order waits in its share-partition until the state is loaded, and then until its effect is
 * saved.  Its caller repeats it after every error that a repeat may mend.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "broker/share/share_partition.h"
#include "broker/state/broker_shard.h"

#include <string.h>

/* Limit for the orders of a share-partition, which pile up while its coordinator is away. */
#define ORDERS_MAX 256

struct order {
    struct list_node node;
    struct share_wait save;
    struct share_partition *share;
    enum share_offset_action action;
    uint32_t from_broker_id;
    int64_t call_id; /* 0: nobody waits for the answer */
    int64_t start_offset;
    uint64_t member;
    int32_t state_epoch;
    int32_t unpark_count; /* the most records to release, and with is_done the released ones */
    int64_t unpark_id;
    bool wants_state;
    bool is_added;
    bool is_done; /* but for the flush */
    int32_t state_bytes;
    uint8_t state[];
};

static void answer(const struct order *order, enum wire_error error, bool has_state)
{
    static const struct share_progress none = {
        .start_offset = -1, .lag = -1, .oldest_ms = -1, .grace_left_ms = -1, .leader_epoch = -1};
    const struct share_partition *share = order->share;
    const struct share_progress progress = has_state ? share_progress_of(share) : none;
    struct wire_writer state;
    wire_writer_init(&state, 0);
    if (has_state && order->wants_state) {
        share_state_encode_window((share_state){.raft_group_id = (int64_t)share->raft_group_id},
                                  &share->window, &state);
    }
    const struct tell_shares_request body = {
        .kind = SHARE_MESSAGE_ANSWER,
        .call_id = order->call_id,
        .error_code = (int16_t)error,
        .value = {state.buf->data, (int32_t)state.buf->length_bytes},
        .state_epoch = share->state_epoch,
        .start_offset = progress.start_offset,
        .lag = progress.lag,
        .oldest_ms = progress.oldest_ms,
        .leader_epoch = progress.leader_epoch,
        .acquired = progress.acquired,
        .retrying = progress.retrying,
        .archiving = progress.archiving,
        .parked = progress.parked,
        .grace_left_ms = progress.grace_left_ms,
        .unpark_count = order->is_done ? order->unpark_count : 0,
        .accepted = progress.outcomes.of[SHARE_ACCEPTED],
        .dead_letters = progress.outcomes.of[SHARE_DEAD_LETTER],
        .dropped_by_attempts = progress.outcomes.of[SHARE_DROPPED_ATTEMPTS],
        .dropped_by_retention = progress.outcomes.of[SHARE_DROPPED_RETENTION],
        .dropped_by_compaction = progress.outcomes.of[SHARE_DROPPED_COMPACTION],
        .skipped = progress.outcomes.of[SHARE_SKIPPED],
        .obstacle = (int8_t)progress.obstacle};
    share_message_send(share->shard, order->from_broker_id, &body);
    wire_writer_free(&state);
}

static void finish(struct order *order, enum wire_error error, bool has_state)
{
    if (order->call_id != 0) {
        answer(order, error, has_state);
    }
    list_remove(&order->node);
    list_remove(&order->save.node);
    memory_free(order);
}

static void saved(struct share_wait *wait, enum wire_error error)
{
    finish(container_of(wait, struct order, save), error, error == WIRE_ERROR_NONE);
}

static bool needs_state(const struct order *order)
{
    return order->action == SHARE_OFFSET_INITIALIZE || order->action == SHARE_OFFSET_RESET;
}

static enum wire_error error_without_state(const struct order *order)
{
    return order->action == SHARE_OFFSET_ACKNOWLEDGE ? WIRE_ERROR_INVALID_RECORD_STATE
                                                     : WIRE_ERROR_NONE;
}

/* The state comes from another cluster, so none of it is saved here yet. */
static void take_state(struct share_partition *share, struct wire_bytes value)
{
    struct arena arena;
    share_state state;
    arena_init(&arena, SHARE_STATE_DECODED_BYTES_MAX);
    if (share_state_decode(&state, value, &arena) && state.start_offset >= 0) {
        uint64_t saved_version = share->window.saved_version;
        (void)share_state_restore(&state, &share->window);
        if (share->window.deferred.count > share->window.rules.deferred_max) {
            share_window_reset(&share->window, state.start_offset); /* repeats, and loses none */
        }
        share_window_keep_members(&share->window, NULL, 0);
        share_window_truncate(&share->window, share->lead.high_watermark);
        share_window_follow_start(&share->window, share->lead.log_start_offset);
        share->window.saved_version = saved_version;
        share->first_version = share->window.version;
    }
    arena_free(&arena);
}

static void unpark(struct share_partition *share, struct order *order)
{
    struct share_unparking *last = share->unparkings;
    for (size_t i = 0; i < SHARE_UNPARKINGS_MAX && order->unpark_id != 0; i++) {
        if (last[i].id == order->unpark_id) {
            order->unpark_count = last[i].count;
            return;
        }
    }
    order->unpark_count = (int32_t)share_window_unpark(&share->window, order->unpark_count);
    memmove(last + 1, last, (SHARE_UNPARKINGS_MAX - 1) * sizeof *last);
    *last = (struct share_unparking){order->unpark_id, order->unpark_count};
}

static void serve(struct share_partition *share, struct order *order)
{
    bool replaces = order->action == SHARE_OFFSET_RESET || order->action == SHARE_OFFSET_DELETE;
    if (share->phase == SHARE_ABSENT && !needs_state(order)) {
        finish(order, error_without_state(order), false);
    } else if (order->action == SHARE_OFFSET_ACKNOWLEDGE &&
               !share_locks_acknowledge(share, order->member,
                                        (struct wire_bytes){order->state, order->state_bytes})) {
        finish(order, WIRE_ERROR_INVALID_RECORD_STATE, false);
    } else if (replaces && order->state_epoch != share->state_epoch) {
        finish(order, WIRE_ERROR_FENCED_STATE_EPOCH, false);
    } else if (order->action == SHARE_OFFSET_DELETE) {
        share_store_start(share, SHARE_STORE_DELETE);
    } else if (order->action == SHARE_OFFSET_RESET || share->phase == SHARE_READY) {
        if (order->action == SHARE_OFFSET_RESET) {
            share_partition_begin(share, order->start_offset);
            if (order->is_added) { /* so records that are deleted already count as dropped */
                share_window_reset(&share->window, 0);
                share_partition_refresh(share);
            }
            take_state(share, (struct wire_bytes){order->state, order->state_bytes});
        } else if (order->action == SHARE_OFFSET_UNPARK) {
            unpark(share, order);
        }
        order->is_done = true;
        if (share_partition_await_save(share, &order->save)) {
            saved(&order->save, WIRE_ERROR_NONE);
        }
    }
}

void share_orders_serve(struct share_partition *share)
{
    list_for_each(&share->orders, node)
    {
        struct order *order = container_of(node, struct order, node);
        if (!order->is_done && (share->phase == SHARE_ABSENT || share->phase == SHARE_READY)) {
            serve(share, order);
        }
    }
}

void share_orders_end(struct share_partition *share, enum wire_error error, bool has_no_state)
{
    list_for_each(&share->orders, node)
    {
        struct order *order = container_of(node, struct order, node);
        finish(order, has_no_state && !needs_state(order) ? error_without_state(order) : error,
               false);
    }
}

static bool has_room_for(const struct share_partition *share, const struct share_message *message)
{
    uint32_t count = 0;
    list_for_each(&share->orders, node)
    {
        const struct order *order = container_of(node, struct order, node);
        if (++count == ORDERS_MAX || (order->call_id == message->body.call_id &&
                                      order->from_broker_id == message->from_broker_id)) {
            return false;
        }
    }
    return true;
}

void share_orders_take(struct broker_shard *shard, const struct share_message *message)
{
    const struct tell_shares_request *body = &message->body;
    struct share_partition *share =
        share_partition_open(shard, body->group_id, (uint64_t)body->raft_group_id);
    if (share == NULL) {
        leader_calls_respond(shard, message->from_broker_id, body->call_id,
                             WIRE_ERROR_NOT_LEADER_OR_FOLLOWER);
        return;
    }
    if (!has_room_for(share, message)) {
        return;
    }
    int32_t state_bytes = body->value.length > 0 ? body->value.length : 0;
    struct order *order = memory_allocate(sizeof *order + (size_t)state_bytes);
    *order = (struct order){.save.wake = saved,
                            .share = share,
                            .action = (enum share_offset_action)body->action,
                            .from_broker_id = message->from_broker_id,
                            .call_id = body->call_id,
                            .start_offset = body->start_offset,
                            .member = (uint64_t)body->member,
                            .state_epoch = body->state_epoch,
                            .unpark_count = body->unpark_count,
                            .unpark_id = body->unpark_id,
                            .wants_state = body->with_state,
                            .is_added = body->is_added,
                            .state_bytes = state_bytes};
    if (state_bytes > 0) {
        memcpy(order->state, body->value.data, (size_t)state_bytes);
    }
    list_node_init(&order->save.node);
    list_append(&share->orders, &order->node);
    share->is_wanted = share->is_wanted || order->action == SHARE_OFFSET_INITIALIZE;
    share_partition_mark_due(share);
}
