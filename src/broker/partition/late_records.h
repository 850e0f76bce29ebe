/* SPDX-License-Identifier: Apache-2.0
 *
 * late_records.h -- keeps records from retention that arrive with old timestamps.
 *
 * Retention goes by timestamps.  So it would delete a backfill, or the records of a producer that
 * counts in seconds, minutes after their acknowledgement.  With the default retention.ms of seven
 * days or a longer one, every record stays for at least six days after its arrival instead.  A
 * shorter retention.ms is somebody's choice, and goes by timestamps alone.  retention.bytes deletes
 * records of any age.
 *
 * The time of arrival stands in a note, and not in a file's time, so that all replicas agree on it,
 * also one that is refilled later.  The leader puts a note in front of the first batch of each day
 * whose timestamps are more than a day old, and again after a start or a jump of the clock.
 * Producers whose timestamps are the present time cause no note, unless the brokers' clocks are
 * unknown or more than a day apart.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_PARTITION_LATE_RECORDS_H
#define BROKER_PARTITION_LATE_RECORDS_H

#include "broker/partition/partition_feature.h"
#include "replica/replica.h"

extern const struct partition_feature late_records_feature;

/* Call this right before the proposal of a batch with this largest timestamp.  The batch may follow
 * only after REPLICA_OK. */
enum replica_result late_records_note(struct partition *partition, int64_t timestamp_ms);
/* Returns the first offset that retention must spare, or PARTITION_NO_HOLD. */
uint64_t late_records_held_offset(const struct partition *partition);

#endif
