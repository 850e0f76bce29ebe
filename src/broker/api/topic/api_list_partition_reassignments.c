/* SPDX-License-Identifier: Apache-2.0
 *
 * api_list_partition_reassignments.c -- ListPartitionReassignments (KIP-455): lists the partitions
 * that are being moved.
 *
 * The controller leader serves the request, so a client sees a reassignment that it has just
 * begun.
 *
 * Locality: shard 0.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/controller/controller.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/list_partition_reassignments.h"

typedef struct list_partition_reassignments_response_ongoing_topic_reassignment listed_topic;
typedef struct list_partition_reassignments_response_ongoing_partition_reassignment
    listed_partition;

static bool list_partition(struct arena *arena, const struct cluster_partition *partition,
                           uint32_t number, listed_partition *listed)
{
    uint32_t count = partition->replica_count;
    int32_t *ids = arena_allocate_array(arena, 3 * (size_t)count, sizeof(int32_t));
    if (ids == NULL) {
        return false;
    }
    list_partition_reassignments_response_ongoing_partition_reassignment_init(listed);
    listed->partition_index = (int32_t)number;
    listed->replicas = ids;
    listed->replicas_count = (int32_t)count;
    listed->adding_replicas = ids + count;
    listed->removing_replicas = ids + 2 * (size_t)count;
    for (uint32_t i = 0; i < count; i++) {
        int32_t id = (int32_t)partition->replicas[i];
        listed->replicas[i] = id;
        if (partition->states[i] == CLUSTER_REPLICA_ADDING) {
            listed->adding_replicas[listed->adding_replicas_count++] = id;
        } else if (!cluster_partition_wants(partition, i)) {
            listed->removing_replicas[listed->removing_replicas_count++] = id;
        }
    }
    return true;
}

/* Adds the partitions of the topic that are being moved. numbers NULL: looks at all its partitions.
 * Returns false when there is no memory. */
static bool list_topic(struct arena *arena, const struct cluster_topic *topic,
                       const int32_t *numbers, uint32_t number_count,
                       struct list_partition_reassignments_response *response)
{
    listed_topic *listed = &response->topics[response->topics_count];
    uint32_t count = numbers != NULL ? number_count : topic->partition_count;
    uint32_t moving = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t number = numbers != NULL ? (uint32_t)numbers[i] : i;
        bool is_moving = number < topic->partition_count &&
                         cluster_partition_is_moving(&topic->partitions[number]);
        moving += is_moving ? 1 : 0;
    }
    if (moving == 0) {
        return true;
    }
    list_partition_reassignments_response_ongoing_topic_reassignment_init(listed);
    listed->name = (struct wire_string){topic->name, (int32_t)topic->name_length};
    listed->partitions = arena_allocate_array(arena, moving, sizeof(*listed->partitions));
    if (listed->partitions == NULL) {
        return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        uint32_t number = numbers != NULL ? (uint32_t)numbers[i] : i;
        if (number >= topic->partition_count ||
            !cluster_partition_is_moving(&topic->partitions[number])) {
            continue;
        }
        if (!list_partition(arena, &topic->partitions[number], number,
                            &listed->partitions[listed->partitions_count++])) {
            return false;
        }
    }
    response->topics_count++;
    return true;
}

/* A null list asks for all topics.  Topics that do not exist have no reassignment. */
static bool list_topics(struct request *request,
                        const struct list_partition_reassignments_request *body,
                        struct list_partition_reassignments_response *response)
{
    const struct cluster_metadata *metadata = request->shard->metadata;
    const struct cluster_topic *topic = NULL;
    size_t position = 0;
    size_t count =
        body->topics_count < 0 ? cluster_topic_count(metadata) : (size_t)body->topics_count;
    response->topics = arena_allocate_array(&request->arena, count, sizeof *response->topics);
    bool good = response->topics != NULL;
    while (good && body->topics_count < 0 &&
           (topic = cluster_topic_next(metadata, &position)) != NULL) {
        good = list_topic(&request->arena, topic, NULL, 0, response);
    }
    for (int32_t i = 0; i < body->topics_count && good; i++) {
        enum wire_error error = WIRE_ERROR_NONE;
        topic = topic_place_by_name(request->shard, body->topics[i].name, &error);
        if (topic != NULL && body->topics[i].partition_indexes_count > 0) {
            good = list_topic(&request->arena, topic, body->topics[i].partition_indexes,
                              (uint32_t)body->topics[i].partition_indexes_count, response);
        }
    }
    return good;
}

void api_list_partition_reassignments(struct request *request,
                                      struct list_partition_reassignments_request *body)
{
    struct list_partition_reassignments_response response = {
        .error_code = (int16_t)access_check_cluster(request),
        .error_message = wire_string_from(NULL),
    };
    if (response.error_code != WIRE_ERROR_NONE) {
        response.error_message = wire_string_from(access_denial_message(request));
    } else if (!controller_is_leader(request->shard)) {
        response.error_code = WIRE_ERROR_NOT_CONTROLLER;
    } else if (!list_topics(request, body, &response)) {
        request_drop_over_budget(request);
        return;
    }
    list_partition_reassignments_respond(request, &response);
}
