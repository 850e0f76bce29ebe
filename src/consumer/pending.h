/* SPDX-License-Identifier: Apache-2.0
 *
 * pending.h -- the offsets of open transactions, for the files of this module.
 *
 * Pending offsets belong to the kept layer.  A key is a kept_offset with only topic and partition.
 *
 * Locality: the shard of the partition.
 */
#ifndef CONSUMER_PENDING_H
#define CONSUMER_PENDING_H

#include "consumer/consumer_private.h"

struct pending_offset {
    struct list_node in_group; /* in group->pending_offsets */
    struct list_node in_transaction;
    struct pending_partition *partition;
    int64_t producer_id;
    size_t record_bytes;
    struct kept_offset *kept;
};

/* Takes over kept, which replaces the transaction's earlier offset for that partition. */
void pending_keep(struct consumer_group *group, int64_t producer_id, struct kept_offset *kept);
/* Applies a marker.  Frees the groups of which nothing is left. */
void pending_end_transaction(struct consumer_table *table, int64_t producer_id, bool is_commit);
/* Applies a tombstone to the offsets of all transactions. */
void pending_forget(struct consumer_group *group, struct wire_string topic, int32_t index);
/* Frees all pending offsets of a group that has no write in progress. */
void pending_free(struct consumer_group *group);

/* Enclose the write of a transaction's offset, which counts as pending before it is applied. */
void pending_write_begin(struct consumer_group *group, struct wire_string topic, int32_t index);
void pending_write_end(struct consumer_group *group, struct wire_string topic, int32_t index);

/* Returns true when a later commit counts already, so that this offset never will. */
bool pending_is_overtaken(const struct pending_offset *offset);
/* Returns true when an offset is pending for the topic that has this name now. */
bool pending_is_unstable(const struct consumer_group *group, struct wire_string topic,
                         int32_t index);
/* Returns NULL when no offset is pending under this key. */
const struct kept_offset *pending_key_find(const struct consumer_group *group,
                                           struct wire_string topic, int32_t index);
/* Walks the keys that have a pending offset but no committed one: start with position 0; returns
 * NULL at the end. */
const struct kept_offset *pending_new_key_next(const struct consumer_group *group,
                                               size_t *position);
/* Returns true when the host knows the partition of every pending offset. */
bool pending_topics_are_known(const struct consumer_group *group);

#endif
