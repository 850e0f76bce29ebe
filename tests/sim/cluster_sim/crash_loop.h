/* SPDX-License-Identifier: Apache-2.0
 *
 * crash_loop.h -- ends one broker several times in a row, and then cuts its power.
 *
 * Each process ends at a failed sync or is killed in a file operation, and the next one starts at
 * once.  The new process reads bytes that are only in the page cache.  The power cut reveals
 * whether it has taken them for durable.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_CRASH_LOOP_H
#define TESTS_SIM_CLUSTER_SIM_CRASH_LOOP_H

#include "base/prng.h"

#include <stdbool.h>
#include <stdint.h>

#define CRASH_LOOP_PART_SIZE 128

struct cluster_sim;

/* All zero when new. */
struct crash_loop {
    struct prng prng;
    uint32_t host; /* of the latest loop; 0: none has begun */
    bool is_running;
    uint32_t ends_left;              /* before the power cut */
    uint32_t starts;                 /* of the host when the latest end was arranged */
    uint64_t due_ns;                 /* of the next loop, or of the running loop's power cut */
    char part[CRASH_LOOP_PART_SIZE]; /* of the paths whose syncs fail */
};

/* Call this from time to time in worlds with crashloop. */
void crash_loop_watch(struct crash_loop *loop, struct cluster_sim *sim);

#endif
