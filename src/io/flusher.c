/* SPDX-License-Identifier: Apache-2.0
 *
 * flusher.c -- executes ordered flushes on one thread, and parallel ones on a pool of threads.
 *
 * The first failure poisons all threads for good: what the kernel holds after a failed write or
 * sync is unknown, so nothing later may be called durable.
 *
 * Locality: a flush's memory by one of the flusher's threads between submit and done.
 */
#define _GNU_SOURCE
#include "io/flusher.h"

#include "base/assert.h"
#include "base/memory.h"
#include "io/file.h"
#include "io/file_internal.h"
#include "io/job_thread.h"
#include "io/loop_internal.h"
#include "io/progress.h"

#include <errno.h>
#include <fcntl.h>

#define FLUSHER_STACK_BYTES (256 * 1024)
#define LARGE_WRITE_BYTES (128u << 10)
#define PIECE_BYTES (512u << 10)

struct io_flusher {
    struct io_loop *loop;
    struct io_job_thread *ordered;
    struct io_job_thread *parallel;
    _Atomic int poison; /* the errno (negative) of the first failure */
};

/* Returns the start of the last page of a large write, or 0 for any other step.  The page is left
 * alone, because the next write continues there. */
static uint64_t large_write_end(const struct io_flush_step *step)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; step->kind == IO_FLUSH_WRITE && i < step->slice_count; i++) {
        bytes += step->slices[i].length_bytes;
    }
    return bytes < LARGE_WRITE_BYTES
               ? 0
               : (step->position + bytes - 1) / IO_MEDIUM_ALIGNMENT * IO_MEDIUM_ALIGNMENT;
}

/* The disk begins with a large write at once, while the next ones are copied.  The call does not
 * wait, so it takes no error of the disk away from the sync.  The last piece is left to a sync that
 * follows, which needs one request for it instead of two. */
static int flusher_write_piece(const struct io_flush_step *step, bool precedes_sync)
{
    int result = io_file_write_slices(step->file, step->position, step->slices, step->slice_count);
    uint64_t end = precedes_sync ? 0 : large_write_end(step);
    int descriptor = result == 0 && end > 0 ? io_file_borrow(step->file) : -1;
    if (descriptor < 0) {
        return result;
    }
    if (sync_file_range(descriptor, (off_t)step->position, (off_t)(end - step->position),
                        SYNC_FILE_RANGE_WRITE) != 0 &&
        (errno == EIO || errno == ENOSPC || errno == EDQUOT)) {
        result = -errno;
    }
    io_file_return(step->file);
    return result;
}

/* Writes in pieces of whole slices, so that the disk does not wait for the copy of megabytes.
 * An overwrite stays whole: the kernel would read the old page in which a piece ends. */
static int flusher_write(const struct io_flush_step *step, bool precedes_sync)
{
    if (step->is_overwrite) {
        return flusher_write_piece(step, precedes_sync);
    }
    struct io_flush_step piece = *step;
    int result = 0;
    for (uint32_t first = 0; result == 0 && first < step->slice_count; first += piece.slice_count) {
        uint64_t bytes = 0;
        piece.slices = &step->slices[first];
        piece.slice_count = 0;
        while (bytes < PIECE_BYTES && first + piece.slice_count < step->slice_count) {
            bytes += piece.slices[piece.slice_count++].length_bytes;
        }
        result = flusher_write_piece(&piece, precedes_sync &&
                                                 first + piece.slice_count == step->slice_count);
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

/* Returns whether the file of a step is synced before any other file is touched. */
static bool flusher_syncs_next(const struct io_flush *flush, uint32_t at)
{
    const struct io_file *file = flush->steps[at].file;
    for (; at < flush->step_count && flush->steps[at].file == file; at++) {
        if (flush->steps[at].kind == IO_FLUSH_SYNC) {
            return true;
        }
    }
    return false;
}

static int flusher_execute_step(const struct io_flush *flush, uint32_t at)
{
    const struct io_flush_step *step = &flush->steps[at];
    switch (step->kind) {
    case IO_FLUSH_WRITE:
        return flusher_write(step, flusher_syncs_next(flush, at));
    case IO_FLUSH_TRUNCATE:
        return io_file_truncate(step->file, step->position);
    case IO_FLUSH_SYNC:
        return io_file_sync(step->file);
    case IO_FLUSH_SYNC_DIRECTORY:
        return io_directory_sync(step->path);
    }
    unreachable_code();
}

static int flusher_execute(struct io_flusher *flusher, struct io_flush *flush)
{
    for (uint32_t at = 0; atomic_load(&flusher->poison) == 0 && at < flush->step_count; at++) {
        bool is_sync = io_flush_step_syncs(&flush->steps[at]);
        uint64_t begin_ns = is_sync ? io_clock_ns(flusher->loop) : 0;
        int result = flusher_execute_step(flush, at);
        ensure(result <= 0);
        if (result < 0) {
            atomic_compare_exchange_strong(&flusher->poison, &(int){0}, result);
        }
        flush->sync_ns += is_sync ? io_clock_ns(flusher->loop) - begin_ns : 0;
        io_progress_note(flush->progress);
    }
    int poison = atomic_load(&flusher->poison);
    for (uint32_t at = 0; poison == 0 && at < flush->step_count; at++) {
        flusher_free_pages(&flush->steps[at]);
    }
    return poison;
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

static const struct io_job_thread_kind ordered_kind = {
    .stack_bytes = FLUSHER_STACK_BYTES,
    .run = flusher_run,
    .done = flusher_done,
};

static const struct io_job_thread_kind parallel_kind = {
    .stack_bytes = FLUSHER_STACK_BYTES,
    .more_threads_first = 2,
    .more_threads_max = IO_FLUSHES_PARALLEL_MAX - 1,
    .run = flusher_run,
    .done = flusher_done,
};

struct io_flusher *io_flusher_new(struct io_loop *loop)
{
    struct io_flusher *flusher = memory_allocate_zeroed(sizeof *flusher);
    flusher->loop = loop;
    flusher->ordered = io_job_thread_new(loop, "flusher", &ordered_kind, flusher);
    flusher->parallel = io_job_thread_new(loop, "flusher-sync", &parallel_kind, flusher);
    return flusher;
}

int io_flusher_begin(struct io_flusher *flusher)
{
    int result = io_job_thread_begin(flusher->parallel);
    return result != 0 ? result : io_job_thread_begin(flusher->ordered);
}

void io_flusher_free(struct io_flusher *flusher)
{
    io_job_thread_free(flusher->ordered);
    io_job_thread_free(flusher->parallel);
    memory_free(flusher);
}

void io_flush_submit(struct io_loop *loop, struct io_flush *flush)
{
    require(flush->done != NULL);
    require(flush->steps != NULL || flush->step_count == 0);
    io_job_thread_submit(flush->is_parallel ? loop->flusher->parallel : loop->flusher->ordered,
                         &flush->node);
}
