/* SPDX-License-Identifier: Apache-2.0
 *
 * listener_address.h -- the addresses that clients are told: those of the listener by which they
 * came.
 *
 * With `advertised: auto` on a wildcard address, a broker registers the addresses of its machine.
 * A client is told the address that it has dialled for the broker that it asks.  For each other
 * broker it is told the address that shares the longest prefix with that one.
 *
 * Locality: the shard of the request or stream, except listener_endpoints_gather().
 */
#ifndef BROKER_CONNECTION_LISTENER_ADDRESS_H
#define BROKER_CONNECTION_LISTENER_ADDRESS_H

#include "broker/connection/client.h"
#include "broker/connection/request.h"
#include "broker/state/broker_shard.h"

struct listener_address {
    const char *host; /* borrowed from the metadata or from the request's client */
    uint16_t port;
};

/* Finds the address of a broker for the client of a request.  Returns false when the broker has no
 * listener of the name by which the client came. */
bool listener_address_find(const struct request *request, const struct cluster_broker *broker,
                           struct listener_address *address);

/* Writes the host by which the client of a new stream has reached this broker, or "" when the
 * listener advertises a fixed address. */
void listener_dialled_host(const struct broker_shard *shard, const struct listener_config *listener,
                           const struct io_stream *stream, char host[CLIENT_HOST_BYTES_MAX + 1]);

/* Fills broker->endpoints.  Call this on the main thread, once the listeners are open. */
void listener_endpoints_gather(struct broker *broker);

#endif
