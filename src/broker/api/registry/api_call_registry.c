/* SPDX-License-Identifier: Apache-2.0
 *
 * api_call_registry.c -- CallRegistry (1042): serves a call as the leader of _schemas, or passes a
 * call of this broker's HTTP threads on to that leader.
 *
 * Locality: shard 0.
 */
#include "broker/api/api.h"
#include "broker/coordinator/registry_coordinator.h"
#include "broker/remote/registry_call.h"

static void pass_back(void *request, const struct call_registry_response *response)
{
    call_registry_respond(request, response);
}

static void respond(struct coordinator_call *call)
{
    struct buf *response = container_of(call, struct registry_item, call)->response;
    enum wire_error error = call->item.head.error;
    if (error == WIRE_ERROR_NONE) {
        request_respond(call->request, &(struct wire_writer){.buf = response});
        return;
    }
    buf_release(response);
    error = error == WIRE_ERROR_REQUEST_TIMED_OUT ? error : WIRE_ERROR_COORDINATOR_NOT_AVAILABLE;
    call_registry_respond(call->request,
                          &(struct call_registry_response){.error_code = (int16_t)error});
}

void api_call_registry(struct request *request, struct call_registry_request *body)
{
    if (!body->is_for_leader) {
        registry_call(request->shard, body, pass_back, request);
        return;
    }
    struct coordinator_call *call =
        coordinator_call_new(request, body, sizeof(struct registry_item));
    if (call != NULL) {
        coordinator_call_send(call, &registry_operation, wire_string_from(""), respond);
    }
}
