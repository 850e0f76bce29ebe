/* SPDX-License-Identifier: Apache-2.0
 *
 * nested_request.c -- see nested_request.h.
 */
#include "broker/connection/nested_request.h"

#include "base/assert.h"
#include "base/memory.h"
#include "broker/connection/client.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_shard.h"
#include "log/log.h"

#include <string.h>

struct nested_run {
    struct request request;
    struct client client;
    void (*done)(void *context, struct wire_writer *body, const char *reason);
    void *context;
};

static void finish(struct request *request, struct wire_writer *body, bool close_connection)
{
    struct nested_run *run = container_of(request, struct nested_run, request);
    ensure(body != NULL || !close_connection || request->drop_reason != NULL);
    run->done(run->context, body, close_connection ? request->drop_reason : "");
    if (body != NULL) {
        wire_writer_free(body);
    }
    request_memory_free(request);
    memory_free(run);
}

void nested_request_run(struct broker_shard *shard, const struct nested_request *nested)
{
    require(nested->configuration != NULL && nested->done != NULL);
    struct nested_run *run = memory_allocate_zeroed(sizeof *run);
    run->client = *nested->client;
    run->done = nested->done;
    run->context = nested->context;

    struct request *request = &run->request;
    list_node_init(&request->node);
    request->shard = shard;
    request->configuration = nested->configuration;
    request->version = nested->version;
    request->client = &run->client;
    request->client_id = nested->client_id;
    request->frame = buf_reference(nested->frame);
    request->body = (uint8_t *)nested->body;
    request->body_length = nested->body_length;
    request->peer_broker_id =
        request_is_for_clients(nested->configuration) ? 0 : nested->peer_broker_id;
    request->received_ns = io_now_ns(shard->loop);
    request->finish = finish;
    request_memory_init(request);
    if (nested->is_dispatched) {
        shard->hooks->dispatch_request(request);
    } else {
        request_run(request);
    }
}

void nested_request_append_body(struct wire_writer *to, struct arena *arena,
                                const struct wire_writer *body)
{
    size_t position = 0;
    for (size_t i = 0; i < body->splice_count; i++) {
        const struct wire_splice *splice = &body->splices[i];
        const struct log_fetched *fetched = splice->payload;
        size_t size =
            offsetof(struct log_fetched, slices) + fetched->slice_count * sizeof(struct buf_slice);
        void *kept = arena_allocate(arena, size);
        ensure(kept != NULL);
        memcpy(kept, fetched, size);
        wire_write_raw(to, body->buf->data + position, splice->position - position);
        wire_write_splice(to, kept, splice->length);
        position = splice->position;
    }
    wire_write_raw(to, body->buf->data + position, wire_writer_length(body) - position);
}
