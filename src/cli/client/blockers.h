/* SPDX-License-Identifier: Apache-2.0
 *
 * blockers.h -- the open transactions as the leaders of partitions see them.  Readers with
 * read_committed stop at the first of these.
 *
 * Functions that ask return false after a message.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_BLOCKERS_H
#define CLI_CLIENT_BLOCKERS_H

#include "cli/client/partition_set.h"

enum blocker_verdict {
    BLOCKER_UNKNOWN, /* no transactional id that the user may describe has this producer */
    BLOCKER_OPEN,    /* its coordinator will end it */
    BLOCKER_HANGING, /* its coordinator knows the producer, but not this transaction */
};

struct blocker {
    const struct admin_partition *partition;
    int64_t start_offset;
    int64_t end_offset; /* of the partition */
    int64_t producer_id;
    int32_t producer_epoch;
    int32_t coordinator_epoch; /* of the producer's last marker; -1: none */

    /* Set by blockers_classify(). */
    enum blocker_verdict verdict;
    struct wire_string transactional_id; /* null when unknown */
};

/* Begins as {0}.  Sorted by partition and offset. */
struct blockers {
    struct blocker *items;
    size_t count;
    size_t capacity;
};

/* Asks the leaders.  Keeps what it has found after a failure. */
bool blockers_find(struct admin_client *admin, const struct partition_set *partitions,
                   struct blockers *blockers);
/* Asks the coordinators for the verdicts, and drops blockers that have ended meanwhile. */
bool blockers_classify(struct admin_client *admin, struct blockers *blockers);
/* Writes a marker that aborts the transaction in this partition alone. */
bool blockers_abort(struct admin_client *admin, const struct blocker *blocker);
void blockers_free(struct blockers *blockers);

/* Returns the number of offsets from the start of a blocker to the end of its partition. */
int64_t blockers_held_back(const struct blocker *blocker);

#endif
