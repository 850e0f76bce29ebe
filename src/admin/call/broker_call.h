/* SPDX-License-Identifier: Apache-2.0
 *
 * broker_call.h -- sends requests to brokers of the cluster, this one included, and waits for the
 * responses.  The ordinary handlers serve them, so ACLs and audit lines hold as for any client.
 *
 * Locality: any thread that may block.
 */
#ifndef ADMIN_CALL_BROKER_CALL_H
#define ADMIN_CALL_BROKER_CALL_H

#include "broker/broker.h"
#include "broker/call/peer_call.h"

struct broker_call {
    uint32_t broker_id;
    int16_t type;
    int16_t version;
    struct buf *body; /* a reference, which broker_calls_run() takes over */
    /* As in struct peer_call_result, but REQUEST_TIMED_OUT whenever the outcome is unknown. */
    enum wire_error error;
    struct buf *response; /* the body, or NULL with an error; the caller releases it */
};

/* Runs the calls side by side, and returns when all have ended or wait_ms is over.
 * client: the sender; NULL: this broker, for types between brokers. */
void broker_calls_run(struct broker *broker, const struct client *client, struct broker_call *calls,
                      size_t count, uint32_t wait_ms);

#endif
