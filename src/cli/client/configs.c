/* SPDX-License-Identifier: Apache-2.0
 *
 * configs.c -- see configs.h.
 */
#include "cli/client/configs.h"

#include "cli/tool/output.h"
#include "wire/describe_configs.h"
#include "wire/incremental_alter_configs.h"
#include "wire/list_config_resources.h"

#include <stdio.h>
#include <string.h>

#define SOURCE_TOPIC 1
#define SOURCE_GROUP 8
#define OPERATION_SET 0
#define OPERATION_DELETE 1
#define NO_LIMIT "9223372036854775807"
#define TOPICS_PER_REQUEST_MAX 200

static const char *source_text(int8_t source)
{
    static const char *const texts[] = {"unknown",     "topic",       "broker",
                                        "all brokers", "config file", "default"};
    if (source == SOURCE_GROUP) {
        return "group";
    }
    return texts[source > 0 && (size_t)source < sizeof texts / sizeof texts[0] ? source : 0];
}

static json_t *describe(struct admin_client *admin, struct admin_broker *broker,
                        enum config_resource type, const char *name, const char *key)
{
    struct wire_string only = wire_string_from(key);
    struct describe_configs_request_describe_configs_resource resource = {
        .resource_type = (int8_t)type,
        .resource_name = wire_string_from(name),
        .configuration_keys = &only,
        .configuration_keys_count = key != NULL ? 1 : -1};
    const struct describe_configs_request request = {.resources = &resource, .resources_count = 1};
    struct describe_configs_response response;
    if (!ADMIN_CALL(admin, broker, describe_configs, &request, &response) ||
        !admin_expect(admin, response.results_count == 1)) {
        return NULL;
    }
    int16_t error = response.results->error_code;
    if (error == WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED ||
        error == WIRE_ERROR_GROUP_AUTHORIZATION_FAILED ||
        error == WIRE_ERROR_CLUSTER_AUTHORIZATION_FAILED) {
        admin_fail(admin, "you are not authorized: configs need the right describe-configs");
        return json_null();
    }
    if (error != WIRE_ERROR_NONE) {
        admin_fail(admin, "%s", admin_error_text(error));
        return NULL;
    }
    json_t *configs = json_object();
    for (int32_t i = 0; i < response.results->configs_count; i++) {
        const struct describe_configs_response_describe_configs_resource_result *config =
            &response.results->configs[i];
        json_object_setn_new(
            configs, config->name.data, (size_t)config->name.length,
            json_pack("{so ss}", "value",
                      config->is_sensitive ? json_null() : tool_json_view(config->value), "source",
                      source_text(config->config_source)));
    }
    return configs;
}

json_t *configs_of_topic(struct admin_client *admin, const char *topic)
{
    return describe(admin, &admin->bootstrap, CONFIG_RESOURCE_TOPIC, topic, NULL);
}

json_t *configs_of_group(struct admin_client *admin, const char *group)
{
    return describe(admin, &admin->bootstrap, CONFIG_RESOURCE_GROUP, group, NULL);
}

int16_t configs_list_groups(struct admin_client *admin, json_t *names)
{
    int8_t type = CONFIG_RESOURCE_GROUP;
    const struct list_config_resources_request request = {.resource_types = &type,
                                                          .resource_types_count = 1};
    struct list_config_resources_response response;
    if (!ADMIN_SERVES(admin, list_config_resources, admin_version_of_list_config_resources)) {
        return admin_take_error(admin, WIRE_ERROR_UNSUPPORTED_VERSION, wire_string_from(NULL));
    }
    if (!ADMIN_CALL(admin, &admin->bootstrap, list_config_resources, &request, &response)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    for (int32_t i = 0; i < response.config_resources_count; i++) {
        json_object_set_nocheck(
            names, admin_copy_string(admin, response.config_resources[i].resource_name),
            json_true());
    }
    return admin_take_error(admin, response.error_code, wire_string_from(NULL));
}

json_t *configs_of_broker(struct admin_client *admin, struct admin_broker *broker, const char *key)
{
    char name[16];
    snprintf(name, sizeof name, "%d", broker->id);
    return describe(admin, broker, CONFIG_RESOURCE_BROKER, name, key);
}

/* ---- Many topics ---- */

void config_put(struct config_values *configs, struct wire_string name, const char *value,
                bool is_override)
{
    const struct topic_config_row *row = topic_config_find(name.data, wire_string_bytes(name));
    if (row != NULL) {
        ptrdiff_t position = row - topic_config_row(0);
        configs->values[position] = value;
        configs->overrides |= (uint64_t)is_override << position;
    }
}

/* Before Kafka 4.0, message.timestamp.difference.max.ms holds where its two successors set no
 * limit. */
static void take_timestamp_limit(struct config_values *configs, const char *difference_ms)
{
    static const char *const names[] = {"message.timestamp.before.max.ms",
                                        "message.timestamp.after.max.ms"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const char *value = config_value(configs, names[i]);
        if (value == NULL || strcmp(value, NO_LIMIT) == 0) {
            config_put(configs, wire_string_from(names[i]), difference_ms, false);
        }
    }
}

static void take_values(struct admin_client *admin, struct config_values *configs,
                        const struct describe_configs_response_describe_configs_result *result)
{
    const char *difference_ms = NULL;
    configs->error = result->error_code;
    for (int32_t i = 0; i < result->configs_count; i++) {
        const struct describe_configs_response_describe_configs_resource_result *config =
            &result->configs[i];
        if (config->value.length < 0) {
            continue;
        }
        const char *value = admin_copy_string(admin, config->value);
        config_put(configs, config->name, value, config->config_source == SOURCE_TOPIC);
        if (wire_string_equal(config->name, CONFIG_TIMESTAMP_DIFFERENCE)) {
            difference_ms = value;
        }
    }
    if (difference_ms != NULL) {
        take_timestamp_limit(configs, difference_ms);
    }
}

struct config_values *configs_of_topics(struct admin_client *admin, const struct topic_list *topics)
{
    struct config_values *all = admin_allocate(admin, (size_t)admin->topic_count, sizeof *all);
    struct describe_configs_request_describe_configs_resource resources[TOPICS_PER_REQUEST_MAX];
    struct describe_configs_response response;
    for (int32_t i = 0; i < admin->topic_count; i++) {
        all[i].error = WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    for (int32_t next = 0; next < topics->count;) {
        struct describe_configs_request request = {.resources = resources};
        for (; next < topics->count && request.resources_count < TOPICS_PER_REQUEST_MAX; next++) {
            resources[request.resources_count++] =
                (struct describe_configs_request_describe_configs_resource){
                    .resource_type = CONFIG_RESOURCE_TOPIC,
                    .resource_name = wire_string_from(topics->items[next]->name),
                    .configuration_keys_count = -1};
        }
        if (!ADMIN_CALL(admin, &admin->bootstrap, describe_configs, &request, &response)) {
            return NULL;
        }
        for (int32_t i = 0; i < response.results_count; i++) {
            const struct admin_topic *topic =
                admin_find_topic(admin, response.results[i].resource_name);
            if (topic != NULL) {
                take_values(admin, &all[topic - admin->topics], &response.results[i]);
            }
        }
    }
    return all;
}

const char *config_value(const struct config_values *configs, const char *name)
{
    return configs->values[topic_config_find(name, strlen(name)) - topic_config_row(0)];
}

bool config_has_value(const struct config_values *configs, const char *name, const char *value)
{
    return config_value(configs, name) != NULL && strcmp(config_value(configs, name), value) == 0;
}

struct topic_rules config_rules(const struct config_values *configs)
{
    struct topic_config own = {0};
    struct topic_config defaults = {0};
    for (size_t i = 0; i < topic_config_row_count(); i++) {
        const struct topic_config_row *row = topic_config_row(i);
        const char *value = configs->values[i];
        char reason[256];
        if (value != NULL &&
            topic_config_check(row, value, strlen(value), reason, sizeof reason) == NULL) {
            topic_config_set((configs->overrides >> i & 1) != 0 ? &own : &defaults, row, value,
                             strlen(value));
        }
    }
    const struct topic_rules rules = topic_rules_resolve(
        &(struct topic_facts){.own = &own, .defaults = &defaults, .has_archive = true});
    topic_config_clear(&own);
    topic_config_clear(&defaults);
    return rules;
}

/* ---- Changes ---- */

int16_t configs_alter(struct admin_client *admin, enum config_resource type,
                      struct wire_string name, const struct config_change *changes, int32_t count,
                      bool only_validates)
{
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = (int8_t)type,
        .resource_name = name,
        .configs = admin_allocate(admin, (size_t)count, sizeof *resource.configs),
        .configs_count = count};
    const struct incremental_alter_configs_request request = {
        .resources = &resource, .resources_count = 1, .validate_only = only_validates};
    struct incremental_alter_configs_response response;
    for (int32_t i = 0; i < count; i++) {
        resource.configs[i] = (struct incremental_alter_configs_request_alterable_config){
            .name = wire_string_from(changes[i].name),
            .config_operation = changes[i].value != NULL ? OPERATION_SET : OPERATION_DELETE,
            .value = wire_string_from(changes[i].value)};
    }
    if (!ADMIN_CALL(admin, &admin->bootstrap, incremental_alter_configs, &request, &response) ||
        !admin_expect(admin, response.responses_count == 1)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    return admin_take_error(admin, response.responses->error_code,
                            response.responses->error_message);
}

int16_t configs_change_topic(struct admin_client *admin, const char *topic,
                             const struct config_change *changes, int32_t count)
{
    return configs_alter(admin, CONFIG_RESOURCE_TOPIC, wire_string_from(topic), changes, count,
                         false);
}
