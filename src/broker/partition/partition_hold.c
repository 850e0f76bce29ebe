/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_hold.c -- see partition_hold.h.
 */
#include "broker/partition/partition_hold.h"

#include "broker/partition/attachment.h"
#include "broker/partition/late_records.h"
#include "broker/partition/partition_tier.h"

struct partition_hold partition_lowest_hold(const struct partition *partition,
                                            enum partition_removal removal)
{
    struct partition_hold lowest = {NULL, PARTITION_NO_HOLD};
    if (producer_open_count(partition->producers) > 0) {
        /* read_committed has not shown its records yet, nor any later ones. */
        lowest = (struct partition_hold){"transaction", partition_decided_offset(partition)};
    }
    for_each_attachment (partition, at) {
        uint64_t offset =
            at->feature->hold != NULL ? at->feature->hold(partition, removal) : PARTITION_NO_HOLD;
        if (offset < lowest.offset) {
            lowest = (struct partition_hold){at->feature->name, offset};
        }
    }
    return lowest;
}

uint64_t partition_hold_against_age(const struct partition *partition, uint64_t offset)
{
    const struct log_retention by_size = {.retention_ms = -1,
                                          .retention_bytes = partition->rules.retention.bytes};
    uint64_t excess_end = partition_expired_end(partition, &by_size, 0);
    return offset > excess_end ? offset : excess_end;
}

uint64_t partition_first_kept_offset(const struct partition *partition)
{
    const struct log *log = replica_group_log(partition->group);
    uint64_t wanted_offset = log_start_offset(log);
    for_each_attachment (partition, at) {
        uint64_t offset = at->feature->hold_deleted != NULL ? at->feature->hold_deleted(partition)
                                                            : PARTITION_NO_HOLD;
        wanted_offset = offset < wanted_offset ? offset : wanted_offset;
    }
    uint64_t stored_offset = log_offset_after(log, log_first_index(log) - 1);
    return wanted_offset > stored_offset ? wanted_offset : stored_offset;
}

static struct log_retention local_limits(const struct partition *partition)
{
    const struct log *log = replica_group_log(partition->group);
    struct topic_limits limits = partition->rules.tier.local;
    if (partition->evicted_offset > log_start_offset(log)) {
        int64_t later_bytes =
            (int64_t)(log_size_bytes(log) - log_size_around(log, 0, partition->evicted_offset));
        limits.bytes = limits.bytes >= 0 && limits.bytes < later_bytes ? limits.bytes : later_bytes;
        limits.ms = later_bytes > 0 ? limits.ms : 0; /* the active segment goes only for its age */
    }
    return tier_retention_of(limits);
}

static struct log_retention limits_of(const struct partition *partition,
                                      enum partition_removal removal)
{
    const struct topic_rules *rules = &partition->rules;
    return removal == PARTITION_LOCAL_RETENTION
               ? local_limits(partition)
               : (struct log_retention){.retention_ms = rules->retention.ms,
                                        .retention_bytes = rules->retention.bytes};
}

struct log_retention partition_retention(const struct partition *partition,
                                         enum partition_removal removal)
{
    struct log_retention retention = limits_of(partition, removal);
    uint64_t next_offset = log_next_offset(replica_group_log(partition->group));
    uint64_t held_offset = partition_lowest_hold(partition, removal).offset;
    /* A new replica's state may be ahead of its log. */
    retention.kept_offsets = held_offset < next_offset ? next_offset - held_offset : 0;
    return retention;
}

/* Returns the offset up to which the removal would reach without holds. */
static uint64_t reach_of(const struct partition *partition, enum partition_removal removal,
                         int64_t now_ms)
{
    const struct log *log = replica_group_log(partition->group);
    if (removal == PARTITION_COMPACTION) {
        const struct log_retention closed_segments = {.retention_ms = -1, .retention_bytes = 0};
        return partition->rules.compacts ? log_retention_end(log, &closed_segments, now_ms) : 0;
    }
    const struct log_retention limits = limits_of(partition, removal);
    if (removal == PARTITION_LOCAL_RETENTION) {
        return partition_is_tiered(partition) ? log_retention_end(log, &limits, now_ms) : 0;
    }
    return partition_expired_end(partition, &limits, now_ms);
}

uint64_t partition_retention_reach(const struct partition *partition, int64_t now_ms)
{
    uint64_t reach =
        partition->rules.is_mirror ? 0 : reach_of(partition, PARTITION_RETENTION, now_ms);
    uint64_t late_offset = late_records_held_offset(partition);
    return reach < late_offset ? reach : late_offset;
}

struct partition_hold partition_held_back(const struct partition *partition, int64_t now_ms)
{
    struct partition_hold lowest = {NULL, PARTITION_NO_HOLD};
    for (enum partition_removal removal = 0; removal < PARTITION_REMOVALS; removal++) {
        struct partition_hold hold = partition_lowest_hold(partition, removal);
        uint64_t start_offset = removal == PARTITION_RETENTION
                                    ? partition_log_start(partition)
                                    : log_start_offset(replica_group_log(partition->group));
        hold.offset = hold.offset > start_offset ? hold.offset : start_offset;
        if (hold.offset < lowest.offset && hold.offset < reach_of(partition, removal, now_ms)) {
            lowest = hold;
        }
    }
    return lowest;
}
