/* SPDX-License-Identifier: Apache-2.0
 *
 * log.c -- opens and closes a log, appends and truncates: everything that changes positions in
 * memory.
 */
#include "base/array.h"
#include "base/assert.h"
#include "base/memory.h"
#include "base/time_units.h"
#include "log/cache.h"
#include "log/controls.h"
#include "log/load.h"
#include "log/state.h"
#include "log/stream.h"
#include "log/works.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static void fill_found(struct log *log, struct log_found *found)
{
    const struct log_history *history = &log->history;
    log->found_starts =
        memory_allocate((history->control_count + 1) * sizeof(log->found_starts[0]));
    *found = (struct log_found){
        .term = log->term,
        .vote = log->vote,
        .first_index = history->first_index,
        .last_index = log->last_index,
        .prefix_term = history->prefix_term,
        .start_offset = history->first_offset,
        .end_offset = log->next_offset,
        .term_starts = log->found_starts,
        .term_start_count = log_history_term_starts(history, log->last_index, log->found_starts),
    };
    found->membership_count = log_history_memberships(history, found->memberships);
    ensure(found->first_index <= found->last_index + 1 && found->start_offset <= found->end_offset);
}

static uint64_t number_of(const char *directory)
{
    const char *slash = strrchr(directory, '/');
    const char *name = slash != NULL ? slash + 1 : directory;
    bool is_number = name[0] != '0' && name[strspn(name, "0123456789")] == '\0';
    return is_number ? strtoull(name, NULL, 10) : 0;
}

int log_open(struct log **log, struct log_stream *stream, const char *directory,
             const struct log_options *options, struct log_found *found, char *error,
             size_t error_size)
{
    require(options->segment_bytes > 0 && error_size > 0);
    require(options->segment_bytes <= UINT32_MAX);
    error[0] = '\0';
    *log = NULL;
    struct log *opened = memory_allocate_zeroed(sizeof(*opened));
    opened->stream = stream;
    opened->directory = memory_duplicate_string(directory);
    opened->number = number_of(directory);
    opened->options = *options;
    log_history_init(&opened->history);
    list_node_init(&opened->cached_node);
    list_node_init(&opened->backlog.node);
    bool tail_was_cut = false;
    int result = log_recover(opened, &tail_was_cut, error, error_size);
    if (result != 0) {
        log_free(opened);
        return result;
    }
    log_segment_find_first_timestamp(log_active(opened));
    fill_found(opened, found);
    found->tail_was_cut = tail_was_cut;
    log_check_invariants(opened);
    *log = opened;
    return 0;
}

void log_free(struct log *log)
{
    require(!list_is_linked(&log->cached_node));
    log_tail_clear(&log->tail);
    for (size_t i = 0; i < log->segment_count; i++) {
        log_segment_release(log->segments[i]);
    }
    for (size_t i = 0; i < log->cut_count; i++) {
        log_segment_release(log->cuts[i].segment);
    }
    memory_free(log->segments);
    memory_free(log->cuts);
    memory_free(log->spares);
    memory_free(log->unlinks.bases);
    memory_free(log->found_starts);
    control_log_free(&log->control_log);
    log_history_free(&log->history);
    memory_free(log->directory);
    memory_free(log);
}

void log_check_invariants(const struct log *log)
{
    const struct log_history *history = &log->history;
    const struct log_segment *active = log_active(log);
    size_t control_count = history->control_count;
    size_t tail_count = log->tail.count;
    ensure(history->first_index <= log->last_index + 1 && log->commit_index <= log->last_index);
    ensure(history->first_offset < history->first_index);
    ensure(history->first_offset <= log->next_offset && log->next_offset <= log->last_index + 1);
    ensure(control_count == 0 || history->controls[control_count - 1].index <= log->last_index);
    ensure(log->candidate_index <= log->last_index && log->checkpoint.offset <= log->next_offset);
    ensure(log->control_log.durable_length <= log->control_log.end_position);
    ensure(active->end_offset == log->next_offset);
    ensure(active->submitted_bytes <= active->size_bytes);
    ensure(log->saved_sequence <= log->submitted_sequence);
    ensure(log->submitted_sequence <= log->sequence);
    ensure(tail_count == 0 ||
           log_tail_at(&log->tail, tail_count - 1)->end_offset == log->next_offset);
}

bool log_is_idle(const struct log *log)
{
    return log->submissions == 0 && log->works == 0;
}

/* The reference counts of segments are not atomic, so no other holder may stay on the shard. */
static bool holds_segments_alone(const struct log *log)
{
    for (size_t i = 0; i < log->segment_count; i++) {
        uint32_t own = 1;
        for (size_t k = 0; k < log->cut_count; k++) {
            own += log->cuts[k].segment == log->segments[i];
        }
        if (log->segments[i]->references != own) {
            return false;
        }
    }
    return true;
}

void log_detach(struct log *log)
{
    require(log_is_idle(log) && holds_segments_alone(log));
    log_spares_detach(log);
    log_cache_forget(log);
}

/* Writes the active segment's index, and a checkpoint at its end, so that the next open scans
 * nothing.  Neither is synced.  A copy that a power cut damages fails its checksum, and that open
 * takes longer. */
static void leave_clean(struct log *log)
{
    require(!log_is_dirty(log));
    struct log_segment *active = log_active(log);
    const struct log_checkpoint *last = &log->checkpoint;
    bool is_known = last->sequence > 0 && last->segment_base == active->base_offset &&
                    last->position == active->size_bytes;
    if (is_known || active->size_bytes == 0) {
        return;
    }
    struct log_checkpoint checkpoint = {
        .segment_base = active->base_offset,
        .position = active->size_bytes,
        .offset = log->next_offset,
        .max_timestamp = active->max_timestamp,
        .max_timestamp_offset = active->max_timestamp_offset,
    };
    uint64_t position;
    struct buf *slot = control_log_take_checkpoint(&log->control_log, &checkpoint, &position);
    int result = io_file_write(log->control_log.file, position, slot->data, slot->length_bytes);
    buf_release(slot);
    /* The index of a short segment needs no file (load.c). */
    bool is_long = active->size_bytes > log->options.index_interval_bytes;
    if (result == 0 && active->index.covered_from == 0 && is_long) {
        (void)log_write_index(log->directory, active);
    }
}

void log_close(struct log *log)
{
    require(log->submissions == 0 && log->works == 0);
    require(!list_is_linked(&log->cached_node));
    log_spares_remove(log);
    log->must_seal = !log->failed && log_segment_is_recycled(log_active(log));
    if (!log->failed && log_submit_blocking(log) == 0) {
        leave_clean(log);
    }
    log_free(log);
}

void log_abandon(struct log *log)
{
    require(log->submissions == 0 && log->works == 0);
    require(!list_is_linked(&log->cached_node));
    log_free(log);
}

void log_set_options(struct log *log, const struct log_options *options)
{
    require(options->segment_bytes <= UINT32_MAX);
    require(options->segment_bytes > 0);
    log->options = *options;
}

bool log_control_after(const struct log *log, uint64_t index, struct log_entry *entry)
{
    const struct log_control *control = log_history_at_or_after(&log->history, index + 1);
    if (control != NULL) {
        *entry = (struct log_entry){.first_index = control->index,
                                    .last_index = control->index,
                                    .term = control->term,
                                    .kind = control->kind,
                                    .payload = {NULL, control->payload, control->payload_length}};
    }
    return control != NULL;
}

void log_segments_push(struct log *log, struct log_segment *segment)
{
    require(log->segment_count == 0 || segment->base_offset > log_active(log)->base_offset);
    require(log->segment_count == 0 || segment->base_offset == log_active(log)->end_offset);
    array_reserve(log->segments, log->segment_capacity, log->segment_count + 1);
    log->segments[log->segment_count++] = segment;
}

void log_unlink_later(struct log *log, uint64_t base_offset)
{
    struct log_unlinks *unlinks = &log->unlinks;
    unlinks->bases = memory_reallocate(unlinks->bases, (unlinks->count + 1) * sizeof(uint64_t));
    unlinks->bases[unlinks->count++] = base_offset;
}

struct log_segment *log_segment_of_offset(const struct log *log, uint64_t offset)
{
    size_t low = 0;
    size_t high = log->segment_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (log->segments[middle]->base_offset <= offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    require(low > 0);
    return log->segments[low - 1];
}

uint64_t log_segment_saved_bytes(const struct log *log, const struct log_segment *segment)
{
    size_t place = log_tail_first_after(&log->tail, log->saved_sequence);
    if (place == log->tail.count) {
        return segment->size_bytes;
    }
    const struct log_tail_entry *unsaved = log_tail_at(&log->tail, place);
    ensure(unsaved->position <= unsaved->segment->size_bytes);
    if (unsaved->segment == segment) {
        return unsaved->position;
    }
    return unsaved->segment->base_offset > segment->base_offset ? segment->size_bytes : 0;
}

uint64_t log_saved_offset(const struct log *log)
{
    size_t place = log_tail_first_after(&log->tail, log->saved_sequence);
    return place == log->tail.count ? log->next_offset
                                    : log_tail_at(&log->tail, place)->first_offset;
}

bool log_batch_head(struct wire_batch *head, const struct buf_slice *payload)
{
    return wire_batch_read(head, payload->data, payload->length_bytes) &&
           log_scan_is_plausible(head, payload->length_bytes) &&
           head->total_bytes == payload->length_bytes;
}

struct log_entry log_entry_of_tail(const struct log *log, const struct log_tail_entry *entry)
{
    uint64_t first_index = log_history_index_of_offset(&log->history, entry->first_offset);
    return (struct log_entry){
        .first_index = first_index,
        .last_index = first_index + (entry->end_offset - entry->first_offset) - 1,
        .term = entry->term,
        .kind = LOG_ENTRY_BATCH,
        .payload = entry->payload,
    };
}

/* ---- Appending ---- */

/* Returns true when a segment from before the opening has reached segment_ms.  Only timestamps can
 * tell, as in Kafka.  A segment of unknown age is closed, or else restarts could keep it open. */
static bool is_old_by_timestamps(const struct log *log, const struct log_segment *active,
                                 const struct wire_batch *head)
{
    int64_t first_ms = active->first_timestamp;
    int64_t last_ms =
        head->max_timestamp >= 0 ? head->max_timestamp : io_wall_ms(log->stream->loop);
    return first_ms < 0 ||
           (last_ms > first_ms && (uint64_t)(last_ms - first_ms) >= log->options.segment_ms);
}

static bool must_roll(const struct log *log, const struct log_segment *active,
                      const struct wire_batch *head, uint64_t now_ns)
{
    if (active->size_bytes == 0) {
        return false;
    }
    bool is_old = active->created_ns > 0 &&
                  (now_ns - active->created_ns) / NS_PER_MS >= log->options.segment_ms;
    is_old = is_old || (!active->is_new && is_old_by_timestamps(log, active, head));
    uint64_t size_bytes = active->size_bytes + head->total_bytes;
    return is_old || size_bytes > log->options.segment_bytes || size_bytes > UINT32_MAX ||
           log_scan_end_offset(head) - active->base_offset > UINT32_MAX;
}

static struct log_segment *segment_for(struct log *log, const struct wire_batch *head)
{
    struct log_segment *active = log_active(log);
    uint64_t now_ns = io_now_ns(log->stream->loop);
    if (must_roll(log, active, head, now_ns)) {
        active->index_is_unsaved = true;
        active = log_segment_new(log->next_offset, log->options.index_interval_bytes);
        log_segments_push(log, active);
    }
    active->is_new = active->is_new || active->size_bytes == 0;
    if (active->created_ns == 0 || active->size_bytes == 0) {
        active->created_ns = now_ns;
    }
    active->appended_ns = now_ns;
    return active;
}

static void forget_found(struct log *log)
{
    memory_free(log->found_starts);
    log->found_starts = NULL;
}

void log_append_batch(struct log *log, const struct log_entry *entry)
{
    struct wire_batch head;
    require(entry->kind == LOG_ENTRY_BATCH && log_batch_head(&head, &entry->payload));
    require((uint64_t)head.base_offset == log->next_offset);
    require(entry->first_index == log->last_index + 1);
    require(entry->last_index == entry->first_index + (uint64_t)head.last_offset_delta);
    require((uint64_t)(uint32_t)head.leader_epoch == entry->term);
    require(entry->term == log_history_last_term(&log->history));
    forget_found(log);
    struct log_segment *segment = segment_for(log, &head);
    struct log_tail_entry tail_entry = {
        .first_offset = log->next_offset,
        .end_offset = log_scan_end_offset(&head),
        .term = entry->term,
        .sequence = ++log->sequence,
        .max_timestamp = head.record_count > 0 ? head.max_timestamp : INT64_MIN,
        .segment = segment,
        .position = segment->size_bytes,
        .payload = entry->payload,
    };
    log_checked_append(&segment->checked, segment->size_bytes, io_now_ns(log->stream->loop));
    log_segment_note(segment, &head);
    log_cache_push(log, &tail_entry);
    log->backlog.appended_bytes += head.total_bytes;
    log->next_offset = tail_entry.end_offset;
    log->last_index = entry->last_index;
    log_check_invariants(log);
}

void log_append_control(struct log *log, const struct log_entry *entry)
{
    require(entry->kind != LOG_ENTRY_BATCH && entry->first_index == log->last_index + 1);
    require(entry->last_index == entry->first_index);
    require((entry->kind == LOG_ENTRY_TERM_START) == (entry->payload.length_bytes == 0));
    require(entry->payload.length_bytes <= LOG_MEMBERSHIP_BYTES_MAX);
    forget_found(log);
    struct log_control control = {
        .index = entry->first_index,
        .term = entry->term,
        .offset = log->next_offset,
        .kind = entry->kind,
        .payload_length = (uint32_t)entry->payload.length_bytes,
        .payload = (uint8_t *)(uintptr_t)entry->payload.data, /* read only: it is copied */
    };
    bool added = log_history_add(&log->history, &control);
    require(added);
    control_log_append_control(&log->control_log, &control);
    log->last_index = entry->first_index;
    log_check_invariants(log);
}

/* ---- Truncating ---- */

/* Cuts a segment to size_bytes: at once in memory, and with the next submit on disk, unless the
 * disk never got that far. */
static void cut_segment(struct log *log, struct log_segment *segment, uint64_t size_bytes,
                        uint64_t end_offset)
{
    require(size_bytes <= segment->size_bytes && end_offset <= segment->end_offset);
    if (segment->submitted_bytes > size_bytes) {
        log->cuts = memory_reallocate(log->cuts, (log->cut_count + 1) * sizeof(log->cuts[0]));
        log->cuts[log->cut_count++] = (struct log_cut){log_segment_reference(segment), size_bytes};
        segment->submitted_bytes = size_bytes;
    }
    if (segment->exists) {
        /* The segment's file when it is empty now, else only its index file. */
        log_unlink_later(log, segment->base_offset);
    }
    segment->size_bytes = size_bytes;
    segment->end_offset = end_offset;
    segment->read_position = 0;
    log_index_truncate(&segment->index, size_bytes);
    log_checked_forget(&segment->checked);
}

/* Finds the position at which a truncation cuts the segment that holds offset.  The position is
 * nearly always in the tail.  After a restart the function may have to wait for the disk.
 *
 * A cut on disk begins where the previous batch ends: the batch at offset itself may be damaged,
 * and the reason for the truncation. */
static int find_cut(struct log *log, struct log_segment *segment, uint64_t offset,
                    uint64_t *position, uint64_t *base_offset)
{
    require(offset >= segment->base_offset && offset < segment->end_offset);
    size_t place;
    if (log_tail_find(&log->tail, offset, &place)) {
        *position = log_tail_at(&log->tail, place)->position;
        *base_offset = log_tail_at(&log->tail, place)->first_offset;
        return 0;
    }
    if (offset == segment->base_offset) {
        *position = 0;
        *base_offset = offset;
        return 0;
    }
    struct log_scan scan;
    struct wire_batch head;
    uint64_t end = log_segment_saved_bytes(log, segment);
    int result = log_segment_locate(segment, offset - 1, end, false, &scan, &head);
    while (result == -ENOENT) {
        result = log_segment_load_blocking(log, segment);
        if (result == 0) {
            result = log_segment_locate(segment, offset - 1, end, false, &scan, &head);
        }
    }
    if (result == 0 && log_scan_end_offset(&head) > offset &&
        (uint64_t)head.base_offset != offset) {
        return -EBADMSG; /* Raft cuts between two entries, so the head of this batch is damaged. */
    }
    if (result == 0) {
        bool is_kept = log_scan_end_offset(&head) <= offset;
        *position = is_kept ? scan.position + head.total_bytes : scan.position;
        *base_offset = offset;
    }
    return result;
}

static void raise_max_timestamp(struct log_segment *segment, int64_t timestamp_ms, uint64_t offset)
{
    if (timestamp_ms > segment->max_timestamp) {
        segment->max_timestamp = timestamp_ms;
        segment->max_timestamp_offset = offset;
    }
}

/* Raises the segment's largest timestamp by the batches [position, end) of its file. */
static int scan_timestamps(struct log_segment *segment, uint64_t position, uint64_t end)
{
    require(segment->file != NULL && position < end);
    struct log_scan scan;
    struct wire_batch head;
    log_scan_init(&scan, segment->file, position, end, false);
    int result = log_scan_head(&scan, &head);
    while (result == 0) {
        if (head.record_count > 0) {
            raise_max_timestamp(segment, head.max_timestamp, (uint64_t)head.base_offset);
        }
        log_scan_skip(&scan, &head);
        result = log_scan_head(&scan, &head);
    }
    return result == -ENODATA ? 0 : result;
}

/* Finds the largest timestamp that is left in a cut segment.  The last index entry covers the
 * beginning; the saved batches after it are in the file, and the others in the tail. */
static int repair_max_timestamp(struct log *log, struct log_segment *segment)
{
    if (segment->size_bytes > 0 && segment->max_timestamp_offset < segment->end_offset) {
        return 0; /* the batch with the largest timestamp was not cut */
    }
    segment->max_timestamp = INT64_MIN;
    segment->max_timestamp_offset = segment->base_offset;
    if (segment->size_bytes == 0) {
        return 0;
    }
    uint64_t position = 0;
    const struct log_index_entry *last =
        log_index_floor_position(&segment->index, segment->size_bytes - 1);
    if (last != NULL) {
        position = last->position;
        segment->max_timestamp = last->max_timestamp_before;
        segment->max_timestamp_offset = last->max_timestamp_offset_before;
    }
    uint64_t saved = log_segment_saved_bytes(log, segment);
    int result = 0;
    if (segment->file != NULL && position < saved) {
        result = scan_timestamps(segment, position, saved);
    }
    size_t place = log_tail_first_after(&log->tail, log->saved_sequence);
    for (; place < log->tail.count; place++) {
        const struct log_tail_entry *entry = log_tail_at(&log->tail, place);
        if (entry->segment == segment) {
            raise_max_timestamp(segment, entry->max_timestamp, entry->first_offset);
        }
    }
    return result;
}

static void truncate_data(struct log *log, uint64_t offset)
{
    require(offset < log->next_offset);
    struct log_segment *segment = log_segment_of_offset(log, offset);
    uint64_t position = 0;
    uint64_t base_offset = offset;
    int result = find_cut(log, segment, offset, &position, &base_offset);
    if (result != 0) {
        /* The failed stream writes nothing from here on, so the cut only matters in memory, where
         * it may lie too early. */
        log_stream_fail(log->stream, result);
        const struct log_index_entry *floor = log_index_floor(&segment->index, offset);
        position = floor != NULL ? floor->position : 0;
        base_offset = offset;
    }
    while (log->tail.count > 0 &&
           log_tail_at(&log->tail, log->tail.count - 1)->end_offset > offset) {
        log_cache_drop_last(log);
    }
    while (log_active(log) != segment) {
        struct log_segment *gone = log_active(log);
        cut_segment(log, gone, 0, gone->base_offset);
        log->segment_count--;
        log_segment_release(gone);
    }
    cut_segment(log, segment, position, base_offset);
    segment->index_is_unsaved = false;
    log->next_offset = base_offset;
    int repaired = result == 0 ? repair_max_timestamp(log, segment) : 0;
    if (repaired != 0) {
        log_stream_fail(log->stream, repaired);
    }
}

int log_check_truncation(struct log *log, uint64_t from_index)
{
    if (from_index > log->last_index) {
        return 0;
    }
    uint64_t offset = log_history_offset_after(&log->history, from_index - 1);
    uint64_t position = 0;
    uint64_t base_offset = 0;
    return offset < log->next_offset
               ? find_cut(log, log_segment_of_offset(log, offset), offset, &position, &base_offset)
               : 0;
}

void log_truncate(struct log *log, uint64_t from_index)
{
    require(from_index > log->commit_index && from_index >= log->history.first_index);
    if (from_index > log->last_index) {
        return;
    }
    forget_found(log);
    uint64_t offset = log_history_offset_after(&log->history, from_index - 1);
    if (offset < log->next_offset) {
        truncate_data(log, offset);
    }
    log_history_truncate(&log->history, from_index);
    log->last_index =
        log->next_offset + log_history_controls_before_offset(&log->history, log->next_offset);
    ensure(log->last_index < from_index);
    log->truncations++;
    if (log->candidate_index >= from_index) {
        log->candidate_index = 0;
    }
    if (log->checkpoint.offset > log->next_offset) {
        log->checkpoint = (struct log_checkpoint){0};
        log->checkpointed_base = 0;
    }
    control_log_append(&log->control_log, &(struct log_record){.type = LOG_RECORD_TRUNCATE,
                                                               .index = log->last_index + 1,
                                                               .offset = log->next_offset});
    log_check_invariants(log);
}
