/* SPDX-License-Identifier: Apache-2.0
 *
 * call_pool.h -- the connections for calls (peer_call.h): one to each broker that was called
 * lately.
 *
 * These are not the links of peer/peer_link.h, so a large response never delays a Raft message.
 * Calls have negative correlation ids.  The called broker then responds to each as soon as it can
 * (connection/connection_response.c), and the id tells to which call a response belongs.
 *
 * Locality: shard 0.
 *
 * Private: other folders use peer_call.h.
 */
#ifndef BROKER_CALL_CALL_POOL_H
#define BROKER_CALL_CALL_POOL_H

#include "base/map.h"
#include "broker/call/peer_call.h"

/* Ends a call with the body of its response, which is borrowed. */
typedef void (*call_responded)(struct peer_call *call, struct wire_cursor *body,
                               const struct peer_origin *origin);

struct call_pool {
    struct list connections;
    struct map current; /* by broker id: the connection that takes new calls */
    call_responded responded;
    int32_t last_id;
    uint32_t running_here; /* calls to this broker, which need no connection */
};

struct call_pool *call_pool_new(call_responded responded);
/* Closes all connections, whose calls fail in a later turn. */
void call_pool_close(struct call_pool *pool);
void call_pool_free(struct call_pool *pool);

/* Returns the correlation id for the next frame. */
int32_t call_pool_next_id(struct call_pool *pool);
/* Sends the call's frame, which is taken over.  Ends the call with responded, or else with an error
 * for call->done. */
void call_pool_send(struct call_pool *pool, struct peer_call *call, struct buf *frame);

#endif
