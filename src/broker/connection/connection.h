/* SPDX-License-Identifier: Apache-2.0
 *
 * connection.h -- an accepted connection: reads requests and sends the responses in the order of
 * the requests.
 *
 * Clients and brokers use the same code.  On the broker listener, the first request must be a
 * PeerHello that passes the guard (peer_guard.h), and only request types between brokers are
 * served.  On a listener with SASL, a login (login.h) comes before all requests but ApiVersions.
 *
 * Locality: the shard that accepted the connection, unless it moves (peer_shard.h).
 */
#ifndef BROKER_CONNECTION_CONNECTION_H
#define BROKER_CONNECTION_CONNECTION_H

#include "broker/connection/request.h"
#include "broker/peer/peer_identity.h"
#include "io/stream.h"

#include <stdbool.h>
#include <stdint.h>

struct connection;
struct connection_table;
struct listener_config;

/* Called once per shard, before the shard makes its replica manager.  The replica manager then
 * handles in the same turn what the connections have read. */
struct connection_table *connection_table_new(struct broker_shard *shard);
/* Requires that every connection is gone. */
void connection_table_free(struct connection_table *table);
/* Begins no more requests of clients, except those that wait for their turn on a connection now.  A
 * client can safely repeat a request that has not begun. */
void connection_table_stop_reading(struct connection_table *table);
/* Returns true while a client waits for the response to a request for the controller leader, or to
 * one of these. */
bool connection_table_owes_responses(const struct connection_table *table);
/* Begins to close all connections. connection_table_is_empty() tells when they are gone, some turns
 * later. */
void connection_table_close_all(struct connection_table *table);
bool connection_table_is_empty(const struct connection_table *table);
/* Ends the sessions of users who were deleted. */
void connection_table_metadata_changed(struct connection_table *table);

/* Take over an open stream. slot: the counter of its address (listener.c). */
void connection_accept_client(struct broker_shard *shard, struct io_stream *stream,
                              const struct listener_config *listener, uint32_t slot);
void connection_accept_peer(struct broker_shard *shard, struct io_stream *stream, uint32_t slot);

/* State that a handler keeps for a connection.  Embedded in its owner, which appends the node to
 * connection_attachments() and may remove it again. */
struct connection_attachment {
    struct list_node node;
    void (*closed)(struct connection_attachment *attachment); /* the node is removed already */
    uint32_t idle_ms_min;                                     /* raises connection_idle_ms */
};

struct list *connection_attachments(struct connection *connection);

/* Called before the response to a request for leaders or coordinators.  Clients prefer a broker to
 * which they are connected, however little it knows.  So an isolated broker closes the connection
 * after the response, once the client has asked it for two seconds. */
void connection_refer_client(struct request *request, bool is_isolated);

/* Returns NULL when the request came by no connection, or when its connection is gone. */
struct connection *connection_of(const struct request *request);
const struct peer_identity *connection_peer(const struct connection *connection);
void connection_set_peer(struct connection *connection, const struct peer_identity *peer);
void connection_set_holds_id(struct connection *connection);
struct io_stream *connection_stream(const struct connection *connection);

#endif
