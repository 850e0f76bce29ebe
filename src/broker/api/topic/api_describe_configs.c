/* SPDX-License-Identifier: Apache-2.0
 *
 * api_describe_configs.c -- DescribeConfigs: lists all configs of topics, groups and this broker,
 * with values, sources and synonyms.
 *
 * The topic configs stand in cluster/topic_config.h.  The broker's configs come from three tables:
 * its own (broker/config/config_table.h, under Kafka's name where Kafka has one), the defaults of
 * topics, and Kafka's configs that have no effect here but that Kafka's tools look for
 * (broker/config/kafka_config_table.h).
 *
 * Locality: the shard of the request.
 */
#include "base/map.h"
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/topic/config_resource.h"
#include "broker/config/config_table.h"
#include "broker/config/group_bounds.h"
#include "broker/config/kafka_config_table.h"
#include "broker/config/kafka_config_value.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "broker/state/effective_config.h"
#include "broker/state/replication_factor.h"
#include "cluster/dynamic_config.h"
#include "wire/describe_configs.h"

#include <stdio.h>
#include <string.h>

#define VALUE_BYTES_MAX 1024
#define RESOURCES_MAX 10000 /* of one request; the response has all configs of each */
#define KEYS_MAX 1000       /* configs named for one resource; each is searched among all */

typedef struct describe_configs_response_describe_configs_result described_resource;
typedef struct describe_configs_response_describe_configs_resource_result described_config;

struct description {
    struct request *request;
    const struct describe_configs_request *body;
    const struct describe_configs_request_describe_configs_resource *resource; /* the current one */
    bool is_complete; /* false: the arena is exhausted */
};

/* ---- Entries ---- */

static void *allocate(struct description *description, size_t count, size_t size)
{
    void *memory = arena_allocate_array(&description->request->arena, count, size);
    description->is_complete = description->is_complete && memory != NULL;
    return memory;
}

/* Both null and an empty list ask for all configs. */
static bool is_requested(const struct description *description, const char *name)
{
    const struct describe_configs_request_describe_configs_resource *resource =
        description->resource;
    for (int32_t i = 0; i < resource->configuration_keys_count; i++) {
        if (wire_string_equal(resource->configuration_keys[i], name)) {
            return true;
        }
    }
    return resource->configuration_keys_count <= 0;
}

/* The properties of a config that do not depend on the source of its value. */
struct traits {
    const char *name;
    enum kafka_config_type type;
    const char *documentation;
    bool is_read_only;
};

static described_config *add_entry(struct description *description, described_resource *result,
                                   const struct traits *traits)
{
    described_config *entry = &result->configs[result->configs_count++];
    describe_configs_response_describe_configs_resource_result_init(entry);
    entry->name = wire_string_from(traits->name);
    entry->config_type = (int8_t)traits->type;
    entry->read_only = traits->is_read_only;
    entry->documentation =
        wire_string_from(description->body->include_documentation ? traits->documentation : NULL);
    return entry;
}

static void set_value(described_config *entry, const char *value, enum config_source source)
{
    entry->value = wire_string_from(value);
    entry->config_source = (int8_t)source;
    entry->is_default = source == CONFIG_SOURCE_DEFAULT;
}

/* Returns false when the client asked for no synonyms, or when the arena is exhausted. */
static bool begin_synonyms(struct description *description, described_config *entry, size_t max)
{
    if (!description->body->include_synonyms) {
        return false;
    }
    entry->synonyms = allocate(description, max, sizeof(*entry->synonyms));
    return entry->synonyms != NULL;
}

static void add_synonym(described_config *entry, const char *name, const char *value,
                        enum config_source source)
{
    struct describe_configs_response_describe_configs_synonym *synonym =
        &entry->synonyms[entry->synonyms_count++];
    describe_configs_response_describe_configs_synonym_init(synonym);
    synonym->name = wire_string_from(name);
    synonym->value = wire_string_from(value);
    synonym->source = (int8_t)source;
}

static enum kafka_config_type described_type(enum topic_config_type type)
{
    switch (type) {
    case TOPIC_CONFIG_BOOLEAN:
        return KAFKA_CONFIG_BOOLEAN;
    case TOPIC_CONFIG_INT:
        return KAFKA_CONFIG_INT;
    case TOPIC_CONFIG_LONG:
        return KAFKA_CONFIG_LONG;
    case TOPIC_CONFIG_DOUBLE:
        return KAFKA_CONFIG_DOUBLE;
    case TOPIC_CONFIG_STRING:
        return KAFKA_CONFIG_STRING;
    case TOPIC_CONFIG_LIST:
        return KAFKA_CONFIG_LIST;
    }
    return KAFKA_CONFIG_STRING;
}

/* ---- Topics ---- */

/* topic NULL: describes the default for topics, under the broker's name of the config. */
static void describe_row(struct description *description, const struct topic_config *topic,
                         const struct topic_config_row *row, described_resource *result)
{
    struct config_value values[CONFIG_VALUES_MAX];
    size_t count = effective_config_values(description->request->shard, topic, row, values);
    const struct traits traits = {
        .name = topic != NULL ? row->name : row->broker_name,
        .type = described_type(row->type),
        .documentation = row->text,
        .is_read_only = topic == NULL &&
                        dynamic_config_find(row->broker_name, strlen(row->broker_name)) == NULL,
    };
    described_config *entry = add_entry(description, result, &traits);
    set_value(entry, values[0].text, values[0].source);
    if (!begin_synonyms(description, entry, count)) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        const char *name = values[i].source == CONFIG_SOURCE_TOPIC ? row->name : row->broker_name;
        if (name[0] != '\0') { /* the broker sets no default for some configs */
            add_synonym(entry, name, values[i].text, values[i].source);
        }
    }
}

static void describe_topic(struct description *description, described_resource *result)
{
    enum wire_error error = WIRE_ERROR_NONE;
    struct wire_string name = description->resource->resource_name;
    const struct cluster_topic *topic =
        topic_place_by_name(description->request->shard, name, &error);
    if (topic == NULL) {
        bool is_good = cluster_topic_name_error(name.data, (size_t)name.length) == NULL;
        result->error_code = (int16_t)(is_good ? error : WIRE_ERROR_INVALID_TOPIC_EXCEPTION);
        return;
    }
    result->configs = allocate(description, topic_config_row_count(), sizeof(*result->configs));
    for (size_t i = 0; description->is_complete && i < topic_config_row_count(); i++) {
        const struct topic_config_row *row = topic_config_row(i);
        if (is_requested(description, row->name) && topic_config_is_listed(&topic->config, row)) {
            describe_row(description, &topic->config, row, result);
        }
    }
}

/* ---- This broker ---- */

static enum kafka_config_type described_broker_type(const struct config_row *row)
{
    switch (row->type) {
    case CONFIG_BOOLEAN:
        return KAFKA_CONFIG_BOOLEAN;
    case CONFIG_UINT:
        return row->max <= INT32_MAX ? KAFKA_CONFIG_INT : KAFKA_CONFIG_LONG;
    case CONFIG_TEXT:
    case CONFIG_PATH:
    case CONFIG_WORD:
    case CONFIG_PRINCIPAL_LIST:
        return KAFKA_CONFIG_STRING;
    case CONFIG_ADDRESS: /* Kafka allows several */
    case CONFIG_ADVERTISED:
    case CONFIG_LISTENER_LIST:
    case CONFIG_WORD_LIST:
    case CONFIG_TEXT_LIST:
    case CONFIG_MEMBER_LIST:
        return KAFKA_CONFIG_LIST;
    }
    return KAFKA_CONFIG_STRING;
}

/* Returns the value from the start of the broker as text, or NULL when the arena is exhausted. */
static char *started_with(struct description *description, const struct config_row *row)
{
    const struct broker_config *config = description->request->shard->config;
    char *value = allocate(description, VALUE_BYTES_MAX, 1);
    if (value != NULL && strcmp(row->name, "default_replication_factor") == 0) {
        /* Clients create topics with the number that they read here. */
        snprintf(value, VALUE_BYTES_MAX, "%u",
                 replication_factor_default(description->request->shard));
    } else if (value != NULL &&
               !kafka_config_value(config, row->kafka_name, value, VALUE_BYTES_MAX)) {
        broker_config_format(config, row, value, VALUE_BYTES_MAX);
    }
    return value;
}

/* Describes a key of the config file under this name. */
static void describe_key(struct description *description, const struct config_row *row,
                         const char *name, described_resource *result)
{
    struct config_value values[CONFIG_VALUES_MAX];
    size_t count = 0; /* of values set while the broker runs */
    const struct topic_config_row *dynamic = dynamic_config_find(name, strlen(name));
    char *value = started_with(description, row);
    if (value == NULL) {
        return;
    }
    if (dynamic != NULL) {
        count = effective_config_values(description->request->shard, NULL, dynamic, values) - 1;
    }
    const struct traits traits = {.name = name,
                                  .type = described_broker_type(row),
                                  .documentation = row->text,
                                  .is_read_only = dynamic == NULL};
    bool is_default = strcmp(value, row->default_text) == 0;
    enum config_source source = is_default ? CONFIG_SOURCE_DEFAULT : CONFIG_SOURCE_STATIC_BROKER;
    described_config *entry = add_entry(description, result, &traits);
    entry->is_sensitive = row->is_sensitive && !is_default;
    value = entry->is_sensitive ? NULL : value;
    set_value(entry, count > 0 ? values[0].text : value, count > 0 ? values[0].source : source);
    if (!begin_synonyms(description, entry, count + 2)) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        add_synonym(entry, name, values[i].text, values[i].source);
    }
    if (!is_default) {
        add_synonym(entry, name, value, source);
    }
    add_synonym(entry, name, row->default_text, CONFIG_SOURCE_DEFAULT);
}

/* Describes a Kafka config without effect here, or an alias of one of our keys. */
static void describe_kafka_row(struct description *description, const struct kafka_config_row *row,
                               described_resource *result)
{
    if (row->key[0] != '\0') {
        describe_key(description, config_row_find(row->key), row->name, result);
        return;
    }
    const struct traits traits = {.name = row->name,
                                  .type = row->type,
                                  .documentation = kafka_config_text(row),
                                  .is_read_only = true};
    described_config *entry = add_entry(description, result, &traits);
    set_value(entry, row->default_text, CONFIG_SOURCE_DEFAULT);
    char *value =
        row->reason == KAFKA_CONFIG_DERIVED ? allocate(description, VALUE_BYTES_MAX, 1) : NULL;
    if (value != NULL &&
        kafka_config_value(description->request->shard->config, row->name, value,
                           VALUE_BYTES_MAX) &&
        strcmp(value, row->default_text) != 0) {
        set_value(entry, value, CONFIG_SOURCE_STATIC_BROKER);
    }
    entry->is_sensitive = row->type == KAFKA_CONFIG_PASSWORD;
    if (begin_synonyms(description, entry, 1)) {
        add_synonym(entry, row->name, row->default_text, CONFIG_SOURCE_DEFAULT);
    }
}

static void describe_own(struct description *description, described_resource *result)
{
    size_t max = config_row_count() + topic_config_row_count() + kafka_config_row_count();
    result->configs = allocate(description, max, sizeof(*result->configs));
    for (size_t i = 0; description->is_complete && i < config_row_count(); i++) {
        const struct config_row *row = config_row_at(i);
        const char *name = row->kafka_name[0] != '\0' ? row->kafka_name : row->name;
        if (is_requested(description, name)) {
            describe_key(description, row, name, result);
        }
    }
    for (size_t i = 0; description->is_complete && i < topic_config_row_count(); i++) {
        const struct topic_config_row *row = topic_config_row(i);
        if (row->broker_name[0] != '\0' && is_requested(description, row->broker_name)) {
            describe_row(description, NULL, row, result);
        }
    }
    for (size_t i = 0; description->is_complete && i < kafka_config_row_count(); i++) {
        const struct kafka_config_row *row = kafka_config_row(i);
        if (is_requested(description, row->name)) {
            describe_kafka_row(description, row, result);
        }
    }
}

/* Describes only the configs that were set for all brokers while they run. */
static void describe_all_brokers(struct description *description, described_resource *result)
{
    const struct topic_config *config =
        cluster_broker_config(description->request->shard->metadata, 0);
    result->configs = allocate(description, config->count, sizeof(*result->configs));
    for (size_t i = 0; description->is_complete && i < config->count; i++) {
        const struct topic_config_override *override = &config->overrides[i];
        const struct traits traits = {.name = override->row->broker_name,
                                      .type = described_type(override->row->type),
                                      .documentation = override->row->text};
        if (!is_requested(description, traits.name)) {
            continue;
        }
        described_config *entry = add_entry(description, result, &traits);
        set_value(entry, override->value, CONFIG_SOURCE_DYNAMIC_DEFAULT);
        if (begin_synonyms(description, entry, 2)) {
            add_synonym(entry, traits.name, override->value, CONFIG_SOURCE_DYNAMIC_DEFAULT);
            add_synonym(entry, traits.name, override->row->default_text, CONFIG_SOURCE_DEFAULT);
        }
    }
}

static void describe_broker(struct description *description, described_resource *result)
{
    const struct broker_shard *shard = description->request->shard;
    char own_id[12];
    snprintf(own_id, sizeof(own_id), "%u", shard->broker_id);
    if (description->resource->resource_name.length == 0) {
        describe_all_brokers(description, result);
    } else if (wire_string_equal(description->resource->resource_name, own_id)) {
        describe_own(description, result);
    } else {
        result->error_code = WIRE_ERROR_INVALID_REQUEST;
        result->error_message = wire_string_from(
            "A broker describes only its own configs: send the request to the named broker.");
    }
}

/* ---- Consumer groups ---- */

static const char *group_number_text(struct description *description,
                                     const struct topic_config_row *row, int32_t number)
{
    if (row->type == TOPIC_CONFIG_BOOLEAN) {
        return number != 0 ? "true" : "false";
    }
    char *text = allocate(description, sizeof "-2147483648", 1);
    if (text == NULL) {
        return "";
    }
    snprintf(text, sizeof "-2147483648", "%d", number);
    return text;
}

static const char *group_text(struct description *description, struct wire_string text)
{
    char *copy = allocate(description, (size_t)text.length + 1, 1);
    if (copy == NULL) {
        return "";
    }
    snprintf(copy, (size_t)text.length + 1, "%.*s", text.length, text.data);
    return copy;
}

static void describe_group_key(struct description *description, const struct group_config *config,
                               enum group_config_key key, described_resource *result)
{
    const struct topic_config_row *row = &group_config_rows[key];
    struct group_config_bounds bounds = group_bounds_of(description->request->shard->config);
    bool is_text = (int)key >= GROUP_CONFIG_FIRST_TEXT;
    const char *value =
        is_text ? group_text(description, group_config_text(config, key))
                : group_number_text(description, row, group_config_number(config, key, &bounds));
    const char *inherited =
        is_text ? row->default_text : group_number_text(description, row, bounds.of[key].fallback);
    bool is_own = config->is_set[key];
    bool is_static = strcmp(inherited, row->default_text) != 0;
    enum config_source source = is_static ? CONFIG_SOURCE_STATIC_BROKER : CONFIG_SOURCE_DEFAULT;
    const struct traits traits = {row->name, described_type(row->type), row->text, false};
    described_config *entry = add_entry(description, result, &traits);
    set_value(entry, value, is_own ? CONFIG_SOURCE_GROUP : source);
    if (!begin_synonyms(description, entry, 3)) {
        return;
    }
    if (is_own) {
        add_synonym(entry, row->name, value, CONFIG_SOURCE_GROUP);
    }
    if (is_static) {
        add_synonym(entry, row->broker_name, inherited, source);
    }
    add_synonym(entry, row->broker_name[0] != '\0' ? row->broker_name : row->name,
                row->default_text, CONFIG_SOURCE_DEFAULT);
}

static void describe_group(struct description *description, described_resource *result)
{
    const struct broker_shard *shard = description->request->shard;
    if (result->resource_name.length == 0) {
        result->error_code = WIRE_ERROR_INVALID_REQUEST;
        result->error_message = wire_string_from("No group is named.");
        return;
    }
    if (!shard->metadata_is_loaded) {
        result->error_code = WIRE_ERROR_LEADER_NOT_AVAILABLE;
        return;
    }
    const struct group_config *config =
        cluster_group_config(shard->metadata, result->resource_name);
    result->configs = allocate(description, GROUP_CONFIG_KEYS, sizeof(*result->configs));
    for (enum group_config_key key = 0; description->is_complete && key < GROUP_CONFIG_KEYS;
         key++) {
        if (is_requested(description, group_config_rows[key].name)) {
            describe_group_key(description, config, key, result);
        }
    }
}

/* ---- The request ---- */

static void describe_resource(struct description *description, described_resource *result)
{
    describe_configs_response_describe_configs_result_init(result);
    result->resource_type = description->resource->resource_type;
    result->resource_name = description->resource->resource_name;
    enum wire_error denial = config_resource_authorize(description->request, result->resource_type,
                                                       result->resource_name);
    if (denial != WIRE_ERROR_NONE) {
        result->error_code = (int16_t)denial;
        result->error_message = wire_string_from(access_denial_message(description->request));
    } else if (description->resource->configuration_keys_count > KEYS_MAX) {
        result->error_code = WIRE_ERROR_INVALID_REQUEST;
        result->error_message = wire_string_from("The request names more configs than exist.");
    } else if (description->resource->resource_type == CONFIG_RESOURCE_TOPIC) {
        describe_topic(description, result);
    } else if (description->resource->resource_type == CONFIG_RESOURCE_BROKER) {
        describe_broker(description, result);
    } else if (description->resource->resource_type == CONFIG_RESOURCE_GROUP) {
        describe_group(description, result);
    } else {
        result->error_code = WIRE_ERROR_INVALID_REQUEST;
        result->error_message = wire_string_from(CONFIG_RESOURCE_TYPE_MESSAGE);
    }
}

/* Returns false when the request has named the resource before.  The response has each resource
 * once, because a broker has hundreds of configs. */
static bool is_first(struct description *description, struct map *names)
{
    struct wire_string name = description->resource->resource_name;
    size_t length = (size_t)name.length + 1;
    char *key = allocate(description, length, 1);
    if (key == NULL) {
        return false;
    }
    key[0] = (char)description->resource->resource_type;
    memcpy(key + 1, name.data, (size_t)name.length);
    return map_put_bytes(names, key, length, key) == NULL;
}

void api_describe_configs(struct request *request, struct describe_configs_request *body)
{
    if (body->resources_count > RESOURCES_MAX) {
        request_drop(request, "more than 10000 resources in one request");
        return;
    }
    struct description description = {.request = request, .body = body, .is_complete = true};
    struct describe_configs_response response = {0};
    response.results =
        allocate(&description, (size_t)body->resources_count, sizeof *response.results);
    struct map names;
    map_init(&names);
    for (int32_t i = 0; description.is_complete && i < body->resources_count; i++) {
        description.resource = &body->resources[i];
        if (is_first(&description, &names)) {
            describe_resource(&description, &response.results[response.results_count++]);
        }
    }
    map_free(&names);
    if (description.is_complete) {
        describe_configs_respond(request, &response);
    } else {
        request_drop_over_budget(request);
    }
}
