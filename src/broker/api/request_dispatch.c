/* SPDX-License-Identifier: Apache-2.0
 *
 * request_dispatch.c -- see request_dispatch.h.
 */
#include "broker/api/request_dispatch.h"

#include "broker/connection/request.h"
#include "broker/controller/controller.h"
#include "broker/controller/forward.h"
#include "broker/state/broker_shard.h"

#define FORWARD_TIMEOUT_MS 30000

static void forwarded(struct request *request, struct wire_writer *response)
{
    if (response == NULL) {
        request_drop(request, "the controller leader did not respond");
        return;
    }
    request_respond(request, response);
}

void request_dispatch(struct request *request)
{
    struct broker_shard *shard = request->shard;
    bool is_here = shard->controller != NULL && controller_is_leader(shard);
    if (request->configuration->class != REQUEST_ON_CONTROLLER || is_here) {
        request->configuration->handler(request);
        return;
    }
    forward_request(request, FORWARD_TIMEOUT_MS, forwarded);
}
