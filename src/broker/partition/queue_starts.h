/* SPDX-License-Identifier: Apache-2.0
 *
 * queue_starts.h -- remembers where the log ended when a queue was configured.
 *
 * A queue begins at the time of its first config, but its topics are unknown until its first worker
 * starts.  The leader then searches the log for the time.  The search alone would skip a job
 * that came later with an earlier timestamp: an event time, or that of a clock which is behind.
 * So a leader puts a note in front of the first such batch after each new start time, in any topic.
 * Producers whose timestamps are the present time cause no note.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_PARTITION_QUEUE_STARTS_H
#define BROKER_PARTITION_QUEUE_STARTS_H

#include "broker/partition/partition_feature.h"
#include "replica/replica.h"

extern const struct partition_feature queue_starts_feature;

/* Call this right before the proposal of a batch, whose earliest record has the timestamp.  The
 * batch may follow only after REPLICA_OK. */
enum replica_result queue_starts_note(struct partition *partition, int64_t timestamp_ms);
/* Returns the first offset that was appended after start_ms with an earlier timestamp, or an offset
 * before that.  Returns INT64_MAX when there is none. */
int64_t queue_starts_offset(const struct partition *partition, int64_t start_ms);

#endif
