/* SPDX-License-Identifier: Apache-2.0
 *
 * configs.c -- see configs.h.
 */
#include "cli/client/configs.h"

#include "cli/tool/output.h"
#include "wire/describe_configs.h"

#include <stdio.h>

#define SOURCE_GROUP 8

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

json_t *configs_of_broker(struct admin_client *admin, struct admin_broker *broker, const char *key)
{
    char name[16];
    snprintf(name, sizeof name, "%d", broker->id);
    return describe(admin, broker, CONFIG_RESOURCE_BROKER, name, key);
}
