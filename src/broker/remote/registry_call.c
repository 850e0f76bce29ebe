/* SPDX-License-Identifier: Apache-2.0
 *
 * registry_call.c -- see registry_call.h.
 */
#include "broker/remote/registry_call.h"

#include "base/memory.h"
#include "broker/call/peer_call.h"
#include "broker/controller/forward.h"
#include "broker/route/coordinator_kind.h"
#include "broker/route/shard_call.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"

#include <stdio.h>

#define CREATE_TOPICS_VERSION 7
#define CREATION_MS 2000
#define DECODED_BYTES_MAX (16u << 20)
#define NO_LEADER "The topic _schemas has no leader now: try again."

struct call {
    struct broker_shard *origin;
    struct peer_call sent; /* without a body: the call creates the topic */
    struct buf *response;  /* NULL: the next two say why */
    enum wire_error error;
    char message[512];
    void (*done)(void *context, const struct call_registry_response *response);
    void *context;
};

/* ---- The end ---- */

static void finish(struct broker_shard *shard, const void *data)
{
    (void)shard;
    struct call *call = *(struct call *const *)data;
    struct call_registry_response response = {0};
    struct arena arena;
    arena_init(&arena, DECODED_BYTES_MAX);
    bool is_decoded = false;
    if (call->response != NULL) {
        struct wire_cursor cursor;
        wire_cursor_init(&cursor, call->response->data, call->response->length_bytes, &arena);
        is_decoded = call_registry_response_decode(&response, call->sent.version, &cursor);
    }
    if (!is_decoded) {
        response = (struct call_registry_response){.error_code = (int16_t)call->error};
    }
    if (response.error_code != WIRE_ERROR_NONE) {
        response.message = wire_string_from(
            response.error_code == WIRE_ERROR_REQUEST_TIMED_OUT ? REGISTRY_SILENCE : call->message);
    }
    call->done(call->context, &response);
    arena_free(&arena);
    buf_release(call->response);
    buf_release(call->sent.body.buf);
    memory_free(call);
}

static void end(struct call *call, struct broker_shard *from, enum wire_error error)
{
    call->error = error;
    shard_notify(from, broker_shard_id(call->origin), finish, &call, sizeof(struct call *));
}

static void refuse(struct call *call, const char *message)
{
    snprintf(call->message, sizeof call->message, "%s", message);
    end(call, call->origin, WIRE_ERROR_POLICY_VIOLATION);
}

/* ---- To the leader ---- */

static void responded(struct peer_call *sent, const struct peer_call_result *result)
{
    struct call *call = container_of(sent, struct call, sent);
    call->response = result->body != NULL ? buf_reference(result->body->buf) : NULL;
    end(call, sent->shard,
        peer_call_may_have_run(result->error) ? WIRE_ERROR_REQUEST_TIMED_OUT
                                              : WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
}

static void send_to_leader(struct broker_shard *shard, const void *data)
{
    peer_call_start(shard, &(*(struct call *const *)data)->sent);
}

static void start(struct call *call, struct call_registry_request request, uint64_t raft_group_id)
{
    int32_t leader = topic_place_leader(call->origin, raft_group_id).id;
    if (leader <= 0) {
        end(call, call->origin, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    request.is_for_leader = true;
    struct wire_writer body;
    wire_writer_init(&body, 256);
    call_registry_request_encode(&request, REGISTRY_CALL_VERSION, &body);
    call->sent = (struct peer_call){.broker_id = (uint32_t)leader,
                                    .type = CALL_REGISTRY_TYPE,
                                    .version = REGISTRY_CALL_VERSION,
                                    .body = buf_whole(wire_writer_take(&body)),
                                    .done = responded};
    shard_notify(call->origin, 0, send_to_leader, &call, sizeof(struct call *));
}

/* ---- The topic ---- */

static void created(void *context, enum wire_error error, struct wire_cursor *cursor)
{
    struct call *call = context;
    struct create_topics_response response;
    struct arena arena;
    arena_init(&arena, DECODED_BYTES_MAX);
    cursor->arena = &arena;
    if (error == WIRE_ERROR_NONE &&
        create_topics_response_decode(&response, CREATE_TOPICS_VERSION, cursor) &&
        response.topics_count == 1 && response.topics[0].error_message.length > 0 &&
        response.topics[0].error_code != WIRE_ERROR_TOPIC_ALREADY_EXISTS) {
        struct wire_string reason = response.topics[0].error_message;
        snprintf(call->message, sizeof call->message, "The topic _schemas is not ready: %.*s",
                 reason.length, reason.data);
    }
    arena_free(&arena);
    end(call, call->origin, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
}

static void create_topic(struct call *call)
{
    struct create_topics_request_creatable_topic topic = {
        .name = internal_topics[INTERNAL_TOPIC_SCHEMAS].name, .is_registry = true};
    coordinator_kind_shape(call->origin, INTERNAL_TOPIC_SCHEMAS, &topic);
    const struct create_topics_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = CREATION_MS};
    struct wire_writer body;
    wire_writer_init(&body, 256);
    create_topics_request_encode(&request, CREATE_TOPICS_VERSION, &body);
    forward_to_controller(call->origin, CREATE_TOPICS_TYPE, CREATE_TOPICS_VERSION, &body,
                          CREATION_MS, created, call);
}

void registry_call(struct broker_shard *shard, const struct call_registry_request *request,
                   void (*done)(void *context, const struct call_registry_response *response),
                   void *context)
{
    struct call *call = memory_allocate(sizeof *call);
    *call = (struct call){.origin = shard, .message = NO_LEADER, .done = done, .context = context};
    enum wire_error error = WIRE_ERROR_NONE;
    const struct cluster_topic *topic =
        topic_place_by_name(shard, internal_topics[INTERNAL_TOPIC_SCHEMAS].name, &error);
    if (!shard->metadata_is_loaded || cluster_broker_count(shard->metadata) == 0) {
        end(call, shard, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    } else if (topic == NULL) {
        create_topic(call);
    } else if (!topic->is_internal) {
        refuse(
            call,
            "A client has created the topic _schemas, so another registry may own it. Move that "
            "registry to a copy "
            "of the topic (kafkastore.topic), delete _schemas, then run `flotilla schema import`.");
    } else {
        start(call, *request, topic->partitions[0].raft_group_id);
    }
}
