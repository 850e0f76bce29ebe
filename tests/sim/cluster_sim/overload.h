/* SPDX-License-Identifier: Apache-2.0
 *
 * overload.h -- fills the logs and the waiting lines of partitions.
 *
 * From time to time the flushes of some or all brokers take seconds.  No world writes the 128 MiB
 * that would then fill a log and its line, so both limits shrink to a few batches.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_OVERLOAD_H
#define TESTS_SIM_CLUSTER_SIM_OVERLOAD_H

#include "base/prng.h"

#include <stdbool.h>
#include <stdint.h>

struct cluster_sim;

/* All zero when new. */
struct overload {
    struct prng prng;
    uint64_t uncommitted_bytes_max; /* 0: not drawn yet */
    uint64_t room_bytes_max;
    uint64_t change_ns; /* when the flushes next become slow, or quick again */
    bool is_slow;
};

/* Call this from time to time in worlds with overload. */
void overload_watch(struct overload *overload, struct cluster_sim *sim);

#endif
