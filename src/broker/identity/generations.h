/* SPDX-License-Identifier: Apache-2.0
 *
 * generations.h -- the generations of the other brokers' data directories, as far as this broker
 * has heard of them.
 *
 * A running broker raises its generation for this one every few seconds (own_generations.h).  A
 * directory with a lower generation than this broker has heard of is an older copy
 * (docs/internals/design/identity.md).  A broker's new directory does not displace its earlier one.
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
    } items[GENERATIONS_MAX]; /* the latest news first */
};

/* Returns 0 when nothing is known about this directory. */
uint64_t generations_find(const struct generations *generations, uint32_t broker_id,
                          const struct uuid *directory_id);
/* Returns the latest news of any directory of this broker, or all zeros. */
struct generation generations_latest(const struct generations *generations, uint32_t broker_id);
/* Keeps the higher number.  A full table forgets the directory that was silent longest. */
void generations_note(struct generations *generations, uint32_t broker_id,
                      const struct uuid *directory_id, uint64_t number);
/* Forgets the directories with which no broker is registered. */
void generations_keep_registered(struct generations *generations,
                                 const struct cluster_metadata *metadata);

#endif
