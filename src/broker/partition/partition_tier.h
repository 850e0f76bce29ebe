/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_tier.h -- a partition's log over both tiers.  This folder only reads the list of
 * remote objects; broker/tier keeps it.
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
/* Returns the offset below which the limits for both tiers let the records expire. */
uint64_t partition_expired_end(const struct partition *partition, const struct log_retention *total,
                               int64_t now_ms);
/* Makes local retention release every segment that has a record below the offset, whatever the
 * topic's limits.  All holds still apply.  0 ends this.  Call again at each check of retention. */
void partition_evict_below(struct partition *partition, uint64_t offset);

/* A timestamp in the future must keep no record on the disk. */
static inline struct log_retention tier_retention_of(struct topic_limits limits)
{
    return (struct log_retention){
        .retention_ms = limits.ms, .retention_bytes = limits.bytes, .caps_timestamps = true};
}

#endif
