/* SPDX-License-Identifier: Apache-2.0
 *
 * flush.c -- builds the ordered steps of one group commit.
 */
#include "log/flush.h"

#include "base/array.h"
#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "log/recycling/recycled_file.h"

#include <errno.h>
#include <string.h>

static void add_step(struct log_flush *flush, const struct io_flush_step *step,
                     struct log_segment *segment)
{
    size_t capacity = flush->step_capacity;
    array_reserve(flush->steps, capacity, flush->step_count + 1);
    if (capacity != flush->step_capacity) {
        flush->step_segments =
            memory_reallocate(flush->step_segments, capacity * sizeof(flush->step_segments[0]));
        flush->step_slices =
            memory_reallocate(flush->step_slices, capacity * sizeof(flush->step_slices[0]));
        flush->step_capacity = capacity;
    }
    ensure(flush->step_count < flush->step_capacity);
    flush->steps[flush->step_count] = *step;
    flush->step_segments[flush->step_count] = segment;
    flush->step_slices[flush->step_count] = flush->slice_count;
    flush->step_count++;
}

void log_flush_begin_wal_record(struct log_flush *flush, struct io_file *file, uint64_t position)
{
    add_step(flush,
             &(struct io_flush_step){
                 .kind = IO_FLUSH_WRITE, .file = file, .position = position, .is_unread = true},
             NULL);
}

void log_flush_extend(struct log_flush *flush, struct buf_slice slice)
{
    require(slice.length_bytes > 0 && flush->steps[flush->step_count - 1].kind == IO_FLUSH_WRITE);
    array_reserve(flush->slices, flush->slice_capacity, flush->slice_count + 1);
    buf_reference(slice.buf);
    flush->slices[flush->slice_count++] = slice;
    flush->steps[flush->step_count - 1].slice_count++;
}

uint64_t log_flush_step_bytes(const struct log_flush *flush, size_t place)
{
    require(place < flush->step_count && flush->steps[place].kind == IO_FLUSH_WRITE);
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < flush->steps[place].slice_count; i++) {
        bytes += flush->slices[flush->step_slices[place] + i].length_bytes;
    }
    return bytes;
}

void log_flush_write(struct log_flush *flush, struct log_segment *segment, struct io_file *file,
                     uint64_t position, const struct buf_slice *slice)
{
    require(slice->buf != NULL && slice->length_bytes > 0);
    require((segment == NULL) != (file == NULL));
    size_t last = flush->step_count - 1;
    bool joins = flush->step_count > 0 && segment != NULL &&
                 flush->step_segments[last] == segment &&
                 flush->steps[last].kind == IO_FLUSH_WRITE &&
                 flush->steps[last].slice_count < LOG_FLUSH_STEP_SLICES_MAX;
    if (joins) {
        ensure(flush->slice_count == flush->step_slices[last] + flush->steps[last].slice_count);
        joins = flush->write_end == position;
    }
    if (!joins) {
        add_step(flush,
                 &(struct io_flush_step){.kind = IO_FLUSH_WRITE,
                                         .file = file,
                                         .position = position,
                                         .is_unread = segment != NULL && segment->checked.is_unread,
                                         .is_overwrite =
                                             segment != NULL && log_segment_is_recycled(segment)},
                 segment);
    }
    log_flush_extend(flush, *slice);
    flush->write_end = position + slice->length_bytes;
    flush->bytes += slice->length_bytes;
}

void log_flush_skip(struct log_flush *flush, size_t place)
{
    require(place < flush->step_count && flush->steps[place].kind == IO_FLUSH_WRITE);
    flush->steps[place].slice_count = 0;
}

void log_flush_truncate(struct log_flush *flush, struct log_segment *segment, uint64_t size_bytes)
{
    require(segment != NULL);
    add_step(flush, &(struct io_flush_step){.kind = IO_FLUSH_TRUNCATE, .position = size_bytes},
             segment);
}

void log_flush_barrier(struct log_flush *flush, struct log_segment *segment, struct io_file *file)
{
    require((segment == NULL) != (file == NULL));
    add_step(flush, &(struct io_flush_step){.kind = IO_FLUSH_SYNC, .file = file}, segment);
}

void log_flush_sync_segment(struct log_flush *flush, struct log_segment *segment)
{
    require(segment != NULL);
    array_reserve(flush->segments, flush->segment_capacity, flush->segment_count + 1);
    flush->segments[flush->segment_count++] = log_segment_reference(segment);
}

void log_flush_sync_control_log(struct log_flush *flush, struct control_log *control_log)
{
    require(control_log->file != NULL);
    array_reserve(flush->control_logs, flush->control_log_capacity, flush->control_log_count + 1);
    flush->control_logs[flush->control_log_count++] = control_log;
}

void log_flush_create(struct log_flush *flush, struct log_segment *segment, const char *directory,
                      char *spare_path)
{
    array_reserve(flush->creations, flush->creation_capacity, flush->creation_count + 1);
    flush->creations[flush->creation_count++] = (struct log_creation){
        .segment = log_segment_reference(segment),
        .path = log_segment_path(directory, segment->base_offset, LOG_SEGMENT_SUFFIX),
        .spare_path = spare_path,
        .spare_bytes = segment->recycled.footer_position + RECYCLED_MARK_BYTES,
    };
    array_reserve(flush->directories, flush->directory_capacity, flush->directory_count + 1);
    flush->directories[flush->directory_count++] = directory;
}

static bool lacks_descriptor(int result)
{
    return result == -EMFILE || result == -ENFILE;
}

/* The stream logs a lack of descriptors itself, and far less often than it tries again. */
static int logged(int result, const char *act, const char *path)
{
    if (result != 0 && !lacks_descriptor(result)) {
        trace_error("%s %s failed: %s", act, path, strerror(-result));
    }
    return result;
}

/* An operator may have removed the spare, but the steps of the flush rely on a footer. */
static int open_created(struct log_creation *creation)
{
    const char *spare = creation->spare_path;
    if (spare != NULL) {
        int result =
            io_path_exists(spare) ? 0 : recycled_file_prepare(spare, creation->spare_bytes);
        result = result < 0 ? result : io_path_rename(spare, creation->path);
        if (result < 0) {
            return result;
        }
        memory_free(creation->spare_path);
        creation->spare_path = NULL;
    }
    return io_file_open(&creation->file, creation->path, IO_OPEN_CREATE);
}

/* A truncated segment may have left a file of the same name.  The file is empty, or a cut in this
 * flush empties it before the first write.
 *
 * When the logs hold the last descriptors of the process, nobody else would ever free one. */
int log_flush_make_files(struct log_flush *flush, struct io_file_pool *files,
                         _Atomic uint64_t *progress)
{
    for (size_t i = 0; i < flush->creation_count; i++) {
        struct log_creation *creation = &flush->creations[i];
        if (creation->file != NULL) {
            continue; /* an earlier attempt created it */
        }
        int result = open_created(creation);
        if (lacks_descriptor(result) && io_file_pool_yield(files)) {
            result = open_created(creation);
        }
        if (logged(result, "making", creation->path) != 0) {
            return result;
        }
        io_file_pool_add(files, creation->file, creation->path);
        io_progress_note(progress);
    }
    /* File names become durable before the bytes.  Otherwise a segment could survive without the
     * one before it. */
    int result = 0;
    for (size_t i = 0; i < flush->directory_count && result == 0; i++) {
        result = io_directory_sync(flush->directories[i]);
        if (lacks_descriptor(result) && io_file_pool_yield(files)) {
            result = io_directory_sync(flush->directories[i]);
        }
        result = logged(result, "syncing", flush->directories[i]);
        io_progress_note(progress);
    }
    return result;
}

void log_flush_adopt_files(struct log_flush *flush)
{
    for (size_t i = 0; i < flush->creation_count; i++) {
        struct log_creation *creation = &flush->creations[i];
        ensure(creation->file != NULL);
        io_file_release(creation->segment->file);
        creation->segment->file = creation->file;
        creation->file = NULL;
    }
}

void log_flush_sync_files(struct log_flush *flush)
{
    for (size_t i = 0; i < flush->segment_count; i++) {
        log_flush_barrier(flush, flush->segments[i], NULL);
    }
    for (size_t i = 0; i < flush->control_log_count; i++) {
        log_flush_barrier(flush, NULL, flush->control_logs[i]->file);
    }
}

void log_flush_seal(struct log_flush *flush)
{
    size_t kept = 0;
    for (size_t i = 0; i < flush->step_count; i++) {
        struct io_flush_step *step = &flush->steps[i];
        if (flush->step_segments[i] != NULL) {
            step->file = flush->step_segments[i]->file;
        }
        if (step->kind == IO_FLUSH_WRITE) {
            step->slices = &flush->slices[flush->step_slices[i]];
        }
        ensure(step->file != NULL);
        if (step->kind != IO_FLUSH_WRITE || step->slice_count > 0) {
            flush->steps[kept++] = *step;
        }
    }
    flush->step_count = kept;
}

static int run_write(const struct io_flush_step *step)
{
    require(step->slice_count > 0);
    uint64_t position = step->position;
    int result = 0;
    for (uint32_t i = 0; i < step->slice_count && result == 0; i++) {
        const struct buf_slice *slice = &step->slices[i];
        result = io_file_write(step->file, position, slice->data, slice->length_bytes);
        position += slice->length_bytes;
    }
    return result;
}

int log_flush_run(struct log_flush *flush)
{
    int result = 0;
    for (size_t i = 0; i < flush->step_count && result == 0; i++) {
        const struct io_flush_step *step = &flush->steps[i];
        ensure(step->file != NULL || step->kind == IO_FLUSH_SYNC_DIRECTORY);
        switch (step->kind) {
        case IO_FLUSH_WRITE:
            result = run_write(step);
            break;
        case IO_FLUSH_TRUNCATE:
            result = io_file_truncate(step->file, step->position);
            break;
        case IO_FLUSH_SYNC:
            result = io_file_sync(step->file);
            break;
        case IO_FLUSH_SYNC_DIRECTORY:
            result = io_directory_sync(step->path);
            break;
        }
    }
    return result;
}

void log_flush_clear(struct log_flush *flush)
{
    for (size_t i = 0; i < flush->slice_count; i++) {
        buf_release(flush->slices[i].buf);
    }
    for (size_t i = 0; i < flush->segment_count; i++) {
        log_segment_release(flush->segments[i]);
    }
    for (size_t i = 0; i < flush->creation_count; i++) {
        memory_free(flush->creations[i].path);
        memory_free(flush->creations[i].spare_path);
        io_file_release(flush->creations[i].file);
        log_segment_release(flush->creations[i].segment);
    }
    flush->step_count = 0;
    flush->slice_count = 0;
    flush->segment_count = 0;
    flush->control_log_count = 0;
    flush->directory_count = 0;
    flush->creation_count = 0;
    flush->bytes = 0;
    ensure(flush->step_count == 0 && flush->slice_count == 0);
}

void log_flush_free(struct log_flush *flush)
{
    log_flush_clear(flush);
    memory_free(flush->steps);
    memory_free(flush->step_segments);
    memory_free(flush->step_slices);
    memory_free(flush->slices);
    memory_free(flush->segments);
    memory_free(flush->control_logs);
    memory_free((void *)flush->directories);
    memory_free(flush->creations);
}
