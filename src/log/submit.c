/* SPDX-License-Identifier: Apache-2.0
 *
 * submit.c -- adds one log's unsaved part to a flush, and updates the log when the flush is
 * durable.
 *
 * Recovery relies on the order of the steps:
 * - A truncation becomes durable before new bytes overwrite old ones: first its record, then the
 *   cut, then the rest.  After an interrupted write, the bytes after a valid end are therefore
 *   missing or zero, and never an old batch.
 * - A membership or a moved start becomes durable before the batches that come with it.  A batch
 *   names its term, so recovery notices a lost term start.  It could not notice a lost membership,
 *   and would find the batches at other indexes.
 * - A segment, and the terms of its batches, become durable before the next segment has a byte.
 *   Only the last segment can therefore be torn.
 * - Files are unlinked only after the record that makes them obsolete is durable.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "log/cache.h"
#include "log/recycling/overwrite.h"
#include "log/save_index.h"
#include "log/stream.h"
#include "log/wal/wal.h"
#include "log/works.h"

#include <string.h>

static bool checkpoint_is_due(const struct log *log)
{
    return log->candidate_index > 0 && log->candidate_index <= log->commit_index;
}

bool log_submit_has_changes(const struct log *log)
{
    return log->control_log.pending_length > 0 || log->submitted_sequence < log->sequence ||
           log->cut_count > 0 || log->must_seal || checkpoint_is_due(log);
}

static bool records_go_first(const struct log *log)
{
    return log->control_log.pending_goes_first && log->submitted_sequence < log->sequence;
}

/* A checkpoint is no append: it overwrites an earlier one. */
bool log_submit_only_appends(const struct log *log)
{
    bool overwrites =
        log->submitted_sequence < log->sequence && log_segment_is_recycled(log_active(log));
    return !overwrites && !log->must_seal && log->cut_count == 0 && !records_go_first(log) &&
           log_active(log)->exists && !checkpoint_is_due(log);
}

/* A log that waits for a flush needs no further submit, because the flush takes all its changes. */
bool log_is_dirty(const struct log *log)
{
    return log->backlog.waiting_count == 0 && log_submit_has_changes(log);
}

static void sync_control_log_at_end(struct log *log, struct log_flush *flush)
{
    if (log->control_log_flush_number != flush->number) {
        log->control_log_flush_number = flush->number;
        log_flush_sync_control_log(flush, &log->control_log);
    }
}

static void sync_segment_at_end(struct log_segment *segment, struct log_flush *flush)
{
    if (segment->flush_number != flush->number) {
        segment->flush_number = flush->number;
        log_flush_sync_segment(flush, segment);
    }
}

/* The earlier writes of the flush become durable first, because only an end mark explains them when
 * they are torn. */
static void seal(struct log_segment *segment, struct log_flush *flush)
{
    if (log_segment_is_recycled(segment)) {
        if (segment->flush_number == flush->number) {
            log_flush_barrier(flush, segment, NULL);
        }
        log_overwrite_seal(flush, segment);
        sync_segment_at_end(segment, flush);
    }
}

/* Takes over the only reference on content. */
static void write_control_log(struct log *log, struct log_flush *flush, struct buf *content,
                              uint64_t position)
{
    require(content->length_bytes > 0);
    struct buf_slice slice = {content, content->data, content->length_bytes};
    log_flush_write(flush, NULL, log->control_log.file, position, &slice);
    buf_release(content);
    sync_control_log_at_end(log, flush);
}

static void capture_records(struct log *log, struct log_flush *flush)
{
    uint64_t position;
    bool goes_first = records_go_first(log);
    struct buf *content = control_log_take(&log->control_log, &position);
    ensure(content != NULL || !goes_first);
    if (content != NULL) {
        write_control_log(log, flush, content, position);
    }
    if (goes_first) {
        log_flush_barrier(flush, NULL, log->control_log.file);
    }
}

/* Opens the file of a closed segment on the shard.  A truncation rarely reaches back beyond the
 * start of the active segment. */
static int open_for_cut(const struct log *log, struct log_segment *segment)
{
    require(segment->exists);
    if (segment->file != NULL || segment->flush_number != 0) {
        return 0; /* already open, or created by a flush */
    }
    char *path = log_segment_path(log->directory, segment->base_offset, LOG_SEGMENT_SUFFIX);
    int result = io_file_open(&segment->file, path, IO_OPEN_WRITE);
    if (result == 0) {
        io_file_pool_add(log->stream->files, segment->file, path);
    }
    memory_free(path);
    return result;
}

static void capture_cuts(struct log *log, struct log_flush *flush)
{
    require(log->control_log.pending_length == 0); /* the records of the cuts go first */
    if (log->cut_count == 0) {
        return;
    }
    log_flush_barrier(flush, NULL, log->control_log.file);
    for (size_t i = 0; i < log->cut_count; i++) {
        struct log_cut *cut = &log->cuts[i];
        int result = open_for_cut(log, cut->segment);
        if (result == 0) {
            seal(cut->segment, flush);
            log_flush_truncate(flush, cut->segment, cut->size_bytes);
            log_flush_barrier(flush, cut->segment, NULL);
            sync_segment_at_end(cut->segment, flush);
        } else {
            log_stream_fail(log->stream, result);
        }
        log_segment_release(cut->segment);
    }
    memory_free(log->cuts);
    log->cuts = NULL;
    log->cut_count = 0;
}

/* Creates a segment's file.  Everything that this flush writes to the previous segment must be
 * durable first. */
static void capture_creation(struct log *log, struct log_flush *flush, struct log_segment *segment,
                             bool may_recycle)
{
    require(!segment->exists && segment->submitted_bytes == 0);
    segment->exists = true;
    log_flush_create(flush, segment, log->directory,
                     may_recycle ? log_spares_take(log, segment) : NULL);
    if (segment->base_offset > log->segments[0]->base_offset) {
        struct log_segment *before = log_segment_of_offset(log, segment->base_offset - 1);
        ensure(before->submitted_bytes == before->size_bytes);
        if (log_segment_is_recycled(before)) {
            seal(before, flush);
        } else if (before->flush_number == flush->number) {
            log_flush_barrier(flush, before, NULL);
        }
    }
    if (log->control_log_flush_number == flush->number) {
        log_flush_barrier(flush, NULL, log->control_log.file);
    }
}

/* After a cut, a file of a new segment's name may exist, which no spare may replace. */
static void capture_batches(struct log *log, struct log_flush *flush, bool has_cuts)
{
    require(log->cut_count == 0); /* a cut goes before the batches that follow it */
    /* After retention the first segment may be empty and without a file, though the log's start
     * names it. */
    if (!log->segments[0]->exists) {
        capture_creation(log, flush, log->segments[0], false);
    }
    size_t place = log_tail_first_after(&log->tail, log->submitted_sequence);
    while (place < log->tail.count) {
        const struct log_tail_entry *entry = log_tail_at(&log->tail, place);
        struct log_segment *segment = entry->segment;
        if (!segment->exists) {
            capture_creation(log, flush, segment, !has_cuts);
        }
        ensure(segment->submitted_bytes == entry->position);
        if (log_segment_is_recycled(segment)) {
            place = log_overwrite(log, flush, place);
        } else {
            log_flush_write(flush, segment, NULL, entry->position, &entry->payload);
            segment->submitted_bytes = entry->position + entry->payload.length_bytes;
            place++;
        }
        ensure(segment->submitted_bytes <= segment->size_bytes);
        sync_segment_at_end(segment, flush);
    }
    log->submitted_sequence = log->sequence;
}

static void capture_checkpoint(struct log *log, struct log_flush *flush)
{
    if (!checkpoint_is_due(log)) {
        return;
    }
    uint64_t position;
    ensure(log->candidate.segment_base <= log_active(log)->base_offset);
    ensure(log->has_deferred || log->candidate.offset <= log_saved_offset(log));
    struct buf *slot = control_log_take_checkpoint(&log->control_log, &log->candidate, &position);
    log->candidate.sequence = log->control_log.checkpoint_sequence;
    log->checkpoint = log->candidate;
    log->candidate_index = 0;
    write_control_log(log, flush, slot, position);
}

static struct log_checkpoint end_of(const struct log *log)
{
    const struct log_segment *active = log_active(log);
    return (struct log_checkpoint){
        .segment_base = active->base_offset,
        .position = active->size_bytes,
        .offset = log->next_offset,
        .max_timestamp = active->max_timestamp,
        .max_timestamp_offset = active->max_timestamp_offset,
    };
}

void log_submit_capture(struct log *log, struct log_flush *flush, struct log_unit *unit)
{
    log_check_invariants(log);
    bool has_cuts = log->cut_count > 0;
    capture_records(log, flush);
    capture_cuts(log, flush);
    if (log->must_seal) {
        seal(log_active(log), flush);
        log->must_seal = false;
    }
    capture_batches(log, flush, has_cuts);
    capture_checkpoint(log, flush);
    unit->step_end = flush->step_count;
    unit->sequence = log->sequence;
    unit->control_log_length = log->control_log.end_position;
    unit->truncations = log->truncations;
    unit->checkpointed_base = log->checkpoint.sequence > 0 ? log->checkpoint.segment_base : 0;
    unit->reached = end_of(log);
    unit->reached_index = log->last_index;
    unit->first_offset = log->history.first_offset;
    unit->unlinks = log->unlinks;
    log->unlinks = (struct log_unlinks){0};
    ensure(log->control_log.pending_length == 0 && log->cut_count == 0);
    ensure(log->submitted_sequence == log->sequence);
}

int log_submit_blocking(struct log *log)
{
    require(log->submissions == 0);
    int result = atomic_load(&log->stream->failed);
    if (result != 0 || (!log_is_dirty(log) && log->unlinks.count == 0)) {
        return result;
    }
    struct log_flush flush = {.number = UINT64_MAX};
    struct log_unit unit = {.log = log};
    log_submit_capture(log, &flush, &unit);
    result = log_flush_make_files(&flush, log->stream->files, NULL);
    if (result == 0) {
        log_flush_adopt_files(&flush);
        log_flush_sync_files(&flush);
        log_flush_seal(&flush);
        result = log_flush_run(&flush);
    }
    if (result == 0) {
        log->durable_sequence = unit.sequence;
        log->saved_sequence = unit.sequence;
        log->control_log.durable_length = unit.control_log_length;
        for (size_t i = 0; i < unit.unlinks.count && result == 0; i++) {
            result = log_remove_files(log->directory, unit.unlinks.bases[i],
                                      log_find_segment(log, unit.unlinks.bases[i]) == NULL);
        }
    }
    memory_free(unit.unlinks.bases);
    log_flush_free(&flush);
    return result;
}

static void consider_checkpoint(struct log *log, const struct log_unit *unit)
{
    const struct log_checkpoint *last = &log->checkpoint;
    const struct log_checkpoint *reached = &unit->reached;
    uint64_t from = last->segment_base == reached->segment_base ? last->position : 0;
    bool is_far = reached->position >= from + (log->wants_checkpoint ? 1 : LOG_CHECKPOINT_BYTES);
    /* An early checkpoint in each segment also lets recovery notice a missing segment. */
    bool is_new = reached->position > 0 && reached->segment_base > last->segment_base;
    if (log->candidate_index == 0 && (is_far || is_new) && unit->truncations == log->truncations) {
        log->candidate = *reached;
        log->candidate_index = unit->reached_index;
        log->wants_checkpoint = false;
    }
}

void log_submit_want_checkpoint(struct log *log)
{
    log->wants_checkpoint = true;
    if (log->submissions == 0 && !log_is_dirty(log)) {
        consider_checkpoint(log, &(struct log_unit){.reached = end_of(log),
                                                    .reached_index = log->last_index,
                                                    .truncations = log->truncations});
    }
}

/* Writes the index files of closed segments whose last byte is durable. */
static void save_indexes(struct log *log)
{
    for (size_t i = log->segment_count - 1; i > 0; i--) {
        struct log_segment *segment = log->segments[i - 1];
        if (!segment->index_is_unsaved) {
            break;
        }
        bool is_saved = log_segment_saved_bytes(log, segment) == segment->size_bytes;
        if (is_saved && segment->index.covered_from == 0) {
            ensure(segment != log_active(log));
            segment->index_is_unsaved = false;
            log_work_write_index(log, segment);
        } else if (is_saved) {
            log_load_to_save_index(log, segment);
        }
    }
}

void log_note_saved(struct log *log)
{
    if (!log->has_deferred) {
        log->saved_sequence = log->durable_sequence;
    }
    save_indexes(log);
    log_cache_saved(log);
}

void log_submit_completed(struct log_unit *unit)
{
    struct log *log = unit->log;
    ensure(unit->sequence >= log->durable_sequence);
    ensure(unit->sequence <= log->submitted_sequence);
    ensure(unit->control_log_length >= log->control_log.durable_length);
    ensure(unit->control_log_length <= log->control_log.end_position);
    log->durable_sequence = unit->sequence;
    log->control_log.durable_length = unit->control_log_length;
    bool has_new_checkpoint =
        unit->checkpointed_base > log->checkpointed_base && unit->truncations == log->truncations;
    /* Compaction waits for the write-back of closed segments, and so does the space of unlinked
     * ones. */
    if (has_new_checkpoint || unit->unlinks.count > 0) {
        log_wal_hurry(log->stream->wal, log->wal_generation, LOG_WAL_SOON_NS);
    }
    if (has_new_checkpoint) {
        log->checkpointed_base = unit->checkpointed_base;
        log_cache_loaded(log, log_active(log)); /* a busy log is never idle */
    }
    consider_checkpoint(log, unit);
    for (size_t i = 0; i < unit->unlinks.count; i++) {
        uint64_t base_offset = unit->unlinks.bases[i];
        if (base_offset >= unit->first_offset || !log_spares_adopt(log, base_offset)) {
            log_work_remove_files(log, base_offset, log_find_segment(log, base_offset) == NULL);
        }
    }
    log_note_saved(log);
    log_check_invariants(log);
}
