/* SPDX-License-Identifier: Apache-2.0
 *
 * connection.c -- opens and closes connections, and keeps the table of them.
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
#include "broker/connection/listener_address.h"
#include "broker/state/broker_shard.h"

#include <inttypes.h>
#include <stdio.h>

/* ---- Closing ---- */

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

void connection_evict(struct connection *connection, struct counter *count, const char *why)
{
    if (connection->is_closing) {
        io_stream_close(connection->stream); /* drops what is still unsent */
        return;
    }
    counter_add(count, 1);
    connection_report_end(connection, why);
    connection_close_now(connection);
}

/* ---- Life ---- */

static struct shared_client *shared_client_new(const struct io_stream *stream, bool is_peer,
                                               uint32_t slot)
{
    struct shared_client *shared = memory_allocate_zeroed(sizeof *shared);
    shared->references = 1;
    shared->slot = slot;
    shared->client = (struct client){
        .is_broker = is_peer,
        .address = *io_stream_peer_address(stream),
        .principal = CLIENT_ANONYMOUS,
    };
    return shared;
}

void shared_client_release(struct broker_shard *shard, struct shared_client *shared)
{
    if (--shared->references == 0) {
        if (shared->keeps_slot) {
            listener_release_slot(shard, shared->slot);
        }
        memory_free(shared);
    }
}

static void on_data(struct io_stream *stream)
{
    connection_read_frames(io_stream_owner(stream));
}

static void on_drained(struct io_stream *stream)
{
    struct connection *connection = io_stream_owner(stream);
    connection_memory_charge_unsent(connection, 0);
    connection_unblock_later(connection);
}

static void on_close(struct io_stream *stream, const char *reason)
{
    struct connection *connection = io_stream_owner(stream);
    struct connection_table *table = connection->shard->connections;
    (void)reason;
    connection->is_closing = true;
    connection_trim_note_end(connection);
    struct list_node *node = NULL;
    while ((node = list_take_first(&connection->exchanges)) != NULL) {
        struct exchange *exchange = container_of(node, struct exchange, request.node);
        connection_memory_orphan(exchange);
        exchange->request.connection_is_gone = true;
        table->orphan_count += !exchange->is_finished;
        if (exchange->is_finished) {
            exchange_free(table, exchange);
        } else if (exchange->request.abandoned != NULL) {
            exchange->request.abandoned(&exchange->request);
        }
    }
    while ((node = list_take_first(&connection->attachments)) != NULL) {
        struct connection_attachment *attachment =
            container_of(node, struct connection_attachment, node);
        attachment->closed(attachment);
    }
    login_end(connection);
    connection_unauthenticated_end(connection);
    connection_memory_end(connection);
    if (connection->peer.holds_id) {
        listener_peer_gone(connection->shard, &connection->peer);
    }
    io_timer_stop(connection->shard->loop, &connection->timer);
    io_timer_stop(connection->shard->loop, &connection->move_timer);
    list_remove(&connection->resuming);
    connection_partial_end(connection);
    list_remove(&connection->node);
    counter_set(&connection->shard->stats.connections_open,
                counter_read(&connection->shard->stats.connections_open) - 1);
    buf_release(connection->heads);
    shared_client_release(connection->shard, connection->sender);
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
    connection->sender = shared_client_new(stream, is_peer, slot);
    connection->is_peer = is_peer;
    connection->opened_ns = io_now_ns(shard->loop);
    connection->active_ns = connection->opened_ns;
    list_init(&connection->exchanges);
    list_init(&connection->attachments);
    list_node_init(&connection->resuming);
    list_node_init(&connection->partial);
    list_node_init(&connection->in_queue);
    list_append(&shard->connections->connections, &connection->node);
    io_timer_init(&connection->timer, connection_check_deadlines);
    io_timer_init(&connection->move_timer, NULL);
    counter_add(&shard->stats.connections_accepted, 1);
    counter_add(&shard->stats.connections_open, 1);
    io_stream_adopt(stream, &connection_handler, connection);
    return connection;
}

void connection_accept_peer(struct broker_shard *shard, struct io_stream *stream, uint32_t slot)
{
    struct connection *connection = connection_new(shard, stream, true, slot);
    connection->session = (struct session){.stage = SESSION_OPEN, .end_ns = UINT64_MAX};
    connection_check_deadlines(&connection->timer);
}

void connection_accept_client(struct broker_shard *shard, struct io_stream *stream,
                              const struct listener_config *listener, uint32_t slot)
{
    struct connection *connection = connection_new(shard, stream, false, slot);
    struct client *client = &connection->sender->client;
    connection->listener = listener;
    client->local_address = io_stream_local_address(stream);
    snprintf(client->listener, sizeof client->listener, "%s", listener->name);
    listener_dialled_host(shard, listener, stream, client->dialled_host);
    connection_session_begin(connection);
    connection_check_deadlines(&connection->timer);
}

struct connection *connection_of(const struct request *request)
{
    if (!request->came_by_listener && request->finish != exchange_finish) {
        return NULL;
    }
    return container_of(request, struct exchange, request)->connection;
}

struct list *connection_attachments(struct connection *connection)
{
    return &connection->attachments;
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
    fair_queue_init(&table->unauthenticated);
    fair_queue_init(&table->checks);
    connection_partial_init(table);
    connection_memory_init(table);
    connection_trim_init(table);
    list_node_init(&table->hook.node);
    table->hook.run = connection_resume_all;
    io_turn_hook_add(shard->loop, &table->hook);
    return table;
}

void connection_table_stop_reading(struct connection_table *table)
{
    table->ignores_clients = true;
    list_for_each(&table->connections, node)
    {
        struct connection *connection = container_of(node, struct connection, node);
        connection->has_backlog = connection->waits_for_order && !connection->is_closing;
        if (connection->has_backlog) {
            (void)io_stream_input(connection->stream, &connection->backlog_bytes, NULL);
        }
    }
}

static bool is_owed_response(const struct connection *connection)
{
    if (connection->has_backlog &&
        (connection->backlog_bytes > 0 || connection->exchange_count > 0)) {
        return true;
    }
    list_for_each(&connection->exchanges, node)
    {
        const struct request *request = container_of(node, struct request, node);
        if (request->configuration->class == REQUEST_ON_CONTROLLER) {
            return true;
        }
    }
    return false;
}

bool connection_table_owes_responses(const struct connection_table *table)
{
    list_for_each(&table->connections, node)
    {
        if (is_owed_response(container_of(node, struct connection, node))) {
            return true;
        }
    }
    return false;
}

void connection_table_close_all(struct connection_table *table)
{
    table->is_closing = true;
    list_for_each(&table->connections, node)
    {
        connection_close_now(container_of(node, struct connection, node));
    }
}

bool connection_table_is_empty(const struct connection_table *table)
{
    return list_is_empty(&table->connections) && table->checked == NULL &&
           !table->trim.is_running && table->relay_count == 0 && table->orphan_count == 0;
}

void connection_table_free(struct connection_table *table)
{
    require(connection_table_is_empty(table));
    io_turn_hook_remove(table->shard->loop, &table->hook);
    io_timer_stop(table->shard->loop, &table->partial_timer);
    io_timer_stop(table->shard->loop, &table->memory.timer);
    io_timer_stop(table->shard->loop, &table->trim.timer);
    io_timer_stop(table->shard->loop, &table->trim.load_timer);
    io_timer_stop(table->shard->loop, &table->trim.heap_timer);
    fair_queue_free(&table->unauthenticated);
    fair_queue_free(&table->checks);
    struct list_node *node = NULL;
    while ((node = list_take_first(&table->spare)) != NULL) {
        memory_free(container_of(node, struct exchange, request.node));
    }
    memory_free(table);
}
