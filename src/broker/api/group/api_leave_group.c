/* SPDX-License-Identifier: Apache-2.0
 *
 * api_leave_group.c -- LeaveGroup: removes members that leave, or that an administrator takes out.
 *
 * Locality: the shard of the request; perform on the coordinator's.
 */
#include "broker/api/api.h"
#include "broker/api/group/group_request.h"
#include "wire/leave_group.h"

/* Before this version the error of the request is that of its single member. */
#define MEMBERS_MIN_VERSION 3

struct leave_work {
    struct coordinator_call call; /* first */
    struct leave_group_response response;
};

static void respond(struct coordinator_call *call)
{
    struct leave_group_response *response = &container_of(call, struct leave_work, call)->response;
    response->error_code = (int16_t)call->item.head.error;
    if (response->error_code != WIRE_ERROR_NONE) {
        response->members_count = 0;
    }
    leave_group_respond(call->request, response);
}

static void perform(struct coordinator_item *item, void *table)
{
    struct leave_work *work = container_of(item, struct leave_work, call.item);
    const struct leave_group_request *body = work->call.body;
    enum wire_error error = consumer_group_check(table, body->group_id);
    if (error == WIRE_ERROR_NONE && work->call.request->version < MEMBERS_MIN_VERSION) {
        error = consumer_leave(table, body->group_id, body->member_id, wire_string_from(NULL));
    }
    for (int32_t i = 0; error == WIRE_ERROR_NONE && i < body->members_count; i++) {
        work->response.members[i].error_code = (int16_t)consumer_leave(
            table, body->group_id, body->members[i].member_id, body->members[i].group_instance_id);
    }
    coordinator_item_done(item, error);
}

void api_leave_group(struct request *request, struct leave_group_request *body)
{
    static const struct coordinator_operation operation = {GROUP_OPERATION, .perform = perform};
    struct leave_work *work = coordinator_call_new(request, body, sizeof *work);
    if (work == NULL) {
        return;
    }
    if (leave_group_response_init_for(&work->response, body, &request->arena)) {
        group_member_send(&work->call, &operation, body->group_id, respond);
    } else {
        request_drop_over_budget(request);
    }
}
