/* SPDX-License-Identifier: Apache-2.0
 *
 * share_orders.c -- serves the calls of share_offset_call.h at the leader of the partition.
 *
 * An order waits in its share-partition until the state is loaded, and then until its effect is
 * saved.  Its caller repeats it after every error but POLICY_VIOLATION.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "broker/share/share_partition.h"
#include "broker/state/broker_shard.h"

#include <string.h>

/* Limit for the orders of a share-partition, which pile up while its coordinator is away. */
#define ORDERS_MAX 64

struct order {
    struct list_node node;
    struct share_wait save;
    struct share_partition *share;
    enum share_offset_action action;
    uint32_t from_broker_id;
    int64_t call_id; /* 0: nobody waits for the answer */
    int64_t start_offset;
    int32_t state_epoch;
    bool is_done; /* but for the flush */
    int32_t state_bytes;
    uint8_t state[];
};

static void finish(struct order *order, enum wire_error error, bool has_state)
{
    const struct share_partition *share = order->share;
    const struct share_window *window = &share->window;
    struct tell_shares_request answer = {.kind = SHARE_MESSAGE_ANSWER,
                                         .call_id = order->call_id,
                                         .error_code = (int16_t)error,
                                         .state_epoch = share->state_epoch,
                                         .start_offset = -1,
                                         .lag = -1,
                                         .oldest_ms = -1,
                                         .leader_epoch = -1};
    if (has_state) {
        answer.start_offset = share_window_start_offset(window);
        answer.lag = share_window_lag(window, share->lead.high_watermark);
        answer.oldest_ms = answer.lag > 0 ? share->oldest.timestamp_ms : -1;
        answer.leader_epoch = (int32_t)share->lead.term;
        answer.acquired = (int32_t)window->counts.acquired;
        answer.retrying = (int32_t)window->counts.retrying;
        answer.archiving = (int32_t)window->counts.archiving;
    }
    if (order->call_id != 0) {
        share_message_send(share->shard, order->from_broker_id, &answer);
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

/* The state comes from another cluster, so none of it is saved here yet. */
static void take_state(struct share_partition *share, struct wire_bytes value)
{
    struct arena arena;
    share_state state;
    arena_init(&arena, SHARE_STATE_DECODED_BYTES_MAX);
    if (share_state_decode(&state, value, &arena) && state.start_offset >= 0) {
        uint64_t saved_version = share->window.saved_version;
        share_state_restore(&state, &share->window);
        share_window_truncate(&share->window, share->lead.high_watermark);
        share_window_follow_start(&share->window, share->lead.log_start_offset);
        share->window.saved_version = saved_version;
        share->first_version = share->window.version;
    }
    arena_free(&arena);
}

static void serve(struct share_partition *share, struct order *order)
{
    bool replaces = order->action == SHARE_OFFSET_RESET || order->action == SHARE_OFFSET_DELETE;
    if (share->phase == SHARE_ABSENT && !needs_state(order)) {
        finish(order, WIRE_ERROR_NONE, false);
    } else if (replaces && order->state_epoch != share->state_epoch) {
        finish(order, WIRE_ERROR_FENCED_STATE_EPOCH, false);
    } else if (order->action == SHARE_OFFSET_DELETE) {
        share_store_start(share, SHARE_STORE_DELETE);
    } else if (order->action == SHARE_OFFSET_RESET || share->phase == SHARE_READY) {
        if (order->action == SHARE_OFFSET_RESET) {
            share_partition_begin(share, order->start_offset);
            take_state(share, (struct wire_bytes){order->state, order->state_bytes});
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
        finish(order, has_no_state && !needs_state(order) ? WIRE_ERROR_NONE : error, false);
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
                            .state_epoch = body->state_epoch,
                            .state_bytes = state_bytes};
    if (state_bytes > 0) {
        memcpy(order->state, body->value.data, (size_t)state_bytes);
    }
    list_node_init(&order->save.node);
    list_append(&share->orders, &order->node);
    share->is_wanted = share->is_wanted || order->action == SHARE_OFFSET_INITIALIZE;
    share_partition_mark_due(share);
}
