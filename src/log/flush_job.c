/* SPDX-License-Identifier: Apache-2.0
 *
 * flush_job.c -- creates the files of a flush on the worker thread, and gives its steps to the
 * flusher.
 */
#include "log/flush_job.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "log/stream.h"
#include "log/wal/wal.h"

#include <errno.h>

#define CREATION_RETRY_NS 100000000ull
#define SHORTAGE_PAUSE_NS 60000000000ull

static void creation_done(struct io_work *work);
static void creation_due(struct io_timer *timer);

struct log_flush_job *log_flush_job_new(struct log_stream *stream, enum log_queue_kind kind)
{
    struct log_flush_job *job = memory_allocate_zeroed(sizeof *job);
    job->stream = stream;
    job->kind = kind;
    io_timer_init(&job->creation_retry, creation_due);
    return job;
}

void log_flush_job_free(struct log_flush_job *job)
{
    log_flush_free(&job->flush);
    memory_free(job->units);
    memory_free(job);
}

static void flush_done(struct io_flush *flush)
{
    struct log_flush_job *job = container_of(flush, struct log_flush_job, submitted);
    struct log_stream *stream = job->stream;
    bool is_recycled =
        job->kind == LOG_QUEUE_LARGE && log_segment_is_recycled(log_active(job->units[0].log));
    const struct log_disk_work work = {.is_wal = job->kind == LOG_QUEUE_WAL,
                                       .is_recycled = is_recycled,
                                       .bytes = job->flush.bytes,
                                       .queued_ns = job->queued_ns,
                                       .duration_ns = flush->duration_ns};
    log_disk_costs_end_flush(stream->costs, work, io_now_ns(stream->loop));
    if (flush->result == 0) {
        counter_add(&stream->stats.flushes, 1);
        counter_add(&stream->stats.bytes_written, job->flush.bytes);
        /* A disk that takes too few syncs shows in the wait for a flush of one's own. */
        histogram_record(&stream->stats.flush_us,
                         (flush->duration_ns + (work.is_wal ? 0 : work.queued_ns)) / 1000);
        for (size_t i = 0; i < job->unit_count; i++) {
            job->units[i].log->backlog.newest_flush = (struct log_flush_times){
                flush->begin_ns, flush->begin_ns + flush->duration_ns, flush->sync_ns};
        }
    }
    log_stream_end_job(job, flush->result);
}

static void launch(struct log_flush_job *job)
{
    struct log_stream *stream = job->stream;
    struct log_flush *flush = &job->flush;
    job->is_held_up = !log_wal_admits(stream->wal, flush);
    if (job->is_held_up) {
        return;
    }
    log_flush_adopt_files(flush);
    if (job->kind == LOG_QUEUE_WAL) {
        log_wal_cover(stream->wal, job);
    } else {
        log_flush_sync_files(flush);
    }
    log_flush_seal(flush);
    job->submitted = (struct io_flush){
        .steps = flush->steps,
        .step_count = (uint32_t)flush->step_count,
        .is_parallel = job->kind != LOG_QUEUE_WAL,
        .done = flush_done,
        .progress = &job->progress,
    };
    list_node_init(&job->submitted.node);
    log_disk_costs_begin_flush(stream->costs, io_now_ns(stream->loop));
    io_flush_submit(stream->loop, &job->submitted);
}

static void creation_run(struct io_work *work)
{
    struct log_flush_job *job = container_of(work, struct log_flush_job, creation);
    job->creation_result = atomic_load(&job->stream->failed);
    if (job->creation_result == 0) {
        job->creation_result =
            log_flush_make_files(&job->flush, job->stream->files, &job->progress);
    }
}

static void submit_creation(struct log_flush_job *job)
{
    job->creation = (struct io_work){.run = creation_run, .done = creation_done};
    list_node_init(&job->creation.node);
    io_work_submit(job->stream->loop, &job->creation);
}

static void creation_due(struct io_timer *timer)
{
    submit_creation(container_of(timer, struct log_flush_job, creation_retry));
}

/* Retries later when the process has no file descriptor left.  Nothing was written yet, so the
 * flush can wait until other files are closed.  The broker sees a disk that does not answer, and
 * not one that failed. */
static void wait_for_files(struct log_flush_job *job)
{
    struct log_stream *stream = job->stream;
    require(!io_timer_is_running(&job->creation_retry));
    uint64_t now_ns = io_now_ns(stream->loop);
    if (stream->shortage_logged_ns == 0 ||
        now_ns - stream->shortage_logged_ns >= SHORTAGE_PAUSE_NS) {
        stream->shortage_logged_ns = now_ns;
        trace_error("writes wait for a free file descriptor: raise the limit of open files "
                    "(LimitNOFILE, ulimit -n)");
    }
    io_timer_start(stream->loop, &job->creation_retry, now_ns + CREATION_RETRY_NS);
}

static void creation_done(struct io_work *work)
{
    struct log_flush_job *job = container_of(work, struct log_flush_job, creation);
    int failure = atomic_load(&job->stream->failed);
    if (failure == 0 && (job->creation_result == -EMFILE || job->creation_result == -ENFILE)) {
        wait_for_files(job);
    } else if (failure != 0 || job->creation_result != 0) {
        log_stream_end_job(job, job->creation_result);
    } else {
        launch(job);
    }
}

/* A failed stream uses the worker as well.  The loop then reports the failure, never the submit
 * itself, and nothing reaches the disk. */
static void proceed(struct log_flush_job *job, bool lacks_files)
{
    job->is_held_up = false;
    if (lacks_files || atomic_load(&job->stream->failed) != 0) {
        submit_creation(job);
    } else {
        launch(job);
    }
}

void log_flush_job_start(struct log_flush_job *job)
{
    require(job->unit_count > 0);
    proceed(job, job->flush.creation_count > 0);
}

void log_flush_job_resume(struct log_flush_job *job)
{
    require(job->is_held_up);
    proceed(job, false);
}
