/* SPDX-License-Identifier: Apache-2.0
 *
 * age_clock.h -- the clock for the age of data: the wall clock, without its jumps.
 *
 * A wall clock may be wrong for a while: before a time server has set the clock of a virtual
 * machine, or after an operator's mistake.  Data that is deleted in that time does not come back.
 * So this clock runs with the monotonic clock.  It follows the wall clock back at once, and forward
 * only after the wall clock has been ahead for AGE_CLOCK_PATIENCE_NS without a break.
 *
 * Locality: plain data.
 */
#ifndef BROKER_CLOCK_AGE_CLOCK_H
#define BROKER_CLOCK_AGE_CLOCK_H

#include "base/time_units.h"

#include <stdbool.h>
#include <stdint.h>

/* The interval between two retention checks of Kafka. */
#define AGE_CLOCK_PATIENCE_NS (300 * NS_PER_SECOND)
#define AGE_CLOCK_NOTHING_KNOWN INT64_MAX /* there is no data that a wrong clock could delete */

struct age_clock {
    int64_t lead_ms;           /* how far this clock is ahead of the monotonic one */
    int64_t wall_lead_ms;      /* the smallest lead of the wall clock since ahead_since_ns */
    uint64_t ahead_since_ns;   /* 0: the wall clock is not ahead of this one */
    uint64_t watched_since_ns; /* 0: older data had proven the clock at the start */
};

/* alive_ms: the last time at which an earlier process is known to have run on this data. */
static inline void age_clock_begin(struct age_clock *clock, int64_t wall_ms, uint64_t now_ns,
                                   int64_t alive_ms)
{
    int64_t begin_ms = alive_ms < wall_ms ? alive_ms : wall_ms;
    *clock =
        (struct age_clock){.lead_ms = begin_ms - (int64_t)(now_ns / NS_PER_MS),
                           .watched_since_ns = alive_ms == AGE_CLOCK_NOTHING_KNOWN ? now_ns : 0};
}

/* Returns false while the wall clock may have been wrong since before the start.  A wrong clock is
 * harmless until the broker receives data of other brokers. */
static inline bool age_clock_is_proven(const struct age_clock *clock, uint64_t now_ns)
{
    return clock->watched_since_ns == 0 ||
           now_ns - clock->watched_since_ns >= AGE_CLOCK_PATIENCE_NS;
}

/* Returns milliseconds since 1970, never more than wall_ms.  The caller asks at least every few
 * seconds, so that this clock notices jumps of the wall clock. */
static inline int64_t age_clock_ms(struct age_clock *clock, int64_t wall_ms, uint64_t now_ns)
{
    int64_t monotonic_ms = (int64_t)(now_ns / NS_PER_MS);
    int64_t wall_lead_ms = wall_ms - monotonic_ms;
    if (wall_lead_ms <= clock->lead_ms) {
        clock->lead_ms = wall_lead_ms;
        clock->ahead_since_ns = 0;
        return wall_ms;
    }
    if (clock->ahead_since_ns == 0 || wall_lead_ms < clock->wall_lead_ms) {
        clock->wall_lead_ms = wall_lead_ms;
    }
    if (clock->ahead_since_ns == 0) {
        clock->ahead_since_ns = now_ns;
    }
    if (now_ns - clock->ahead_since_ns >= AGE_CLOCK_PATIENCE_NS) {
        clock->lead_ms = clock->wall_lead_ms;
        clock->ahead_since_ns = 0;
    }
    return monotonic_ms + clock->lead_ms;
}

#endif
