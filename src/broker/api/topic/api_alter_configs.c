/* SPDX-License-Identifier: Apache-2.0
 *
 * api_alter_configs.c -- AlterConfigs and IncrementalAlterConfigs (KIP-339), on the controller
 * leader.
 *
 * IncrementalAlterConfigs sets, deletes, appends to or subtracts from single configs.  AlterConfigs
 * is the same request with every config to be set, and resets the configs that it does not name,
 * unless that would lose records (cluster/plan_alter_config.c).
 * Each resource is an item of the metadata write.  The response waits for the live brokers, so that
 * each of them already shows the new value.
 *
 * Locality: shard 0.
 */
#include "broker/access/access.h"
#include "broker/access/audit.h"
#include "broker/api/api.h"
#include "broker/api/topic/config_resource.h"
#include "broker/api/topic/delay_access.h"
#include "broker/config/config_table.h"
#include "broker/config/group_bounds.h"
#include "broker/config/kafka_config_table.h"
#include "broker/controller/metadata_write.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "cluster/dynamic_config.h"
#include "wire/alter_configs.h"
#include "wire/incremental_alter_configs.h"

#define RESOURCES_MAX 10000 /* of one request, because each may take a commit */

struct resource {
    int8_t type;
    struct wire_string name;
    struct cluster_config_alteration *alterations;
    uint32_t count;
};

struct config_write {
    struct metadata_write write;
    bool replaces; /* configs that the request does not name go back to their defaults */
    struct resource resources[];
};

static struct resource *resource_at(struct metadata_write *write, uint32_t position)
{
    return &container_of(write, struct config_write, write)->resources[position];
}

/* ---- Plans ---- */

static void plan_topic(const struct request *request, const struct resource *resource,
                       bool replaces, struct metadata_plan *plan)
{
    const struct broker_shard *shard = request->shard;
    enum wire_error error = WIRE_ERROR_NONE;
    struct wire_string name = resource->name;
    const struct cluster_topic *topic = topic_place_by_name(shard, name, &error);
    for (uint32_t i = 0; topic != NULL && i < resource->count; i++) {
        const struct cluster_config_alteration *alteration = &resource->alterations[i];
        if (alteration->operation != CLUSTER_CONFIG_DELETE &&
            !delay_access_check(request, topic, &alteration->entry, &plan->problem)) {
            return;
        }
    }
    if (topic != NULL) {
        cluster_plan_alter_topic_config(shard->metadata, &topic->id, resource->alterations,
                                        resource->count, replaces, &plan->record, &plan->problem);
    } else if (name.length == 0) {
        plan_refuse(&plan->problem, WIRE_ERROR_INVALID_REQUEST, "No topic is named.");
    } else if (cluster_topic_name_error(name.data, (size_t)name.length) != NULL) {
        plan_refuse(&plan->problem, WIRE_ERROR_INVALID_TOPIC_EXCEPTION,
                    "The topic name is invalid.");
    } else {
        plan_refuse(&plan->problem, error, "There is no topic of this name.");
    }
}

/* Returns why an existing broker config cannot be altered, or NULL when it can. */
static const char *fixed_reason(const struct topic_config_entry *entry)
{
    struct wire_string name = {entry->name, entry->name_length};
    size_t length = (size_t)name.length;
    if (dynamic_config_find(name.data, length) != NULL) {
        return NULL;
    }
    for (size_t i = 0; i < config_row_count(); i++) {
        const struct config_row *row = config_row_at(i);
        if (wire_string_equal(name, row->name) || wire_string_equal(name, row->kafka_name)) {
            return "is read when a broker starts: set it in the config file";
        }
    }
    for (size_t i = 0; i < topic_config_row_count(); i++) {
        if (wire_string_equal(name, topic_config_row(i)->broker_name)) {
            return "has no effect here";
        }
    }
    return kafka_config_find(name.data, length) != NULL ? "has no effect here" : NULL;
}

/* Reads a broker's id; "" stands for all brokers and gives 0.  Returns false for any other text. */
static bool read_broker_id(struct wire_string name, uint32_t *broker_id)
{
    *broker_id = 0;
    for (int32_t i = 0; i < name.length; i++) {
        if (name.data[i] < '0' || name.data[i] > '9' || i == 9) {
            return false;
        }
        *broker_id = *broker_id * 10 + (uint32_t)(name.data[i] - '0');
    }
    return name.length == 0 || *broker_id != 0;
}

static void plan_broker(const struct broker_shard *shard, const struct resource *resource,
                        bool replaces, struct metadata_plan *plan)
{
    uint32_t broker_id = 0;
    if (!read_broker_id(resource->name, &broker_id)) {
        plan_refuse(&plan->problem, WIRE_ERROR_INVALID_REQUEST,
                    "A broker is named by its id, all of them by \"\".");
        return;
    }
    /* A longer list has an unknown config or a duplicate, which the plan refuses. */
    for (uint32_t i = 0; i < resource->count && i < TOPIC_CONFIG_ROWS_MAX; i++) {
        const struct topic_config_entry *entry = &resource->alterations[i].entry;
        const char *reason = fixed_reason(entry);
        if (reason != NULL) {
            plan_refuse(&plan->problem, WIRE_ERROR_INVALID_REQUEST, "config %.*s %s",
                        entry->name_length, entry->name, reason);
            return;
        }
    }
    cluster_plan_alter_broker_config(shard->metadata, broker_id, resource->alterations,
                                     resource->count, replaces, &plan->record, &plan->problem);
}

static void plan_group(const struct request *request, const struct resource *resource,
                       bool replaces, struct metadata_plan *plan)
{
    const struct broker_shard *shard = request->shard;
    for (uint32_t i = 0; i < resource->count; i++) {
        const struct cluster_config_alteration *alteration = &resource->alterations[i];
        if (alteration->operation != CLUSTER_CONFIG_DELETE &&
            !delay_access_check_group(request, resource->name, &alteration->entry,
                                      &plan->problem)) {
            return;
        }
    }
    const struct group_config_bounds bounds = group_bounds_of(shard->config);
    char text[GROUP_CONFIG_TEXT_BYTES_MAX];
    const struct wire_string client = access_author_of(request, text, sizeof text);
    struct wire_string letter_topic = group_config_text(
        cluster_group_config(shard->metadata, resource->name), GROUP_CONFIG_DEAD_LETTER_TOPIC);
    const struct group_config_request change = {
        .group_id = resource->name,
        .alterations = resource->alterations,
        .alteration_count = resource->count,
        .replaces = replaces,
        .bounds = &bounds,
        .wall_ms = io_wall_ms(shard->loop),
        .client = client,
        .may_write_letters = access_allows_author(shard, client, ACL_OPERATION_WRITE, letter_topic),
        .may_name_author = access_administers(request),
    };
    cluster_plan_alter_group_config(shard->metadata, &change, &plan->record, &plan->problem);
}

/* ---- The write ---- */

static enum wire_error authorize(struct metadata_write *write, uint32_t position)
{
    const struct resource *resource = resource_at(write, position);
    return config_resource_authorize(write->request, resource->type, resource->name);
}

static void plan_resource(struct metadata_write *write, uint32_t position,
                          struct metadata_plan *plan)
{
    const struct resource *resource = resource_at(write, position);
    bool replaces = container_of(write, struct config_write, write)->replaces;
    if (resource->type == CONFIG_RESOURCE_TOPIC) {
        plan_topic(write->request, resource, replaces, plan);
    } else if (resource->type == CONFIG_RESOURCE_BROKER) {
        plan_broker(write->request->shard, resource, replaces, plan);
    } else if (resource->type == CONFIG_RESOURCE_GROUP) {
        plan_group(write->request, resource, replaces, plan);
    } else {
        plan_refuse(&plan->problem, WIRE_ERROR_INVALID_REQUEST, CONFIG_RESOURCE_TYPE_MESSAGE);
    }
}

/* A request may delete any number of configs that topics or groups do not have. */
static bool is_known(const struct resource *resource, const struct topic_config_entry *entry)
{
    if (resource->type == CONFIG_RESOURCE_GROUP) {
        struct wire_string name = {entry->name, entry->name_length};
        return group_config_key_of(name) != GROUP_CONFIG_KEYS;
    }
    return resource->type != CONFIG_RESOURCE_TOPIC ||
           topic_config_find(entry->name, (size_t)entry->name_length) != NULL;
}

/* No config that can be altered holds a secret. */
static void audit_resource(struct metadata_write *write, uint32_t position,
                           const struct cluster_change *change)
{
    static const char *const signs[] = {
        [CLUSTER_CONFIG_SET] = "=",
        [CLUSTER_CONFIG_DELETE] = " back to its default",
        [CLUSTER_CONFIG_APPEND] = "+=",
        [CLUSTER_CONFIG_SUBTRACT] = "-=",
    };
    const struct resource *resource = resource_at(write, position);
    struct wire_string name = resource->name;
    const char *kind = resource->type == CONFIG_RESOURCE_TOPIC   ? "topic "
                       : resource->type == CONFIG_RESOURCE_GROUP ? "group "
                       : name.length > 0                         ? "broker "
                                                                 : "all brokers";
    (void)change;
    if (container_of(write, struct config_write, write)->replaces) {
        audit_change(write->request, "replaced all configs of %s%.*s", kind, name.length,
                     name.data);
    }
    for (uint32_t i = 0; i < resource->count; i++) {
        const struct topic_config_entry *entry = &resource->alterations[i].entry;
        enum cluster_config_operation operation = resource->alterations[i].operation;
        bool has_value = operation != CLUSTER_CONFIG_DELETE && entry->value_length > 0;
        if (is_known(resource, entry)) {
            audit_change(write->request, "configured %s%.*s: %.*s%s%.*s", kind, name.length,
                         name.data, entry->name_length, entry->name, signs[operation],
                         has_value ? entry->value_length : 0, has_value ? entry->value : "");
        }
    }
}

static void respond(struct metadata_write *write)
{
    struct request *request = write->request;
    if (container_of(write, struct config_write, write)->replaces) {
        struct alter_configs_response response;
        if (alter_configs_response_init_for(&response, write->body, &request->arena)) {
            for (uint32_t i = 0; i < write->count; i++) {
                metadata_result_put(&response.responses[i], &write->results[i]);
            }
            alter_configs_respond(request, &response);
            return;
        }
    } else {
        struct incremental_alter_configs_response response;
        if (incremental_alter_configs_response_init_for(&response, write->body, &request->arena)) {
            for (uint32_t i = 0; i < write->count; i++) {
                metadata_result_put(&response.responses[i], &write->results[i]);
            }
            incremental_alter_configs_respond(request, &response);
            return;
        }
    }
    request_drop_over_budget(request);
}

/* ---- The requests ---- */

/* Returns NULL when the request has been dropped. */
static struct config_write *config_write_new(struct request *request, const void *body,
                                             int32_t count)
{
    static const struct metadata_write_type type = {
        .authorize = authorize,
        .plan = plan_resource,
        .committed = audit_resource,
        .respond = respond,
        .failure_message =
            "The controller did not commit the change: check the configs, then try again.",
        .has_topic_names = true,
    };
    if (count > RESOURCES_MAX) {
        request_drop(request, "more resources than a request may name");
        return NULL;
    }
    struct config_write *configs =
        request_allocate(request, 1, sizeof *configs + (size_t)count * sizeof(struct resource));
    return configs != NULL && metadata_write_init(&configs->write, &type, request, body, count)
               ? configs
               : NULL;
}

/* The caller fills in the alterations.  Returns false when the request has been dropped. */
static bool resource_init(struct resource *resource, struct request *request, int8_t type,
                          struct wire_string name, int32_t count)
{
    struct cluster_config_alteration *alterations =
        request_allocate(request, (size_t)count, sizeof *alterations);
    if (alterations != NULL) {
        *resource = (struct resource){type, name, alterations, (uint32_t)count};
    }
    return alterations != NULL;
}

static struct cluster_config_alteration alteration_of(struct wire_string name,
                                                      struct wire_string value, int8_t operation)
{
    return (struct cluster_config_alteration){{name.data, name.length, value.data, value.length},
                                              (enum cluster_config_operation)operation};
}

static void run(struct config_write *configs, bool validate_only)
{
    static const int8_t types[] = {CONFIG_RESOURCE_TOPIC, CONFIG_RESOURCE_BROKER,
                                   CONFIG_RESOURCE_GROUP};
    struct metadata_write *write = &configs->write;
    for (size_t t = 0; t < sizeof types; t++) {
        struct map names;
        map_init(&names);
        for (uint32_t i = 0; i < write->count; i++) {
            struct wire_string name = configs->resources[i].name;
            if (configs->resources[i].type == types[t]) {
                metadata_write_check_duplicate(write, i, &names, name.data, (size_t)name.length);
            }
        }
        map_free(&names);
    }
    write->validate_only = validate_only;
    write->awaits_brokers = true;
    metadata_write_run(write);
}

void api_alter_configs(struct request *request, struct alter_configs_request *body)
{
    struct config_write *configs = config_write_new(request, body, body->resources_count);
    if (configs == NULL) {
        return;
    }
    for (int32_t i = 0; i < body->resources_count; i++) {
        const struct alter_configs_request_alter_configs_resource *from = &body->resources[i];
        if (!resource_init(&configs->resources[i], request, from->resource_type,
                           from->resource_name, from->configs_count)) {
            return;
        }
        for (int32_t j = 0; j < from->configs_count; j++) {
            configs->resources[i].alterations[j] =
                alteration_of(from->configs[j].name, from->configs[j].value, CLUSTER_CONFIG_SET);
        }
    }
    configs->replaces = true;
    run(configs, body->validate_only);
}

void api_incremental_alter_configs(struct request *request,
                                   struct incremental_alter_configs_request *body)
{
    struct config_write *configs = config_write_new(request, body, body->resources_count);
    if (configs == NULL) {
        return;
    }
    for (int32_t i = 0; i < body->resources_count; i++) {
        const struct incremental_alter_configs_request_alter_configs_resource *from =
            &body->resources[i];
        if (!resource_init(&configs->resources[i], request, from->resource_type,
                           from->resource_name, from->configs_count)) {
            return;
        }
        for (int32_t j = 0; j < from->configs_count; j++) {
            configs->resources[i].alterations[j] = alteration_of(
                from->configs[j].name, from->configs[j].value, from->configs[j].config_operation);
        }
    }
    run(configs, body->validate_only);
}
