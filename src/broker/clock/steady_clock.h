/* SPDX-License-Identifier: Apache-2.0
 *
 * steady_clock.h -- this broker's opinion of the time for delayed records: the wall clock, whose
 * jumps count only when they have lasted for AGE_CLOCK_PATIENCE_NS.  Until then either time may be
 * right, and the range holds both.  now_ns is io_boot_ns(), so a suspended machine causes no jump.
 *
 * The age clock would not do.  It lags after every start, and follows a jump backward at once,
 * which would shorten the delay of the records that are appended then.
 *
 * Locality: plain data.
 */
#ifndef BROKER_CLOCK_STEADY_CLOCK_H
#define BROKER_CLOCK_STEADY_CLOCK_H

#include "base/time_units.h"
#include "broker/clock/age_clock.h"

#include <stdlib.h>

#define STEADY_CLOCK_JUMP_MS_MIN 10

/* Milliseconds since 1970, between which the time lies. */
struct time_range {
    int64_t earliest_ms;
    int64_t latest_ms;
};

/* All zero when new. */
struct steady_clock {
    int64_t lead_ms;     /* how far this clock is ahead of the monotonic one */
    uint64_t follows_ns; /* time from which a jump of the wall clock counts */
    int64_t lasting_ms;  /* the part of this jump that every reading has shown; 0: no jump */
};

/* Returns the time without a jump that does not count yet. */
static inline int64_t steady_clock_ms(const struct steady_clock *clock, uint64_t now_ns)
{
    return (int64_t)(now_ns / NS_PER_MS) + clock->lead_ms;
}

/* The caller asks at least every few seconds. */
static inline struct time_range steady_clock_read(struct steady_clock *clock, int64_t wall_ms,
                                                  uint64_t now_ns)
{
    int64_t monotonic_ms = (int64_t)(now_ns / NS_PER_MS);
    int64_t jump_ms = wall_ms - monotonic_ms - clock->lead_ms;
    if (clock->follows_ns == 0 || llabs(jump_ms) < STEADY_CLOCK_JUMP_MS_MIN) {
        *clock = (struct steady_clock){wall_ms - monotonic_ms, now_ns + AGE_CLOCK_PATIENCE_NS, 0};
    } else if (clock->lasting_ms != 0 && (jump_ms < 0) != (clock->lasting_ms < 0)) {
        *clock = (struct steady_clock){clock->lead_ms, now_ns + AGE_CLOCK_PATIENCE_NS, jump_ms};
    } else if (clock->lasting_ms == 0 || llabs(jump_ms) < llabs(clock->lasting_ms)) {
        clock->lasting_ms = jump_ms;
    }
    if (now_ns >= clock->follows_ns) {
        *clock = (struct steady_clock){clock->lead_ms + clock->lasting_ms,
                                       now_ns + AGE_CLOCK_PATIENCE_NS, 0};
    }
    int64_t steady_ms = steady_clock_ms(clock, now_ns);
    return steady_ms < wall_ms ? (struct time_range){steady_ms, wall_ms + 1}
                               : (struct time_range){wall_ms, steady_ms + 1};
}

#endif
