/* SPDX-License-Identifier: Apache-2.0
 *
 * handshake.c -- see handshake.h.
 */
#define _DEFAULT_SOURCE
#include "io/handshake.h"

#include "base/assert.h"
#include "base/memory.h"
#include "io/worker.h"

#include <errno.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#define PATIENCE_NS 1000000000U
#define RECORD_HEAD_BYTES 5
#define RECORD_BODY_BYTES_MAX 16384
#define RECORD_TYPE_HANDSHAKE 22
#define DISCARD_BYTES_MAX 131072

enum stage {
    STAGE_GREETING, /* the first record is incomplete */
    STAGE_QUEUED,
    STAGE_COMPUTING,
    STAGE_AWAITING,
    STAGE_REFUSED, /* the client is to read the alert and to close */
};

struct io_handshake {
    struct io_work work;
    struct list_node node;            /* handshakes->queued or ->answered */
    struct io_handshakes *handshakes; /* NULL after leaving */
    struct io_stream *stream;
    enum stage stage;
    enum io_tls_result result; /* of the work */
    int low_water_bytes;       /* bytes that the socket waits for; 0: not set */
    size_t discarded_bytes;
    uint64_t overdue_ns; /* time from which the place can be lost; 0 before the first step */
};

/* Epoll reports a broken connection even to a watch without events, but only once to this one. */
static void ignore_socket(struct io_stream *stream)
{
    io_watch_change(stream->loop, &stream->watch, EPOLLONESHOT);
}

/* ---- Places ---- */

static void give_places_soon(struct io_handshakes *handshakes)
{
    if (!list_is_empty(&handshakes->queued)) {
        io_timer_start(handshakes->loop, &handshakes->timer, io_now_ns(handshakes->loop));
    }
}

static void submit(struct io_handshake *handshake)
{
    struct io_loop *loop = handshake->stream->loop;
    handshake->stage = STAGE_COMPUTING;
    ignore_socket(handshake->stream);
    io_compute_worker_submit(loop, loop->handshake_worker, &handshake->work);
}

/* Frees the place of the slowest client.  Returns false when no client is overdue. */
static bool displace(struct io_handshakes *handshakes)
{
    list_for_each(&handshakes->answered, node)
    {
        struct io_handshake *slow = container_of(node, struct io_handshake, node);
        if (slow->overdue_ns > io_now_ns(handshakes->loop)) {
            io_timer_start(handshakes->loop, &handshakes->timer, slow->overdue_ns);
            return false;
        }
        if (slow->stage == STAGE_AWAITING) {
            io_stream_fail(slow->stream, "too slow while other TLS handshakes were waiting");
            io_handshake_leave(slow->stream);
            return true;
        }
    }
    return false;
}

static void give_places(struct io_timer *timer)
{
    struct io_handshakes *handshakes = container_of(timer, struct io_handshakes, timer);
    while (!list_is_empty(&handshakes->queued) &&
           (handshakes->free_places > 0 || displace(handshakes))) {
        struct list_node *node = list_take_first(&handshakes->queued);
        handshakes->free_places--;
        submit(container_of(node, struct io_handshake, node));
    }
}

void io_handshake_leave(struct io_stream *stream)
{
    struct io_handshake *handshake = stream->handshake;
    if (handshake == NULL || handshake->handshakes == NULL) {
        return;
    }
    list_remove(&handshake->node);
    if (handshake->stage == STAGE_COMPUTING || handshake->stage == STAGE_AWAITING) {
        handshake->handshakes->free_places++;
        give_places_soon(handshake->handshakes);
    }
    handshake->handshakes = NULL;
}

/* ---- The first record ---- */

static void set_low_water(struct io_handshake *handshake, int bytes)
{
    handshake->low_water_bytes = bytes;
    (void)setsockopt(handshake->stream->watch.fd, SOL_SOCKET, SO_RCVLOWAT, &bytes, sizeof bytes);
}

/* Returns the bytes that OpenSSL needs for its first decision. */
static int first_record_bytes(int fd)
{
    uint8_t head[RECORD_HEAD_BYTES];
    if (recv(fd, head, sizeof head, MSG_PEEK) != sizeof head || head[0] != RECORD_TYPE_HANDSHAKE) {
        return RECORD_HEAD_BYTES;
    }
    int body_bytes = head[3] << 8 | head[4];
    return RECORD_HEAD_BYTES + (body_bytes <= RECORD_BODY_BYTES_MAX ? body_bytes : 0);
}

/* A socket that is ready below its low-water mark has ended, which OpenSSL then finds. */
static void greet(struct io_handshake *handshake)
{
    struct io_stream *stream = handshake->stream;
    int arrived_bytes = 0;
    (void)ioctl(stream->watch.fd, FIONREAD, &arrived_bytes);
    int needed_bytes = first_record_bytes(stream->watch.fd);
    if (arrived_bytes < needed_bytes && needed_bytes > handshake->low_water_bytes) {
        set_low_water(handshake, needed_bytes);
        return;
    }
    if (handshake->low_water_bytes > 0) {
        set_low_water(handshake, 1);
    }
    handshake->stage = STAGE_QUEUED;
    ignore_socket(stream);
    list_append(&handshake->handshakes->queued, &handshake->node);
    give_places_soon(handshake->handshakes);
}

/* ---- Refusal ---- */

/* Closing a socket with unread bytes resets the connection, and the client would lose the alert
 * that names its mistake.  The deadline of the handshake ends the wait. */
static void refuse(struct io_handshake *handshake)
{
    struct io_stream *stream = handshake->stream;
    snprintf(stream->reason, sizeof stream->reason, "%s",
             stream->session != NULL ? io_tls_session_reason(stream->session) : "TLS: no session");
    io_tls_session_free(stream->session);
    stream->session = NULL;
    io_handshake_leave(stream);
    handshake->stage = STAGE_REFUSED;
    shutdown(stream->watch.fd, SHUT_WR);
    io_watch_change(stream->loop, &stream->watch, EPOLLIN);
}

static void discard(struct io_handshake *handshake)
{
    uint8_t bytes[RECORD_BODY_BYTES_MAX];
    ssize_t got = recv(handshake->stream->watch.fd, bytes, sizeof bytes, 0);
    handshake->discarded_bytes += got > 0 ? (size_t)got : 0;
    if (got == 0 || (got < 0 && errno != EAGAIN) ||
        handshake->discarded_bytes > DISCARD_BYTES_MAX) {
        io_stream_close(handshake->stream);
    }
}

/* ---- Steps ---- */

/* Runs on the other thread. */
static void compute(struct io_work *work)
{
    struct io_handshake *handshake = container_of(work, struct io_handshake, work);
    struct io_stream *stream = handshake->stream;
    if (stream->session == NULL) {
        stream->session = io_tls_session_new(stream->tls, stream->watch.fd, NULL);
    }
    handshake->result =
        stream->session != NULL ? io_tls_session_handshake(stream->session) : IO_TLS_FAILED;
}

static void computed(struct io_work *work)
{
    struct io_handshake *handshake = container_of(work, struct io_handshake, work);
    struct io_stream *stream = handshake->stream;
    enum io_tls_result result = handshake->result;
    handshake->stage = STAGE_AWAITING;
    if (stream->is_closing) {
        io_stream_set_to_send(stream);
        return;
    }
    if (result == IO_TLS_FAILED) {
        refuse(handshake);
        return;
    }
    give_places_soon(handshake->handshakes);
    if (result == IO_TLS_DONE) {
        io_handshake_end(stream);
    } else if (handshake->overdue_ns == 0) {
        handshake->overdue_ns = io_now_ns(stream->loop) + PATIENCE_NS;
        list_append(&handshake->handshakes->answered, &handshake->node);
    }
    io_stream_follow_handshake(stream, result);
}

void io_handshake_continue(struct io_handshake *handshake)
{
    switch (handshake->stage) {
    case STAGE_GREETING:
        greet(handshake);
        break;
    case STAGE_QUEUED: /* only a broken connection is reported */
        io_stream_fail_errno(handshake->stream, ECONNRESET);
        break;
    case STAGE_COMPUTING:
        break;
    case STAGE_AWAITING:
        submit(handshake);
        break;
    case STAGE_REFUSED:
        discard(handshake);
        break;
    }
}

bool io_handshake_is_computing(const struct io_stream *stream)
{
    return stream->handshake != NULL && stream->handshake->stage == STAGE_COMPUTING;
}

/* ---- Beginning and end ---- */

void io_handshake_begin(struct io_handshakes *handshakes, struct io_stream *stream)
{
    require(stream->handshake == NULL && stream->tls != NULL);
    stream->handshake = memory_allocate(sizeof *stream->handshake);
    *stream->handshake = (struct io_handshake){
        .work = {.run = compute, .done = computed}, .handshakes = handshakes, .stream = stream};
    list_node_init(&stream->handshake->node);
}

void io_handshake_end(struct io_stream *stream)
{
    io_handshake_leave(stream);
    memory_free(stream->handshake);
    stream->handshake = NULL;
}

void io_handshakes_init(struct io_handshakes *handshakes, struct io_loop *loop, uint32_t places)
{
    handshakes->loop = loop;
    handshakes->free_places = places;
    list_init(&handshakes->queued);
    list_init(&handshakes->answered);
    io_timer_init(&handshakes->timer, give_places);
}

void io_handshakes_stop(struct io_handshakes *handshakes)
{
    require(list_is_empty(&handshakes->queued) && list_is_empty(&handshakes->answered));
    io_timer_stop(handshakes->loop, &handshakes->timer);
}
