/* SPDX-License-Identifier: Apache-2.0
 *
 * connection_internal.h -- shared by the files of a connection.
 *
 * connection.c holds the states of a connection, connection_read.c cuts requests out
 * of the input, and connection_response.c sends the responses in the order of the requests.  Each
 * of the other files adds one rule or limit.
 *
 * Locality: the shard that accepted the connection.
 *
 * Private: other folders use connection.h.
 */
#ifndef BROKER_CONNECTION_CONNECTION_INTERNAL_H
#define BROKER_CONNECTION_CONNECTION_INTERNAL_H

#include "auth/sasl.h"
#include "base/counter.h"
#include "base/shared_limit.h"
#include "broker/connection/client.h"
#include "broker/connection/connection.h"
#include "broker/connection/fair_queue.h"
#include "broker/connection/request.h"
#include "broker/state/line_limit.h"
#include "io/file.h"
#include "io/loop.h"
#include "io/stream.h"
#include "wire/writer.h"

#include <stdbool.h>
#include <stdint.h>

#define CONNECTION_HELLO_NS 5000000000ull
#define CONNECTION_RECHECK_NS 1000000000ull
#define CONNECTION_SMALL_BYTES 65536u /* the limits of memory spare requests up to this size */

struct login;

/* See connection_memory.c. */
struct request_memory {
    struct limit_account account;
    uint32_t shard_count;
    size_t held_bytes;     /* by open connections */
    size_t orphaned_bytes; /* by requests whose connection is gone */
    struct list queue;     /* connections that wait for memory, oldest first */
    uint64_t moved_ns;     /* when the queue began or last moved */
    struct io_timer timer;
};

/* See connection_trim.c. */
struct memory_trim {
    size_t freed_bytes;  /* since the last trim, estimated */
    size_t recent_bytes; /* the part of that since the last look */
    uint64_t next_ns;    /* earliest time for another trim */
    bool is_running;
    struct io_timer timer;
    struct io_timer load_timer; /* fires when large frames have stopped coming */
    struct io_timer heap_timer;
    uint64_t heap_bytes; /* the most heap in use since its last fall */
    struct io_work work;
};

struct connection_table {
    struct broker_shard *shard;
    struct list connections;
    struct list resuming; /* blocked connections that may read again at the end of this turn */
    struct list spare;    /* struct exchange, kept for the next requests */
    uint32_t spare_count;
    struct io_turn_hook hook;
    struct line_limit end_lines;
    struct list partials; /* connections that have received a part of a large request */
    struct limit_account partial_memory;
    struct io_timer partial_timer;
    bool partials_are_over; /* they exceeded their limit at the last check */
    struct request_memory memory;
    struct memory_trim trim;
    struct fair_queue unauthenticated; /* struct connection, weighed in bytes */
    struct fair_queue checks;    /* struct login, waiting for the check of a password or token */
    struct login *checked;       /* the login whose check runs; NULL: none */
    uint64_t credential_changes; /* cluster_credential_changes() at the last look */
    struct line_limit audit_lines;
    uint32_t relay_count;  /* requests that run on shard 0 (peer_shard.h) */
    uint32_t orphan_count; /* unfinished requests whose connection has closed */
    bool ignores_clients;  /* the broker ends, and begins only the backlog of clients */
    bool is_closing;
};

/* AWAITS_HANDSHAKE -> BUSY <-> AWAITS_TOKEN or AWAITS_BARE_TOKEN; BUSY <-> OPEN.  A connection
 * without SASL begins OPEN. */
enum session_stage {
    SESSION_AWAITS_HANDSHAKE,
    SESSION_BUSY, /* the login holds a request, or has refused the client: nothing is read */
    SESSION_AWAITS_TOKEN,
    SESSION_AWAITS_BARE_TOKEN,
    SESSION_OPEN,
};

struct session {
    enum session_stage stage;
    bool has_mechanism;
    enum sasl_mechanism mechanism;
    uint32_t api_versions_count; /* requests before the handshake */
    struct login *login;         /* NULL: none is in progress */
    uint64_t next_login_ns;      /* earliest time for another login */
    uint64_t end_ns;             /* UINT64_MAX: never */
    uint64_t deleted_ns;         /* when its user was deleted: nothing is read since; 0: never */
};

/* The client of a connection.  Requests may outlive their connection, so each holds a reference. */
struct shared_client {
    uint32_t references;
    uint32_t slot;   /* the connection's place among connections_max (listener.h) */
    bool keeps_slot; /* until the last request has ended: see connection_memory.c */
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
    bool is_peer;
    bool carries_calls; /* of another broker, which takes the responses in any order */
    bool is_closing;
    bool is_blocked;      /* does not read: see may_read() and connection_memory.c */
    bool waits_for_order; /* its next request may not overlap with the unanswered ones */
    bool is_reading;      /* inside connection_read_frames() */
    bool has_backlog;     /* requests waited for their turn when the broker began to end */
    size_t backlog_bytes; /* the part of these that has not begun */
    struct peer_identity peer;
    struct io_timer move_timer; /* see peer_shard.c */
    uint64_t told_heard_ns;     /* when a moved link last told shard 0 that it is heard */
    struct io_timer timer;
    uint64_t opened_ns;
    uint64_t active_ns;        /* last time that a request came or a response left */
    uint64_t partial_ns;       /* when the incomplete frame began; 0: no frame is incomplete */
    struct list_node partial;  /* in the table's list partials */
    size_t partial_bytes;      /* size of the incomplete request when it had last grown, in bytes */
    uint64_t partial_seen_ns;  /* when that was */
    bool waits_for_room;       /* does not read: incomplete requests take too much memory */
    uint32_t queued_responses; /* since the stream last had nothing to send */
    uint64_t queued_total;     /* bytes ever queued for sending */
    uint64_t sent_seen;        /* how many of them had been sent at the last look */
    uint64_t sent_seen_ns;
    struct buf *heads; /* buffer that holds response headers, one after another */
    struct list attachments;
    struct session session;
    struct fair_entry unauthenticated; /* in the table's queue until the first login succeeds */
    uint64_t muted_until_ns;           /* does not read before: the client is above a quota */
    uint64_t referred_ns;              /* see connection_refer_client(); 0: not yet */
    size_t held_bytes;                 /* memory of its exchanges and unsent responses */
    size_t unsent_bytes;               /* the second part of that, as last seen */
    size_t unsent_record_bytes;        /* queued from memory; charged if unsent at the next look */
    size_t next_frame_bytes;   /* size of the frame at the head of the input, as last seen */
    struct list_node in_queue; /* in the table's list memory.queue */
};

/* A request and its response. connection NULL: the connection is gone. */
struct exchange {
    struct request request;
    struct connection *connection;
    struct shared_client *sender;
    size_t frame_bytes;
    size_t response_bytes; /* memory that the response holds */
    size_t charged_bytes;
    struct list sharers; /* a ring of the exchanges that point into the same receive buffer */
    bool shares_buffer;  /* another exchange of the ring is charged for the buffer */
    bool is_bare;        /* neither request nor response has a header (login.h) */
    bool is_finished;
    bool has_response;
    bool closes;
    struct wire_writer response;
};

/* ---- connection.c ---- */

void shared_client_release(struct broker_shard *shard, struct shared_client *shared);
void connection_close_now(struct connection *connection);
/* Closes the connection because of input that does not fit the protocol, or because the guard of
 * the broker listener refuses it. */
void connection_refuse(struct connection *connection, const char *what);
void connection_refuse_unauthorized(struct connection *connection, const char *what);
/* Closes the connection because of a limit or the end of its session; logs and counts that. */
void connection_evict(struct connection *connection, struct counter *count, const char *why);
/* Logs why the broker closes the connection: the client learns no reason. */
void connection_report_end(struct connection *connection, const char *what);
/* Logs and counts input that does not fit the protocol. */
void connection_report_bad_input(struct connection *connection, const char *what);

/* ---- connection_deadline.c ---- */

/* Checks the deadlines of the connection that has this timer, and starts the timer again. */
void connection_check_deadlines(struct io_timer *timer);
/* Checks the deadlines of the connection at this time or earlier. */
void connection_watch(struct connection *connection, uint64_t deadline_ns);

/* ---- connection_session.c ---- */

/* Called for a new connection of a client.  May close the connection. */
void connection_session_begin(struct connection *connection);
/* Begins or prolongs the session of a proven user.  end_wall_ms: the end of the token, or
 * INT64_MAX.  Returns the session's lifetime in milliseconds; 0: unlimited. */
int64_t connection_session_grant(struct connection *connection, const char *user,
                                 int64_t end_wall_ms);
/* Returns false, and closes the connection, when the client may not send such a request now. */
bool connection_session_admits(struct connection *connection,
                               const struct request_configuration *configuration);
/* Counts a refused authentication and writes its audit line.  user: the client's claim, or "". */
void connection_session_report_refusal(const struct connection *connection, const char *user,
                                       const char *reason);

/* ---- login.c ---- */

/* Ends the login in progress, if there is one, and its request. */
void login_end(struct connection *connection);

/* ---- connection_unauthenticated.c ---- */

static inline bool connection_is_unauthenticated(const struct connection *connection)
{
    return connection->unauthenticated.lane != NULL;
}

/* Charge a new unauthenticated connection, and a frame that an unauthenticated connection
 * announces.  Both may close any unauthenticated connection. */
void connection_unauthenticated_begin(struct connection *connection);
void connection_unauthenticated_expect(struct connection *connection, size_t frame_bytes);
/* Accepts a connection that has authenticated. */
void connection_unauthenticated_end(struct connection *connection);

/* ---- connection_memory.c ---- */

void connection_memory_init(struct connection_table *table);
/* Returns false, and puts the connection in the queue, when its next frame must wait for memory. */
bool connection_memory_admits(struct connection *connection, size_t frame_bytes);
/* Takes the first connection out of the queue if there is memory; else returns NULL. */
struct connection *connection_memory_next(struct connection_table *table);
/* Sets the charge of an exchange to the memory that it holds now. */
void connection_memory_charge(struct exchange *exchange);
/* Separates an exchange, with its charge, from its closed connection. */
void connection_memory_orphan(struct exchange *exchange);
void connection_memory_release(struct exchange *exchange);
/* Charges a response that was just queued, and releases the charge for bytes that have left. */
void connection_memory_charge_unsent(struct connection *connection, size_t more_bytes);
/* Called for a closed connection, after its exchanges have left it.  Frees its place, or leaves the
 * place to them. */
void connection_memory_end(struct connection *connection);

/* ---- connection_trim.c ---- */

void connection_trim_init(struct connection_table *table);
/* Called for a closed connection, before its memory is released. */
void connection_trim_note_end(const struct connection *connection);
void connection_trim_note_frame(struct connection_table *table, size_t frame_bytes);

/* ---- connection_read.c ---- */

void connection_read_frames(struct connection *connection);
/* Lets a connection that stopped reading go on at the end of this turn.  Reading at once could call
 * the next handler from inside the handler that has just finished a request. */
void connection_unblock_later(struct connection *connection);
/* Takes no request of the connection for this long (KIP-219).  Responses still leave. */
void connection_mute(struct connection *connection, uint32_t duration_ms);
void connection_resume_all(struct io_turn_hook *hook);

/* ---- connection_partial.c ---- */

void connection_partial_init(struct connection_table *table);
/* Notes that a request of a known length is incomplete.  Calling it again is harmless. */
void connection_partial_begin(struct connection *connection, size_t frame_bytes);
/* Notes that the request is complete, or that the connection ends. */
void connection_partial_end(struct connection *connection);

/* ---- connection_response.c ---- */

struct exchange *exchange_new(struct connection_table *table);
void exchange_free(struct connection_table *table, struct exchange *exchange);
/* Finishes every request that came by a connection (struct request, finish). */
void exchange_finish(struct request *request, struct wire_writer *body, bool close_connection);

#endif
