/* SPDX-License-Identifier: Apache-2.0
 *
 * fake_io.c -- see fake_io.h.
 */
#include "fuzz/broker/fake_io.h"

#include "base/assert.h"
#include "io/file.h"
#include "io/loop.h"

#include <string.h>

#define TIMERS_MAX 16

static uint64_t now_ns;
static struct io_timer *timers[TIMERS_MAX]; /* by heap_position; the first place stays empty */
static struct io_turn_hook *turn_hook;
static struct list works = {{&works.head, &works.head}};

/* ---- The loop ---- */

void fake_loop_reset(void)
{
    for (size_t i = 0; i < TIMERS_MAX; i++) {
        require(timers[i] == NULL);
    }
    require(list_is_empty(&works));
    now_ns = NS_PER_MS;
}

void fake_loop_turn(uint64_t passed_ms)
{
    now_ns += passed_ms * NS_PER_MS;
    for (size_t i = 0; i < TIMERS_MAX; i++) {
        struct io_timer *timer = timers[i];
        if (timer != NULL && timer->deadline_ns <= now_ns) {
            io_timer_stop(NULL, timer);
            timer->fire(timer);
        }
    }
    turn_hook->run(turn_hook);
}

void fake_loop_work(void)
{
    if (!list_is_empty(&works)) {
        struct io_work *work = container_of(list_take_first(&works), struct io_work, node);
        work->run(work);
        work->done(work);
    }
}

uint64_t io_now_ns(const struct io_loop *loop)
{
    (void)loop;
    return now_ns;
}

uint64_t io_clock_ns(const struct io_loop *loop)
{
    return io_now_ns(loop);
}

int64_t io_wall_ms(const struct io_loop *loop)
{
    return (int64_t)(io_now_ns(loop) / NS_PER_MS);
}

void io_timer_init(struct io_timer *timer, void (*fire)(struct io_timer *timer))
{
    *timer = (struct io_timer){.fire = fire};
}

void io_timer_start(struct io_loop *loop, struct io_timer *timer, uint64_t deadline_ns)
{
    io_timer_stop(loop, timer);
    do {
        timer->heap_position++;
        ensure(timer->heap_position < TIMERS_MAX);
    } while (timers[timer->heap_position] != NULL);
    timers[timer->heap_position] = timer;
    timer->deadline_ns = deadline_ns;
}

void io_timer_stop(struct io_loop *loop, struct io_timer *timer)
{
    (void)loop;
    timers[timer->heap_position] = NULL;
    timer->heap_position = 0;
}

bool io_timer_is_running(const struct io_timer *timer)
{
    return timer->heap_position != 0;
}

void io_turn_hook_add(struct io_loop *loop, struct io_turn_hook *hook)
{
    (void)loop;
    turn_hook = hook;
}

void io_turn_hook_remove(struct io_loop *loop, struct io_turn_hook *hook)
{
    (void)loop;
    require(hook == turn_hook);
    turn_hook = NULL;
}

void io_loop_again(struct io_loop *loop)
{
    (void)loop;
}

void io_work_submit(struct io_loop *loop, struct io_work *work)
{
    (void)loop;
    require(!list_is_linked(&work->node));
    list_append(&works, &work->node);
}

void io_compute_submit(struct io_loop *loop, struct io_work *work)
{
    io_work_submit(loop, work);
}

/* ---- The peer's side of a stream ---- */

void fake_stream_open(struct io_stream *stream, struct io_address address)
{
    struct buf *sent = stream->sent != NULL ? stream->sent : buf_new(FAKE_STREAM_BYTES_MAX);
    sent->length_bytes = 0;
    *stream = (struct io_stream){.address = address, .sent = sent, .input = buf_new(1)};
}

void fake_stream_write(struct io_stream *stream, const void *bytes, size_t length)
{
    struct buf *sent = stream->sent;
    if (length <= FAKE_STREAM_BYTES_MAX - sent->length_bytes) {
        memcpy(sent->data + sent->length_bytes, bytes, length);
        sent->length_bytes += length;
    }
}

void fake_stream_read(struct io_stream *stream)
{
    stream->queued_bytes = 0;
}

/* Takes a new buf every time, so that the sanitizer sees a pointer without a reference. */
static void receive(struct io_stream *stream)
{
    size_t old_bytes = 0;
    const uint8_t *old = io_stream_input(stream, &old_bytes, NULL);
    size_t new_bytes = stream->sent->length_bytes - stream->received_bytes;
    struct buf *input = buf_new(old_bytes + new_bytes);
    memcpy(input->data, old, old_bytes);
    memcpy(input->data + old_bytes, stream->sent->data + stream->received_bytes, new_bytes);
    input->length_bytes = old_bytes + new_bytes;
    buf_release(stream->input);
    stream->input = input;
    stream->consumed_bytes = 0;
    stream->received_bytes += new_bytes;
    if (input->length_bytes >= stream->expected_bytes) {
        stream->expected_bytes = 0;
        stream->handler->on_data(stream);
    }
}

void fake_stream_turn(struct io_stream *stream)
{
    if (stream->handler == NULL) {
        return;
    }
    if (stream->is_closing || (stream->closes_after_sending && stream->queued_bytes == 0)) {
        stream->handler->on_close(stream, "");
        stream->handler = NULL;
        buf_release(stream->input);
    } else if (!stream->is_paused && stream->received_bytes < stream->sent->length_bytes) {
        receive(stream);
    }
}

/* ---- The owner's side ---- */

void io_stream_adopt(struct io_stream *stream, const struct io_stream_handler *handler, void *owner)
{
    stream->handler = handler;
    stream->owner = owner;
}

void *io_stream_owner(const struct io_stream *stream)
{
    return stream->owner;
}

const struct io_address *io_stream_peer_address(const struct io_stream *stream)
{
    return &stream->address;
}

struct io_address io_stream_local_address(const struct io_stream *stream)
{
    return stream->address;
}

const char *io_stream_peer_subject(const struct io_stream *stream)
{
    (void)stream;
    return NULL;
}

const uint8_t *io_stream_input(struct io_stream *stream, size_t *length, struct buf **buf)
{
    *length = stream->input->length_bytes - stream->consumed_bytes;
    if (buf != NULL) {
        *buf = stream->input;
    }
    return stream->input->data + stream->consumed_bytes;
}

void io_stream_consume(struct io_stream *stream, size_t length)
{
    require(length <= stream->input->length_bytes - stream->consumed_bytes);
    stream->consumed_bytes += length;
    stream->expected_bytes = 0;
}

void io_stream_expect(struct io_stream *stream, size_t length)
{
    stream->expected_bytes = length;
}

void io_stream_limit_input(struct io_stream *stream, size_t bytes)
{
    (void)stream;
    (void)bytes;
}

void io_stream_pause(struct io_stream *stream)
{
    stream->is_paused = true;
}

void io_stream_resume(struct io_stream *stream)
{
    stream->is_paused = false;
}

void io_stream_send(struct io_stream *stream, struct buf_slice slice)
{
    require(slice.data + slice.length_bytes <= slice.buf->data + slice.buf->length_bytes);
    stream->queued_bytes += slice.length_bytes;
}

void io_stream_send_file(struct io_stream *stream, struct io_file *file, uint64_t position,
                         size_t length)
{
    (void)file;
    (void)position;
    stream->queued_bytes += length;
}

size_t io_stream_queued_bytes(const struct io_stream *stream)
{
    return stream->queued_bytes;
}

void io_stream_close(struct io_stream *stream)
{
    stream->is_closing = true;
}

void io_stream_close_after_sending(struct io_stream *stream)
{
    stream->closes_after_sending = true;
}
