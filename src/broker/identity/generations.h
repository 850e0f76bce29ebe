/* SPDX-License-Identifier: Apache-2.0
 *
 * generations.h -- the generations of the other brokers' data directories, as far as this broker
 * has heard of them.
 *
 * A generation is a counter that another broker raises every few seconds while it is connected to
 * this one (own_generations.h).  The counter reveals a copy of a directory that was taken while its
 * broker ran.  For example, broker 2 announces generation 40, and later restarts from a snapshot
 * that holds generation 25.  This table still has 40, so broker 2 is refused as an older copy
 * (docs/internals/design/identity.md).
 *
 * A broker that returns with a new directory gets a second entry.  The entry of the earlier
 * directory stays, because that disk may only be unmounted.
 *
 * Locality: plain data.  Each shard has a table, and fills it from its own pings.
 */
#ifndef BROKER_IDENTITY_GENERATIONS_H
#define BROKER_IDENTITY_GENERATIONS_H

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
    } items[GENERATIONS_MAX]; /* the entry that rose last comes first */
};

/* Returns 0 when nothing is known about this directory. */
uint64_t generations_find(const struct generations *generations, uint32_t broker_id,
                          const struct uuid *directory_id);
/* Returns the entry that rose last among this broker's directories, or all zeros. */
struct generation generations_latest(const struct generations *generations, uint32_t broker_id);
/* Raises the entry of the directory to number, and ignores a lower number.  A full table forgets
 * the entry that has not risen for the longest time. */
void generations_note(struct generations *generations, uint32_t broker_id,
                      const struct uuid *directory_id, uint64_t number);
/* Forgets the directories with which no broker is registered. */
void generations_keep_registered(struct generations *generations,
                                 const struct cluster_metadata *metadata);

#endif
