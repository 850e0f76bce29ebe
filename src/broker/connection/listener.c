/* SPDX-License-Identifier: Apache-2.0
 *
 * listener.c -- see listener.h.
 */
#include "broker/connection/listener.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/connection/admission.h"
#include "broker/connection/descriptor_room.h"
#include "broker/connection/peer_shard.h"
#include "broker/peer/peer_guard.h"
#include "broker/peer/peer_link.h"
#include "broker/quota/quota.h"
#include "broker/state/broker_process.h"
#include "io/process.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define HANDSHAKE_MS 5000
/* Connections from addresses outside peer_allow are refused earlier and do not count. */
#define PEER_CONNECTIONS_MAX 4096

/* A shard's socket of a listener for clients. */
struct acceptor {
    struct broker_shard *shard;
    struct client_listener *listener;
    struct io_listener *socket;
};

struct listeners {
    struct acceptor acceptors[CLIENT_LISTENERS_MAX];
    struct io_listener *for_brokers; /* shard 0 only */
    struct line_limit handshake_lines;
};

/* A connection's slot names the counter of its address, and above that the number of its listener
 * for clients, from 1.  Connections of brokers have the number 0. */
static uint32_t client_slot(const struct acceptor *acceptor, const struct io_address *peer)
{
    uint32_t number =
        (uint32_t)(acceptor->listener - acceptor->shard->broker->client_listeners) + 1;
    return number * ADMISSION_SLOTS + admission_slot(peer);
}

void listener_release_slot(struct broker_shard *shard, uint32_t slot)
{
    uint32_t number = slot / ADMISSION_SLOTS;
    require(number <= CLIENT_LISTENERS_MAX);
    admission_leave(shard->broker->admission, slot % ADMISSION_SLOTS);
    if (number > 0) {
        atomic_fetch_sub(&shard->broker->client_listeners[number - 1].connections_open, 1);
    }
}

void listener_peer_gone(struct broker_shard *shard, const struct peer_identity *peer)
{
    peer_shard_left(shard, peer);
}

/* ---- Refusals ---- */

static void explain(const struct broker_shard *shard, enum admission_verdict verdict, char *reason,
                    size_t reason_size)
{
    if (verdict == ADMISSION_TOTAL_REACHED) {
        snprintf(reason, reason_size, "%u are open, the most (connections_max)",
                 shard->limits.connections_max);
    } else if (verdict == ADMISSION_ADDRESS_REACHED) {
        snprintf(reason, reason_size,
                 "%u are open from this address, the most (connections_per_address_max)",
                 shard->limits.connections_per_address_max);
    } else if (verdict == ADMISSION_ADDRESS_TOO_FAST) {
        snprintf(reason, reason_size,
                 "more than %u come from this address in a second "
                 "(connections_per_address_per_second_max)",
                 shard->config->connections_per_address_per_second_max);
    } else if (verdict == ADMISSION_ABOVE_QUOTA) {
        snprintf(reason, reason_size, "this address is above its quota (connection_creation_rate)");
    } else {
        snprintf(reason, reason_size,
                 "the broker may have %u open files and needs the rest for partitions; raise the "
                 "limit (ulimit -n, LimitNOFILE)",
                 io_process_descriptors_max());
    }
}

/* Counts the refused connection and logs the reason once a minute: the client only sees that the
 * connection closes. */
static void refuse_connection(struct broker_shard *shard, const struct io_address *peer,
                              enum admission_verdict verdict)
{
    uint64_t missed = 0;
    counter_add(&shard->stats.connections_refused, 1);
    if (!admission_tells(shard->broker->admission, verdict, io_now_ns(shard->loop), &missed)) {
        return;
    }
    char address[IO_ADDRESS_TEXT_SIZE];
    char reason[160];
    explain(shard, verdict, reason, sizeof reason);
    trace_warn("refusing connections, for example from %s: %s; %" PRIu64
               " more refused since the last such line",
               io_address_format(peer, address), reason, missed);
}

/* Returns true when the other side closed the connection itself.  A broker may give up a dial, and
 * a port check disconnects at once. */
static bool left_by_itself(const char *reason)
{
    return strcmp(reason, "closed by the peer during the TLS handshake") == 0 ||
           strcmp(reason, "connection reset") == 0;
}

/* ---- The acceptors for clients ---- */

/* Counts the connection as open if it is granted. */
static enum admission_verdict judge_client(const struct acceptor *acceptor,
                                           const struct io_address *peer)
{
    struct broker_shard *shard = acceptor->shard;
    struct admission *admission = shard->broker->admission;
    uint32_t slot = admission_slot(peer);
    if (io_listener_is_scarce(acceptor->socket) &&
        !descriptor_room_spares_client(atomic_load(&admission->total))) {
        return ADMISSION_FILES_SHORT;
    }
    if (!admission_pace_address(admission, slot,
                                shard->config->connections_per_address_per_second_max,
                                io_now_ns(shard->loop))) {
        return ADMISSION_ADDRESS_TOO_FAST;
    }
    if (!quota_admits_connection(shard, peer)) {
        return ADMISSION_ABOVE_QUOTA;
    }
    return admission_enter(admission, slot, shard->limits.connections_max,
                           shard->limits.connections_per_address_max);
}

static bool admit_client(struct io_listener *socket, const struct io_address *peer)
{
    const struct acceptor *acceptor = io_listener_owner(socket);
    struct broker_shard *shard = acceptor->shard;
    enum admission_verdict verdict = judge_client(acceptor, peer);
    if (verdict != ADMISSION_GRANTED) {
        atomic_fetch_add(&acceptor->listener->connections_refused, 1);
        refuse_connection(shard, peer, verdict);
        return false;
    }
    atomic_fetch_add(&acceptor->listener->connections_accepted, 1);
    atomic_fetch_add(&acceptor->listener->connections_open, 1);
    /* Refused connections do not count here, or one address could use up the rate of all. */
    uint64_t wait_ns =
        admission_pace(shard->broker->admission, shard->config->connections_per_second_max,
                       io_now_ns(shard->loop));
    if (wait_ns > 0) {
        io_listener_rest(socket, wait_ns);
    }
    return true;
}

static void accept_client(struct io_listener *socket, struct io_stream *stream)
{
    const struct acceptor *acceptor = io_listener_owner(socket);
    connection_accept_client(acceptor->shard, stream, acceptor->listener->config,
                             client_slot(acceptor, io_stream_peer_address(stream)));
}

static void report_handshake(const struct acceptor *acceptor, const struct io_address *peer,
                             const char *reason)
{
    struct broker_shard *shard = acceptor->shard;
    uint64_t missed = 0;
    uint64_t source = line_limit_source(LINE_LIMIT_SOURCE, peer->bytes, sizeof peer->bytes);
    source = line_limit_source(source, reason, strlen(reason));
    atomic_fetch_add(&acceptor->listener->handshakes_failed, 1);
    if (!line_limit_allows_source(&shard->listeners->handshake_lines, io_now_ns(shard->loop),
                                  source, &missed)) {
        return;
    }
    if (missed > 0) {
        trace_warn("%" PRIu64 " more TLS handshakes failed", missed);
    }
    char address[IO_ADDRESS_TEXT_SIZE];
    trace_warn("TLS handshake with %s on listener %s failed: %s", io_address_format(peer, address),
               acceptor->listener->config->name, reason);
}

static void client_refused(struct io_listener *socket, const struct io_address *peer,
                           const char *reason)
{
    const struct acceptor *acceptor = io_listener_owner(socket);
    if (acceptor->listener->tls != NULL && !left_by_itself(reason)) {
        report_handshake(acceptor, peer, reason);
    }
    listener_release_slot(acceptor->shard, client_slot(acceptor, peer));
}

/* ---- The brokers' acceptor ---- */

void listener_report_unauthorized(struct broker_shard *shard, const struct io_address *peer,
                                  const char *check, const char *detail)
{
    uint64_t missed = 0;
    counter_add(&shard->stats.inter_broker_unauthorized, 1);
    uint64_t source = line_limit_source(LINE_LIMIT_SOURCE, peer->bytes, sizeof peer->bytes);
    source = line_limit_source(source, check, strlen(check));
    if (!line_limit_allows_source(&shard->unauthorized_lines, io_now_ns(shard->loop), source,
                                  &missed)) {
        return;
    }
    if (missed > 0) {
        trace_warn("%" PRIu64 " more unauthorized inter-broker requests", missed);
    }
    char address[IO_ADDRESS_TEXT_SIZE];
    io_address_format(peer, address);
    trace_warn("unauthorized inter-broker request from %s: %s%s%s", address, check,
               detail[0] != '\0' ? ": " : "", detail);
}

enum peer_guard_verdict listener_judge_address(struct broker_shard *shard,
                                               const struct io_address *peer)
{
    const struct peer_guard_policy *guard = shard->broker->guard;
    enum peer_guard_verdict verdict = peer_guard_decide_address(guard, peer);
    if (verdict == PEER_GUARD_PASSED || !guard->allows_controllers) {
        return verdict;
    }
    switch (peer_links_compare(shard->links, peer)) {
    case IO_HOST_SAME:
        return PEER_GUARD_PASSED;
    case IO_HOST_UNDECIDED:
        return PEER_GUARD_UNDECIDED;
    case IO_HOST_OTHER:
        return verdict;
    }
    unreachable_code();
}

static bool admit_peer(struct io_listener *listener, const struct io_address *peer)
{
    struct broker_shard *shard = io_listener_owner(listener);
    enum peer_guard_verdict verdict = listener_judge_address(shard, peer);
    if (verdict == PEER_GUARD_ADDRESS) {
        listener_report_unauthorized(shard, peer, peer_guard_text(verdict),
                                     "if it is a broker's, add it there");
    }
    if (verdict != PEER_GUARD_PASSED) {
        return false;
    }
    /* Brokers do not count against the limits for clients: clients must not be able to keep brokers
     * out. */
    enum admission_verdict entry =
        admission_enter(shard->broker->admission, admission_slot(peer),
                        shard->limits.connections_max + PEER_CONNECTIONS_MAX,
                        shard->limits.connections_per_address_max + PEER_CONNECTIONS_MAX);
    if (entry != ADMISSION_GRANTED) {
        refuse_connection(shard, peer, entry);
    }
    return entry == ADMISSION_GRANTED;
}

static void accept_peer(struct io_listener *listener, struct io_stream *stream)
{
    connection_accept_peer(io_listener_owner(listener), stream,
                           admission_slot(io_stream_peer_address(stream)));
}

static void peer_refused(struct io_listener *listener, const struct io_address *peer,
                         const char *reason)
{
    struct broker_shard *shard = io_listener_owner(listener);
    if (!left_by_itself(reason)) {
        listener_report_unauthorized(shard, peer, "certificate", reason);
    }
    listener_release_slot(shard, admission_slot(peer));
}

/* ---- Opening and closing ---- */

static bool listen_address(struct io_address *address, const char *host, uint16_t port,
                           const char *key, char *error, size_t error_size)
{
    const char *literal = strcmp(host, "localhost") == 0 ? "127.0.0.1" : host;
    if (!io_address_parse(address, literal, port)) {
        snprintf(error, error_size, "%s: '%.100s' is not an IP address to listen on", key, host);
        return false;
    }
    return true;
}

static bool open_acceptor(struct acceptor *acceptor, char *error, size_t error_size)
{
    struct broker_shard *shard = acceptor->shard;
    const struct listener_config *config = acceptor->listener->config;
    uint32_t shard_count = shard->broker->shard_count;
    uint32_t timeout_ms = shard->config->authentication_timeout_ms;
    struct io_listener_options options = {
        .tls = acceptor->listener->tls,
        .share_port = shard_count > 1,
        .handshake_ms = timeout_ms < HANDSHAKE_MS ? timeout_ms : HANDSHAKE_MS,
        .handshakes_max = (shard->config->tls_handshakes_max + shard_count - 1) / shard_count,
        .admit = admit_client,
        .on_accept = accept_client,
        .on_refused = client_refused,
        .owner = acceptor,
    };
    if (!listen_address(&options.address, config->host, acceptor->listener->port,
                        config->is_implied ? "kafka_listener" : "listeners", error, error_size)) {
        return false;
    }
    if (options.share_port && options.address.port != 0 && broker_shard_id(shard) == 0) {
        /* Other processes could listen on a shared port too.  Binding the port alone first proves
         * that none does.  A probe that listened would reset the clients that connect meanwhile. */
        struct io_listener_options alone = options;
        alone.share_port = false;
        alone.bind_only = true;
        struct io_listener *probe = io_listener_open(shard->loop, &alone, error, error_size);
        if (probe == NULL) {
            return false;
        }
        io_listener_close(probe);
    }
    acceptor->socket = io_listener_open(shard->loop, &options, error, error_size);
    if (acceptor->socket == NULL) {
        return false;
    }
    acceptor->listener->port = io_listener_address(acceptor->socket).port;
    return true;
}

static bool open_peer_door(struct broker_shard *shard, char *error, size_t error_size)
{
    struct broker *broker = shard->broker;
    struct io_listener_options options = {
        .tls = broker->peer_tls,
        .handshake_ms = HANDSHAKE_MS,
        .admit = admit_peer,
        .on_accept = accept_peer,
        .on_refused = peer_refused,
        .owner = shard,
    };
    if (!listen_address(&options.address, shard->config->peer_host, broker->peer_port,
                        "peer_listener", error, error_size)) {
        return false;
    }
    if (broker->peer_tls == NULL && !io_address_is_loopback(&options.address) &&
        !shard->config->allow_insecure) {
        snprintf(error, error_size,
                 "peer_listener %s is not a loopback address and no TLS is configured between "
                 "brokers",
                 shard->config->peer_host);
        return false;
    }
    shard->listeners->for_brokers = io_listener_open(shard->loop, &options, error, error_size);
    if (shard->listeners->for_brokers == NULL) {
        return false;
    }
    broker->peer_port = io_listener_address(shard->listeners->for_brokers).port;
    return true;
}

bool listener_open_all(struct broker_shard *shard, char *error, size_t error_size)
{
    shard->listeners = memory_allocate_zeroed(sizeof *shard->listeners);
    for (size_t i = 0; i < shard->config->client_listener_count; i++) {
        struct acceptor *acceptor = &shard->listeners->acceptors[i];
        *acceptor =
            (struct acceptor){.shard = shard, .listener = &shard->broker->client_listeners[i]};
        if (!open_acceptor(acceptor, error, error_size)) {
            return false;
        }
    }
    return broker_shard_id(shard) != 0 || open_peer_door(shard, error, error_size);
}

void listener_close_all(struct broker_shard *shard)
{
    struct listeners *listeners = shard->listeners;
    if (listeners == NULL) {
        return;
    }
    for (size_t i = 0; i < CLIENT_LISTENERS_MAX && listeners->acceptors[i].socket != NULL; i++) {
        io_listener_close(listeners->acceptors[i].socket);
    }
    if (listeners->for_brokers != NULL) {
        io_listener_close(listeners->for_brokers);
    }
    memory_free(listeners);
    shard->listeners = NULL;
}
