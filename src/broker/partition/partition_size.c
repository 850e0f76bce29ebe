/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_size.c -- shows the replicas of this broker to reports, and measures their disk space.
 *
 * Locality: the shard of the partitions.
 */
#include "broker/partition/partition_state.h"

#include "broker/partition/partition_tier.h"
#include "broker/state/broker_shard.h"
#include "broker/state/data_age.h"

/* When the broker stops, groups end before partitions. */
bool partition_shows_log(const struct partition *partition)
{
    return partition->state == PARTITION_RUNNING &&
           replica_group_is_running(partition->shard->replicas, partition->spec.raft_group_id);
}

uint64_t partition_load(struct partition *partition)
{
    uint64_t window_ns = 2 * NS_PER_MS * partition->shard->config->auto_balance_interval_ms;
    struct traffic_mark *marks = partition->traffic_marks;
    const struct traffic_mark now = {io_now_ns(partition->shard->loop),
                                     partition->traffic.bytes_in + partition->traffic.bytes_out};
    if (now.time_ns - marks[1].time_ns >= window_ns) {
        marks[0] = marks[1];
        marks[1] = now;
    }
    uint64_t elapsed_ms = (now.time_ns - marks[0].time_ns) / NS_PER_MS + 1;
    return (now.bytes - marks[0].bytes) * 1000 / elapsed_ms;
}

bool partition_view(const struct partition *partition, struct partition_view *view)
{
    if (partition == NULL || !partition_shows_log(partition)) {
        return false;
    }
    *view = (struct partition_view){
        .group = partition->group,
        .producers = partition->producers,
        .tier = partition->tier,
        .start_offset = partition_log_start(partition),
        .is_tiered = partition_is_tiered(partition),
        .knows_end = partition->leadership.leader != 0 && !partition_takes_over(partition),
        .is_internal = partition->is_internal,
        .traffic = partition->traffic,
    };
    return true;
}

static void measure(struct scatter_item *head)
{
    struct size_item *item = container_of(head, struct size_item, head);
    const struct partition *partition = partition_of_item(head);
    item->is_here = partition != NULL && partition_shows_log(partition);
    item->size_bytes = item->is_here ? log_size_bytes(replica_group_log(partition->group)) : 0;
    if (item->is_here && item->wants_hold) {
        item->hold = partition_held_back(partition, data_age_deletion_time_ms(partition->shard));
    }
    scatter_item_done(head);
}

const struct scatter_type size_scatter_type = {.perform_item = measure};
