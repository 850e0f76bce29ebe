/* SPDX-License-Identifier: Apache-2.0
 *
 * stream.c -- the group commit of a shard.
 *
 * While one flush runs, all submits go into the next one.  Batches therefore grow with the load,
 * and no submit waits for a timer.  The worker thread creates new segment files before their flush
 * starts.  The write-ahead stream (wal.h) then takes over the syncs of small appends.
 */
#include "log/stream.h"

#include "base/array.h"
#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "log/cache.h"
#include "log/wal/wal.h"

#include <errno.h>
#include <string.h>

#define CREATION_RETRY_NS 100000000ull
#define SHORTAGE_PAUSE_NS 60000000000ull

static void start_filled(struct log_stream *stream);
static void creation_done(struct io_work *work);
static void creation_due(struct io_timer *timer);

struct log_stream *log_stream_new(struct io_loop *loop)
{
    struct log_stream *stream = memory_allocate_zeroed(sizeof(*stream));
    stream->loop = loop;
    stream->filling = memory_allocate_zeroed(sizeof(*stream->filling));
    stream->flying = memory_allocate_zeroed(sizeof(*stream->flying));
    stream->flush_count = 1;
    stream->filling->flush.number = stream->flush_count;
    io_timer_init(&stream->creation_retry, creation_due);
    log_cache_init(stream);
    return stream;
}

void log_stream_set_files(struct log_stream *stream, struct io_file_pool *files)
{
    stream->files = files;
}

static void free_batch(struct log_batch_of_units *batch)
{
    log_flush_free(&batch->flush);
    memory_free(batch->units);
    memory_free(batch);
}

void log_stream_free(struct log_stream *stream)
{
    require(!stream->is_flying && stream->filling->unit_count == 0);
    ensure(stream->cached_bytes == 0);
    log_wal_free(stream->wal);
    log_cache_free(stream);
    free_batch(stream->filling);
    free_batch(stream->flying);
    memory_free(stream);
}

const struct log_stream_stats *log_stream_stats(const struct log_stream *stream)
{
    return &stream->stats;
}

struct log_stream_memory log_stream_memory(const struct log_stream *stream)
{
    uint64_t unflushed = stream->filling->flush.bytes + stream->flying->flush.bytes;
    uint64_t cached = stream->cached_bytes > unflushed ? stream->cached_bytes - unflushed : 0;
    return (struct log_stream_memory){unflushed, cached};
}

const struct log_flush_times *log_newest_flush(const struct log *log)
{
    return &log->stream->newest_flush;
}

uint64_t log_stream_waits_ns(struct log_stream *stream)
{
    if (!stream->is_flying) {
        return 0;
    }
    uint64_t progress = atomic_load_explicit(&stream->progress, memory_order_relaxed);
    if (stream->is_held_up) {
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

/* Ends a flush that succeeded or failed.  The next flush takes over before the done callbacks run,
 * because these may submit again. */
static void end_flush(struct log_stream *stream, int result)
{
    require(stream->is_flying && !stream->is_ending);
    struct log_batch_of_units *ended = stream->flying;
    if (result < 0) {
        log_stream_fail(stream, result);
    }
    result = atomic_load(&stream->failed);
    stream->is_ending = true;
    if (result == 0) {
        for (size_t i = 0; i < ended->unit_count; i++) {
            log_submit_completed(&ended->units[i]);
        }
    }
    log_flush_clear(&ended->flush);
    for (size_t i = 0; i < ended->unit_count; i++) {
        struct log_unit *unit = &ended->units[i];
        memory_free(unit->unlinks.bases);
        ensure(unit->log->submissions > 0);
        unit->log->submissions--;
        unit->log->failed = unit->log->failed || result != 0;
        unit->done(unit->owner, unit->write_id, result);
    }
    ensure(stream->flying == ended); /* a submit in a callback waits */
    ended->unit_count = 0;
    stream->is_ending = false;
    stream->is_flying = false;
    log_cache_trim(stream);
    log_wal_flush_ended(stream->wal);
    if (stream->filling->unit_count > 0) {
        start_filled(stream);
    }
}

static void flush_done(struct io_flush *flush)
{
    struct log_stream *stream = container_of(flush, struct log_stream, flush);
    require(stream->is_flying);
    if (flush->result == 0) {
        counter_add(&stream->stats.flushes, 1);
        counter_add(&stream->stats.bytes_written, stream->flying->flush.bytes);
        histogram_record(&stream->stats.flush_us, flush->duration_ns / 1000);
        stream->newest_flush = (struct log_flush_times){
            flush->begin_ns, flush->begin_ns + flush->duration_ns, flush->sync_ns};
    }
    end_flush(stream, flush->result);
}

static void launch(struct log_stream *stream)
{
    require(stream->is_flying && stream->flying->unit_count > 0);
    struct log_flush *flush = &stream->flying->flush;
    stream->is_held_up = !log_wal_admits(stream->wal, stream->flying);
    if (stream->is_held_up) {
        return;
    }
    log_flush_adopt_files(flush);
    log_wal_cover(stream->wal, stream->flying);
    log_flush_seal(flush);
    stream->flush = (struct io_flush){
        .steps = flush->steps,
        .step_count = (uint32_t)flush->step_count,
        .done = flush_done,
        .progress = &stream->progress,
    };
    list_node_init(&stream->flush.node);
    io_flush_submit(stream->loop, &stream->flush);
}

/* Launches a flush that had to wait, unless the stream has failed meanwhile. */
static void launch_late(struct log_stream *stream)
{
    int result = atomic_load(&stream->failed);
    if (result != 0) {
        end_flush(stream, result);
        return;
    }
    launch(stream);
}

void log_stream_resume(struct log_stream *stream)
{
    if (stream->is_held_up) {
        stream->is_held_up = false;
        launch_late(stream);
    }
}

static void creation_run(struct io_work *work)
{
    struct log_stream *stream = container_of(work, struct log_stream, creation);
    require(stream->flying->unit_count > 0);
    stream->creation_result = atomic_load(&stream->failed);
    if (stream->creation_result == 0) {
        stream->creation_result =
            log_flush_make_files(&stream->flying->flush, stream->files, &stream->progress);
    }
}

static void submit_creation(struct log_stream *stream)
{
    stream->creation = (struct io_work){.run = creation_run, .done = creation_done};
    list_node_init(&stream->creation.node);
    io_work_submit(stream->loop, &stream->creation);
}

static void creation_due(struct io_timer *timer)
{
    submit_creation(container_of(timer, struct log_stream, creation_retry));
}

/* Retries later when the process has no file descriptor left.  Nothing was written yet, so the
 * flush can wait until other files are closed.  The broker sees a disk that does not answer, and
 * not one that failed. */
static void wait_for_files(struct log_stream *stream)
{
    require(!io_timer_is_running(&stream->creation_retry));
    uint64_t now_ns = io_now_ns(stream->loop);
    if (stream->shortage_logged_ns == 0 ||
        now_ns - stream->shortage_logged_ns >= SHORTAGE_PAUSE_NS) {
        stream->shortage_logged_ns = now_ns;
        trace_error("writes wait for a free file descriptor: raise the limit of open files "
                    "(LimitNOFILE, ulimit -n)");
    }
    io_timer_start(stream->loop, &stream->creation_retry, now_ns + CREATION_RETRY_NS);
}

static void creation_done(struct io_work *work)
{
    struct log_stream *stream = container_of(work, struct log_stream, creation);
    require(stream->is_flying);
    if (stream->creation_result == -EMFILE || stream->creation_result == -ENFILE) {
        wait_for_files(stream);
        return;
    }
    if (stream->creation_result != 0) {
        end_flush(stream, stream->creation_result);
        return;
    }
    launch_late(stream);
}

static void start_filled(struct log_stream *stream)
{
    require(!stream->is_flying && stream->filling->unit_count > 0);
    struct log_batch_of_units *batch = stream->filling;
    stream->filling = stream->flying;
    stream->flying = batch;
    ensure(stream->filling->unit_count == 0);
    stream->filling->flush.number = ++stream->flush_count;
    stream->is_flying = true;
    stream->progress_ns = io_now_ns(stream->loop);
    /* A failed stream uses the worker as well.  The loop then reports the failure, never the submit
     * itself, and nothing reaches the disk. */
    if (batch->flush.creation_count > 0 || atomic_load(&stream->failed) != 0) {
        submit_creation(stream);
        return;
    }
    launch(stream);
}

void log_stream_submit(struct log_stream *stream, const struct log_write *writes, size_t count,
                       void (*done)(void *owner, uint64_t write_id, int result))
{
    require(done != NULL);
    struct log_batch_of_units *batch = stream->filling;
    for (size_t i = 0; i < count; i++) {
        const struct log_write *write = &writes[i];
        struct log *log = write->log;
        require(log->stream == stream);
        if (write->hard_state_changed) {
            require(write->term >= log->term);
            log->term = write->term;
            log->vote = write->vote;
            control_log_append(&log->control_log,
                               &(struct log_record){.type = LOG_RECORD_HARD_STATE,
                                                    .term = write->term,
                                                    .index = write->vote});
        }
        array_reserve(batch->units, batch->unit_capacity, batch->unit_count + 1);
        struct log_unit *unit = &batch->units[batch->unit_count++];
        *unit = (struct log_unit){
            .log = log, .write_id = write->write_id, .owner = write->owner, .done = done};
        log_submit_capture(log, &batch->flush, unit);
        log->submissions++;
    }
    if (!stream->is_flying && !stream->is_ending && batch->unit_count > 0) {
        start_filled(stream);
    }
}
