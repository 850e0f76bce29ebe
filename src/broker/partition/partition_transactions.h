/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_transactions.h -- the state that a partition keeps for transactions beside its producer
 * table, and the functions that its files call in each other.
 *
 * Locality: the shard of the partition.
 *
 * Private: other folders use verification_queue.h and partition_markers.h.
 */
#ifndef BROKER_PARTITION_PARTITION_TRANSACTIONS_H
#define BROKER_PARTITION_PARTITION_TRANSACTIONS_H

#include "base/list.h"
#include "base/map.h"
#include "producer/transactions.h"

#include <stdint.h>

struct broker_shard;
struct partition;

struct partition_transactions {
    struct list verification_queues; /* of producers that wait for their coordinators */
    struct map queue_by_producer_id; /* the same by producer id */
    struct list markers_held;        /* wait for space in the log, or for the leader to be ready */
    struct list markers_appended;    /* wait for the majority */
    int64_t oldest_offset;    /* of the oldest open transaction at the last count; -1: none */
    uint64_t oldest_since_ns; /* time of the first count that found this transaction the oldest */
    bool is_late;             /* at the last count */
};

void partition_transactions_init(struct partition_transactions *transactions);
void partition_transactions_free(struct partition_transactions *transactions);

/* Returns the offset below which every transaction has ended.  The log may start above it. */
uint64_t partition_decided_offset(const struct partition *partition);
/* Moves the log's start behind records whose aborts the table has forgotten.  A snapshot can be
 * ahead of the start after a crash or an install.  Call this when the high watermark has moved. */
void partition_hide_forgotten(struct partition *partition);
/* Sets the shard's gauges of transactions, and logs those that have become late. */
void partition_count_transactions(struct broker_shard *shard);

/* Voids the verifications of a producer's epochs up to this one, because a marker was appended. */
void partition_void_verifications(struct partition *partition, int64_t producer_id, int32_t epoch);
void partition_append_held_markers(struct partition *partition);
void partition_complete_markers(struct partition *partition, uint64_t high_watermark);
/* Call these when the leadership or the election is lost. */
void partition_fail_pending_writes(struct partition *partition);
void partition_fail_markers(struct partition *partition);

#endif
