/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_observer.c -- see partition_observer.h.
 */
#include "broker/partition/partition_observer.h"

#include "broker/partition/partition_tier.h"

bool partition_lead(const struct partition *partition, struct partition_lead *lead)
{
    if (partition == NULL || !partition->leadership.is_leader || !partition_shows_log(partition)) {
        return false;
    }
    *lead = (struct partition_lead){
        .shard = partition->shard,
        .group = partition->group,
        .term = partition->leadership.term,
        .log_start_offset = (int64_t)partition_log_start(partition),
        .stable_offset = (int64_t)partition_stable_offset(partition),
        .high_watermark = (int64_t)replica_high_watermark(partition->group),
    };
    return true;
}

void partition_observe(struct partition *partition, struct partition_observer *observer)
{
    list_append(&partition->observers, &observer->node);
}

void partition_notify_observers(struct partition *partition)
{
    list_for_each(&partition->observers, node)
    {
        struct partition_observer *observer = container_of(node, struct partition_observer, node);
        observer->changed(observer);
    }
}

void partition_count_read(struct partition *partition, uint64_t bytes)
{
    partition->traffic.bytes_out += bytes;
}
