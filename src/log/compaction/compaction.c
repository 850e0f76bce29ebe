/* SPDX-License-Identifier: Apache-2.0
 *
 * compaction.c -- the part of a compaction that runs on the shard: it chooses the segments, starts
 * the pieces of work at the configured rate, and puts each rewritten segment in place of the old
 * ones.
 *
 * Recovery relies on the order of the replacement:
 * 1. The worker writes and syncs the new file.
 * 2. The worker removes the index files of the old segments and syncs the directory, so that no
 *    index file describes a wrong segment.
 * 3. The worker renames the new file over the first old one and syncs the directory.
 * 4. The shard puts the new segment into the table.
 * 5. Works unlink the other old files, whose batches the new one covers.
 *
 * Readers of an old segment hold its open file.
 */
#include "log/compaction/compaction.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/time_units.h"
#include "base/trace.h"
#include "io/file_pool.h"
#include "log/cache.h"
#include "log/compaction/compact_pass.h"
#include "log/stream.h"
#include "log/wal/wal.h"
#include "log/works.h"

#include <errno.h>
#include <string.h>

#define NS_A_SECOND 1000000000u

struct log_compaction_job {
    struct io_work work;
    /* Runs the pause before the next piece, or ends it early after a cancel. */
    struct io_timer timer;
    struct log *log;
    struct log_compaction *compaction;
    struct compact_pass pass;
    struct log_segment **segments; /* segments of the sources, each with a reference */
    size_t segment_count;
    struct compact_points points; /* written at the end */
    bool is_cancelled;
    bool is_working;
    int result; /* of the latest work */
};

/* ---- What may be compacted ---- */

/* The checkpoint of a clean close may cover uncommitted batches.  Their truncation would send
 * recovery back to the checkpoint before it, which needs its segment unchanged. */
static bool has_committed_checkpoint_after(const struct log *log, const struct log_segment *segment)
{
    uint64_t offset = log->checkpoint.offset;
    return offset > segment->end_offset &&
           log_history_index_of_offset(&log->history, offset - 1) <= log->commit_index;
}

/* Returns true when no truncation or replay can reach the segment any more and the log continues
 * after it. */
static bool is_settled(const struct log *log, const struct log_segment *segment,
                       uint64_t applied_index)
{
    if (segment->size_bytes == 0 || segment->end_offset > log->checkpointed_base ||
        log_segment_saved_bytes(log, segment) < segment->size_bytes ||
        log_wal_holds(log->stream->wal, &segment->wal)) {
        return false;
    }
    uint64_t last_index = log_history_index_of_offset(&log->history, segment->end_offset - 1);
    ensure(segment->end_offset > segment->base_offset);
    return has_committed_checkpoint_after(log, segment) && last_index <= applied_index;
}

static int64_t age_ms(const struct log *log, const struct log_segment *segment, int64_t now_ms)
{
    return log_segment_age_ms(segment, now_ms,
                              io_now_ns(log->stream->loop) + log->stream->age_lead_ns);
}

/* Returns how many segments, counted from the beginning, may be compacted. */
static size_t count_cleanable(const struct log *log, const struct log_compaction_rules *rules,
                              uint64_t applied_index, int64_t now_ms)
{
    size_t count = 0;
    while (count + 1 < log->segment_count) {
        const struct log_segment *segment = log->segments[count];
        bool is_young = rules->min_lag_ms > 0 && age_ms(log, segment, now_ms) < rules->min_lag_ms;
        if (is_young || !is_settled(log, segment, applied_index)) {
            break;
        }
        count++;
    }
    ensure(count < log->segment_count);
    return count;
}

/* Returns true when the first record of a segment from before the opening may be over the lag. */
static bool began_long_ago(const struct log *log, const struct log_segment *segment,
                           int64_t max_lag_ms, int64_t now_ms)
{
    if (segment->first_timestamp >= 0) {
        return now_ms - segment->first_timestamp > max_lag_ms;
    }
    /* The first record came at most segment_ms before the last one. */
    return max_lag_ms < INT64_MAX &&
           age_ms(log, segment, now_ms) > max_lag_ms - (int64_t)log->options.segment_ms;
}

static bool is_old(const struct log *log, const struct log_segment *segment,
                   const struct log_compaction_rules *rules, int64_t now_ms)
{
    uint64_t since_ns =
        segment->created_ns > 0 ? io_now_ns(log->stream->loop) - segment->created_ns : 0;
    return since_ns / NS_PER_MS > (uint64_t)rules->max_lag_ms ||
           age_ms(log, segment, now_ms) > rules->max_lag_ms ||
           (!segment->is_new && began_long_ago(log, segment, rules->max_lag_ms, now_ms));
}

void log_compaction_measure(const struct log *log, const struct log_compaction_rules *rules,
                            uint64_t applied_index, int64_t now_ms,
                            struct log_compaction_extent *extent)
{
    require(rules->max_lag_ms > 0);
    uint64_t first_offset = log->segments[0]->base_offset;
    uint64_t compacted = compact_points_offset(&log->compacted);
    *extent = (struct log_compaction_extent){
        .dirty_offset = compacted > first_offset ? compacted : first_offset,
    };
    extent->end_offset = first_offset;
    ensure(extent->dirty_offset >= first_offset);
    bool has_old = false;
    size_t count = count_cleanable(log, rules, applied_index, now_ms);
    for (size_t i = 0; i < count; i++) {
        const struct log_segment *segment = log->segments[i];
        extent->end_offset = segment->end_offset;
        if (segment->end_offset <= extent->dirty_offset) {
            extent->clean_bytes += segment->size_bytes;
        } else {
            extent->dirty_bytes += segment->size_bytes;
            has_old = has_old || is_old(log, segment, rules, now_ms);
        }
    }
    double total = (double)extent->clean_bytes + (double)extent->dirty_bytes;
    extent->is_due = extent->end_offset > extent->dirty_offset &&
                     (has_old || (double)extent->dirty_bytes > rules->dirty_ratio_min * total);
    ensure(extent->end_offset <= log->next_offset);
}

bool log_compaction_awaits_disk(const struct log *log, uint64_t applied_index)
{
    /* A checkpoint needs a batch in the next segment. */
    for (size_t i = 0; i + 1 < log->segment_count && log->segments[i + 1]->size_bytes > 0; i++) {
        const struct log_segment *segment = log->segments[i];
        if (segment->size_bytes > 0 && !is_settled(log, segment, applied_index)) {
            return log_history_index_of_offset(&log->history, segment->end_offset - 1) <=
                   applied_index;
        }
    }
    return false;
}

uint64_t log_compacted_offset(const struct log *log)
{
    return compact_points_offset(&log->compacted);
}

bool log_is_compacting(const struct log *log)
{
    return log->compaction != NULL;
}

/* ---- The job's end ---- */

static void finish(struct log_compaction_job *job, int result)
{
    struct log *log = job->log;
    struct log_compaction *compaction = job->compaction;
    require(!job->is_working && log->compaction == job && !log->is_swapping);
    ensure(log->works > 0);
    compaction->bytes_read = job->pass.bytes_read;
    compaction->records_removed = job->pass.records_removed;
    compaction->tombstones_removed = job->pass.tombstones_removed;
    for (size_t i = 0; i < job->segment_count; i++) {
        log_segment_release(job->segments[i]);
    }
    memory_free(job->segments);
    memory_free(job);
    log->compaction = NULL;
    log->works--;
    compaction->done(compaction, result);
}

static void submit(struct log_compaction_job *job, void (*run)(struct io_work *work),
                   void (*done)(struct io_work *work))
{
    require(!job->is_working);
    job->is_working = true;
    job->work = (struct io_work){.run = run, .done = done};
    list_node_init(&job->work.node);
    io_work_submit(job->log->stream->loop, &job->work);
}

static void drop_run(struct io_work *work)
{
    compact_pass_free(&container_of(work, struct log_compaction_job, work)->pass);
}

static void drop_done(struct io_work *work)
{
    struct log_compaction_job *job = container_of(work, struct log_compaction_job, work);
    require(job->is_working);
    job->is_working = false;
    finish(job, job->result);
}

/* Frees the pass off the loop, which closes files and removes an unfinished segment. */
static void end(struct log_compaction_job *job, int result)
{
    require(!job->log->is_swapping);
    job->result = result;
    submit(job, drop_run, drop_done);
}

static void save_run(struct io_work *work)
{
    struct log_compaction_job *job = container_of(work, struct log_compaction_job, work);
    require(job->points.count > 0);
    job->result = compact_points_write(job->pass.directory, &job->points);
}

static void save_done(struct io_work *work)
{
    struct log_compaction_job *job = container_of(work, struct log_compaction_job, work);
    require(job->is_working);
    job->is_working = false;
    if (job->result == 0) {
        job->log->compacted = job->points;
    }
    end(job, job->result);
}

/* Frees a place among full points.  The oldest one may go only when its successor has passed the
 * retention: frequent compactions would otherwise keep every tombstone young.  So the point between
 * the closest neighbours goes, and its tombstones take the time of the next one. */
static void thin_points(struct compact_points *points, int64_t spent_ms)
{
    struct compact_point *at = points->points;
    if (points->count < COMPACT_POINTS_MAX || at[1].time_ms <= spent_ms) {
        return;
    }
    size_t chosen = 1;
    for (size_t i = 2; i + 1 < points->count; i++) {
        if (at[i + 1].time_ms - at[i - 1].time_ms <
            at[chosen + 1].time_ms - at[chosen - 1].time_ms) {
            chosen = i;
        }
    }
    points->count--;
    memmove(at + chosen, at + chosen + 1, (points->count - chosen) * sizeof(at[0]));
}

static void save(struct log_compaction_job *job)
{
    require(job->pass.state == COMPACT_FINISHED);
    struct log_compaction *compaction = job->compaction;
    job->points = job->log->compacted;
    thin_points(&job->points, compaction->now_ms - compaction->rules.delete_retention_ms);
    compact_points_add(&job->points, job->pass.end_offset,
                       compaction->now_ms + compaction->clock_lag_ms);
    compaction->end_offset = job->pass.end_offset;
    submit(job, save_run, save_done);
}

/* ---- A segment takes its place ---- */

static void next_piece(struct log_compaction_job *job);

static bool stand_in_table(const struct log_compaction_job *job)
{
    require(job->pass.group_first < job->pass.group_end);
    require(job->pass.group_end <= job->segment_count);
    for (size_t i = job->pass.group_first; i < job->pass.group_end; i++) {
        if (log_find_segment(job->log, job->segments[i]->base_offset) != job->segments[i]) {
            return false;
        }
    }
    return true;
}

/* Keeps the file's time, because it is the age of records without a timestamp.  After a failure
 * they are only kept longer. */
static void keep_age(const struct compact_pass *pass)
{
    require(pass->group_first < pass->group_end && pass->group_end <= pass->source_count);
    int64_t modified_ms;
    if (io_file_modified_ms(pass->sources[pass->group_end - 1].file, &modified_ms) == 0) {
        (void)io_file_set_modified_ms(pass->made->file, modified_ms);
    }
}

static void swap_run(struct io_work *work)
{
    struct log_compaction_job *job = container_of(work, struct log_compaction_job, work);
    const struct compact_pass *pass = &job->pass;
    require(pass->made != NULL && pass->made->file != NULL);
    int result = 0;
    keep_age(pass);
    for (size_t i = pass->group_first; i < pass->group_end && result == 0; i++) {
        result = log_remove_files(pass->directory, pass->sources[i].base_offset, false);
    }
    if (result == 0) {
        result = io_directory_sync(pass->directory);
    }
    if (result == 0) {
        char *from = compact_path(pass->directory, pass->made->base_offset);
        char *to = log_segment_path(pass->directory, pass->made->base_offset, LOG_SEGMENT_SUFFIX);
        io_file_pool_keep(job->log->stream->files, to, IO_KEEP_ALWAYS);
        result = io_path_rename(from, to);
        if (result == 0) {
            io_file_pool_add(job->log->stream->files, pass->made->file, to);
        }
        memory_free(from);
        memory_free(to);
    }
    if (result == 0) {
        result = io_directory_sync(pass->directory);
    }
    job->result = result;
}

/* Replaces the group's segments in the table by the new one. */
static void put_in_table(struct log_compaction_job *job)
{
    struct log *log = job->log;
    struct compact_pass *pass = &job->pass;
    struct log_segment *made = pass->made;
    require(made != NULL);
    size_t count = pass->group_end - pass->group_first;
    ensure(made->base_offset == job->segments[pass->group_first]->base_offset);
    ensure(made->end_offset == job->segments[pass->group_end - 1]->end_offset);
    size_t place = 0;
    while (log->segments[place] != job->segments[pass->group_first]) {
        place++;
    }
    ensure(place + count < log->segment_count); /* the active segment is never compacted */
    /* Their entries in memory point to segments of the table, and the new file holds them all. */
    log_cache_drop_below(log, made->end_offset);
    uint64_t old_bytes = 0;
    for (size_t i = 0; i < count; i++) {
        struct log_segment *old = log->segments[place + i];
        ensure(old == job->segments[pass->group_first + i]);
        old_bytes += old->size_bytes;
        made->first_timestamp = old->first_timestamp;
        made->is_new = old->is_new;
        made->created_ns = old->created_ns;
        made->appended_ns = old->appended_ns;
        made->modified_ms = old->modified_ms;
        log_segment_release(old);
    }
    made->exists = true;
    made->submitted_bytes = made->size_bytes;
    log->segments[place] = made;
    memmove(log->segments + place + 1, log->segments + place + count,
            (log->segment_count - place - count) * sizeof(log->segments[0]));
    log->segment_count -= count - 1;
    job->compaction->bytes_saved += old_bytes > made->size_bytes ? old_bytes - made->size_bytes : 0;
    pass->made = NULL;
    log_work_write_index(log, made);
    for (size_t i = pass->group_first + 1; i < pass->group_end; i++) {
        log_work_remove_files(log, pass->sources[i].base_offset, true);
    }
    log_cache_loaded(log, made);
    log_check_invariants(log);
}

static void swap_done(struct io_work *work)
{
    struct log_compaction_job *job = container_of(work, struct log_compaction_job, work);
    struct log *log = job->log;
    require(job->is_working && log->is_swapping);
    job->is_working = false;
    log->is_swapping = false;
    if (job->result != 0) {
        /* The disk may hold the old segment or the new one, and both are right.  But the stream
         * must end, because a directory that cannot be synced may lose later names. */
        log_stream_fail(log->stream, job->result);
        end(job, job->result);
        return;
    }
    put_in_table(job);
    compact_pass_next_group(&job->pass);
    next_piece(job);
}

/* The old segments need their open files from here on, because their names will mean other files.
 */
static void swap(struct log_compaction_job *job)
{
    require(job->pass.state == COMPACT_READY && !job->log->is_swapping);
    struct compact_pass *pass = &job->pass;
    job->log->is_swapping = true;
    for (size_t i = pass->group_first; i < pass->group_end; i++) {
        ensure(pass->sources[i].file != NULL);
        if (job->segments[i]->file == NULL) {
            job->segments[i]->file = io_file_reference(pass->sources[i].file);
        }
    }
    submit(job, swap_run, swap_done);
}

/* ---- Piece after piece ---- */

static void piece_run(struct io_work *work)
{
    struct log_compaction_job *job = container_of(work, struct log_compaction_job, work);
    job->result = compact_pass_work(&job->pass);
}

static void piece_done(struct io_work *work);

static void pause_over(struct io_timer *timer)
{
    struct log_compaction_job *job = container_of(timer, struct log_compaction_job, timer);
    require(!job->is_working);
    if (job->is_cancelled) {
        end(job, -ECANCELED);
        return;
    }
    submit(job, piece_run, piece_done);
}

static void next_piece(struct log_compaction_job *job)
{
    require(!job->is_working && !job->log->is_swapping);
    struct io_loop *loop = job->log->stream->loop;
    if (job->is_cancelled) {
        end(job, -ECANCELED);
    } else if (job->pass.state == COMPACT_FINISHED) {
        save(job);
    } else {
        uint64_t rate = job->compaction->bytes_per_second;
        uint64_t pause_ns = rate > 0 ? job->pass.piece_bytes * NS_A_SECOND / rate : 0;
        io_timer_start(loop, &job->timer, io_now_ns(loop) + pause_ns);
    }
}

static void piece_done(struct io_work *work)
{
    struct log_compaction_job *job = container_of(work, struct log_compaction_job, work);
    struct compact_pass *pass = &job->pass;
    require(job->is_working && !job->log->is_swapping);
    job->is_working = false;
    if (job->result != 0) {
        end(job, job->result);
    } else if (pass->state == COMPACT_READY && !job->is_cancelled) {
        if (stand_in_table(job)) {
            swap(job);
        } else {
            end(job, -ECANCELED); /* retention removed a segment first */
        }
    } else if (pass->state == COMPACT_UNCHANGED) {
        compact_pass_next_group(pass);
        next_piece(job);
    } else {
        next_piece(job);
    }
}

/* ---- The job's beginning ---- */

static uint64_t *copy_offsets(const uint64_t *offsets, size_t count)
{
    if (count == 0) {
        return NULL;
    }
    uint64_t *copy = memory_allocate(count * sizeof(copy[0]));
    memcpy(copy, offsets, count * sizeof(copy[0]));
    return copy;
}

static void copy_sources(struct log_compaction_job *job, size_t count)
{
    require(count > 0 && count < job->log->segment_count);
    struct log *log = job->log;
    struct compact_pass *pass = &job->pass;
    pass->source_count = count;
    pass->sources = memory_allocate_zeroed(count * sizeof(pass->sources[0]));
    job->segment_count = count;
    job->segments = memory_allocate(count * sizeof(job->segments[0]));
    for (size_t i = 0; i < count; i++) {
        const struct log_segment *segment = log->segments[i];
        pass->sources[i] = (struct compact_source){
            .base_offset = segment->base_offset,
            .end_offset = segment->end_offset,
            .size_bytes = segment->size_bytes,
        };
        job->segments[i] = log_segment_reference(log->segments[i]);
    }
    const struct log_history *history = &log->history;
    pass->control_count = history->control_count;
    pass->controls = memory_allocate((history->control_count + 1) * sizeof(pass->controls[0]));
    for (size_t i = 0; i < history->control_count; i++) {
        pass->controls[i] = history->controls[i].offset;
    }
}

void log_compact(struct log *log, struct log_compaction *compaction)
{
    require(log->compaction == NULL && compaction->done != NULL);
    struct log_compaction_extent extent;
    log_compaction_measure(log, &compaction->rules, compaction->applied_index, compaction->now_ms,
                           &extent);
    require(extent.dirty_offset < extent.end_offset);
    struct log_compaction_job *job = memory_allocate_zeroed(sizeof(*job));
    job->log = log;
    job->compaction = compaction;
    io_timer_init(&job->timer, pause_over);
    copy_sources(job, count_cleanable(log, &compaction->rules, compaction->applied_index,
                                      compaction->now_ms));
    struct compact_pass *pass = &job->pass;
    pass->directory = memory_duplicate_string(log->directory);
    pass->heads = copy_offsets(compaction->heads, compaction->head_count);
    pass->head_count = compaction->head_count;
    pass->dirty_offset = extent.dirty_offset;
    pass->end_offset = extent.end_offset;
    uint64_t spent = compact_points_older(
        &log->compacted, compaction->now_ms - compaction->rules.delete_retention_ms);
    pass->tombstone_offset =
        spent < compaction->tombstone_offset ? spent : compaction->tombstone_offset;
    pass->marker_offset = spent < compaction->marker_offset ? spent : compaction->marker_offset;
    pass->aborted = (struct compact_aborted){.transactions = compaction->aborted,
                                             .count = compaction->aborted_count};
    compaction->aborted = NULL;
    pass->segment_bytes = log->options.segment_bytes;
    pass->index_interval_bytes = log->options.index_interval_bytes;
    pass->offset = pass->sources[0].base_offset;
    log_term_spans_copy(&pass->terms, &log->history, pass->offset);
    key_table_init(&pass->keys, compaction->memory_bytes);
    log->compaction = job;
    log->works++;
    submit(job, piece_run, piece_done);
}

void log_compaction_cancel(struct log *log)
{
    struct log_compaction_job *job = log->compaction;
    if (job == NULL) {
        return;
    }
    ensure(job->is_working ||
           io_timer_is_running(&job->timer)); /* the work or the timer ends the job */
    job->is_cancelled = true;
    if (io_timer_is_running(&job->timer)) {
        io_timer_start(log->stream->loop, &job->timer, io_now_ns(log->stream->loop));
    }
}
