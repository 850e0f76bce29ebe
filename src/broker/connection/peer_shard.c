/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_shard.c -- see peer_shard.h.
 */
#include "broker/connection/peer_shard.h"

#include "base/assert.h"
#include "base/memory.h"
#include "broker/connection/connection_internal.h"
#include "broker/peer/peer_presence.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_process.h"

#define TELL_HEARD_NS (PEER_PRESENCE_HEARD_NS / 4)

/* ---- The move ---- */

struct move {
    struct shard_message message;
    struct connection *connection;
};

static uint32_t wanted_shard(const struct connection *connection)
{
    return connection->peer.shard_id % connection->shard->broker->shard_count;
}

static void arrive(struct shard *shard, struct shard_message *message)
{
    struct move *move = container_of(message, struct move, message);
    struct connection *connection = move->connection;
    struct broker_shard *state = shard_owner(shard);
    memory_free(move);
    ensure(!state->connections->is_closing); /* shard 0 orders that after its last move */
    connection->shard = state;
    list_append(&state->connections->connections, &connection->node);
    counter_add(&state->stats.connections_open, 1);
    io_stream_enter(connection->stream, state->loop);
    connection_check_deadlines(&connection->timer);
}

static void leave(struct io_timer *timer)
{
    struct connection *connection = container_of(timer, struct connection, move_timer);
    struct broker_shard *shard = connection->shard;
    if (shard->broker->is_stopping || connection->is_closing || connection->is_blocked ||
        connection->exchange_count > 0 || !io_stream_leave(connection->stream)) {
        return; /* the next frame tries again */
    }
    ensure(!list_is_linked(&connection->resuming) && !list_is_linked(&connection->partial));
    ensure(!list_is_linked(&connection->in_queue) && connection->held_bytes == 0);
    io_timer_stop(shard->loop, &connection->timer);
    list_remove(&connection->node);
    counter_set(&shard->stats.connections_open, counter_read(&shard->stats.connections_open) - 1);
    struct move *move = memory_allocate(sizeof *move);
    *move = (struct move){.message.deliver = arrive, .connection = connection};
    list_node_init(&move->message.node);
    shard_post(shard->shard, wanted_shard(connection), &move->message);
}

/* ---- Presence, which shard 0 keeps ---- */

struct presence_news {
    struct shard_message message;
    struct peer_identity peer;
    bool has_left;
};

static void take_news(struct shard *shard, struct shard_message *message)
{
    struct presence_news *news = container_of(message, struct presence_news, message);
    struct broker_shard *state = shard_owner(shard);
    if (news->has_left) {
        peer_presence_left(state->presence, &news->peer);
    } else {
        peer_presence_heard(state->presence, news->peer.broker_id, io_now_ns(state->loop));
    }
    memory_free(news);
}

static void post_news(struct broker_shard *shard, const struct peer_identity *peer, bool has_left)
{
    struct presence_news *news = memory_allocate(sizeof *news);
    *news =
        (struct presence_news){.message.deliver = take_news, .peer = *peer, .has_left = has_left};
    list_node_init(&news->message.node);
    shard_post(shard->shard, 0, &news->message);
}

void peer_shard_heard(struct connection *connection)
{
    require(connection->peer.holds_id);
    struct broker_shard *shard = connection->shard;
    uint64_t now_ns = io_now_ns(shard->loop);
    if (broker_shard_id(shard) == 0) {
        peer_presence_heard(shard->presence, connection->peer.broker_id, now_ns);
    } else if (now_ns - connection->told_heard_ns >= TELL_HEARD_NS) {
        connection->told_heard_ns = now_ns;
        post_news(shard, &connection->peer, false);
    }
    if (wanted_shard(connection) != broker_shard_id(shard) &&
        !io_timer_is_running(&connection->move_timer)) {
        io_timer_init(&connection->move_timer, leave);
        io_timer_start(shard->loop, &connection->move_timer, now_ns);
    }
}

void peer_shard_left(struct broker_shard *shard, const struct peer_identity *peer)
{
    if (broker_shard_id(shard) == 0) {
        peer_presence_left(shard->presence, peer);
    } else {
        post_news(shard, peer, true);
    }
}

/* ---- Requests for shard 0 ---- */

struct relay {
    struct shard_message message;
    struct request *original; /* keeps frame and client alive; shard 0 does not touch it */
    uint32_t home;
    struct request copy;
    struct wire_writer response;
    bool has_response;
    bool closes;
};

static void relay_returned(struct shard *shard, struct shard_message *message)
{
    struct relay *relay = container_of(message, struct relay, message);
    struct broker_shard *state = shard_owner(shard);
    struct request *request = relay->original;
    state->connections->relay_count--;
    request->arena = relay->copy.arena;
    request->drop_reason = relay->copy.drop_reason;
    request->is_malformed = relay->copy.is_malformed;
    request->finish(request, relay->has_response ? &relay->response : NULL, relay->closes);
    memory_free(relay);
}

static void relay_finish(struct request *request, struct wire_writer *body, bool close_connection)
{
    struct relay *relay = container_of(request, struct relay, copy);
    if (body != NULL) {
        relay->response = *body;
        relay->has_response = true;
    }
    relay->closes = close_connection;
    relay->message.deliver = relay_returned;
    list_node_init(&relay->message.node);
    shard_post(request->shard->shard, relay->home, &relay->message);
}

static void relay_run(struct shard *shard, struct shard_message *message)
{
    struct request *request = &container_of(message, struct relay, message)->copy;
    request->shard = shard_owner(shard);
    if (request->shard->connections->is_closing) {
        request_drop(request, "the broker stops");
    } else {
        request->shard->hooks->dispatch_request(request);
    }
}

void peer_shard_relay(struct request *request)
{
    require(request->peer_broker_id != 0 && request->arena.used_bytes == 0);
    struct broker_shard *shard = request->shard;
    struct relay *relay = memory_allocate(sizeof *relay);
    *relay = (struct relay){.message.deliver = relay_run,
                            .original = request,
                            .home = broker_shard_id(shard),
                            .copy = *request};
    relay->copy.finish = relay_finish;
    list_node_init(&relay->copy.node);
    list_node_init(&relay->message.node);
    shard->connections->relay_count++;
    shard_post(shard->shard, 0, &relay->message);
}
