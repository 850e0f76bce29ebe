/* SPDX-License-Identifier: Apache-2.0
 *
 * api_leave_group.c -- LeaveGroup: removes members that leave, or that an administrator takes out.
 * The response waits until the log has the departure.
 *
 * Locality: the shard of the request; perform on the coordinator's.
 */
#include "broker/api/api.h"
#include "broker/api/group/group_request.h"
#include "consumer/classic/classic.h"
#include "wire/leave_group.h"

/* Before this version the error of the request is that of its single member. */
#define MEMBERS_MIN_VERSION 3

struct leave_work {
    struct coordinator_call call; /* first */
    struct leave_group_response response;
    struct coordinator_write write;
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

static void written(struct coordinator_write *write, enum wire_error error)
{
    coordinator_item_done(&container_of(write, struct leave_work, write)->call.item, error);
}

static void perform(struct coordinator_item *item, void *table)
{
    struct leave_work *work = container_of(item, struct leave_work, call.item);
    const struct leave_group_request *body = work->call.body;
    enum wire_error error = consumer_group_check(table, body->group_id);
    bool has_left = false;
    if (error == WIRE_ERROR_NONE && work->call.request->version < MEMBERS_MIN_VERSION) {
        error = consumer_leave(table, body->group_id, body->member_id, wire_string_from(NULL));
        has_left = error == WIRE_ERROR_NONE;
    }
    for (int32_t i = 0; error == WIRE_ERROR_NONE && i < body->members_count; i++) {
        work->response.members[i].error_code = (int16_t)consumer_leave(
            table, body->group_id, body->members[i].member_id, body->members[i].group_instance_id);
        has_left = has_left || work->response.members[i].error_code == WIRE_ERROR_NONE;
    }
    if (has_left) {
        work->write.done = written;
        consumer_keep_departures(table, body->group_id, &work->write);
    } else {
        coordinator_item_done(item, error);
    }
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
