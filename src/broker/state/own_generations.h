/* SPDX-License-Identifier: Apache-2.0
 *
 * own_generations.h -- the generations of this broker's data directory, one for each other broker.
 *
 * The generation for a broker rises only while that broker is connected.  So an older copy cannot
 * catch up beside other brokers (docs/internals/design/loss.md).
 *
 * Locality: shard 0 writes; every shard may call own_generation_for().
 */
#ifndef BROKER_STATE_OWN_GENERATIONS_H
#define BROKER_STATE_OWN_GENERATIONS_H

#include "cluster/cluster.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define OWN_GENERATIONS_MAX CLUSTER_BROKERS_ADMITTED_MAX

struct own_generations {
    uint64_t highest;          /* rises whenever any other does, so none is above it */
    bool is_per_broker;        /* false below DATA_FORMAT_GENERATIONS: no slot is used */
    _Atomic uint64_t unlisted; /* the generation for all brokers without a slot */
    /* The broker id in the upper half and its generation in the lower, which lasts 400 years.
     * 0: unused. */
    _Atomic uint64_t slots[OWN_GENERATIONS_MAX];
};

uint64_t own_generation_for(const struct own_generations *own, uint32_t broker_id);
/* Does nothing when the broker has no slot and none is free. */
void own_generation_raise(struct own_generations *own, uint32_t broker_id);
/* Frees the slots of brokers that are not in the metadata, if no slot is free.  No broker's
 * generation falls. */
void own_generations_make_room(struct own_generations *own,
                               const struct cluster_metadata *metadata);
/* Other threads may read the target meanwhile. */
void own_generations_copy(struct own_generations *target, const struct own_generations *source);

#endif
