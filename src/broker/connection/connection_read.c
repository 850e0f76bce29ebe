/* SPDX-License-Identifier: Apache-2.0
 *
 * connection_read.c -- cuts the input into frames, reads their headers and calls the handlers.
 *
 * The requests of a client take effect in their order, as Kafka's protocol promises: a request
 * begins when all earlier ones have their responses.  As in Kafka, that includes a Fetch that waits
 * for records.  Only a type whose schema says `overlaps itself` may begin earlier.
 *
 * A request points into the receive buffer and holds a reference to it.  The connection stops
 * reading while too many requests are unanswered or too many bytes unsent, so one client can make
 * the broker hold only a limited amount of memory.  The calls of another broker are not counted:
 * their callers limit them, and many slow calls must not keep out a quick one.
 *
 * Locality: the shard of the connection.
 */
#include "base/task.h"
#include "base/time_units.h"
#include "base/trace.h"
#include "broker/connection/connection_internal.h"
#include "broker/connection/login.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_shard.h"
#include "wire/cursor.h"
#include "wire/field.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define FRAME_BYTES_MIN 8              /* type, version, correlation id */
#define FRAME_TYPE_END 6               /* behind the size and the type */
#define FRAME_BYTES_UNPROVEN_MAX 65536 /* limit until a login or a PeerHello has succeeded */
#define UNSENT_BYTES_MAX (1u << 20)    /* stops reading while more than this is unsent */
#define UNSENT_RESPONSES_MAX 4096      /* a tiny response takes far more memory than its bytes */
/* Limit for requests without a response.  A client that sends ahead waits here; otherwise a
 * partition whose replicas are behind would refuse some batches and take later ones, and the
 * client's retries would change the order of its records. */
#define CLIENT_UNANSWERED_BYTES_MAX (16u << 20)

/* ---- One request ---- */

/* Returns why the request may not be served on this connection, or NULL. */
static const char *guard_objection(const struct connection *connection, int16_t type)
{
    if (!connection->is_peer) {
        const struct request_configuration *configuration =
            connection->shard->hooks->find_request(type);
        bool is_for_operators = configuration != NULL && request_is_for_clients(configuration);
        return type >= REQUEST_FIRST_PEER_TYPE && !is_for_operators ? "client listener" : NULL;
    }
    if (type < REQUEST_FIRST_PEER_TYPE) {
        return "not a request between brokers";
    }
    bool is_hello = type == PEER_HELLO_TYPE;
    if (connection->peer.broker_id == 0) {
        return is_hello && connection->exchange_count == 0 ? NULL : "request before the hello";
    }
    return is_hello ? "second hello" : NULL;
}

static bool read_head(struct request *request, struct wire_cursor *cursor, int16_t version,
                      const char **error)
{
    request->client_id = wire_read_string(cursor, false, true);
    if (version >= request->configuration->version_flexible) {
        wire_skip_tagged_fields(cursor);
    }
    *error = cursor->error;
    return cursor->error == NULL;
}

static struct exchange *exchange_begin(struct connection *connection,
                                       const struct request_configuration *configuration,
                                       struct buf *buf, size_t frame_length)
{
    struct exchange *exchange = exchange_new(connection->shard->connections);
    exchange->connection = connection;
    exchange->sender = connection->sender;
    exchange->sender->references++;
    exchange->frame_bytes = frame_length;
    list_init(&exchange->sharers);
    struct request *request = &exchange->request;
    list_node_init(&request->node);
    request->shard = connection->shard;
    request->configuration = configuration;
    request->client = &exchange->sender->client;
    request->frame = buf_reference(buf);
    request->peer_broker_id = connection->peer.broker_id;
    request->came_by_listener = !connection->is_peer;
    request->received_ns = io_now_ns(connection->shard->loop);
    request->finish = exchange_finish;
    request_memory_init(request);
    return exchange;
}

static void note_peer_request(const struct connection *connection, const struct request *request)
{
    int16_t type = request->configuration->type;
    if (type == RAFT_FRAME_TYPE || type == PEER_HELLO_TYPE || type == ANNOUNCE_LEADERS_TYPE ||
        type == READMIT_REPLICA_TYPE || type == WITHDRAW_REPLICA_TYPE || type == PASS_LEAD_TYPE ||
        type == PEER_PING_TYPE || type == TELL_COMPACTED_TYPE || type == AWAIT_METADATA_TYPE ||
        type == TELL_TRANSACTIONS_TYPE || type == APPEND_BATCH_TYPE || type == TELL_SHARES_TYPE ||
        type == TELL_BACKUP_TYPE) {
        return;
    }
    counter_add(&connection->shard->stats.inter_broker_handled, 1);
    if (type == FIND_FOUNDERS_TYPE || type == FORWARD_TYPE) {
        return; /* a starting broker repeats these until there is a controller */
    }
    char address[IO_ADDRESS_TEXT_SIZE];
    io_address_format(io_stream_peer_address(connection->stream), address);
    bool changes_groups =
        type == START_PARTITION_RAFT_GROUP_TYPE || type == STOP_PARTITION_RAFT_GROUP_TYPE;
    trace_write(changes_groups ? TRACE_INFO : TRACE_DEBUG,
                "Handling inter-broker request from %s (broker %" PRIu32 "): %s", address,
                connection->peer.broker_id, request->configuration->name);
}

/* Returns NULL when every request is answered. */
static struct exchange *last_exchange(const struct connection *connection)
{
    return list_is_empty(&connection->exchanges)
               ? NULL
               : container_of(connection->exchanges.head.previous, struct exchange, request.node);
}

static void exchange_enqueue(struct connection *connection, struct exchange *exchange)
{
    struct exchange *previous = last_exchange(connection);
    if (previous != NULL && previous->request.frame == exchange->request.frame) {
        exchange->shares_buffer = true;
        list_append(&previous->sharers, &exchange->sharers.head);
    }
    list_append(&connection->exchanges, &exchange->request.node);
    connection->exchange_count++;
    connection->unanswered_bytes += exchange->frame_bytes;
}

static void dispatch_under_quotas(struct connection *connection, struct exchange *exchange)
{
    struct broker_shard *shard = connection->shard;
    struct request *request = &exchange->request;
    connection_mute(connection,
                    quota_request_begin(shard, &request->quota, request->configuration->type,
                                        wire_string_from(request->client->principal),
                                        request->client_id, exchange->frame_bytes));
    quota_work_begin(shard, request->quota.time);
    shard->hooks->dispatch_request(request);
    quota_work_end(shard);
}

static void serve(struct connection *connection, struct exchange *exchange)
{
    struct request *request = &exchange->request;
    int16_t type = request->configuration->type;
    struct task outer = task_begin(request->configuration->name);
    exchange_enqueue(connection, exchange);
    if (connection->is_peer) {
        note_peer_request(connection, request);
        connection->shard->hooks->dispatch_request(request);
    } else if (type == SASL_HANDSHAKE_TYPE || type == SASL_AUTHENTICATE_TYPE) {
        request_run(request); /* at once: the next frame depends on it */
    } else if (connection_is_unauthenticated(connection)) {
        connection->shard->hooks->dispatch_request(request); /* no principal, so no quota */
    } else {
        dispatch_under_quotas(connection, exchange);
    }
    /* The handler has filled the arena, or has answered and so freed the exchange. */
    struct exchange *unanswered = last_exchange(connection);
    if (unanswered != NULL) {
        connection_memory_charge(unanswered);
    }
    task_switch(outer);
}

static void take_bare_token(struct connection *connection, struct buf *buf, const uint8_t *token,
                            size_t length)
{
    struct exchange *exchange = exchange_begin(
        connection, connection->shard->hooks->find_request(SASL_AUTHENTICATE_TYPE), buf, length);
    exchange->is_bare = true;
    exchange->request.version = LOGIN_BARE_VERSION;
    exchange->request.body = (uint8_t *)token;
    exchange->request.body_length = length;
    serve(connection, exchange);
}

/* Takes one whole frame, without its size field. */
static void take_frame(struct connection *connection, struct buf *buf, const uint8_t *frame,
                       size_t length)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, frame, length, NULL);
    int16_t type = wire_read_int16(&cursor);
    int16_t version = wire_read_int16(&cursor);
    int32_t correlation_id = wire_read_int32(&cursor);
    const char *objection = guard_objection(connection, type);
    if (objection != NULL) {
        connection_refuse_unauthorized(connection, objection);
        return;
    }
    const struct request_configuration *configuration =
        connection->shard->hooks->find_request(type);
    char what[96];
    if (configuration == NULL) {
        snprintf(what, sizeof what, "unknown request type %d", type);
        connection_refuse(connection, what);
        return;
    }
    bool is_served = version >= configuration->version_min && version <= configuration->version_max;
    if (!is_served && type != API_VERSIONS_TYPE) {
        snprintf(what, sizeof what, "%s version %d is not served", configuration->name, version);
        connection_refuse(connection, what);
        return;
    }
    if (!connection_session_admits(connection, configuration)) {
        return;
    }

    connection->carries_calls |= connection->is_peer && correlation_id < 0;
    struct exchange *exchange = exchange_begin(connection, configuration, buf, length);
    struct request *request = &exchange->request;
    request->correlation_id = correlation_id;
    request->version = is_served ? version : 0;
    request->is_version_unsupported = !is_served;
    const char *error = NULL;
    if (is_served && !read_head(request, &cursor, version, &error)) {
        exchange_free(connection->shard->connections, exchange);
        connection_refuse(connection, error);
        return;
    }
    request->body = (uint8_t *)cursor.position;
    request->body_length = is_served ? wire_remaining(&cursor) : 0;
    serve(connection, exchange);
}

/* ---- How much is taken on ---- */

static bool may_read(const struct connection *connection)
{
    /* A large frame that has begun is read to its end: others may wait for its memory. */
    bool is_muted = io_now_ns(connection->shard->loop) < connection->muted_until_ns &&
                    !list_is_linked(&connection->partial);
    size_t unsent_bytes = io_stream_queued_bytes(connection->stream);
    bool reads_responses =
        unsent_bytes == 0 ||
        (unsent_bytes < UNSENT_BYTES_MAX && connection->queued_responses < UNSENT_RESPONSES_MAX);
    return !connection->is_closing && !is_muted && connection->session.stage != SESSION_BUSY &&
           connection->session.deleted_ns == 0 &&
           !(connection->waits_for_order && connection->exchange_count > 0) &&
           (connection->is_peer || !connection->shard->connections->ignores_clients ||
            connection->backlog_bytes > 0) &&
           (connection->carries_calls ||
            connection->exchange_count < connection->shard->config->requests_in_flight_max) &&
           (connection->is_peer || connection->unanswered_bytes < CLIENT_UNANSWERED_BYTES_MAX) &&
           reads_responses;
}

/* Returns true when the request at the head of the input must wait for the unanswered ones, which
 * all have one type.  Brokers send the requests of many clients, which need no common order. */
static bool must_wait_for_order(const struct connection *connection, const uint8_t *input,
                                size_t length)
{
    const struct exchange *last = last_exchange(connection);
    if (last == NULL || connection->is_peer) {
        return false;
    }
    const struct request_configuration *running = last->request.configuration;
    return !running->overlaps_itself ||
           (length >= FRAME_TYPE_END && (input[4] << 8 | input[5]) != running->type);
}

static void block(struct connection *connection)
{
    if (!connection->is_blocked) {
        connection->is_blocked = true;
        connection->partial_ns = 0; /* the wait is not the sender's fault */
        io_stream_pause(connection->stream);
        connection_watch(connection, io_now_ns(connection->shard->loop) + CONNECTION_RECHECK_NS);
    }
}

void connection_unblock_later(struct connection *connection)
{
    if (connection->is_blocked && !list_is_linked(&connection->resuming) && may_read(connection)) {
        list_append(&connection->shard->connections->resuming, &connection->resuming);
        io_loop_again(connection->shard->loop);
    }
}

void connection_mute(struct connection *connection, uint32_t duration_ms)
{
    uint64_t until_ns = io_now_ns(connection->shard->loop) + duration_ms * NS_PER_MS;
    if (duration_ms > 0 && until_ns > connection->muted_until_ns && !connection->is_closing) {
        connection->muted_until_ns = until_ns;
        connection_watch(connection, until_ns);
    }
}

/* ---- Frames ---- */

/* No requests overlap while there are rules of fault injection.  Otherwise a request could take
 * effect behind one that a rule has dropped together with the connection. */
static bool must_wait_for_faults(const struct connection *connection)
{
    return connection->shard->fault_rules != NULL && connection->exchange_count > 0 &&
           !connection->is_peer;
}

static size_t frame_bytes_max(const struct connection *connection)
{
    if (connection->session.stage != SESSION_OPEN) {
        return FRAME_BYTES_UNPROVEN_MAX;
    }
    if (!connection->is_peer) {
        return connection->shard->config->request_bytes_max;
    }
    return connection->peer.broker_id == 0 ? FRAME_BYTES_UNPROVEN_MAX
                                           : config_peer_frame_bytes_max(connection->shard->config);
}

/* Returns "TLS" or "HTTP" when the client speaks that protocol, else NULL.  Read as a size, the
 * first bytes of both exceed every limit. */
static const char *foreign_protocol(const uint8_t *input)
{
    static const char *const methods[] = {"GET ", "POST", "PUT ", "HEAD", "DELE",
                                          "OPTI", "PATC", "CONN", "PRI "};
    if (input[0] == 22 && input[1] == 3) {
        return "TLS"; /* a handshake record of version 3.x */
    }
    for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++) {
        if (memcmp(input, methods[i], 4) == 0) {
            return "HTTP";
        }
    }
    return NULL;
}

static void refuse_size(struct connection *connection, const uint8_t *input, size_t size)
{
    char what[160];
    const char *protocol = size > frame_bytes_max(connection) ? foreign_protocol(input) : NULL;
    if (protocol != NULL && connection->is_peer) {
        snprintf(what, sizeof what,
                 "%s is spoken to peer_listener, which is for brokers without TLS", protocol);
    } else if (protocol != NULL) {
        snprintf(what, sizeof what,
                 "a client speaks %s to the Kafka listener, which takes Kafka's protocol %s TLS",
                 protocol, listener_has_tls(connection->listener) ? "inside" : "without");
    } else if (size > frame_bytes_max(connection) && connection->session.stage != SESSION_OPEN) {
        snprintf(what, sizeof what,
                 "a frame of %zu bytes before authentication is above the limit of %d", size,
                 FRAME_BYTES_UNPROVEN_MAX);
    } else if (size > frame_bytes_max(connection) && size <= INT32_MAX && !connection->is_peer) {
        snprintf(what, sizeof what, "a request of %zu bytes is above request_bytes_max (%zu)", size,
                 frame_bytes_max(connection));
    } else {
        snprintf(what, sizeof what, "frame size %" PRId32, (int32_t)(uint32_t)size);
    }
    connection_refuse(connection, what);
}

/* Returns false when a frame of this size is refused, or must wait for memory. */
static bool frame_may_come(struct connection *connection, const uint8_t *input, size_t size)
{
    bool has_header = connection->session.stage != SESSION_AWAITS_BARE_TOKEN;
    if ((has_header && size < FRAME_BYTES_MIN) || size > frame_bytes_max(connection)) {
        refuse_size(connection, input, size);
        return false;
    }
    if (connection_is_unauthenticated(connection)) {
        connection_unauthenticated_expect(connection, 4 + size);
        return !connection->is_closing;
    }
    if (!connection_memory_admits(connection, size)) {
        block(connection);
        return false;
    }
    return true;
}

/* Reads the size field.  Returns false when the frame is incomplete or may not come. */
static bool frame_is_whole(struct connection *connection, const uint8_t *input, size_t length,
                           size_t *size)
{
    /* No memory goes to a request that may still have to wait for its turn. */
    bool has_size = length >= (connection->exchange_count > 0 ? FRAME_TYPE_END : 4);
    if (has_size) {
        *size = (size_t)input[0] << 24 | (size_t)input[1] << 16 | (size_t)input[2] << 8 |
                (size_t)input[3];
        if (!frame_may_come(connection, input, *size)) {
            return false;
        }
        if (length - 4 >= *size) {
            connection->partial_ns = 0;
            connection_partial_end(connection);
            return true;
        }
    }
    if (connection->partial_ns == 0) {
        connection->partial_ns = io_now_ns(connection->shard->loop);
        connection_watch(connection, connection->partial_ns +
                                         connection->shard->config->request_partial_ms * NS_PER_MS);
    }
    size_t expected = has_size ? 4 + *size : 4;
    io_stream_expect(connection->stream, expected);
    connection_partial_begin(connection, expected);
    return false;
}

void connection_read_frames(struct connection *connection)
{
    if (connection->is_reading) {
        return;
    }
    connection->is_reading = true;
    while (!connection->is_closing) {
        size_t length = 0;
        size_t size = 0;
        struct buf *buf = NULL;
        const uint8_t *input = io_stream_input(connection->stream, &length, &buf);
        if (length == 0) {
            break; /* a paused stream would not notice that the client leaves */
        }
        connection->waits_for_order =
            must_wait_for_order(connection, input, length) || must_wait_for_faults(connection);
        if (!may_read(connection)) {
            block(connection);
            break;
        }
        if (!frame_is_whole(connection, input, length, &size)) {
            break;
        }
        connection->active_ns = io_now_ns(connection->shard->loop);
        connection_trim_note_frame(connection->shard->connections, size);
        /* consuming the input may release the buffer that holds the frame */
        buf_reference(buf);
        io_stream_consume(connection->stream, 4 + size);
        connection->backlog_bytes -=
            connection->backlog_bytes < 4 + size ? connection->backlog_bytes : 4 + size;
        if (connection->session.stage == SESSION_AWAITS_BARE_TOKEN) {
            take_bare_token(connection, buf, input + 4, size);
        } else {
            take_frame(connection, buf, input + 4, size);
        }
        buf_release(buf);
    }
    connection->is_reading = false;
}

static void resume(struct connection *connection)
{
    if (may_read(connection)) {
        connection->is_blocked = false;
        connection->active_ns = io_now_ns(connection->shard->loop);
        if (!connection->waits_for_room) {
            io_stream_resume(connection->stream);
        }
        connection_read_frames(connection);
    }
}

void connection_resume_all(struct io_turn_hook *hook)
{
    struct connection_table *table = container_of(hook, struct connection_table, hook);
    struct connection *next = NULL;
    while ((next = connection_memory_next(table)) != NULL) {
        resume(next);
    }
    struct list_node *node = NULL;
    struct list ready;
    list_init_from(&ready, &table->resuming);
    while ((node = list_take_first(&ready)) != NULL) {
        resume(container_of(node, struct connection, resuming));
    }
}
