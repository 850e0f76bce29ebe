/* SPDX-License-Identifier: Apache-2.0
 *
 * wal.c -- decides when the write-ahead stream is made, written back, shrunk and removed.
 *
 * These jobs run one at a time beside the flushes.  A flush that cannot use the stream meanwhile
 * syncs its files itself.
 */
#include "log/wal/wal.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "io/file_pool.h"
#include "log/stream.h"

#include <errno.h>
#include <string.h>

#define NEVER UINT64_MAX
#define GENERATION_NS 10000000000ull /* age at which a generation ends */
#define PAUSE_NS 30000000000ull /* before an idle stream shrinks, or a creation is tried again */
/* A generation ends at a length that is worth the syncs of its files. */
#define GENERATION_BYTES_MIN (8u << 20)
#define GENERATION_BYTES_PER_FILE (1u << 20)
#define FREE_SPACE_DIVISOR 256     /* a file grows up to this fraction of the free space */
#define FILE_BYTES_MIN (64u << 10) /* or up to this size */
#define FILES_PER_THREAD 16        /* a few files are synced in turn, which delays flushes least */
#define THREADS_MAX 8

/* ---- Jobs, on their thread ---- */

struct sync_round {
    struct log_wal *wal;
    int (*sync)(struct io_file *file);
    _Atomic size_t taken;
    _Atomic int result;
};

static void sync_files(void *item)
{
    struct sync_round *round = item;
    struct log_wal *wal = round->wal;
    size_t next;
    while (atomic_load(&round->result) == 0 &&
           (next = atomic_fetch_add(&round->taken, 1)) < wal->syncing.count) {
        int result =
            atomic_load(&wal->is_abandoned) ? -ECANCELED : round->sync(wal->syncing.files[next]);
        if (result != 0) {
            atomic_store(&round->result, result);
        }
        io_progress_note(&wal->progress);
    }
}

static void release_files(struct wal_unsynced *unsynced)
{
    for (size_t i = 0; i < unsynced->count; i++) {
        io_file_release(unsynced->files[i]);
    }
    memory_free(unsynced->files);
    *unsynced = (struct wal_unsynced){0};
}

/* The new label of the generation's file retires the generation.  An older copy of the state file
 * can therefore not bring it back. */
static int retire_generation(struct log_wal *wal)
{
    uint64_t next = wal->generation + 1;
    int result = wal_files_label(&wal->files, next, wal->file_bytes[next % 2]);
    return result < 0 ? result : wal_files_set_first_generation(&wal->files, wal->generation);
}

static int write_back(struct log_wal *wal)
{
    struct sync_round round = {.wal = wal, .sync = io_file_sync};
    void *items[THREADS_MAX];
    uint32_t count = 0;
    if (io_file_pool_sync_pays(wal->stream->files, wal->syncing.count)) {
        atomic_store(&round.result, io_file_pool_sync(wal->stream->files));
        round.sync = io_file_sync_uncovered;
    }
    while (count < THREADS_MAX && (size_t)count * FILES_PER_THREAD < wal->syncing.count) {
        items[count++] = &round;
    }
    io_run_side_by_side(sync_files, items, count);
    release_files(&wal->syncing);
    int result = atomic_load(&round.result);
    return result < 0 ? result : retire_generation(wal);
}

static int shrink(struct log_wal *wal)
{
    int result = 0;
    for (uint64_t generation = wal->generation; generation < wal->generation + 2 && result == 0;
         generation++) {
        result = wal_files_label(&wal->files, generation, 0);
        result = result < 0
                     ? result
                     : io_file_truncate(wal->files.generations[generation % 2], WAL_BLOCK_BYTES);
    }
    return result;
}

static int execute(struct log_wal *wal)
{
    switch (wal->job) {
    case WAL_JOB_CREATE:
        return wal_files_create(&wal->files, wal->generation);
    case WAL_JOB_WRITE_BACK:
        return write_back(wal);
    case WAL_JOB_GROW_RESERVE:
        return 0;
    case WAL_JOB_SHRINK:
        return shrink(wal);
    case WAL_JOB_REMOVE:
        return wal_files_remove(&wal->files);
    case WAL_JOB_NONE:
        break;
    }
    unreachable_code();
}

static void job_run(struct io_work *work)
{
    struct log_wal *wal = container_of(work, struct log_wal, work);
    struct io_free_space space;
    wal->job_result = execute(wal);
    if (wal->job_result == 0) {
        wal_reserve_resize(&wal->reserve, &wal->files);
    }
    if (io_path_free_space(wal->files.directory, &space) == 0) {
        wal->free_bytes = space.free_bytes;
    }
}

/* ---- Jobs, on the shard ---- */

static void plan_pause(struct log_wal *wal)
{
    wal->due_ns = io_now_ns(wal->stream->loop) + PAUSE_NS;
}

static void job_succeeded(struct log_wal *wal, enum wal_job job)
{
    wal_reserve_resized(&wal->reserve);
    if (job == WAL_JOB_GROW_RESERVE) {
        return;
    }
    uint64_t part = wal->free_bytes / FREE_SPACE_DIVISOR;
    part = part > FILE_BYTES_MIN ? part : FILE_BYTES_MIN;
    wal->file_bytes_max =
        wal_whole_blocks(part < WAL_FILE_BYTES_MAX ? (uint32_t)part : WAL_FILE_BYTES_MAX);
    wal->is_open = job != WAL_JOB_REMOVE;
    if (job != WAL_JOB_WRITE_BACK) {
        wal->file_bytes[0] = 0;
        wal->file_bytes[1] = 0;
        return;
    }
    wal->first_generation = wal->generation;
    log_disk_costs_note_write_back(wal->stream->costs, wal->previous_generation_bytes);
    counter_add(&wal->stream->stats.wal_write_backs, 1);
    counter_set(&wal->stream->stats.wal_live_bytes, wal->generation_bytes);
    if (wal->generation_bytes == 0) {
        plan_pause(wal);
    }
}

static bool is_shortage(int result)
{
    return result == -ENOSPC || result == -EDQUOT || result == -EMFILE || result == -ENFILE;
}

void log_wal_fail(struct log_wal *wal, int error)
{
    log_stream_fail(wal->stream, error);
    wal->options.failed(wal->options.owner, error);
}

static void job_done(struct io_work *work)
{
    struct log_wal *wal = container_of(work, struct log_wal, work);
    enum wal_job job = wal->job;
    int result = wal->job_result;
    wal->job = WAL_JOB_NONE;
    if (result == 0) {
        job_succeeded(wal, job);
    } else if (job == WAL_JOB_CREATE && is_shortage(result)) {
        trace_warn("cannot make the write-ahead stream, so flushes sync each file: %s",
                   strerror(-result));
        plan_pause(wal);
    } else if (!atomic_load(&wal->is_abandoned)) {
        log_wal_fail(wal, result);
    }
    log_wal_advance(wal);
    log_stream_resume(wal->stream);
}

static void start_job(struct log_wal *wal, enum wal_job job)
{
    require(wal->job == WAL_JOB_NONE && !wal->is_record_flying &&
            wal->first_generation == wal->generation);
    wal->job = job;
    wal->due_ns = job == WAL_JOB_GROW_RESERVE ? wal->due_ns : NEVER;
    io_timer_stop(wal->stream->loop, &wal->timer);
    if (job == WAL_JOB_CREATE) {
        wal->files.made_ms = io_wall_ms(wal->stream->loop);
    }
    if (job == WAL_JOB_GROW_RESERVE) {
        wal_reserve_plan_growth(&wal->reserve, wal->free_bytes);
    } else if (job == WAL_JOB_WRITE_BACK) {
        wal_reserve_plan_nothing(&wal->reserve);
        wal->syncing = wal->unsynced;
        wal->unsynced = (struct wal_unsynced){0};
        wal->previous_generation_bytes = wal->generation_bytes;
        wal->generation_bytes = 0;
        wal->generation++;
    } else {
        wal_reserve_plan_reset(&wal->reserve, job != WAL_JOB_REMOVE && !wal->stream->spares_disk);
        wal->is_open = false;
    }
    wal->work = (struct io_work){.run = job_run, .done = job_done};
    list_node_init(&wal->work.node);
    io_sync_work_submit(wal->stream->loop, &wal->work);
}

/* Takes up to a quarter off a limit of the generation.  The brokers of a partition then write back
 * at different times, and a majority stays fast. */
static uint64_t shortened(const struct log_wal *wal, uint64_t limit)
{
    return limit - limit / 4 / UINT8_MAX * wal->generation_chance;
}

/* The last eighth of a file is left for the record that ends the generation. */
static bool is_generation_long(const struct log_wal *wal)
{
    uint64_t worth = (uint64_t)wal->unsynced.count * GENERATION_BYTES_PER_FILE;
    return wal->generation_bytes >= wal->file_bytes_max - wal->file_bytes_max / 8 ||
           wal->generation_bytes >=
               shortened(wal, worth > GENERATION_BYTES_MIN ? worth : GENERATION_BYTES_MIN);
}

static enum wal_job due_job(const struct log_wal *wal)
{
    bool is_time = io_now_ns(wal->stream->loop) >= wal->due_ns;
    if (wal->generation_bytes > 0) {
        if (is_time || wal->is_ending || is_generation_long(wal)) {
            return WAL_JOB_WRITE_BACK;
        }
        return wal_reserve_should_grow(&wal->reserve) ? WAL_JOB_GROW_RESERVE : WAL_JOB_NONE;
    }
    if (wal->is_ending) {
        return wal->is_open ? WAL_JOB_REMOVE : WAL_JOB_NONE;
    }
    if (!is_time) {
        return WAL_JOB_NONE;
    }
    return wal->is_open ? WAL_JOB_SHRINK : WAL_JOB_CREATE;
}

/* A write-back waits for the flush of the generation's last record, which still writes the files,
 * and for the deferred appends. */
void log_wal_advance(struct log_wal *wal)
{
    if (wal->deferred.is_writing || wal->is_record_flying || atomic_load(&wal->is_abandoned) ||
        atomic_load(&wal->stream->failed) != 0) {
        return;
    }
    enum wal_job job = wal->job == WAL_JOB_NONE ? due_job(wal) : WAL_JOB_NONE;
    bool is_armed = io_timer_is_running(&wal->timer) && wal->timer.deadline_ns == wal->due_ns;
    if (wal->deferred.batch_count > 0 && (job != WAL_JOB_NONE || wal_deferred_is_due(wal))) {
        wal_deferred_write(wal);
    } else if (job != WAL_JOB_NONE) {
        start_job(wal, job);
    } else if (wal->job == WAL_JOB_NONE && wal->due_ns != NEVER && !is_armed && !wal->is_ending) {
        io_timer_start(wal->stream->loop, &wal->timer, wal->due_ns);
    }
}

static void timer_fired(struct io_timer *timer)
{
    log_wal_advance(container_of(timer, struct log_wal, timer));
}

/* ---- Calls of the stream ---- */

void log_wal_hurry(struct log_wal *wal, uint64_t generation, uint64_t delay_ns)
{
    if (wal == NULL || generation != wal->generation || wal->generation_bytes == 0) {
        return;
    }
    uint64_t due_ns = io_now_ns(wal->stream->loop) + delay_ns;
    wal->due_ns = due_ns < wal->due_ns ? due_ns : wal->due_ns;
    log_wal_advance(wal);
}

void log_wal_record_added(struct log_wal *wal, uint32_t length_bytes)
{
    require(wal->is_open && !wal->is_record_flying);
    struct log_stream_stats *stats = &wal->stream->stats;
    if (wal->generation_bytes == 0) {
        wal->generation_chance = (uint8_t)io_random(wal->stream->loop);
        wal->due_ns = io_now_ns(wal->stream->loop) + shortened(wal, GENERATION_NS);
    }
    wal->generation_bytes += length_bytes;
    wal->is_record_flying = true;
    counter_add(&stats->wal_flushes, 1);
    counter_add(&stats->wal_bytes, length_bytes);
    counter_add(&stats->wal_live_bytes, length_bytes);
}

void log_wal_flush_ended(struct log_wal *wal, bool has_record)
{
    if (wal != NULL) {
        wal->is_record_flying = wal->is_record_flying && !has_record;
        log_wal_advance(wal);
    }
}

void log_wal_free(struct log_wal *wal)
{
    if (wal == NULL) {
        return;
    }
    require(wal->job == WAL_JOB_NONE);
    io_timer_stop(wal->stream->loop, &wal->timer);
    wal_deferred_clear(wal);
    release_files(&wal->unsynced);
    wal_files_release(&wal->files);
    memory_free(wal);
}

/* ---- Calls of the host ---- */

/* Makes no files yet, so that a shard without logs has none. */
void log_stream_begin_wal(struct log_stream *stream, const struct log_wal_options *options)
{
    require(options->failed != NULL && stream->wal == NULL);
    struct log_wal *wal = memory_allocate_zeroed(sizeof *wal);
    wal->stream = stream;
    wal->options = *options;
    wal->files = (struct wal_files){.directory = options->directory,
                                    .shard = options->shard,
                                    .version = WAL_FORMAT_VERSION_NOTES,
                                    .salt = options->salt};
    wal->first_generation = 1;
    wal->generation = 1;
    wal->free_bytes = UINT64_MAX;
    io_timer_init(&wal->timer, timer_fired);
    stream->wal = wal;
}

void log_stream_prepare_wal(struct log_stream *stream)
{
    if (stream->wal != NULL) {
        log_wal_advance(stream->wal);
    }
}

void log_stream_spare_disk(struct log_stream *stream, bool spares)
{
    stream->spares_disk = spares;
}

bool log_stream_end_wal(struct log_stream *stream, bool is_hurried)
{
    struct log_wal *wal = stream->wal;
    if (wal == NULL) {
        return true;
    }
    wal->is_ending = true;
    /* A flush may wait for a write-back. */
    if (is_hurried && stream->submission_count == 0 && !wal->deferred.is_writing) {
        atomic_store(&wal->is_abandoned, true);
        wal_deferred_clear(wal); /* the replay writes them */
    }
    log_wal_advance(wal);
    return wal->job == WAL_JOB_NONE && stream->submission_count == 0 && !wal->deferred.is_writing;
}

bool log_leave_wal(struct log *log)
{
    require(log_is_idle(log));
    struct log_wal *wal = log->stream->wal;
    if (wal == NULL || log->wal_generation < wal->first_generation) {
        return true;
    }
    if (atomic_load(&wal->is_abandoned)) {
        log->failed = true; /* closing writes nothing */
        return true;
    }
    int failure = atomic_load(&log->stream->failed);
    if (failure != 0) {
        wal->options.failed(wal->options.owner, failure); /* no write-back will come */
    }
    log_wal_hurry(wal, log->wal_generation, 0);
    return false;
}
