/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_retention.h -- applies the retention of their topics to the partitions of a shard.
 *
 * Locality: the shard of the group.
 */
#ifndef BROKER_PARTITION_PARTITION_RETENTION_H
#define BROKER_PARTITION_PARTITION_RETENTION_H

#include "broker/state/shard_service.h"

struct partition;

/* Visits all partitions, and pauses for retention_check_ms. */
extern const struct shard_service retention_service;

/* Drops what the topic's configs no longer keep. */
void partition_apply_retention(struct partition *partition, int64_t now_ms);
/* Does the same out of turn.  Returns false while a later call would drop more. */
bool partition_retain_now(struct partition *partition);
/* Drops the segments alone.  The replica must run. */
void partition_drop_segments(struct partition *partition, int64_t now_ms);

#endif
