/* SPDX-License-Identifier: Apache-2.0
 *
 * nested_request.h -- runs a request that came by no connection of its own: a broker forwarded it,
 * or this broker sends it to itself.  Its handler runs as for any other request.
 *
 * Locality: shard 0, or any shard for a request whose handler runs on any.
 */
#ifndef BROKER_CONNECTION_NESTED_REQUEST_H
#define BROKER_CONNECTION_NESTED_REQUEST_H

#include "broker/connection/request.h"

struct nested_request {
    const struct request_configuration *configuration;
    int16_t version;
    struct wire_string client_id; /* points into frame, or null */
    struct buf *frame;            /* nested_request_run() takes a reference */
    const uint8_t *body;          /* points into frame */
    size_t body_length;
    const struct client *client; /* the sender; copied */
    uint32_t peer_broker_id;     /* the broker that has passed the request on, or is its sender */
    bool is_dispatched; /* waits for the ACLs and is forwarded, like a request on a connection */
    /* Called once, perhaps before nested_request_run() returns. body is borrowed for the call;
     * NULL: there is no response, and reason says why. */
    void (*done)(void *context, struct wire_writer *body, const char *reason);
    void *context;
};

void nested_request_run(struct broker_shard *shard, const struct nested_request *nested);

/* Appends the body that done has got to another writer, and moves its splices to the arena.  A body
 * with splices needs this call: the owner of the other writer then releases their references. */
void nested_request_append_body(struct wire_writer *to, struct arena *arena,
                                const struct wire_writer *body);

#endif
