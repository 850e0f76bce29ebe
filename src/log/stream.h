/* SPDX-License-Identifier: Apache-2.0
 *
 * stream.h -- the state of a shard's group commit: the logs that wait, and the flushes that run.
 *
 * Locality: the shard.
 */
#ifndef LOG_STREAM_H
#define LOG_STREAM_H

#include "base/map.h"
#include "io/loop.h"
#include "log/disk_costs.h"
#include "log/flush_job.h"
#include "log/log.h"
#include "log/state.h"
#include "log/wal/wal_linger.h"

#include <stdatomic.h>

/* A write of the host that is not durable yet. */
struct log_submission {
    uint64_t write_id;
    void *owner;
    void (*done)(void *owner, uint64_t write_id, int result);
    uint32_t next; /* place of the log's next submission, or of the next unused element */
};

struct log_queue {
    struct list logs; /* the logs that wait for a flush, oldest first */
    struct list spare_jobs;
    uint32_t running_count;
};

struct log_stream {
    struct io_loop *loop;
    struct io_file_pool *files;   /* any thread; NULL: files stay open */
    struct log_disk_costs *costs; /* of all shards, or own_costs */
    struct log_disk_costs own_costs;
    uint64_t age_lead_ns; /* see log_stream_advance_ages() */
    struct log_queue queues[LOG_QUEUE_KINDS];
    struct list running_jobs; /* oldest first */
    struct log_submission *submissions;
    uint32_t submission_capacity;
    uint32_t submission_count; /* elements in use */
    uint32_t unused_count;     /* elements that were used before */
    uint32_t first_unused;
    uint64_t unflushed_bytes;
    struct list paced_logs; /* these logs join the queue of large flushes in the next period */
    struct io_timer period_timer;
    struct wal_linger linger;
    struct io_timer linger_timer;
    uint64_t recycle_ns; /* see log_stream_recycle() */
    struct list logs_with_spares;
    struct io_timer spares_timer;
    bool spares_disk;    /* see log_stream_spare_disk() */
    struct log_wal *wal; /* NULL: every flush syncs the files that it wrote */
    uint64_t progress_seen;
    uint64_t progress_ns; /* time of the last progress seen, or of the first submit */
    bool is_ending;       /* done callbacks of a flush are running */
    uint64_t flush_count;
    uint64_t check_numbers; /* newest check_number given to a segment */
    _Atomic int failed;     /* 0, or the negative errno that ended this stream */
    /* Time of the last log line about missing file descriptors; 0: none. */
    uint64_t shortage_logged_ns;
    struct list cached;     /* logs with cached data, least recently used first */
    struct list trimmable;  /* logs with batches in memory that nobody waits for */
    struct map cached_bufs; /* address of a buf -> number of tails' runs of entries in it */
    uint64_t cached_bytes;
    uint64_t cache_bytes_max;
    struct io_timer idle_timer;
    uint64_t shrunk_ns; /* time of the last log_stream_shrink() */
    struct log_stream_stats stats;
};

/* Ends the stream after an error outside a flush that cannot be undone: all later flushes fail. */
void log_stream_fail(struct log_stream *stream, int error);
/* Reports the writes of a flush that has succeeded or failed, and starts the next flushes. */
void log_stream_end_job(struct log_flush_job *job, int result);
/* Continues the flushes that have waited for the write-ahead stream. */
void log_stream_resume(struct log_stream *stream);
/* Frees the unused flush jobs and submissions, whose arrays have the size of the largest burst. */
void log_stream_shrink(struct log_stream *stream);

/* submit.c: returns whether a capture would find something to write. */
bool log_submit_has_changes(const struct log *log);
/* Returns whether a capture would only append to files that exist, without a barrier. */
bool log_submit_only_appends(const struct log *log);
/* Adds a log's unsaved part to a flush, in an order from which recovery can rebuild the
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
