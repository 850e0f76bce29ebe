/* SPDX-License-Identifier: Apache-2.0
 *
 * topics.c -- see topics.h.
 */
#include "cli/client/topics.h"

#include "wire/create_partitions.h"
#include "wire/create_topics.h"
#include "wire/delete_topics.h"

#include <string.h>

/* Kafka's responses do not keep the order of the request, so the map finds the results. */
static struct topic_result *expect_results(struct admin_client *admin, const char *const *names,
                                           size_t count, struct map *by_name)
{
    struct topic_result *results = admin_allocate(admin, count, sizeof *results);
    map_init(by_name);
    for (size_t i = 0; i < count; i++) {
        results[i] = (struct topic_result){WIRE_ERROR_UNKNOWN_SERVER_ERROR,
                                           wire_string_from(KAFKA_RESPONSE_UNREADABLE)};
        map_put_bytes(by_name, names[i], strlen(names[i]), &results[i]);
    }
    return results;
}

static void take_result(const struct map *by_name, struct wire_string name, int16_t error,
                        struct wire_string message)
{
    struct topic_result *result =
        map_get_bytes(by_name, wire_string_or_empty(name).data, wire_string_bytes(name));
    if (result != NULL) {
        *result = (struct topic_result){error, message};
    }
}

const struct topic_result *topics_create(struct admin_client *admin, struct admin_broker *broker,
                                         const char *const *names, size_t count,
                                         const struct topic_settings *settings, bool only_validates)
{
    const struct create_topics_request_creatable_topic model = {
        .num_partitions = settings->partition_count,
        .replication_factor = settings->replication_factor,
        .configs = admin_allocate(admin, (size_t)settings->config_count, sizeof *model.configs),
        .configs_count = settings->config_count};
    const struct create_topics_request request = {
        .topics = admin_allocate(admin, count, sizeof model),
        .topics_count = (int32_t)count,
        .timeout_ms = admin->options->timeout_ms,
        .validate_only = only_validates,
    };
    struct create_topics_response response;
    for (int32_t i = 0; i < settings->config_count; i++) {
        model.configs[i].name = wire_string_from(settings->configs[i].name);
        model.configs[i].value = wire_string_from(settings->configs[i].value);
    }
    for (size_t i = 0; i < count; i++) {
        request.topics[i] = model;
        request.topics[i].name = wire_string_from(names[i]);
    }
    if (!ADMIN_CALL(admin, broker, create_topics, &request, &response)) {
        return NULL;
    }
    struct map by_name;
    const struct topic_result *results = expect_results(admin, names, count, &by_name);
    for (int32_t i = 0; i < response.topics_count; i++) {
        take_result(&by_name, response.topics[i].name, response.topics[i].error_code,
                    response.topics[i].error_message);
    }
    map_free(&by_name);
    return results;
}

int16_t topics_create_one(struct admin_client *admin, const char *name,
                          const struct topic_settings *settings, bool only_validates)
{
    const struct topic_result *result =
        topics_create(admin, &admin->bootstrap, &name, 1, settings, only_validates);
    if (result == NULL) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    return admin_take_error(admin, result->error, result->message);
}

/* Validates a topic without configs.  Returns the broker's error code. */
static int16_t validate_plain(struct admin_client *admin, const char *name,
                              int16_t replication_factor, struct create_topics_response *response)
{
    struct create_topics_request_creatable_topic topic = {.name = wire_string_from(name),
                                                          .num_partitions = 1,
                                                          .replication_factor = replication_factor};
    const struct create_topics_request request = {.topics = &topic,
                                                  .topics_count = 1,
                                                  .timeout_ms = admin->options->timeout_ms,
                                                  .validate_only = true};
    if (!ADMIN_CALL(admin, &admin->bootstrap, create_topics, &request, response) ||
        !admin_expect(admin, response->topics_count == 1)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    return admin_take_error(admin, response->topics->error_code, response->topics->error_message);
}

int16_t topics_default_replication_factor(struct admin_client *admin, const char *new_name)
{
    struct create_topics_response response;
    bool is_known = validate_plain(admin, new_name, -1, &response) == WIRE_ERROR_NONE;
    return (int16_t)(is_known ? response.topics->replication_factor : -1);
}

int16_t topics_safe_replication_factor(const struct admin_client *admin, int32_t source_factor)
{
    return (int16_t)(source_factor == 2 && admin->broker_count >= 3 ? 3 : source_factor);
}

int16_t topics_default_configs(struct admin_client *admin, const char *new_name,
                               struct config_values *configs)
{
    struct create_topics_response response;
    int16_t error = validate_plain(admin, new_name, 1, &response);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    for (int32_t i = 0; i < response.topics->configs_count; i++) {
        config_put(configs, response.topics->configs[i].name,
                   admin_copy_string(admin, response.topics->configs[i].value), false);
    }
    return admin_take_error(admin, response.topics->topic_config_error_code,
                            wire_string_from(NULL));
}

const struct topic_result *topics_delete(struct admin_client *admin, struct admin_broker *broker,
                                         const char *const *names, size_t count)
{
    const struct delete_topics_request request = {
        .topic_names = admin_allocate(admin, count, sizeof *request.topic_names),
        .topic_names_count = (int32_t)count,
        .timeout_ms = admin->options->timeout_ms};
    struct delete_topics_response response;
    for (size_t i = 0; i < count; i++) {
        request.topic_names[i] = wire_string_from(names[i]);
    }
    if (!ADMIN_CALL(admin, broker, delete_topics, &request, &response)) {
        return NULL;
    }
    struct map by_name;
    const struct topic_result *results = expect_results(admin, names, count, &by_name);
    for (int32_t i = 0; i < response.responses_count; i++) {
        take_result(&by_name, response.responses[i].name, response.responses[i].error_code,
                    response.responses[i].error_message);
    }
    map_free(&by_name);
    return results;
}

int16_t topics_add_partitions(struct admin_client *admin, const char *name, int32_t total_count,
                              bool only_validates)
{
    struct create_partitions_request_create_partitions_topic topic = {
        .name = wire_string_from(name), .count = total_count, .assignments_count = -1};
    const struct create_partitions_request request = {.topics = &topic,
                                                      .topics_count = 1,
                                                      .timeout_ms = admin->options->timeout_ms,
                                                      .validate_only = only_validates};
    struct create_partitions_response response;
    if (!ADMIN_CALL(admin, &admin->bootstrap, create_partitions, &request, &response) ||
        !admin_expect(admin, response.results_count == 1)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    return admin_take_error(admin, response.results->error_code, response.results->error_message);
}
