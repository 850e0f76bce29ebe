/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_connection.c -- four clients of a listener with SASL, from their first byte to their close.
 *
 * An input is a list of steps.  The first byte of a step names its kind and its client, and the
 * second is a number.  The target checks that
 *
 * - only ApiVersions reaches the dispatcher unless the client has sent the password,
 * - strangers and requests stay within their memory, and all of it returns,
 * - no connection waits for ever once every request is answered.
 */
#define _GNU_SOURCE
#include "base/assert.h"
#include "base/trace.h"
#include "broker/api/api.h"
#include "broker/connection/admission.h"
#include "broker/connection/client.h"
#include "broker/connection/connection.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_process.h"
#include "fuzz/broker/fake_broker.h"
#include "fuzz/broker/fake_io.h"
#include "fuzz/fuzz.h"
#include "wire/sasl_handshake.h"

#include <string.h>

#define KIB 1024u
#define CLIENTS 4
#define PLACES 6 /* connections_max */
#define WAITING_MAX 64
#define SMALL_FRAME_BYTES (4 + 64 * KIB)
#define UNAUTHENTICATED_QUEUED_BYTES_MAX (4 * KIB)
#define UNTRIMMED_CONNECTIONS_MAX 32
#define LAST_TURN_MS 1000
#define LAST_TURNS_MAX 100000 /* enough for a stream full of throttled requests */
#define TRIM_TURNS 10

enum step {
    STEP_SEND, /* the number of bytes that follow */
    STEP_SEND_ZEROS,
    STEP_READ,
    STEP_CLOSE,
    STEP_WAIT,
    STEP_WORK,
    STEP_ANSWER,
    STEP_DROP,
    STEP_THROTTLE,
    STEP_DELETE_USER,
};
#define STEP_KINDS (STEP_DELETE_USER + 1)

static const struct broker_config config = {
    .listeners = {{.sasl = LISTENER_SASL_PLAIN | LISTENER_SASL_SCRAM_SHA_256 |
                           LISTENER_SASL_OAUTHBEARER,
                   .name = (char[]){"sasl"},
                   .tls_certificate = (char[]){""}}},
    .request_bytes_max = 128 * KIB,
    .requests_bytes_max = 96 * KIB,
    .requests_partial_bytes_max = 96 * KIB,
    .unauthenticated_bytes_max = 160 * KIB,
    .requests_in_flight_max = 4,
    .authentication_timeout_ms = 5000,
    .reauthentication_ms = 20000,
    .request_partial_ms = 5000,
    .response_stall_ms = 3000,
    .connection_idle_ms = 30000,
};

static uint8_t zeros[UINT8_MAX * KIB];
static struct admission admission;
static struct broker broker = {.admission = &admission};
static struct broker_shard shard;
static struct io_stream streams[CLIENTS];
static struct request *waiting[WAITING_MAX]; /* dispatched and not answered */
static size_t waiting_count;

/* ---- Properties ---- */

/* The fuzzer cannot compute a proof of SCRAM, so only PLAIN lets a client in. */
static bool has_sent_password(const struct io_stream *stream)
{
    static const char token[] = "\0" FAKE_USER "\0" FAKE_PASSWORD;
    size_t unread_bytes = stream->input->length_bytes - stream->consumed_bytes;
    return memmem(stream->sent->data, stream->received_bytes - unread_bytes, token,
                  sizeof token - 1) != NULL;
}

static void check_dispatch(const struct request *request)
{
    ensure(has_sent_password(connection_stream(connection_of(request))));
    ensure(strcmp(client_user(request->client), FAKE_USER) == 0 && !request->client->is_broker);
    ensure(!fake_broker.user_is_deleted);
    for (size_t i = 0; i < waiting_count; i++) { /* only produces of a connection overlap */
        ensure(waiting[i]->client != request->client ||
               (waiting[i]->configuration->type == PRODUCE_TYPE &&
                request->configuration->type == PRODUCE_TYPE));
    }
    /* Beyond the limit, each place may hold one small request. */
    size_t held_bytes = 0;
    for (size_t i = 0; i < waiting_count; i++) {
        held_bytes += waiting[i]->body_length;
    }
    if (held_bytes >= config.requests_bytes_max) {
        ensure(request->body_length < SMALL_FRAME_BYTES);
        ensure(held_bytes <
               config.requests_bytes_max + config.request_bytes_max + PLACES * SMALL_FRAME_BYTES);
        for (size_t i = 0; i < waiting_count; i++) {
            ensure(waiting[i]->client != request->client);
        }
    }
}

static void check_stream(const struct io_stream *stream)
{
    ensure(stream->expected_bytes <= 4 + config.request_bytes_max);
    if (stream->expected_bytes > SMALL_FRAME_BYTES ||
        stream->queued_bytes > UNAUTHENTICATED_QUEUED_BYTES_MAX) {
        ensure(stream->handler == NULL || has_sent_password(stream));
    }
}

/* ---- The dispatcher ---- */

/* The request table would bring all other handlers into this program. */
static bool decode_handshake(void *body, int16_t version, struct wire_cursor *cursor)
{
    return sasl_handshake_request_decode(body, version, cursor);
}

static void run_handshake(struct request *request)
{
    struct sasl_handshake_request *body = request_decode(request, decode_handshake, sizeof *body);
    if (body != NULL) {
        api_sasl_handshake(request, body);
    }
}

static const struct request_configuration *find_request(int16_t type)
{
    static const struct request_configuration rows[] = {
        {.type = PRODUCE_TYPE,
         .name = "Produce",
         .version_min = 1,
         .version_max = 2,
         .version_flexible = 2,
         .overlaps_itself = true},
        {.type = FETCH_TYPE,
         .name = "Fetch",
         .version_min = 1,
         .version_max = 2,
         .version_flexible = 2},
        {.type = API_VERSIONS_TYPE, .name = "ApiVersions", .version_max = 5, .version_flexible = 3},
        {.type = SASL_HANDSHAKE_TYPE,
         .name = "SaslHandshake",
         .version_max = 1,
         .version_flexible = INT16_MAX,
         .handler = run_handshake},
        {.type = SASL_AUTHENTICATE_TYPE,
         .name = "SaslAuthenticate",
         .version_max = 2,
         .version_flexible = 2,
         .handler = api_sasl_authenticate},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (rows[i].type == type) {
            return &rows[i];
        }
    }
    return NULL;
}

static void answer(struct request *request, size_t bytes)
{
    struct wire_writer body;
    wire_writer_init(&body, bytes);
    wire_write_raw(&body, zeros, bytes);
    request_respond(request, &body);
}

static struct request *take_waiting(size_t position)
{
    struct request *request = waiting[position];
    waiting[position] = waiting[--waiting_count];
    return request;
}

static void end_abandoned(struct request *request)
{
    size_t position = 0;
    while (waiting[position] != request) {
        position++;
    }
    request_end(take_waiting(position));
}

/* A Fetch ends with its connection, and a Produce outlives it. */
static void dispatch(struct request *request)
{
    int16_t type = request->configuration->type;
    if (type != API_VERSIONS_TYPE) {
        check_dispatch(request);
    }
    if (type == API_VERSIONS_TYPE || waiting_count == WAITING_MAX) {
        answer(request, KIB / 2);
        return;
    }
    request->abandoned = type == FETCH_TYPE ? end_abandoned : NULL;
    waiting[waiting_count++] = request;
}

/* ---- Steps ---- */

static void turn(uint64_t passed_ms)
{
    for (size_t i = 0; i < CLIENTS; i++) {
        fake_stream_turn(&streams[i]);
        check_stream(&streams[i]);
    }
    fake_loop_turn(passed_ms);
    ensure(counter_read(&shard.stats.connection.unauthenticated_bytes) <=
           config.unauthenticated_bytes_max);
}

/* Returns false when the client has no connection and finds no place for one. */
static bool dial(uint8_t client)
{
    if (streams[client].handler == NULL && admission.total < PLACES) {
        admission.total++;
        fake_broker.untrimmed_connections++;
        fake_stream_open(&streams[client],
                         (struct io_address){.family = 4, .bytes = {127, 0, 0, client / 2}});
        connection_accept_client(&shard, &streams[client], &config.listeners[0], 0);
    }
    return streams[client].handler != NULL;
}

static void step_client(enum step step, struct io_stream *stream, size_t number,
                        const uint8_t *bytes)
{
    if (step == STEP_SEND) {
        fake_stream_write(stream, bytes, number);
    } else if (step == STEP_SEND_ZEROS) {
        fake_stream_write(stream, zeros, number * KIB);
    } else if (step == STEP_READ) {
        fake_stream_read(stream);
    } else {
        io_stream_close(stream);
    }
}

static void step_broker(enum step step, size_t number)
{
    if (step == STEP_WORK) {
        fake_loop_work();
    } else if (step == STEP_ANSWER && waiting_count > 0) {
        answer(take_waiting(number % waiting_count), number * KIB);
    } else if (step == STEP_DROP && waiting_count > 0) {
        request_drop(take_waiting(number % waiting_count), "dropped");
    } else if (step == STEP_THROTTLE) {
        fake_broker.throttle_ms = (uint32_t)number * 4;
    } else if (step == STEP_DELETE_USER) {
        fake_broker.user_is_deleted = true;
        connection_table_metadata_changed(shard.connections);
    }
}

/* Serves everybody until connection_idle_ms has closed the last connection.  The deadline spares a
 * connection that the broker has paused. */
static void serve_to_the_end(void)
{
    for (uint32_t turns = 0, empty_turns = 0; empty_turns < TRIM_TURNS; turns++) {
        ensure(turns < LAST_TURNS_MAX);
        turn(LAST_TURN_MS);
        fake_loop_work();
        while (waiting_count > 0) {
            answer(take_waiting(0), 0);
        }
        for (size_t i = 0; i < CLIENTS; i++) {
            fake_stream_read(&streams[i]);
        }
        empty_turns += connection_table_is_empty(shard.connections) ? 1 : 0;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    static const struct broker_hooks hooks = {.find_request = find_request,
                                              .dispatch_request = dispatch};
    trace_install(NULL, NULL, TRACE_ERROR);
    fake_loop_reset();
    fake_broker = (struct fake_broker){0};
    broker.memory[MEMORY_REQUESTS] = (struct shared_limit){.bytes_max = config.requests_bytes_max};
    broker.memory[MEMORY_PARTIAL_REQUESTS] =
        (struct shared_limit){.bytes_max = config.requests_partial_bytes_max};
    shard = (struct broker_shard){.broker = &broker,
                                  .memory = broker.memory,
                                  .config = &config,
                                  .hooks = &hooks,
                                  .limits.connections_max = PLACES,
                                  .metadata_is_loaded = true};
    shard.connections = connection_table_new(&shard);
    for (size_t next = 0; next + 2 <= length;) {
        const uint8_t *head = data + next;
        enum step step = (enum step)(head[0] / CLIENTS % STEP_KINDS);
        uint8_t client = head[0] % CLIENTS;
        size_t number = head[1];
        next += 2 + (step == STEP_SEND ? number : 0);
        if (step > STEP_CLOSE) {
            step_broker(step, number);
        } else if (next <= length && dial(client)) {
            step_client(step, &streams[client], number, head + 2);
        }
        turn(step == STEP_WAIT ? number * number : 0);
    }
    serve_to_the_end();
    ensure(counter_read(&shard.stats.connection.request_bytes) == 0);
    ensure(counter_read(&shard.stats.connection.unauthenticated_bytes) == 0);
    ensure(admission.total == 0);
    ensure(fake_broker.untrimmed_connections < UNTRIMMED_CONNECTIONS_MAX);
    connection_table_free(shard.connections);
    return 0;
}
