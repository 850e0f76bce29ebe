/* SPDX-License-Identifier: Apache-2.0
 *
 * time_audit.h -- finds the stored batches whose header understates the time of their records.
 *
 * Segments, indexes and archived objects know times only from batch headers.  A leader corrects
 * each header by its records (partition_records.c), but brokers without feature level 17 stored
 * what the producer claimed.  With a header of -1, a fresh record would expire together with an old
 * neighbour, and no search by time would find it.
 *
 * So a partition that was created below level 17 reads its records once, in both tiers, and keeps
 * what it finds (understated_times.h).  Retention by time and min.compaction.lag.ms hold what is
 * unread or still young, and a search by time waits for the audit and then looks into the ranges.
 *
 * Below level 17 an older broker may lead again, and the findings cannot be stored.  The audit then
 * reads only as far as retention or a search needs.  From level 17 on it reads in the background up
 * to the first batch of the present leader, and its result goes into the partition's snapshot.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_PARTITION_TIME_AUDIT_H
#define BROKER_PARTITION_TIME_AUDIT_H

#include "broker/partition/partition_feature.h"
#include "broker/partition/partition_reader.h"
#include "broker/partition/understated_times.h"
#include "broker/state/shard_service.h"

/* Returns the findings for all offsets below end_offset, which must be committed.  Returns NULL
 * when the audit has not come so far, and resumes the wait when it has, or with NULL when it fails.
 * The wait may fail inside this call. */
const struct understated_times *time_audit_findings(const struct partition *partition,
                                                    uint64_t end_offset, struct remote_wait *wait);

extern const struct partition_feature time_audit_feature;
/* Reads for one partition of the shard at a time. */
extern const struct shard_service time_audit_service;

#endif
