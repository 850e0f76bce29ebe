/* SPDX-License-Identifier: Apache-2.0
 *
 * relay.h -- runs a request on a named broker, this one or another, for the admin port and
 * the schema registry.
 *
 * The request travels inside a Forward, with its sender.  api_forward.c lists the types that
 * another broker accepts.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_CONTROLLER_RELAY_H
#define BROKER_CONTROLLER_RELAY_H

#include "broker/connection/client.h"
#include "wire/writer.h"

struct broker_shard;
struct forward_request;
struct relay;

enum relay_outcome {
    RELAY_SILENT, /* no response; the broker may have run the request */
    RELAY_RESPONDED,
    RELAY_DOWN,    /* the request was not sent */
    RELAY_TOO_OLD, /* the broker's release takes no such request from another broker */
    RELAY_NEEDS_LOGIN,
};

/* The caller keeps the struct and all that it points to until done. */
struct relayed {
    uint32_t broker_id;
    int16_t type;
    int16_t version;
    struct buf *body;
    const struct client *client;
    /* Called once, perhaps before relay_run() returns.  response: as for nested_request.h, and NULL
     * unless the outcome is RELAY_RESPONDED. */
    void (*done)(struct relayed *relayed, enum relay_outcome outcome, struct wire_writer *response);
    struct relay *relay; /* private */
};

struct relay *relay_new(struct broker_shard *shard);
/* Closes the connections.  After the last request has ended, perhaps within this call, the relay
 * frees itself and calls stopped. */
void relay_stop(struct relay *relay, void (*stopped)(void *context), void *context);

void relay_run(struct relay *relay, struct relayed *relayed);

/* Writes the sender into a Forward, which then points into client. */
void relay_describe_client(struct forward_request *request, const struct client *client);

#endif
