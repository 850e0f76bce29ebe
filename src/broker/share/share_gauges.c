/* SPDX-License-Identifier: Apache-2.0
 *
 * share_gauges.c -- counts the records of a shard's share-partitions once a second, and finds the
 * age of the oldest unfinished one.
 *
 * Locality: the shard.
 */
#include "base/task.h"
#include "base/trace.h"
#include "broker/partition/partition.h"
#include "broker/share/share_partition.h"
#include "broker/state/broker_shard.h"

#include <inttypes.h>

#define PERIOD_NS NS_PER_SECOND
#define READ_BYTES 4096

bool share_may_log(const struct share_partition *share, const char *cause)
{
    struct wire_string id = share->group->id;
    uint64_t source = line_limit_source(
        line_limit_source(LINE_LIMIT_SOURCE, id.data, (size_t)id.length), cause, strlen(cause));
    uint64_t missed = 0;
    return line_limit_allows_source(&share->shard->shares->lines, io_now_ns(share->shard->loop),
                                    source, &missed);
}

static void log_drop(const struct share_partition *share, enum share_outcome outcome,
                     const char *cause)
{
    if (share->window.totals.outcomes.of[outcome] > 0 && share_may_log(share, cause)) {
        const struct partition_spec *spec = partition_spec_of(share->partition);
        trace_warn("a queue has dropped jobs of partition %s-%" PRIu32 ", %" PRId64
                   " so far, because %s; share group %.*s",
                   spec->topic, spec->partition, share->window.outcomes.of[outcome], cause,
                   share->group->id.length, share->group->id.data);
    }
}

void share_gauges_add_totals(struct share_partition *share)
{
    struct share_stats *stats = &share->shard->stats.share;
    const struct share_totals *totals = &share->window.totals;
    const int64_t *outcomes = totals->outcomes.of;
    counter_add(&stats->delivered, (uint64_t)totals->delivered);
    counter_add(&stats->redelivered, (uint64_t)totals->redelivered);
    counter_add(&stats->accepted, (uint64_t)outcomes[SHARE_ACCEPTED]);
    counter_add(&stats->released, (uint64_t)totals->released);
    counter_add(&stats->rejected, (uint64_t)totals->rejected);
    counter_add(&stats->timed_out, (uint64_t)totals->timed_out);
    counter_add(&stats->dropped, (uint64_t)outcomes[SHARE_DROPPED_ATTEMPTS]);
    counter_add(&stats->overtaken, (uint64_t)outcomes[SHARE_DROPPED_RETENTION]);
    counter_add(&stats->compacted, (uint64_t)outcomes[SHARE_DROPPED_COMPACTION]);
    counter_add(&stats->dead_letters, (uint64_t)outcomes[SHARE_DEAD_LETTER]);
    log_drop(share, SHARE_DROPPED_ATTEMPTS,
             "they were rejected or out of attempts: set share.give.up.action=park");
    log_drop(share, SHARE_DROPPED_RETENTION,
             "retention or DeleteRecords removed them: raise share.retention.grace.seconds");
    log_drop(share, SHARE_DROPPED_COMPACTION,
             "compaction removed them: raise min.compaction.lag.ms");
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
    int64_t start_offset = share_window_first_unparked(&share->window);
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

static enum share_obstacle obstacle_of(const struct share_partition *share)
{
    const struct share_window *window = &share->window;
    if (share_partition_cannot_save(share)) {
        return SHARE_OBSTACLE_STATE_NOT_STORED;
    }
    if (share_keys_are_unreadable(share) ||
        (share->is_unreadable && !share_partition_is_drained(share, 0))) {
        return SHARE_OBSTACLE_UNREADABLE;
    }
    bool is_full = share->dead_letters_obstacle == SHARE_OBSTACLE_NONE &&
                   share_window_room(window) <= 0 && window->counts.acquired == 0 &&
                   share_partition_offer(share, 0, 1).end_offset == 0;
    if (is_full && window->counts.backing_off > 0) {
        return SHARE_OBSTACLE_TOO_MANY_RETRIES;
    }
    if (is_full && window->counts.archiving > 0 && share_window_parked(window) > 0) {
        return SHARE_OBSTACLE_TOO_MANY_PARKED;
    }
    return share->dead_letters_obstacle;
}

struct share_progress share_progress_of(const struct share_partition *share)
{
    const struct share_window *window = &share->window;
    const struct share_counts counts = share_window_counts(window);
    int64_t parked = share_window_parked(window);
    int64_t lag = share_window_lag(window, share->lead.high_watermark) - parked;
    return (struct share_progress){.start_offset = share_window_start_offset(window),
                                   .lag = lag,
                                   .oldest_ms = lag > 0 ? share->oldest.timestamp_ms : -1,
                                   .grace_left_ms = share_holds_grace_left_ms(share),
                                   .leader_epoch = (int32_t)share->lead.term,
                                   .acquired = (int32_t)counts.acquired,
                                   .retrying = (int32_t)counts.retrying,
                                   .archiving = (int32_t)(counts.archiving - parked),
                                   .parked = (int32_t)parked,
                                   .outcomes = window->outcomes,
                                   .obstacle = obstacle_of(share)};
}

void share_progress_walk(struct broker_shard *shard,
                         void (*visit)(struct wire_string group_id, uint64_t raft_group_id,
                                       const struct share_progress *progress, void *context),
                         void *context)
{
    if (shard->shares == NULL) {
        return;
    }
    list_for_each(&shard->shares->partitions, node)
    {
        struct share_partition *share = container_of(node, struct share_partition, node);
        if (share->phase == SHARE_READY && share_partition_leads(share)) {
            const struct share_progress progress = share_progress_of(share);
            visit(share->group->id, share->raft_group_id, &progress, context);
        }
    }
}

static void count_all(struct io_timer *timer)
{
    task_begin("share_gauges");
    struct share_shard *shares = container_of(timer, struct share_shard, gauges_timer);
    struct share_counts sum = {0};
    int64_t wall_ms = io_wall_ms(shares->shard->loop);
    int64_t oldest_ms = wall_ms;
    int64_t lag = 0;
    int64_t parked = 0;
    uint64_t overdue = 0;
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
        share_locks_check(share);
        const struct share_progress progress = share_progress_of(share);
        int64_t timestamp_ms = progress.oldest_ms;
        oldest_ms = timestamp_ms >= 0 && timestamp_ms < oldest_ms ? timestamp_ms : oldest_ms;
        lag += progress.lag;
        sum.acquired += progress.acquired;
        sum.retrying += progress.retrying;
        sum.archiving += progress.archiving;
        parked += progress.parked;
        overdue += progress.grace_left_ms >= 0;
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
    counter_set(&stats->parked, (uint64_t)parked);
    counter_set(&stats->overdue_partitions, overdue);
    counter_set(&stats->oldest_age_ms, (uint64_t)(wall_ms - oldest_ms));
    share_trim_forget(shares);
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
