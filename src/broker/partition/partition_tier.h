/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_tier.h -- the remote tier of a partition as every replica knows it: the list of its
 * objects, and the log start offset over both tiers.
 *
 * log_start_offset() is the local start: the first offset that this replica has on its disk.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_PARTITION_PARTITION_TIER_H
#define BROKER_PARTITION_PARTITION_TIER_H

#include "archive/key.h"
#include "archive/list.h"
#include "broker/partition/partition_state.h"

/* Returns the log start offset that clients see.  The replica must run. */
uint64_t partition_log_start(const struct partition *partition);
struct archive_folder partition_tier_folder(const struct partition *partition);
/* Returns true when the replica may drop only records that are archived or deleted.  This lasts as
 * long as the list has an object, whatever the configs say. */
bool partition_is_tiered(const struct partition *partition);
/* Returns the rules by which a tiered replica drops segments.  total: the rules for both tiers. */
struct log_retention partition_local_retention(const struct partition *partition,
                                               const struct log_retention *total);
/* Looks for the newest object in the archive, unless this replica has found it (tier_probe.c). */
void partition_tier_probe(struct partition *partition);

/* A timestamp in the future must keep no record on the disk. */
static inline struct log_retention tier_retention_of(struct topic_limits limits)
{
    return (struct log_retention){
        .retention_ms = limits.ms, .retention_bytes = limits.bytes, .caps_timestamps = true};
}

/* The applier's part.  A note of another kind is ignored. */
void partition_tier_apply(struct partition *partition, const uint8_t *note, size_t length);
void partition_tier_reset(struct partition *partition);
/* Puts the list, if there is one, in front of the content. */
void partition_tier_snapshot_write(const struct partition *partition, struct buf **content);
/* Takes the list, if there is one, off the front of the content.  Returns false when the list is
 * not valid. */
bool partition_tier_snapshot_restore(struct partition *partition, const uint8_t **content,
                                     size_t *length);

#endif
