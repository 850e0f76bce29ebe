/* SPDX-License-Identifier: Apache-2.0
 *
 * segment.h -- one segment of a log: a file of whole batches, its summary, and the search for an
 * offset in it.
 *
 * The log's table, flushes that write a segment and works that read it hold references.  A segment
 * may therefore outlive its place in the table after a truncation or retention.
 *
 * Locality: the shard of the log.  Works on other threads get the file and numbers, never the
 * segment.
 */
#ifndef LOG_SEGMENT_H
#define LOG_SEGMENT_H

#include "base/list.h"
#include "io/file.h"
#include "log/checked.h"
#include "log/index.h"
#include "log/scan.h"
#include "log/wal/wal_mark.h"

#include <stdbool.h>
#include <stdint.h>

/* A file with old bytes behind its batches (recycling/recycled_file.h).  Zeroed: an ordinary one.
 */
struct log_recycled {
    uint32_t footer_position;
    uint32_t mark_position; /* end of the batches that flushes have captured */
    uint32_t flushes;
    uint32_t barriers; /* further syncs within these flushes */
    bool is_torn;      /* the opening has found no end mark behind the batches */
};

struct log_segment {
    uint32_t references;
    uint64_t base_offset;
    uint64_t end_offset;
    uint64_t size_bytes;      /* length of all appended batches */
    uint64_t submitted_bytes; /* length that the stream has taken.  Invariant: <= size_bytes */
    int64_t max_timestamp;    /* INT64_MIN: no record */
    uint64_t max_timestamp_offset;
    bool is_all_dated; /* false: a batch has no timestamp, or that is unknown */
    /* Timestamp of the first batch, if this was the active segment when the log was opened and the
     * timestamp is credible; else negative. */
    int64_t first_timestamp;
    bool is_new;          /* the first batch was appended since the log was opened */
    uint64_t created_ns;  /* time of the first append since the log was opened; 0: none */
    uint64_t appended_ns; /* time of the last append; 0: before the log was opened */
    int64_t modified_ms;  /* wall-clock time of the file's last change before the log was opened */
    struct io_file *file; /* NULL: not open */
    bool exists;          /* the file was created, or a submitted flush creates it */
    bool is_loading;      /* log/load.c is loading file or index */
    bool ignores_index_file; /* the index file was wrong: rebuild the index from the segment */
    /* The segment was closed since the log was opened, and its index file must be written. */
    bool index_is_unsaved;
    /* An append or a check has met a batch without records.  Every fetched batch has passed one of
     * them. */
    bool has_empty_batches;
    bool has_logged_failure;
    uint64_t flush_number; /* number of the newest flush that syncs the segment */
    struct list waiters;   /* of struct log_wait, until the load ends */
    uint64_t read_ns;      /* time of the last load or fetch */
    uint64_t check_number; /* unique among all segments of the stream; 0: not assigned yet */
    /* The last batch that a read from the file has reached.  The next read often continues there.
     */
    uint64_t read_offset;
    uint64_t read_position; /* 0: none */
    struct log_wal_mark wal;
    struct log_recycled recycled;
    struct log_checked checked;
    struct log_index index;
};

#define LOG_SEGMENT_SUFFIX ".log"
#define LOG_INDEX_SUFFIX ".index"

static inline bool log_segment_is_recycled(const struct log_segment *segment)
{
    return segment->recycled.footer_position != 0;
}

struct log_segment *log_segment_new(uint64_t base_offset, uint64_t index_interval_bytes);
struct log_segment *log_segment_reference(struct log_segment *segment);
void log_segment_release(struct log_segment *segment);

/* Returns "<directory>/<20 digits><suffix>", which the caller frees. */
char *log_segment_path(const char *directory, uint64_t base_offset, const char *suffix);
/* Returns "<directory>/<name>", which the caller frees. */
char *log_path(const char *directory, const char *name);

/* Logs the segment's first failed read.  Followers and consumers repeat a read that has failed
 * several times a second, for as long as the replica is not repaired. */
void log_segment_log_failure(struct log_segment *segment, const char *directory, uint64_t position,
                             const char *problem);

/* Adds a batch at the segment's end to size, offsets, timestamps and index. */
void log_segment_note(struct log_segment *segment, const struct wire_batch *head);
/* Sets first_timestamp from the open file.  May block. */
void log_segment_find_first_timestamp(struct log_segment *segment);
/* Returns the age of the newest record.  Batches without a timestamp are as old as the last append.
 * The age is negative for a timestamp in the future, and INT64_MAX when the segment has no record.
 */
int64_t log_segment_age_ms(const struct log_segment *segment, int64_t wall_ms, uint64_t now_ns);
/* Returns the time since the last append. */
int64_t log_segment_idle_ms(const struct log_segment *segment, int64_t wall_ms, uint64_t now_ns);
struct log_summary log_segment_summary(const struct log_segment *segment);

/* Finds the batch that holds offset, or else the first one after it, before the position end, and
 * leaves scan there.  Returns -ENOENT when the file is not open or the index does not cover the
 * offset: load the segment first.  Other results are those of log_scan_head(). */
int log_segment_locate(struct log_segment *segment, uint64_t offset, uint64_t end, bool cached_only,
                       struct log_scan *scan, struct wire_batch *head);

#endif
