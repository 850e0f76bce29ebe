/* SPDX-License-Identifier: Apache-2.0
 *
 * leader_call.c -- see leader_call.h.
 */
#include "broker/route/leader_call.h"

#include "base/array.h"
#include "base/time_units.h"
#include "broker/call/peer_notify.h"
#include "broker/peer/peer_link.h"
#include "broker/route/leader_table.h"
#include "broker/state/broker_shard.h"
#include "wire/tell_transactions.h"

#define BATCH_MAX 128 /* calls in one message, and responses too */
#define PAUSE_MIN_NS (5 * NS_PER_MS)
#define PAUSE_MAX_NS (250 * NS_PER_MS)
#define LOOK_NS (100 * NS_PER_MS) /* for a new leader, while an attempt is under way */
#define SILENCE_NS (1000 * NS_PER_MS)

/* All that leaves for one broker in this turn. */
struct outbox {
    struct list_node node;
    uint32_t broker_id;
    struct list calls;
    struct tell_transactions_request_reply *responses;
    uint32_t response_count;
    uint32_t response_capacity;
};

struct leader_calls {
    struct broker_shard *shard;
    struct map by_id;
    struct list due;     /* calls to look at */
    struct map outboxes; /* by broker id */
    struct list filled;  /* outboxes */
    struct io_timer departure;
    int64_t next_id;
};

/* ---- Messages ---- */

static void depart_soon(struct leader_calls *calls)
{
    if (!io_timer_is_running(&calls->departure)) {
        io_timer_start(calls->shard->loop, &calls->departure, 0);
    }
}

static struct outbox *outbox_for(struct leader_calls *calls, uint32_t broker_id)
{
    struct outbox *outbox = map_get(&calls->outboxes, broker_id);
    if (outbox == NULL) {
        outbox = memory_allocate_zeroed(sizeof *outbox);
        outbox->broker_id = broker_id;
        list_node_init(&outbox->node);
        list_init(&outbox->calls);
        map_put(&calls->outboxes, broker_id, outbox);
    }
    if (!list_is_linked(&outbox->node)) {
        list_append(&calls->filled, &outbox->node);
    }
    return outbox;
}

static void send_outbox(struct broker_shard *shard, struct outbox *outbox)
{
    struct tell_transactions_request_verification verifications[BATCH_MAX];
    struct tell_transactions_request_marker markers[BATCH_MAX];
    struct tell_transactions_request_reply replies[BATCH_MAX];
    for (uint32_t sent = 0; sent < outbox->response_count || !list_is_empty(&outbox->calls);) {
        struct tell_transactions_request message = {
            .verifications = verifications, .markers = markers, .replies = replies};
        while (message.replies_count < BATCH_MAX && sent < outbox->response_count) {
            replies[message.replies_count++] = outbox->responses[sent++];
        }
        while (message.verifications_count + message.markers_count < BATCH_MAX &&
               !list_is_empty(&outbox->calls)) {
            struct leader_call *call =
                container_of(list_take_first(&outbox->calls), struct leader_call, node);
            call->attempts++;
            if (call->type->send != NULL) {
                call->type->send(call, outbox->broker_id);
            } else {
                call->type->write(call, &message);
            }
        }
        if (message.verifications_count + message.markers_count + message.replies_count > 0) {
            peer_notify(shard, outbox->broker_id, TELL_TRANSACTIONS_TYPE, 0,
                        tell_transactions_request_encode, &message);
        }
    }
    outbox->response_count = 0;
}

/* ---- Attempts ---- */

static void pause_call(struct leader_call *call)
{
    struct io_loop *loop = call->shard->loop;
    call->awaited_until_ns = 0;
    io_timer_start(loop, &call->timer, io_now_ns(loop) + call->pause_ns);
    call->pause_ns = 2 * call->pause_ns < PAUSE_MAX_NS ? 2 * call->pause_ns : PAUSE_MAX_NS;
}

static void attempt(struct leader_calls *calls, struct leader_call *call)
{
    struct broker_shard *shard = calls->shard;
    if (!call->type->route(call)) {
        return;
    }
    uint64_t now_ns = io_now_ns(shard->loop);
    uint64_t term = 0;
    uint32_t leader = 0;
    if (call->raft_group_id == 0 ||
        !leader_table_get(shard->leaders, call->raft_group_id, &leader, &term) || leader == 0 ||
        (leader != shard->broker_id && !peer_link_is_attached(shard->links, leader))) {
        pause_call(call);
        return;
    }
    if (term != call->term || now_ns >= call->awaited_until_ns) {
        call->term = term;
        call->awaited_until_ns = now_ns + SILENCE_NS;
        list_append(&outbox_for(calls, leader)->calls, &call->node);
    }
    io_timer_start(shard->loop, &call->timer, now_ns + LOOK_NS);
}

static void depart(struct io_timer *timer)
{
    struct leader_calls *calls = container_of(timer, struct leader_calls, departure);
    struct list_node *node;
    while ((node = list_take_first(&calls->due)) != NULL) {
        attempt(calls, container_of(node, struct leader_call, node));
    }
    while ((node = list_take_first(&calls->filled)) != NULL) {
        send_outbox(calls->shard, container_of(node, struct outbox, node));
    }
}

static void call_is_due(struct io_timer *timer)
{
    struct leader_call *call = container_of(timer, struct leader_call, timer);
    struct leader_calls *calls = call->shard->leader_calls;
    list_remove(&call->node);
    list_append(&calls->due, &call->node);
    depart_soon(calls);
}

void leader_call_start(struct broker_shard *shard, struct leader_call *call,
                       const struct leader_call_type *type)
{
    struct leader_calls *calls = shard->leader_calls;
    if (calls->next_id == 0) { /* random, so that no response to an earlier process fits */
        uint64_t random = 0;
        io_random_secure(shard->loop, &random, sizeof random);
        calls->next_id =
            (int64_t)((random >> 2) / SHARDS_MAX * SHARDS_MAX + broker_shard_id(shard));
    }
    *call = (struct leader_call){.type = type,
                                 .shard = shard,
                                 .id = calls->next_id,
                                 .started_ns = io_now_ns(shard->loop),
                                 .pause_ns = PAUSE_MIN_NS};
    calls->next_id += SHARDS_MAX;
    map_put(&calls->by_id, (uint64_t)call->id, call);
    list_node_init(&call->node);
    io_timer_init(&call->timer, call_is_due);
    call_is_due(&call->timer);
}

void leader_call_end(struct leader_call *call)
{
    map_take(&call->shard->leader_calls->by_id, (uint64_t)call->id);
    list_remove(&call->node);
    io_timer_stop(call->shard->loop, &call->timer);
}

/* ---- Responses ---- */

void leader_calls_respond(struct broker_shard *shard, uint32_t broker_id, int64_t call_id,
                          enum wire_error error)
{
    struct leader_calls *calls = shard->leader_calls;
    struct outbox *outbox = outbox_for(calls, broker_id);
    array_reserve(outbox->responses, outbox->response_capacity, outbox->response_count + 1);
    outbox->responses[outbox->response_count++] =
        (struct tell_transactions_request_reply){call_id, (int16_t)error};
    depart_soon(calls);
}

struct leader_call *leader_calls_pause(struct broker_shard *shard, int64_t call_id)
{
    struct leader_call *call = map_get(&shard->leader_calls->by_id, (uint64_t)call_id);
    if (call != NULL) {
        pause_call(call);
    }
    return call;
}

void leader_calls_take_response(struct broker_shard *shard, int64_t call_id, enum wire_error error)
{
    struct leader_call *call = leader_calls_pause(shard, call_id);
    if (call != NULL) {
        call->type->responded(call, error);
    }
}

/* ---- Life ---- */

static void leader_calls_new(struct broker_shard *shard)
{
    struct leader_calls *calls = memory_allocate_zeroed(sizeof *calls);
    calls->shard = shard;
    map_init(&calls->by_id);
    map_init(&calls->outboxes);
    list_init(&calls->due);
    list_init(&calls->filled);
    io_timer_init(&calls->departure, depart);
    shard->leader_calls = calls;
}

static bool has_no_calls(const struct broker_shard *shard)
{
    return shard->leader_calls->by_id.count == 0;
}

static void leader_calls_free(struct broker_shard *shard)
{
    struct leader_calls *calls = shard->leader_calls;
    require(calls->by_id.count == 0);
    size_t position = 0;
    struct outbox *outbox;
    while ((outbox = map_next(&calls->outboxes, &position)) != NULL) {
        memory_free(outbox->responses);
        memory_free(outbox);
    }
    io_timer_stop(shard->loop, &calls->departure);
    map_free(&calls->outboxes);
    map_free(&calls->by_id);
    memory_free(calls);
}

const struct shard_service leader_call_service = {
    .make = leader_calls_new,
    .is_idle = has_no_calls,
    .free = leader_calls_free,
};
