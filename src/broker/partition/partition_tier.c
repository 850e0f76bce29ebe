/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_tier.c -- see partition_tier.h.
 */
#include "broker/partition/partition_tier.h"

#include "broker/state/broker_shard.h"

uint64_t partition_log_start(const struct partition *partition)
{
    const struct archive_list *list = partition->tier;
    uint64_t local_start = log_start_offset(replica_group_log(partition->group));
    bool is_in_list =
        list != NULL && (list->count > 0 || (uint64_t)list->start_offset > local_start);
    return is_in_list ? (uint64_t)list->start_offset : local_start;
}

struct archive_folder partition_tier_folder(const struct partition *partition)
{
    return (struct archive_folder){.cluster_id = partition->shard->cluster_id,
                                   .area = ARCHIVE_AREA_TIERED,
                                   .topic_id = partition->spec.topic_id,
                                   .group_id = partition->spec.raft_group_id};
}

bool partition_is_tiered(const struct partition *partition)
{
    return archive_list_count(partition->tier) > 0 || partition->rules.tiers;
}

uint64_t partition_expired_end(const struct partition *partition, const struct log_retention *total,
                               int64_t now_ms)
{
    const struct log *log = replica_group_log(partition->group);
    uint64_t end = partition_log_start(partition);
    if (partition->tier != NULL) {
        uint64_t archived_end = (uint64_t)archive_list_end(partition->tier);
        uint64_t later_bytes = log_size_bytes(log) - log_size_around(log, 0, archived_end);
        int64_t remote_end = archive_list_expired_end(partition->tier, total->retention_ms,
                                                      total->retention_bytes, later_bytes, now_ms);
        end = remote_end > (int64_t)end ? (uint64_t)remote_end : end;
    }
    uint64_t local_end = end >= log_start_offset(log) ? log_retention_end(log, total, now_ms) : 0;
    return local_end > end ? local_end : end;
}
