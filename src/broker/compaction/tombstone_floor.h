/* SPDX-License-Identifier: Apache-2.0
 *
 * tombstone_floor.h -- the rule by which a partition's leader proves the tombstone floor: the
 * offset below which every copy of the log has been compacted, so that tombstones may be removed.
 *
 * Example of the danger: a replica is away while a key is deleted.  If the tombstone were removed
 * and the replica came back, its old record of the key would appear again.
 *
 * A copy that was compacted beyond a tombstone has no older record of its key.  The floor is an
 * offset beyond which all copies had been compacted at the same moment.  After that moment no copy
 * gets such a record below the floor: it receives data only from copies without one, and a new copy
 * begins empty.  So the floor of a partition never falls, whichever broker leads.
 *
 * The leader must prove this moment, because a copy may be lost and filled again.  In a round, the
 * leader asks all holders how far their copy is compacted, and which copy that is.  Offsets from a
 * round that all have answered, confirmed for the same copies in a later round, held at the moment
 * when the later round began.  A response proves nothing if it is missing, comes from another copy,
 * or names another term or another version of the partition's replicas than the leader's
 * (docs/internals/design/compaction.md).
 *
 * Not here: finding and asking the holders (tombstone_rounds.h).
 *
 * Locality: any; plain data.
 *
 * Private: for this folder alone.
 */
#ifndef BROKER_COMPACTION_TOMBSTONE_FLOOR_H
#define BROKER_COMPACTION_TOMBSTONE_FLOOR_H

#include "cluster/cluster.h"
#include "raft/membership.h"

#include <stdbool.h>
#include <stdint.h>

/* Members of the Raft group, and brokers that the metadata lists for the partition. */
#define TOMBSTONE_HOLDERS_MAX (RAFT_MEMBERS_MAX + CLUSTER_REPLICAS_MAX)

/* The holders, term and replica version for which a proof is valid. */
struct tombstone_holders {
    uint64_t term;               /* the term in which this broker leads */
    uint32_t assignment_version; /* of the partition's replicas in the metadata */
    uint32_t count;
    uint32_t brokers[TOMBSTONE_HOLDERS_MAX]; /* ascending, each once */
};

/* A holder's description of its copy. */
struct tombstone_copy {
    uint64_t term;
    uint32_t assignment_version;
    uint64_t copy_id; /* identifies the copy; > 0 */
    uint64_t offset;  /* compacted up to here */
};

struct tombstone_round {
    uint32_t reported;
    /* in the order of the holders; copy_id 0: no response */
    struct tombstone_copy copies[TOMBSTONE_HOLDERS_MAX];
};

/* The state of one partition's proof, at its leader.  Zeroed: nothing is known. */
struct tombstone_proof {
    struct tombstone_holders holders;
    uint64_t number; /* number of the current round; 0: none */
    bool has_earlier;
    /* A round that all holders had answered when the current one began. */
    struct tombstone_round earlier;
    struct tombstone_round latest; /* the current round */
};

/* Adds a broker to the holders unless it is one.  Returns false when there is no space. */
bool tombstone_holders_add(struct tombstone_holders *holders, uint32_t broker_id);

/* Begins a round.  number is > 0 and never used before.  When the holders have changed, the proof
 * starts over. */
void tombstone_proof_begin(struct tombstone_proof *proof, uint64_t number,
                           const struct tombstone_holders *holders);
/* Takes a holder's answer to a round.  Ignores answers to another round, from other brokers, or
 * that do not match.  Returns the floor that is proven now, or 0. */
uint64_t tombstone_proof_take(struct tombstone_proof *proof, uint64_t number, uint32_t broker_id,
                              const struct tombstone_copy *copy);

#endif
