/* SPDX-License-Identifier: Apache-2.0
 *
 * tail.h -- the newest batches of a log in memory: all unsaved ones, and some saved ones for
 * followers and consumers that read at the end.
 *
 * The tail is a double-ended queue, and references the bufs that producers filled.
 *
 * Locality: the shard of the log.
 */
#ifndef LOG_TAIL_H
#define LOG_TAIL_H

#include "base/buf.h"
#include "base/list.h"
#include "log/segment.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct log_tail_entry {
    uint64_t first_offset;
    uint64_t end_offset;
    uint64_t term;
    /* Number of the append, never reused, so that a late completion cannot name a newer batch. */
    uint64_t sequence;
    int64_t max_timestamp;
    struct log_segment *segment; /* stays in the log's table as long as this entry exists */
    uint64_t position;
    struct buf_slice payload;
};

struct log_tail {
    struct log_tail_entry *entries; /* a ring */
    size_t capacity;                /* 0 or a power of two */
    size_t first;
    size_t count;
    /* The fields below belong to cache.c. */
    bool has_keeper;      /* log_keep_after() was called */
    uint64_t keep_offset; /* first offset that the host waits for */
    uint64_t read_ns;     /* time of the last log_cache_note_read(); 0: none */
    bool is_unread;       /* see log_set_unread() */
    bool is_trimmable;
    struct list_node trimmable_node; /* in the stream's list, while is_trimmable */
};

/* Takes a reference on the entry's buf. */
void log_tail_push(struct log_tail *tail, const struct log_tail_entry *entry);
struct log_tail_entry *log_tail_at(const struct log_tail *tail, size_t place);
void log_tail_drop_first(struct log_tail *tail);
void log_tail_drop_last(struct log_tail *tail);
void log_tail_clear(struct log_tail *tail);
/* Finds the place of the batch that holds an offset.  Returns false when the tail does not have it.
 */
bool log_tail_find(const struct log_tail *tail, uint64_t offset, size_t *place);
/* Returns the place of the first entry with a larger sequence, or count when there is none. */
size_t log_tail_first_after(const struct log_tail *tail, uint64_t sequence);

#endif
