/* SPDX-License-Identifier: Apache-2.0
 *
 * stream.c -- the group commit of a shard: decides which logs flush when, and with whom.
 *
 * A log is in one flush at a time, and its later submits gather meanwhile.  Flushes therefore grow
 * with the load.  Small appends of all logs share a flush through
 * the write-ahead stream (wal.h).  Every other write has a flush of its own, beside the others.
 */
#include "log/stream.h"

#include "base/array.h"
#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "log/cache.h"
#include "log/wal/wal.h"

/* A disk joins the cache flushes of syncs that wait at the same time.  More would only keep each
 * flush small. */
#define DISK_FLUSHES_MAX 16
#define SMALL_FLUSHES_MAX (IO_FLUSHES_PARALLEL_MAX - DISK_FLUSHES_MAX)
#define USUAL_WEIGHT 4 /* a flush moves the average of its log by this fraction */
/* The progress of later flushes hides a flush that hangs only until so many have started. */
#define OVERTAKERS_MAX 64

static void linger_ended(struct io_timer *timer)
{
    log_stream_resume(container_of(timer, struct log_stream, linger_timer));
}

static void period_ended(struct io_timer *timer)
{
    struct log_stream *stream = container_of(timer, struct log_stream, period_timer);
    while (!list_is_empty(&stream->paced_logs)) {
        list_append(&stream->queues[LOG_QUEUE_LARGE].logs, list_take_first(&stream->paced_logs));
    }
    log_stream_resume(stream);
}

struct log_stream *log_stream_new(struct io_loop *loop)
{
    struct log_stream *stream = memory_allocate_zeroed(sizeof(*stream));
    stream->loop = loop;
    stream->costs = &stream->own_costs;
    for (size_t kind = 0; kind < LOG_QUEUE_KINDS; kind++) {
        list_init(&stream->queues[kind].logs);
        list_init(&stream->queues[kind].spare_jobs);
    }
    list_init(&stream->running_jobs);
    list_init(&stream->paced_logs);
    io_timer_init(&stream->period_timer, period_ended);
    io_timer_init(&stream->linger_timer, linger_ended);
    log_spares_init(stream);
    log_cache_init(stream);
    return stream;
}

void log_stream_set_files(struct log_stream *stream, struct io_file_pool *files)
{
    stream->files = files;
}

void log_stream_advance_ages(struct log_stream *stream, uint64_t lead_ns)
{
    stream->age_lead_ns = lead_ns;
}

void log_stream_set_costs(struct log_stream *stream, struct log_disk_costs *costs)
{
    require(stream->submission_count == 0);
    stream->costs = costs;
}

static struct log_flush_job *job_at(struct list_node *node)
{
    return node != NULL ? container_of(node, struct log_flush_job, node) : NULL;
}

void log_stream_shrink(struct log_stream *stream)
{
    for (size_t kind = 0; kind < LOG_QUEUE_KINDS; kind++) {
        while (!list_is_empty(&stream->queues[kind].spare_jobs)) {
            log_flush_job_free(job_at(list_take_first(&stream->queues[kind].spare_jobs)));
        }
    }
    if (stream->submission_count == 0) {
        memory_free(stream->submissions);
        stream->submissions = NULL;
        stream->submission_capacity = 0;
        stream->unused_count = 0;
    }
}

void log_stream_free(struct log_stream *stream)
{
    require(stream->submission_count == 0);
    ensure(stream->cached_bytes == 0 && stream->unflushed_bytes == 0);
    io_timer_stop(stream->loop, &stream->linger_timer);
    io_timer_stop(stream->loop, &stream->spares_timer);
    log_wal_free(stream->wal);
    log_cache_free(stream);
    log_stream_shrink(stream);
    memory_free(stream);
}

const struct log_stream_stats *log_stream_stats(const struct log_stream *stream)
{
    return &stream->stats;
}

struct log_stream_memory log_stream_memory(const struct log_stream *stream)
{
    uint64_t unflushed = stream->unflushed_bytes;
    uint64_t cached = stream->cached_bytes > unflushed ? stream->cached_bytes - unflushed : 0;
    return (struct log_stream_memory){unflushed, cached};
}

const struct log_flush_times *log_newest_flush(const struct log *log)
{
    return &log->backlog.newest_flush;
}

/* Returns whether a flush shows that the disk works on the oldest one. */
static bool counts_as_progress(const struct log_flush_job *job)
{
    const struct log_wal *wal = job->stream->wal;
    uint64_t oldest = job_at(list_first(&job->stream->running_jobs))->flush.number;
    if (log_wal_is_writing_deferred(wal) && wal->deferred.flush.number < oldest) {
        oldest = wal->deferred.flush.number;
    }
    return job->flush.number - oldest <= OVERTAKERS_MAX;
}

uint64_t log_stream_waits_ns(struct log_stream *stream)
{
    if (stream->submission_count == 0) {
        return 0;
    }
    uint64_t progress = 0;
    bool awaits_wal = log_wal_is_writing_deferred(stream->wal);
    list_for_each(&stream->running_jobs, node)
    {
        const struct log_flush_job *job = job_at(node);
        if (counts_as_progress(job)) {
            progress += atomic_load_explicit(&job->progress, memory_order_relaxed);
            awaits_wal = awaits_wal || job->is_held_up;
        }
    }
    if (awaits_wal) {
        progress += atomic_load_explicit(&stream->wal->progress, memory_order_relaxed);
    }
    if (progress != stream->progress_seen) {
        stream->progress_seen = progress;
        stream->progress_ns = io_now_ns(stream->loop);
    }
    return io_now_ns(stream->loop) - stream->progress_ns;
}

void log_stream_fail(struct log_stream *stream, int error)
{
    require(error < 0);
    int none = 0;
    if (atomic_compare_exchange_strong(&stream->failed, &none, error)) {
        trace_write_fields(TRACE_ERROR, "log write failed, nothing more is acknowledged",
                           "errno=%d", -error);
    }
}

/* ---- Submissions ---- */

static void add_submission(struct log *log, struct log_submission submission)
{
    struct log_stream *stream = log->stream;
    uint32_t place = stream->submission_count++;
    if (stream->unused_count > 0) {
        place = stream->first_unused;
        stream->first_unused = stream->submissions[place].next;
        stream->unused_count--;
    }
    array_reserve(stream->submissions, stream->submission_capacity, place + 1);
    stream->submissions[place] = submission;
    if (log->submissions++ == 0) {
        log->backlog.first = place;
    } else {
        stream->submissions[log->backlog.last].next = place;
    }
    log->backlog.last = place;
}

static struct log_submission take_submission(struct log *log)
{
    require(log->submissions > 0);
    struct log_stream *stream = log->stream;
    uint32_t place = log->backlog.first;
    const struct log_submission submission = stream->submissions[place];
    log->backlog.first = submission.next;
    log->submissions--;
    stream->submissions[place].next = stream->first_unused;
    stream->first_unused = place;
    stream->unused_count++;
    stream->submission_count--;
    return submission;
}

/* ---- Queues ---- */

/* The average keeps a busy log out of the write-ahead stream when one of its flushes is small. */
static enum log_queue_kind queue_for(const struct log *log)
{
    uint32_t threshold = log_wal_threshold(log->stream->costs);
    if (log->backlog.appended_bytes > threshold ||
        (log->backlog.appended_bytes > 0 &&
         (log->backlog.usual_bytes > threshold || log_segment_is_recycled(log_active(log))))) {
        return LOG_QUEUE_LARGE;
    }
    return log_wal_may_cover(log->stream->wal, log) ? LOG_QUEUE_WAL : LOG_QUEUE_SMALL;
}

/* The periods of all shards begin together, so their syncs share the commits of the file system's
 * journal. */
static void move_to_queue(struct log *log, enum log_queue_kind kind)
{
    struct log_stream *stream = log->stream;
    struct log_backlog *backlog = &log->backlog;
    uint64_t now_ns = io_now_ns(stream->loop);
    uint64_t period_ns = kind == LOG_QUEUE_LARGE ? log_flush_period_ns(stream->costs) : 0;
    bool is_paced = period_ns > 0;
    if (is_paced && list_is_empty(&stream->paced_logs)) {
        io_timer_start(stream->loop, &stream->period_timer, (now_ns / period_ns + 1) * period_ns);
    }
    list_remove(&backlog->node);
    list_append(is_paced ? &stream->paced_logs : &stream->queues[kind].logs, &backlog->node);
    backlog->kind = kind;
    backlog->queued_ns = now_ns;
}

/* A log that waits for a flush of its own keeps its place. */
static void enqueue(struct log *log)
{
    const struct log_backlog *backlog = &log->backlog;
    bool is_queued = list_is_linked(&backlog->node);
    if (backlog->waiting_count == 0 || backlog->flushing_count > 0 ||
        (is_queued && backlog->kind != LOG_QUEUE_WAL)) {
        return;
    }
    enum log_queue_kind kind = queue_for(log);
    if (!is_queued || kind != backlog->kind) {
        move_to_queue(log, kind);
    }
}

/* ---- Flushes ---- */

static struct log_flush_job *begin_job(struct log_stream *stream, enum log_queue_kind kind)
{
    struct log_flush_job *job = job_at(list_take_first(&stream->queues[kind].spare_jobs));
    job = job != NULL ? job : log_flush_job_new(stream, kind);
    job->flush.number = ++stream->flush_count;
    atomic_store_explicit(&job->progress, 0, memory_order_relaxed);
    if (stream->queues[kind].running_count++ == 0 && kind == LOG_QUEUE_LARGE) {
        atomic_fetch_add(&stream->costs->large_shards, 1);
    }
    list_append(&stream->running_jobs, &job->node);
    return job;
}

static void capture(struct log_flush_job *job, struct log *log)
{
    struct log_backlog *backlog = &log->backlog;
    require(backlog->waiting_count > 0 && backlog->flushing_count == 0);
    uint64_t bytes_before = job->flush.bytes;
    array_reserve(job->units, job->unit_capacity, job->unit_count + 1);
    struct log_unit *unit = &job->units[job->unit_count++];
    *unit = (struct log_unit){.log = log};
    log_submit_capture(log, &job->flush, unit);
    job->stream->unflushed_bytes += job->flush.bytes - bytes_before;
    job->stream->unflushed_bytes -= backlog->counted_bytes;
    /* A single large flush does not make the log a busy one. */
    uint64_t part = backlog->appended_bytes / USUAL_WEIGHT;
    uint32_t part_max = log_wal_threshold(job->stream->costs) / 4 * 3;
    backlog->usual_bytes -= backlog->usual_bytes / USUAL_WEIGHT;
    backlog->usual_bytes += part < part_max ? (uint32_t)part : part_max;
    job->queued_ns = io_now_ns(job->stream->loop) - backlog->queued_ns;
    backlog->appended_bytes = 0;
    backlog->counted_bytes = 0;
    backlog->flushing_count = backlog->waiting_count;
    backlog->waiting_count = 0;
    list_remove(&backlog->node);
}

/* Returns true when the next WAL record waits for more appends.  Votes and other control records
 * never wait. */
static bool linger(struct log_stream *stream)
{
    uint64_t bytes = 0;
    uint64_t due_ns = 0;
    list_for_each(&stream->queues[LOG_QUEUE_WAL].logs, node)
    {
        const struct log *log = container_of(node, struct log, backlog.node);
        bytes += log->backlog.appended_bytes;
        due_ns = wal_linger_due_ns(&stream->linger, bytes);
        if (due_ns <= io_now_ns(stream->loop) || log->control_log.pending_length > 0) {
            io_timer_stop(stream->loop, &stream->linger_timer);
            return false;
        }
    }
    if (due_ns != 0 && !io_timer_is_running(&stream->linger_timer)) {
        io_timer_start(stream->loop, &stream->linger_timer, due_ns);
    }
    return true;
}

static void start_wal_flush(struct log_stream *stream)
{
    struct log_queue *queue = &stream->queues[LOG_QUEUE_WAL];
    if (queue->running_count > 0 || log_wal_is_writing_deferred(stream->wal) || linger(stream)) {
        return;
    }
    struct log_flush_job *job = NULL;
    uint64_t record_bytes = 0;
    bool is_full = false;
    list_for_each(&queue->logs, node)
    {
        struct log *log = container_of(node, struct log, backlog.node);
        enum log_queue_kind kind = queue_for(log);
        if (kind != LOG_QUEUE_WAL) {
            move_to_queue(log, kind);
        } else if (log_wal_make_room(stream->wal, log, &record_bytes)) {
            job = job != NULL ? job : begin_job(stream, LOG_QUEUE_WAL);
            capture(job, log);
        } else {
            is_full = true;
            move_to_queue(log, LOG_QUEUE_SMALL);
        }
    }
    if (job != NULL) {
        wal_linger_note_record(&stream->linger, stream->costs, io_now_ns(stream->loop));
        log_flush_job_start(job);
    }
    if (is_full) {
        log_wal_note_overflow(stream->wal);
    }
}

/* On a congested disk, the busy shards divide the large flushes among them. */
static bool may_start(const struct log_stream *stream, enum log_queue_kind kind)
{
    uint32_t count = stream->queues[kind].running_count;
    if (kind == LOG_QUEUE_SMALL) {
        return count < SMALL_FLUSHES_MAX;
    }
    return count * log_dividing_shards(stream->costs) < DISK_FLUSHES_MAX;
}

static void start_own_flushes(struct log_stream *stream, enum log_queue_kind kind)
{
    struct list *logs = &stream->queues[kind].logs;
    while (!list_is_empty(logs) && may_start(stream, kind)) {
        struct log_flush_job *job = begin_job(stream, kind);
        capture(job, container_of(list_first(logs), struct log, backlog.node));
        log_flush_job_start(job);
    }
}

static void start_flushes(struct log_stream *stream)
{
    if (!stream->is_ending) {
        start_wal_flush(stream);
        start_own_flushes(stream, LOG_QUEUE_SMALL);
        start_own_flushes(stream, LOG_QUEUE_LARGE);
    }
}

void log_stream_resume(struct log_stream *stream)
{
    list_for_each(&stream->running_jobs, node)
    {
        if (job_at(node)->is_held_up) {
            log_flush_job_resume(job_at(node));
        }
    }
    start_flushes(stream);
}

/* The callbacks may submit again. */
static void report(struct log *log, int result)
{
    uint32_t count = log->backlog.flushing_count;
    log->backlog.flushing_count = 0;
    log->failed = log->failed || result != 0;
    enqueue(log);
    while (count-- > 0) {
        const struct log_submission submission = take_submission(log);
        submission.done(submission.owner, submission.write_id, result);
    }
}

void log_stream_end_job(struct log_flush_job *job, int result)
{
    struct log_stream *stream = job->stream;
    require(!stream->is_ending);
    if (result < 0) {
        log_stream_fail(stream, result);
    }
    result = atomic_load(&stream->failed);
    stream->is_ending = true;
    for (size_t i = 0; result == 0 && i < job->unit_count; i++) {
        log_submit_completed(&job->units[i]);
    }
    stream->unflushed_bytes -= job->flush.bytes;
    log_flush_clear(&job->flush);
    for (size_t i = 0; i < job->unit_count; i++) {
        memory_free(job->units[i].unlinks.bases);
        report(job->units[i].log, result);
    }
    stream->is_ending = false;
    if (counts_as_progress(job)) {
        stream->progress_ns = io_now_ns(stream->loop);
    }
    job->unit_count = 0;
    list_remove(&job->node);
    list_append(&stream->queues[job->kind].spare_jobs, &job->node);
    if (--stream->queues[job->kind].running_count == 0 && job->kind == LOG_QUEUE_LARGE) {
        atomic_fetch_sub(&stream->costs->large_shards, 1);
    }
    log_cache_trim(stream);
    log_cache_watch_idle(stream); /* a flush of votes has touched no cache */
    log_wal_flush_ended(stream->wal, job->kind == LOG_QUEUE_WAL);
    if (result != 0) {
        log_stream_resume(stream); /* no write-back will come */
    }
    start_flushes(stream);
}

static void submit(const struct log_write *write,
                   void (*done)(void *owner, uint64_t write_id, int result))
{
    struct log *log = write->log;
    struct log_backlog *backlog = &log->backlog;
    if (write->hard_state_changed) {
        require(write->term >= log->term);
        log->term = write->term;
        log->vote = write->vote;
        control_log_append(&log->control_log, &(struct log_record){.type = LOG_RECORD_HARD_STATE,
                                                                   .term = write->term,
                                                                   .index = write->vote});
    }
    add_submission(log, (struct log_submission){
                            .write_id = write->write_id, .owner = write->owner, .done = done});
    if (backlog->flushing_count > 0 && backlog->waiting_count == 0 &&
        !log_submit_has_changes(log)) {
        backlog->flushing_count++; /* the running flush has captured this write already */
        return;
    }
    backlog->waiting_count++;
    log->stream->unflushed_bytes += backlog->appended_bytes - backlog->counted_bytes;
    backlog->counted_bytes = backlog->appended_bytes;
    enqueue(log);
    if (backlog->kind == LOG_QUEUE_WAL) {
        wal_linger_note_append(&log->stream->linger, io_now_ns(log->stream->loop));
    }
}

void log_stream_submit(struct log_stream *stream, const struct log_write *writes, size_t count,
                       void (*done)(void *owner, uint64_t write_id, int result))
{
    require(done != NULL);
    if (stream->submission_count == 0) {
        stream->progress_ns = io_now_ns(stream->loop);
    }
    for (size_t i = 0; i < count; i++) {
        require(writes[i].log->stream == stream);
        submit(&writes[i], done);
    }
    start_flushes(stream);
}
