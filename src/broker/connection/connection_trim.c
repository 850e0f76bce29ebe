/* SPDX-License-Identifier: Apache-2.0
 *
 * connection_trim.c -- returns freed memory to the system after a flood of connections or of
 * large frames, and after the heap in use has fallen: by deleted groups, topics or anything else.
 *
 * The allocator keeps freed pages that lie between used ones.  Returning them takes milliseconds,
 * and is wasted while a fast flood lasts.  So a thread beside the loop does it in the first quiet
 * second, and during a slow flood every few seconds.
 *
 * Locality: the shard of the connections.
 */
#include "broker/connection/connection_trim.h"

#include "broker/connection/connection_internal.h"
#include "broker/state/broker_shard.h"
#include "io/process.h"

#define LOOK_NS 1000000000ull
#define PAUSE_NS 5000000000ull   /* least time between two trims */
#define CONNECTION_BYTES 16384u  /* the estimate for a connection without requests */
#define FLOOD_BYTES (512u << 10) /* worth a trim; within one look, a fast flood */
#define LARGE_FRAME_BYTES (256u << 10)
#define LOAD_OVER_NS 3000000000ull /* by then idle logs have released the frames */
#define HEAP_LOOK_NS 2000000000ull
#define HEAP_FALL_BYTES_MIN (2u << 20)     /* a fall is worth a trim from this size on, */
#define HEAP_FALL_DIVISOR 8                /* and from this part of the heap on */
#define SMALL_HEAP_BYTES (16u << 20)       /* is trimmed quickly, */
#define SMALL_FALL_BYTES_MIN (256u << 10)  /* and so also after a small fall, */
#define SMALL_FALL_PAUSE_NS 30000000000ull /* but less often */

static void run(struct io_work *work)
{
    (void)work;
    io_process_trim_memory();
}

static void done(struct io_work *work)
{
    container_of(work, struct memory_trim, work)->is_running = false;
}

static void look(struct io_timer *timer)
{
    struct connection_table *table = container_of(timer, struct connection_table, trim.timer);
    struct memory_trim *trim = &table->trim;
    struct io_loop *loop = table->shard->loop;
    bool is_flooded = trim->recent_bytes >= FLOOD_BYTES;
    trim->recent_bytes = 0;
    if (trim->freed_bytes < FLOOD_BYTES || table->is_closing) {
        return;
    }
    if (is_flooded || trim->is_running || io_now_ns(loop) < trim->next_ns) {
        io_timer_start(loop, timer, io_now_ns(loop) + LOOK_NS);
        return;
    }
    trim->freed_bytes = 0;
    trim->next_ns = io_now_ns(loop) + PAUSE_NS;
    trim->is_running = true;
    io_work_submit(loop, &trim->work);
}

static void trim_soon(struct memory_trim *trim)
{
    trim->freed_bytes += FLOOD_BYTES;
    if (!io_timer_is_running(&trim->timer)) {
        look(&trim->timer);
    }
}

static void load_over(struct io_timer *timer)
{
    trim_soon(container_of(timer, struct memory_trim, load_timer));
}

/* Compares peaks, so that a steady load that allocates and frees in turn causes no trim. */
static void look_at_heap(struct io_timer *timer)
{
    struct connection_table *table = container_of(timer, struct connection_table, trim.heap_timer);
    struct memory_trim *trim = &table->trim;
    uint64_t recent_bytes = io_process_take_memory_peak();
    trim->heap_bytes = recent_bytes > trim->heap_bytes ? recent_bytes : trim->heap_bytes;
    uint64_t fall_bytes = trim->heap_bytes - recent_bytes;
    bool is_large_fall =
        fall_bytes >= HEAP_FALL_BYTES_MIN && fall_bytes >= trim->heap_bytes / HEAP_FALL_DIVISOR;
    bool is_small_fall = fall_bytes >= SMALL_FALL_BYTES_MIN &&
                         trim->heap_bytes <= SMALL_HEAP_BYTES &&
                         io_now_ns(table->shard->loop) >= trim->next_ns + SMALL_FALL_PAUSE_NS;
    if (is_large_fall || is_small_fall) {
        trim->heap_bytes = recent_bytes;
        trim_soon(trim);
    }
    connection_trim_watch_heap(table);
}

void connection_trim_watch_heap(struct connection_table *table)
{
    struct io_loop *loop = table->shard->loop;
    io_timer_start(loop, &table->trim.heap_timer, io_now_ns(loop) + HEAP_LOOK_NS);
}

void connection_trim_note_frame(struct connection_table *table, size_t frame_bytes)
{
    struct io_loop *loop = table->shard->loop;
    if (frame_bytes >= LARGE_FRAME_BYTES) {
        io_timer_start(loop, &table->trim.load_timer, io_now_ns(loop) + LOAD_OVER_NS);
    }
}

void connection_trim_init(struct connection_table *table)
{
    table->trim.work = (struct io_work){.run = run, .done = done};
    list_node_init(&table->trim.work.node);
    io_timer_init(&table->trim.timer, look);
    io_timer_init(&table->trim.load_timer, load_over);
    io_timer_init(&table->trim.heap_timer, look_at_heap);
}

void connection_trim_note_end(const struct connection *connection)
{
    struct memory_trim *trim = &connection->shard->connections->trim;
    struct io_loop *loop = connection->shard->loop;
    size_t bytes = CONNECTION_BYTES + connection->held_bytes +
                   (connection->partial_ns != 0 ? connection->next_frame_bytes : 0);
    trim->freed_bytes += bytes;
    trim->recent_bytes += bytes;
    if (!io_timer_is_running(&trim->timer)) {
        io_timer_start(loop, &trim->timer, io_now_ns(loop) + LOOK_NS);
    }
}
