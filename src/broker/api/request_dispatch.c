/* SPDX-License-Identifier: Apache-2.0
 *
 * request_dispatch.c -- see request_dispatch.h.
 */
#include "broker/api/request_dispatch.h"

#include "broker/access/access.h"
#include "broker/connection/peer_shard.h"
#include "broker/connection/request.h"
#include "broker/controller/controller.h"
#include "broker/controller/forward.h"
#include "broker/partition/upkeep.h"
#include "broker/state/broker_shard.h"

#define FORWARD_TIMEOUT_MS 30000
#define ACL_WAIT_NS 10000000000ull

static void forwarded(struct request *request, struct wire_writer *response, const char *reason)
{
    if (response == NULL) {
        request_drop(request, reason);
        return;
    }
    request_respond(request, response);
}

static void route(struct request *request)
{
    struct broker_shard *shard = request->shard;
    if (request->configuration->class != REQUEST_ON_CONTROLLER ||
        controller_takes_requests(shard)) {
        request_run(request);
        return;
    }
    forward_request(request, FORWARD_TIMEOUT_MS, forwarded);
}

/* ---- Waiting for the ACLs after a start ---- */

/* Lives in the request's arena. */
struct acl_wait {
    struct upkeep_condition condition;
    struct request *request;
};

static bool acls_are_loaded(struct upkeep_condition *condition)
{
    return container_of(condition, struct acl_wait, condition)->request->shard->metadata_is_loaded;
}

static void waited_for_acls(struct upkeep_condition *condition, bool in_time)
{
    struct request *request = container_of(condition, struct acl_wait, condition)->request;
    request->shard->upkeep->acl_waits--;
    if (in_time && !request->connection_is_gone) {
        route(request);
    } else {
        request_drop(request, "this broker has not loaded the cluster's ACLs yet");
    }
}

/* Old ACLs could allow a revoked right, and clients take a wrong denial as final.  A request also
 * waits behind earlier ones that still do, so that a producer's batches keep their order. */
static bool must_wait_for_acls(const struct request *request)
{
    const struct broker_shard *shard = request->shard;
    return (!shard->metadata_is_loaded || shard->upkeep->acl_waits > 0) &&
           access_depends_on_acls(request);
}

void request_dispatch(struct request *request)
{
    struct broker_shard *shard = request->shard;
    int16_t type = request->configuration->type;
    bool runs_on_any_shard = type == RAFT_FRAME_TYPE || type == TELL_TRANSACTIONS_TYPE;
    if (request->peer_broker_id != 0 && !runs_on_any_shard && broker_shard_id(shard) != 0) {
        peer_shard_relay(request);
        return;
    }
    if (!must_wait_for_acls(request)) {
        route(request);
        return;
    }
    struct acl_wait *wait = arena_allocate(&request->arena, sizeof *wait);
    if (wait == NULL) {
        request_drop(request, "the request needs too much memory");
        return;
    }
    wait->request = request;
    wait->condition.holds = acls_are_loaded;
    wait->condition.done = waited_for_acls;
    shard->upkeep->acl_waits++;
    upkeep_wait(shard->upkeep, &wait->condition, io_now_ns(shard->loop) + ACL_WAIT_NS);
}
