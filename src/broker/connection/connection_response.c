/* SPDX-License-Identifier: Apache-2.0
 *
 * connection_response.c -- sends the responses in the order of the requests, whichever handler
 * finishes first.  Only the calls of another broker (call/call_pool.h) get theirs at once.
 *
 * Record data that a response refers to (log/log.h) is sent from the file or buffer that holds it.
 *
 * Locality: the shard of the connection.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "broker/connection/connection_internal.h"
#include "broker/state/broker_shard.h"
#include "log/log.h"

#include <stdio.h>
#include <string.h>

#define RESPONSE_HEAD_BYTES 9 /* size, correlation id, tagged fields */
#define HEADS_BYTES 512       /* size of the buffer that several response headers share */
#define EXCHANGES_KEPT_MAX 1024
/* kafka-python drops the refusal of a login when it reads the end of the connection along with it.
 */
#define REFUSAL_LINGER_NS 100000000ull
#define REFERRAL_NS 2000000000ull /* a tool that examines this broker has finished by then */

/* ---- Exchanges ---- */

struct exchange *exchange_new(struct connection_table *table)
{
    struct list_node *node = list_take_first(&table->spare);
    if (node == NULL) {
        return memory_allocate_zeroed(sizeof(struct exchange));
    }
    table->spare_count--;
    struct exchange *exchange = container_of(node, struct exchange, request.node);
    memset(exchange, 0, sizeof *exchange);
    return exchange;
}

/* Returns the memory that a response holds.  Record data in files takes none. */
static size_t response_bytes(const struct wire_writer *response)
{
    size_t bytes = wire_writer_length(response);
    for (size_t i = 0; i < response->splice_count; i++) {
        const struct log_fetched *fetched = response->splices[i].payload;
        bytes += fetched->file == NULL ? fetched->length_bytes : 0;
    }
    return bytes;
}

void exchange_free(struct connection_table *table, struct exchange *exchange)
{
    connection_memory_release(exchange);
    if (exchange->has_response) {
        request_response_free(&exchange->response);
    }
    request_memory_free(&exchange->request);
    shared_client_release(table->shard, exchange->sender);
    if (table->spare_count >= EXCHANGES_KEPT_MAX) {
        memory_free(exchange);
        return;
    }
    table->spare_count++;
    list_node_init(&exchange->request.node);
    list_append(&table->spare, &exchange->request.node);
}

/* ---- Sending ---- */

static void queue_slice(struct connection *connection, struct buf *buf, const uint8_t *data,
                        size_t length)
{
    if (length > 0) {
        io_stream_send(connection->stream, (struct buf_slice){buf, data, length});
        connection->queued_total += length;
    }
}

static void queue_fetched(struct connection *connection, const struct log_fetched *fetched)
{
    if (fetched->file != NULL) {
        io_stream_send_file(connection->stream, fetched->file, fetched->position,
                            fetched->length_bytes);
        connection->queued_total += fetched->length_bytes;
        return;
    }
    for (uint32_t i = 0; i < fetched->slice_count; i++) {
        const struct buf_slice *slice = &fetched->slices[i];
        queue_slice(connection, slice->buf, slice->data, slice->length_bytes);
    }
}

static void put_int32(uint8_t *bytes, uint32_t value)
{
    bytes[0] = (uint8_t)(value >> 24);
    bytes[1] = (uint8_t)(value >> 16);
    bytes[2] = (uint8_t)(value >> 8);
    bytes[3] = (uint8_t)value;
}

static void queue_head(struct connection *connection, const struct exchange *exchange)
{
    const struct request *request = &exchange->request;
    /* A client reads ApiVersions before it knows our versions, so its response header is always the
     * classic one. */
    bool is_flexible = request->version >= request->configuration->version_flexible &&
                       request->configuration->type != API_VERSIONS_TYPE;
    size_t length = is_flexible ? RESPONSE_HEAD_BYTES : RESPONSE_HEAD_BYTES - 1;
    if (exchange->is_bare) {
        length = 4; /* the size alone */
    }
    struct buf *heads = connection->heads;
    if (heads == NULL || heads->capacity_bytes - heads->length_bytes < RESPONSE_HEAD_BYTES) {
        buf_release(heads);
        heads = connection->heads = buf_new(HEADS_BYTES);
    }
    uint8_t *head = heads->data + heads->length_bytes;
    size_t size =
        length - 4 + wire_writer_length(&exchange->response) + exchange->response.spliced_bytes;
    ensure(size <= INT32_MAX);
    put_int32(head, (uint32_t)size);
    put_int32(head + 4, (uint32_t)request->correlation_id);
    head[8] = 0; /* no tagged fields; not sent with a classic header */
    heads->length_bytes += length;
    queue_slice(connection, heads, head, length);
}

static void queue_response(struct connection *connection, const struct exchange *exchange)
{
    const struct wire_writer *response = &exchange->response;
    if (io_stream_queued_bytes(connection->stream) == 0) {
        connection->queued_responses = 0;
        connection->unsent_record_bytes = 0;
        connection->sent_seen = connection->queued_total;
        connection->sent_seen_ns = io_now_ns(connection->shard->loop);
    }
    connection->queued_responses++;
    queue_head(connection, exchange);
    size_t from = 0;
    for (size_t i = 0; i < response->splice_count; i++) {
        const struct wire_splice *splice = &response->splices[i];
        queue_slice(connection, response->buf, response->buf->data + from, splice->position - from);
        queue_fetched(connection, splice->payload);
        from = splice->position;
    }
    queue_slice(connection, response->buf, response->buf->data + from,
                wire_writer_length(response) - from);
    connection_memory_charge_unsent(connection, wire_writer_length(response));
    connection->unsent_record_bytes += exchange->response_bytes - wire_writer_length(response);
    connection_watch(connection, io_now_ns(connection->shard->loop) + CONNECTION_RECHECK_NS);
}

/* ---- The order of the requests ---- */

static void report_drop(struct connection *connection, const struct request *request)
{
    char what[160];
    snprintf(what, sizeof what, "%s version %d: %s", request->configuration->name, request->version,
             request->drop_reason);
    if (request->is_malformed) {
        connection_report_bad_input(connection, what);
    } else if (!connection->is_peer) { /* the guard logs the refusals of brokers */
        connection_report_end(connection, what);
    }
}

static void set_timer(struct connection *connection, void (*fire)(struct io_timer *timer),
                      uint64_t delay_ns)
{
    struct io_loop *loop = connection->shard->loop;
    io_timer_stop(loop, &connection->timer);
    io_timer_init(&connection->timer, fire);
    io_timer_start(loop, &connection->timer, io_now_ns(loop) + delay_ns);
}

static void close_after_responses(struct io_timer *timer)
{
    struct connection *connection = container_of(timer, struct connection, timer);
    io_stream_close_after_sending(connection->stream);
    set_timer(connection, connection_check_deadlines, CONNECTION_HELLO_NS);
}

/* Closes the connection after the earlier responses have left. */
static void end_by_exchange(struct connection *connection, const struct request *request)
{
    connection->is_closing = true;
    io_stream_pause(connection->stream);
    if (request->drop_reason != NULL) {
        report_drop(connection, request);
        close_after_responses(&connection->timer);
    } else { /* a refused login, which has its own line, or a referral */
        set_timer(connection, close_after_responses, REFUSAL_LINGER_NS);
    }
}

static void send_response(struct connection *connection, struct exchange *exchange)
{
    list_remove(&exchange->request.node);
    connection->exchange_count--;
    ensure(connection->unanswered_bytes >= exchange->frame_bytes);
    connection->unanswered_bytes -= exchange->frame_bytes;
    if (!connection->is_closing) {
        if (exchange->has_response) {
            queue_response(connection, exchange);
        }
        if (exchange->closes) {
            end_by_exchange(connection, &exchange->request);
        }
    }
    exchange_free(connection->shard->connections, exchange);
}

static void send_responses(struct connection *connection, struct exchange *finished)
{
    if (connection->carries_calls) {
        send_response(connection, finished);
    }
    struct list_node *node = NULL;
    while ((node = list_first(&connection->exchanges)) != NULL &&
           container_of(node, struct exchange, request.node)->is_finished) {
        send_response(connection, container_of(node, struct exchange, request.node));
    }
    connection->active_ns = io_now_ns(connection->shard->loop);
    connection_unblock_later(connection);
}

void connection_refer_client(struct request *request, bool is_isolated)
{
    struct connection *connection = connection_of(request);
    uint64_t now_ns = io_now_ns(request->shard->loop);
    if (connection == NULL) {
        return;
    }
    if (!is_isolated || connection->referred_ns == 0) {
        connection->referred_ns = is_isolated ? now_ns : 0;
    } else if (now_ns - connection->referred_ns >= REFERRAL_NS) {
        connection->referred_ns = 0;
        container_of(request, struct exchange, request)->closes = true;
        counter_add(&request->shard->stats.connection.closed_cut_off, 1);
    }
}

void exchange_finish(struct request *request, struct wire_writer *body, bool close_connection)
{
    struct exchange *exchange = container_of(request, struct exchange, request);
    require(!exchange->is_finished);
    if (request->configuration->type < REQUEST_FIRST_PEER_TYPE) {
        broker_stats_time_request(&request->shard->stats, request->configuration->type,
                                  io_clock_ns(request->shard->loop) - request->received_ns);
    }
    exchange->is_finished = true;
    exchange->closes = exchange->closes || close_connection;
    uint32_t throttle_ms = quota_request_end(request->shard, &request->quota,
                                             request->wants_no_response ? NULL : body);
    if (body != NULL) {
        exchange->response = *body;
        exchange->has_response = true;
        if (request->wants_no_response) {
            request_response_free(&exchange->response);
            exchange->has_response = false;
        }
    }
    if (exchange->connection == NULL) {
        request->shard->connections->orphan_count--;
        exchange_free(request->shard->connections, exchange);
        return;
    }
    exchange->response_bytes = exchange->has_response ? response_bytes(&exchange->response) : 0;
    connection_memory_charge(exchange);
    connection_mute(exchange->connection, throttle_ms);
    send_responses(exchange->connection, exchange);
}
