/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_observer.h -- lets work in other folders follow a partition that this broker leads.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_PARTITION_PARTITION_OBSERVER_H
#define BROKER_PARTITION_PARTITION_OBSERVER_H

#include "base/list.h"
#include "wire/batch.h"

struct broker_shard;
struct partition;
struct replica_group;

/* Embedded in its owner, which ends the observation by removing the node. */
struct partition_observer {
    struct list_node node;
    /* The high watermark, the log's start or the leadership has changed.  An observer must remove
     * itself when partition_lead() fails, and may remove no other. */
    void (*changed)(struct partition_observer *observer);
};

/* A leader's view; valid in this turn. */
struct partition_lead {
    struct broker_shard *shard;
    struct replica_group *group;
    uint64_t term;
    int64_t log_start_offset;
    int64_t stable_offset;
    int64_t high_watermark;
};

/* Returns false unless this broker leads the partition and is ready.  Accepts NULL. */
bool partition_lead(const struct partition *partition, struct partition_lead *lead);
/* These two need a partition that this broker leads. */
void partition_observe(struct partition *partition, struct partition_observer *observer);
void partition_count_read(struct partition *partition, uint64_t bytes);

#endif
