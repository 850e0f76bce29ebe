/* SPDX-License-Identifier: Apache-2.0
 *
 * flusher.c -- executes flushes one after another; neighbouring syncs of a flush side by side.
 *
 * Side by side, because the file system joins device flushes that wait at the same time: many syncs
 * then cost little more than one.  The first failure poisons the flusher for good: what the kernel
 * holds after a failed write or sync is unknown, so nothing later may be called durable.
 *
 * Locality: the poison by the flusher's thread, a flush's memory by the flusher's threads between
 * submit and done.
 */
#define _GNU_SOURCE
#include "io/flusher.h"

#include "base/assert.h"
#include "base/memory.h"
#include "io/file.h"
#include "io/file_internal.h"
#include "io/job_thread.h"
#include "io/loop_internal.h"
#include "io/sync_pool.h"

#include <errno.h>
#include <fcntl.h>

#define FLUSHER_STACK_BYTES (256 * 1024)
#define LARGE_WRITE_BYTES (128u << 10)
#define PIECE_BYTES (512u << 10)

struct io_flusher {
    struct io_loop *loop;
    struct io_job_thread *jobs;
    struct io_sync_pool *pool; /* the flusher thread's; made when first needed, or before */
    int poison;                /* the flusher thread's: the errno (negative) of the first failure */
};

/* Returns the end of the last whole page of a large write, or 0 for any other step.  The page
 * behind it is left alone, because the next write continues there. */
static uint64_t large_write_end(const struct io_flush_step *step)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; step->kind == IO_FLUSH_WRITE && i < step->slice_count; i++) {
        bytes += step->slices[i].length_bytes;
    }
    return bytes < LARGE_WRITE_BYTES
               ? 0
               : (step->position + bytes) / IO_MEDIUM_ALIGNMENT * IO_MEDIUM_ALIGNMENT;
}

/* The disk begins with a large write at once, while the next ones are copied.  The call does not
 * wait, so it takes no error of the disk away from the sync. */
static int flusher_write_piece(const struct io_flush_step *step)
{
    int result = io_file_write_slices(step->file, step->position, step->slices, step->slice_count);
    int descriptor = result == 0 && large_write_end(step) > 0 ? io_file_borrow(step->file) : -1;
    if (descriptor < 0) {
        return result;
    }
    if (sync_file_range(descriptor, (off_t)step->position, 0, SYNC_FILE_RANGE_WRITE) != 0 &&
        (errno == EIO || errno == ENOSPC || errno == EDQUOT)) {
        result = -errno;
    }
    io_file_return(step->file);
    return result;
}

/* Writes in pieces of whole slices, so that the disk does not wait for the copy of megabytes. */
static int flusher_write(const struct io_flush_step *step)
{
    struct io_flush_step piece = *step;
    int result = 0;
    for (uint32_t first = 0; result == 0 && first < step->slice_count; first += piece.slice_count) {
        uint64_t bytes = 0;
        piece.slices = &step->slices[first];
        piece.slice_count = 0;
        while (bytes < PIECE_BYTES && first + piece.slice_count < step->slice_count) {
            bytes += piece.slices[piece.slice_count++].length_bytes;
        }
        result = flusher_write_piece(&piece);
        piece.position += bytes;
    }
    return result;
}

/* Frees the pages of a large write that nobody is expected to read.  The next write then gets the
 * same pages, which costs far less than new ones, and the page cache stays with the consumers.  The
 * range begins earlier, for the pages that the previous write has left. */
static void flusher_free_pages(const struct io_flush_step *step)
{
    uint64_t end = step->is_unread ? large_write_end(step) : 0;
    int descriptor = end > 0 ? io_file_borrow(step->file) : -1;
    if (descriptor >= 0) {
        uint64_t from = step->position - step->position % LARGE_WRITE_BYTES;
        (void)posix_fadvise(descriptor, (off_t)from, (off_t)(end - from), POSIX_FADV_DONTNEED);
        io_file_return(step->file);
    }
}

static uint32_t flusher_count_syncs(const struct io_flush_step *steps, uint32_t step_count)
{
    uint32_t count = 0;
    while (count < step_count && steps[count].kind == IO_FLUSH_SYNC) {
        count++;
    }
    return count;
}

static int flusher_sync(struct io_flusher *flusher, const struct io_flush_step *steps,
                        uint32_t count, _Atomic uint64_t *progress)
{
    if (count == 1) {
        return io_file_sync(steps[0].file);
    }
    if (flusher->pool == NULL) {
        int ignored; /* with fewer threads it is slower, no more */
        flusher->pool = io_sync_pool_new(&ignored);
    }
    return io_sync_pool_run(flusher->pool, steps, count, progress);
}

/* Executes the step at that place, or a run of neighbouring syncs; taken says how many steps that
 * was. */
static int flusher_execute_step(struct io_flusher *flusher, const struct io_flush *flush,
                                uint32_t at, uint32_t *taken)
{
    const struct io_flush_step *step = &flush->steps[at];
    *taken = 1;
    switch (step->kind) {
    case IO_FLUSH_WRITE:
        return flusher_write(step);
    case IO_FLUSH_TRUNCATE:
        return io_file_truncate(step->file, step->position);
    case IO_FLUSH_SYNC:
        *taken = flusher_count_syncs(step, flush->step_count - at);
        return flusher_sync(flusher, step, *taken, flush->progress);
    case IO_FLUSH_SYNC_DIRECTORY:
        return io_directory_sync(step->path);
    }
    unreachable_code();
}

static int flusher_execute(struct io_flusher *flusher, struct io_flush *flush)
{
    uint32_t at = 0;
    while (flusher->poison == 0 && at < flush->step_count) {
        uint32_t taken = 0;
        bool is_sync = io_flush_step_syncs(&flush->steps[at]);
        uint64_t begin_ns = is_sync ? io_clock_ns(flusher->loop) : 0;
        flusher->poison = flusher_execute_step(flusher, flush, at, &taken);
        flush->sync_ns += is_sync ? io_clock_ns(flusher->loop) - begin_ns : 0;
        at += taken;
        if (taken == 1) { /* the pool has noted its files */
            io_progress_note(flush->progress);
        }
    }
    for (at = 0; flusher->poison == 0 && at < flush->step_count; at++) {
        flusher_free_pages(&flush->steps[at]);
    }
    ensure(flusher->poison <= 0);
    return flusher->poison;
}

static void flusher_run(void *owner, struct list_node *job)
{
    struct io_flusher *flusher = owner;
    struct io_flush *flush = container_of(job, struct io_flush, node);
    flush->begin_ns = io_clock_ns(flusher->loop);
    flush->sync_ns = 0;
    flush->result = flusher_execute(flusher, flush);
    flush->duration_ns = io_clock_ns(flusher->loop) - flush->begin_ns;
}

static void flusher_done(struct list_node *job)
{
    struct io_flush *flush = container_of(job, struct io_flush, node);
    flush->done(flush);
}

static const struct io_job_thread_kind flusher_kind = {
    .stack_bytes = FLUSHER_STACK_BYTES,
    .run = flusher_run,
    .done = flusher_done,
};

struct io_flusher *io_flusher_new(struct io_loop *loop)
{
    struct io_flusher *flusher = memory_allocate_zeroed(sizeof *flusher);
    flusher->loop = loop;
    flusher->jobs = io_job_thread_new(loop, "flusher", &flusher_kind, flusher);
    return flusher;
}

int io_flusher_begin(struct io_flusher *flusher)
{
    int result = 0;
    if (flusher->pool == NULL) {
        flusher->pool = io_sync_pool_new(&result);
    }
    return result != 0 ? result : io_job_thread_begin(flusher->jobs);
}

void io_flusher_free(struct io_flusher *flusher)
{
    io_job_thread_free(flusher->jobs);
    if (flusher->pool != NULL) {
        io_sync_pool_free(flusher->pool);
    }
    memory_free(flusher);
}

void io_flush_submit(struct io_loop *loop, struct io_flush *flush)
{
    require(flush->done != NULL);
    require(flush->steps != NULL || flush->step_count == 0);
    io_job_thread_submit(loop->flusher->jobs, &flush->node);
}
