/* SPDX-License-Identifier: Apache-2.0
 *
 * compaction.h -- removes records that a later record with the same key has replaced.
 *
 * A compacted log has the same offsets, indexes and terms as before, without a gap.  A batch that
 * keeps all records stays byte for byte; a batch that keeps some stays in its place.  A filler
 * replaces batches that lose all records: an empty batch that covers their offsets, within one term
 * and between two control entries.  Every gap therefore has a checksum, and missing offsets without
 * a filler are damage.
 *
 * Compaction rewrites only closed segments that are committed, durable, applied, and below a
 * durable checkpoint.  It writes beside the log, syncs, and renames the result into place; readers
 * of the old files continue with them.  It works off the loop in small pieces, and holds nothing
 * that the shard changes.
 *
 * Each replica compacts by itself.  Readers of the whole log get the same result from every
 * replica: the newest record of each key.  A tombstone may therefore be removed only when the host
 * knows that every replica has been compacted beyond it.  Otherwise a replica that still has the
 * deleted value would keep it for good.
 *
 * Compaction also settles transactions, which must all have ended.  It removes aborted records and
 * clears the transactional flag of the other batches.  A marker has no meaning once every replica
 * has done so, and then goes like a tombstone.
 *
 * Not here: when to compact, and which producers' batch heads are still needed; the host decides
 * both.
 *
 * Locality: the shard of the log.
 */
#ifndef LOG_COMPACTION_COMPACTION_H
#define LOG_COMPACTION_COMPACTION_H

#include "log/log.h"

struct log_compaction_rules {
    int64_t min_lag_ms; /* compaction stops before the first segment with a younger record */
    int64_t max_lag_ms; /* compaction is due when a dirty segment is older; > 0 */
    /* Minimum time for which a tombstone is kept after its first compaction. */
    int64_t delete_retention_ms;
    double
        dirty_ratio_min; /* compaction is due when the dirty part is a larger fraction than this */
};

/* Size of the part that may be compacted now. */
struct log_compaction_extent {
    uint64_t clean_bytes;  /* bytes in compacted segments */
    uint64_t dirty_bytes;  /* bytes in closed segments that may be compacted and were not */
    uint64_t dirty_offset; /* first offset that was not compacted */
    uint64_t end_offset;   /* first offset that may not be compacted yet */
    bool is_due;
};

void log_compaction_measure(const struct log *log, const struct log_compaction_rules *rules,
                            uint64_t applied_index, int64_t now_ms,
                            struct log_compaction_extent *extent);

/* Returns true when a closed and applied segment cannot be compacted before a checkpoint or a
 * write-back, which come by themselves. */
bool log_compaction_awaits_disk(const struct log *log, uint64_t applied_index);

struct log_aborted {
    int64_t producer_id;
    int64_t first_offset;
    int64_t marker_offset;
};

/* One compaction of one log. */
struct log_compaction {
    struct log_compaction_rules rules;
    uint64_t applied_index;    /* entries above this index are not touched */
    int64_t now_ms;            /* wall-clock time since 1970 */
    int64_t clock_lag_ms;      /* how far now_ms may be behind; tombstones age from the sum on */
    uint64_t tombstone_offset; /* every replica has been compacted up to this offset */
    uint64_t marker_offset;    /* the same, and no applier will need a marker below this offset */
    /* The aborted transactions that reach into the dirty part.  The log frees the array. */
    struct log_aborted *aborted;
    size_t aborted_count;
    /* Base offsets of batches that must keep their heads, ascending; copied. */
    const uint64_t *heads;
    size_t head_count;
    /* Bound for keys; when they exceed it, only a part of the log is compacted. */
    size_t memory_bytes;
    uint64_t bytes_per_second; /* read rate; 0: no limit */
    /* The loop calls this function exactly once, never from inside log_compact() or
     * log_compaction_cancel().  The result is -ECANCELED when the compaction was cancelled or the
     * log's start moved, and -EBADMSG when a batch was damaged.  The log is whole in any case. */
    void (*done)(struct log_compaction *compaction, int result);
    void *owner; /* chosen by the host */

    /* Results. */
    uint64_t end_offset;  /* the log is compacted up to this offset */
    uint64_t bytes_read;  /* bytes read from segments */
    uint64_t bytes_saved; /* bytes by which the log became smaller */
    uint64_t records_removed;
    uint64_t tombstones_removed;
};

/* Starts a compaction.  The log must have something to compact (dirty_offset < end_offset) and no
 * other compaction running.  compaction must stay in place until done; the log is not idle until
 * then. */
void log_compact(struct log *log, struct log_compaction *compaction);
bool log_is_compacting(const struct log *log);
/* Ends a running compaction soon; does nothing when none runs. */
void log_compaction_cancel(struct log *log);

/* Returns the offset up to which the log is compacted: each record below it is the newest of its
 * key there. */
uint64_t log_compacted_offset(const struct log *log);

#endif
