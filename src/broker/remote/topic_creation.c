/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_creation.c -- sends CreateTopics to the controller leader and waits until this broker
 * knows the new topics.
 *
 * A topic that another client creates at the same time counts as created.
 *
 * Locality: the shard of the request.
 */
#include "broker/remote/topic_creation.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/time_units.h"
#include "base/trace.h"
#include "broker/access/audit.h"
#include "broker/connection/request.h"
#include "broker/controller/forward.h"
#include "broker/route/coordinator_kind.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/create_topics.h"

#include <string.h>

#define CREATE_TOPICS_VERSION 7
#define WAIT_MS 2000
#define INTERNAL_ARENA_BYTES 65536
#define LOG_PAUSE_NS 60000000000ull

/* ---- Waiting until this broker knows the topics and their leaders ---- */

static bool are_here(struct delayed_operation *condition)
{
    struct topic_creation *creation = container_of(condition, struct topic_creation, condition);
    for (int32_t i = 0; i < creation->count; i++) {
        int32_t place = (creation->awaited_topic + i) % creation->count;
        enum wire_error error = WIRE_ERROR_NONE;
        const struct cluster_topic *topic =
            topic_place_by_name(creation->shard, creation->names[place], &error);
        if (creation->errors[place] == WIRE_ERROR_NONE &&
            (topic == NULL ||
             topic_place_expects_leaders(creation->shard, topic, &creation->awaited_partition))) {
            creation->awaited_topic = place;
            return false;
        }
    }
    return true;
}

static void topic_creation_waited(struct delayed_operation *condition, bool in_time)
{
    (void)in_time;
    struct topic_creation *creation = container_of(condition, struct topic_creation, condition);
    creation->done(creation);
}

/* ---- The controller's response ---- */

/* Returns NONE for errors after which the topic may still appear soon. */
static enum wire_error lasting_error(int16_t code)
{
    switch (code) {
    case WIRE_ERROR_TOPIC_ALREADY_EXISTS:
    case WIRE_ERROR_REQUEST_TIMED_OUT:
        return WIRE_ERROR_NONE;
    case WIRE_ERROR_NOT_CONTROLLER:
        return WIRE_ERROR_LEADER_NOT_AVAILABLE;
    default:
        return (enum wire_error)code;
    }
}

/* Logs a refusal once a minute: the client gets only an error code, and repeats its request. */
static void log_refusal(struct broker_shard *shard,
                        const struct create_topics_response_creatable_topic_result *result)
{
    uint64_t now_ns = io_now_ns(shard->loop);
    if (shard->creation_logged_ns != 0 && now_ns - shard->creation_logged_ns < LOG_PAUSE_NS) {
        return;
    }
    shard->creation_logged_ns = now_ns;
    const char *text = wire_error_text((enum wire_error)result->error_code);
    struct wire_string reason = result->error_message;
    if (reason.length <= 0) {
        reason = (struct wire_string){text, (int32_t)strlen(text)};
    }
    trace_warn("a client needs topic %.*s, which cannot be created: %.*s", result->name.length,
               result->name.data, reason.length, reason.data);
}

static void take_error(struct topic_creation *creation,
                       const struct create_topics_response_creatable_topic_result *result)
{
    if (result->error_code == WIRE_ERROR_NONE && creation->cause != NULL) {
        audit_change(creation->cause, "created topic %.*s by using it", result->name.length,
                     result->name.data);
    }
    for (int32_t i = 0; i < creation->count; i++) {
        if (wire_string_same(result->name, creation->names[i])) {
            creation->errors[i] = lasting_error(result->error_code);
            if (creation->errors[i] != WIRE_ERROR_NONE &&
                creation->errors[i] != WIRE_ERROR_LEADER_NOT_AVAILABLE) {
                log_refusal(creation->shard, result);
            }
            if (creation->errors[i] == WIRE_ERROR_INVALID_REPLICATION_FACTOR &&
                creation->shard->config->default_replication_factor == 0) {
                /* A broker is still starting.  librdkafka would fail its records for this error. */
                creation->errors[i] = WIRE_ERROR_LEADER_NOT_AVAILABLE;
            }
        }
    }
}

static void topic_creation_responded(void *context, enum wire_error error,
                                     struct wire_cursor *cursor)
{
    struct topic_creation *creation = context;
    struct create_topics_response response;
    cursor->arena = creation->arena;
    if (error == WIRE_ERROR_NONE &&
        create_topics_response_decode(&response, CREATE_TOPICS_VERSION, cursor)) {
        for (int32_t i = 0; i < response.topics_count; i++) {
            take_error(creation, &response.topics[i]);
        }
    }
    creation->awaited_topic = 0;
    creation->awaited_partition = 0;
    creation->condition.holds = are_here;
    creation->condition.done = topic_creation_waited;
    delayed_operation_start(creation->shard, &creation->condition, creation->deadline_ns);
}

/* A topic that is not internal gets the defaults of the controller's broker. */
static void shape(const struct topic_creation *creation, struct wire_string name,
                  struct create_topics_request_creatable_topic *topic)
{
    const struct internal_topic *internal = internal_topic_find(name);
    create_topics_request_creatable_topic_init(topic);
    topic->name = name;
    topic->num_partitions = -1;
    topic->replication_factor = -1;
    if (internal != NULL) {
        coordinator_kind_shape(creation->shard, internal->id, topic);
    }
}

void topic_creation_start(struct topic_creation *creation)
{
    require(creation->count > 0);
    creation->deadline_ns = io_now_ns(creation->shard->loop) + WAIT_MS * NS_PER_MS;

    struct create_topics_request request;
    create_topics_request_init(&request);
    request.timeout_ms = WAIT_MS;
    request.topics =
        arena_allocate_array(creation->arena, (size_t)creation->count, sizeof(*request.topics));
    if (request.topics == NULL || !topic_place_may_reach_controller(creation->shard)) {
        for (int32_t i = 0; i < creation->count; i++) {
            creation->errors[i] = WIRE_ERROR_LEADER_NOT_AVAILABLE;
        }
        creation->done(creation);
        return;
    }
    request.topics_count = creation->count;
    for (int32_t i = 0; i < creation->count; i++) {
        struct create_topics_request_creatable_topic *topic = &request.topics[i];
        shape(creation, creation->names[i], topic);
    }
    struct wire_writer body;
    wire_writer_init(&body, 256);
    create_topics_request_encode(&request, CREATE_TOPICS_VERSION, &body);
    forward_to_controller(creation->shard, CREATE_TOPICS_TYPE, CREATE_TOPICS_VERSION, &body,
                          WAIT_MS, topic_creation_responded, creation);
}

/* ---- Without a request ---- */

struct internal_creation {
    struct topic_creation creation;
    struct arena arena;
    struct wire_string name;
    enum wire_error error;
    void (*done)(struct broker_shard *shard);
};

static void internal_topic_created(struct topic_creation *creation)
{
    struct internal_creation *own = creation->context;
    own->done(creation->shard);
    arena_free(&own->arena);
    memory_free(own);
}

void topic_creation_start_internal(struct broker_shard *shard, const char *name,
                                   void (*done)(struct broker_shard *shard))
{
    struct internal_creation *own = memory_allocate(sizeof *own);
    *own = (struct internal_creation){.creation = {.shard = shard,
                                                   .arena = &own->arena,
                                                   .names = &own->name,
                                                   .errors = &own->error,
                                                   .count = 1,
                                                   .done = internal_topic_created,
                                                   .context = own},
                                      .name = wire_string_from(name),
                                      .done = done};
    arena_init(&own->arena, INTERNAL_ARENA_BYTES);
    topic_creation_start(&own->creation);
}
