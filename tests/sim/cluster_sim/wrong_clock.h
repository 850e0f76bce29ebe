/* SPDX-License-Identifier: Apache-2.0
 *
 * wrong_clock.h -- moves the wall clock of a host, and remembers how far it is off.
 */
#ifndef CLUSTER_SIM_WRONG_CLOCK_H
#define CLUSTER_SIM_WRONG_CLOCK_H

#include "cluster_sim/cluster_sim.h"

#define WRONG_CLOCK_DOUBT_MS 59000 /* a minute with the round trip of a ping */

struct wrong_clock {
    int64_t off_ms;
    int64_t off_min_ms;
    int64_t off_max_ms;
    int64_t ahead_ms; /* the part of off_ms that ends with its fault */
};

static inline void wrong_clock_jump(struct wrong_clock *clock, struct sim_host *host, int64_t by_ms)
{
    sim_host_jump_wall(host, by_ms);
    clock->off_ms += by_ms;
    clock->off_min_ms = clock->off_ms < clock->off_min_ms ? clock->off_ms : clock->off_min_ms;
    clock->off_max_ms = clock->off_ms > clock->off_max_ms ? clock->off_ms : clock->off_max_ms;
}

static inline void wrong_clock_set_ahead(struct wrong_clock *clock, struct sim_host *host,
                                         int64_t ahead_ms)
{
    wrong_clock_jump(clock, host, ahead_ms - clock->ahead_ms);
    clock->ahead_ms = ahead_ms;
}

/* Corrects the clock, and returns true, if it has moved far enough to stop a delay topic. */
static inline bool wrong_clock_correct(struct wrong_clock *clock, struct sim_host *host)
{
    bool is_far = clock->off_max_ms - clock->off_min_ms >= WRONG_CLOCK_DOUBT_MS;
    if (is_far) {
        wrong_clock_jump(clock, host, -clock->off_ms);
    }
    return is_far;
}

#endif
