/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_compaction.h -- the compactor of a shard: chooses the next partition of a compacted
 * topic, and limits which records its compaction may remove.
 *
 * The compactor works on one partition at a time: the one whose uncompacted part is the largest
 * fraction of its log.  Each replica compacts its own log, whether or not it leads.
 *
 * Locality: one for each shard, used on that shard only.
 */
#ifndef BROKER_COMPACTION_PARTITION_COMPACTION_H
#define BROKER_COMPACTION_PARTITION_COMPACTION_H

#include "broker/state/shard_service.h"

struct partition;

extern const struct shard_service compaction_service;
extern const struct partition_feature compaction_feature;

struct partition_compaction {
    uint64_t retry_ns;             /* after a failed compaction: earliest time of the next */
    struct tombstone_proof *proof; /* NULL while there is nothing to prove */
};

/* Returns NULL when the topic has not been a compacted one since the replica's start. */
struct partition_compaction *compaction_of(const struct partition *partition);

/* Compacts the closed segments out of turn, however small their uncompacted part is.  Returns false
 * while work is left, for which the caller calls again in a later turn. */
bool partition_compact_now(struct partition *partition);

#endif
