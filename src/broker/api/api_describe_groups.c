/* SPDX-License-Identifier: Apache-2.0
 *
 * api_describe_groups.c -- DescribeGroups: the state and the members of consumer groups.
 *
 * Locality: the shard of the request; describe_groups_perform on the coordinator's.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/coordinator_fan.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/describe_groups.h"

#include <string.h>

#define NOT_FOUND_MIN_VERSION 6 /* earlier versions describe an unknown group as dead */
#define DEAD "Dead"

struct describe_share {
    struct coordinator_share head; /* first */
    struct consumer_group_view view;
};

struct describe_work {
    struct coordinator_fan fan; /* of struct describe_share */
    bool wants_operations;
};

/* ---- The answer ---- */

static struct wire_string never_null(struct wire_string text)
{
    return text.length >= 0 ? text : (struct wire_string){"", 0};
}

static bool answer_members(struct arena *arena, const struct consumer_group_view *view,
                           struct describe_groups_response_described_group *answer)
{
    size_t count = (size_t)view->member_count;
    arena->limit_bytes += count * sizeof(answer->members[0]) + 16;
    answer->members = arena_allocate_array(arena, count, sizeof(answer->members[0]));
    if (answer->members == NULL) {
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        const struct consumer_member_view *from = &view->members[i];
        struct describe_groups_response_described_group_member *member =
            &answer->members[answer->members_count++];
        describe_groups_response_described_group_member_init(member);
        member->member_id = from->id;
        member->group_instance_id = from->instance_id;
        member->client_id = never_null(from->client_id);
        member->client_host = never_null(from->client_host);
        member->member_metadata = from->metadata;
        member->member_assignment = from->assignment;
    }
    return true;
}

static bool answer_share(struct request *request, const struct describe_share *share,
                         struct describe_groups_response_described_group *answer)
{
    describe_groups_response_described_group_init(answer);
    answer->group_id = share->head.group_id;
    answer->error_code = (int16_t)share->head.error;
    answer->group_state = topic_place_string("");
    if (share->head.error != WIRE_ERROR_NONE) {
        return true;
    }
    answer->group_state = topic_place_string(share->view.state);
    answer->protocol_type = never_null(share->view.protocol_type);
    answer->protocol_data = never_null(share->view.protocol);
    if (strcmp(share->view.state, DEAD) == 0 && request->version >= NOT_FOUND_MIN_VERSION) {
        answer->error_code = WIRE_ERROR_GROUP_ID_NOT_FOUND;
        answer->error_message = topic_place_string(
            share->view.is_modern ? "The group does not use the classic protocol."
                                  : "The consumer group does not exist.");
    }
    return answer_members(&request->arena, &share->view, answer);
}

static bool describe_groups_encode(struct coordinator_fan *fan, struct wire_writer *writer)
{
    const struct describe_work *work = container_of(fan, struct describe_work, fan);
    const struct describe_share *shares = fan->shares;
    struct request *request = fan->request;
    struct describe_groups_response response;
    describe_groups_response_init(&response);
    request->arena.limit_bytes += fan->count * (sizeof(response.groups[0]) + 16);
    response.groups = arena_allocate_array(&request->arena, fan->count, sizeof(response.groups[0]));
    if (response.groups == NULL) {
        return false;
    }
    for (uint32_t i = 0; i < fan->count; i++) {
        struct describe_groups_response_described_group *group =
            &response.groups[response.groups_count++];
        if (!answer_share(request, &shares[i], group)) {
            return false;
        }
        if (work->wants_operations && group->error_code == WIRE_ERROR_NONE) {
            group->authorized_operations = access_group_operations(request, group->group_id);
        }
    }
    describe_groups_response_encode(&response, request->version, writer);
    return true;
}

static void describe_groups_perform(struct coordinator_ask *ask, struct consumer_table *table)
{
    struct describe_share *share = container_of(ask, struct describe_share, head.ask);
    struct coordinator_share *head = &share->head;
    if (table == NULL || !consumer_table_leads(table)) {
        head->error = WIRE_ERROR_NOT_COORDINATOR;
    } else if (!consumer_group_describe(table, head->group_id, &ask->arena, &share->view)) {
        head->error = WIRE_ERROR_UNKNOWN_SERVER_ERROR;
    } else if (share->view.is_modern) { /* clients then send ConsumerGroupDescribe */
        share->view = (struct consumer_group_view){.state = DEAD, .is_modern = true};
    }
    coordinator_ask_return(ask);
}

/* ---- The request ---- */

void api_describe_groups(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct describe_groups_request body;
    struct describe_work *work = arena_allocate(&request->arena, sizeof *work);
    if (work == NULL || !describe_groups_request_decode(&body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    if (!coordinator_fan_make(&work->fan, request, body.groups_count,
                              sizeof(struct describe_share))) {
        return;
    }
    for (int32_t i = 0; i < body.groups_count; i++) {
        coordinator_fan_share(&work->fan, (uint32_t)i)->group_id = body.groups[i];
    }
    work->wants_operations = body.include_authorized_operations;
    work->fan.perform = describe_groups_perform;
    work->fan.encode = describe_groups_encode;
    coordinator_fan_send(&work->fan);
}
