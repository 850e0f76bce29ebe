/* SPDX-License-Identifier: Apache-2.0
 *
 * api_consumer_group_describe.c -- ConsumerGroupDescribe (KIP-848): the members of groups, with
 * their present and their target assignments.
 *
 * Locality: the shard of the request; group_describe_perform and _confirmed on the coordinator's.
 */
#include "base/map.h"
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/coordinator_fan.h"
#include "broker/coordinator/group_host.h"
#include "broker/route/topic_place.h"
#include "consumer/modern.h"
#include "wire/consumer_group_describe.h"

enum { MEMBER_TYPE_CLASSIC = 0, MEMBER_TYPE_CONSUMER = 1 };

typedef struct consumer_group_describe_response_described_group described_group;
typedef struct consumer_group_describe_response_member described_member;
typedef struct consumer_group_describe_response_topic_partitions described_topic;

struct group_share {
    struct coordinator_share head; /* first */
    struct modern_group_view view;
};

struct group_describe_work {
    struct coordinator_fan fan; /* of struct group_share */
    bool wants_operations;
};

/* ---- The response; functions that answer return false when the arena is exhausted ---- */

static bool may_see(const struct request *request, const struct modern_assignment *assignment)
{
    for (int32_t i = 0; i < assignment->topic_count; i++) {
        if (access_check(request, ACCESS_TOPIC, assignment->topics[i].topic) != WIRE_ERROR_NONE) {
            return false;
        }
    }
    return true;
}

static void check_topics(const struct request *request, struct group_share *share)
{
    for (int32_t i = 0; share->head.error == WIRE_ERROR_NONE && i < share->view.member_count; i++) {
        const struct modern_member_view *member = &share->view.members[i];
        if (!may_see(request, &member->assignment) || !may_see(request, &member->target)) {
            share->head.error = WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED;
            share->view.error_message =
                "The group reads a topic that this client may not describe.";
        }
    }
}

static bool answer_assignment(struct arena *arena, const struct modern_assignment *assignment,
                              struct consumer_group_describe_response_assignment *answer)
{
    described_topic *topics =
        arena_allocate_array(arena, (size_t)assignment->topic_count, sizeof *topics);
    for (int32_t i = 0; topics != NULL && i < assignment->topic_count; i++) {
        const struct modern_topic_partitions *from = &assignment->topics[i];
        topics[i] =
            (described_topic){from->topic_id, from->topic, from->partitions, from->partition_count};
    }
    answer->topic_partitions = topics;
    answer->topic_partitions_count = assignment->topic_count;
    return topics != NULL;
}

static bool answer_member(struct arena *arena, const struct modern_member_view *member,
                          described_member *answer)
{
    *answer = (described_member){
        .member_id = member->id,
        .instance_id = member->instance_id,
        .rack_id = member->rack,
        .member_epoch = member->epoch,
        .client_id = member->client_id,
        .client_host = member->client_host,
        .subscribed_topic_names = member->topics,
        .subscribed_topic_names_count = member->topic_count,
        .subscribed_topic_regex = member->pattern,
        .member_type = member->is_classic ? MEMBER_TYPE_CLASSIC : MEMBER_TYPE_CONSUMER,
    };
    return answer_assignment(arena, &member->assignment, &answer->assignment) &&
           answer_assignment(arena, &member->target, &answer->target_assignment);
}

static bool answer_group(struct group_share *share, described_group *answer)
{
    const struct modern_group_view *view = &share->view;
    struct arena *arena = &share->head.ask.arena;
    consumer_group_describe_response_described_group_init(answer);
    answer->group_id = share->head.group_id;
    answer->error_code = (int16_t)share->head.error;
    answer->error_message = topic_place_string(view->error_message);
    if (share->head.error != WIRE_ERROR_NONE) {
        return true;
    }
    answer->group_state = wire_string_from(view->state);
    answer->group_epoch = view->epoch;
    answer->assignment_epoch = view->assignment_epoch;
    answer->assignor_name = wire_string_from(view->assignor);
    answer->members_count = view->member_count;
    answer->members =
        arena_allocate_array(arena, (size_t)view->member_count, sizeof *answer->members);
    bool fits = answer->members != NULL;
    for (int32_t i = 0; fits && i < view->member_count; i++) {
        fits = answer_member(arena, &view->members[i], &answer->members[i]);
    }
    return fits;
}

static bool group_describe_encode(struct coordinator_fan *fan, struct wire_writer *writer)
{
    const struct group_describe_work *work = container_of(fan, struct group_describe_work, fan);
    struct group_share *shares = fan->shares;
    struct request *request = fan->request;
    struct consumer_group_describe_response response;
    consumer_group_describe_response_init(&response);
    request->arena.limit_bytes += fan->count * sizeof *response.groups + 16;
    response.groups = arena_allocate_array(&request->arena, fan->count, sizeof *response.groups);
    if (response.groups == NULL) {
        return false;
    }
    for (uint32_t i = 0; i < fan->count; i++) {
        described_group *group = &response.groups[response.groups_count++];
        check_topics(request, &shares[i]);
        if (!answer_group(&shares[i], group)) {
            return false;
        }
        if (work->wants_operations && group->error_code == WIRE_ERROR_NONE) {
            group->authorized_operations = access_group_operations(request, group->group_id);
        }
    }
    consumer_group_describe_response_encode(&response, request->version, writer);
    return true;
}

/* ---- On the coordinator's shard ---- */

static void group_describe_confirmed(struct coordinator_ask *ask, struct consumer_table *table)
{
    struct group_share *share = container_of(ask, struct group_share, head.ask);
    share->head.error =
        table != NULL ? modern_describe(table, share->head.group_id, &ask->arena, &share->view)
                      : WIRE_ERROR_NOT_COORDINATOR;
    coordinator_ask_return(ask);
}

static void group_describe_perform(struct coordinator_ask *ask, struct consumer_table *table)
{
    (void)table;
    coordinator_ask_confirm(ask, group_describe_confirmed);
}

/* ---- The request ---- */

/* A small request could otherwise ask for any number of copies of a large group. */
static void drop_repetitions(struct consumer_group_describe_request *body)
{
    struct map seen;
    map_init(&seen);
    int32_t count = 0;
    for (int32_t i = 0; i < body->group_ids_count; i++) {
        struct wire_string id = body->group_ids[i];
        if (id.length == 0 || map_put_bytes(&seen, id.data, (size_t)id.length, body) == NULL) {
            body->group_ids[count++] = id;
        }
    }
    body->group_ids_count = count;
    map_free(&seen);
}

void api_consumer_group_describe(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct consumer_group_describe_request body;
    struct group_describe_work *work = arena_allocate(&request->arena, sizeof *work);
    if (work == NULL || !consumer_group_describe_request_decode(&body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    if (!request_names_fit(request, body.group_ids_count)) {
        return;
    }
    drop_repetitions(&body);
    if (!coordinator_fan_make(&work->fan, request, body.group_ids_count,
                              sizeof(struct group_share))) {
        return;
    }
    enum wire_error error = group_host_check_feature(request->shard);
    struct group_share *shares = work->fan.shares;
    for (int32_t i = 0; i < body.group_ids_count; i++) {
        shares[i].head.group_id = body.group_ids[i];
        shares[i].head.error = error;
        if (error == WIRE_ERROR_UNSUPPORTED_VERSION) {
            shares[i].view.error_message = GROUP_HOST_FEATURE_IS_OFF;
        } else if (body.group_ids[i].length == 0) {
            shares[i].head.error = WIRE_ERROR_INVALID_GROUP_ID;
        }
    }
    work->wants_operations = body.include_authorized_operations;
    work->fan.perform = group_describe_perform;
    work->fan.encode = group_describe_encode;
    coordinator_fan_send(&work->fan);
}
