/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_set.h -- some partitions of an admin client, as the argument of an operation.
 *
 * A set is sorted by topic name and index.  An operation's further arguments and its results are
 * arrays with one element for each partition, at the partition's position in the set.
 *
 * Locality: main thread.
 */
#ifndef CLI_CLIENT_PARTITION_SET_H
#define CLI_CLIENT_PARTITION_SET_H

#include "cli/client/admin_client.h"

/* Begins as {0}, and grows in the client's memory.  Is valid until the client loads its metadata
 * again. */
struct partition_set {
    const struct admin_partition **items;
    int32_t count;
    size_t capacity;
};

/* Returns false when the set has the partition already. */
bool partition_set_add(struct admin_client *admin, struct partition_set *set,
                       const struct admin_partition *partition);
void partition_set_add_topic(struct admin_client *admin, struct partition_set *set,
                             const struct admin_topic *topic);
/* Returns the position of a partition.  Returns -1 for NULL, and when the set lacks it. */
int32_t partition_set_find(const struct partition_set *set,
                           const struct admin_partition *partition);

/* Returns a set of one partition, which borrows the pointer. */
static inline struct partition_set partition_set_of(const struct admin_partition **partition)
{
    return (struct partition_set){.items = partition, .count = 1, .capacity = 1};
}

/* Returns whether the partition at a position is the set's first of its topic. */
static inline bool partition_set_begins_topic(const struct partition_set *set, int32_t position)
{
    return position == 0 || set->items[position]->topic != set->items[position - 1]->topic;
}

#endif
