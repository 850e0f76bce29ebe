/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_request.h -- requests to another broker that need a response.  They use a connection of
 * their own, do not wait for each other, and each gets its response or an error.
 *
 * Every connection has a deadline, by which each of its requests is answered or has failed.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_PEER_PEER_REQUEST_H
#define BROKER_PEER_PEER_REQUEST_H

#include "base/uuid.h"
#include "wire/cursor.h"
#include "wire/writer.h"

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;
struct peer_client;

/* cursor: at the response's body, without an arena; NULL: the request has failed, and reason says
 * why (borrowed).  was_sent: the broker may have received the request. */
typedef void (*peer_response_handler)(void *context, struct wire_cursor *cursor, bool was_sent,
                                      const char *reason);

struct peer_client_options {
    uint32_t broker_id;
    const char *host; /* borrowed for the call */
    uint16_t port;
    uint64_t deadline_ns; /* all requests fail then; 0: each request has timeout_ms */
    uint32_t timeout_ms;
    bool asks_for_founders;              /* as in struct peer_dial */
    void (*on_connected)(void *context); /* may be NULL */
    void (*on_closed)(void *context);    /* the last call, after the responses of all requests; the
                                            client is freed then */
    void *context;
};

/* Opens a connection.  A failure is reported later, by the responses and on_closed. */
struct peer_client *peer_client_open(struct broker_shard *shard,
                                     const struct peer_client_options *options);
/* Starts a request, whose body the caller writes; peer_client_send() sends the request and takes
 * over the writer.  A request that the broker does not serve is not sent, and closes the client. */
void peer_client_begin(struct wire_writer *writer, int16_t type);
void peer_client_send(struct peer_client *client, struct wire_writer *request,
                      peer_response_handler handle, void *context);
/* Returns true when the hello has shown that the broker does not serve this request. */
bool peer_client_lacks(const struct peer_client *client, int16_t type, int16_t version);
/* Returns the broker's origin, as the hello has shown it. */
const struct peer_origin *peer_client_origin(const struct peer_client *client);
/* Fails all unanswered requests and closes; on_closed follows. */
void peer_client_close(struct peer_client *client);
/* Closes as soon as all requests so far are answered. */
void peer_client_close_when_idle(struct peer_client *client);
/* Closes the client if it is not connected yet; its requests fail as not sent.  Returns false when
 * the client is connected. */
bool peer_client_close_unconnected(struct peer_client *client);
/* Sets the deadline at which unanswered requests fail and the connection closes. */
void peer_client_close_by(struct peer_client *client, uint64_t deadline_ns);

#endif
