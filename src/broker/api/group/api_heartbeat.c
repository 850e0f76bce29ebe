/* SPDX-License-Identifier: Apache-2.0
 *
 * api_heartbeat.c -- Heartbeat: keeps a member's session alive, and tells it when to join again.
 *
 * Locality: the shard of the request; perform on the coordinator's.
 */
#include "broker/api/api.h"
#include "broker/api/group/group_request.h"
#include "consumer/classic/classic.h"
#include "wire/heartbeat.h"

static void perform(struct coordinator_item *item, void *table)
{
    const struct heartbeat_request *body = container_of(item, struct coordinator_call, item)->body;
    group_member_done(item, consumer_heartbeat(table, body->group_id, body->member_id,
                                               body->group_instance_id, body->generation_id));
}

/* While the metadata is loading, the member gets no error and sends again soon. */
static void respond(struct coordinator_call *call)
{
    enum wire_error error = call->item.head.error;
    const struct heartbeat_response response = {
        .error_code = (int16_t)(error == WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS ? 0 : error)};
    heartbeat_respond(call->request, &response);
}

void api_heartbeat(struct request *request, struct heartbeat_request *body)
{
    static const struct coordinator_operation operation = {GROUP_OPERATION, .perform = perform};
    struct coordinator_call *call = coordinator_call_new(request, body, sizeof *call);
    if (call != NULL) {
        group_member_send(call, &operation, body->group_id, respond);
    }
}
