/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_call.h -- runs a request on a broker of the cluster, and returns its response.
 *
 * The broker may be this one, whose handler then runs without a connection.  All calls to another
 * broker share one connection (call_pool.h), on which the responses come in any order.  So a
 * CreateTopics that waits for a slow disk does not hold up an AllocateProducerIds behind it.
 *
 * The request's schema says how it travels (src/wire/schemas/README.md).  A request for the
 * controller leader, or a `relayed` one, goes inside a Forward, which names its sender.  Any other
 * request between brokers, such as StartPartitionRaftGroup, goes as it is.
 *
 * A call is never repeated.  controller/forward.h finds the controller leader, and repeats calls
 * that it has not run.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_CALL_PEER_CALL_H
#define BROKER_CALL_PEER_CALL_H

#include "base/buf.h"
#include "base/list.h"
#include "broker/connection/client.h"
#include "broker/state/shard_service.h"
#include "io/loop.h"
#include "wire/cursor.h"
#include "wire/error.h"
#include "wire/writer.h"

struct call_connection;
struct forward_response;
struct peer_origin;

/* The end of a call.  All that it points to is borrowed until done returns.  The error is one of:
 *
 *   NONE                        the handler has responded
 *   BROKER_NOT_AVAILABLE        the request was not sent
 *   UNSUPPORTED_VERSION         the broker's build does not serve it
 *   NOT_CONTROLLER              it is for the controller leader, and the broker does not lead
 *   SASL_AUTHENTICATION_FAILED  the broker demands a login, and the sender is anonymous
 *   INVALID_REQUEST             the handler has dropped it as malformed or beyond a limit
 *   REQUEST_TIMED_OUT           the deadline has passed; the broker may have run it
 *   NETWORK_EXCEPTION           the connection has closed; the broker may have run it */
struct peer_call_result {
    enum wire_error error;
    const char *reason;       /* with an error: its cause; with INVALID_REQUEST a literal */
    struct wire_writer *body; /* with NONE: the response, as in nested_request.h */
    const struct forward_response *envelope; /* with NOT_CONTROLLER: names the leader */
    const struct peer_origin *origin;        /* with NONE from another broker: its cluster */
};

/* The caller keeps the struct and all that it points to until done. */
struct peer_call {
    uint32_t broker_id;
    int16_t type;
    int16_t version;
    struct buf_slice body;
    const struct client *client;  /* the sender, for ACLs and quotas; NULL: this broker */
    struct wire_string client_id; /* from the header of the client's request */
    uint64_t deadline_ns;         /* for another broker; 0: in 20 seconds */
    const char *host; /* with port: the broker's address, in case this broker knows none */
    uint16_t port;
    bool is_forwarded; /* by forward.h; otherwise this broker forwards a metadata write first */
    /* This broker does not know its cluster yet, and may call a broker of any cluster with its name
     * (peer/peer_origin.h).  No other call may use such a connection. */
    bool asks_for_founders;
    /* Called once, perhaps before peer_call_start() returns. */
    void (*done)(struct peer_call *call, const struct peer_call_result *result);

    /* Private: */
    struct broker_shard *shard;
    struct call_connection *connection; /* NULL: the call runs on this broker */
    struct list_node node;
    struct io_timer timer;
    struct buf *frame; /* NULL: the call was sent */
    int16_t frame_type;
    int32_t correlation_id;
    uint64_t started_ns;
};

/* The close fails all calls to other brokers, and every later call. */
extern const struct shard_service peer_call_service;

void peer_call_start(struct broker_shard *shard, struct peer_call *call);
/* Gives a running call to another broker an earlier deadline.  A call that has not left yet is not
 * sent any more.  done is called in a later turn. */
void peer_call_hurry(struct peer_call *call, uint64_t deadline_ns);

/* Returns false when the broker has certainly not run the request. */
static inline bool peer_call_may_have_run(enum wire_error error)
{
    return error == WIRE_ERROR_NONE || error == WIRE_ERROR_INVALID_REQUEST ||
           error == WIRE_ERROR_REQUEST_TIMED_OUT || error == WIRE_ERROR_NETWORK_EXCEPTION;
}

#endif
