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
#ifndef BROKER_PARTITION_PARTITION_COMPACTION_H
#define BROKER_PARTITION_PARTITION_COMPACTION_H

#include "broker/state/shard_service.h"

struct partition;

extern const struct shard_service compaction_service;

/* Compacts the closed segments out of turn, however small their uncompacted part is.  Returns false
 * while work is left, for which the caller calls again in a later turn. */
bool partition_compact_now(struct partition *partition);

#endif
