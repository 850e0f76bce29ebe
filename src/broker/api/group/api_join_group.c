/* SPDX-License-Identifier: Apache-2.0
 *
 * api_join_group.c -- JoinGroup: responds when the member's generation begins.
 *
 * Locality: the shard of the request; perform and joined on the coordinator's.
 */
#include "broker/api/api.h"
#include "broker/api/group/group_request.h"
#include "consumer/classic/classic.h"
#include "wire/join_group.h"

#define MEMBER_ID_FIRST_MIN_VERSION 4 /* KIP-394 */
#define NULLABLE_PROTOCOL_MIN_VERSION 7
#define SKIP_ASSIGNMENT_MIN_VERSION 9 /* KIP-814 */

struct join_work {
    struct coordinator_call call; /* first */
    struct consumer_join join;
    char client_host[IO_ADDRESS_TEXT_SIZE];
};

static void respond(struct coordinator_call *call)
{
    struct request *request = call->request;
    const struct consumer_join *join = &container_of(call, struct join_work, call)->join;
    struct join_group_response response = {
        .error_code = (int16_t)call->item.head.error,
        .generation_id = join->generation,
        .protocol_type = join->response_protocol_type,
        .protocol_name = request->version >= NULLABLE_PROTOCOL_MIN_VERSION
                             ? join->response_protocol
                             : wire_string_or_empty(join->response_protocol),
        .leader = join->leader,
        .skip_assignment = join->skip_assignment,
        .member_id = join->response_member_id,
        .members_count = join->member_count,
    };
    response.members =
        request_allocate(request, (size_t)join->member_count, sizeof *response.members);
    if (response.members == NULL) {
        return;
    }
    for (int32_t i = 0; i < join->member_count; i++) {
        response.members[i].member_id = join->members[i].id;
        response.members[i].group_instance_id = join->members[i].instance_id;
        response.members[i].metadata = join->members[i].metadata;
    }
    join_group_respond(request, &response);
}

static void joined(struct consumer_join *join)
{
    group_member_done(join->context, join->error);
}

static void perform(struct coordinator_item *item, void *table)
{
    struct consumer_join *join = &container_of(item, struct join_work, call.item)->join;
    join->arena = coordinator_item_arena(item);
    consumer_join(table, join);
}

void api_join_group(struct request *request, struct join_group_request *body)
{
    static const struct coordinator_operation operation = {GROUP_OPERATION, .perform = perform};
    struct consumer_protocol *protocols =
        request_allocate(request, (size_t)body->protocols_count, sizeof *protocols);
    struct join_work *work =
        protocols != NULL ? coordinator_call_new(request, body, sizeof *work) : NULL;
    if (work == NULL) {
        return;
    }
    for (int32_t i = 0; i < body->protocols_count; i++) {
        protocols[i] =
            (struct consumer_protocol){body->protocols[i].name, body->protocols[i].metadata};
    }
    work->join = (struct consumer_join){
        .group_id = body->group_id,
        .member_id = body->member_id,
        .instance_id = body->group_instance_id,
        .client_id = wire_string_or_empty(request->client_id),
        .client_host = group_member_host(request, work->client_host),
        .protocol_type = body->protocol_type,
        .protocols = protocols,
        .protocol_count = body->protocols_count,
        .session_timeout_ms = body->session_timeout_ms,
        .rebalance_timeout_ms =
            body->rebalance_timeout_ms >= 0 ? body->rebalance_timeout_ms : body->session_timeout_ms,
        .requires_member_id = request->version >= MEMBER_ID_FIRST_MIN_VERSION,
        .can_skip_assignment = request->version >= SKIP_ASSIGNMENT_MIN_VERSION,
        .done = joined,
        .context = &work->call.item,
        .generation = -1,
        .leader = wire_string_from(""),
        .response_member_id = body->member_id,
        .response_protocol = wire_string_from(NULL),
        .response_protocol_type = wire_string_from(NULL),
    };
    group_member_send(&work->call, &operation, body->group_id, respond);
}
