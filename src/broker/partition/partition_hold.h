/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_hold.h -- the holds that keep records from retention and compaction.
 *
 * Open transactions and features (partition_feature.h) each name the first offset that they still
 * need.  Every removal stops at the lowest.
 *
 * Locality: the shard of the partition, which must run (partition_view()).
 */
#ifndef BROKER_PARTITION_PARTITION_HOLD_H
#define BROKER_PARTITION_PARTITION_HOLD_H

#include "broker/partition/partition_feature.h"

struct partition_hold {
    const char *holder; /* static; NULL: none */
    uint64_t offset;    /* PARTITION_NO_HOLD without a holder */
};

struct partition_hold partition_lowest_hold(const struct partition *partition,
                                            enum partition_removal removal);
/* Raises the hold of a feature that doubts only the age of records, because retention.bytes deletes
 * records of any age. */
uint64_t partition_hold_against_age(const struct partition *partition, uint64_t offset);
/* Returns the lowest hold that keeps records which the topic's rules would remove by now. */
struct partition_hold partition_held_back(const struct partition *partition, int64_t now_ms);
/* Returns the offset below which total retention would delete by now, if it held only late
 * records, which have not expired yet (late_records.h).
 * Returns 0 for a mirror topic, whose total retention rests until its promotion. */
uint64_t partition_retention_reach(const struct partition *partition, int64_t now_ms);
/* Returns the topic's limits for one of the two retentions, with the lowest hold. */
struct log_retention partition_retention(const struct partition *partition,
                                         enum partition_removal removal);
/* Returns the first local offset whose batch and aborted transactions are kept.  It lies below the
 * log's start while a feature reads records that DeleteRecords has hidden from clients. */
uint64_t partition_first_kept_offset(const struct partition *partition);

#endif
