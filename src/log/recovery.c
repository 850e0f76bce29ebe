/* SPDX-License-Identifier: Apache-2.0
 *
 * recovery.c -- opens a log: turns a directory into a log that is proven whole, or refuses it.
 *
 * Recovery first reads and checks everything, and then changes the disk.  After -EBADMSG the
 * directory is as it was, except for spares.
 *
 * The data found may exist only in the page cache.  Its writer may have been killed before it
 * synced, or its sync may have failed.  After a failed sync the kernel takes the pages for clean,
 * so that another sync succeeds without writing them.  Recovery therefore writes everything after
 * the newest checkpoint again, with the bytes it found, and syncs before it checks them.  From then
 * on the data counts as saved.  A log that needs no repair may leave the syncs to its caller
 * (settle.h).
 *
 * Recovery repairs these traces of a crash: a torn end of the control log or of the last segment;
 * control entries after that end; an empty segment file whose first write never came; files below
 * the log's start that were to be unlinked; an interrupted reset.  Everything else is damage.
 */
#include "base/array.h"
#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "log/compaction/compact_pass.h"
#include "log/create.h"
#include "log/recycling/recycled_file.h"
#include "log/state.h"
#include "log/verify.h"
#include "log/works.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define COMPACTION_NAME "compaction"
#define SNAPSHOT_NAME "snapshot"
#define DIGITS 20
#define CONTROL_LOG_GARBAGE_BYTES_MAX                                                              \
    (64u << 10)                 /* a larger control log is rewritten if most of it is garbage */
#define SAVE_BYTES (256u << 10) /* bytes read and written again at once */

/* State of one recovery. */
struct recovery {
    struct log *log;
    struct control_log_state state;
    uint64_t control_log_size;
    uint64_t *bases; /* base offsets of the segment files found, ascending */
    size_t base_count;
    size_t base_capacity;
    bool found_control_log;
    bool found_new_control_log;
    bool found_compaction;
    bool found_snapshot;
    bool controls_were_cut;
    bool tail_was_cut;
    /* A recorded truncation was not carried out on disk: the log ends here, and later segments are
     * void. */
    bool ends_at_truncation;
    uint64_t active_file_size;
    uint64_t *obsolete; /* base offsets of files that do not belong to the log */
    size_t obsolete_count;
    char **unfinished; /* paths of spares, and of segments that a compaction did not finish */
    size_t unfinished_count;
    char *error;
    size_t error_size;
};

static int damaged(struct recovery *recovery, const char *name, uint64_t position,
                   const char *problem)
{
    require(problem != NULL);
    snprintf(recovery->error, recovery->error_size, "%s/%s: position %" PRIu64 ": %s",
             recovery->log->directory, name, position, problem);
    return -EBADMSG;
}

static int damaged_segment(struct recovery *recovery, uint64_t base, uint64_t position,
                           const char *problem)
{
    char name[64];
    snprintf(name, sizeof(name), "%020" PRIu64 LOG_SEGMENT_SUFFIX, base);
    return damaged(recovery, name, position, problem);
}

static int failed(struct recovery *recovery, const char *what, int result)
{
    require(result < 0);
    snprintf(recovery->error, recovery->error_size, "%s: %s: %s", recovery->log->directory, what,
             strerror(-result));
    return result;
}

/* ---- Finding files ---- */

static bool parse_name(const char *name, const char *suffix, uint64_t *base)
{
    if (strlen(name) != DIGITS + strlen(suffix) || strcmp(name + DIGITS, suffix) != 0) {
        return false;
    }
    *base = 0;
    for (int i = 0; i < DIGITS; i++) {
        if (name[i] < '0' || name[i] > '9' || *base > (UINT64_MAX / 2 - 9) / 10) {
            return false;
        }
        *base = *base * 10 + (uint64_t)(name[i] - '0');
    }
    return true;
}

static bool visit_name(const char *name, void *context)
{
    struct recovery *recovery = context;
    uint64_t base;
    if (strcmp(name, CONTROL_LOG_NAME) == 0) {
        recovery->found_control_log = true;
    } else if (strcmp(name, NEW_CONTROL_LOG_NAME) == 0) {
        recovery->found_new_control_log = true;
    } else if (strcmp(name, COMPACTION_NAME) == 0) {
        recovery->found_compaction = true;
    } else if (strcmp(name, SNAPSHOT_NAME) == 0) {
        recovery->found_snapshot = true;
    } else if (parse_name(name, COMPACT_SUFFIX, &base) ||
               parse_name(name, LOG_SPARE_SUFFIX, &base)) {
        recovery->unfinished = memory_reallocate(recovery->unfinished,
                                                 (recovery->unfinished_count + 1) * sizeof(char *));
        recovery->unfinished[recovery->unfinished_count++] =
            log_path(recovery->log->directory, name);
    } else if (parse_name(name, LOG_SEGMENT_SUFFIX, &base)) {
        array_reserve(recovery->bases, recovery->base_capacity, recovery->base_count + 1);
        recovery->bases[recovery->base_count++] = base;
    }
    return true;
}

static int compare_bases(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left;
    uint64_t b = *(const uint64_t *)right;
    return a < b ? -1 : a > b;
}

/* ---- Making the data found durable ---- */

/* Syncs the control log, the file names and the open segments. */
static int sync_found(struct log *log)
{
    log->is_unsettled = false;
    int result = io_file_sync(log->control_log.file);
    if (result == 0) {
        result = io_directory_sync(log->directory);
    }
    for (size_t i = 0; result == 0 && i < log->segment_count; i++) {
        result = log->segments[i]->file != NULL ? io_file_sync(log->segments[i]->file) : 0;
    }
    return result;
}

/* Saves the control log and the file names before recovery acts on them. */
static int save_control_log(struct recovery *recovery, const struct buf *content)
{
    struct log *log = recovery->log;
    const struct log_checkpoint *checkpoint = &recovery->state.checkpoint;
    uint64_t from = checkpoint->sequence > 0 ? checkpoint->control_log_length : 0;
    ensure(from <= content->length_bytes);
    log->control_log.end_position = content->length_bytes;
    log->control_log.durable_length = content->length_bytes;
    int result = 0;
    if (from < content->length_bytes) {
        result = io_file_write(log->control_log.file, from, content->data + from,
                               content->length_bytes - (size_t)from);
    }
    log->is_unsettled = log->options.defers_syncs && !recovery->state.reset_unfinished;
    if (result == 0 && !log->is_unsettled) {
        result = sync_found(log);
    }
    return result == 0 ? 0 : failed(recovery, "cannot save the control log", result);
}

/* Writes a part of a file again, with the bytes that the page cache shows. */
static int write_again(struct io_file *file, uint64_t position, uint64_t end)
{
    require(position < end);
    size_t capacity = end - position < SAVE_BYTES ? (size_t)(end - position) : SAVE_BYTES;
    uint8_t *bytes = memory_allocate(capacity);
    int result = 0;
    while (result == 0 && position < end) {
        size_t length = end - position < capacity ? (size_t)(end - position) : capacity;
        size_t done = 0;
        result = io_file_read(file, position, bytes, length, &done);
        if (result == 0) {
            result = done == length ? io_file_write(file, position, bytes, length) : -EIO;
        }
        position += length;
    }
    memory_free(bytes);
    return result;
}

/* Saves the part of a segment that the newest checkpoint does not cover. */
static int save_segment(struct recovery *recovery, const struct log_segment *segment,
                        uint64_t file_size)
{
    require(segment->size_bytes <= file_size);
    const struct log_checkpoint *checkpoint = &recovery->state.checkpoint;
    require(segment->file != NULL);
    uint64_t from = 0;
    if (checkpoint->sequence > 0 && segment->base_offset < checkpoint->segment_base) {
        return 0;
    }
    if (checkpoint->sequence > 0 && segment->base_offset == checkpoint->segment_base) {
        from = checkpoint->position;
    }
    int result = from < file_size ? write_again(segment->file, from, file_size) : 0;
    if (result == 0 && from < file_size) {
        /* Keeps the file's time, because it is the age of records without a timestamp.  After a
         * failure they are only kept longer. */
        (void)io_file_set_modified_ms(segment->file, segment->modified_ms);
    }
    /* Only the last segment is sure to stay open for sync_found(). */
    bool is_last = segment->base_offset >= recovery->bases[recovery->base_count - 1];
    if (result == 0 && !(recovery->log->is_unsettled && is_last)) {
        result = io_file_sync(segment->file);
    }
    return result == 0 ? 0 : failed(recovery, "cannot save a segment", result);
}

static int read_whole(const struct io_file *file, struct buf **content)
{
    uint64_t size = 0;
    int result = io_file_size(file, &size);
    if (result != 0 || size > CONTROL_LOG_BYTES_MAX) {
        return result != 0 ? result : -EFBIG;
    }
    *content = buf_new((size_t)size);
    result = io_file_read(file, 0, (*content)->data, (size_t)size, &(*content)->length_bytes);
    return result == 0 && (*content)->length_bytes < size ? -EIO : result;
}

static int read_control_log(struct recovery *recovery)
{
    struct buf *content = NULL;
    int result = log_open_control_log(recovery->log, 0);
    if (result == 0) {
        result = read_whole(recovery->log->control_log.file, &content);
    }
    if (result != 0) {
        buf_release(content);
        return failed(recovery, "cannot read the control log", result);
    }
    recovery->control_log_size = content->length_bytes;
    result = control_log_replay(content->data, content->length_bytes, &recovery->state);
    if (result != 0) {
        result = damaged(recovery, CONTROL_LOG_NAME, recovery->state.problem_position,
                         recovery->state.problem);
    } else {
        result = save_control_log(recovery, content);
    }
    ensure(result != 0 || recovery->log->control_log.file != NULL);
    buf_release(content);
    return result;
}

/* ---- Segments ---- */

/* The old bytes of a recycled segment do not count in file_size. */
static int open_segment(struct recovery *recovery, uint64_t base, struct log_segment **segment,
                        uint64_t *file_size)
{
    struct log *log = recovery->log;
    *segment = log_segment_new(base, log->options.index_interval_bytes);
    char *path = log_segment_path(log->directory, base, LOG_SEGMENT_SUFFIX);
    int result = log_open_file(log, &(*segment)->file, path, IO_OPEN_WRITE);
    if (result == 0) {
        result = io_file_size((*segment)->file, file_size);
    }
    if (result == 0) {
        result = io_file_modified_ms((*segment)->file, &(*segment)->modified_ms);
    }
    if (result == 0) {
        result = recycled_file_find_end(*segment, &recovery->state.checkpoint, file_size);
    }
    if (result != 0) {
        log_segment_release(*segment);
        *segment = NULL;
        return result == -EBADMSG ? damaged_segment(recovery, base, *file_size,
                                                    "a write that had been made durable is damaged")
                                  : failed(recovery, "cannot open a segment", result);
    }
    (*segment)->exists = true;
    return 0;
}

static bool take_summary(struct recovery *recovery, struct log_segment *segment, uint64_t file_size)
{
    require(segment->size_bytes == 0 && segment->index.count == 0);
    char *path = log_segment_path(recovery->log->directory, segment->base_offset, LOG_INDEX_SUFFIX);
    struct io_file *file;
    uint8_t head[LOG_INDEX_HEAD_BYTES];
    size_t done = 0;
    struct log_summary summary;
    bool valid = false;
    if (io_file_open(&file, path, IO_OPEN_READ) == 0) {
        valid = io_file_read(file, 0, head, sizeof(head), &done) == 0 &&
                log_index_decode_summary(head, done, &summary) &&
                summary.base_offset == segment->base_offset && summary.size_bytes == file_size;
        io_file_release(file);
    }
    memory_free(path);
    if (valid) {
        segment->end_offset = summary.end_offset;
        segment->size_bytes = file_size;
        segment->max_timestamp = summary.max_timestamp;
        segment->max_timestamp_offset = summary.max_timestamp_offset;
        segment->is_all_dated = summary.is_all_dated;
        segment->index.covered_from = file_size;
    }
    return valid;
}

/* Recovers a segment that has a successor, through its index file or by reading it all.  It may end
 * after the successor's beginning: then a compaction has put it in place of both. */
static int recover_closed(struct recovery *recovery, struct log_segment *segment,
                          uint64_t file_size, uint64_t next_base)
{
    require(next_base > segment->base_offset && segment->file != NULL);
    bool may_be_stale = recovery->state.was_truncated && next_base > recovery->state.truncated_to;
    bool is_summed = !may_be_stale && take_summary(recovery, segment, file_size);
    if (!is_summed || segment->end_offset != next_base) {
        uint64_t interval_bytes = recovery->log->options.index_interval_bytes;
        log_index_init(&segment->index, interval_bytes, 0);
        segment->size_bytes = 0;
        segment->end_offset = segment->base_offset;
        segment->max_timestamp = INT64_MIN;
        segment->is_all_dated = true;
        struct log_verified verified;
        int result = log_verify_segment(segment, &recovery->state.history, file_size, &verified);
        if (result != 0) {
            return failed(recovery, "cannot read a segment", result);
        }
        if (verified.end == LOG_END_TORN && may_be_stale) {
            recovery->ends_at_truncation = true;
            recovery->active_file_size = file_size;
            segment->submitted_bytes = segment->size_bytes;
            return 0;
        }
        if (verified.end != LOG_END_EXACT) {
            return damaged_segment(recovery, segment->base_offset, segment->size_bytes,
                                   verified.problem);
        }
        segment->index_is_unsaved = true;
    }
    if (segment->end_offset < next_base) {
        return damaged_segment(recovery, segment->base_offset, segment->size_bytes,
                               "the segment after this one is missing");
    }
    segment->submitted_bytes = segment->size_bytes;
    if (!segment->index_is_unsaved && !log_segment_is_recycled(segment)) {
        io_file_release(segment->file);
        segment->file = NULL;
    }
    return 0;
}

static int recover_last(struct recovery *recovery, struct log_segment *segment, uint64_t file_size)
{
    require(segment->file != NULL);
    const struct log_checkpoint *checkpoint = &recovery->state.checkpoint;
    bool has_checkpoint =
        checkpoint->sequence > 0 && checkpoint->segment_base == segment->base_offset;
    if (has_checkpoint) {
        if (checkpoint->position > file_size) {
            return damaged_segment(recovery, segment->base_offset, file_size,
                                   "bytes that had been made durable are missing");
        }
        segment->size_bytes = checkpoint->position;
        segment->end_offset = checkpoint->offset;
        segment->max_timestamp = checkpoint->max_timestamp;
        segment->max_timestamp_offset = checkpoint->max_timestamp_offset;
        segment->is_all_dated = checkpoint->position == 0; /* a checkpoint does not tell */
        segment->index.covered_from = checkpoint->position;
    }
    struct log_verified verified;
    int result = log_verify_segment(segment, &recovery->state.history, file_size, &verified);
    if (result != 0) {
        return failed(recovery, "cannot read a segment", result);
    }
    if (verified.end == LOG_END_DAMAGED) {
        return damaged_segment(recovery, segment->base_offset, segment->size_bytes,
                               verified.problem);
    }
    recovery->active_file_size = file_size;
    segment->submitted_bytes = segment->size_bytes;
    return 0;
}

static void note_obsolete(struct recovery *recovery, uint64_t base)
{
    recovery->obsolete =
        memory_reallocate(recovery->obsolete, (recovery->obsolete_count + 1) * sizeof(uint64_t));
    recovery->obsolete[recovery->obsolete_count++] = base;
}

/* Chooses the files of the log: none below its start, and no empty file except possibly the last
 * one. */
static int choose_segments(struct recovery *recovery, struct log_segment **empty_last)
{
    size_t kept = 0;
    *empty_last = NULL;
    for (size_t i = 0; i < recovery->base_count; i++) {
        uint64_t base = recovery->bases[i];
        struct log_segment *segment = NULL;
        uint64_t file_size = 0;
        if (base < recovery->state.history.first_offset) {
            note_obsolete(recovery, base);
            continue;
        }
        if (base == recovery->state.history.first_offset) {
            recovery->bases[kept++] = base;
            continue;
        }
        int result = open_segment(recovery, base, &segment, &file_size);
        if (result != 0) {
            return result;
        }
        if (*empty_last != NULL) {
            note_obsolete(recovery, (*empty_last)->base_offset);
            log_segment_release(*empty_last);
            *empty_last = NULL;
        }
        if (file_size == 0) {
            *empty_last = segment;
            continue;
        }
        log_segment_release(segment);
        recovery->bases[kept++] = base;
    }
    recovery->base_count = kept;
    if (kept == 0 || recovery->bases[0] != recovery->state.history.first_offset) {
        return damaged_segment(recovery, recovery->state.history.first_offset, 0,
                               "the first segment is missing");
    }
    return 0;
}

/* Checks a segment after the place where a truncation ended the log: none of its batches may fit
 * there. */
static int discard_stale(struct recovery *recovery, uint64_t base)
{
    require(recovery->ends_at_truncation);
    struct log_segment *segment;
    uint64_t file_size = 0;
    int result = open_segment(recovery, base, &segment, &file_size);
    if (result != 0) {
        return result;
    }
    struct log_verified verified;
    result = log_verify_segment(segment, &recovery->state.history, file_size, &verified);
    if (result == 0 && (segment->size_bytes > 0 || verified.end == LOG_END_DAMAGED)) {
        result = damaged_segment(recovery, base, 0, "good batches follow a damaged segment");
    }
    log_segment_release(segment);
    note_obsolete(recovery, base);
    return result;
}

/* Marks the segments that a compaction joined into the recovered one as obsolete.  Their batches
 * are all in it, and the compaction was interrupted before it unlinked them.  The next segment must
 * begin where this one ends. */
static int skip_compacted(struct recovery *recovery, const struct log_segment *segment,
                          size_t *next)
{
    require(segment->end_offset > segment->base_offset);
    while (*next < recovery->base_count && recovery->bases[*next] < segment->end_offset) {
        note_obsolete(recovery, recovery->bases[(*next)++]);
    }
    if (*next == recovery->base_count || recovery->bases[*next] != segment->end_offset) {
        return damaged_segment(recovery, segment->base_offset, segment->size_bytes,
                               "the segment after this one is missing");
    }
    return 0;
}

/* Returns -EBADMSG when the segment that the newest checkpoint names is missing. */
static int check_checkpoint(struct recovery *recovery, const struct log_segment *empty_last)
{
    require(recovery->base_count > 0);
    const struct log_checkpoint *checkpoint = &recovery->state.checkpoint;
    uint64_t last_base = recovery->bases[recovery->base_count - 1];
    if (checkpoint->sequence == 0 || checkpoint->segment_base <= last_base) {
        return 0;
    }
    bool is_empty_last = empty_last != NULL && checkpoint->segment_base <= empty_last->base_offset;
    if (is_empty_last && checkpoint->position == 0) {
        return 0;
    }
    return damaged_segment(recovery, checkpoint->segment_base, 0,
                           "a segment that had been made durable is missing");
}

static int add_segment(struct recovery *recovery, uint64_t base, struct log_segment **segment,
                       uint64_t *file_size)
{
    int result = open_segment(recovery, base, segment, file_size);
    if (result == 0) {
        log_segments_push(recovery->log, *segment);
        result = save_segment(recovery, *segment, *file_size);
    }
    return result;
}

/* Recovers the next file and moves next beyond all files that this decides about:
 *
 *     the log so far         | the file        | action
 *     ends at a truncation   | any             | discard_stale: must be void, and is removed
 *     continues in the file  | is the last     | recover_last: a torn end is cut
 *     continues in the file  | has a successor | recover_closed: must be whole
 *                            |                 | skip_compacted: files that it replaced are removed
 */
static int recover_segment(struct recovery *recovery, size_t *next)
{
    require(*next < recovery->base_count);
    struct log_segment *segment = NULL;
    uint64_t file_size = 0;
    uint64_t base = recovery->bases[(*next)++];
    if (recovery->ends_at_truncation) {
        return discard_stale(recovery, base);
    }
    int result = add_segment(recovery, base, &segment, &file_size);
    if (result != 0) {
        return result;
    }
    if (*next == recovery->base_count) {
        return recover_last(recovery, segment, file_size);
    }
    result = recover_closed(recovery, segment, file_size, recovery->bases[*next]);
    return result != 0 || recovery->ends_at_truncation ? result
                                                       : skip_compacted(recovery, segment, next);
}

/* Appends the empty last segment if the log ends where it begins, or else removes its file. */
static int recover_empty_last(struct recovery *recovery, struct log_segment *empty_last)
{
    require(empty_last->size_bytes == 0 && empty_last->end_offset == empty_last->base_offset);
    struct log_segment *active = log_active(recovery->log);
    if (empty_last->base_offset != active->end_offset ||
        recovery->active_file_size != active->size_bytes) {
        note_obsolete(recovery, empty_last->base_offset);
        log_segment_release(empty_last);
        return 0;
    }
    active->index_is_unsaved = true;
    log_segments_push(recovery->log, empty_last);
    recovery->active_file_size = 0;
    return save_segment(recovery, empty_last, 0);
}

static int recover_segments(struct recovery *recovery)
{
    struct log_segment *empty_last;
    int result = choose_segments(recovery, &empty_last);
    if (result == 0) {
        result = check_checkpoint(recovery, empty_last);
    }
    for (size_t next = 0; result == 0 && next < recovery->base_count;) {
        result = recover_segment(recovery, &next);
    }
    if (result == 0 && empty_last != NULL) {
        return recover_empty_last(recovery, empty_last);
    }
    if (empty_last != NULL) {
        log_segment_release(empty_last);
    }
    return result;
}

/* Cuts the control entries after the end of the data.  They were written together with the data
 * before them, which is lost, so no host was told that they are durable. */
static int cut_controls(struct recovery *recovery)
{
    require(recovery->log->segment_count > 0);
    struct log_history *history = &recovery->state.history;
    uint64_t end_offset = log_active(recovery->log)->end_offset;
    if (recovery->state.checkpoint.sequence > 0 && recovery->state.checkpoint.offset > end_offset) {
        return damaged_segment(recovery, log_active(recovery->log)->base_offset,
                               log_active(recovery->log)->size_bytes,
                               "entries that had been made durable are missing");
    }
    while (history->control_count > 0 &&
           history->controls[history->control_count - 1].offset > end_offset) {
        log_history_truncate(history, history->controls[history->control_count - 1].index);
        recovery->controls_were_cut = true;
    }
    return 0;
}

/* Returns -EBADMSG when the log has less than its caller knows to have been durable.  The record of
 * a truncation may be durable before the term that allowed it.  A truncation of entries of
 * earlier terms is older than the saved entry. */
static int check_durable(struct recovery *recovery)
{
    const struct log_durable *durable = &recovery->log->options.durable;
    const struct control_log_state *state = &recovery->state;
    uint64_t end_offset = log_active(recovery->log)->end_offset;
    uint64_t last_index =
        end_offset + log_history_controls_before_offset(&state->history, end_offset);
    uint64_t term = log_history_last_term(&state->history);
    term = state->term > term ? state->term : term;
    bool may_be_truncated = term > durable->term || state->truncated_term >= durable->term;
    uint64_t wanted = may_be_truncated ? durable->commit_index : durable->saved_index;
    if (term >= durable->term && last_index >= wanted) {
        return 0;
    }
    snprintf(
        recovery->error, recovery->error_size,
        "%s: a file was shortened or replaced by an older copy: the log ends at offset %" PRIu64
        " in term %" PRIu64 ", but had %" PRIu64 " more entries and term %" PRIu64,
        recovery->log->directory, end_offset, term, wanted > last_index ? wanted - last_index : 0,
        durable->term);
    return -EBADMSG;
}

/* ---- Repairing ---- */

static int seal_recycled(struct recovery *recovery)
{
    int result = 0;
    for (size_t i = 0; result == 0 && i < recovery->log->segment_count; i++) {
        struct log_segment *segment = recovery->log->segments[i];
        if (segment->recycled.is_torn) {
            recovery->tail_was_cut = true;
            trace_info("%s: a torn write is cut off at offset %" PRIu64, recovery->log->directory,
                       segment->end_offset);
        }
        result = recycled_file_seal(segment);
    }
    return result;
}

/* Cuts the last segment after its last good batch. */
static int cut_data(struct recovery *recovery)
{
    struct log_segment *active = log_active(recovery->log);
    ensure(recovery->active_file_size >= active->size_bytes);
    if (recovery->active_file_size == active->size_bytes) {
        return 0;
    }
    recovery->tail_was_cut = true;
    int result = io_file_truncate(active->file, active->size_bytes);
    return result == 0 ? io_file_sync(active->file) : result;
}

static int remove_obsolete(struct recovery *recovery)
{
    int result = 0;
    for (size_t i = 0; result == 0 && i < recovery->obsolete_count; i++) {
        result = log_remove_files(recovery->log->directory, recovery->obsolete[i], true);
    }
    return result;
}

static int remove_unfinished(struct recovery *recovery)
{
    int result = 0;
    for (size_t i = 0; result == 0 && i < recovery->unfinished_count; i++) {
        result = io_path_remove(recovery->unfinished[i]);
    }
    return result;
}

static int sync_removals(struct recovery *recovery)
{
    return recovery->obsolete_count > 0 ? io_directory_sync(recovery->log->directory) : 0;
}

static bool is_control_log_cut(const struct recovery *recovery)
{
    require(recovery->state.valid_length <= recovery->control_log_size);
    return recovery->state.valid_length < recovery->control_log_size || recovery->controls_were_cut;
}

/* Returns true when the control log has a torn end, cut entries, truncations or much garbage. */
static bool is_control_log_worn(struct recovery *recovery)
{
    bool is_garbage = false;
    if (recovery->control_log_size > CONTROL_LOG_GARBAGE_BYTES_MAX) {
        struct buf *content = control_log_encode(&recovery->state);
        is_garbage = recovery->control_log_size > 4 * content->length_bytes;
        buf_release(content);
    }
    return is_control_log_cut(recovery) || is_garbage || recovery->state.was_truncated;
}

static int repair_control_log(struct recovery *recovery)
{
    recovery->tail_was_cut = recovery->tail_was_cut || is_control_log_cut(recovery);
    return is_control_log_worn(recovery) ? log_write_control_log(recovery->log, &recovery->state)
                                         : 0;
}

/* Writes the missing index files of closed segments, and closes these segments. */
static int write_indexes(struct recovery *recovery)
{
    struct log *log = recovery->log;
    for (size_t i = 0; i + 1 < log->segment_count; i++) {
        struct log_segment *segment = log->segments[i];
        if (segment->index_is_unsaved && segment->index.covered_from == 0) {
            ensure(segment->file != NULL && segment->submitted_bytes == segment->size_bytes);
            segment->index_is_unsaved = false;
            (void)log_write_index(log->directory, segment);
            io_file_release(segment->file);
            segment->file = NULL;
        }
    }
    return 0;
}

/* Makes up for deferred syncs if a later step changes the disk, because its reason must last. */
static int sync_before_changes(struct recovery *recovery)
{
    struct log *log = recovery->log;
    bool changes = recovery->active_file_size > log_active(log)->size_bytes ||
                   recovery->obsolete_count > 0 || recovery->unfinished_count > 0 ||
                   is_control_log_worn(recovery);
    for (size_t i = 0; i < log->segment_count; i++) {
        changes = changes || log->segments[i]->index_is_unsaved ||
                  log_segment_is_recycled(log->segments[i]);
    }
    return log->is_unsettled && changes ? sync_found(log) : 0;
}

/* Changes the disk to match the recovered log.  A crash between two steps leaves a directory that
 * recovers to the same log. */
static int repair(struct recovery *recovery)
{
    static int (*const steps[])(struct recovery *) = {
        sync_before_changes,
        seal_recycled,
        cut_data,
        remove_obsolete,
        remove_unfinished,
        sync_removals,
        /* After the removals, because the control log may be what makes the files obsolete. */
        repair_control_log,
        write_indexes,
    };
    int result = 0;
    for (size_t i = 0; result == 0 && i < sizeof steps / sizeof steps[0]; i++) {
        result = steps[i](recovery);
    }
    return result == 0 ? 0 : failed(recovery, "cannot repair the log after a crash", result);
}

/* ---- Creating ---- */

/* Finishes a recorded reset: removes all segments and creates the new first one. */
static int finish_reset(struct recovery *recovery)
{
    require(recovery->found_control_log && recovery->log->segment_count == 0);
    int result = 0;
    for (size_t i = 0; result == 0 && i < recovery->base_count; i++) {
        result = log_remove_files(recovery->log->directory, recovery->bases[i], true);
    }
    if (result == 0) {
        result = log_create_files(recovery->log);
    }
    return result == 0 ? 0 : failed(recovery, "cannot finish a reset", result);
}

/* Creates a new log.  The directory must be empty, or hold only the empty first segment that a
 * crash left of an earlier attempt. */
static int recover_new(struct recovery *recovery)
{
    require(!recovery->found_control_log);
    if (recovery->log->options.durable.term > 0) {
        return damaged(recovery, CONTROL_LOG_NAME, 0, "the file is missing");
    }
    for (size_t i = 0; i < recovery->base_count; i++) {
        struct log_segment *segment;
        uint64_t file_size = 0;
        int result = open_segment(recovery, recovery->bases[i], &segment, &file_size);
        if (result != 0) {
            return result;
        }
        log_segment_release(segment);
        if (file_size > 0) {
            return damaged(recovery, CONTROL_LOG_NAME, 0, "the file is missing beside segments");
        }
    }
    bool has_remains =
        recovery->base_count > 0 || recovery->found_new_control_log || recovery->found_compaction;
    int result =
        has_remains ? log_create_files(recovery->log) : log_create_first_files(recovery->log);
    return result == 0 ? 0 : failed(recovery, "cannot create the log", result);
}

static int recover_existing(struct recovery *recovery)
{
    require(recovery->found_control_log);
    struct log *log = recovery->log;
    int result = read_control_log(recovery);
    if (result != 0) {
        return result;
    }
    struct control_log_state *state = &recovery->state;
    log->term = state->term;
    log->vote = state->vote;
    if (state->reset_unfinished) {
        log->history = state->history;
        log_history_init(&state->history);
        return finish_reset(recovery);
    }
    result = recover_segments(recovery);
    if (result == 0) {
        result = cut_controls(recovery);
    }
    if (result == 0) {
        result = check_durable(recovery);
    }
    if (result == 0) {
        result = repair(recovery);
    }
    log->history = state->history;
    log_history_init(&state->history);
    log->checkpoint = state->checkpoint;
    log->control_log.checkpoint_sequence = state->checkpoint.sequence + 2;
    return result;
}

static void take_positions(const struct recovery *recovery)
{
    struct log *log = recovery->log;
    const struct log_history *history = &log->history;
    log->next_offset = log_active(log)->end_offset;
    ensure(log->next_offset >= history->first_offset);
    log->last_index =
        log->next_offset + log_history_controls_before_offset(history, log->next_offset);
    /* Entries of a later term prove that a torn record lost the hard state of that term.  This
     * replica had not voted in it, as a vote is durable before it is sent. */
    uint64_t last_term = log_history_last_term(history);
    if (log->term < last_term) {
        log->term = last_term;
        log->vote = 0;
    }
    log->commit_index = history->first_index - 1;
    log->checkpointed_base = log->checkpoint.sequence > 0 ? log->checkpoint.segment_base : 0;
    if (recovery->found_compaction) {
        compact_points_read(log->directory, log->next_offset, &log->compacted);
    }
    uint64_t index;
    if (recovery->found_snapshot && log_snapshot_position(log->directory, &index) == 0) {
        log->snapshot_index = index;
    }
    log->control_log_flush_number = 0;
}

/* The spares of a damaged log are no evidence, and nothing else would remove their deleted records.
 */
static void free_unfinished(struct recovery *recovery, bool removes_spares)
{
    for (size_t i = 0; i < recovery->unfinished_count; i++) {
        char *path = recovery->unfinished[i];
        if (removes_spares && strcmp(strrchr(path, '.'), LOG_SPARE_SUFFIX) == 0) {
            (void)io_path_remove(path);
        }
        memory_free(path);
    }
    memory_free(recovery->unfinished);
}

int log_recover(struct log *log, bool *tail_was_cut, char *error, size_t error_size)
{
    struct recovery recovery = {.log = log, .error = error, .error_size = error_size};
    log_history_init(&recovery.state.history);
    int result = io_directory_list(log->directory, visit_name, &recovery);
    if (result == -ENOENT) {
        result = io_directory_make(log->directory);
    }
    if (result != 0) {
        failed(&recovery, "cannot open the directory", result);
    } else {
        if (recovery.base_count > 1) {
            qsort(recovery.bases, recovery.base_count, sizeof(uint64_t), compare_bases);
        }
        result = recovery.found_control_log ? recover_existing(&recovery) : recover_new(&recovery);
    }
    if (result == 0) {
        ensure(log->segment_count > 0 && (log->control_log.file != NULL || log->is_unsettled));
        take_positions(&recovery);
        *tail_was_cut = recovery.tail_was_cut;
    }
    control_log_state_free(&recovery.state);
    memory_free(recovery.bases);
    memory_free(recovery.obsolete);
    free_unfinished(&recovery, result == -EBADMSG);
    return result;
}
