/* SPDX-License-Identifier: Apache-2.0
 *
 * share_gauges.c -- counts the records of a shard's share-partitions once a second, and finds the
 * age of the oldest unfinished one.
 *
 * Locality: the shard.
 */
#include "base/task.h"
#include "broker/share/share_partition.h"
#include "broker/state/broker_shard.h"

#define PERIOD_NS NS_PER_SECOND
#define READ_BYTES 4096

void share_gauges_add_totals(struct share_partition *share)
{
    struct share_stats *stats = &share->shard->stats.share;
    const struct share_totals *totals = &share->window.totals;
    counter_add(&stats->delivered, (uint64_t)totals->delivered);
    counter_add(&stats->redelivered, (uint64_t)totals->redelivered);
    counter_add(&stats->accepted, (uint64_t)totals->accepted);
    counter_add(&stats->released, (uint64_t)totals->released);
    counter_add(&stats->rejected, (uint64_t)totals->rejected);
    counter_add(&stats->timed_out, (uint64_t)totals->timed_out);
    counter_add(&stats->dropped, (uint64_t)totals->dropped);
    counter_add(&stats->overtaken, (uint64_t)totals->overtaken);
    share->window.totals = (struct share_totals){0};
}

/* ---- The oldest record ---- */

static void take_oldest(struct record_read *read, const struct wire_batch *batch,
                        const struct wire_record *record)
{
    struct share_oldest *oldest = container_of(read, struct share_oldest, read);
    oldest->timestamp_ms =
        wire_batch_is_log_append_time(batch) ? batch->max_timestamp : record->timestamp_ms;
    oldest->is_found = true;
    read->end_offset = read->offset;
}

/* A gauge is not worth a long decompression. */
static void estimate_oldest(struct record_read *read, const struct wire_batch *batch)
{
    take_oldest(read, batch, &(struct wire_record){.timestamp_ms = batch->max_timestamp});
}

static void oldest_read(struct record_read *read, enum wire_error error)
{
    struct share_partition *share = container_of(read, struct share_partition, oldest.read);
    (void)error;
    share->oldest.is_reading = false;
    if (!share->oldest.is_found) {
        share->oldest.timestamp_ms = -1;
    }
    (void)share_partition_end_read(share);
}

/* A search that has met only markers goes on behind them in the next second. */
static void find_oldest(struct share_partition *share)
{
    struct share_oldest *oldest = &share->oldest;
    int64_t start_offset = share_window_start_offset(&share->window);
    if (oldest->is_reading || (oldest->is_found && oldest->start_offset == start_offset)) {
        return;
    }
    if (oldest->start_offset != start_offset) {
        oldest->start_offset = start_offset;
        oldest->read.offset = (uint64_t)start_offset;
    }
    oldest->is_found = false;
    oldest->is_reading = true;
    oldest->read.end_offset = (uint64_t)share_partition_visible_end(share);
    oldest->read.bytes_max = READ_BYTES;
    oldest->read.skips_aborted = share->reads_committed;
    oldest->read.visit = take_oldest;
    oldest->read.estimate = estimate_oldest;
    oldest->read.done = oldest_read;
    share->read_count++;
    record_read_start(share->partition, &oldest->read);
}

/* ---- The count ---- */

static void count_all(struct io_timer *timer)
{
    task_begin("share_gauges");
    struct share_shard *shares = container_of(timer, struct share_shard, gauges_timer);
    struct share_counts sum = {0};
    int64_t wall_ms = io_wall_ms(shares->shard->loop);
    int64_t oldest_ms = wall_ms;
    int64_t lag = 0;
    uint64_t count = 0;
    uint64_t waiting = 0;
    list_for_each(&shares->partitions, node)
    {
        struct share_partition *share = container_of(node, struct share_partition, node);
        share_partition_mark_due(share); /* for changed configs, and for work that has failed */
        if (share->phase != SHARE_READY || !share_partition_leads(share)) {
            continue;
        }
        find_oldest(share);
        int64_t timestamp_ms = share->oldest.timestamp_ms;
        oldest_ms = timestamp_ms >= 0 && timestamp_ms < oldest_ms ? timestamp_ms : oldest_ms;
        lag += share_window_lag(&share->window, share->lead.high_watermark);
        sum.acquired += share->window.counts.acquired;
        sum.retrying += share->window.counts.retrying;
        sum.archiving += share->window.counts.archiving;
        count++;
        list_for_each(&share->fetches, fetch)
        {
            waiting++;
        }
    }
    struct share_stats *stats = &shares->shard->stats.share;
    counter_set(&stats->partitions, count);
    counter_set(&stats->waiting_fetches, waiting);
    counter_set(&stats->lag, (uint64_t)lag);
    counter_set(&stats->acquired, (uint64_t)sum.acquired);
    counter_set(&stats->retrying, (uint64_t)sum.retrying);
    counter_set(&stats->archiving, (uint64_t)sum.archiving);
    counter_set(&stats->oldest_age_ms, (uint64_t)(wall_ms - oldest_ms));
    if (!list_is_empty(&shares->partitions)) {
        share_gauges_start(shares);
    }
}

void share_gauges_start(struct share_shard *shares)
{
    struct io_loop *loop = shares->shard->loop;
    if (!io_timer_is_running(&shares->gauges_timer)) {
        io_timer_init(&shares->gauges_timer, count_all);
        io_timer_start(loop, &shares->gauges_timer, io_now_ns(loop) + PERIOD_NS);
    }
}
