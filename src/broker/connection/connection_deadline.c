/* SPDX-License-Identifier: Apache-2.0
 *
 * connection_deadline.c -- closes connections that take too long to authenticate, to complete a
 * request, to read their responses, or to send anything.
 *
 * A connection has one timer for all deadlines.  Each check returns the time of its next look.
 *
 * Locality: the shard of the connection.
 */
#include "base/min_max.h"
#include "base/time_units.h"
#include "broker/connection/connection_internal.h"
#include "broker/state/broker_shard.h"

#define NEVER UINT64_MAX
#define LOOK_NS_MAX 60000000000ull
/* Users may delete themselves.  The response to that waits up to two seconds for other brokers. */
#define DELETED_USER_NS 3000000000ull

void connection_watch(struct connection *connection, uint64_t deadline_ns)
{
    if (!io_timer_is_running(&connection->timer) || deadline_ns < connection->timer.deadline_ns) {
        io_timer_start(connection->shard->loop, &connection->timer, deadline_ns);
    }
}

static uint64_t check_hello(struct connection *connection, uint64_t now_ns)
{
    if (!connection->is_peer || connection->peer.broker_id != 0) {
        return NEVER;
    }
    uint64_t deadline_ns = connection->opened_ns + CONNECTION_HELLO_NS;
    if (now_ns >= deadline_ns) {
        connection_refuse_unauthorized(connection, "no PeerHello in time");
    }
    return deadline_ns;
}

static uint64_t check_authentication(struct connection *connection, uint64_t now_ns)
{
    struct broker_shard *shard = connection->shard;
    if (!connection_is_unauthenticated(connection)) {
        return NEVER;
    }
    uint64_t deadline_ns =
        connection->opened_ns + shard->config->authentication_timeout_ms * NS_PER_MS;
    if (now_ns >= deadline_ns) {
        connection_evict(
            connection, &shard->stats.connection.closed_authentication_timeout,
            connection->session.stage == SESSION_BUSY
                ? "this broker is overloaded, or lacks the metadata or the keys to "
                  "authenticate the client (authentication_timeout_ms)"
                : "the client has not authenticated in time (authentication_timeout_ms)");
    }
    return deadline_ns;
}

static uint64_t check_deleted_user(struct connection *connection, uint64_t now_ns)
{
    if (connection->session.deleted_ns == 0) {
        return NEVER;
    }
    uint64_t deadline_ns = connection->session.deleted_ns + DELETED_USER_NS;
    bool is_served =
        connection->exchange_count == 0 && io_stream_queued_bytes(connection->stream) == 0;
    if (is_served || now_ns >= deadline_ns) {
        connection_evict(connection, &connection->shard->stats.connection.closed_user_deleted,
                         "its user was deleted");
    }
    return deadline_ns;
}

static uint64_t check_mute(struct connection *connection, uint64_t now_ns)
{
    if (now_ns < connection->muted_until_ns) {
        return connection->muted_until_ns;
    }
    connection_unblock_later(connection);
    return NEVER;
}

/* Frames between brokers are long, and the link may be slow.  A frame that has grown since the last
 * look gets its full time again; otherwise the sender would repeat it forever. */
static void prolong_moving_frame(struct connection *connection, uint64_t now_ns)
{
    size_t held = 0;
    (void)io_stream_input(connection->stream, &held, NULL);
    if (connection->is_peer && connection->peer.broker_id != 0 &&
        held != connection->partial_bytes) {
        connection->partial_bytes = held;
        connection->partial_ns = now_ns;
    }
}

static uint64_t check_partial_request(struct connection *connection, uint64_t now_ns)
{
    if (connection->partial_ns == 0) {
        return NEVER;
    }
    uint64_t allowed_ns = connection->shard->config->request_partial_ms * NS_PER_MS;
    if (now_ns >= connection->partial_ns + allowed_ns) {
        prolong_moving_frame(connection, now_ns);
    }
    uint64_t deadline_ns = connection->partial_ns + allowed_ns;
    if (now_ns >= deadline_ns) {
        connection_refuse(connection, "a request was incomplete for too long (request_partial_ms)");
    }
    return deadline_ns;
}

static uint64_t check_reader(struct connection *connection, uint64_t now_ns)
{
    /* Readers share recent records with the log.  Only a slow reader keeps them in memory longer.
     */
    connection_memory_charge_unsent(connection, connection->unsent_record_bytes);
    connection->unsent_record_bytes = 0;
    size_t queued_bytes = io_stream_queued_bytes(connection->stream);
    if (queued_bytes == 0) {
        return NEVER;
    }
    uint64_t sent_bytes = connection->queued_total - queued_bytes;
    if (sent_bytes != connection->sent_seen) {
        connection->sent_seen = sent_bytes;
        connection->sent_seen_ns = now_ns;
    } else if (now_ns - connection->sent_seen_ns >=
               connection->shard->config->response_stall_ms * NS_PER_MS) {
        connection_refuse(connection, "the client does not read the responses (response_stall_ms)");
    }
    return now_ns + CONNECTION_RECHECK_NS;
}

/* The time for which the broker keeps a client waiting does not count as silence. */
static uint64_t check_silence(struct connection *connection, uint64_t now_ns)
{
    if (connection->is_peer || connection->exchange_count > 0 || connection->is_blocked ||
        io_stream_queued_bytes(connection->stream) > 0) {
        return NEVER;
    }
    uint64_t since_ns = connection->active_ns > connection->muted_until_ns
                            ? connection->active_ns
                            : connection->muted_until_ns;
    uint64_t idle_ms = connection->shard->config->connection_idle_ms;
    list_for_each(&connection->attachments, node)
    {
        uint64_t min_ms = container_of(node, struct connection_attachment, node)->idle_ms_min;
        idle_ms = min_ms > idle_ms ? min_ms : idle_ms;
    }
    uint64_t deadline_ns = since_ns + idle_ms * NS_PER_MS;
    if (now_ns >= deadline_ns) {
        connection_close_now(connection);
    }
    return deadline_ns;
}

void connection_check_deadlines(struct io_timer *timer)
{
    struct connection *connection = container_of(timer, struct connection, timer);
    if (connection->is_closing) {
        io_stream_close(connection->stream); /* drops what is still unsent */
        return;
    }
    uint64_t now_ns = io_now_ns(connection->shard->loop);
    uint64_t next_ns = now_ns + LOOK_NS_MAX;
    next_ns = min_u64(next_ns, check_hello(connection, now_ns));
    next_ns = min_u64(next_ns, check_authentication(connection, now_ns));
    next_ns = min_u64(next_ns, check_deleted_user(connection, now_ns));
    next_ns = min_u64(next_ns, check_mute(connection, now_ns));
    next_ns = min_u64(next_ns, check_partial_request(connection, now_ns));
    next_ns = min_u64(next_ns, check_reader(connection, now_ns));
    next_ns = min_u64(next_ns, check_silence(connection, now_ns));
    if (!connection->is_closing) {
        connection_watch(connection, next_ns);
    }
}
