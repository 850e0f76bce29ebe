/* SPDX-License-Identifier: Apache-2.0
 *
 * spares.c -- prepares spares, hands them out, and sees to it that deleted records leave the disk
 * in time.
 */
#include "log/recycling/spares.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/time_units.h"
#include "log/recycling/recycled_file.h"
#include "log/stream.h"
#include "log/wal/wal.h"
#include "log/works.h"

#include <errno.h>

#define SPARES_MAX 4 /* of a log */
#define LOOK_NS 1000000000ull
#define PAYING_DIVISOR                                                                             \
    4 /* of the WAL threshold; a sync in place costs less than one that grows a file */

enum spare_state {
    SPARE_NONE,
    SPARE_CHOSEN, /* the deletion is not durable yet */
    SPARE_IN_USE, /* by a reader */
    SPARE_READY,
};

struct spare {
    struct io_work work; /* owns the other fields while is_working */
    struct log *log;
    uint64_t base_offset;
    uint64_t deleted_ns;
    uint32_t size_bytes;
    enum spare_state state;
    bool is_working;
    bool is_expired;
};

struct log_spares {
    struct list_node node; /* in the stream */
    struct log *log;
    uint64_t overwritten_deleted_ns; /* deleted_ns of the spare that was taken last */
    struct spare spares[SPARES_MAX];
};

static char *path_of(const struct spare *spare, const char *suffix)
{
    return log_segment_path(spare->log->directory, spare->base_offset, suffix);
}

/* Returns the oldest spare in that state, or NULL. */
static struct spare *find(const struct log *log, enum spare_state state)
{
    struct spare *found = NULL;
    for (size_t i = 0; log->spares != NULL && i < SPARES_MAX; i++) {
        struct spare *spare = &log->spares->spares[i];
        if (!spare->is_working && spare->state == state &&
            (found == NULL || spare->base_offset < found->base_offset)) {
            found = spare;
        }
    }
    return found;
}

static size_t count_spares(const struct log *log)
{
    size_t count = 0;
    for (size_t i = 0; log->spares != NULL && i < SPARES_MAX; i++) {
        count += log->spares->spares[i].is_working || log->spares->spares[i].state != SPARE_NONE;
    }
    return count;
}

static bool is_recent(const struct log_stream *stream, uint64_t time_ns)
{
    return io_now_ns(stream->loop) - time_ns < stream->recycle_ns;
}

/* ---- The files ---- */

static void rename_run(struct io_work *work)
{
    const struct spare *spare = container_of(work, struct spare, work);
    char *former = path_of(spare, LOG_SEGMENT_SUFFIX);
    char *path = path_of(spare, LOG_SPARE_SUFFIX);
    io_file_pool_keep(spare->log->stream->files, former, IO_KEEP_IF_ROOM);
    (void)log_remove_files(spare->log->directory, spare->base_offset, false);
    if (io_path_rename(former, path) != 0) {
        (void)io_path_remove(former);
    }
    memory_free(former);
    memory_free(path);
}

/* A file that fails in any way is removed, and so holds no acknowledged write later. */
static void tend_run(struct io_work *work)
{
    struct spare *spare = container_of(work, struct spare, work);
    char *path = path_of(spare, LOG_SPARE_SUFFIX);
    int result = spare->is_expired ? -ECANCELED : io_path_reclaim(path);
    if (result == -EBUSY) {
        spare->state = SPARE_IN_USE;
    } else if (result == 0 && recycled_file_prepare(path, spare->size_bytes) == 0) {
        spare->state = SPARE_READY;
    } else {
        (void)io_path_remove(path);
        spare->state = SPARE_NONE;
    }
    memory_free(path);
}

static void tend_done(struct io_work *work)
{
    struct spare *spare = container_of(work, struct spare, work);
    spare->is_working = false;
    spare->log->works--;
}

static void tend(struct spare *spare)
{
    struct log *log = spare->log;
    spare->is_expired = !is_recent(log->stream, spare->deleted_ns);
    if (spare->is_expired || spare->state != SPARE_READY) {
        spare->is_working = true;
        spare->work = (struct io_work){.run = tend_run, .done = tend_done};
        log->works++;
        io_long_work_submit(log->stream->loop, &spare->work);
    }
}

static void rename_done(struct io_work *work)
{
    tend_done(work);
    tend(container_of(work, struct spare, work));
}

/* ---- Time ---- */

static void sealed(void *owner, uint64_t write_id, int result)
{
    struct log_stream *stream = owner;
    (void)write_id;
    if (result < 0 && stream->wal != NULL) {
        log_wal_fail(stream->wal, result);
    }
}

static void look_at(struct log *log)
{
    struct log_stream *stream = log->stream;
    struct log_spares *spares = log->spares;
    for (struct spare *spare = spares->spares; spare < spares->spares + SPARES_MAX; spare++) {
        if (!spare->is_working && spare->state >= SPARE_IN_USE) {
            tend(spare);
        }
    }
    bool is_overwriting = log_segment_is_recycled(log_active(log));
    if (is_overwriting && !log->must_seal && !is_recent(stream, spares->overwritten_deleted_ns)) {
        log->must_seal = true;
        log_stream_submit(stream, &(struct log_write){.log = log, .owner = stream}, 1, sealed);
    } else if (!is_overwriting && log_active(log)->exists && log->cut_count == 0 &&
               count_spares(log) == 0) {
        list_remove(&spares->node);
        memory_free(spares);
        log->spares = NULL;
    }
}

static void look(struct io_timer *timer)
{
    struct log_stream *stream = container_of(timer, struct log_stream, spares_timer);
    if (stream->wal != NULL && stream->wal->is_ending) {
        return; /* the logs close */
    }
    list_for_each(&stream->logs_with_spares, node)
    {
        look_at(container_of(node, struct log_spares, node)->log);
    }
    if (!list_is_empty(&stream->logs_with_spares)) {
        io_timer_start(stream->loop, timer, io_now_ns(stream->loop) + LOOK_NS);
    }
}

void log_spares_init(struct log_stream *stream)
{
    list_init(&stream->logs_with_spares);
    io_timer_init(&stream->spares_timer, look);
}

void log_stream_recycle(struct log_stream *stream, uint64_t recycle_ms)
{
    bool ends = recycle_ms == 0 && stream->recycle_ns > 0;
    stream->recycle_ns = recycle_ms * NS_PER_MS;
    if (ends) {
        look(&stream->spares_timer);
    }
}

/* ---- Calls of the log ---- */

bool log_spares_pay(const struct log *log)
{
    return log->backlog.usual_bytes > log_wal_threshold(log->stream->costs) / PAYING_DIVISOR;
}

/* A log will soon need about as many files as it has filled lately. */
static size_t count_needed(const struct log *log)
{
    size_t count = 0;
    for (size_t i = log->segment_count - 1; i > 0 && count < SPARES_MAX; i--, count++) {
        const struct log_segment *segment = log->segments[i - 1];
        if (segment->created_ns == 0 || !is_recent(log->stream, segment->created_ns)) {
            break;
        }
    }
    return count;
}

static void choose(struct log *log, const struct log_segment *segment)
{
    struct log_stream *stream = log->stream;
    if (log->spares == NULL) {
        log->spares = memory_allocate_zeroed(sizeof *log->spares);
        log->spares->log = log;
        list_append(&stream->logs_with_spares, &log->spares->node);
    }
    if (!io_timer_is_running(&stream->spares_timer)) {
        io_timer_start(stream->loop, &stream->spares_timer, io_now_ns(stream->loop) + LOOK_NS);
    }
    struct spare *spare = find(log, SPARE_NONE);
    ensure(spare != NULL);
    *spare = (struct spare){.log = log,
                            .base_offset = segment->base_offset,
                            .deleted_ns = io_now_ns(stream->loop),
                            .size_bytes = (uint32_t)segment->size_bytes,
                            .state = SPARE_CHOSEN};
}

/* Records that a user has deleted leave the disk at once. */
void log_spares_choose(struct log *log, size_t dropped_count)
{
    size_t needed = log_spares_pay(log) ? count_needed(log) : 0;
    for (size_t i = 0; i < dropped_count && count_spares(log) < needed; i++) {
        const struct log_segment *segment = log->segments[i];
        if (segment->base_offset >= log->history.start_offset &&
            !log_segment_is_recycled(segment) && segment->size_bytes <= UINT32_MAX) {
            choose(log, segment);
        }
    }
}

bool log_spares_adopt(struct log *log, uint64_t base_offset)
{
    struct spare *spare = find(log, SPARE_CHOSEN);
    if (spare == NULL || spare->base_offset != base_offset) {
        return false;
    }
    /* The worker keeps the order with the reads that still open the segment by its name. */
    spare->is_working = true;
    spare->work = (struct io_work){.run = rename_run, .done = rename_done};
    log->works++;
    io_work_submit(log->stream->loop, &spare->work);
    return true;
}

char *log_spares_take(struct log *log, struct log_segment *segment)
{
    struct spare *spare = find(log, SPARE_READY);
    if (spare == NULL || log->backlog.usual_bytes <= log_wal_threshold(log->stream->costs)) {
        return NULL;
    }
    ensure(spare->base_offset < segment->base_offset);
    spare->state = SPARE_NONE;
    segment->recycled.footer_position = spare->size_bytes - RECYCLED_MARK_BYTES;
    log->spares->overwritten_deleted_ns = spare->deleted_ns;
    counter_add(&log->stream->stats.recycled_segments, 1);
    return path_of(spare, LOG_SPARE_SUFFIX);
}

void log_spares_detach(struct log *log)
{
    if (log->spares != NULL) {
        list_remove(&log->spares->node);
    }
}

void log_spares_remove(struct log *log)
{
    for (size_t i = 0; log->spares != NULL && i < SPARES_MAX; i++) {
        if (log->spares->spares[i].state >= SPARE_IN_USE) {
            char *path = path_of(&log->spares->spares[i], LOG_SPARE_SUFFIX);
            (void)io_path_remove(path); /* or else the next opening does */
            memory_free(path);
        }
    }
    memory_free(log->spares);
    log->spares = NULL;
}
