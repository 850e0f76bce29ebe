/* SPDX-License-Identifier: Apache-2.0
 *
 * connect.c -- dialling: from a host and a port to a connected socket.
 *
 * A literal address is dialled at once, a name when it is looked up (names.h).  Where that takes
 * long, the addresses that the name had before are dialled.
 *
 * An address that does not answer within NEXT_ADDRESS_MS is not given up, but the next one is tried
 * beside it: the first that answers wins (RFC 8305).
 *
 * Locality: the loop's own thread.
 */
#define _GNU_SOURCE
#include "base/assert.h"
#include "base/memory.h"
#include "io/address.h"
#include "io/names.h"
#include "io/stream_internal.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define LOOK_UP_MS 5000      /* for a name of which no address is known; it can be dialled again */
#define KNOWN_ADDRESS_MS 200 /* so long a look-up may take before known addresses are dialled */
#define NEXT_ADDRESS_MS 250

struct attempt {
    struct io_watch watch; /* on a socket that is being connected */
    struct io_dial *dial;
    struct io_address address;
};

struct io_dial {
    struct io_stream *stream;
    struct list_node node; /* loop->dials */
    struct io_timer timer; /* of the look-up, then of the next attempt */
    char host[IO_NAME_SIZE];
    uint16_t port;
    uint32_t connect_ms;
    uint32_t count;
    uint32_t begun; /* attempts */
    uint32_t open;  /* of these are under way */
    int error;      /* of the last attempt that failed */
    struct attempt attempts[IO_NAME_ADDRESSES_MAX];
};

const char *io_dial_host(const struct io_dial *dial)
{
    return dial->host;
}

static void attempt_end(struct attempt *attempt)
{
    if (attempt->watch.fd >= 0) {
        int fd = attempt->watch.fd;
        io_watch_remove(attempt->dial->stream->loop, &attempt->watch);
        close(fd);
        attempt->dial->open--;
    }
}

void io_dial_abandon(struct io_stream *stream)
{
    struct io_dial *dial = stream->dial;
    if (dial == NULL) {
        return;
    }
    for (uint32_t i = 0; i < dial->begun; i++) {
        attempt_end(&dial->attempts[i]);
    }
    io_timer_stop(stream->loop, &dial->timer);
    list_remove(&dial->node);
    stream->dial = NULL;
    memory_free(dial);
}

/* ---- Connecting ---- */

/* 0 when the connection is under way, else the errno. */
static int attempt_begin(struct attempt *attempt)
{
    int fd = socket(attempt->address.family == 6 ? AF_INET6 : AF_INET,
                    SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return errno;
    }
    struct sockaddr_storage storage;
    socklen_t length = io_address_to_kernel(&attempt->address, &storage);
    if (connect(fd, (struct sockaddr *)&storage, length) != 0 && errno != EINPROGRESS) {
        int error = errno;
        close(fd);
        return error;
    }
    int result = io_watch_add(attempt->dial->stream->loop, &attempt->watch, fd, EPOLLOUT);
    if (result != 0) {
        close(fd);
        return -result;
    }
    attempt->dial->open++;
    return 0;
}

/* Begins the next attempt; the stream fails when none is left and all have failed. */
static void dial_next(struct io_dial *dial)
{
    struct io_loop *loop = dial->stream->loop;
    while (dial->begun < dial->count) {
        int error = attempt_begin(&dial->attempts[dial->begun++]);
        if (error == 0) {
            io_timer_start(loop, &dial->timer, io_now_ns(loop) + NEXT_ADDRESS_MS * NS_PER_MS);
            return;
        }
        dial->error = error;
    }
    if (dial->open == 0) {
        io_stream_fail_errno(dial->stream, dial->error);
    }
}

static bool is_same_host(const struct io_address *one, const struct io_address *other)
{
    return one->family == other->family && memcmp(one->bytes, other->bytes, sizeof one->bytes) == 0;
}

/* On one host, dialling a port nobody listens on can meet the very port the kernel lent the
 * dialling socket, and TCP then connects the socket to itself.  It would also keep the port from
 * its owner. */
static bool attempt_reached_itself(const struct attempt *attempt)
{
    struct sockaddr_storage storage;
    socklen_t length = sizeof storage;
    struct io_address own;
    const struct io_address *peer = &attempt->address;
    return getsockname(attempt->watch.fd, (struct sockaddr *)&storage, &length) == 0 &&
           io_address_from_kernel(&own, (const struct sockaddr *)&storage) &&
           own.port == peer->port && is_same_host(&own, peer);
}

/* The socket became writable, or failed. */
static void attempt_ready(struct io_watch *watch, uint32_t events)
{
    struct attempt *attempt = container_of(watch, struct attempt, watch);
    struct io_dial *dial = attempt->dial;
    struct io_stream *stream = dial->stream;
    int fd = watch->fd;
    int error = 0;
    socklen_t length = sizeof error;
    (void)events;
    if (stream->is_closing) {
        return;
    }
    if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &length) != 0) {
        error = errno;
    }
    if (error == 0 && attempt_reached_itself(attempt)) {
        error = ECONNREFUSED;
    }
    if (error != 0) {
        attempt_end(attempt);
        dial->error = error;
        dial_next(dial);
        return;
    }
    io_watch_remove(stream->loop, watch); /* the socket is the stream's now */
    dial->open--;
    stream->peer = attempt->address;
    io_stream_connected(stream, fd);
    io_dial_abandon(stream);
}

static void dial_connect(struct io_dial *dial, const struct io_address *addresses, uint32_t count)
{
    struct io_stream *stream = dial->stream;
    struct io_loop *loop = stream->loop;
    list_remove(&dial->node);
    for (uint32_t i = 0; i < count; i++) {
        dial->attempts[i] = (struct attempt){
            .watch = {.fd = -1, .ready = attempt_ready}, .dial = dial, .address = addresses[i]};
        dial->attempts[i].address.port = dial->port;
    }
    dial->count = count;
    io_stream_move(stream, IO_STREAM_CONNECTING);
    io_timer_start(loop, &stream->deadline, io_now_ns(loop) + dial->connect_ms * NS_PER_MS);
    dial_next(dial);
}

/* ---- Looking up ---- */

static void dial_fail_look_up(struct io_dial *dial, const char *cause)
{
    char reason[IO_REASON_SIZE];
    snprintf(reason, sizeof reason, "cannot resolve host: %s", cause);
    io_stream_fail(dial->stream, reason);
}

/* At the beginning, when a look-up has ended, and when this one has lasted too long. */
static void dial_ask(struct io_dial *dial, bool is_late)
{
    struct io_loop *loop = dial->stream->loop;
    struct io_name_answer answer;
    if (dial->stream->is_closing) {
        return;
    }
    io_names_ask(loop->names, dial->host, io_now_ns(loop), &answer);
    if (answer.count > 0 && (answer.is_final || is_late)) {
        dial_connect(dial, answer.addresses, answer.count);
    } else if (answer.is_final) {
        dial_fail_look_up(dial, answer.reason);
    } else if (is_late) {
        dial_fail_look_up(dial, "no answer yet");
    } else if (!io_timer_is_running(&dial->timer)) {
        uint64_t patience_ms = answer.count > 0 ? KNOWN_ADDRESS_MS : LOOK_UP_MS;
        io_timer_start(loop, &dial->timer, io_now_ns(loop) + patience_ms * NS_PER_MS);
    }
}

enum io_host_verdict io_host_compare(struct io_loop *loop, const char *host,
                                     const struct io_address *address)
{
    struct io_address literal;
    struct io_name_answer answer;
    if (io_address_parse(&literal, host, 0)) {
        return is_same_host(&literal, address) ? IO_HOST_SAME : IO_HOST_OTHER;
    }
    if (strlen(host) >= IO_NAME_SIZE) {
        return IO_HOST_OTHER;
    }
    io_names_ask(loop->names, host, io_now_ns(loop), &answer);
    for (uint32_t i = 0; i < answer.count; i++) {
        if (is_same_host(&answer.addresses[i], address)) {
            return IO_HOST_SAME;
        }
    }
    return answer.is_final ? IO_HOST_OTHER : IO_HOST_UNDECIDED;
}

static void dial_timer_fired(struct io_timer *timer)
{
    struct io_dial *dial = container_of(timer, struct io_dial, timer);
    if (dial->stream->is_closing) {
        return;
    }
    if (dial->stream->state == IO_STREAM_RESOLVING) {
        dial_ask(dial, true);
    } else {
        dial_next(dial);
    }
}

static bool dials_have_news(struct io_source *source)
{
    return atomic_load(&container_of(source, struct io_loop, names_source)->names_reader.has_news);
}

static void dials_hear_news(struct io_source *source)
{
    struct io_loop *loop = container_of(source, struct io_loop, names_source);
    atomic_store(&loop->names_reader.has_news, false);
    list_for_each(&loop->dials, node)
    {
        dial_ask(container_of(node, struct io_dial, node), false);
    }
}

void io_dials_begin(struct io_loop *loop, struct io_names *names)
{
    list_init(&loop->dials);
    loop->names = names;
    loop->names_reader.loop = loop;
    io_names_join(names, &loop->names_reader);
    loop->names_source.is_pending = dials_have_news;
    loop->names_source.deliver = dials_hear_news;
    io_source_add(loop, &loop->names_source);
}

void io_dials_end(struct io_loop *loop)
{
    io_source_remove(&loop->names_source);
    io_names_leave(loop->names, &loop->names_reader);
}

struct io_stream *io_stream_connect(struct io_loop *loop, const struct io_connect_options *options,
                                    const struct io_stream_handler *handler, void *owner)
{
    require(handler->on_open != NULL && handler->on_data != NULL && handler->on_close != NULL);
    struct io_stream *stream = io_stream_new(loop, IO_STREAM_RESOLVING);
    stream->handler = handler;
    stream->owner = owner;
    stream->tls = options->tls;
    if (strlen(options->host) >= IO_NAME_SIZE) {
        io_stream_fail(stream, "cannot resolve host: name too long");
        return stream;
    }
    struct io_dial *dial = memory_allocate_zeroed(sizeof *dial);
    struct io_address literal;
    dial->stream = stream;
    dial->port = options->port;
    dial->connect_ms = options->connect_ms;
    memcpy(dial->host, options->host, strlen(options->host) + 1);
    io_timer_init(&dial->timer, dial_timer_fired);
    list_append(&loop->dials, &dial->node);
    stream->dial = dial;
    if (io_address_parse(&literal, dial->host, dial->port)) {
        dial_connect(dial, &literal, 1);
    } else {
        dial_ask(dial, false);
    }
    return stream;
}
