/* SPDX-License-Identifier: Apache-2.0
 *
 * broker_call.c -- hands the calls to shard 0, and waits on a condition variable.
 *
 * The response to a Fetch on this broker refers to files.  The waiting thread reads them, so the
 * shard copies no payload.
 *
 * Invariant: the last holder frees a round.  Holders are the caller, the message to the shard, and
 * each call that has begun and not ended.
 */
#include "admin/call/broker_call.h"

#include "admin/call/shard_query.h"
#include "base/memory.h"
#include "broker/access/access.h"
#include "broker/connection/nested_request.h"
#include "broker/peer/live_brokers.h"
#include "broker/state/broker_process.h"
#include "io/clock.h"
#include "log/log.h"

#include <pthread.h>

#define CLIENT_ID "flotilla-console"
#define BEGIN_WAIT_MS 2000 /* a shard that has ended never begins */

struct running_call {
    struct peer_call call;
    struct round *round;
    struct wire_writer response;
    struct arena splices;
    _Atomic enum wire_error error; /* set after response */
};

struct round {
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    size_t holders;
    struct client client;
    size_t count;
    struct running_call calls[];
};

static void let_go(void *data)
{
    struct round *round = data;
    pthread_mutex_lock(&round->mutex);
    size_t holders = --round->holders;
    pthread_cond_signal(&round->changed);
    pthread_mutex_unlock(&round->mutex);
    if (holders > 0) {
        return;
    }
    for (size_t i = 0; i < round->count; i++) {
        struct running_call *call = &round->calls[i];
        for (size_t j = 0; j < call->response.splice_count; j++) {
            log_fetched_release(call->response.splices[j].payload);
        }
        wire_writer_free(&call->response);
        arena_free(&call->splices);
        buf_release(call->call.body.buf);
    }
    pthread_cond_destroy(&round->changed);
    pthread_mutex_destroy(&round->mutex);
    memory_free(round);
}

/* ---- On shard 0 ---- */

static void end_call(struct peer_call *ended, const struct peer_call_result *result)
{
    struct running_call *call = container_of(ended, struct running_call, call);
    const struct wire_writer *response = result->body;
    if (response != NULL && response->splice_count == 0) {
        call->response.buf = buf_reference(response->buf);
    } else if (response != NULL) {
        wire_writer_init(&call->response, wire_writer_length(response));
        nested_request_append_body(&call->response, &call->splices, response);
    }
    call->error = result->error;
    let_go(call->round);
}

static void begin_calls(struct broker_shard *shard, void *data)
{
    struct round *round = data;
    pthread_mutex_lock(&round->mutex);
    round->holders += round->count;
    pthread_mutex_unlock(&round->mutex);
    for (size_t i = 0; i < round->count; i++) {
        struct peer_call *call = &round->calls[i].call;
        if (call->broker_id == shard->broker_id || broker_is_live(shard, call->broker_id)) {
            peer_call_start(shard, call);
        } else {
            end_call(call, &(struct peer_call_result){.error = WIRE_ERROR_BROKER_NOT_AVAILABLE});
        }
    }
}

/* ---- On the calling thread ---- */

static bool append_fetched(struct wire_writer *whole, const struct log_fetched *fetched)
{
    if (fetched->file == NULL) {
        for (uint32_t i = 0; i < fetched->slice_count; i++) {
            wire_write_raw(whole, fetched->slices[i].data, fetched->slices[i].length_bytes);
        }
        return true;
    }
    struct buf *buf = whole->buf;
    size_t done = 0;
    int result = io_file_read(fetched->file, fetched->position, buf->data + buf->length_bytes,
                              fetched->length_bytes, &done);
    buf->length_bytes += done;
    return result == 0 && done == fetched->length_bytes;
}

/* Returns the response with its payloads in place, or NULL when a file cannot be read. */
static struct buf *join_splices(const struct wire_writer *response)
{
    if (response->splice_count == 0) {
        return buf_reference(response->buf);
    }
    struct wire_writer whole;
    wire_writer_init(&whole, wire_writer_length(response) + response->spliced_bytes);
    size_t position = 0;
    for (size_t i = 0; i < response->splice_count; i++) {
        const struct wire_splice *splice = &response->splices[i];
        wire_write_raw(&whole, response->buf->data + position, splice->position - position);
        position = splice->position;
        if (!append_fetched(&whole, splice->payload)) {
            wire_writer_free(&whole);
            return NULL;
        }
    }
    wire_write_raw(&whole, response->buf->data + position, wire_writer_length(response) - position);
    return wire_writer_take(&whole);
}

static struct round *round_new(const struct broker_call *calls, size_t count)
{
    struct round *round = memory_allocate_zeroed(sizeof *round + count * sizeof round->calls[0]);
    pthread_mutex_init(&round->mutex, NULL);
    io_condition_init(&round->changed);
    round->holders = 1;
    round->count = count;
    for (size_t i = 0; i < count; i++) {
        round->calls[i].round = round;
        round->calls[i].error = WIRE_ERROR_REQUEST_TIMED_OUT;
        round->calls[i].call = (struct peer_call){
            .broker_id = calls[i].broker_id,
            .type = calls[i].type,
            .version = calls[i].version,
            .body = buf_whole(calls[i].body),
            .client = &round->client,
            .client_id = wire_string_from(CLIENT_ID),
            .done = end_call,
        };
        arena_init(&round->calls[i].splices, SIZE_MAX);
    }
    return round;
}

static void run_round(struct broker_shard *shard, struct round *round, uint32_t wait_ms)
{
    uint64_t deadline_ns = io_monotonic_ns() + wait_ms * NS_PER_MS;
    round->holders++;
    if (!shard_query(shard, (struct shard_query){begin_calls, let_go, round},
                     wait_ms < BEGIN_WAIT_MS ? wait_ms : BEGIN_WAIT_MS)) {
        return;
    }
    pthread_mutex_lock(&round->mutex);
    round->holders--;
    int result = 0;
    while (round->holders > 1 && result == 0) {
        result = io_condition_wait(&round->changed, &round->mutex, deadline_ns);
    }
    pthread_mutex_unlock(&round->mutex);
}

void broker_calls_run(struct broker *broker, const struct client *client, struct broker_call *calls,
                      size_t count, uint32_t wait_ms)
{
    if (count == 0) {
        return;
    }
    struct round *round = round_new(calls, count);
    round->client = client != NULL ? *client : (struct client){.is_broker = true};
    round->client.needs_acls = client != NULL && !access_exempts(broker->config, client->principal);
    if (client == NULL || !broker->is_stopping) { /* no HTTP client delays the end of the process */
        run_round(broker_shard_at(broker, 0), round, wait_ms);
    }
    for (size_t i = 0; i < count; i++) {
        calls[i].body = NULL;
        calls[i].response = NULL;
        calls[i].error = round->calls[i].error;
        if (calls[i].error == WIRE_ERROR_NONE) {
            calls[i].response = join_splices(&round->calls[i].response);
        }
        if (calls[i].response == NULL && peer_call_may_have_run(calls[i].error)) {
            calls[i].error = WIRE_ERROR_REQUEST_TIMED_OUT;
        }
    }
    let_go(round);
}
