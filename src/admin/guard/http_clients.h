/* SPDX-License-Identifier: Apache-2.0
 *
 * http_clients.h -- limits the connections of an HTTP port: their number, rate and time.
 *
 * libmicrohttpd only ends silent connections, so a peer that sends a byte now and then could stay
 * for ever.  Here every connection has a deadline.  When the port is full, a newcomer replaces the
 * oldest unauthenticated one.
 *
 * Locality: the thread of the port, except http_clients_expire().
 */
#ifndef ADMIN_GUARD_HTTP_CLIENTS_H
#define ADMIN_GUARD_HTTP_CLIENTS_H

#include "base/list.h"
#include "broker/broker.h"

struct http_clients;

/* Embedded in the state of a connection. */
struct http_client {
    struct list_node node;
    int socket;
    uint32_t address_slot;
    uint64_t deadline_ns;
    bool is_known;
};

/* An address may have half of count_max connections. */
struct http_clients *http_clients_new(const struct broker_config *config, uint32_t count_max);
/* Accepts NULL. */
void http_clients_free(struct http_clients *http_clients);

/* Returns false when a new connection is above a limit. */
bool http_clients_admit(struct http_clients *http_clients, const struct io_address *address,
                        uint64_t now_ns);
/* Gives a connection authentication_timeout_ms for its handshake and its request. */
void http_clients_add(struct http_clients *http_clients, struct http_client *http_client,
                      int socket, const struct io_address *address, uint64_t now_ns);
/* Gives a connection whose request is allowed response_stall_ms to read the response. */
void http_clients_welcome(struct http_clients *http_clients, struct http_client *http_client,
                          uint64_t now_ns);
/* Treats a connection that stays open after its response like a new one. */
void http_clients_await_request(struct http_clients *http_clients, struct http_client *http_client,
                                uint64_t now_ns);
/* Call this before the socket is closed. */
void http_clients_remove(struct http_clients *http_clients, struct http_client *http_client);

/* Shuts down the sockets that are past their deadline.  Any thread may call this. */
void http_clients_expire(struct http_clients *http_clients, uint64_t now_ns);

#endif
