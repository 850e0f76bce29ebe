/* SPDX-License-Identifier: Apache-2.0
 *
 * loop_internal.h -- the state of the loop.
 *
 * A watch is a file descriptor for which the loop waits.  A source is a queue that other threads
 * fill (flusher, worker, mailbox).  The loop checks all sources in every turn, and before it
 * sleeps.
 *
 * Two words in sequentially consistent order prevent lost wake-ups.  The loop sets is_sleeping,
 * then checks its sources; another thread fills the source, then checks is_sleeping.  At least one
 * of them sees the other's write, and a loop that is awake gets no wake-up.
 *
 * Private: others use io/loop.h.
 */
#ifndef IO_LOOP_INTERNAL_H
#define IO_LOOP_INTERNAL_H

#include "base/list.h"
#include "base/prng.h"
#include "io/loop.h"
#include "io/names.h"
#include "io/timers.h"
#include "io/turn_meter.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/epoll.h>
#include <sys/uio.h>

#define IO_EVENTS_PER_TURN 128
#define IO_CACHE_LINE_BYTES 64

/* One record of TLS is 16 KiB, so a gathered write of this size makes four. */
#define IO_SCRATCH_BYTES 65536
#define IO_GATHER_MAX 1024 /* IOV_MAX of Linux */

struct buf;

struct io_watch {
    int fd;          /* -1: not watched */
    uint32_t events; /* waited for, in epoll's bits */
    void (*ready)(struct io_watch *watch, uint32_t events);
};

/* Returns 0 or a negative errno. */
int io_watch_add(struct io_loop *loop, struct io_watch *watch, int fd, uint32_t events);
void io_watch_change(struct io_loop *loop, struct io_watch *watch, uint32_t events);
/* Also drops events that the loop has already fetched in this turn, so the watch may be freed. */
void io_watch_remove(struct io_loop *loop, struct io_watch *watch);

struct io_source {
    struct list_node node;
    /* Returns true when deliver has work.  Reads the other threads' writes in sequentially
     * consistent order. */
    bool (*is_pending)(struct io_source *source);
    void (*deliver)(struct io_source *source);
    /* Passes the messages of this turn to other threads; may be NULL. */
    void (*publish)(struct io_source *source);
};

/* Sources deliver in the order they were added. */
void io_source_add(struct io_loop *loop, struct io_source *source);
void io_source_remove(struct io_source *source);

/* Wakes the loop if it sleeps.  Callable on any thread and in signal handlers, after the source was
 * filled. */
void io_loop_wake(struct io_loop *loop);

struct io_loop {
    int epoll_fd;
    struct io_watch wake; /* an eventfd */
    uint64_t now_ns;
    uint64_t boot_ns;
    int64_t wall_ms;
    uint64_t turn_end_ns; /* of the last turn */
    bool is_stopped;
    bool is_again_wanted;
    struct prng prng;
    struct io_timers timers;
    struct list hooks;
    struct list_node *next_hook; /* while hooks run */
    struct list sources;
    struct io_turn_meter meter;

    struct epoll_event events[IO_EVENTS_PER_TURN];
    int event_count;

    struct io_flusher *flusher;
    struct io_job_thread *worker;
    struct io_job_thread *long_worker;
    struct io_job_thread *sync_worker;
    struct io_job_thread *compute_worker;
    struct io_job_thread *handshake_worker;

    struct io_names *names; /* shared by the shards */
    struct io_names_reader names_reader;
    struct io_source names_source;
    struct list dials; /* dials that wait for the address */

    struct list streams;           /* all of them */
    struct list streams_due;       /* a handler is to be called */
    struct list streams_to_send;   /* something to send or to close at the end of the turn */
    struct list streams_to_verify; /* against renewed CA certificates */
    struct list closings;          /* of unlinked files */
    struct buf *receive_spare;     /* one empty receive buffer, or NULL */
    uint8_t *scratch;              /* IO_SCRATCH_BYTES, made at first use */
    struct iovec *gather;          /* IO_GATHER_MAX, made at first use */

    char padding[IO_CACHE_LINE_BYTES];
    _Atomic bool is_sleeping; /* written by other threads as well: on a line of its own */
    char padding_after[IO_CACHE_LINE_BYTES];
};

/* The parts of a turn that handle streams, and the end of all streams. */
void io_streams_attend(struct io_loop *loop);
void io_streams_send(struct io_loop *loop);
void io_streams_free(struct io_loop *loop);

/* Returns the loop that this thread is running, or NULL. */
struct io_loop *io_loop_of_thread(void);
/* closer.c: follows the end of the workers. */
void io_closings_free(struct io_loop *loop);

/* connect.c: between begin and end the loop is told about resolved names. */
void io_dials_begin(struct io_loop *loop, struct io_names *names);
void io_dials_end(struct io_loop *loop);

#endif
