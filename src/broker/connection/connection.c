/* SPDX-License-Identifier: Apache-2.0
 *
 * connection.c -- opens and closes connections, watches their deadlines, and keeps the table of
 * them.
 *
 * Input that does not fit the protocol closes the connection, without a response.  The broker
 * counts it and writes a log line (line_limit.h limits how many).
 *
 * States: OPEN -> CLOSING (the broker reads nothing more, but still sends queued responses) ->
 * gone.
 *
 * Locality: the shard that accepted the connection.
 */
#include "broker/connection/connection.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/connection/connection_internal.h"
#include "broker/connection/listener.h"
#include "broker/state/broker_shard.h"

#include <inttypes.h>
#include <stdio.h>

#define STALL_NS 30000000000ull /* a client that reads nothing for this long is disconnected */

/* ---- Bad input ---- */

void connection_report_end(struct connection *connection, const char *what)
{
    struct connection_table *table = connection->shard->connections;
    uint64_t missed = 0;
    if (!line_limit_allows(&table->end_lines, io_now_ns(connection->shard->loop), &missed)) {
        return;
    }
    if (missed > 0) {
        trace_warn("closed %" PRIu64 " more connections for similar reasons", missed);
    }
    char address[IO_ADDRESS_TEXT_SIZE];
    io_address_format(io_stream_peer_address(connection->stream), address);
    trace_warn("closing the connection from %s: %s", address, what);
}

void connection_report_bad_input(struct connection *connection, const char *what)
{
    counter_add(&connection->shard->stats.connections_closed_bad_input, 1);
    connection_report_end(connection, what);
}

void connection_close_now(struct connection *connection)
{
    if (!connection->is_closing) {
        connection->is_closing = true;
        io_stream_pause(connection->stream);
        io_stream_close(connection->stream);
    }
}

void connection_refuse(struct connection *connection, const char *what)
{
    if (connection->is_closing) {
        return;
    }
    connection_report_bad_input(connection, what);
    connection_close_now(connection);
}

void connection_refuse_unauthorized(struct connection *connection, const char *what)
{
    if (connection->is_closing) {
        return;
    }
    listener_report_unauthorized(connection->shard, io_stream_peer_address(connection->stream),
                                 what, "");
    connection_close_now(connection);
}

/* ---- Deadlines ---- */

static uint64_t earlier(uint64_t left, uint64_t right)
{
    return left < right ? left : right;
}

void connection_watch(struct connection *connection, uint64_t deadline_ns)
{
    if (!io_timer_is_running(&connection->timer) || deadline_ns < connection->timer.deadline_ns) {
        io_timer_start(connection->shard->loop, &connection->timer, deadline_ns);
    }
}

static uint64_t bytes_sent(const struct connection *connection)
{
    return connection->queued_total - io_stream_queued_bytes(connection->stream);
}

/* Frames between brokers are long, and the link may be slow.  A frame that has grown since the last
 * look gets its full time again; otherwise the sender would repeat it forever. */
static void prolong_moving_frame(struct connection *connection, uint64_t now_ns)
{
    size_t held = 0;
    (void)io_stream_input(connection->stream, &held, NULL);
    if (connection->is_peer && connection->peer.broker_id != 0 &&
        held != connection->partial_bytes) {
        connection->partial_bytes = held;
        connection->partial_ns = now_ns;
    }
}

static void deadline_passed(struct io_timer *timer)
{
    struct connection *connection = container_of(timer, struct connection, timer);
    const struct broker_config *config = connection->shard->config;
    uint64_t now_ns = io_now_ns(connection->shard->loop);
    uint64_t next_ns = now_ns + 60 * CONNECTION_RECHECK_NS;
    if (connection->is_closing) {
        io_stream_close(connection->stream); /* drops what is still unsent */
        return;
    }
    if (connection->is_peer && connection->peer.broker_id == 0) {
        uint64_t hello_ns = connection->opened_ns + CONNECTION_HELLO_NS;
        if (now_ns >= hello_ns) {
            connection_refuse_unauthorized(connection, "no PeerHello in time");
            return;
        }
        next_ns = earlier(next_ns, hello_ns);
    }
    if (connection->partial_ns != 0) {
        uint64_t partial_ns = config->request_partial_ms * 1000000ull;
        if (now_ns >= connection->partial_ns + partial_ns) {
            prolong_moving_frame(connection, now_ns);
        }
        uint64_t whole_ns = connection->partial_ns + partial_ns;
        if (now_ns >= whole_ns) {
            connection_refuse(connection,
                              "a request was incomplete for too long (request_partial_ms)");
            return;
        }
        next_ns = earlier(next_ns, whole_ns);
    }
    if (io_stream_queued_bytes(connection->stream) > 0) {
        if (bytes_sent(connection) != connection->sent_seen) {
            connection->sent_seen = bytes_sent(connection);
            connection->sent_seen_ns = now_ns;
        } else if (now_ns - connection->sent_seen_ns >= STALL_NS) {
            connection_refuse(connection, "the client does not read the responses");
            return;
        }
        next_ns = earlier(next_ns, now_ns + CONNECTION_RECHECK_NS);
    } else if (!connection->is_peer && connection->exchange_count == 0) {
        uint64_t idle_ns = connection->active_ns + config->connection_idle_ms * 1000000ull;
        if (now_ns >= idle_ns) {
            connection_close_now(connection);
            return;
        }
        next_ns = earlier(next_ns, idle_ns);
    }
    connection_watch(connection, next_ns);
}

/* ---- Life ---- */

static struct shared_client *shared_client_new(const struct io_stream *stream, bool is_peer)
{
    struct shared_client *shared = memory_allocate(sizeof *shared);
    shared->references = 1;
    shared->client = (struct client){
        .is_broker = is_peer,
        .address = *io_stream_peer_address(stream),
        .principal = CLIENT_ANONYMOUS,
    };
    return shared;
}

void shared_client_release(struct shared_client *shared)
{
    if (--shared->references == 0) {
        memory_free(shared);
    }
}

static void on_data(struct io_stream *stream)
{
    connection_read_frames(io_stream_owner(stream));
}

static void on_drained(struct io_stream *stream)
{
    connection_unblock_later(io_stream_owner(stream));
}

static void on_close(struct io_stream *stream, const char *reason)
{
    struct connection *connection = io_stream_owner(stream);
    struct connection_table *table = connection->shard->connections;
    (void)reason;
    struct list_node *node = NULL;
    while ((node = list_take_first(&connection->exchanges)) != NULL) {
        struct exchange *exchange = container_of(node, struct exchange, request.node);
        exchange->connection = NULL;
        exchange->request.connection_is_gone = true;
        if (exchange->is_answered) {
            exchange_free(table, exchange);
        } else if (exchange->request.abandoned != NULL) {
            exchange->request.abandoned(&exchange->request);
        }
    }
    if (connection->peer.holds_id) {
        listener_peer_gone(connection->shard, &connection->peer);
    }
    io_timer_stop(connection->shard->loop, &connection->timer);
    list_remove(&connection->resuming);
    connection_partial_end(connection);
    list_remove(&connection->node);
    listener_release_slot(connection->shard, connection->slot);
    counter_set(&connection->shard->stats.connections_open,
                counter_read(&connection->shard->stats.connections_open) - 1);
    buf_release(connection->heads);
    shared_client_release(connection->sender);
    memory_free(connection);
}

static const struct io_stream_handler connection_handler = {
    .on_data = on_data,
    .on_drained = on_drained,
    .on_close = on_close,
};

static struct connection *connection_new(struct broker_shard *shard, struct io_stream *stream,
                                         bool is_peer, uint32_t slot)
{
    struct connection *connection = memory_allocate_zeroed(sizeof *connection);
    connection->shard = shard;
    connection->stream = stream;
    connection->sender = shared_client_new(stream, is_peer);
    connection->is_peer = is_peer;
    connection->slot = slot;
    connection->opened_ns = io_now_ns(shard->loop);
    connection->active_ns = connection->opened_ns;
    list_init(&connection->exchanges);
    list_node_init(&connection->resuming);
    list_node_init(&connection->partial);
    list_node_init(&connection->node);
    list_append(&shard->connections->connections, &connection->node);
    io_timer_init(&connection->timer, deadline_passed);
    connection_watch(connection, connection->opened_ns +
                                     (is_peer ? CONNECTION_HELLO_NS
                                              : shard->config->connection_idle_ms * 1000000ull));
    counter_add(&shard->stats.connections_accepted, 1);
    counter_add(&shard->stats.connections_open, 1);
    io_stream_adopt(stream, &connection_handler, connection);
    return connection;
}

void connection_accept(struct broker_shard *shard, struct io_stream *stream, bool is_peer,
                       uint32_t slot)
{
    (void)connection_new(shard, stream, is_peer, slot);
}

void connection_accept_peer(struct broker_shard *shard, struct io_stream *stream, uint32_t slot)
{
    (void)connection_new(shard, stream, true, slot);
}

void connection_accept_client(struct broker_shard *shard, struct io_stream *stream,
                              const struct listener_config *listener, uint32_t slot)
{
    struct connection *connection = connection_new(shard, stream, false, slot);
    struct client *client = &connection->sender->client;
    connection->listener = listener;
    client->local_address = io_stream_local_address(stream);
    snprintf(client->listener, sizeof client->listener, "%s", listener->name);
}

struct connection *connection_of(const struct request *request)
{
    if (request->finish != exchange_finish) {
        return NULL;
    }
    return container_of(request, struct exchange, request)->connection;
}

const struct peer_identity *connection_peer(const struct connection *connection)
{
    return &connection->peer;
}

void connection_set_peer(struct connection *connection, const struct peer_identity *peer)
{
    require(connection->is_peer && connection->peer.broker_id == 0 && peer->broker_id != 0);
    connection->peer = *peer;
}

void connection_set_holds_id(struct connection *connection)
{
    require(connection->peer.broker_id != 0);
    connection->peer.holds_id = true;
}

struct io_stream *connection_stream(const struct connection *connection)
{
    return connection->stream;
}

struct connection_table *connection_table_new(struct broker_shard *shard)
{
    struct connection_table *table = memory_allocate_zeroed(sizeof *table);
    table->shard = shard;
    list_init(&table->connections);
    list_init(&table->resuming);
    list_init(&table->spare);
    connection_partial_init(table);
    list_node_init(&table->hook.node);
    table->hook.run = connection_resume_all;
    io_turn_hook_add(shard->loop, &table->hook);
    return table;
}

void connection_table_close_all(struct connection_table *table)
{
    list_for_each(&table->connections, node)
    {
        connection_close_now(container_of(node, struct connection, node));
    }
}

bool connection_table_is_empty(const struct connection_table *table)
{
    return list_is_empty(&table->connections);
}

void connection_table_free(struct connection_table *table)
{
    require(connection_table_is_empty(table));
    io_turn_hook_remove(table->shard->loop, &table->hook);
    io_timer_stop(table->shard->loop, &table->partial_timer);
    struct list_node *node = NULL;
    while ((node = list_take_first(&table->spare)) != NULL) {
        memory_free(container_of(node, struct exchange, request.node));
    }
    memory_free(table);
}
