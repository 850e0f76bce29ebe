/* SPDX-License-Identifier: Apache-2.0
 *
 * own_generations.h -- the generations of this broker's data directory, one for each witness.
 *
 * A witness is the data directory of another broker, which remembers the generation that it was
 * told.  This generation rises only while the witness is connected.  So an older copy cannot catch
 * up beside other witnesses (docs/internals/design/identity.md).
 *
 * Locality: shard 0 writes; every shard may read.
 */
#ifndef BROKER_IDENTITY_OWN_GENERATIONS_H
#define BROKER_IDENTITY_OWN_GENERATIONS_H

#include "base/uuid.h"
#include "cluster/cluster.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define OWN_GENERATIONS_MAX CLUSTER_BROKERS_ADMITTED_MAX

struct witness {
    uint32_t broker_id;
    struct uuid directory_id;
};

struct own_generations {
    uint64_t highest;          /* rises whenever any other does, so none is above it */
    _Atomic bool is_synced;    /* by this process; neither stored nor copied */
    _Atomic uint64_t unlisted; /* the generation for all witnesses without a slot */
    /* A key in the upper half and its generation in the lower, which lasts 400 years.  The key is
     * a checksum of a directory id with the top bit set, or a broker id in an old file.  0: unused.
     */
    _Atomic uint64_t slots[OWN_GENERATIONS_MAX];
};

/* A directory without a slot has the generation of its broker id. */
uint64_t own_generation_for(const struct own_generations *own, const struct witness *witness);
/* Returns the generation that the witness may remember.  It lags one step, so that copies of all
 * brokers from about the same moment fit together.  It is 0 until this process has synced one,
 * because the records that the start has read may be only in the page cache. */
uint64_t own_generation_to_announce(const struct own_generations *own,
                                    const struct witness *witness);
/* Does nothing when the witness has no slot and none is free. */
void own_generation_raise(struct own_generations *own, const struct witness *witness);
/* Frees the slots that no registered broker uses, if no slot is free.  No generation falls. */
void own_generations_make_room(struct own_generations *own,
                               const struct cluster_metadata *metadata);
/* Other threads may read the target meanwhile. */
void own_generations_copy(struct own_generations *target, const struct own_generations *source);

#endif
