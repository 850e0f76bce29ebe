/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_retention.c -- removes what has become too old in a partition: segments, their aborted
 * transactions, and producers that are no longer active.  The records of an open transaction stay,
 * and so do all later ones, because read_committed has not shown them yet.  A delay topic keeps
 * its oldest waiting record and all later ones.  A tiered replica drops only segments that are
 * archived, and its leader applies the retention of both tiers (tier_leader.h).
 *
 * Locality: the shard of the group.
 */
#include "broker/partition/partition_retention.h"

#include "broker/partition/partition_delay.h"
#include "broker/partition/partition_tier.h"
#include "broker/partition/tier_leader.h"
#include "broker/state/broker_shard.h"
#include "broker/state/data_age.h"

/* Partitions that retention checks in a turn, so that a broker with thousands of them keeps its
 * turns short. */
#define PARTITIONS_A_TURN 64
#define NEXT_TURN_NS 1000000u

/* When the broker stops, groups end before partitions. */
static bool is_running(const struct partition *partition)
{
    return partition->state == PARTITION_RUNNING &&
           replica_group_is_running(partition->shard->replicas, partition->spec.raft_group_id);
}

static struct log_retention retention_of(const struct partition *partition)
{
    struct log_retention retention = {.retention_ms = partition->rules.retention.ms,
                                      .retention_bytes = partition->rules.retention.bytes};
    if (producer_open_count(partition->producers) > 0) {
        retention.kept_offsets = log_next_offset(replica_group_log(partition->group)) -
                                 partition_stable_offset(partition);
    }
    if (partition->rules.delays) {
        const struct delay_progress *progress = partition->delay_progress;
        uint64_t waiting = log_next_offset(replica_group_log(partition->group)) -
                           (progress != NULL ? (uint64_t)progress->oldest_offset : 0);
        retention.kept_offsets =
            waiting > retention.kept_offsets ? waiting : retention.kept_offsets;
    }
    if (partition->is_pinned) {
        uint64_t pinned =
            log_next_offset(replica_group_log(partition->group)) - partition->pinned_offset;
        retention.kept_offsets = pinned > retention.kept_offsets ? pinned : retention.kept_offsets;
    }
    return retention;
}

static struct log_retention retention_on_disk(const struct partition *partition)
{
    struct log_retention total = retention_of(partition);
    return partition_is_tiered(partition) ? partition_local_retention(partition, &total) : total;
}

void partition_apply_retention(struct partition *partition, int64_t now_ms)
{
    if (!is_running(partition)) {
        return;
    }
    struct log *log = replica_group_log(partition->group);
    /* Until the metadata has caught up with the moment of the start, the topic's configs may have
     * changed.  So nothing is deleted before that. */
    if (partition->rules.deletes_old && partition->shard->metadata_is_loaded) {
        struct log_retention retention = retention_on_disk(partition);
        if (log_apply_retention(log, &retention, now_ms)) {
            replica_log_changed(partition->group);
        }
        if (log_awaits_snapshot(log, &retention, now_ms)) {
            replica_take_snapshot(partition->group); /* for the next look */
        }
    }
    struct log_retention total = retention_of(partition);
    tier_leader_look(partition, &total, now_ms);
    partition_tier_probe(partition);
    producer_forget_aborts(partition->producers, (int64_t)log_start_offset(log),
                           (int64_t)partition->tombstone_floor);
    partition_expire_producers(partition, now_ms);
}

bool partition_retain_now(struct partition *partition)
{
    int64_t now_ms = data_age_deletion_time_ms(partition->shard);
    partition_apply_retention(partition, now_ms);
    if (!is_running(partition) || !partition->rules.deletes_old) {
        return true;
    }
    struct log_retention retention = retention_on_disk(partition);
    return !log_has_unwanted(replica_group_log(partition->group), &retention, now_ms);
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
    return shard->retention_position != 0 ? NEXT_TURN_NS
                                          : (uint64_t)shard->config->retention_check_ms * 1000000u;
}

const struct shard_service retention_service = {
    .name = "retention",
    .tick = visit_partitions,
    .next_tick_ns = pause_ns,
};
