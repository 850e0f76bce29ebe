/* SPDX-License-Identifier: Apache-2.0
 *
 * clock.h -- the kernel's clocks, for threads without an event loop.  A shard takes the times of
 * its turn from loop.h.
 *
 * Locality: any thread.
 */
#ifndef IO_CLOCK_H
#define IO_CLOCK_H

#include "base/assert.h"
#include "base/time_units.h"

#include <pthread.h>
#include <stdint.h>
#include <time.h>

static inline uint64_t io_read_clock_ns(clockid_t clock)
{
    struct timespec now;
    int result = clock_gettime(clock, &now);
    ensure(result == 0);
    return (uint64_t)now.tv_sec * NS_PER_SECOND + (uint64_t)now.tv_nsec;
}

static inline uint64_t io_monotonic_ns(void)
{
    return io_read_clock_ns(CLOCK_MONOTONIC);
}

static inline int64_t io_monotonic_ms(void)
{
    return (int64_t)(io_monotonic_ns() / NS_PER_MS);
}

/* Returns milliseconds since 1970. */
static inline int64_t io_realtime_ms(void)
{
    return (int64_t)(io_read_clock_ns(CLOCK_REALTIME) / NS_PER_MS);
}

/* Makes a condition whose deadlines are monotonic times.  A wall clock that is set back would
 * prolong a wait. */
static inline void io_condition_init(pthread_cond_t *condition)
{
    pthread_condattr_t monotonic;
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(condition, &monotonic);
    pthread_condattr_destroy(&monotonic);
}

/* Waits for such a condition, at most until the deadline.  Returns as pthread_cond_timedwait(). */
static inline int io_condition_wait(pthread_cond_t *condition, pthread_mutex_t *mutex,
                                    uint64_t deadline_ns)
{
    const struct timespec deadline = {(time_t)(deadline_ns / NS_PER_SECOND),
                                      (long)(deadline_ns % NS_PER_SECOND)};
    return pthread_cond_timedwait(condition, mutex, &deadline);
}

#endif
