/* SPDX-License-Identifier: Apache-2.0
 *
 * checked.h -- remembers which bytes of a segment's file were good a short time ago, so that
 * consumers can be sent them without another check.
 *
 * Bytes are good when they were appended, as their checksums had been checked before, or read and
 * checked.  This knowledge ends after LOG_CHECKED_NS: by then the pages may have left memory, and
 * the medium may have lost them.
 *
 * Locality: plain data; the shard of the log.
 */
#ifndef LOG_CHECKED_H
#define LOG_CHECKED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LOG_CHECKED_NS 60000000000ull
#define LOG_CHECKED_RANGES_MAX 8

struct log_checked_range {
    uint64_t from; /* from == to: unused */
    uint64_t to;
    uint64_t since_ns; /* time of the oldest check in the range */
};

/* Zeroed: no byte is known to be good. */
struct log_checked {
    uint64_t appended_from;
    uint64_t appended_ns;             /* time of the append at appended_from; 0: none */
    struct log_checked_range *ranges; /* LOG_CHECKED_RANGES_MAX elements; NULL: none */
    bool is_unread;      /* the newest append may leave the page cache at once (cache.c) */
    bool has_lost_pages; /* a fetch has missed a page that counted as good */
    /* The fields below belong to check.c. */
    uint64_t next_position;  /* end of the latest check, if that was good; else 0 */
    uint64_t next_offset;    /* offset that the batch at next_position must have */
    struct log_check *ahead; /* the check that runs ahead of a consumer; NULL: none */
};

/* Notes that a batch is appended at position. */
void log_checked_append(struct log_checked *checked, uint64_t position, uint64_t now_ns);
/* Notes that the bytes [from, to) were read and are good. */
void log_checked_add(struct log_checked *checked, uint64_t from, uint64_t to, uint64_t now_ns);
/* Returns the position up to which all bytes from position on are known to be good.  size_bytes is
 * the segment's length and bounds the result. */
uint64_t log_checked_end(const struct log_checked *checked, uint64_t position, uint64_t size_bytes,
                         uint64_t now_ns);
/* Forgets everything. */
void log_checked_forget(struct log_checked *checked);

#endif
