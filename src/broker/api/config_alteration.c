/* SPDX-License-Identifier: Apache-2.0
 *
 * config_alteration.c -- see config_alteration.h.
 *
 * Each broker applies a changed config with its record (shard_metadata.c).  The response waits for
 * the live brokers, so that each of them already shows the new value.
 *
 * Locality: shard 0.
 */
#include "broker/api/config_alteration.h"

#include "base/assert.h"
#include "base/map.h"
#include "broker/access/access.h"
#include "broker/api/audit.h"
#include "broker/config/config_table.h"
#include "broker/config/kafka_config_table.h"
#include "broker/connection/request.h"
#include "broker/coordinator/group_host.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "cluster/dynamic_config.h"

#include <stdio.h>
#include <string.h>

#define RESOURCES_MAX 10000 /* of one request, which limits the size of the response */

static void config_alteration_refuse(struct config_alteration_item *item, enum wire_error error,
                                     const char *message)
{
    item->problem.error = error;
    snprintf(item->problem.message, sizeof(item->problem.message), "%s", message);
}

enum wire_error config_resource_check_right(const struct request *request, int8_t type,
                                            struct wire_string name)
{
    switch (type) {
    case CONFIG_RESOURCE_TOPIC:
        return access_check(request, ACCESS_TOPIC, name);
    case CONFIG_RESOURCE_GROUP:
        return access_check(request, ACCESS_GROUP, name);
    case CONFIG_RESOURCE_BROKER:
    case CONFIG_RESOURCE_BROKER_LOGGER:
    case CONFIG_RESOURCE_CLIENT_METRICS:
        return access_check_cluster(request);
    default:
        return WIRE_ERROR_NONE;
    }
}

/* ---- The line ---- */

static void plan_topic(struct config_alteration *alteration, struct config_alteration_item *item,
                       struct wire_writer *record)
{
    enum wire_error error = WIRE_ERROR_NONE;
    struct wire_string name = item->resource_name;
    if (name.length == 0) {
        config_alteration_refuse(item, WIRE_ERROR_INVALID_REQUEST, "No topic is named.");
        return;
    }
    const struct cluster_topic *topic = topic_place_by_name(alteration->line.shard, name, &error);
    if (topic == NULL) {
        bool is_good = cluster_topic_name_error(name.data, (size_t)name.length) == NULL;
        config_alteration_refuse(item, is_good ? error : WIRE_ERROR_INVALID_TOPIC_EXCEPTION,
                                 is_good ? "There is no topic of this name."
                                         : "The topic name is invalid.");
        return;
    }
    cluster_plan_alter_topic_config(alteration->line.shard->metadata, &topic->id, item->alterations,
                                    item->alteration_count, alteration->replaces, record,
                                    &item->problem);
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

static void plan_broker(struct config_alteration *alteration, struct config_alteration_item *item,
                        struct wire_writer *record)
{
    uint32_t broker_id = 0;
    if (!read_broker_id(item->resource_name, &broker_id)) {
        config_alteration_refuse(item, WIRE_ERROR_INVALID_REQUEST,
                                 "A broker is named by its id, all of them by \"\".");
        return;
    }
    for (uint32_t i = 0; i < item->alteration_count; i++) {
        const struct topic_config_entry *entry = &item->alterations[i].entry;
        const char *reason = fixed_reason(entry);
        if (reason != NULL) {
            item->problem.error = WIRE_ERROR_INVALID_REQUEST;
            snprintf(item->problem.message, sizeof(item->problem.message), "config %.*s %s",
                     entry->name_length, entry->name, reason);
            return;
        }
    }
    cluster_plan_alter_broker_config(alteration->line.shard->metadata, broker_id, item->alterations,
                                     item->alteration_count, alteration->replaces, record,
                                     &item->problem);
}

static void plan_group(struct config_alteration *alteration, struct config_alteration_item *item,
                       struct wire_writer *record)
{
    const struct broker_shard *shard = alteration->line.shard;
    const struct group_config_request request = {
        .group_id = item->resource_name,
        .alterations = item->alterations,
        .alteration_count = item->alteration_count,
        .replaces = alteration->replaces,
        .bounds = group_host_bounds(shard->config),
    };
    cluster_plan_alter_group_config(shard->metadata, &request, record, &item->problem);
}

static bool config_alteration_plan(struct proposal_line *line, uint32_t position,
                                   struct wire_writer *record)
{
    struct config_alteration *alteration = container_of(line, struct config_alteration, line);
    struct config_alteration_item *item = &alteration->items[position];
    if (item->problem.error != WIRE_ERROR_NONE) {
        return false;
    }
    enum wire_error denial =
        config_resource_check_right(alteration->request, item->resource_type, item->resource_name);
    if (denial != WIRE_ERROR_NONE) {
        config_alteration_refuse(item, denial, ACCESS_DENIAL_MESSAGE);
    } else if (item->resource_type == CONFIG_RESOURCE_TOPIC) {
        plan_topic(alteration, item, record);
    } else if (item->resource_type == CONFIG_RESOURCE_BROKER) {
        plan_broker(alteration, item, record);
    } else if (item->resource_type == CONFIG_RESOURCE_GROUP) {
        plan_group(alteration, item, record);
    } else {
        config_alteration_refuse(item, WIRE_ERROR_INVALID_REQUEST,
                                 "Only topics (2), brokers (4) and groups (32) have configs.");
    }
    return item->problem.error == WIRE_ERROR_NONE && alteration->is_committed;
}

/* No config that can be altered holds a secret. */
static void audit_item(const struct config_alteration *alteration,
                       const struct config_alteration_item *item)
{
    static const char *const signs[] = {
        [CLUSTER_CONFIG_SET] = "=",
        [CLUSTER_CONFIG_DELETE] = " back to its default",
        [CLUSTER_CONFIG_APPEND] = "+=",
        [CLUSTER_CONFIG_SUBTRACT] = "-=",
    };
    struct wire_string name = item->resource_name;
    const char *kind = item->resource_type == CONFIG_RESOURCE_TOPIC   ? "topic "
                       : item->resource_type == CONFIG_RESOURCE_GROUP ? "group "
                       : name.length > 0                              ? "broker "
                                                                      : "all brokers";
    if (alteration->replaces) {
        audit_change(alteration->request, "replaced all configs of %s%.*s", kind, name.length,
                     name.data);
    }
    for (uint32_t i = 0; i < item->alteration_count; i++) {
        const struct topic_config_entry *entry = &item->alterations[i].entry;
        enum cluster_config_operation operation = item->alterations[i].operation;
        bool has_value = operation != CLUSTER_CONFIG_DELETE && entry->value_length > 0;
        audit_change(alteration->request, "configured %s%.*s: %.*s%s%.*s", kind, name.length,
                     name.data, entry->name_length, entry->name, signs[operation],
                     has_value ? entry->value_length : 0, has_value ? entry->value : "");
    }
}

static void config_alteration_committed(struct proposal_line *line, uint32_t position,
                                        enum wire_error error, const struct cluster_change *change)
{
    struct config_alteration *alteration = container_of(line, struct config_alteration, line);
    (void)change; /* brokers follow the metadata */
    alteration->is_changed = alteration->is_changed || error == WIRE_ERROR_NONE;
    if (error == WIRE_ERROR_UNKNOWN_TOPIC_ID) {
        error = WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION; /* deleted since */
    }
    if (error != WIRE_ERROR_NONE) {
        config_alteration_refuse(
            &alteration->items[position], error,
            "The controller did not commit the change: check the configs, then try again.");
    } else {
        audit_item(alteration, &alteration->items[position]);
    }
}

static void config_alteration_known_everywhere(struct metadata_wait *wait)
{
    struct config_alteration *alteration = container_of(wait, struct config_alteration, wait);
    alteration->respond(alteration);
}

static void config_alteration_ended(struct proposal_line *line)
{
    struct config_alteration *alteration = container_of(line, struct config_alteration, line);
    if (!alteration->is_changed) {
        alteration->respond(alteration);
        return;
    }
    alteration->wait.done = config_alteration_known_everywhere;
    metadata_wait_begin(line->shard, &alteration->wait);
}

/* ---- The request ---- */

bool config_alteration_init(struct config_alteration *alteration, struct request *request,
                            int32_t count)
{
    require(count >= 0);
    alteration->line = (struct proposal_line){.shard = request->shard,
                                              .count = (uint32_t)count,
                                              .plan = config_alteration_plan,
                                              .committed = config_alteration_committed,
                                              .ended = config_alteration_ended};
    alteration->request = request;
    if (count > RESOURCES_MAX) {
        request_drop(request, "more resources than a request may name");
        return false;
    }
    request->arena.limit_bytes += /* beyond decoding: items and their responses */
        (uint32_t)count * (sizeof(struct config_alteration_item) + 64);
    alteration->items =
        arena_allocate_array(&request->arena, (uint32_t)count, sizeof(*alteration->items));
    if (alteration->items == NULL) {
        request_drop(request, "more resources than a request may name");
        return false;
    }
    return true;
}

bool config_alteration_reserve(struct config_alteration *alteration,
                               struct config_alteration_item *item, int32_t count)
{
    require(count >= 0 && item->alterations == NULL);
    struct request *request = alteration->request;
    request->arena.limit_bytes += (uint32_t)count * sizeof(*item->alterations);
    item->alterations =
        arena_allocate_array(&request->arena, (uint32_t)count, sizeof(*item->alterations));
    if (item->alterations == NULL) {
        request_drop(request, "more configs than a request may name");
        return false;
    }
    item->alteration_count = (uint32_t)count;
    return true;
}

static void refuse_doubles(struct config_alteration *alteration, int8_t type)
{
    static const char message[] = "The request names the resource more than once.";
    struct map names;
    map_init(&names);
    for (uint32_t i = 0; i < alteration->line.count; i++) {
        struct config_alteration_item *item = &alteration->items[i];
        if (item->resource_type != type) {
            continue;
        }
        size_t length = (size_t)item->resource_name.length;
        struct config_alteration_item *twin =
            map_put_bytes(&names, length > 0 ? item->resource_name.data : "", length, item);
        if (twin != NULL) {
            config_alteration_refuse(item, WIRE_ERROR_INVALID_REQUEST, message);
            config_alteration_refuse(twin, WIRE_ERROR_INVALID_REQUEST, message);
        }
    }
    map_free(&names);
}

void config_alteration_run(struct config_alteration *alteration)
{
    if (!proposal_line_is_here(alteration->line.shard)) {
        for (uint32_t i = 0; i < alteration->line.count; i++) {
            config_alteration_refuse(&alteration->items[i], WIRE_ERROR_NOT_CONTROLLER,
                                     "This broker is not the controller leader.");
        }
    } else {
        refuse_doubles(alteration, CONFIG_RESOURCE_TOPIC);
        refuse_doubles(alteration, CONFIG_RESOURCE_BROKER);
        refuse_doubles(alteration, CONFIG_RESOURCE_GROUP);
    }
    proposal_line_run(&alteration->line);
}
