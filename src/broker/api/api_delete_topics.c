/* SPDX-License-Identifier: Apache-2.0
 *
 * api_delete_topics.c -- DeleteTopics, on the controller leader.
 *
 * A committed deletion is final.  The response also waits until the brokers have stopped the
 * topics' Raft groups, so that the client finds the topics gone on every broker.  A slow broker or
 * one that is down delays the response only for a short time, and deletes its replicas later.
 *
 * Locality: shard 0.
 */
#include "base/map.h"
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/audit.h"
#include "broker/connection/client.h"
#include "broker/controller/controller.h"
#include "broker/controller/metadata_wait.h"
#include "broker/controller/proposal_line.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/delete_topics.h"

#include <stdio.h>

/* Limit for the wait until the groups have stopped; the client may ask for a shorter one.  The
 * groups go on stopping after the response. */
#define ANSWER_MS_MAX 2000
#define ID_MIN_VERSION 6
#define THROTTLING_ERROR_MIN_VERSION 5

struct deletion_item {
    struct wire_string name; /* for the response; found by id if need be */
    struct uuid id;          /* zero: the topic does not exist */
    bool is_repeat;          /* the request names it before; the response has it there */
    struct cluster_problem problem;
};

struct deletion_work {
    struct proposal_line line;
    struct request *request;
    struct delete_topics_request body;
    struct deletion_item *items;
    uint64_t answer_wait_ns;
    bool is_changed; /* a topic was deleted */
    struct quota_mutations mutations;
    struct metadata_wait wait;
};

/* ---- The answer ---- */

static void delete_topics_respond(struct deletion_work *work)
{
    struct request *request = work->request;
    struct delete_topics_response response;
    delete_topics_response_init(&response);
    response.throttle_time_ms = quota_mutations_delay_ms(request->shard, &work->mutations);
    response.responses =
        arena_allocate_array(&request->arena, work->line.count, sizeof(*response.responses));
    if (response.responses == NULL) {
        request_drop(request, "more topics than a request may name");
        return;
    }
    for (uint32_t i = 0; i < work->line.count; i++) {
        const struct deletion_item *item = &work->items[i];
        if (item->is_repeat) {
            continue;
        }
        struct delete_topics_response_deletable_topic_result *answer =
            &response.responses[response.responses_count++];
        delete_topics_response_deletable_topic_result_init(answer);
        answer->name = item->name;
        answer->topic_id = item->id;
        answer->error_code = (int16_t)item->problem.error;
        answer->error_message = topic_place_message(&item->problem);
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    delete_topics_response_encode(&response, request->version, &writer);
    request_respond(request, &writer);
}

/* ---- The line ---- */

static void delete_topics_stopped(void *context, enum wire_error error)
{
    (void)error; /* the reconciler of each broker removes what is left */
    proposal_line_release(context);
}

static void charge(struct deletion_work *work, struct deletion_item *item)
{
    struct broker_shard *shard = work->line.shard;
    const struct cluster_topic *topic = cluster_topic_find_id(shard->metadata, &item->id);
    if (!quota_mutations_charge(shard, &work->mutations, topic->partition_count)) {
        item->problem.error = WIRE_ERROR_THROTTLING_QUOTA_EXCEEDED;
        snprintf(item->problem.message, sizeof item->problem.message, QUOTA_MUTATIONS_MESSAGE);
    }
}

static bool delete_topics_plan(struct proposal_line *line, uint32_t position,
                               struct wire_writer *record)
{
    struct deletion_work *work = container_of(line, struct deletion_work, line);
    struct deletion_item *item = &work->items[position];
    if (item->problem.error == WIRE_ERROR_NONE) {
        cluster_plan_delete_topic(line->shard->metadata, &item->id, record, &item->problem);
    }
    if (item->problem.error == WIRE_ERROR_NONE) {
        charge(work, item);
    }
    return item->problem.error == WIRE_ERROR_NONE;
}

static void delete_topics_committed(struct proposal_line *line, uint32_t position,
                                    enum wire_error error, const struct cluster_change *change)
{
    struct deletion_work *work = container_of(line, struct deletion_work, line);
    work->items[position].problem.error = error;
    if (error == WIRE_ERROR_NONE) {
        uint64_t deadline_ns = io_now_ns(line->shard->loop) + work->answer_wait_ns;
        audit_change(work->request, "deleted topic %s", change->topic->name);
        work->is_changed = true;
        work->wait.deadline_ns = deadline_ns;
        proposal_line_hold(line);
        controller_stop_groups(line->shard, change->topic, deadline_ns, delete_topics_stopped,
                               line);
    }
}

static void delete_topics_known_everywhere(struct metadata_wait *wait)
{
    delete_topics_respond(container_of(wait, struct deletion_work, wait));
}

/* Brokers without a replica of the topic learn of the deletion only from the controller log. */
static void delete_topics_ended(struct proposal_line *line)
{
    struct deletion_work *work = container_of(line, struct deletion_work, line);
    if (!work->is_changed || work->answer_wait_ns == 0) {
        delete_topics_respond(work);
        return;
    }
    work->wait.done = delete_topics_known_everywhere;
    metadata_wait_begin(line->shard, &work->wait);
}

/* ---- The request ---- */

/* Copies the name: the topic that holds it is gone when the response is written. */
static struct wire_string keep_name(struct request *request, const struct cluster_topic *topic)
{
    char *name = arena_allocate(&request->arena, topic->name_length);
    if (name == NULL) {
        return topic_place_string(NULL);
    }
    for (uint32_t i = 0; i < topic->name_length; i++) {
        name[i] = topic->name[i];
    }
    return (struct wire_string){name, (int32_t)topic->name_length};
}

/* Only a client that may see the topic learns whether the topic exists. */
static void resolve_name(const struct request *request, struct deletion_item *item)
{
    const struct cluster_topic *topic =
        topic_place_by_name(request->shard, item->name, &item->problem.error);
    if (topic == NULL && access_allows(request, ACCESS_TOPIC_DETAILS, item->name)) {
        return;
    }
    item->problem.error = access_check(request, ACCESS_TOPIC, item->name);
    if (item->problem.error == WIRE_ERROR_NONE) { /* an ACL may still deny Describe */
        item->problem.error = access_check(request, ACCESS_TOPIC_DETAILS, item->name);
    }
    if (topic != NULL && item->problem.error == WIRE_ERROR_NONE) {
        item->id = topic->id;
    }
}

/* Only a client that may see or delete the topic learns the name. */
static void resolve_id(struct request *request, struct deletion_item *item)
{
    const struct cluster_topic *topic =
        topic_place_by_id(request->shard, &item->id, &item->problem.error);
    if (topic == NULL) {
        return;
    }
    item->problem.error = access_check(request, ACCESS_TOPIC, topic_place_name(topic));
    if (item->problem.error == WIRE_ERROR_NONE ||
        access_allows(request, ACCESS_TOPIC_DETAILS, topic_place_name(topic))) {
        item->name = keep_name(request, topic);
    }
}

static void resolve(struct deletion_work *work, uint32_t position, struct deletion_item *item)
{
    if (work->request->version < ID_MIN_VERSION) {
        item->name = work->body.topic_names[position];
    } else {
        item->name = work->body.topics[position].name;
        item->id = work->body.topics[position].topic_id;
    }
    bool has_name = item->name.length >= 0;
    if (has_name != uuid_is_zero(&item->id)) {
        item->problem.error = WIRE_ERROR_INVALID_REQUEST; /* both are given, or neither */
    } else if (has_name) {
        resolve_name(work->request, item);
    } else {
        resolve_id(work->request, item);
    }
}

/* Refuses a topic that the request names twice.  The response has it once. */
static void refuse_if_repeated(struct map *seen, const void *key, size_t key_bytes,
                               struct deletion_item *item)
{
    struct deletion_item *first = map_get_bytes(seen, key, key_bytes);
    if (first == NULL) {
        map_put_bytes(seen, key, key_bytes, item);
        return;
    }
    item->is_repeat = true;
    item->problem.error = WIRE_ERROR_INVALID_REQUEST;
    first->problem.error = WIRE_ERROR_INVALID_REQUEST;
}

static void make_items(struct deletion_work *work)
{
    struct map ids;
    struct map names; /* of topics that do not exist or are denied */
    map_init(&ids);
    map_init(&names);
    bool is_here = proposal_line_is_here(work->request->shard);
    for (uint32_t i = 0; i < work->line.count; i++) {
        struct deletion_item *item = &work->items[i];
        resolve(work, i, item);
        if (!is_here) {
            item->problem.error = WIRE_ERROR_NOT_CONTROLLER;
        } else if (item->problem.error == WIRE_ERROR_INVALID_REQUEST) {
            continue; /* the request does not say which topic it means */
        } else if (!uuid_is_zero(&item->id)) {
            refuse_if_repeated(&ids, &item->id, sizeof(item->id), item);
        } else if (item->problem.error == WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION ||
                   item->problem.error == WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED) {
            refuse_if_repeated(&names, item->name.data, (size_t)item->name.length, item);
        }
    }
    map_free(&ids);
    map_free(&names);
}

static uint64_t answer_wait_ns(int32_t timeout_ms)
{
    int32_t wait_ms = timeout_ms < ANSWER_MS_MAX ? timeout_ms : ANSWER_MS_MAX;
    return wait_ms > 0 ? (uint64_t)wait_ms * 1000000u : 0;
}

void api_delete_topics(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct deletion_work *work = arena_allocate(&request->arena, sizeof(*work));
    if (work == NULL || !delete_topics_request_decode(&work->body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    uint32_t count = (uint32_t)(request->version < ID_MIN_VERSION ? work->body.topic_names_count
                                                                  : work->body.topics_count);
    if (!request_names_fit(request, count)) {
        return;
    }
    /* Beyond decoding: items, responses, and names of topics found by id. */
    request->arena.limit_bytes +=
        (size_t)count * (sizeof(struct deletion_item) + CLUSTER_TOPIC_NAME_BYTES_MAX +
                         sizeof(struct delete_topics_response_deletable_topic_result));
    work->items = arena_allocate_array(&request->arena, count, sizeof(*work->items));
    if (work->items == NULL) {
        request_drop(request, "more topics than a request may name");
        return;
    }
    work->request = request;
    work->mutations =
        quota_mutations_find(request->shard, wire_string_from(request->client->principal),
                             request->client_id, request->version >= THROTTLING_ERROR_MIN_VERSION);
    work->answer_wait_ns = answer_wait_ns(work->body.timeout_ms);
    work->line = (struct proposal_line){.shard = request->shard,
                                        .count = count,
                                        .plan = delete_topics_plan,
                                        .committed = delete_topics_committed,
                                        .ended = delete_topics_ended};
    make_items(work);
    proposal_line_run(&work->line);
}
