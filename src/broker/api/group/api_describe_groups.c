/* SPDX-License-Identifier: Apache-2.0
 *
 * api_describe_groups.c -- DescribeGroups: the state and the members of consumer groups.
 *
 * Locality: the shard of the request; perform on the coordinator's.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/group/group_request.h"
#include "wire/describe_groups.h"

#include <string.h>

#define NOT_FOUND_MIN_VERSION 6 /* earlier versions describe an unknown group as dead */
#define DEAD "Dead"

typedef struct describe_groups_response_described_group described_group;

struct describe_item {
    struct coordinator_item item; /* first */
    struct consumer_group_view view;
};

/* Returns false when the request is dropped. */
static bool describe(const struct scatter *scatter, const struct describe_item *from,
                     described_group *group)
{
    struct request *request = scatter->request;
    const struct describe_groups_request *body = scatter->context;
    const struct consumer_group_view *view = &from->view;
    describe_groups_response_described_group_init(group);
    group->group_id = from->item.key;
    group->error_code = (int16_t)from->item.head.error;
    if (group->error_code != WIRE_ERROR_NONE) {
        return true;
    }
    group->group_state = wire_string_from(view->state);
    group->protocol_type = wire_string_or_empty(view->protocol_type);
    group->protocol_data = wire_string_or_empty(view->protocol);
    if (strcmp(view->state, DEAD) == 0 && request->version >= NOT_FOUND_MIN_VERSION) {
        group->error_code = WIRE_ERROR_GROUP_ID_NOT_FOUND;
        group->error_message = wire_string_from(view->type != CONSUMER_TYPE_CLASSIC
                                                    ? "The group does not use the classic protocol."
                                                    : "The consumer group does not exist.");
    } else if (body->include_authorized_operations) {
        group->authorized_operations = access_group_operations(request, group->group_id);
    }
    group->members = request_allocate(request, (size_t)view->member_count, sizeof *group->members);
    for (int32_t i = 0; group->members != NULL && i < view->member_count; i++) {
        const struct consumer_member_view *member = &view->members[i];
        group->members[group->members_count++] =
            (struct describe_groups_response_described_group_member){
                .member_id = member->id,
                .group_instance_id = member->instance_id,
                .client_id = wire_string_or_empty(member->client_id),
                .client_host = wire_string_or_empty(member->client_host),
                .member_metadata = member->metadata,
                .member_assignment = member->assignment,
            };
    }
    return group->members != NULL;
}

/* A group is described as often as the request names it, as in Kafka. */
static void respond(struct scatter *scatter)
{
    const struct describe_item *items = scatter->items;
    struct describe_groups_response response = {.groups_count = (int32_t)scatter->count};
    response.groups = request_allocate(scatter->request, scatter->count, sizeof *response.groups);
    if (response.groups == NULL) {
        return;
    }
    for (uint32_t i = 0; i < scatter->count; i++) {
        const struct describe_item *original = (const void *)items[i].item.original;
        if (original != NULL) {
            response.groups[i] = response.groups[original - items];
        } else if (!describe(scatter, &items[i], &response.groups[i])) {
            return;
        }
    }
    scatter->request->mends_strings = true;
    describe_groups_respond(scatter->request, &response);
}

static void perform(struct coordinator_item *item, void *table)
{
    struct consumer_group_view *view = &container_of(item, struct describe_item, item)->view;
    enum wire_error error = WIRE_ERROR_NONE;
    if (!consumer_table_leads(table)) {
        error = WIRE_ERROR_NOT_COORDINATOR;
    } else if (!consumer_group_describe(table, item->key, coordinator_item_arena(item), view)) {
        error = WIRE_ERROR_UNKNOWN_SERVER_ERROR;
    } else if (view->type != CONSUMER_TYPE_CLASSIC) { /* each type has its own request */
        *view = (struct consumer_group_view){.state = DEAD, .type = view->type};
    }
    coordinator_item_done(item, error);
}

void api_describe_groups(struct request *request, struct describe_groups_request *body)
{
    static const struct coordinator_operation operation = {GROUP_OPERATION, .perform = perform};
    struct scatter *scatter =
        scatter_new(request, body, (uint64_t)body->groups_count, sizeof(struct describe_item));
    if (scatter == NULL) {
        return;
    }
    struct describe_item *items = scatter->items;
    for (int32_t i = 0; i < body->groups_count; i++) {
        items[i].item.key = body->groups[i];
    }
    coordinator_items_route(scatter, sizeof *items, operation.topic);
    scatter_send(scatter, &operation.scatter, respond);
}
