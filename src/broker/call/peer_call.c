/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_call.c -- runs a call on this broker, or turns it into a frame and its response back into a
 * result.
 */
#include "broker/call/peer_call.h"

#include "base/assert.h"
#include "broker/call/call_pool.h"
#include "broker/connection/nested_request.h"
#include "broker/peer/peer_request_frame.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_shard.h"
#include "wire/forward.h"

#define DEFAULT_TIMEOUT_NS (20000 * NS_PER_MS)

static const struct client this_broker = {.is_broker = true};

static const struct request_configuration *row_of(const struct peer_call *call)
{
    const struct request_configuration *row = call->shard->hooks->find_request(call->type);
    require(row != NULL);
    return row;
}

static bool travels_in_forward(const struct request_configuration *row)
{
    return row->class != REQUEST_INTER_BROKER || row->is_relayed;
}

/* ---- On this broker ---- */

static void ran_here(void *context, struct wire_writer *body, const char *reason)
{
    struct peer_call *call = context;
    call->shard->calls->running_here--;
    call->done(call, &(struct peer_call_result){.error = body != NULL ? WIRE_ERROR_NONE
                                                                      : WIRE_ERROR_INVALID_REQUEST,
                                                .reason = reason,
                                                .body = body});
}

static void run_here(struct peer_call *call)
{
    const struct nested_request nested = {
        .configuration = row_of(call),
        .version = call->version,
        .client_id = call->client_id,
        .frame = call->body.buf,
        .body = call->body.data,
        .body_length = call->body.length_bytes,
        .client = call->client,
        .peer_broker_id = call->shard->broker_id,
        .is_dispatched = !call->is_forwarded,
        .done = ran_here,
        .context = call,
    };
    call->shard->calls->running_here++;
    nested_request_run(call->shard, &nested);
}

/* ---- On another broker ---- */

static struct wire_bytes address_bytes(const struct io_address *address)
{
    return (struct wire_bytes){address->bytes, address->family == 6 ? 16 : 4};
}

static void write_forward(const struct peer_call *call, struct wire_writer *writer)
{
    const struct client *client = call->client;
    const struct forward_request request = {
        .request_type = call->type,
        .request_version = call->version,
        .client_id = call->client_id,
        .is_broker = client->is_broker,
        .needs_acls = client->needs_acls,
        .principal = wire_string_from(client->principal),
        .listener = wire_string_from(client->listener),
        .address = address_bytes(&client->address),
        .port = client->address.port,
        .local_address = address_bytes(&client->local_address),
        .local_port = client->local_address.port,
        .body = {call->body.data, (int32_t)call->body.length_bytes},
    };
    forward_request_encode(&request, 0, writer);
}

static struct buf *frame_of(const struct peer_call *call)
{
    struct wire_writer writer;
    if (travels_in_forward(row_of(call))) {
        peer_request_frame_begin(&writer, FORWARD_TYPE, call->correlation_id);
        write_forward(call, &writer);
    } else {
        peer_request_frame_begin(&writer, call->type, call->correlation_id);
        peer_request_frame_set_version(&writer, call->version);
        wire_write_raw(&writer, call->body.data, call->body.length_bytes);
    }
    return peer_request_frame_take(&writer);
}

static void take_response(struct peer_call *call, struct wire_cursor *cursor,
                          const struct peer_origin *origin)
{
    struct forward_response response = {
        .body = {cursor->position, (int32_t)wire_remaining(cursor)}};
    if (travels_in_forward(row_of(call)) &&
        (!forward_response_decode(&response, 0, cursor) || !wire_expect_end(cursor))) {
        response.error_code = WIRE_ERROR_NETWORK_EXCEPTION;
    }
    struct peer_call_result result = {
        .error = (enum wire_error)response.error_code, .envelope = &response, .origin = origin};
    if (result.error != WIRE_ERROR_NONE) {
        result.reason = result.error == WIRE_ERROR_INVALID_REQUEST
                            ? "another broker found it malformed or beyond a limit"
                            : wire_error_text(result.error);
        call->done(call, &result);
        return;
    }
    struct wire_writer body;
    wire_writer_init(&body, (size_t)response.body.length);
    wire_write_raw(&body, response.body.data, (size_t)response.body.length);
    body.throttle_end = response.throttle_end;
    result.body = &body;
    call->done(call, &result);
    wire_writer_free(&body);
}

void peer_call_start(struct broker_shard *shard, struct peer_call *call)
{
    require(broker_shard_id(shard) == 0);
    call->shard = shard;
    call->connection = NULL;
    if (call->client == NULL) {
        call->client = &this_broker;
    }
    if (call->client->is_broker) {
        call->client_id = wire_string_from(NULL);
    }
    if (shard->is_closing) {
        call->done(call, &(struct peer_call_result){.error = WIRE_ERROR_BROKER_NOT_AVAILABLE,
                                                    .reason = "this broker stops"});
    } else if (call->broker_id == shard->broker_id) {
        run_here(call);
    } else {
        if (call->deadline_ns == 0) {
            call->deadline_ns = io_now_ns(shard->loop) + DEFAULT_TIMEOUT_NS;
        }
        call->correlation_id = call_pool_next_id(shard->calls);
        call_pool_send(shard->calls, call, frame_of(call));
    }
}

void peer_call_hurry(struct peer_call *call, uint64_t deadline_ns)
{
    require(call->connection != NULL);
    uint64_t end_ns = call->frame == NULL ? deadline_ns : 0;
    if (end_ns < call->deadline_ns) {
        call->deadline_ns = end_ns;
        io_timer_start(call->shard->loop, &call->timer, end_ns);
    }
}

static void make(struct broker_shard *shard)
{
    shard->calls = call_pool_new(take_response);
}

static void close_connections(struct broker_shard *shard)
{
    call_pool_close(shard->calls);
}

static bool is_idle(const struct broker_shard *shard)
{
    return list_is_empty(&shard->calls->connections) && shard->calls->running_here == 0;
}

static void free_pool(struct broker_shard *shard)
{
    call_pool_free(shard->calls);
}

const struct shard_service peer_call_service = {
    .is_for_shard_0 = true,
    .make = make,
    .close = close_connections,
    .is_idle = is_idle,
    .free = free_pool,
};
