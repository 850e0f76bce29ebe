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
#include "broker/route/delayed_operation.h"
#include "broker/state/broker_shard.h"

#define FORWARD_TIMEOUT_MS 30000
#define ACL_WAIT_NS 10000000000ull /* longer than the wait of a starting broker */
#define FEATURES_MIN_VERSION 3     /* of ApiVersions */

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

/* ---- Waiting after a start ---- */

/* Lives in the request's arena. */
struct held_request {
    struct delayed_operation condition;
    struct request *request;
};

/* The admin port must tell at once what a starting broker waits for, so its requests pass. */
static bool needs_cluster(const struct request *request)
{
    bool is_constant = request->configuration->type == API_VERSIONS_TYPE &&
                       request->version < FEATURES_MIN_VERSION;
    return request->came_by_listener && !is_constant;
}

/* Old ACLs could allow a revoked permission, and clients take a wrong denial as final. */
static bool is_too_early(const struct request *request)
{
    const struct broker_shard *shard = request->shard;
    return (shard->is_starting && needs_cluster(request)) ||
           (!shard->metadata_is_loaded && access_depends_on_acls(request));
}

/* A request also waits behind earlier ones that still do, so that a producer's batches keep their
 * order. */
static bool must_wait(const struct request *request)
{
    return is_too_early(request) || (request->shard->held_requests > 0 &&
                                     (needs_cluster(request) || access_depends_on_acls(request)));
}

static bool may_begin(struct delayed_operation *condition)
{
    return !is_too_early(container_of(condition, struct held_request, condition)->request);
}

static void waited(struct delayed_operation *condition, bool in_time)
{
    struct request *request = container_of(condition, struct held_request, condition)->request;
    request->shard->held_requests--;
    if (in_time && !request->connection_is_gone) {
        route(request);
    } else {
        request_drop(request, "this broker has not loaded the cluster's ACLs yet");
    }
}

void request_dispatch(struct request *request)
{
    struct broker_shard *shard = request->shard;
    int16_t type = request->configuration->type;
    bool runs_on_any_shard = type == RAFT_FRAME_TYPE || type == TELL_TRANSACTIONS_TYPE ||
                             type == APPEND_BATCH_TYPE || type == TELL_SHARES_TYPE ||
                             type == TELL_BACKUP_TYPE;
    if (request->peer_broker_id != 0 && !runs_on_any_shard && broker_shard_id(shard) != 0) {
        peer_shard_relay(request);
        return;
    }
    if (!must_wait(request)) {
        route(request);
        return;
    }
    struct held_request *wait = request_allocate(request, 1, sizeof *wait);
    if (wait == NULL) {
        return;
    }
    wait->request = request;
    wait->condition.holds = may_begin;
    wait->condition.done = waited;
    shard->held_requests++;
    delayed_operation_start(shard, &wait->condition, io_now_ns(shard->loop) + ACL_WAIT_NS);
}
