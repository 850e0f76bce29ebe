/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_compaction.c -- chooses the next partition to compact, and takes the result.
 *
 * The log keeps the headers of those batches that the producer table remembers, with or without
 * records.  A replica that is filled from the log then knows these producers as the others do.
 */
#include "broker/compaction/partition_compaction.h"

#include "base/assert.h"
#include "base/budget.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "base/task.h"
#include "base/trace.h"
#include "broker/partition/partition_hold.h"
#include "broker/partition/partition_state.h"
#include "broker/state/broker_shard.h"
#include "broker/state/data_age.h"
#include "log/compaction/compaction.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

/* Time until a failed compaction is tried again; other partitions go first. */
#define RETRY_NS (300ull * 1000 * 1000 * 1000)

struct partition_compactor {
    struct broker_shard *shard;
    struct io_timer timer;
    struct partition *partition; /* being compacted; NULL: none */
    struct log_compaction compaction;
    uint64_t *heads;
    struct limit_account memory;
};

static void start_timer(struct partition_compactor *compactor, uint64_t pause_ns)
{
    struct io_loop *loop = compactor->shard->loop;
    io_timer_start(loop, &compactor->timer, io_now_ns(loop) + pause_ns);
}

/* With less than compaction_memory_bytes a partition takes more rounds. */
static size_t reserve_memory(struct partition_compactor *compactor)
{
    const struct broker_shard *shard = compactor->shard;
    compactor->memory.limit = broker_memory_limit(shard, MEMORY_COMPACTION);
    uint64_t bytes = limit_account_allowance(&compactor->memory, shard_count(shard->shard));
    bytes = bytes > BUDGET_SMALL_BYTES ? bytes : BUDGET_SMALL_BYTES;
    limit_account_set(&compactor->memory, bytes < shard->config->compaction_memory_bytes
                                              ? bytes
                                              : shard->config->compaction_memory_bytes);
    return (size_t)compactor->memory.bytes;
}

struct partition_compaction *compaction_of(const struct partition *partition)
{
    return partition_attached(partition, &compaction_feature);
}

static bool may_compact(const struct partition *partition)
{
    return partition->rules.compacts && partition_shows_log(partition) &&
           partition->shard->metadata_is_loaded &&
           partition_lowest_hold(partition, PARTITION_COMPACTION).offset > 0 &&
           io_now_ns(partition->shard->loop) >= compaction_of(partition)->retry_ns;
}

/* Returns the index up to which records are applied here, and not held. */
static uint64_t applied_index(const struct partition *partition)
{
    uint64_t held_offset = partition_lowest_hold(partition, PARTITION_COMPACTION).offset;
    uint64_t high_watermark = replica_high_watermark(partition->group);
    return log_index_before(replica_group_log(partition->group),
                            held_offset < high_watermark ? held_offset : high_watermark);
}

static struct log_compaction_rules rules_of(const struct partition *partition)
{
    return (struct log_compaction_rules){
        .min_lag_ms = partition->rules.compaction.min_lag_ms,
        .max_lag_ms = partition->rules.compaction.max_lag_ms,
        .delete_retention_ms = partition->rules.compaction.delete_retention_ms,
        .dirty_ratio_min = partition->rules.compaction.dirty_ratio_min,
    };
}

static struct log_compaction_extent measure(const struct partition *partition)
{
    const struct log_compaction_rules rules = rules_of(partition);
    struct log_compaction_extent extent;
    log_compaction_measure(replica_group_log(partition->group), &rules, applied_index(partition),
                           data_age_time_ms(partition->shard), &extent);
    return extent;
}

/* Returns the partition with the largest uncompacted fraction among those that are due, or NULL.
 * Also counts the compacted and uncompacted bytes. */
static struct partition *choose(struct broker_shard *shard)
{
    struct partition *chosen = NULL;
    struct partition *partition;
    double chosen_ratio = -1;
    size_t position = 0;
    uint64_t clean_bytes = 0;
    uint64_t dirty_bytes = 0;
    while ((partition = map_next(&shard->partitions, &position)) != NULL) {
        if (!may_compact(partition)) {
            continue;
        }
        const struct log_compaction_extent extent = measure(partition);
        clean_bytes += extent.clean_bytes;
        dirty_bytes += extent.dirty_bytes;
        /* A log that came back in doubt may be behind the floor, and have values that are deleted.
         */
        bool is_behind =
            extent.dirty_offset < min_u64(extent.end_offset, partition->tombstone_floor);
        if (!extent.is_due && !is_behind) {
            continue;
        }
        double ratio =
            (double)extent.dirty_bytes / ((double)extent.clean_bytes + (double)extent.dirty_bytes);
        if (ratio > chosen_ratio) {
            chosen = partition;
            chosen_ratio = ratio;
        }
    }
    counter_set(&shard->stats.compaction_clean_bytes, clean_bytes);
    counter_set(&shard->stats.compaction_dirty_bytes, dirty_bytes);
    return chosen;
}

/* ---- One compaction ---- */

static void count(struct broker_stats *stats, const struct log_compaction *compaction, int result)
{
    counter_add(result == 0 ? &stats->compactions : &stats->compactions_failed,
                result != -ECANCELED);
    counter_add(&stats->compaction_read_bytes, compaction->bytes_read);
    counter_add(&stats->compaction_saved_bytes, compaction->bytes_saved);
    counter_add(&stats->compaction_records_removed, compaction->records_removed);
    counter_add(&stats->compaction_tombstones_removed, compaction->tombstones_removed);
}

static void compacted(struct log_compaction *compaction, int result)
{
    struct partition_compactor *compactor = compaction->owner;
    struct partition *partition = compactor->partition;
    struct broker_shard *shard = compactor->shard;
    require(partition != NULL);
    compactor->partition = NULL;
    memory_free(compactor->heads);
    compactor->heads = NULL;
    count(&shard->stats, compaction, result);
    if (result == 0) {
        trace_write(compaction->records_removed > 0 ? TRACE_INFO : TRACE_DEBUG,
                    "group %" PRIu64 ": compacted up to offset %" PRIu64 ": %" PRIu64
                    " records and %" PRIu64 " bytes fewer",
                    partition->spec.raft_group_id, compaction->end_offset,
                    compaction->records_removed, compaction->bytes_saved);
    } else if (result != -ECANCELED) {
        trace_warn("group %" PRIu64 ": compaction of the log failed: %s",
                   partition->spec.raft_group_id, strerror(-result));
        compaction_of(partition)->retry_ns = io_now_ns(shard->loop) + RETRY_NS;
    }
    if (result == -EBADMSG &&
        replica_group_is_running(shard->replicas, partition->spec.raft_group_id)) {
        replica_group_report_damage(partition->group, "compaction cannot read the log");
    }
    limit_account_set(&compactor->memory, 0);
    start_timer(compactor,
                result == 0 ? NS_PER_MS : (uint64_t)shard->config->compaction_check_ms * NS_PER_MS);
}

/* Returns the offset below which every replica has been compacted, and no applier needs the log.
 * A replica that starts from an older snapshot would miss a consumer group's deletion, or the end
 * of a transaction. */
static uint64_t floor_for_appliers(const struct partition *partition)
{
    uint64_t floor = partition->tombstone_floor;
    uint64_t snapshot_offset = replica_oldest_snapshot_offset(partition->group);
    if (snapshot_offset < floor) {
        replica_take_snapshot(partition->group); /* for the next time */
    }
    return snapshot_offset < floor ? snapshot_offset : floor;
}

static void list_aborted(const struct partition *partition, struct log_compaction *compaction)
{
    const struct producer_aborts *aborts = producer_aborts(partition->producers);
    uint64_t dirty_offset = log_compacted_offset(replica_group_log(partition->group));
    struct producer_abort_walk walk =
        producer_aborts_within(aborts, (int64_t)dirty_offset, INT64_MAX);
    compaction->aborted = memory_allocate(producer_abort_count(walk) * sizeof *compaction->aborted);
    const struct producer_abort *entry;
    while ((entry = producer_abort_next(&walk)) != NULL) {
        compaction->aborted[compaction->aborted_count++] =
            (struct log_aborted){entry->producer_id, entry->first_offset, entry->marker_offset};
    }
}

static void begin(struct partition_compactor *compactor, struct partition *partition)
{
    struct broker_shard *shard = compactor->shard;
    const struct broker_config *config = shard->config;
    compactor->partition = partition;
    bool is_hosting = partition->is_internal;
    uint64_t floor = is_hosting || producer_knows_transactions(partition->producers)
                         ? floor_for_appliers(partition)
                         : 0;
    int64_t now_ms = data_age_time_ms(shard);
    compactor->compaction = (struct log_compaction){
        .rules = rules_of(partition),
        .applied_index = applied_index(partition),
        .now_ms = now_ms,
        .clock_lag_ms = data_age_stamp_ms(shard) - now_ms,
        .tombstone_offset = is_hosting ? floor : partition->tombstone_floor,
        .marker_offset = floor,
        .memory_bytes = reserve_memory(compactor),
        .bytes_per_second = config->compaction_bytes_per_second,
        .done = compacted,
        .owner = compactor,
    };
    compactor->heads = producer_heads(partition->producers, &compactor->compaction.head_count);
    compactor->compaction.heads = compactor->heads;
    list_aborted(partition, &compactor->compaction);
    log_compact(replica_group_log(partition->group), &compactor->compaction);
}

static void due(struct io_timer *timer)
{
    task_begin("compaction");
    struct partition_compactor *compactor = container_of(timer, struct partition_compactor, timer);
    require(compactor->partition == NULL);
    struct partition *partition = choose(compactor->shard);
    /* Without the lease, the topic may have become one that must not be compacted. */
    if (partition != NULL && data_age_has_lease(compactor->shard)) {
        begin(compactor, partition);
    } else {
        start_timer(compactor,
                    data_age_check_pause_ns(compactor->shard,
                                            compactor->shard->config->compaction_check_ms));
    }
}

bool partition_compact_now(struct partition *partition)
{
    if (!may_compact(partition)) {
        return true;
    }
    struct broker_shard *shard = partition->shard;
    struct log *log = replica_group_log(partition->group);
    if (shard->compactor->partition != NULL || !data_age_has_lease(shard) ||
        log_compaction_awaits_disk(log, applied_index(partition))) {
        return false;
    }
    const struct log_compaction_extent extent = measure(partition);
    if (extent.end_offset <= extent.dirty_offset) {
        return true;
    }
    io_timer_stop(shard->loop, &shard->compactor->timer);
    begin(shard->compactor, partition);
    return false;
}

/* ---- Life ---- */

static bool is_wanted(const struct partition *partition)
{
    return partition->rules.compacts;
}

static void detach(struct partition *partition)
{
    memory_free(compaction_of(partition)->proof);
}

const struct partition_feature compaction_feature = {
    .name = "compaction",
    .state_bytes = sizeof(struct partition_compaction),
    .is_wanted = is_wanted,
    .detach = detach,
};

static void make(struct broker_shard *shard)
{
    shard->compactor = memory_allocate_zeroed(sizeof *shard->compactor);
    shard->compactor->shard = shard;
    io_timer_init(&shard->compactor->timer, due);
}

static void start(struct broker_shard *shard)
{
    start_timer(shard->compactor, (uint64_t)shard->config->compaction_check_ms * NS_PER_MS);
}

static void free_compactor(struct broker_shard *shard)
{
    require(shard->compactor->partition == NULL);
    io_timer_stop(shard->loop, &shard->compactor->timer);
    memory_free(shard->compactor);
}

const struct shard_service compaction_service = {
    .make = make,
    .start = start,
    .free = free_compactor,
};
