/* SPDX-License-Identifier: Apache-2.0
 *
 * own_generations.h -- the generations of this broker's data directory, one for each witness.
 *
 * A witness is the data directory of another broker, which stores the last generation that this
 * broker has announced (generations.h).  The generation for a witness rises only while that witness
 * is connected.
 *
 * A single counter would not do.  Suppose that broker 3 has stored generation 40 and is down, and
 * that this broker starts from a copy with generation 25.  Beside broker 2, a single counter would
 * pass 40 within a minute, and broker 3 would accept the copy.  With a counter for each witness,
 * the copy still shows 25 to broker 3 (docs/internals/design/identity.md).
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

/* Returns the generation in the slot of the witness's directory.  Without such a slot, returns the
 * one that an old file has stored for its broker id, or else `unlisted`. */
uint64_t own_generation_for(const struct own_generations *own, const struct witness *witness);
/* Returns the generation that the witness may store, which is one below the present one.  Otherwise
 * snapshots of all brokers, taken a second apart, could refuse each other.  Returns 0 until this
 * process has synced a generation: the one that it read at its start may be only in the page cache,
 * and after a power cut the true directory would look like a copy. */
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
