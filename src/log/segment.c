/* SPDX-License-Identifier: Apache-2.0
 *
 * segment.c -- the summary of a segment, its file names, and the search for an offset in it.
 */
#include "log/segment.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/time_units.h"
#include "base/trace.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* The default of message.timestamp.after.max.ms. */
#define TIMESTAMP_AHEAD_MS_MAX 3600000

struct log_segment *log_segment_new(uint64_t base_offset, uint64_t index_interval_bytes)
{
    struct log_segment *segment = memory_allocate_zeroed(sizeof(*segment));
    segment->references = 1;
    segment->base_offset = base_offset;
    segment->end_offset = base_offset;
    segment->max_timestamp = INT64_MIN;
    segment->max_timestamp_offset = base_offset;
    segment->is_all_dated = true;
    segment->first_timestamp = -1;
    list_init(&segment->waiters);
    log_index_init(&segment->index, index_interval_bytes, 0);
    return segment;
}

struct log_segment *log_segment_reference(struct log_segment *segment)
{
    require(segment->references > 0);
    segment->references++;
    return segment;
}

void log_segment_release(struct log_segment *segment)
{
    require(segment->references > 0);
    if (--segment->references > 0) {
        return;
    }
    ensure(list_is_empty(&segment->waiters));
    ensure(!segment->is_loading); /* a load holds a reference */
    io_file_release(segment->file);
    log_index_free(&segment->index);
    log_checked_forget(&segment->checked);
    memory_free(segment);
}

char *log_path(const char *directory, const char *name)
{
    size_t directory_length = strlen(directory);
    size_t name_size = strlen(name) + 1;
    char *path = memory_allocate(directory_length + 1 + name_size);
    memcpy(path, directory, directory_length);
    path[directory_length] = '/';
    memcpy(path + directory_length + 1, name, name_size);
    return path;
}

char *log_segment_path(const char *directory, uint64_t base_offset, const char *suffix)
{
    char name[64];
    snprintf(name, sizeof(name), "%020" PRIu64 "%s", base_offset, suffix);
    return log_path(directory, name);
}

void log_segment_log_failure(struct log_segment *segment, const char *directory, uint64_t position,
                             const char *problem)
{
    if (!segment->has_logged_failure) {
        segment->has_logged_failure = true;
        trace_error("%s/%020" PRIu64 LOG_SEGMENT_SUFFIX ": position %" PRIu64 ": %s", directory,
                    segment->base_offset, position, problem);
    }
}

void log_segment_note(struct log_segment *segment, const struct wire_batch *head)
{
    uint64_t base_offset = (uint64_t)head->base_offset;
    require(base_offset == segment->end_offset && head->total_bytes > 0);
    struct log_index_entry entry = {
        .offset = base_offset,
        .position = segment->size_bytes,
        .max_timestamp_before = segment->max_timestamp,
        .max_timestamp_offset_before = segment->max_timestamp_offset,
    };
    log_index_add(&segment->index, &entry);
    /* An empty batch may carry the timestamp of records that compaction removed. */
    if (head->record_count > 0 && head->max_timestamp > segment->max_timestamp) {
        segment->max_timestamp = head->max_timestamp;
        segment->max_timestamp_offset = base_offset;
    }
    segment->is_all_dated =
        segment->is_all_dated && (head->record_count == 0 || head->max_timestamp >= 0);
    segment->has_empty_batches = segment->has_empty_batches || head->record_count == 0;
    segment->size_bytes += head->total_bytes;
    segment->end_offset = log_scan_end_offset(head);
    ensure(segment->end_offset > base_offset);
}

void log_segment_find_first_timestamp(struct log_segment *segment)
{
    if (segment->size_bytes == 0) {
        return;
    }
    struct log_scan scan;
    struct wire_batch head;
    log_scan_init(&scan, segment->file, 0, segment->size_bytes, false);
    /* Readers and the scrubber report a damaged head. */
    if (log_scan_head(&scan, &head) == 0 &&
        head.max_timestamp <= segment->modified_ms + TIMESTAMP_AHEAD_MS_MAX) {
        segment->first_timestamp = head.max_timestamp;
    }
}

int64_t log_segment_age_ms(const struct log_segment *segment, int64_t wall_ms, uint64_t now_ns)
{
    if (segment->max_timestamp == INT64_MIN) {
        return INT64_MAX;
    }
    int64_t idle_ms = log_segment_idle_ms(segment, wall_ms, now_ns);
    if (segment->max_timestamp < 0) {
        return idle_ms;
    }
    int64_t dated_ms = wall_ms - segment->max_timestamp;
    return segment->is_all_dated || dated_ms < idle_ms ? dated_ms : idle_ms;
}

int64_t log_segment_idle_ms(const struct log_segment *segment, int64_t wall_ms, uint64_t now_ns)
{
    /* The monotonic clock measures appends since the log was opened, because the wall clock may
     * have jumped. */
    return segment->appended_ns > 0 ? (int64_t)((now_ns - segment->appended_ns) / NS_PER_MS)
                                    : wall_ms - segment->modified_ms;
}

struct log_summary log_segment_summary(const struct log_segment *segment)
{
    return (struct log_summary){
        .base_offset = segment->base_offset,
        .end_offset = segment->end_offset,
        .size_bytes = segment->size_bytes,
        .max_timestamp = segment->max_timestamp,
        .max_timestamp_offset = segment->max_timestamp_offset,
        .is_all_dated = segment->is_all_dated,
    };
}

int log_segment_locate(struct log_segment *segment, uint64_t offset, uint64_t end, bool cached_only,
                       struct log_scan *scan, struct wire_batch *head)
{
    require(offset >= segment->base_offset && end <= segment->size_bytes);
    const struct log_index_entry *floor = log_index_floor(&segment->index, offset);
    if (segment->file == NULL || floor == NULL) {
        return -ENOENT;
    }
    log_scan_init(scan, segment->file, floor->position < end ? floor->position : end, end,
                  cached_only);
    int result = log_scan_head(scan, head);
    bool is_promised = result == 0 && (uint64_t)head->base_offset == floor->offset;
    if ((result == 0 && !is_promised) || result == -EBADMSG) {
        if (segment->ignores_index_file) {
            return -EBADMSG;
        }
        segment->ignores_index_file = true;
        log_index_free(&segment->index);
        log_index_init(&segment->index, segment->index.interval_bytes, segment->size_bytes);
        return -ENOENT;
    }
    while (result == 0 && log_scan_end_offset(head) <= offset) {
        log_scan_skip(scan, head);
        result = log_scan_head(scan, head);
    }
    return result;
}
