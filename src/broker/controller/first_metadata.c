/* SPDX-License-Identifier: Apache-2.0
 *
 * first_metadata.c -- see first_metadata.h.
 */
#include "broker/controller/first_metadata.h"

#include "broker/connection/listener_address.h"
#include "broker/connection/request.h"
#include "broker/controller/advertised_controller.h"
#include "broker/route/delayed_operation.h"
#include "broker/state/broker_shard.h"

#define WAIT_NS 10000000000ull

struct first_metadata_wait {
    struct delayed_operation condition;
    struct request *request;
    void *body;
    void (*serve)(struct request *request, void *body);
};

/* After a start with a new listener, the metadata lacks this listener until the broker registers.
 */
static bool knows_listener(const struct request *request)
{
    const struct cluster_broker *broker = NULL;
    struct listener_address address;
    size_t position = 0;
    while ((broker = cluster_broker_next(request->shard->metadata, &position)) != NULL) {
        if (listener_address_find(request, broker, &address)) {
            return true;
        }
    }
    return false;
}

static bool knows_cluster(const struct request *request)
{
    return advertised_controller(request->shard) >= 0 && knows_listener(request);
}

static bool is_over(struct delayed_operation *condition)
{
    return knows_cluster(container_of(condition, struct first_metadata_wait, condition)->request);
}

static void waited(struct delayed_operation *condition, bool in_time)
{
    struct first_metadata_wait *wait =
        container_of(condition, struct first_metadata_wait, condition);
    if (in_time) {
        wait->serve(wait->request, wait->body);
    } else {
        request_drop(wait->request, "this broker is not part of a running cluster yet");
    }
}

void first_metadata_await(struct request *request, void *body,
                          void (*serve)(struct request *request, void *body))
{
    struct broker_shard *shard = request->shard;
    if (knows_cluster(request)) {
        serve(request, body);
        return;
    }
    struct first_metadata_wait *wait = request_allocate(request, 1, sizeof *wait);
    if (wait == NULL) {
        return;
    }
    wait->request = request;
    wait->body = body;
    wait->serve = serve;
    wait->condition.holds = is_over;
    wait->condition.done = waited;
    delayed_operation_start(shard, &wait->condition, io_now_ns(shard->loop) + WAIT_NS);
}
