/* SPDX-License-Identifier: Apache-2.0
 *
 * partitions.h -- asks the brokers for the offsets and sizes of partitions.
 *
 * A result lies in the client's memory, and has an element for each partition of the set, also
 * after a failure.  An unknown number is -1.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_PARTITIONS_H
#define CLI_CLIENT_PARTITIONS_H

#include "cli/client/leaders.h"

struct offset_range {
    int64_t start;
    int64_t end; /* behind the last offset */
};

struct partition_size {
    int64_t bytes;       /* of the largest replica */
    int64_t disk_bytes;  /* of all replicas on running brokers */
    const char *holder;  /* keeps records of a replica from retention or compaction; NULL: none */
    int64_t held_offset; /* the lowest of all replicas */
};

/* ---- From the brokers that respond soon ---- */

/* Returns log start offsets and high watermarks; a range has both or neither.  errors may be NULL.
 */
struct offset_range *partitions_try_ranges(struct admin_client *admin,
                                           const struct partition_set *partitions,
                                           struct partition_error *errors);
/* Returns the high watermarks alone. */
int64_t *partitions_try_ends(struct admin_client *admin, const struct partition_set *partitions,
                             struct partition_error *errors);
/* Returns the first offsets on the leaders' disks. */
int64_t *partitions_try_local_starts(struct admin_client *admin,
                                     const struct partition_set *partitions);
/* Finds out whether any partition has remote segments.  Returns false when that stays unknown. */
bool partitions_try_has_remote(struct admin_client *admin, const struct partition_set *partitions,
                               bool *has_remote);
/* The sizes stay unknown to a user without the permission to describe the cluster. */
struct partition_size *partitions_try_sizes(struct admin_client *admin,
                                            const struct partition_set *partitions);

/* ---- From all leaders; these functions return false after a message ---- */

bool partitions_list_ranges(struct admin_client *admin, const struct partition_set *partitions,
                            struct offset_range **ranges);
/* Does the same for one partition, and keeps no memory. */
bool partition_list_range(struct admin_client *admin, const struct admin_partition *partition,
                          struct offset_range *range);
bool partitions_list_local_starts(struct admin_client *admin,
                                  const struct partition_set *partitions, int64_t **offsets);
/* Lists the last stable offsets, at which readers with read_committed stop. */
bool partitions_list_stable(struct admin_client *admin, const struct partition_set *partitions,
                            int64_t **offsets);
/* Finds the first record at or after a time, or else the end of a range that was listed before. */
bool partitions_search_time(struct admin_client *admin, const struct partition_set *partitions,
                            const struct offset_range *ranges, int64_t time_ms, int64_t **offsets);

/* Returns whether a transaction is open in a range that was listed before the stable offset. */
static inline bool partition_is_blocked(struct offset_range range, int64_t stable_offset)
{
    return stable_offset >= 0 && stable_offset < range.end;
}

#endif
