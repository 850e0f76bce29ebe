/* SPDX-License-Identifier: Apache-2.0
 *
 * state.h -- the fields of an open log, for the files of this module only.
 *
 * The log owns its history, control log, segment table and tail.  The stream owns its flushes.  A
 * flush references everything that it writes (bufs, segments, the control log), so that truncation
 * and retention may change the tables while it runs.
 *
 * Locality: the shard of the log.  log_open(), log_close() and log_reset() run where blocking is
 * allowed, while no other code uses the log.
 */
#ifndef LOG_STATE_H
#define LOG_STATE_H

#include "log/compaction/compact_points.h"
#include "log/control_log.h"
#include "log/history.h"
#include "log/log.h"
#include "log/recycling/spares.h"
#include "log/segment.h"
#include "log/tail.h"

#define LOG_CHECKPOINT_BYTES (4u << 20) /* saved bytes between two checkpoints */
/* closed segments of a log with an open file and a loaded index */
#define LOG_OPEN_CLOSED_SEGMENTS_MAX 4
#define LOG_READ_ENTRIES_MAX 256 /* entries delivered by one log_read() */

/* A segment that the next submit truncates on disk. */
struct log_cut {
    struct log_segment *segment; /* a reference */
    uint64_t size_bytes;
};

/* Base offsets of segments whose files are unlinked once the next submit is durable. */
struct log_unlinks {
    uint64_t *bases;
    size_t count;
};

enum log_queue_kind {
    LOG_QUEUE_WAL,   /* small appends, which share one flush and one WAL record */
    LOG_QUEUE_SMALL, /* other small writes; each log has its own flush */
    LOG_QUEUE_LARGE, /* likewise */
    LOG_QUEUE_KINDS,
};

/* A log's place in the group commit (stream.c). */
struct log_backlog {
    uint32_t waiting_count;  /* submissions that no flush has captured */
    uint32_t flushing_count; /* submissions in the running flush; 0: none runs */
    uint32_t first;          /* places of the submissions in the stream */
    uint32_t last;
    uint32_t usual_bytes;     /* moving average of the flushes */
    enum log_queue_kind kind; /* of the queue that holds node */
    struct list_node node;
    uint64_t queued_ns;      /* time at which the log joined that queue */
    uint64_t appended_bytes; /* since the last capture */
    uint64_t counted_bytes;  /* the part of them that the stream counts as unflushed */
    struct log_flush_times newest_flush;
};

struct log {
    /* Every turn reads these fields for each active group.  They stand together because, with
     * thousands of groups, each further cache line costs time. */
    uint64_t last_index;
    uint64_t commit_index;
    uint64_t sequence;           /* of the newest append */
    uint64_t submitted_sequence; /* of the newest append that a flush has captured */
    /* Index at which the candidate checkpoint may be written; 0: no candidate. */
    uint64_t candidate_index;
    size_t cut_count;
    bool must_seal; /* the next flush seals the last segment, if that is a recycled one */
    struct log_backlog backlog;
    struct control_log control_log;
    struct log_history history;

    struct log_stream *stream;
    char *directory;
    uint64_t number;         /* name of the directory; 0: the name is no number */
    uint64_t wal_generation; /* newest WAL generation of the write-ahead stream with bytes of this
                                log; 0: none */
    struct log_options options;

    uint64_t term; /* of the newest hard state, submitted or found */
    uint32_t vote;
    uint64_t control_log_flush_number; /* number of the newest flush that syncs the control log */
    /* Ascending; appends go to the last one.  Invariant: at least one. */
    struct log_segment **segments;
    size_t segment_count;
    size_t segment_capacity;
    struct log_tail tail; /* Invariant: holds every batch that is not saved */

    uint64_t next_offset;
    uint64_t snapshot_index;

    uint64_t durable_sequence; /* of the newest append that is durable */
    uint64_t saved_sequence;   /* up to this append, all are durable and in their segments */
    bool has_deferred;         /* see wal_deferred.h */
    /* Number of truncations so far; each one invalidates the work that began before it. */
    uint64_t truncations;
    struct log_cut *cuts; /* cut_count elements */
    struct log_unlinks unlinks;
    struct log_spares *spares; /* NULL: none, and no recycled segment */

    struct log_checkpoint checkpoint; /* newest one on disk */
    /* Base of the segment that the newest durable checkpoint names; 0: none. */
    uint64_t checkpointed_base;
    /* Covers saved data; written once candidate_index is committed. */
    struct log_checkpoint candidate;
    bool wants_checkpoint;           /* the next candidate need not be far from the checkpoint */
    struct compact_points compacted; /* content of the file `compaction` */
    struct log_compaction_job *compaction; /* the running compaction; NULL: none */
    /* A compacted segment is replacing others: the segment table must not change. */
    bool is_swapping;
    bool is_unsettled;    /* see settle.h */
    uint32_t submissions; /* number of unfinished submits */
    uint32_t works;       /* number of unfinished reads, searches and loads */
    bool failed;          /* true after a submission of this log failed */

    /* Node in the stream's list of logs with caches, least recently used first. */
    struct list_node cached_node;
    uint64_t touched_ns;
    /* Lent to the host through log_found until the first append. */
    struct log_term_start *found_starts;
};

static inline struct log_segment *log_active(const struct log *log)
{
    return log->segments[log->segment_count - 1];
}

/* log.c */
void log_segments_push(struct log *log,
                       struct log_segment *segment); /* takes over the caller's reference */
void log_unlink_later(struct log *log, uint64_t base_offset);
struct log_segment *log_segment_of_offset(const struct log *log, uint64_t offset);
/* Returns the position in a segment's file at which the saved batches end. */
uint64_t log_segment_saved_bytes(const struct log *log, const struct log_segment *segment);
/* Returns the first offset that is not saved. */
uint64_t log_saved_offset(const struct log *log);
void log_free(struct log *log);
/* Asserts the invariants of positions, counters and tail.  Every change of them ends with this. */
void log_check_invariants(const struct log *log);
/* Reads the head of a payload.  Returns false when the payload is not exactly one plausible batch.
 */
bool log_batch_head(struct wire_batch *head, const struct buf_slice *payload);
struct log_entry log_entry_of_tail(const struct log *log, const struct log_tail_entry *entry);

/* recovery.c: fills a zeroed log from its directory. */
int log_recover(struct log *log, bool *tail_was_cut, char *error, size_t error_size);
/* create.c: creates an empty segment file, and a control log from the log's history and hard state.
 */
int log_create_files(struct log *log);
/* Replaces the control log by one made from the log's history and hard state. */
int log_replace_control_log(struct log *log, bool reset_unfinished);

/* snapshot.c: reads the index of a snapshot from the head of its file, without checking the
 * content. */
int log_snapshot_position(const char *directory, uint64_t *index);
/* Reads the whole snapshot file from the medium.  Returns 0, -ENOENT, -EBADMSG when the file is
 * damaged, or another errno. */
int log_snapshot_verify(const char *directory, uint64_t *bytes_read);

#endif
