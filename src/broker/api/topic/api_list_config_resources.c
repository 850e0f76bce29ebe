/* SPDX-License-Identifier: Apache-2.0
 *
 * api_list_config_resources.c -- ListConfigResources (KIP-1142): lists topics, brokers, and the
 * consumer groups that have configs of their own.
 *
 * Version 0 asks only for client metrics, so its list is empty.
 *
 * Locality: the shard of the request.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/topic/config_resource.h"
#include "broker/peer/live_brokers.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "cluster/group_config.h"
#include "wire/list_config_resources.h"

#include <stdio.h>

#define BROKER_ID_TEXT_SIZE 11

typedef struct list_config_resources_response_config_resource listed_resource;

struct wanted_types {
    bool topics;
    bool brokers;
    bool groups;
};

/* An empty list asks for all types. */
static enum wire_error read_types(const struct list_config_resources_request *body, int16_t version,
                                  struct wanted_types *wanted)
{
    bool are_all = version >= 1 && body->resource_types_count == 0;
    *wanted = (struct wanted_types){are_all, are_all, are_all};
    for (int32_t i = 0; i < body->resource_types_count; i++) {
        switch (body->resource_types[i]) {
        case CONFIG_RESOURCE_TOPIC:
            wanted->topics = true;
            break;
        case CONFIG_RESOURCE_BROKER:
            wanted->brokers = true;
            break;
        case CONFIG_RESOURCE_GROUP:
            wanted->groups = true;
            break;
        case CONFIG_RESOURCE_BROKER_LOGGER:
        case CONFIG_RESOURCE_CLIENT_METRICS:
            break;
        default:
            return WIRE_ERROR_UNSUPPORTED_VERSION; /* as Kafka does for an unknown type */
        }
    }
    return WIRE_ERROR_NONE;
}

static void put(struct list_config_resources_response *response, struct wire_string name,
                enum config_resource_type type)
{
    listed_resource *listed = &response->config_resources[response->config_resources_count++];
    list_config_resources_response_config_resource_init(listed);
    listed->resource_name = name;
    listed->resource_type = (int8_t)type;
}

static void put_topics(const struct broker_shard *shard,
                       struct list_config_resources_response *response)
{
    size_t position = 0;
    const struct cluster_topic *topic;
    while ((topic = cluster_topic_next(shard->metadata, &position)) != NULL) {
        put(response, wire_string_from(topic->name), CONFIG_RESOURCE_TOPIC);
    }
}

static void put_groups(const struct broker_shard *shard,
                       struct list_config_resources_response *response)
{
    const struct group_config *config = NULL;
    while ((config = cluster_group_config_next(shard->metadata, config)) != NULL) {
        put(response, config->group_id, CONFIG_RESOURCE_GROUP);
    }
}

/* Lists the brokers that can describe their configs now.  Returns false when there is no memory. */
static bool put_brokers(const struct broker_shard *shard, struct arena *arena,
                        struct list_config_resources_response *response)
{
    size_t position = 0;
    const struct cluster_broker *broker;
    while ((broker = cluster_broker_next(shard->metadata, &position)) != NULL) {
        if (!broker_is_live(shard, broker->id)) {
            continue;
        }
        char *name = arena_allocate(arena, BROKER_ID_TEXT_SIZE);
        if (name == NULL) {
            return false;
        }
        snprintf(name, BROKER_ID_TEXT_SIZE, "%u", (unsigned)broker->id);
        put(response, wire_string_from(name), CONFIG_RESOURCE_BROKER);
    }
    return true;
}

static bool list(struct request *request, const struct wanted_types *wanted,
                 struct list_config_resources_response *response)
{
    const struct broker_shard *shard = request->shard;
    struct arena *arena = &request->arena;
    size_t topics = wanted->topics ? cluster_topic_count(shard->metadata) : 0;
    size_t brokers = wanted->brokers ? cluster_broker_count(shard->metadata) : 0;
    size_t groups = wanted->groups ? cluster_group_config_count(shard->metadata) : 0;
    response->config_resources =
        arena_allocate_array(arena, topics + brokers + groups, sizeof(listed_resource));
    if (response->config_resources == NULL) {
        return false;
    }
    if (wanted->topics) {
        put_topics(shard, response);
    }
    if (wanted->groups) {
        put_groups(shard, response);
    }
    return !wanted->brokers || put_brokers(shard, arena, response);
}

void api_list_config_resources(struct request *request, struct list_config_resources_request *body)
{
    struct wanted_types wanted = {0};
    struct list_config_resources_response response;
    list_config_resources_response_init(&response);
    enum wire_error error = access_check_cluster(request);
    if (error == WIRE_ERROR_NONE) {
        error = read_types(body, request->version, &wanted);
    }
    bool is_needed = wanted.topics || wanted.brokers || wanted.groups;
    if (error == WIRE_ERROR_NONE && is_needed && !request->shard->metadata_is_loaded) {
        error = WIRE_ERROR_LEADER_NOT_AVAILABLE; /* the metadata is not loaded yet */
    }
    response.error_code = (int16_t)error;
    if (error == WIRE_ERROR_NONE && !list(request, &wanted, &response)) {
        request_drop_over_budget(request);
        return;
    }
    list_config_resources_respond(request, &response);
}
