/* SPDX-License-Identifier: Apache-2.0
 *
 * loop.h -- the event loop of a shard: time, random numbers, timers and the turn.
 *
 * Only the module io calls the kernel.  All modules above take time and random numbers from here.
 * A simulator replaces this module as a whole by another implementation of these headers.
 *
 * A turn: wait -> complete I/O (streams, flushes, works) -> deliver mailboxes -> fire timers ->
 * turn hooks, in the order they were added -> send what the streams have queued.  Handlers
 * therefore never see a half-finished turn, and whatever they queue leaves in one batch.
 *
 * Locality: every function is called on the loop's own thread, unless it says otherwise.
 */
#ifndef IO_LOOP_H
#define IO_LOOP_H

#include "base/list.h"
#include "base/time_units.h"

#include <stdbool.h>
#include <stdint.h>

struct io_loop;

/* Returns a new loop.  seed: of the random numbers; 0: a seed from the kernel. */
struct io_loop *io_loop_new(uint64_t seed);
/* Returns a loop that shares the resolved host names of another one. */
struct io_loop *io_loop_new_beside(const struct io_loop *other, uint64_t seed);
/* Frees a loop that does not run any more; call this after joining its thread.  Executes submitted
 * flushes and works without calling done, and closes streams without on_close.  The owners of
 * listeners close them before. */
void io_loop_free(struct io_loop *loop);

/* Runs turns until io_loop_stop() is called. */
void io_loop_run(struct io_loop *loop);
void io_loop_stop(struct io_loop *loop);

/* Returns the monotonic time at the start of the turn. */
uint64_t io_now_ns(const struct io_loop *loop);
/* Returns the monotonic time now, for measurements. */
uint64_t io_clock_ns(const struct io_loop *loop);
/* Returns a monotonic time at the start of the turn that also runs while the machine sleeps. */
uint64_t io_boot_ns(const struct io_loop *loop);
/* Returns milliseconds since 1970 at the start of the turn. */
int64_t io_wall_ms(const struct io_loop *loop);
/* Returns a random number determined by the loop's seed; not for secrets. */
uint64_t io_random(struct io_loop *loop);
/* Gets unpredictable bytes from the kernel, for identities. */
void io_random_secure(struct io_loop *loop, void *bytes, uint32_t length);

/* A timer is embedded in its owner, which outlives it or stops it first. */
struct io_timer {
    uint64_t deadline_ns;
    uint32_t heap_position; /* 0: not started */
    void (*fire)(struct io_timer *timer);
};

void io_timer_init(struct io_timer *timer, void (*fire)(struct io_timer *timer));
/* Starts the timer, or sets a new deadline.  A deadline in the past fires in the next turn. */
void io_timer_start(struct io_loop *loop, struct io_timer *timer, uint64_t deadline_ns);
void io_timer_stop(struct io_loop *loop, struct io_timer *timer); /* harmless when not running */
bool io_timer_is_running(const struct io_timer *timer);

/* A function called once at the end of every turn, before streams are sent.  A hook with more work
 * than fits into a turn calls io_loop_again(). */
struct io_turn_hook {
    struct list_node node;
    void (*run)(struct io_turn_hook *hook);
};

void io_turn_hook_add(struct io_loop *loop, struct io_turn_hook *hook);
void io_turn_hook_remove(struct io_loop *loop, struct io_turn_hook *hook);
/* Makes the next turn start without waiting. */
void io_loop_again(struct io_loop *loop);

#endif
