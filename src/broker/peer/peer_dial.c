/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_dial.c -- see peer_dial.h.
 *
 * The certificate is checked before PeerHello is sent, so that an unauthenticated caller at the
 * address learns nothing.
 */
#include "broker/peer/peer_dial.h"

#include "base/arena.h"
#include "base/assert.h"
#include "base/big_endian.h"
#include "base/time_units.h"
#include "base/trace.h"
#include "broker/peer/given_up_directories.h"
#include "broker/peer/peer_guard.h"
#include "broker/peer/peer_link.h"
#include "broker/peer/peer_request_frame.h"
#include "broker/state/broker_end.h"
#include "broker/state/broker_process.h"
#include "cluster/feature.h"
#include "wire/peer_hello.h"
#include "wire/peer_ping.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define HELLO_CORRELATION_ID 0
#define RESPONSE_BYTES_MAX (64u << 20)
#define HELLO_RESPONSE_BYTES_MAX 8192u /* with the profile of a later build */
#define HELLO_ARENA_BYTES 32768

static void fail(struct peer_dial *dial, const char *reason)
{
    struct broker_shard *shard = dial->shard;
    uint64_t source = line_limit_source(LINE_LIMIT_SOURCE, dial->host, strlen(dial->host));
    source = line_limit_source(source, reason, strlen(reason));
    uint64_t missed = 0;
    if (line_limit_allows_source(&shard->unauthorized_lines, io_now_ns(shard->loop), source,
                                 &missed)) {
        trace_warn("broker %" PRIu32 " at %s:%u did not prove its identity: %s", dial->broker_id,
                   dial->host, dial->port, reason);
    }
    counter_add(&shard->stats.inter_broker_unauthorized, 1);
    peer_dial_close(dial);
}

static void say_hello(struct peer_dial *dial)
{
    const struct broker_shard *shard = dial->shard;
    struct cluster_directory own = shard->broker->own_directory;
    struct peer_hello_request hello;
    peer_hello_request_init(&hello);
    hello.cluster_id = shard->cluster_id;
    hello.broker_id = shard->broker_id;
    hello.incarnation = shard->broker->incarnation;
    hello.shard_count = shard->broker->shard_count;
    hello.shard_id = broker_shard_id(shard);
    hello.peer_host = wire_string_from(shard->config->peer_advertised_host);
    hello.peer_port = peer_port_advertised(shard);
    hello.directory_id = own.id;
    hello.first_start = (int64_t)own.first_start;
    hello.directory_starts = own.starts;
    hello.directory_starts_count = (int32_t)own.start_count;

    struct wire_writer writer;
    peer_request_frame_begin_as(&writer, PEER_HELLO_TYPE, HELLO_CORRELATION_ID,
                                wire_string_from(PEER_PROFILE_CLIENT_ID));
    peer_hello_request_encode(&hello, 0, &writer);
    peer_request_frame_send(&writer, dial->stream);
}

static struct peer_guard_claim claim_of(const struct peer_dial *dial)
{
    struct peer_guard_claim claim = {
        .uri_count = io_stream_peer_uri_count(dial->stream),
        .cluster_id = dial->shard->cluster_id,
        .broker_id = dial->broker_id,
        .dialled_broker_id = dial->broker_id,
    };
    claim.uri = claim.uri_count > 0 ? io_stream_peer_uri(dial->stream, 0) : NULL;
    return claim;
}

static void on_open(struct io_stream *stream)
{
    struct peer_dial *dial = io_stream_owner(stream);
    ensure(dial->state == PEER_DIAL_CONNECTING);
    struct peer_guard_claim claim = claim_of(dial);
    enum peer_guard_verdict verdict = peer_guard_decide(dial->shard->broker->guard, &claim);
    if (verdict != PEER_GUARD_PASSED) {
        fail(dial, peer_guard_text(verdict));
        return;
    }
    dial->state = PEER_DIAL_GREETING;
    io_timer_start(dial->shard->loop, &dial->timer,
                   io_now_ns(dial->shard->loop) + dial->connect_ms * NS_PER_MS);
    dial->greeted_ns = io_clock_ns(dial->shard->loop);
    dial->heard_at_hello = generations_latest(&dial->shard->generations, dial->broker_id);
    say_hello(dial);
}

/* Ends this process when the other broker has heard of a later generation of its data directory. */
static void check_own_generation(const struct peer_dial *dial, const struct peer_profile *profile)
{
    struct witness witness = {dial->broker_id, dial->directory_id};
    uint64_t own = own_generation_for(&dial->shard->broker->own_generations, &witness);
    if (profile->caller_generation > (int64_t)own) {
        broker_abandon_outdated(
            wire_string_from(cluster_directory_text(CLUSTER_DIRECTORY_OLD_COPY)));
    }
}

/* The errors of cluster_directory_error() concern the whole broker.  Every other error ends only
 * the connection. */
static bool check_error(struct peer_dial *dial, const struct peer_hello_response *response,
                        const struct peer_profile *profile)
{
    enum wire_error error = (enum wire_error)response->error_code;
    if (error == WIRE_ERROR_STALE_BROKER_EPOCH) {
        broker_abandon_outdated(response->message);
    }
    if (error == WIRE_ERROR_DUPLICATE_BROKER_REGISTRATION) {
        /* A displaced disk may return, but an older copy of that disk may not. */
        check_own_generation(dial, profile);
        broker_request_return(dial->shard->broker);
        peer_dial_give_up(dial, "this broker returns with a new directory id", false);
        return false;
    }
    if (error != WIRE_ERROR_NONE) {
        char reason[256];
        snprintf(reason, sizeof reason, "it refused PeerHello with error %d (%s): %.*s",
                 (int)response->error_code, wire_error_name(error), (int)response->message.length,
                 response->message.data);
        fail(dial, reason);
        return false;
    }
    return true;
}

/* Returns false when the other broker is, or may become, part of another cluster. */
static bool check_origin(struct peer_dial *dial, const struct peer_profile *profile)
{
    struct peer_origin own = peer_origin_own(dial->shard);
    dial->origin_verdict = peer_origin_compare(&own, &profile->origin);
    if (dial->origin_verdict == PEER_ORIGIN_UNDECIDED && !dial->asks_for_founders) {
        peer_dial_give_up(dial, "one of the two brokers does not know its cluster yet", false);
        return false;
    }
    if (dial->origin_verdict != PEER_ORIGIN_FOREIGN) {
        return true;
    }
    fail(dial, "its cluster has the same name, but was founded separately");
    return false;
}

/* Returns true when the data directories of the two brokers allow them to exchange messages. */
static bool check_directories(struct peer_dial *dial, const struct peer_hello_response *response)
{
    struct cluster_directory directory;
    if (!cluster_directory_take(&directory, &response->directory_id, response->first_start,
                                response->directory_starts, response->directory_starts_count)) {
        fail(dial, "its answer to PeerHello is invalid");
        return false;
    }
    if (given_up_directories_judge(dial->shard, dial->broker_id, &directory) !=
        CLUSTER_DIRECTORY_CURRENT) {
        fail(dial, "its data directory is out of date");
        return false;
    }
    return true;
}

/* Tells an older copy what it lacks, and hangs up.  The copy may never dial this broker: it knows
 * none that joined after it was taken. */
static void send_last_ping(struct peer_dial *dial, const struct peer_profile *profile,
                           uint64_t heard_generation)
{
    struct peer_ping_request ping;
    struct wire_writer writer;
    int16_t version = peer_profile_highest(profile, PEER_PING_TYPE, PEER_PING_VERSION_MAX);
    peer_ping_request_init(&ping);
    ping.directory_id = dial->shard->broker->own_directory.id;
    ping.heard_generation = (int64_t)heard_generation;
    peer_request_frame_begin(&writer, PEER_PING_TYPE, 0);
    peer_request_frame_set_version(&writer, version);
    peer_ping_request_encode(&ping, version, &writer);
    peer_request_frame_send(&writer, dial->stream);
    dial->is_closed_by_us = true;
    io_stream_close_after_sending(dial->stream);
}

/* Finds the generation of the answering directory that this broker knew at the hello.  Pings on
 * other connections may have overtaken a late answer.  Returns false when they may have raised the
 * result. */
static bool known_at_hello(const struct peer_dial *dial, uint64_t *number)
{
    const struct generation *heard = &dial->heard_at_hello;
    if (heard->number == 0 || uuid_equal(&heard->directory_id, &dial->directory_id)) {
        *number = heard->number;
        return true;
    }
    const struct generations *known = &dial->shard->generations;
    struct generation latest = generations_latest(known, dial->broker_id);
    *number = generations_find(known, dial->broker_id, &dial->directory_id);
    return latest.number == heard->number && uuid_equal(&latest.directory_id, &heard->directory_id);
}

/* Ends this process when the other broker has heard of a later generation of its data directory.
 * Returns false when the other broker's directory is the older copy, or when only another hello
 * can tell. */
static bool check_generations(struct peer_dial *dial, const struct peer_profile *profile)
{
    check_own_generation(dial, profile);
    uint64_t known = 0;
    bool is_exact = known_at_hello(dial, &known);
    if (profile->generation >= (int64_t)known) {
        return true;
    }
    if (!is_exact) {
        peer_dial_give_up(dial, "a ping has overtaken its answer to PeerHello", false);
        return false;
    }
    send_last_ping(dial, profile, known);
    fail(dial, "its data directory is out of date");
    return false;
}

/* Ends this process when the cluster is beyond this build.  Returns false when the other build is
 * too old.  Its level_max decides, because its recorded level is unknown while it starts. */
static bool check_build(struct peer_dial *dial, const struct peer_profile *profile)
{
    if (profile->unsupported_level != 0) {
        char reason[256];
        snprintf(reason, sizeof reason,
                 "the cluster is at %s %d, which this build does not support: start the broker "
                 "with a newer build",
                 profile->unsupported_feature, profile->unsupported_level);
        broker_abandon_outdated(wire_string_from(reason));
    }
    if (profile->features[CLUSTER_FEATURE_FLOTILLA].level_max < CLUSTER_LEVEL_FLOOR) {
        fail(dial,
             "its build is too old for a rolling upgrade: stop it, and start it with this one");
        return false;
    }
    int16_t ping_version = peer_profile_highest(profile, PEER_PING_TYPE, PEER_PING_VERSION_MAX);
    if (!peer_profile_serves(profile, RAFT_FRAME_TYPE, 0) ||
        ping_version < PEER_PING_VERSION_FLOOR) {
        fail(dial, "its build shares no version of RaftFrame or PeerPing with this one");
        return false;
    }
    return true;
}

static bool check_hello_response(struct peer_dial *dial, struct wire_cursor *cursor)
{
    struct peer_hello_response response;
    struct peer_profile profile;
    int32_t correlation_id = wire_read_int32(cursor);
    if (!peer_hello_response_decode(&response, 0, cursor) || !peer_profile_read(&profile, cursor) ||
        !wire_expect_end(cursor) || correlation_id != HELLO_CORRELATION_ID) {
        fail(dial, "its answer to PeerHello is invalid");
        return false;
    }
    struct peer_guard_claim claim = claim_of(dial);
    claim.cluster_id = response.cluster_id;
    claim.broker_id = response.broker_id;
    enum peer_guard_verdict verdict = peer_guard_decide(dial->shard->broker->guard, &claim);
    if (verdict != PEER_GUARD_PASSED) {
        fail(dial, peer_guard_text(verdict));
        return false;
    }
    dial->incarnation = response.incarnation;
    dial->directory_id = response.directory_id;
    dial->shard_count = response.shard_count;
    if (!check_error(dial, &response, &profile) || !check_origin(dial, &profile) ||
        !check_build(dial, &profile) || !check_directories(dial, &response) ||
        !check_generations(dial, &profile)) {
        return false;
    }
    dial->has_profile = true;
    dial->profile = profile;
    dial->profile.incarnation = dial->incarnation;
    return true;
}

static bool take_hello_response(struct peer_dial *dial, const uint8_t *frame, size_t length)
{
    struct wire_cursor cursor;
    struct arena arena;
    arena_init(&arena, HELLO_ARENA_BYTES);
    wire_cursor_init(&cursor, frame, length, &arena);
    bool is_good = check_hello_response(dial, &cursor);
    arena_free(&arena);
    bool is_failure = !is_good && dial->origin_verdict != PEER_ORIGIN_UNDECIDED;
    peer_request_count(dial->shard, PEER_HELLO_TYPE, !is_failure, dial->greeted_ns);
    if (is_good) {
        dial->state = PEER_DIAL_READY;
        io_timer_stop(dial->shard->loop, &dial->timer);
        dial->handler->on_ready(dial);
    }
    return is_good;
}

static bool take_frame(struct peer_dial *dial, const uint8_t *frame, size_t length)
{
    if (dial->state == PEER_DIAL_GREETING) {
        return take_hello_response(dial, frame, length);
    }
    if (dial->handler->on_frame == NULL || !dial->handler->on_frame(dial, frame, length)) {
        fail(dial, "an answer without a request");
        return false;
    }
    return true;
}

static void on_data(struct io_stream *stream)
{
    struct peer_dial *dial = io_stream_owner(stream);
    while (!dial->is_closed_by_us) {
        size_t length = 0;
        struct buf *buf = NULL;
        const uint8_t *input = io_stream_input(stream, &length, &buf);
        if (length < 4) {
            break;
        }
        size_t size = big_endian_get(input, 4);
        size_t max = dial->state == PEER_DIAL_READY ? RESPONSE_BYTES_MAX : HELLO_RESPONSE_BYTES_MAX;
        if (size < 4 || size > max) {
            fail(dial, "an answer of an invalid size");
            return;
        }
        if (length - 4 < size) {
            io_stream_expect(stream, 4 + size);
            break;
        }
        buf_reference(buf);
        io_stream_consume(stream, 4 + size);
        bool goes_on = take_frame(dial, input + 4, size);
        buf_release(buf);
        if (!goes_on) {
            return;
        }
    }
}

static void on_close(struct io_stream *stream, const char *reason)
{
    struct peer_dial *dial = io_stream_owner(stream);
    bool is_nobody_there =
        !dial->is_closed_by_us && (reason[0] == '\0' || strcmp(reason, "connection refused") == 0 ||
                                   strcmp(reason, "connection reset") == 0);
    if (dial->close_reason != NULL) {
        reason = dial->close_reason;
    }
    io_timer_stop(dial->shard->loop, &dial->timer);
    dial->stream = NULL;
    dial->state = PEER_DIAL_CLOSED;
    dial->handler->on_close(dial, reason[0] != '\0' ? reason : "closed",
                            is_nobody_there || dial->is_process_gone);
}

static const struct io_stream_handler dial_handler = {
    .on_open = on_open,
    .on_data = on_data,
    .on_close = on_close,
};

static void hello_timed_out(struct io_timer *timer)
{
    peer_dial_close(container_of(timer, struct peer_dial, timer));
}

void peer_dial_init(struct peer_dial *dial, struct broker_shard *shard,
                    const struct peer_dial_handler *handler)
{
    memset(dial, 0, sizeof *dial);
    dial->shard = shard;
    dial->handler = handler;
    io_timer_init(&dial->timer, hello_timed_out);
}

void peer_dial_open(struct peer_dial *dial, uint32_t broker_id, const char *host, uint16_t port,
                    uint32_t connect_ms)
{
    require(dial->state == PEER_DIAL_CLOSED && dial->stream == NULL);
    require(broker_id != 0 && broker_id != dial->shard->broker_id);
    dial->broker_id = broker_id;
    snprintf(dial->host, sizeof dial->host, "%s", host);
    dial->port = port;
    dial->connect_ms = connect_ms;
    dial->is_closed_by_us = false;
    dial->is_process_gone = false;
    dial->close_reason = NULL;
    dial->origin_verdict = PEER_ORIGIN_COMPATIBLE;
    dial->state = PEER_DIAL_CONNECTING;
    struct io_connect_options options = {
        .host = dial->host,
        .port = port,
        .tls = dial->shard->broker->peer_tls,
        .connect_ms = connect_ms,
    };
    dial->stream = io_stream_connect(dial->shard->loop, &options, &dial_handler, dial);
}

void peer_dial_close(struct peer_dial *dial)
{
    if (dial->state != PEER_DIAL_CLOSED && !dial->is_closed_by_us) {
        dial->is_closed_by_us = true;
        ensure(dial->stream != NULL);
        io_stream_close(dial->stream);
    }
}

void peer_dial_give_up(struct peer_dial *dial, const char *reason, bool process_gone)
{
    if (dial->state != PEER_DIAL_CLOSED && !dial->is_closed_by_us) {
        dial->close_reason = reason;
        dial->is_process_gone = process_gone;
        peer_dial_close(dial);
    }
}

bool peer_dial_may_send(const struct peer_dial *dial, const struct buf *frame)
{
    return peer_profile_serves(&dial->profile, peer_request_frame_type(frame),
                               peer_request_frame_version(frame));
}

uint16_t peer_port_advertised(const struct broker_shard *shard)
{
    return shard->config->peer_advertised_port != 0 ? shard->config->peer_advertised_port
                                                    : shard->broker->peer_port;
}

bool peer_address_find(const struct broker_shard *shard, uint32_t broker_id,
                       char host[CLUSTER_HOST_BYTES_MAX + 1], uint16_t *port)
{
    for (size_t i = 0; i < shard->config->controller_count; i++) {
        const struct broker_config_member *member = &shard->config->controllers[i];
        if (member->id == broker_id) {
            snprintf(host, CLUSTER_HOST_BYTES_MAX + 1, "%s", member->host);
            *port = member->port;
            return true;
        }
    }
    const struct cluster_broker *broker = cluster_broker_find(shard->metadata, broker_id);
    if (broker == NULL) {
        return peer_links_find_introduced(shard->links, broker_id, host, port);
    }
    snprintf(host, CLUSTER_HOST_BYTES_MAX + 1, "%s", broker->peer_host);
    *port = broker->peer_port;
    return true;
}
