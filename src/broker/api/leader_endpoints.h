/* SPDX-License-Identifier: Apache-2.0
 *
 * leader_endpoints.h -- lists the leaders in a response with their addresses (KIP-951).  A client
 * that asked the wrong broker can go to the right one without a Metadata request.
 *
 * Locality: the shard of the request.
 */
#ifndef BROKER_API_LEADER_ENDPOINTS_H
#define BROKER_API_LEADER_ENDPOINTS_H

#include "base/arena.h"
#include "broker/route/scatter.h"
#include "broker/route/topic_place.h"

#include <stdint.h>

/* With more leaders in one response, the client has to ask for metadata. */
#define LEADER_ENDPOINTS_MAX 32

struct leader_endpoint {
    int32_t id;
    struct wire_string host; /* borrowed from the metadata or the request */
    int32_t port;
    struct wire_string rack;
};

struct leader_endpoints {
    struct arena *arena;
    struct leader_endpoint *nodes; /* space for LEADER_ENDPOINTS_MAX, or NULL */
    uint32_t count;
};

/* Allocates nothing before the first leader is added. */
void leader_endpoints_init(struct leader_endpoints *endpoints, struct arena *arena);
/* Returns the leader that the item names, or the one that this shard knows, and adds its address if
 * that is known. */
struct topic_place_leader leader_endpoints_add(struct leader_endpoints *endpoints,
                                               const struct request *request,
                                               const struct scatter_item *item);

/* Returns true when the broker has the listener by which the request came. */
bool leader_endpoints_reach(const struct request *request, uint32_t broker_id);
/* Returns the broker to name as controller.  If the client cannot reach the controller leader, that
 * is this broker, which forwards. */
int32_t leader_endpoints_controller(const struct request *request);

#endif
