/* SPDX-License-Identifier: Apache-2.0
 *
 * index.h -- the sparse index of a segment: the positions of some batches, and the largest
 * timestamps before them.
 *
 * The index is a cache.  It only says where a search begins, and readers compare the batch that
 * they find with the offset that the index named.  Its memory is bounded: a full index drops every
 * second entry and doubles its interval, so large segments have coarser indexes.
 *
 * Not here: reading batches (log/scan.h), deciding when to load (log/load.h).
 *
 * Locality: plain data.
 */
#ifndef LOG_INDEX_H
#define LOG_INDEX_H

#include "base/buf.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LOG_INDEX_ENTRIES_MAX 4096
#define LOG_INDEX_HEAD_BYTES 72
#define LOG_INDEX_ENTRY_BYTES 20
#define LOG_INDEX_FILE_BYTES_MAX                                                                   \
    (LOG_INDEX_HEAD_BYTES + LOG_INDEX_ENTRIES_MAX * LOG_INDEX_ENTRY_BYTES)

/* Position of a batch, and the largest timestamp of all batches before it in the segment. */
struct log_index_entry {
    uint64_t offset;                      /* base offset of the batch */
    uint64_t position;                    /* in the file */
    int64_t max_timestamp_before;         /* INT64_MIN: no record before */
    uint64_t max_timestamp_offset_before; /* base offset of the batch with that timestamp */
};

struct log_index {
    struct log_index_entry *entries; /* ascending in offset and position */
    uint32_t count;
    uint32_t capacity;
    uint64_t interval_bytes;
    /* Position from which the entries cover the segment; the part before is not loaded. */
    uint64_t covered_from;
};

/* Summary of a whole segment. */
struct log_summary {
    uint64_t base_offset;
    uint64_t end_offset;
    uint64_t size_bytes;
    int64_t max_timestamp; /* INT64_MIN: no record */
    uint64_t max_timestamp_offset;
    bool is_all_dated; /* see struct log_segment */
};

void log_index_init(struct log_index *index, uint64_t interval_bytes, uint64_t covered_from);
void log_index_free(struct log_index *index);
/* Adds the position of a batch, unless the last entry is closer than the interval. */
void log_index_add(struct log_index *index, const struct log_index_entry *entry);
/* Returns the last entry at or before an offset, or NULL when the index does not cover the offset.
 */
const struct log_index_entry *log_index_floor(const struct log_index *index, uint64_t offset);
/* Returns the last entry at or before a position, or NULL likewise. */
const struct log_index_entry *log_index_floor_position(const struct log_index *index,
                                                       uint64_t position);
/* Returns the entry from which to search for the first batch with timestamp >= timestamp_ms, or
 * NULL when there is none. */
const struct log_index_entry *log_index_before_time(const struct log_index *index,
                                                    int64_t timestamp_ms);
/* Removes the entries at or after a position. */
void log_index_truncate(struct log_index *index, uint64_t position);
/* Moves the entries of lower, which cover the part before index, to the front of index. */
void log_index_prepend(struct log_index *index, struct log_index *lower);

/* Returns the content of an index file in a new buf. */
struct buf *log_index_encode(const struct log_index *index, const struct log_summary *summary);
/* Reads only the summary from the head of an index file.  Returns false when the head is damaged.
 */
bool log_index_decode_summary(const uint8_t *data, size_t length, struct log_summary *summary);
/* Reads a whole index file.  Returns false, and leaves index empty, when anything in it is damaged.
 */
bool log_index_decode(const uint8_t *data, size_t length, struct log_summary *summary,
                      struct log_index *index);

#endif
