/* SPDX-License-Identifier: Apache-2.0
 *
 * retention.c -- moves the log's start up: by age, by size, on request, or by a reset after a
 * leader's snapshot.
 *
 * The control log records the move first, and the files are unlinked when that record is durable.
 * Readers of a dropped segment hold a reference on its file.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "log/cache.h"
#include "log/stream.h"
#include "log/works.h"

#include <errno.h>

static bool is_unwanted(const struct log *log, const struct log_segment *segment,
                        const struct log_retention *retention, int64_t now_ms, uint64_t size_bytes)
{
    require(size_bytes >= segment->size_bytes);
    if (segment->end_offset <= log->history.start_offset) {
        return true;
    }
    if (log->next_offset - segment->end_offset < retention->kept_offsets) {
        return false;
    }
    uint64_t now_ns = io_now_ns(log->stream->loop) + log->stream->age_lead_ns;
    bool is_old = retention->retention_ms >= 0 &&
                  log_segment_age_ms(segment, now_ms, now_ns) > retention->retention_ms;
    is_old = is_old || (retention->caps_timestamps && retention->retention_ms >= 0 &&
                        log_segment_idle_ms(segment, now_ms, now_ns) > retention->retention_ms);
    bool is_much = retention->retention_bytes >= 0 &&
                   size_bytes - segment->size_bytes >= (uint64_t)retention->retention_bytes;
    return is_old || is_much;
}

/* Returns true when the segment is committed and durable up to its end. */
static bool is_settled(const struct log *log, const struct log_segment *segment)
{
    return segment->size_bytes > 0 &&
           log_segment_saved_bytes(log, segment) == segment->size_bytes &&
           log_history_index_of_offset(&log->history, segment->end_offset - 1) <= log->commit_index;
}

static bool is_in_snapshot(const struct log *log, const struct log_segment *segment)
{
    require(segment->size_bytes > 0);
    return log_history_index_of_offset(&log->history, segment->end_offset - 1) <=
           log->snapshot_index;
}

/* Returns true when the segment at place may go after all before it.  size_bytes counts this
 * segment and the later ones. */
static bool is_due(const struct log *log, size_t place, const struct log_retention *retention,
                   int64_t now_ms, uint64_t size_bytes)
{
    require(place < log->segment_count);
    const struct log_segment *segment = log->segments[place];
    /* The active segment goes only for its age or the start offset, never for its size; a new one
     * then begins. */
    struct log_retention by_age = *retention;
    by_age.retention_bytes = -1;
    bool is_active = place + 1 == log->segment_count;
    return is_settled(log, segment) &&
           is_unwanted(log, segment, is_active ? &by_age : retention, now_ms, size_bytes);
}

/* Returns how many segments at the beginning are to be dropped. */
static size_t count_unwanted(const struct log *log, const struct log_retention *retention,
                             int64_t now_ms)
{
    uint64_t size_bytes = log_size_bytes(log);
    size_t count = 0;
    while (count < log->segment_count && is_due(log, count, retention, now_ms, size_bytes) &&
           is_in_snapshot(log, log->segments[count])) {
        ensure(size_bytes >= log->segments[count]->size_bytes);
        size_bytes -= log->segments[count]->size_bytes;
        count++;
    }
    return count;
}

uint64_t log_retention_end(const struct log *log, const struct log_retention *retention,
                           int64_t now_ms)
{
    uint64_t size_bytes = log_size_bytes(log);
    uint64_t end_offset = 0;
    for (size_t i = 0; i < log->segment_count && is_due(log, i, retention, now_ms, size_bytes);
         i++) {
        size_bytes -= log->segments[i]->size_bytes;
        end_offset = log->segments[i]->end_offset;
    }
    return end_offset;
}

bool log_awaits_snapshot(const struct log *log, const struct log_retention *retention,
                         int64_t now_ms)
{
    require(log->segment_count > 0);
    return is_due(log, 0, retention, now_ms, log_size_bytes(log)) &&
           !is_in_snapshot(log, log->segments[0]);
}

bool log_has_unwanted(const struct log *log, const struct log_retention *retention, int64_t now_ms)
{
    require(log->segment_count > 0);
    const struct log_segment *first = log->segments[0];
    struct log_retention rules = *retention;
    rules.retention_bytes = log->segment_count > 1 ? rules.retention_bytes : -1;
    return first->size_bytes > 0 && is_unwanted(log, first, &rules, now_ms, log_size_bytes(log));
}

bool log_apply_retention(struct log *log, const struct log_retention *retention, int64_t now_ms)
{
    size_t count = log->is_swapping ? 0 : count_unwanted(log, retention, now_ms);
    if (count == 0) {
        return false;
    }
    memory_free(log->found_starts);
    log->found_starts = NULL;
    uint64_t first_offset = log->segments[count - 1]->end_offset;
    ensure(first_offset > log->history.first_offset);
    log_spares_choose(log, count);
    if (count == log->segment_count) {
        log_segments_push(log, log_segment_new(first_offset, log->options.index_interval_bytes));
    }
    ensure(log->segments[count]->base_offset == first_offset);
    log_cache_drop_below(log, first_offset);
    for (size_t i = 0; i < count; i++) {
        log_unlink_later(log, log->segments[i]->base_offset);
        log_segment_release(log->segments[i]);
    }
    for (size_t i = count; i < log->segment_count; i++) {
        log->segments[i - count] = log->segments[i];
    }
    log->segment_count -= count;
    uint64_t first_index = log_history_index_of_offset(&log->history, first_offset);
    /* Control entries right before the new start stay while the commit index or the snapshot is
     * below them. */
    uint64_t needed =
        log->commit_index < log->snapshot_index ? log->commit_index : log->snapshot_index;
    first_index = first_index < needed + 1 ? first_index : needed + 1;
    log_history_trim(&log->history, first_index, first_offset);
    control_log_append_start(&log->control_log, &log->history);
    log_check_invariants(log);
    return true;
}

void log_set_start_offset(struct log *log, uint64_t offset)
{
    require(offset <= log_offset_after(log, log->commit_index));
    if (offset <= log->history.start_offset) {
        return;
    }
    log->history.start_offset = offset;
    control_log_append_start(&log->control_log, &log->history);
    ensure(log->history.start_offset >= log->history.first_offset);
}

/* ---- Reset ---- */

/* Also removes segments that retention dropped and no flush has unlinked yet. */
static int remove_all_segments(struct log *log)
{
    int result = 0;
    while (log->unlinks.count > 0 && result == 0) {
        log->unlinks.count--;
        result = log_remove_files(log->directory, log->unlinks.bases[log->unlinks.count], true);
    }
    while (log->segment_count > 0 && result == 0) {
        struct log_segment *segment = log_active(log);
        result = log_remove_files(log->directory, segment->base_offset, true);
        log->segment_count--;
        log_segment_release(segment);
    }
    ensure(result != 0 || (log->segment_count == 0 && log->unlinks.count == 0));
    return result;
}

static void forget_everything(struct log *log)
{
    log_tail_clear(&log->tail);
    for (size_t i = 0; i < log->cut_count; i++) {
        log_segment_release(log->cuts[i].segment);
    }
    log->cut_count = 0;
    log_spares_remove(log);
    memory_free(log->found_starts);
    log->found_starts = NULL;
    memory_free(log->control_log.pending);
    log->control_log.pending = NULL;
    log->control_log.pending_length = 0;
    log->control_log.pending_capacity = 0;
    log->control_log.pending_goes_first = false;
    log->submitted_sequence = log->sequence;
    log->durable_sequence = log->sequence;
    log->saved_sequence = log->sequence;
    log->truncations++;
    log->checkpoint = (struct log_checkpoint){0};
    log->checkpointed_base = 0;
    log->compacted.count = 0;
    log->candidate_index = 0;
    ensure(log->tail.count == 0 && !log_is_dirty(log));
}

int log_reset(struct log *log, uint64_t index, uint64_t term, uint64_t start_offset,
              const struct log_entry *membership)
{
    require(start_offset <= index);
    require(log->submissions == 0 && log->works == 0);
    require(!list_is_linked(&log->cached_node));
    forget_everything(log);
    log_history_reset(&log->history, index, term, start_offset);
    if (membership != NULL) {
        struct log_control control = {
            .index = membership->first_index,
            .term = membership->term,
            .offset = start_offset,
            .kind = LOG_ENTRY_MEMBERSHIP,
            .payload_length = (uint32_t)membership->payload.length_bytes,
            .payload = (uint8_t *)(uintptr_t)membership->payload.data, /* read only: it is copied */
        };
        require(control.index <= index && control.payload_length <= LOG_MEMBERSHIP_BYTES_MAX);
        log_history_set_prefix_membership(&log->history, &control);
    }
    log->next_offset = start_offset;
    log->last_index = index;
    log->commit_index = index;
    /* The control log first records that the files no longer count; then they are removed. */
    int result = log_replace_control_log(log, true);
    if (result == 0) {
        result = remove_all_segments(log);
    }
    if (result == 0) {
        result = log_create_files(log);
    }
    ensure(result != 0 || log->segment_count == 1);
    log->failed = log->failed || result != 0;
    if (result == 0) {
        log_check_invariants(log);
    }
    return result;
}
