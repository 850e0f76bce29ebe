/* SPDX-License-Identifier: Apache-2.0
 *
 * generations.h -- the generations of the other brokers' data directories, as far as this broker
 * has heard of them.
 *
 * A running broker raises the generation of its data directory every few seconds, and tells the
 * others.  A directory with a lower generation than another broker has heard of is an older copy
 * (docs/internals/design/loss.md).
 *
 * Locality: plain data.  Each shard has a table, and fills it from its own pings.
 */
#ifndef BROKER_STATE_GENERATIONS_H
#define BROKER_STATE_GENERATIONS_H

#include "base/uuid.h"
#include "cluster/cluster.h"

#include <stdint.h>

#define GENERATIONS_MAX CLUSTER_BROKERS_ADMITTED_MAX

struct generations {
    uint32_t count;
    struct generation {
        uint32_t broker_id;
        struct uuid directory_id;
        uint64_t number;
    } items[GENERATIONS_MAX]; /* the latest news first */
};

/* Returns 0 when nothing is known about this directory. */
uint64_t generations_find(const struct generations *generations, uint32_t broker_id,
                          const struct uuid *directory_id);
/* Keeps the higher number.  A full table forgets the broker that was silent longest. */
void generations_note(struct generations *generations, uint32_t broker_id,
                      const struct uuid *directory_id, uint64_t number);

#endif
