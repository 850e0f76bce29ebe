/* SPDX-License-Identifier: Apache-2.0
 *
 * api_leave_group.c -- LeaveGroup: removes members that leave, or that an administrator takes out.
 *
 * Locality: the shard of the request; leave_group_perform on the coordinator's.
 */
#include "broker/api/api.h"
#include "broker/coordinator/coordinator_ask.h"
#include "broker/coordinator/offsets_topic.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/leave_group.h"

#define MEMBERS_MIN_VERSION 3

struct leave_work {
    struct coordinator_ask ask;
    struct request *request;
    struct leave_group_request body;
    enum wire_error error; /* of the whole request; before version 3, of its single member */
    enum wire_error *errors;
};

static void leave_group_respond(struct leave_work *work)
{
    struct request *request = work->request;
    struct leave_group_response response;
    leave_group_response_init(&response);
    if (work->error == WIRE_ERROR_NONE) {
        request->arena.limit_bytes +=
            (size_t)work->body.members_count * (sizeof(*response.members) + 16);
        if (!leave_group_response_init_for(&response, &work->body, &request->arena)) {
            request_drop(request, "the response needs more memory than a request may have");
            return;
        }
    }
    response.error_code = (int16_t)work->error;
    for (int32_t i = 0; i < response.members_count; i++) {
        response.members[i].error_code = (int16_t)work->errors[i];
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 64);
    leave_group_response_encode(&response, request->version, &writer);
    request_respond(request, &writer);
}

static void leave_group_answered(struct coordinator_ask *ask)
{
    coordinator_ask_free(ask);
    leave_group_respond(container_of(ask, struct leave_work, ask));
}

static void leave_group_perform(struct coordinator_ask *ask, struct consumer_table *table)
{
    struct leave_work *work = container_of(ask, struct leave_work, ask);
    const struct leave_group_request *body = &work->body;
    const struct wire_string dynamic = {NULL, -1};
    work->error =
        table != NULL ? consumer_group_check(table, body->group_id) : WIRE_ERROR_NOT_COORDINATOR;
    if (work->error == WIRE_ERROR_NONE && work->request->version < MEMBERS_MIN_VERSION) {
        work->error = consumer_leave(table, body->group_id, body->member_id, dynamic);
    } else if (work->error == WIRE_ERROR_NONE) {
        for (int32_t i = 0; i < body->members_count; i++) {
            work->errors[i] = consumer_leave(table, body->group_id, body->members[i].member_id,
                                             body->members[i].group_instance_id);
        }
    }
    coordinator_ask_return(ask);
}

void api_leave_group(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct leave_work *work = arena_allocate(&request->arena, sizeof *work);
    if (work == NULL) {
        request_drop(request, "the request needs too much memory");
        return;
    }
    if (!leave_group_request_decode(&work->body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    work->request = request;
    work->errors = arena_allocate_array(&request->arena, (size_t)work->body.members_count,
                                        sizeof(work->errors[0]));
    if (work->errors == NULL) {
        request_drop(request, "more members than a request may name");
        return;
    }
    coordinator_ask_init(&work->ask, request->shard, NULL, leave_group_perform,
                         leave_group_answered);
    uint64_t group = offsets_topic_member_group(request, work->body.group_id, &work->error);
    if (group == 0) {
        leave_group_respond(work);
        return;
    }
    coordinator_ask_send(&work->ask, group);
}
