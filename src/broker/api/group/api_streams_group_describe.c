/* SPDX-License-Identifier: Apache-2.0
 *
 * api_streams_group_describe.c -- StreamsGroupDescribe (KIP-1071): the topologies of streams
 * groups, and their members with present and target tasks.
 *
 * Locality: the shard of the request; perform on the coordinator's.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/group/group_request.h"
#include "broker/coordinator/group_host.h"
#include "consumer/streams/streams.h"

enum { DESCRIPTION_NOT_STORED = 1 };

typedef struct streams_group_describe_response_described_group described_group;

struct group_item {
    struct coordinator_item item; /* first */
    described_group view;
};

static bool may_see(const struct request *request,
                    const struct streams_group_describe_response_subtopology *of)
{
    bool may = true;
    for (int32_t i = 0; may && i < of->source_topics_count; i++) {
        may = access_check(request, ACCESS_TOPIC, of->source_topics[i]) == WIRE_ERROR_NONE;
    }
    for (int32_t i = 0; may && i < of->repartition_sink_topics_count; i++) {
        may =
            access_check(request, ACCESS_TOPIC, of->repartition_sink_topics[i]) == WIRE_ERROR_NONE;
    }
    for (int32_t i = 0; may && i < of->repartition_source_topics_count; i++) {
        may = access_check(request, ACCESS_TOPIC, of->repartition_source_topics[i].name) ==
              WIRE_ERROR_NONE;
    }
    for (int32_t i = 0; may && i < of->state_changelog_topics_count; i++) {
        may = access_check(request, ACCESS_TOPIC, of->state_changelog_topics[i].name) ==
              WIRE_ERROR_NONE;
    }
    return may;
}

static void finish(const struct scatter *scatter, struct group_item *from, described_group *group)
{
    const struct request *request = scatter->request;
    const struct streams_group_describe_request *body = scatter->context;
    const struct streams_group_describe_response_topology *topology = &from->view.topology;
    enum wire_error error = from->item.head.error;
    for (int32_t i = 0; error == WIRE_ERROR_NONE && i < topology->subtopologies_count; i++) {
        if (!may_see(request, &topology->subtopologies[i])) {
            error = WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED;
            from->view.error_message =
                wire_string_from("The group uses a topic that this client may not describe.");
        }
    }
    if (error != WIRE_ERROR_NONE) {
        streams_group_describe_response_described_group_init(group);
        group->error_code = (int16_t)error;
        group->error_message = from->view.error_message;
    } else {
        *group = from->view;
        if (body->include_authorized_operations) {
            group->authorized_operations = access_group_operations(request, from->item.key);
        }
        if (body->include_topology_description) {
            group->topology_description_status = DESCRIPTION_NOT_STORED;
        }
    }
    group->group_id = from->item.key;
}

/* The response describes each group once.  Only the error of the empty id is repeated. */
static void respond(struct scatter *scatter)
{
    struct group_item *items = scatter->items;
    struct streams_group_describe_response response = {0};
    response.groups = request_allocate(scatter->request, scatter->count, sizeof *response.groups);
    if (response.groups == NULL) {
        return;
    }
    for (uint32_t i = 0; i < scatter->count; i++) {
        if (items[i].item.original == NULL || items[i].item.key.length == 0) {
            finish(scatter, &items[i], &response.groups[response.groups_count++]);
        }
    }
    scatter->request->mends_strings = true;
    streams_group_describe_respond(scatter->request, &response);
}

static void perform(struct coordinator_item *item, void *table)
{
    described_group *view = &container_of(item, struct group_item, item)->view;
    coordinator_item_done(item,
                          streams_describe(table, item->key, coordinator_item_arena(item), view));
}

void api_streams_group_describe(struct request *request,
                                struct streams_group_describe_request *body)
{
    static const struct coordinator_operation operation = {GROUP_OPERATION, .perform = perform,
                                                           .confirms_first = true};
    struct scatter *scatter =
        scatter_new(request, body, (uint64_t)body->group_ids_count, sizeof(struct group_item));
    if (scatter == NULL) {
        return;
    }
    struct group_item *items = scatter->items;
    enum wire_error error = group_host_check_streams(request->shard);
    for (int32_t i = 0; i < body->group_ids_count; i++) {
        streams_group_describe_response_described_group_init(&items[i].view);
        items[i].item.key = body->group_ids[i];
        items[i].item.head.error = error;
        if (error == WIRE_ERROR_UNSUPPORTED_VERSION) {
            items[i].view.error_message = wire_string_from(GROUP_HOST_STREAMS_ARE_OFF);
        } else if (body->group_ids[i].length == 0) {
            items[i].item.head.error = WIRE_ERROR_INVALID_GROUP_ID;
        }
    }
    coordinator_items_route(scatter, sizeof *items, operation.topic);
    scatter_send(scatter, &operation.scatter, respond);
}
