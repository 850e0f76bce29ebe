/* SPDX-License-Identifier: Apache-2.0
 *
 * api_share_group_describe.c -- ShareGroupDescribe (KIP-932): the members of share groups, with
 * their partitions.
 *
 * Locality: the shard of the request; perform on the coordinator's.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/group/group_request.h"
#include "broker/coordinator/share_host.h"
#include "consumer/share/share.h"
#include "wire/share_group_describe.h"

typedef struct share_group_describe_response_described_group described_group;
typedef struct share_group_describe_response_member described_member;
typedef struct share_group_describe_response_topic_partitions described_topic;

/* ---- The response; functions that describe return false when the arena is exhausted ---- */

static bool describe_assignment(struct arena *arena, const struct modern_assignment *assignment,
                                struct share_group_describe_response_assignment *described)
{
    described_topic *topics =
        arena_allocate_array(arena, (size_t)assignment->topic_count, sizeof *topics);
    for (int32_t i = 0; topics != NULL && i < assignment->topic_count; i++) {
        const struct modern_topic_partitions *from = &assignment->topics[i];
        topics[i] =
            (described_topic){from->topic_id, from->topic, from->partitions, from->partition_count};
    }
    described->topic_partitions = topics;
    described->topic_partitions_count = assignment->topic_count;
    return topics != NULL;
}

static bool describe_member(struct arena *arena, const struct modern_member_view *member,
                            described_member *described)
{
    *described = (described_member){
        .member_id = member->id,
        .rack_id = member->rack,
        .member_epoch = member->epoch,
        .client_id = member->client_id,
        .client_host = member->client_host,
        .subscribed_topic_names = member->topics,
        .subscribed_topic_names_count = member->topic_count,
    };
    return describe_assignment(arena, &member->assignment, &described->assignment);
}

static bool describe_group(struct arena *arena, struct group_view_item *from,
                           described_group *described)
{
    const struct modern_group_view *view = &from->view;
    share_group_describe_response_described_group_init(described);
    described->group_id = from->item.key;
    described->error_code = (int16_t)from->item.head.error;
    described->error_message = wire_string_from(view->error_message);
    if (from->item.head.error != WIRE_ERROR_NONE) {
        return true;
    }
    described->group_state = wire_string_from(view->state);
    described->group_epoch = view->epoch;
    described->assignment_epoch = view->assignment_epoch;
    described->assignor_name = wire_string_from(view->assignor);
    described->members_count = view->member_count;
    described->members =
        arena_allocate_array(arena, (size_t)view->member_count, sizeof *described->members);
    bool fits = described->members != NULL;
    for (int32_t i = 0; fits && i < view->member_count; i++) {
        fits = describe_member(arena, &view->members[i], &described->members[i]);
    }
    return fits;
}

/* The response describes each group once.  Only the error of the empty id is repeated. */
static void respond(struct scatter *scatter)
{
    struct request *request = scatter->request;
    struct group_view_item *items = scatter->items;
    struct share_group_describe_response response = {0};
    response.groups = request_allocate(request, scatter->count, sizeof *response.groups);
    if (response.groups == NULL) {
        return;
    }
    for (uint32_t i = 0; i < scatter->count; i++) {
        if (items[i].item.original != NULL && items[i].item.key.length > 0) {
            continue;
        }
        described_group *group = &response.groups[response.groups_count++];
        group_view_check_topics(request, &items[i].item, &items[i].view);
        if (!describe_group(&request->arena, &items[i], group)) {
            request_drop_over_budget(request);
            return;
        }
        if (container_of(scatter, struct group_describe, scatter)->wants_operations &&
            group->error_code == WIRE_ERROR_NONE) {
            group->authorized_operations = access_group_operations(request, group->group_id);
        }
    }
    request->mends_strings = true;
    share_group_describe_respond(request, &response);
}

/* ---- The request ---- */

static void perform(struct coordinator_item *item, void *table)
{
    struct modern_group_view *view = &container_of(item, struct group_view_item, item)->view;
    coordinator_item_done(item,
                          share_describe(table, item->key, coordinator_item_arena(item), view));
}

void api_share_group_describe(struct request *request, struct share_group_describe_request *body)
{
    static const struct coordinator_operation operation = {GROUP_OPERATION, .perform = perform,
                                                           .confirms_first = true};
    const struct group_describe asked = {
        .ids = body->group_ids,
        .id_count = body->group_ids_count,
        .wants_operations = body->include_authorized_operations,
        .feature_error = share_host_check_feature(request->shard),
        .feature_message = share_host_explain(WIRE_ERROR_UNSUPPORTED_VERSION),
    };
    group_describe_send(request, &asked, &operation, respond);
}
