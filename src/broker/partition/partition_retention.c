/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_retention.c -- removes what has become too old in a partition: segments, their aborted
 * transactions, and producers that are no longer active.  Segments go only below the lowest hold
 * (partition_hold.h).
 *
 * Locality: the shard of the group.
 */
#include "broker/partition/partition_retention.h"

#include "broker/partition/attachment.h"
#include "broker/partition/partition_hold.h"
#include "broker/partition/partition_tier.h"
#include "broker/state/broker_shard.h"
#include "broker/state/data_age.h"
#include "log/compaction/compaction.h"

/* Partitions that retention checks in a turn, so that a broker with thousands of them keeps its
 * turns short. */
#define PARTITIONS_A_TURN 64
#define NEXT_TURN_NS 1000000u

static struct log_retention retention_on_disk(const struct partition *partition)
{
    return partition_retention(partition, partition_is_tiered(partition) ? PARTITION_LOCAL_RETENTION
                                                                         : PARTITION_RETENTION);
}

void partition_drop_segments(struct partition *partition, int64_t now_ms)
{
    struct log *log = replica_group_log(partition->group);
    bool keeps_deleted = partition_first_kept_offset(partition) < log_start_offset(log) &&
                         !partition->shard->is_short_of_space;
    /* A tiered replica drops only what the archive has, so outdated configs lose no record. */
    bool knows_rules = partition_is_tiered(partition) ? partition->shard->metadata_is_loaded
                                                      : data_age_has_lease(partition->shard);
    if (partition->rules.deletes_old && knows_rules && !keeps_deleted) {
        struct log_retention retention = retention_on_disk(partition);
        if (log_apply_retention(log, &retention, now_ms)) {
            replica_log_changed(partition->group);
        }
        if (log_awaits_snapshot(log, &retention, now_ms)) {
            replica_take_snapshot(partition->group); /* for the next look */
        }
    }
}

void partition_apply_retention(struct partition *partition, int64_t now_ms)
{
    if (!partition_shows_log(partition)) {
        return;
    }
    partition_drop_segments(partition, now_ms);
    const struct log_retention total = partition_retention(partition, PARTITION_RETENTION);
    attachments_call(partition, retained, &total, now_ms);
    /* A disk that has come back took no part in the floor, and may still have aborted records. */
    uint64_t compacted = log_compacted_offset(replica_group_log(partition->group));
    uint64_t settled =
        compacted < partition->tombstone_floor ? compacted : partition->tombstone_floor;
    producer_forget_aborts(partition->producers, (int64_t)partition_first_kept_offset(partition),
                           (int64_t)settled);
    partition_expire_producers(partition, now_ms);
}

bool partition_retain_now(struct partition *partition)
{
    if (!partition_shows_log(partition)) {
        return true;
    }
    if (!data_age_has_lease(partition->shard)) {
        return false;
    }
    const struct log *log = replica_group_log(partition->group);
    uint64_t last_index = log_last_index(log);
    int64_t now_ms = data_age_deletion_time_ms(partition->shard);
    partition_apply_retention(partition, now_ms);
    struct log_retention retention = retention_on_disk(partition);
    /* A feature that has just proposed a note may be moving its hold. */
    return !partition->rules.deletes_old ||
           (log_last_index(log) == last_index && !log_has_unwanted(log, &retention, now_ms));
}

static void visit_partitions(struct broker_shard *shard)
{
    for (uint32_t i = 0; i < PARTITIONS_A_TURN; i++) {
        struct partition *partition = map_next(&shard->partitions, &shard->retention_position);
        if (partition == NULL) {
            partition_count_transactions(shard);
            shard->retention_position = 0;
            return;
        }
        partition_apply_retention(partition, data_age_deletion_time_ms(shard));
    }
}

static uint64_t pause_ns(const struct broker_shard *shard)
{
    return shard->retention_position != 0
               ? NEXT_TURN_NS
               : data_age_check_pause_ns(shard, shard->config->retention_check_ms);
}

const struct shard_service retention_service = {
    .name = "retention",
    .tick = visit_partitions,
    .next_tick_ns = pause_ns,
};
