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

bool partition_has_aborted(const struct partition *partition, const struct wire_batch *batch)
{
    if (!wire_batch_is_transactional(batch)) {
        return false;
    }
    uint64_t last_offset = (uint64_t)batch->base_offset + (uint64_t)batch->last_offset_delta;
    struct producer_abort_walk walk = producer_aborts_within(
        partition_aborts_at(partition, last_offset), batch->base_offset, batch->base_offset + 1);
    const struct producer_abort *entry;
    while ((entry = producer_abort_next(&walk)) != NULL &&
           entry->producer_id != batch->producer_id) {
    }
    return entry != NULL;
}
