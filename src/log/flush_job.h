/* SPDX-License-Identifier: Apache-2.0
 *
 * flush_job.h -- one flush of a stream, from the capture of its logs until the disk has finished
 * it.
 *
 * Locality: the shard.  The worker thread uses `flush` while it creates files.
 */
#ifndef LOG_FLUSH_JOB_H
#define LOG_FLUSH_JOB_H

#include "log/flush.h"
#include "log/state.h"

/* One log's part of a flush. */
struct log_unit {
    struct log *log;
    size_t step_end;   /* the steps from the end of the unit before up to here are this log's */
    uint64_t sequence; /* of the newest append in the flush */
    uint64_t control_log_length; /* length of the control log with this flush */
    uint64_t truncations;        /* truncation count of the log at the time of the capture */
    /* Base of the segment that the log's newest checkpoint names, in this flush or an earlier one.
     */
    uint64_t checkpointed_base;
    struct log_checkpoint reached; /* end of the log at the time of the capture */
    uint64_t reached_index;
    uint64_t first_offset; /* of the log with this flush */
    struct log_unlinks unlinks;
};

struct log_flush_job {
    struct list_node
        node; /* among the running jobs of the stream, or the spare ones of its queue */
    struct log_stream *stream;
    enum log_queue_kind kind;
    struct log_flush flush;
    struct log_unit *units;
    size_t unit_count;
    size_t unit_capacity;
    uint64_t queued_ns;        /* time for which its log has waited */
    bool is_held_up;           /* see log_wal_admits() */
    _Atomic uint64_t progress; /* number of finished steps; any thread */
    int creation_result;
    struct io_work creation;
    struct io_timer creation_retry;
    struct io_flush submitted;
};

struct log_flush_job *log_flush_job_new(struct log_stream *stream, enum log_queue_kind kind);
void log_flush_job_free(struct log_flush_job *job);
/* Starts a job that has units.  The loop calls log_stream_end_job() later, also after a failure. */
void log_flush_job_start(struct log_flush_job *job);
/* Continues a job that is held up. */
void log_flush_job_resume(struct log_flush_job *job);

#endif
