/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_admin.c -- see topic_admin.h.
 */
#include "admin/api/topic_admin.h"

#include "broker/api/topic/config_resource.h"
#include "broker/state/effective_config.h"
#include "wire/create_partitions.h"
#include "wire/delete_topics.h"
#include "wire/describe_configs.h"
#include "wire/incremental_alter_configs.h"

#define DESCRIBE_CONFIGS_VERSION 3 /* the first with documentation */
#define INCREMENTAL_ALTER_CONFIGS_VERSION 1
#define CREATE_PARTITIONS_VERSION 3 /* as the next, the first that a quota can refuse */
#define DELETE_TOPICS_VERSION 5
#define CONFIGS_MAX 64

enum { CONFIG_SET, CONFIG_DELETE }; /* the numbers of the protocol */

static const char *source_name(int8_t source)
{
    switch (source) {
    case CONFIG_SOURCE_TOPIC:
        return "topic";
    case CONFIG_SOURCE_GROUP:
        return "queue";
    case CONFIG_SOURCE_DYNAMIC_DEFAULT:
        return "cluster";
    case CONFIG_SOURCE_DYNAMIC_BROKER:
    case CONFIG_SOURCE_STATIC_BROKER:
        return "broker";
    default:
        return "default";
    }
}

struct page topic_admin_list_configs(struct kafka_call *call)
{
    struct describe_configs_request_describe_configs_resource resource = {
        .resource_type = CONFIG_RESOURCE_TOPIC,
        .resource_name = wire_string_from(page_parameter(call->request, "topic")),
        .configuration_keys_count = -1,
    };
    if (resource.resource_name.length < 0) {
        resource.resource_type = CONFIG_RESOURCE_GROUP;
        resource.resource_name = wire_string_from(page_parameter(call->request, "queue"));
    }
    if (resource.resource_name.length < 0) {
        return kafka_call_refuse("The parameter topic must name a topic, or queue a queue.");
    }
    const struct describe_configs_request request = {
        .resources = &resource, .resources_count = 1, .include_documentation = true};
    struct describe_configs_response response;
    if (!KAFKA_CALL(call, describe_configs, DESCRIBE_CONFIGS, &request, &response) ||
        response.results_count != 1) {
        return kafka_call_fail(call->error);
    }
    if (response.results->error_code != WIRE_ERROR_NONE) {
        return topic_client_error_page(response.results->error_code,
                                       response.results->error_message);
    }
    json_t *rows = json_array();
    for (int32_t i = 0; i < response.results->configs_count; i++) {
        const struct describe_configs_response_describe_configs_resource_result *config =
            &response.results->configs[i];
        json_array_append_new(rows, json_pack("{so so ss sb so}", "name", page_text(config->name),
                                              "value", page_text(config->value), "source",
                                              source_name(config->config_source), "read_only",
                                              config->read_only, "documentation",
                                              page_text(config->documentation)));
    }
    return page_of_json(MHD_HTTP_OK, json_pack("{so}", "configs", rows));
}

struct page topic_admin_alter_configs(struct kafka_call *call)
{
    const char *name = NULL;
    json_t *given = NULL;
    bool is_queue = json_object_get(call->body, "queue") != NULL;
    if (!kafka_call_unpack(call, "{ss so}", is_queue ? "queue" : "topic", &name, "configs",
                           &given)) {
        return kafka_call_refuse(call->problem.text);
    }
    struct incremental_alter_configs_request_alterable_config configs[CONFIGS_MAX];
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        is_queue ? CONFIG_RESOURCE_GROUP : CONFIG_RESOURCE_TOPIC, wire_string_from(name), configs,
        0};
    const char *key = NULL;
    json_t *value = NULL;
    json_object_foreach(given, key, value)
    {
        if (resource.configs_count < CONFIGS_MAX &&
            (json_is_string(value) || json_is_null(value))) {
            configs[resource.configs_count++] =
                (struct incremental_alter_configs_request_alterable_config){
                    wire_string_from(key), json_is_null(value) ? CONFIG_DELETE : CONFIG_SET,
                    wire_string_from(json_string_value(value))};
        }
    }
    if (resource.configs_count == 0 || (size_t)resource.configs_count != json_object_size(given)) {
        return kafka_call_refuse("The configs must be an object of 1 to 64 strings or nulls.");
    }
    const struct incremental_alter_configs_request request = {.resources = &resource,
                                                              .resources_count = 1};
    struct incremental_alter_configs_response response;
    if (!KAFKA_CALL(call, incremental_alter_configs, INCREMENTAL_ALTER_CONFIGS, &request,
                    &response) ||
        response.responses_count != 1) {
        return kafka_call_fail(call->error);
    }
    return kafka_call_result(response.responses->error_code, response.responses->error_message);
}

struct page topic_admin_add_partitions(struct kafka_call *call)
{
    const char *name = NULL;
    json_int_t count = 0;
    if (!kafka_call_unpack(call, "{ss sI}", "topic", &name, "partitions", &count)) {
        return kafka_call_refuse(call->problem.text);
    }
    struct create_partitions_request_create_partitions_topic topic = {
        .name = wire_string_from(name), .count = (int32_t)count, .assignments_count = -1};
    if (topic.count != count) {
        return kafka_call_refuse("The number of partitions is too large.");
    }
    const struct create_partitions_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = KAFKA_CALL_TIMEOUT_MS};
    struct create_partitions_response response;
    if (!KAFKA_CALL(call, create_partitions, CREATE_PARTITIONS, &request, &response) ||
        response.results_count != 1) {
        return kafka_call_fail(call->error);
    }
    return kafka_call_result(response.results->error_code, response.results->error_message);
}

struct page topic_admin_delete(struct kafka_call *call)
{
    const char *given = NULL;
    if (!kafka_call_unpack(call, "{ss}", "name", &given)) {
        return kafka_call_refuse(call->problem.text);
    }
    struct wire_string name = wire_string_from(given);
    const struct delete_topics_request request = {
        .topic_names = &name, .topic_names_count = 1, .timeout_ms = KAFKA_CALL_TIMEOUT_MS};
    struct delete_topics_response response;
    if (!KAFKA_CALL(call, delete_topics, DELETE_TOPICS, &request, &response) ||
        response.responses_count != 1) {
        return kafka_call_fail(call->error);
    }
    return kafka_call_result(response.responses->error_code, response.responses->error_message);
}
