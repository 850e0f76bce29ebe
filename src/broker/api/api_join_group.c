/* SPDX-License-Identifier: Apache-2.0
 *
 * api_join_group.c -- JoinGroup: responds when the member's generation begins.
 *
 * Locality: the shard of the request; join_group_perform and joined on the coordinator's.
 */
#include "broker/api/api.h"
#include "broker/api/member_host.h"
#include "broker/coordinator/coordinator_ask.h"
#include "broker/coordinator/offsets_topic.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "io/stream.h"
#include "wire/join_group.h"

#define MEMBER_ID_FIRST_MIN_VERSION 4 /* KIP-394 */
#define NULLABLE_PROTOCOL_MIN_VERSION 7
#define SKIP_ASSIGNMENT_MIN_VERSION 9 /* KIP-814 */

struct join_work {
    struct coordinator_ask ask;
    struct request *request;
    struct consumer_join join;
    char client_host[IO_ADDRESS_TEXT_SIZE];
};

/* ---- The answer ---- */

static void join_group_respond(struct request *request, const struct consumer_join *join)
{
    struct join_group_response response;
    join_group_response_init(&response);
    response.error_code = (int16_t)join->error;
    response.generation_id = join->generation;
    response.protocol_type = join->answer_protocol_type;
    response.protocol_name = join->answer_protocol;
    if (response.protocol_name.length < 0 && request->version < NULLABLE_PROTOCOL_MIN_VERSION) {
        response.protocol_name = topic_place_string("");
    }
    response.leader = join->leader;
    response.skip_assignment = join->skip_assignment;
    response.member_id = join->answer_member_id;
    response.members = arena_allocate_array(&request->arena, (size_t)join->member_count,
                                            sizeof(*response.members));
    if (response.members == NULL) {
        request_drop(request, "the response needs more memory than it may have");
        return;
    }
    for (int32_t i = 0; i < join->member_count; i++) {
        struct join_group_response_join_group_response_member *member =
            &response.members[response.members_count++];
        join_group_response_join_group_response_member_init(member);
        member->member_id = join->members[i].id;
        member->group_instance_id = join->members[i].instance_id;
        member->metadata = join->members[i].metadata;
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    join_group_response_encode(&response, request->version, &writer);
    request_respond(request, &writer);
}

static void join_group_answered(struct coordinator_ask *ask)
{
    struct join_work *work = container_of(ask, struct join_work, ask);
    struct request *request = work->request;
    struct coordinator_ask answer = work->ask; /* the request frees the memory of work */
    request->arena.limit_bytes +=
        (size_t)work->join.member_count *
        (sizeof(struct join_group_response_join_group_response_member) + 16);
    join_group_respond(request, &work->join);
    coordinator_ask_free(&answer);
}

/* ---- On the coordinator's shard ---- */

static void joined(struct consumer_join *join)
{
    coordinator_ask_return_to_member(join->context, &join->error);
}

static void join_group_perform(struct coordinator_ask *ask, struct consumer_table *table)
{
    struct join_work *work = container_of(ask, struct join_work, ask);
    work->join.arena = &ask->arena;
    work->join.done = joined;
    work->join.context = ask;
    if (table != NULL) {
        consumer_join(table, &work->join);
    } else {
        work->join.error = WIRE_ERROR_NOT_COORDINATOR;
        coordinator_ask_return(ask);
    }
}

/* ---- The request ---- */

static bool take_protocols(struct join_work *work, const struct join_group_request *body)
{
    struct request *request = work->request;
    struct consumer_protocol *protocols =
        arena_allocate_array(&request->arena, (size_t)body->protocols_count, sizeof(protocols[0]));
    if (protocols == NULL) {
        return false;
    }
    for (int32_t i = 0; i < body->protocols_count; i++) {
        protocols[i] =
            (struct consumer_protocol){body->protocols[i].name, body->protocols[i].metadata};
    }
    work->join.protocols = protocols;
    work->join.protocol_count = body->protocols_count;
    return true;
}

static void join_group_fill(struct join_work *work, const struct join_group_request *body)
{
    struct request *request = work->request;
    struct consumer_join *join = &work->join;
    join->group_id = body->group_id;
    join->member_id = body->member_id;
    join->instance_id = body->group_instance_id;
    join->client_id = request->client_id.length >= 0 ? request->client_id : topic_place_string("");
    join->client_host = member_host(request->client, work->client_host);
    join->protocol_type = body->protocol_type;
    join->session_timeout_ms = body->session_timeout_ms;
    join->rebalance_timeout_ms =
        body->rebalance_timeout_ms >= 0 ? body->rebalance_timeout_ms : body->session_timeout_ms;
    join->requires_member_id = request->version >= MEMBER_ID_FIRST_MIN_VERSION;
    join->can_skip_assignment = request->version >= SKIP_ASSIGNMENT_MIN_VERSION;
    join->generation = -1;
    join->leader = topic_place_string("");
    join->answer_member_id = body->member_id;
    join->answer_protocol = topic_place_string(NULL);
    join->answer_protocol_type = topic_place_string(NULL);
}

void api_join_group(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct join_group_request body;
    if (!join_group_request_decode(&body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    struct join_work *work = arena_allocate(&request->arena, sizeof *work);
    if (work == NULL) {
        request_drop(request, "the request needs too much memory");
        return;
    }
    work->request = request;
    if (!take_protocols(work, &body)) {
        request_drop(request, "more protocols than a request may name");
        return;
    }
    join_group_fill(work, &body);
    coordinator_ask_init(&work->ask, request->shard, NULL, join_group_perform, join_group_answered);
    uint64_t group = offsets_topic_member_group(request, body.group_id, &work->join.error);
    if (group == 0) {
        join_group_respond(request, &work->join);
        return;
    }
    coordinator_ask_send(&work->ask, group);
}
