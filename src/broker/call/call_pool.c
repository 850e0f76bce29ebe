/* SPDX-License-Identifier: Apache-2.0
 *
 * call_pool.c -- opens, shares and replaces the connections for calls.
 *
 * A machine that vanishes closes no connection.  So the pool retires a connection that may lead
 * nowhere: new calls get a new one, and the old one closes when its last call has ended.  Closing
 * it at once would fail a slow call that its broker is still running.
 */
#include "broker/call/call_pool.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "broker/peer/peer_dial.h"
#include "broker/peer/peer_link.h"
#include "broker/state/broker_shard.h"

#include <stdio.h>
#include <string.h>

#define CONNECT_MS 5000
#define SILENT_NS (3000 * NS_PER_MS)
#define IDLE_NS (90000 * NS_PER_MS) /* longer than the usual pause between two scrapes */

struct call_connection {
    struct list_node node;
    struct call_pool *pool;
    struct peer_dial dial;
    struct list unsent; /* calls that wait for the hello */
    struct list sent;
    struct map by_id; /* the calls of both lists */
    struct io_timer idle;
    uint64_t opened_ns;
    uint64_t heard_ns; /* when the last response came, on the clock of started_ns */
};

static struct peer_call *call_at(struct list_node *node)
{
    return container_of(node, struct peer_call, node);
}

static bool is_current(const struct call_connection *connection)
{
    return map_get(&connection->pool->current, connection->dial.broker_id) == connection;
}

static void close_if_unused(struct call_connection *connection)
{
    struct io_loop *loop = connection->dial.shard->loop;
    if (connection->by_id.count > 0) {
        return;
    }
    if (is_current(connection)) {
        io_timer_start(loop, &connection->idle, io_now_ns(loop) + IDLE_NS);
    } else {
        peer_dial_close(&connection->dial);
    }
}

static void retire(struct call_connection *connection)
{
    if (is_current(connection)) {
        map_take(&connection->pool->current, connection->dial.broker_id);
        close_if_unused(connection);
    }
}

/* ---- The end of a call ---- */

static void detach(struct peer_call *call, bool has_response)
{
    peer_request_count(call->shard, call->frame_type, has_response, call->started_ns);
    buf_release(call->frame);
    list_remove(&call->node);
    io_timer_stop(call->shard->loop, &call->timer);
    map_take(&call->connection->by_id, (uint32_t)call->correlation_id);
    close_if_unused(call->connection);
}

static void fail(struct peer_call *call, enum wire_error error, const char *reason)
{
    detach(call, false);
    call->done(call, &(struct peer_call_result){.error = error, .reason = reason});
}

static void deadline_passed(struct io_timer *timer)
{
    struct peer_call *call = container_of(timer, struct peer_call, timer);
    if (call->connection->heard_ns < call->started_ns) {
        retire(call->connection);
    }
    fail(call, call->frame == NULL ? WIRE_ERROR_REQUEST_TIMED_OUT : WIRE_ERROR_BROKER_NOT_AVAILABLE,
         "timed out");
}

/* ---- A connection ---- */

static void send_unsent(struct peer_dial *dial)
{
    struct call_connection *connection = container_of(dial, struct call_connection, dial);
    while (!list_is_empty(&connection->unsent) && !dial->is_closed_by_us) {
        struct peer_call *call = call_at(list_first(&connection->unsent));
        if (io_now_ns(dial->shard->loop) >= call->deadline_ns) {
            fail(call, WIRE_ERROR_BROKER_NOT_AVAILABLE, "timed out");
        } else if (!peer_profile_serves(&dial->profile, call->type, call->version)) {
            fail(call, WIRE_ERROR_UNSUPPORTED_VERSION, "its build does not serve this request");
        } else {
            list_remove(&call->node);
            list_append(&connection->sent, &call->node);
            io_stream_send(dial->stream, buf_whole(call->frame));
            buf_release(call->frame);
            call->frame = NULL;
        }
    }
}

static bool take_frame(struct peer_dial *dial, const uint8_t *frame, size_t length)
{
    struct call_connection *connection = container_of(dial, struct call_connection, dial);
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, frame, length, NULL);
    struct peer_call *call = map_get(&connection->by_id, (uint32_t)wire_read_int32(&cursor));
    connection->heard_ns = io_clock_ns(dial->shard->loop);
    if (call != NULL) { /* otherwise the call has timed out */
        detach(call, true);
        connection->pool->responded(call, &cursor, &dial->profile.origin);
    }
    return true;
}

static void closed(struct peer_dial *dial, const char *reason, bool process_gone)
{
    (void)process_gone;
    struct call_connection *connection = container_of(dial, struct call_connection, dial);
    retire(connection);
    io_timer_stop(dial->shard->loop, &connection->idle);
    while (!list_is_empty(&connection->sent)) {
        fail(call_at(list_first(&connection->sent)), WIRE_ERROR_NETWORK_EXCEPTION, reason);
    }
    while (!list_is_empty(&connection->unsent)) {
        fail(call_at(list_first(&connection->unsent)), WIRE_ERROR_BROKER_NOT_AVAILABLE, reason);
    }
    list_remove(&connection->node);
    map_free(&connection->by_id);
    memory_free(connection);
}

static void idle_too_long(struct io_timer *timer)
{
    retire(container_of(timer, struct call_connection, idle));
}

static struct call_connection *connection_open(struct call_pool *pool, const struct peer_call *call,
                                               const char *host, uint16_t port)
{
    static const struct peer_dial_handler handler = {
        .on_ready = send_unsent, .on_frame = take_frame, .on_close = closed};
    struct call_connection *connection = memory_allocate_zeroed(sizeof *connection);
    connection->pool = pool;
    connection->opened_ns = io_now_ns(call->shard->loop);
    list_init(&connection->unsent);
    list_init(&connection->sent);
    map_init(&connection->by_id);
    io_timer_init(&connection->idle, idle_too_long);
    list_append(&pool->connections, &connection->node);
    peer_dial_init(&connection->dial, call->shard, &handler);
    connection->dial.asks_for_founders = call->asks_for_founders;
    peer_dial_open(&connection->dial, call->broker_id, host, port, CONNECT_MS);
    return connection;
}

/* A firewall that has forgotten this connection leaves the link for Raft intact. */
static bool is_silent(const struct call_connection *connection)
{
    if (list_is_empty(&connection->sent)) {
        return false;
    }
    uint64_t since_ns =
        max_u64(connection->heard_ns, call_at(list_first(&connection->sent))->started_ns);
    return io_clock_ns(connection->dial.shard->loop) > since_ns + SILENT_NS;
}

/* The link for Raft sends pings, and so notices first that a broker has vanished.  If that link was
 * made anew after this connection, this one may still lead to the former process. */
static bool is_outdated(const struct call_connection *connection, const char *host, uint16_t port)
{
    const struct peer_dial *dial = &connection->dial;
    const struct peer_links *links = dial->shard->links;
    uint64_t age_ns = io_now_ns(dial->shard->loop) - connection->opened_ns;
    return dial->is_closed_by_us || dial->port != port || strcmp(dial->host, host) != 0 ||
           (peer_link_responds(links, dial->broker_id) &&
            !peer_link_has_held(links, dial->broker_id, age_ns));
}

/* Returns NULL when the broker's address is unknown. */
static struct call_connection *connection_for(struct call_pool *pool, const struct peer_call *call)
{
    char host[CLUSTER_HOST_BYTES_MAX + 1];
    uint16_t port = call->port;
    if (!peer_address_find(call->shard, call->broker_id, host, &port)) {
        if (port == 0) {
            return NULL;
        }
        snprintf(host, sizeof host, "%s", call->host);
    }
    if (call->asks_for_founders) {
        return connection_open(pool, call, host, port);
    }
    struct call_connection *connection = map_get(&pool->current, call->broker_id);
    if (connection != NULL && !is_outdated(connection, host, port) && !is_silent(connection)) {
        return connection;
    }
    if (connection != NULL) {
        retire(connection);
    }
    connection = connection_open(pool, call, host, port);
    map_put(&pool->current, call->broker_id, connection);
    return connection;
}

/* ---- The pool ---- */

int32_t call_pool_next_id(struct call_pool *pool)
{
    pool->last_id = pool->last_id == INT32_MIN ? -1 : pool->last_id - 1;
    return pool->last_id;
}

void call_pool_send(struct call_pool *pool, struct peer_call *call, struct buf *frame)
{
    struct io_loop *loop = call->shard->loop;
    struct call_connection *connection = connection_for(pool, call);
    if (connection == NULL) {
        buf_release(frame);
        call->done(call, &(struct peer_call_result){.error = WIRE_ERROR_BROKER_NOT_AVAILABLE,
                                                    .reason = "its address is unknown"});
        return;
    }
    call->connection = connection;
    call->frame = frame;
    call->frame_type = peer_request_frame_type(frame);
    call->started_ns = io_clock_ns(loop);
    io_timer_init(&call->timer, deadline_passed);
    io_timer_start(loop, &call->timer, call->deadline_ns);
    io_timer_stop(loop, &connection->idle);
    map_put(&connection->by_id, (uint32_t)call->correlation_id, call);
    list_node_init(&call->node);
    list_append(&connection->unsent, &call->node);
    if (connection->dial.state == PEER_DIAL_READY) {
        send_unsent(&connection->dial);
    }
}

struct call_pool *call_pool_new(call_responded responded)
{
    struct call_pool *pool = memory_allocate_zeroed(sizeof *pool);
    pool->responded = responded;
    list_init(&pool->connections);
    map_init(&pool->current);
    return pool;
}

void call_pool_close(struct call_pool *pool)
{
    list_for_each(&pool->connections, node)
    {
        peer_dial_close(&container_of(node, struct call_connection, node)->dial);
    }
}

void call_pool_free(struct call_pool *pool)
{
    require(list_is_empty(&pool->connections));
    map_free(&pool->current);
    memory_free(pool);
}
