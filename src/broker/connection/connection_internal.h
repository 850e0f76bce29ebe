/* SPDX-License-Identifier: Apache-2.0
 *
 * connection_internal.h -- shared by the files of a connection.
 *
 * connection.c holds the states and deadlines of a connection, connection_read.c cuts requests out
 * of the input, and connection_answer.c sends the responses in the order of the requests.
 *
 * Locality: the shard that accepted the connection.
 *
 * Private: other folders use connection.h.
 */
#ifndef BROKER_CONNECTION_CONNECTION_INTERNAL_H
#define BROKER_CONNECTION_CONNECTION_INTERNAL_H

#include "broker/connection/client.h"
#include "broker/connection/connection.h"
#include "broker/connection/request.h"
#include "broker/state/line_limit.h"
#include "io/loop.h"
#include "io/stream.h"
#include "wire/writer.h"

#include <stdbool.h>
#include <stdint.h>

#define CONNECTION_HELLO_NS 5000000000ull
#define CONNECTION_RECHECK_NS 1000000000ull

struct connection_table {
    struct broker_shard *shard;
    struct list connections;
    struct list resuming; /* blocked connections that may read again at the end of this turn */
    struct list spare;    /* struct exchange, kept for the next requests */
    uint32_t spare_count;
    struct io_turn_hook hook;
    struct line_limit end_lines;
    struct list partials; /* connections that have received a part of a large request */
    struct io_timer partial_timer;
};

/* The client of a connection.  Requests may outlive their connection, so each holds a reference. */
struct shared_client {
    uint32_t references;
    struct client client;
};

struct connection {
    struct list_node node;
    struct list_node resuming;
    struct broker_shard *shard;
    struct io_stream *stream;
    const struct listener_config *listener; /* NULL: the listener for brokers */
    struct shared_client *sender;
    struct list exchanges; /* requests whose response is not sent yet, in their order */
    uint32_t exchange_count;
    size_t unanswered_bytes; /* size of the requests without a response, in bytes */
    uint32_t slot;
    bool is_peer;
    bool is_closing;
    bool is_blocked; /* does not read: too much is unanswered or unsent */
    bool is_reading; /* inside connection_read_frames() */
    struct peer_identity peer;
    struct io_timer timer;
    uint64_t opened_ns;
    uint64_t active_ns;       /* last time that a request came or a response left */
    uint64_t partial_ns;      /* when the incomplete frame began; 0: no frame is incomplete */
    struct list_node partial; /* in the table's list partials */
    size_t partial_bytes;     /* size of the incomplete request when it had last grown, in bytes */
    uint64_t partial_seen_ns; /* when that was */
    bool waits_for_room;      /* does not read: incomplete requests take too much memory */
    uint64_t queued_total;    /* bytes ever queued for sending */
    uint64_t sent_seen;       /* how many of them had been sent at the last look */
    uint64_t sent_seen_ns;
    struct buf *heads; /* buffer that holds response headers, one after another */
};

/* A request and its response. connection NULL: the connection is gone. */
struct exchange {
    struct request request;
    struct connection *connection;
    struct shared_client *sender;
    size_t frame_bytes;
    bool is_answered;
    bool has_answer;
    bool closes;
    struct wire_writer answer;
};

/* ---- connection.c ---- */

void shared_client_release(struct shared_client *shared);
/* Checks the deadlines of the connection at this time or earlier. */
void connection_watch(struct connection *connection, uint64_t deadline_ns);
void connection_close_now(struct connection *connection);
/* Closes the connection because of input that does not fit the protocol, or because the guard of
 * the broker listener refuses it. */
void connection_refuse(struct connection *connection, const char *what);
void connection_refuse_unauthorized(struct connection *connection, const char *what);
/* Logs why the broker closes the connection: the client learns no reason. */
void connection_report_end(struct connection *connection, const char *what);
/* Logs and counts input that does not fit the protocol. */
void connection_report_bad_input(struct connection *connection, const char *what);

/* ---- connection_read.c ---- */

void connection_read_frames(struct connection *connection);
/* Lets a connection that stopped reading go on at the end of this turn.  Reading at once could call
 * the next handler from inside the handler that has just finished a request. */
void connection_unblock_later(struct connection *connection);
void connection_resume_all(struct io_turn_hook *hook);

/* ---- connection_partial.c ---- */

void connection_partial_init(struct connection_table *table);
/* Notes that a request of a known length is incomplete.  Calling it again is harmless. */
void connection_partial_begin(struct connection *connection, size_t frame_bytes);
/* Notes that the request is complete, or that the connection ends. */
void connection_partial_end(struct connection *connection);

/* ---- connection_answer.c ---- */

struct exchange *exchange_new(struct connection_table *table);
void exchange_free(struct connection_table *table, struct exchange *exchange);
/* Finishes every request that came by a connection (struct request, finish). */
void exchange_finish(struct request *request, struct wire_writer *body, bool close_connection);

#endif
