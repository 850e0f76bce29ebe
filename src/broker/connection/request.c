/* SPDX-License-Identifier: Apache-2.0
 *
 * request.c -- how a request begins, and the ways in which it can end.
 *
 * Locality: the shard of the request.
 */
#include "broker/connection/request.h"

#include "base/assert.h"
#include "broker/connection/client.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_shard.h"
#include "log/log.h"
#include "wire/field.h"

/* A request of 100,000 partitions must fit, however small requests_bytes_max is. */
#define BUDGET_BYTES_MIN (64u << 20)
#define BUDGET_BYTES_MAX (512u << 20)
#define RESPONSE_FIRST_BYTES 256

/* ---- Memory ---- */

static size_t client_budget_bytes(const struct broker_config *config)
{
    size_t half = config->requests_bytes_max / 2;
    return half < BUDGET_BYTES_MIN   ? BUDGET_BYTES_MIN
           : half > BUDGET_BYTES_MAX ? BUDGET_BYTES_MAX
                                     : half;
}

/* Connections pause at requests_bytes_max.  The pool has one budget more, so that ordinary load
 * makes clients wait long before it makes requests fail. */
void request_pool_init(struct budget *pool, const struct broker_config *config)
{
    size_t budget_bytes = client_budget_bytes(config);
    size_t pause_bytes = config->requests_bytes_max;
    budget_init(pool,
                budget_bytes + (pause_bytes > 2 * budget_bytes ? pause_bytes : 2 * budget_bytes),
                NULL);
}

/* Clients cannot starve the requests of brokers, which commit the writes that clients wait for. */
void request_memory_init(struct request *request)
{
    const struct broker_shard *shard = request->shard;
    if (request->peer_broker_id != 0 || request->client->is_broker) {
        budget_init(&request->budget, BUDGET_BYTES_MAX, NULL);
    } else {
        budget_init(&request->budget, client_budget_bytes(shard->config), shard->request_pool);
    }
    arena_init_on_budget(&request->arena, &request->budget);
}

void request_memory_free(struct request *request)
{
    arena_free(&request->arena);
    budget_end(&request->budget);
    buf_release(request->frame);
}

void request_arena_init(const struct request *request, struct arena *arena)
{
    arena_init_on_budget(arena, request->arena.budget);
}

void request_drop_over_budget(struct request *request)
{
    request_drop(request, "the request needs more memory than requests_bytes_max leaves for it");
}

void *request_allocate(struct request *request, size_t count, size_t bytes_each)
{
    void *memory = arena_allocate_array(&request->arena, count, bytes_each);
    if (memory == NULL) {
        request_drop_over_budget(request);
    }
    return memory;
}

/* ---- The beginning ---- */

void *request_decode(struct request *request,
                     bool (*decode)(void *body, int16_t version, struct wire_cursor *cursor),
                     size_t body_bytes)
{
    void *body = request_allocate(request, 1, body_bytes);
    if (body == NULL) {
        return NULL;
    }
    uint32_t element_counts[WIRE_REQUEST_ARRAYS_MAX] = {0};
    bool is_kafkas = request->configuration->type < REQUEST_FIRST_PEER_TYPE;
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, request->body, request->body_length, &request->arena);
    cursor.element_counts = request_is_for_clients(request->configuration) ? element_counts : NULL;
    /* A client's request may be longer than its fields, as in Kafka: librdkafka (seen in 2.0) ends
     * several flexible requests with one tag section too many. */
    if (decode(body, request->version, &cursor) && (is_kafkas || wire_expect_end(&cursor))) {
        return body;
    }
    if (cursor.error == wire_too_much_memory) {
        request_drop_over_budget(request);
    } else if (cursor.error == wire_too_many_elements) {
        request_drop(request, cursor.error);
    } else {
        request_drop_malformed(request, cursor.error);
    }
    return NULL;
}

void request_run(struct request *request)
{
    enum request_class class = request->configuration->class;
    if (class == REQUEST_ON_CONTROLLER || class == REQUEST_CONTROLLER) {
        request->is_counted = true;
        request->shard->controller_requests++;
    }
    if (request->shard->fault_rules != NULL) {
        request->shard->hooks->run_with_faults(request);
    } else {
        request->configuration->handler(request);
    }
}

/* ---- The end ---- */

static void finish(struct request *request, struct wire_writer *body, bool close_connection)
{
    if (request->is_counted) {
        ensure(request->shard->controller_requests > 0);
        request->shard->controller_requests--;
    }
    request->finish(request, body, close_connection);
}

void request_drop_malformed(struct request *request, const char *reason)
{
    request->is_malformed = true;
    request_drop(request, reason);
}

void request_respond(struct request *request, struct wire_writer *body)
{
    if (budget_adopt_buf(request->arena.budget, body->buf)) {
        finish(request, body, false);
    } else {
        request_response_free(body);
        request_drop_over_budget(request);
    }
}

/* A large response is encoded twice: the first pass measures it, so that the budget can refuse it
 * before it takes any memory. */
void request_respond_with(struct request *request,
                          void (*encode)(const void *response, int16_t version,
                                         struct wire_writer *writer),
                          const void *response)
{
    struct budget *budget = request->arena.budget;
    struct wire_writer body;
    wire_writer_init(&body, RESPONSE_FIRST_BYTES);
    wire_writer_limit(&body, BUDGET_SMALL_BYTES, budget->limit_bytes);
    body.mends_strings = request->mends_strings;
    encode(response, request->version, &body);
    if (body.counted_bytes > 0) {
        struct buf *buf = budget_new_buf(budget, wire_writer_length(&body) + body.counted_bytes);
        if (buf == NULL) {
            request_response_free(&body);
            request_drop_over_budget(request);
            return;
        }
        wire_writer_free(&body);
        body.buf = buf;
        body.mends_strings = request->mends_strings;
        encode(response, request->version, &body);
    }
    finish(request, &body, false);
}

void request_response_free(struct wire_writer *body)
{
    for (size_t i = 0; i < body->splice_count; i++) {
        log_fetched_release(body->splices[i].payload);
    }
    wire_writer_free(body);
}

void request_end(struct request *request)
{
    finish(request, NULL, false);
}

void request_drop(struct request *request, const char *reason)
{
    require(reason != NULL);
    request->drop_reason = reason;
    if (request->linked_node != NULL) {
        list_remove(request->linked_node);
    }
    finish(request, NULL, true);
}
