/* SPDX-License-Identifier: Apache-2.0
 *
 * stream.h -- the state of a shard's group commit: one flush runs while the next one fills.
 *
 * Locality: the shard.
 */
#ifndef LOG_STREAM_H
#define LOG_STREAM_H

#include "base/map.h"
#include "io/loop.h"
#include "log/flush.h"
#include "log/log.h"
#include "log/state.h"

#include <stdatomic.h>

/* One log's part of a flush. */
struct log_unit {
    struct log *log;
    uint64_t write_id;
    void *owner;
    void (*done)(void *owner, uint64_t write_id, int result);
    size_t step_end;   /* the steps from the end of the unit before up to here are this log's */
    uint64_t sequence; /* of the newest append in the flush */
    uint64_t control_log_length; /* length of the control log with this flush */
    uint64_t truncations;        /* truncation count of the log at the time of the submit */
    /* Base of the segment that the log's newest checkpoint names, in this flush or an earlier one.
     */
    uint64_t checkpointed_base;
    struct log_checkpoint reached; /* end of the log at the time of the submit */
    uint64_t reached_index;
    struct log_unlinks unlinks;
};

struct log_batch_of_units {
    struct log_flush flush;
    struct log_unit *units;
    size_t unit_count;
    size_t unit_capacity;
};

struct log_stream {
    struct io_loop *loop;
    struct io_file_pool *files; /* any thread; NULL: files stay open */
    struct log_batch_of_units *filling;
    struct log_batch_of_units *flying;
    bool is_flying;
    bool is_held_up;           /* the flying flush waits: see log_wal_admits() */
    bool spares_disk;          /* see log_stream_spare_disk() */
    struct log_wal *wal;       /* NULL: every flush syncs the files that it wrote */
    _Atomic uint64_t progress; /* number of files that flushes have made or synced; any thread */
    uint64_t progress_seen;
    uint64_t progress_ns; /* time of the last progress seen, or of the flush's start */
    bool is_ending;       /* done callbacks of a flush are running */
    uint64_t flush_count;
    uint64_t check_numbers; /* newest check_number given to a segment */
    int creation_result;
    _Atomic int failed; /* 0, or the negative errno that ended this stream */
    struct io_work creation;
    struct io_timer creation_retry;
    /* Time of the last log line about missing file descriptors; 0: none. */
    uint64_t shortage_logged_ns;
    struct io_flush flush;
    struct list cached;     /* logs with cached data, least recently used first */
    struct list trimmable;  /* logs with batches in memory that nobody waits for */
    struct map cached_bufs; /* address of a buf -> number of tails' runs of entries in it */
    uint64_t cached_bytes;
    uint64_t cache_bytes_max;
    struct io_timer idle_timer;
    struct log_stream_stats stats;
    struct log_flush_times newest_flush;
};

/* Ends the stream after an error outside a flush that cannot be undone: all later flushes fail. */
void log_stream_fail(struct log_stream *stream, int error);
/* Continues a flush that is held up, if there is one. */
void log_stream_resume(struct log_stream *stream);

/* submit.c: adds a log's unsaved part to a flush, in an order from which recovery can rebuild the
 * log after a crash at any step. */
void log_submit_capture(struct log *log, struct log_flush *flush, struct log_unit *unit);
/* Makes everything unsaved durable before it returns, for a log that is being closed.  May block.
 */
int log_submit_blocking(struct log *log);
/* Notes that the unit is durable, and starts the work that waited for it. */
void log_submit_completed(struct log_unit *unit);
/* Makes the end of the log a candidate for a checkpoint, as soon as it is durable. */
void log_submit_want_checkpoint(struct log *log);
/* Counts the durable batches as saved, unless some of them are deferred. */
void log_note_saved(struct log *log);

#endif
