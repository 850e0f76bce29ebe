/* SPDX-License-Identifier: Apache-2.0
 *
 * scrub.h -- reads everything that a log has on disk, piece by piece, to find damage: the batches,
 * the control log, and the applier's snapshot.
 *
 * The scrub reads from the medium and not from the page cache, which may still hold what the medium
 * has lost.  A step checks only data that was durable when the step began.  Truncation, retention
 * and appends continue meanwhile.  If one of them changes the part that a step reads, the step's
 * result is dropped and the part is read again.
 *
 * Not here: when and how fast to scrub, and what to do with a damaged log.
 *
 * Locality: the shard of the log.
 */
#ifndef LOG_SCRUB_H
#define LOG_SCRUB_H

#include "log/log.h"

#include <stdbool.h>
#include <stdint.h>

struct log_segment;

enum log_scrub_state {
    LOG_SCRUB_SEGMENTS,
    LOG_SCRUB_CONTROL_LOG,
    LOG_SCRUB_SNAPSHOT,
    LOG_SCRUB_END, /* the pass has read everything */
};

/* One pass over one log.  Before the first step, zero it and set done. */
struct log_scrub {
    /* The loop calls this function once for each step.  The result is 0; -EBADMSG or -EIO when the
     * log is damaged, which ends the pass and was logged with file and position; or another errno
     * when the file could not be read now.  The log stays open until the call. */
    void (*done)(struct log_scrub *scrub, int result);
    enum log_scrub_state state;
    uint64_t bytes_read;      /* bytes read by the finished step */
    bool snapshot_is_damaged; /* only the snapshot is damaged: the applier can write another one */

    /* Private to the log. */
    struct log_segment *segment; /* the segment being scrubbed, with a reference; NULL: none */
    uint64_t position;           /* position in its file up to which all batches were good */
    uint64_t offset;             /* offset of the batch expected there */
    uint64_t next_base;          /* base offset at which the search for the next segment begins */
    struct io_work work;
    struct log *log;
    void *private_state;
};

/* Lets a pass, before its first step, skip the segments that end within the first bytes of the log.
 * Returns true when it skips any. */
bool log_scrub_skip(const struct log *log, struct log_scrub *scrub, uint64_t bytes);
/* Begins a step that reads about bytes_max, but at least one batch or file if any is left.  No step
 * may be running, and state must not be LOG_SCRUB_END. */
void log_scrub_step(struct log *log, struct log_scrub *scrub, uint64_t bytes_max);
/* Ends a complete or incomplete pass between two steps.  Call this before log_detach(). */
void log_scrub_end(struct log_scrub *scrub);

#endif
