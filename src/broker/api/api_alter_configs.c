/* SPDX-License-Identifier: Apache-2.0
 *
 * api_alter_configs.c -- AlterConfigs and IncrementalAlterConfigs (KIP-339), on the controller
 * leader.
 *
 * IncrementalAlterConfigs sets, deletes, appends to or subtracts from single configs.  AlterConfigs
 * is the same request with every config to be set, and resets the configs that it does not name.
 * config_alteration.h plans and commits the changes.
 *
 * Locality: shard 0.
 */
#include "broker/api/api.h"
#include "broker/api/config_alteration.h"
#include "broker/route/topic_place.h"
#include "wire/alter_configs.h"
#include "wire/incremental_alter_configs.h"

struct alteration_work {
    struct config_alteration alteration;
    struct incremental_alter_configs_request body;
    int16_t response_version; /* of IncrementalAlterConfigs */
};

static void alter_configs_respond(struct config_alteration *alteration)
{
    const struct alteration_work *work =
        container_of(alteration, struct alteration_work, alteration);
    struct request *request = alteration->request;
    struct incremental_alter_configs_response response;
    if (!incremental_alter_configs_response_init_for(&response, &work->body, &request->arena)) {
        request_drop(request, "more resources than a request may name");
        return;
    }
    for (int32_t i = 0; i < response.responses_count; i++) {
        const struct cluster_problem *problem = &alteration->items[i].problem;
        response.responses[i].error_code = (int16_t)problem->error;
        response.responses[i].error_message = topic_place_message(problem);
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    incremental_alter_configs_response_encode(&response, work->response_version, &writer);
    request_respond(request, &writer);
}

static bool
read_resource(struct config_alteration *alteration, struct config_alteration_item *item,
              const struct incremental_alter_configs_request_alter_configs_resource *asked)
{
    item->resource_type = asked->resource_type;
    item->resource_name = asked->resource_name;
    if (!config_alteration_reserve(alteration, item, asked->configs_count)) {
        return false;
    }
    for (int32_t i = 0; i < asked->configs_count; i++) {
        item->alterations[i] = (struct cluster_config_alteration){
            .entry = {asked->configs[i].name.data, asked->configs[i].name.length,
                      asked->configs[i].value.data, asked->configs[i].value.length},
            .operation = (enum cluster_config_operation)asked->configs[i].config_operation,
        };
    }
    return true;
}

static void alter(struct request *request, struct alteration_work *work, bool replaces)
{
    struct config_alteration *alteration = &work->alteration;
    if (!config_alteration_init(alteration, request, work->body.resources_count)) {
        return;
    }
    alteration->replaces = replaces;
    alteration->is_committed = !work->body.validate_only;
    alteration->respond = alter_configs_respond;
    for (int32_t i = 0; i < work->body.resources_count; i++) {
        if (!read_resource(alteration, &alteration->items[i], &work->body.resources[i])) {
            return;
        }
    }
    config_alteration_run(alteration);
}

/* Writes an AlterConfigs as the IncrementalAlterConfigs that sets the same configs.  Returns false
 * when the arena is exhausted. */
static bool translate(const struct alter_configs_request *from, struct arena *arena,
                      struct incremental_alter_configs_request *to)
{
    incremental_alter_configs_request_init(to);
    to->validate_only = from->validate_only;
    arena->limit_bytes += (size_t)from->resources_count * (sizeof(*to->resources) + 16) + 16;
    to->resources =
        wire_make_array(arena, from->resources_count, sizeof(*to->resources), &to->resources_count);
    for (int32_t i = 0; i < to->resources_count; i++) {
        const struct alter_configs_request_alter_configs_resource *asked = &from->resources[i];
        struct incremental_alter_configs_request_alter_configs_resource *resource =
            &to->resources[i];
        resource->resource_type = asked->resource_type;
        resource->resource_name = asked->resource_name;
        arena->limit_bytes += (size_t)asked->configs_count * sizeof(*resource->configs) + 16;
        resource->configs = wire_make_array(arena, asked->configs_count, sizeof(*resource->configs),
                                            &resource->configs_count);
        if (resource->configs == NULL) {
            return false;
        }
        for (int32_t j = 0; j < resource->configs_count; j++) {
            resource->configs[j].name = asked->configs[j].name;
            resource->configs[j].value = asked->configs[j].value;
            resource->configs[j].config_operation = CLUSTER_CONFIG_SET;
        }
    }
    return to->resources != NULL;
}

void api_alter_configs(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct alter_configs_request body;
    struct alteration_work *work = arena_allocate(&request->arena, sizeof(*work));
    if (work == NULL || !alter_configs_request_decode(&body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    if (!translate(&body, &request->arena, &work->body)) {
        request_drop(request, "more configs than a request may name");
        return;
    }
    /* Both responses have the same fields; each has one classic and one flexible form. */
    work->response_version = request->version >= ALTER_CONFIGS_FLEXIBLE_MIN
                                 ? INCREMENTAL_ALTER_CONFIGS_FLEXIBLE_MIN
                                 : INCREMENTAL_ALTER_CONFIGS_VERSION_MIN;
    alter(request, work, true);
}

void api_incremental_alter_configs(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct alteration_work *work = arena_allocate(&request->arena, sizeof(*work));
    if (work == NULL ||
        !incremental_alter_configs_request_decode(&work->body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    work->response_version = request->version;
    alter(request, work, false);
}
