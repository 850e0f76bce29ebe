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
#include "base/time_units.h"
#include "broker/access/access.h"
#include "broker/access/audit.h"
#include "broker/api/api.h"
#include "broker/controller/controller.h"
#include "broker/controller/metadata_write.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/delete_topics.h"

/* Limit for the wait until the groups have stopped; the client may ask for a shorter one.  The
 * groups go on stopping after the response. */
#define WAIT_MS_MAX 2000
#define ID_MIN_VERSION 6

/* The name and the id of a topic are those of the request, completed from the metadata. */
typedef struct delete_topics_response_deletable_topic_result deletion_item;

struct deletion {
    struct metadata_write write;
    uint64_t wait_ns;
    deletion_item items[];
};

/* ---- Finding the topics ---- */

/* Only a client that may see the topic learns whether the topic exists. */
static enum wire_error resolve_name(const struct request *request, deletion_item *item)
{
    enum wire_error error = WIRE_ERROR_NONE;
    const struct cluster_topic *topic = topic_place_by_name(request->shard, item->name, &error);
    if (topic == NULL && access_allows(request, ACCESS_TOPIC_DETAILS, item->name)) {
        return error;
    }
    error = access_check(request, ACCESS_TOPIC, item->name);
    if (error == WIRE_ERROR_NONE) { /* an ACL may still deny Describe */
        error = access_check(request, ACCESS_TOPIC_DETAILS, item->name);
    }
    if (topic != NULL && error == WIRE_ERROR_NONE) {
        item->topic_id = topic->id;
    }
    return error;
}

/* Only a client that may see or delete the topic learns the name.  The item gets a copy, because
 * the topic is gone when the response is written. */
static enum wire_error resolve_id(struct request *request, deletion_item *item)
{
    enum wire_error error = WIRE_ERROR_NONE;
    const struct cluster_topic *topic = topic_place_by_id(request->shard, &item->topic_id, &error);
    if (topic == NULL) {
        return error;
    }
    error = access_check(request, ACCESS_TOPIC, topic_place_name(topic));
    if (error == WIRE_ERROR_NONE ||
        access_allows(request, ACCESS_TOPIC_DETAILS, topic_place_name(topic))) {
        item->name = wire_string_from(arena_copy_text(&request->arena, topic->name));
    }
    return error;
}

static void resolve_all(struct deletion *deletion, const struct delete_topics_request *body)
{
    struct metadata_write *write = &deletion->write;
    struct request *request = write->request;
    struct map ids;
    struct map names; /* of topics that do not exist or are denied */
    map_init(&ids);
    map_init(&names);
    for (uint32_t i = 0; i < write->count; i++) {
        deletion_item *item = &deletion->items[i];
        if (request->version < ID_MIN_VERSION) {
            item->name = body->topic_names[i];
        } else {
            item->name = body->topics[i].name;
            item->topic_id = body->topics[i].topic_id;
        }
        bool has_name = item->name.length >= 0;
        if (has_name != uuid_is_zero(&item->topic_id)) {
            write->results[i].error = WIRE_ERROR_INVALID_REQUEST; /* both are given, or neither */
            continue;
        }
        write->results[i].error =
            has_name ? resolve_name(request, item) : resolve_id(request, item);
        if (uuid_is_zero(&item->topic_id)) {
            metadata_write_check_duplicate(write, i, &names, item->name.data,
                                           (size_t)item->name.length);
        } else {
            metadata_write_check_duplicate(write, i, &ids, &item->topic_id, sizeof item->topic_id);
        }
    }
    map_free(&ids);
    map_free(&names);
}

/* ---- The write ---- */

/* Checks again, because earlier topics of the request may have taken long. */
static enum wire_error authorize(struct metadata_write *write, uint32_t position)
{
    const struct uuid *id = &container_of(write, struct deletion, write)->items[position].topic_id;
    const struct cluster_topic *topic = cluster_topic_find_id(write->request->shard->metadata, id);
    return topic != NULL ? access_check(write->request, ACCESS_TOPIC, topic_place_name(topic))
                         : WIRE_ERROR_NONE;
}

static void delete_topics_plan(struct metadata_write *write, uint32_t position,
                               struct metadata_plan *plan)
{
    const struct broker_shard *shard = write->request->shard;
    const struct uuid *id = &container_of(write, struct deletion, write)->items[position].topic_id;
    const struct cluster_topic *topic = cluster_topic_find_id(shard->metadata, id);
    int32_t highest = 0;
    for (uint32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        int32_t epoch = topic_place_leader(shard, topic->partitions[i].raft_group_id).epoch;
        highest = epoch > highest ? epoch : highest;
    }
    cluster_plan_delete_topic(shard->metadata, id, (uint32_t)highest, &plan->record,
                              &plan->problem);
    if (topic != NULL && plan->problem.error == WIRE_ERROR_NONE) {
        plan->partition_count = topic->partition_count;
    }
}

static void delete_topics_stopped(void *context, enum wire_error error)
{
    (void)error; /* the reconciler of each broker removes what is left */
    metadata_write_release(context);
}

static void delete_topics_committed(struct metadata_write *write, uint32_t position,
                                    const struct cluster_change *change)
{
    struct broker_shard *shard = write->request->shard;
    (void)position;
    audit_change(write->request, "deleted topic %s", change->topic->name);
    write->deadline_ns =
        io_now_ns(shard->loop) + container_of(write, struct deletion, write)->wait_ns;
    metadata_write_hold(write);
    controller_stop_groups(shard, change->topic, write->deadline_ns, delete_topics_stopped, write);
}

static void respond(struct metadata_write *write)
{
    deletion_item *items = container_of(write, struct deletion, write)->items;
    struct delete_topics_response response = {
        .throttle_time_ms = quota_mutations_delay_ms(write->request->shard, &write->mutations),
        .responses = items,
    };
    for (uint32_t i = 0; i < write->count; i++) {
        if (!write->results[i].is_duplicate) {
            metadata_result_put(&items[i], &write->results[i]);
            items[response.responses_count++] = items[i];
        }
    }
    delete_topics_respond(write->request, &response);
}

void api_delete_topics(struct request *request, struct delete_topics_request *body)
{
    static const struct metadata_write_type type = {
        .authorize = authorize,
        .plan = delete_topics_plan,
        .committed = delete_topics_committed,
        .respond = respond,
        .throttling_error_version = 5,
    };
    int32_t count =
        request->version < ID_MIN_VERSION ? body->topic_names_count : body->topics_count;
    struct deletion *deletion =
        request_allocate(request, 1, sizeof *deletion + (size_t)count * sizeof(deletion_item));
    if (deletion == NULL || !metadata_write_init(&deletion->write, &type, request, body, count)) {
        return;
    }
    int32_t wait_ms = body->timeout_ms < WAIT_MS_MAX ? body->timeout_ms : WAIT_MS_MAX;
    deletion->wait_ns = wait_ms > 0 ? (uint64_t)wait_ms * NS_PER_MS : 0;
    deletion->write.awaits_brokers = wait_ms > 0;
    resolve_all(deletion, body);
    metadata_write_run(&deletion->write);
}
