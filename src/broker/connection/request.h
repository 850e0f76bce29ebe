/* SPDX-License-Identifier: Apache-2.0
 *
 * request.h -- one request, from the moment its frame is complete until its response is queued.
 *
 * A handler gets the decoded body, and does or starts the work.  It calls its NAME_respond()
 * (api/api.h), request_end() or request_drop() exactly once, now or in a later turn.  The request,
 * its body and its arena live until then.  The request may come from a client, from a broker, or
 * out of a forwarded request; handlers treat all three alike.
 *
 * A request has one budget of memory, for its decoded body, its work on all shards and its
 * response.  The budgets of all clients draw on one pool (docs/operating/security/limits.md).
 *
 * Locality: the shard of the connection that received the request.
 */
#ifndef BROKER_CONNECTION_REQUEST_H
#define BROKER_CONNECTION_REQUEST_H

#include "base/arena.h"
#include "base/budget.h"
#include "base/buf.h"
#include "base/list.h"
#include "broker/quota/quota.h"
#include "broker/stats/request_type.h"
#include "wire/cursor.h"
#include "wire/writer.h"

#include <stdbool.h>
#include <stdint.h>

struct broker_config; /* broker/config/config.h */
struct broker_shard;  /* broker/state/broker_shard.h */
struct client;        /* broker/connection/client.h */

struct request {
    struct list_node node; /* its connection's queue of unanswered requests, in order */
    struct broker_shard *shard;
    const struct request_configuration *configuration;
    int16_t version;
    /* ApiVersions only: the broker does not serve the version that the client sent.  The request
     * runs in version 0, so that the client learns the versions and can try again. */
    bool is_version_unsupported;
    int32_t correlation_id;
    struct wire_string client_id; /* bytes as sent; points into frame */
    const struct client *client;  /* the sender; never NULL, lives as long as the request */
    struct buf *frame;            /* holds the body; a reference */
    uint8_t *body;                /* writable: the log stamps batches in it */
    size_t body_length;
    struct budget budget;
    struct arena arena;      /* for all that lives as long as the request; on the budget */
    uint32_t peer_broker_id; /* the authenticated broker that sent it; 0: a client */
    bool came_by_listener;   /* for clients; false also for forwarded requests and the admin port */
    uint64_t received_ns;
    struct quota_use quota;
    bool wants_no_response; /* Produce with acks=0: request_respond() sends nothing */
    /* The response repeats names that other clients chose.  request_respond_with() makes them valid
     * UTF-8, because one client id in Latin-1 would make it unreadable for a strict client. */
    bool mends_strings;
    bool connection_is_gone; /* the client is gone; handlers that wait may stop early */
    void *state;             /* the handler's own; the handler frees it before it responds */
    /* Set by a handler that waits long.  Called when the connection is gone; the handler must still
     * respond. */
    void (*abandoned)(struct request *request);
    /* A node in the arena that the handler has put into a list; may be NULL.  Any allocation can
     * drop the request, which then takes the node out of that list. */
    struct list_node *linked_node;
    struct request_faults *faults; /* NULL: the request runs under no rules (broker/fault) */
    const char *drop_reason;       /* why request_drop() ended the request */
    bool is_malformed;             /* the sender is at fault */
    bool is_counted;               /* among the shard's controller_requests */

    /* Set by the maker of the request (connection, nested request).  Takes over the response and
     * frees the request. body NULL: there is no response; close_connection: there cannot be one. */
    void (*finish)(struct request *request, struct wire_writer *body, bool close_connection);
};

/* Sets up the pool from which the budgets of all clients' requests draw. */
void request_pool_init(struct budget *pool, const struct broker_config *config);
/* The maker of a request calls the first when shard and client are set, and the second last. */
void request_memory_init(struct request *request);
void request_memory_free(struct request *request);

/* Calls the handler.  Counts a request for the controller leader until it ends, because a planned
 * stop waits for these. */
void request_run(struct request *request);

/* Returns the decoded body, which lies in the request's arena.  Returns NULL after dropping a
 * request that is malformed or exceeds a limit. */
void *request_decode(struct request *request,
                     bool (*decode)(void *body, int16_t version, struct wire_cursor *cursor),
                     size_t body_bytes);
/* Returns zeroed memory from the request's arena.  Returns NULL after dropping the request. */
void *request_allocate(struct request *request, size_t count, size_t bytes_each);
/* Makes a further arena on the request's budget, for work on another shard.  The caller frees it,
 * which it may do after the request has ended. */
void request_arena_init(const struct request *request, struct arena *arena);
/* Drops a request after one of its arenas has returned NULL. */
void request_drop_over_budget(struct request *request);
/* Encodes and sends the response, or drops the request when its budget has no room for it. */
void request_respond_with(struct request *request,
                          void (*encode)(const void *response, int16_t version,
                                         struct wire_writer *writer),
                          const void *response);

/* Drops a request whose sender is at fault, and counts it as bad input. */
void request_drop_malformed(struct request *request, const char *reason);
/* Sends the encoded body behind a response header, if the pool has room for it.  Takes over the
 * writer's contents.  Payloads of splices are struct log_fetched: the request's arena holds their
 * memory, the response their references. */
void request_respond(struct request *request, struct wire_writer *body);
/* Frees a response that is not sent, with the references of its splices. */
void request_response_free(struct wire_writer *body);
/* Ends a served request that has no response (some requests between brokers). */
void request_end(struct request *request);
/* Closes the connection without a response (a failed Produce with acks=0, input that cannot be
 * decoded).  The reason is a literal, because it may be logged later and on another shard. */
void request_drop(struct request *request, const char *reason);

#endif
