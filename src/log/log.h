/* SPDX-License-Identifier: Apache-2.0
 *
 * log.h -- the log of one group, on disk and in memory: it is both the Raft log and the Kafka log.
 *
 * Data entries are Kafka record batches (format v2), stored byte for byte in segment files.  A
 * batch covers as many Raft indexes as it has offsets, and its partitionLeaderEpoch is its term.
 * All other entries (term starts, memberships, moved starts, notes) stand in the control log and
 * take no Kafka offset:
 *
 *     raft index = kafka offset + number of control entries before it + 1
 *
 * The files therefore state every position explicitly.  The control log also serves as Kafka's
 * leader-epoch cache.
 *
 * Directory:  <base>.log    segments; base is the first Kafka offset, in 20 digits
 *             <base>.index  sparse offset and time index; a cache, rebuilt when missing or damaged
 *             epochs        the control log: votes, terms, memberships, truncations, the log's
 * start snapshot      the applier's newest snapshot (log_snapshot_write)
 *
 * An append changes memory at once and the disk later: log_stream_submit() writes and syncs the
 * unsaved parts of all dirty logs of a shard together.  Reads are served from memory or from file.
 * Memory holds the unsaved entries, and a cache of saved ones within a budget for each stream.
 *
 * Not here: which broker leads, what commits, what a record means.
 *
 * Invariants: offsets ascend from the log's start without a gap (fillers cover what compaction
 * removed, see log/compaction/compaction.h).  Terms never fall.  Opening cuts a batch whose term
 * has no term start in the control log, because such a batch was never acknowledged.  No function
 * truncates entries at or below the commit index that the host set.
 *
 * Errors: functions return 0 or a negative errno.  -EBADMSG means damage other than a torn write at
 * the end: the log must not be served.
 * Locality: the shard of the group.  Functions marked "may block" run where blocking is allowed.
 */
#ifndef LOG_LOG_H
#define LOG_LOG_H

#include "base/buf.h"
#include "base/counter.h"
#include "base/list.h"
#include "io/file.h"
#include "io/loop.h"
#include "log/entry.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct log;
struct log_stream;
struct log_disk_costs;
struct io_file_pool;

/* How far a log is known to have come, from a source outside its directory. */
struct log_durable {
    uint64_t term;         /* of the hard state */
    uint64_t commit_index; /* committed and saved */
    uint64_t saved_index;  /* no less; counts only as long as the log has seen no later term */
};

struct log_options {
    uint64_t segment_bytes;        /* size at which the log begins a new segment */
    uint64_t segment_ms;           /* age of the first record at which it does so too */
    uint64_t index_interval_bytes; /* distance between two index entries, about */
    /* Time after the last read from which large writes leave the page cache; 0: they stay. */
    uint32_t page_cache_keep_ms;
    bool defers_syncs;          /* for log_open(); see settle.h */
    struct log_durable durable; /* for log_open(): a log that has less is damaged */
};

/* The state that log_open() found; spans and memberships serve raft_new(). */
struct log_found {
    uint64_t term; /* of the newest hard state */
    uint32_t vote;
    uint64_t first_index;  /* 1 for a new log */
    uint64_t last_index;   /* first_index - 1 when the log is empty */
    uint64_t prefix_term;  /* term of the entry at first_index - 1 */
    uint64_t start_offset; /* Kafka offset at first_index; 0 for a new log */
    uint64_t end_offset;   /* next Kafka offset */
    /* Ascending; borrowed until the next append. */
    const struct log_term_start *term_starts;
    size_t term_start_count;
    /* The newest two membership entries, newest first, encoded as appended and borrowed until the
     * next append.  Raft falls back to the second one when the first is truncated. */
    struct log_membership_entry memberships[2];
    size_t membership_count; /* 0 to 2 */
    /* True when opening dropped a torn or unacknowledged tail, which is normal after kill -9. */
    bool tail_was_cut;
};

/* Opens the log in directory, or creates both.  The log writes through stream, which outlives it
 * and which this function does not change.  May block.  Returns -EBADMSG when the log is damaged:
 * error then names file and position, and the disk is unchanged. */
int log_open(struct log **log, struct log_stream *stream, const char *directory,
             const struct log_options *options, struct log_found *found, char *error,
             size_t error_size);
/* Returns true when no work of the log is pending, so that it may be detached. */
bool log_is_idle(const struct log *log);
/* Returns true when the write-ahead stream holds nothing of an idle log.  Otherwise it hurries the
 * write-back, whose end makes another turn.  A log is detached only after true. */
bool log_leave_wal(struct log *log);
/* Removes the log from its stream's caches.  This is the last call on the shard before log_close()
 * or log_reset(), which may run on another thread.  The log must be idle. */
void log_detach(struct log *log);
/* Frees a detached log after making everything unsaved durable, unless its stream has failed.  May
 * block. */
void log_close(struct log *log);
/* Frees a detached log without writing: the next opening finds what a crash would leave.  For a log
 * that is about to be removed, and for a stop that has run out of time. */
void log_abandon(struct log *log);
/* Removes the control log of a closed, empty log.  If the caller crashes while it removes the
 * directory, the next opening then makes a new log instead of reporting damage.  May block. */
int log_unmake(const char *directory);
void log_set_options(struct log *log, const struct log_options *options);

/* ---- Appending: in memory at once, durable after the next submit ---- */

/* Appends one BATCH entry and takes a reference on its buf.  The payload is a whole record batch
 * that carries its base offset (log_next_offset()) and its leader epoch (the term) already. */
void log_append_batch(struct log *log, const struct log_entry *entry);
/* Appends an entry of any other kind, which takes one index and no offset. */
void log_append_control(struct log *log, const struct log_entry *entry);
/* Returns 0 when log_truncate() finds its cut, and otherwise the negative errno with which it would
 * fail the stream: -EBADMSG when a batch before the cut is damaged.  May block. */
int log_check_truncation(struct log *log, uint64_t from_index);
/* Drops every entry with last_index >= from_index: in memory at once, on disk with the next submit.
 * from_index is above the commit index. */
void log_truncate(struct log *log, uint64_t from_index);
/* Drops all entries: the log then begins after (index, term), at Kafka offset start_offset.
 * Installs use this function after a leader's snapshot.  The log is detached.  May block; durable
 * on return.
 */
int log_reset(struct log *log, uint64_t index, uint64_t term, uint64_t start_offset,
              const struct log_entry *membership);

/* ---- Group commit ---- */

/* Creates the stream through which all logs of a shard write. */
struct log_stream *log_stream_new(struct io_loop *loop);
/* Puts the files of all logs into a pool, which outlives the stream.  No log is open yet. */
void log_stream_set_files(struct log_stream *stream, struct io_file_pool *files);
/* Shares the measurements of the disk with other streams.  They outlive this one. */
void log_stream_set_costs(struct log_stream *stream, struct log_disk_costs *costs);
/* Adds this time to the age of every segment's last append.  The monotonic clock measures that age,
 * and would otherwise ignore a clock that fault injection has advanced. */
void log_stream_advance_ages(struct log_stream *stream, uint64_t lead_ns);
void log_stream_free(struct log_stream *stream);

/* One log's part of a submit: everything appended or truncated since its previous submit, and
 * optionally the hard state, as a unit. */
struct log_write {
    struct log *log;
    uint64_t write_id; /* chosen by the host; passed to done */
    bool hard_state_changed;
    uint64_t term;
    uint32_t vote;
    void *owner; /* chosen by the host; passed to done */
};

/* Returns true when the log needs a submit: for entries, a truncation, a moved start, or a
 * checkpoint whose entries have been committed.  Compaction needs checkpoints even in a log without
 * appends. */
bool log_is_dirty(const struct log *log);

/* Submits the writes of all dirty logs of a turn.  A log's submits gather until its next flush
 * starts, which takes all changes up to then.  The loop calls done(owner, write_id, result) for
 * each write once it is durable, in order within each log.  A negative result means that the disk
 * failed; then every unfinished or later write of this stream fails as well. */
void log_stream_submit(struct log_stream *stream, const struct log_write *writes, size_t count,
                       void (*done)(void *owner, uint64_t write_id, int result));

/* Lets busy logs overwrite the files of deleted segments, whose records then stay on the disk for
 * so long at most.  0 ends that, and frees their space. */
void log_stream_recycle(struct log_stream *stream, uint64_t recycle_ms);

/* Lowers the memory in which the stream's logs may keep saved batches. */
void log_stream_limit_cache(struct log_stream *stream, uint64_t bytes);

struct log_stream_memory {
    uint64_t unflushed_bytes; /* submitted and not durable */
    uint64_t cached_bytes;    /* all other batches in memory */
};
struct log_stream_memory log_stream_memory(const struct log_stream *stream);

struct log_stream_stats {
    struct counter flushes;
    struct counter bytes_written;
    struct histogram flush_us;
    struct counter wal_flushes;   /* flushes that wrote to the write-ahead stream */
    struct counter wal_bytes;     /* bytes that they wrote there */
    struct counter wal_overflows; /* flushes that found no space in it */
    struct counter recycled_segments;
    struct counter wal_write_backs;
    struct counter wal_live_bytes; /* gauge: bytes that a start after a crash would replay */
};
const struct log_stream_stats *log_stream_stats(const struct log_stream *stream);

struct log_flush_times {
    uint64_t begin_ns;
    uint64_t end_ns;
    uint64_t sync_ns; /* the part between them in which the flush waited for syncs */
};
/* Returns the times of the log's newest finished flush. */
const struct log_flush_times *log_newest_flush(const struct log *log);
/* Returns how long the flushes have made no progress, or 0 when no write waits.  The
 * function notices progress only when it is called, so call it regularly. */
uint64_t log_stream_waits_ns(struct log_stream *stream);

/* ---- The write-ahead stream (log/wal/wal.h) ---- */

struct log_wal_options {
    const char *directory; /* the data directory; outlives the stream */
    uint32_t shard;
    uint64_t salt; /* unpredictable, and new with each start */
    /* Reports, once or more, that the disk has failed outside a flush. */
    void (*failed)(void *owner, int result);
    void *owner;
};
/* Lets small appends share one sync from now on, in all logs whose directory is named by a number.
 */
void log_stream_begin_wal(struct log_stream *stream, const struct log_wal_options *options);
/* Makes the files of the write-ahead stream now, instead of after the next flush. */
void log_stream_prepare_wal(struct log_stream *stream);
/* Keeps the files of the write-ahead stream from growing, while the disk is nearly full. */
void log_stream_spare_disk(struct log_stream *stream, bool spares);
/* Writes back and removes the write-ahead stream, after the last submit.  Call it in each turn
 * until it returns true.  is_hurried leaves the rest to the next replay; no log may be opened
 * before that. */
bool log_stream_end_wal(struct log_stream *stream, bool is_hurried);

/* ---- Positions ---- */

uint64_t log_first_index(const struct log *log);
uint64_t log_last_index(const struct log *log);
uint64_t log_start_offset(const struct log *log);
/* Returns the start offset that the log has once all its entries are committed. */
uint64_t log_pending_start_offset(const struct log *log);
uint64_t log_next_offset(const struct log *log);
/* Sets the commit index, which bounds truncation and retention.  A moved start that becomes
 * committed moves the start offset. */
void log_set_commit(struct log *log, uint64_t commit_index);
/* Sets the index of the applier's snapshot on disk: retention drops no entry above it.  log_open()
 * reads the index from the snapshot's file.  The index may fall, because a leader that has just
 * started can send an older snapshot than the one before it did. */
void log_set_snapshot(struct log *log, uint64_t snapshot_index);
/* Spares a start after a crash the batches before that snapshot: asks for a checkpoint, which may
 * make the log dirty, and saves the index of the last segment up to there. */
void log_shorten_opening(struct log *log);
/* Returns the Kafka offset of the first record after a Raft index.  The high watermark for a commit
 * index c is log_offset_after(log, c). */
uint64_t log_offset_after(const struct log *log, uint64_t index);
/* Returns the Raft index of the last record before a Kafka offset.  The high watermark reaches the
 * offset when this index is committed. */
uint64_t log_index_before(const struct log *log, uint64_t offset);
/* Finds the largest term at or below the given one and where it ends (KIP-101, KIP-320).  Returns
 * false when the log knows no such term. */
bool log_term_end_offset(const struct log *log, uint64_t term, uint64_t *term_found,
                         uint64_t *end_offset);
uint64_t log_size_bytes(const struct log *log);
/* Returns the size of the segments that hold any offset in [first_offset, end_offset). */
uint64_t log_size_around(const struct log *log, uint64_t first_offset, uint64_t end_offset);
/* Returns the end of the segment that holds the offset, or UINT64_MAX when none does. */
uint64_t log_segment_end(const struct log *log, uint64_t offset);

/* ---- Reading ---- */

/* Reads the entries (after_index, last_index], up to bytes_max of payload but at least one entry if
 * there is any.  Entries in memory are delivered before log_read() returns, others after a read
 * from file.  done is called exactly once.  It borrows entries and payloads: take references on the
 * bufs to keep them.  Its result is -ENODATA when the log begins after after_index + 1. */
struct log_read {
    uint64_t after_index;
    uint64_t last_index;
    uint64_t bytes_max;
    void (*done)(struct log_read *read, int result, const struct log_entry *entries, size_t count);
    struct io_work work; /* private to the log, like all fields below */
    struct log *log;     /* stays open until done */
    void *private_state;
};
void log_read(struct log *log, struct log_read *read);
/* Keeps the batches after index in memory, as far as the shard's budget allows: the host has still
 * to apply or send them.  Call again after each save. */
void log_keep_after(struct log *log, uint64_t index);
/* Says that no consumer is expected, as on a follower: the log then leaves memory and page cache to
 * other logs.  A fetch ends that. */
void log_set_unread(struct log *log, bool is_unread);
/* Returns true when log_read() delivers all entries after index without a read from file. */
bool log_is_in_memory_after(const struct log *log, uint64_t index);

/* State of one log_fetch() that may have to wait.  The caller embeds it, zeroes it except for
 * resume, and after -EAGAIN leaves it alone until resume is called.  It serves one log only,
 * because it remembers which offsets have no records. */
struct log_wait {
    /* The loop calls this function once for each -EAGAIN: then call log_fetch() again. */
    void (*resume)(struct log_wait *wait);
    struct list_node node; /* private to the log, like all fields below */
    int result;
    uint32_t attempts;
    uint64_t passed_from; /* offset for which log_fetch_records() was called */
    uint64_t passed_to;   /* offset at which that search continues; 0: at passed_from */
    struct {
        uint64_t segment; /* check_number of the segment; 0: none */
        uint64_t from;
        uint64_t to;     /* position in the file up to which batches were checked */
        uint64_t offset; /* base offset of the batch at that position */
    } checked;
};

/* Whole batches for a consumer, from the batch that holds the offset up to limit_offset and
 * bytes_max, but at least one (KIP-74).  They are either a file range, whose pages are in memory
 * and whose batches were checked recently (log/checked.h), or slices of memory. */
struct log_fetched {
    struct io_file *file; /* a reference that the caller releases; NULL: slices */
    uint64_t position;
    uint64_t length_bytes; /* 0: the log has no batch below limit_offset */
    uint64_t end_offset;   /* of the last batch; 0: none */
    uint32_t slice_count;
    /* Each buf has a reference that the caller releases.  The array is the last field, so that a
     * caller that stores the struct can leave out the unused slices. */
    struct buf_slice slices[64];
};
/* Fetches batches; the call itself hardly ever waits for the disk.  Returns -ERANGE when offset is
 * below the start offset or above limit_offset; -EAGAIN when data must come from disk first (the
 * log stays open until wait->resume); -EBADMSG when the data is damaged; another errno when reading
 * failed. */
int log_fetch(struct log *log, uint64_t offset, uint64_t limit_offset, uint64_t bytes_max,
              struct log_fetched *fetched, struct log_wait *wait);
/* Fetches like log_fetch(), but skips parts of a compacted log without records as long as a record
 * follows.  The batches may therefore begin after offset. */
int log_fetch_records(struct log *log, uint64_t offset, uint64_t limit_offset, uint64_t bytes_max,
                      struct log_fetched *fetched, struct log_wait *wait);
void log_fetched_release(struct log_fetched *fetched);

/* Finds the first batch from from_offset to limit_offset whose header reaches timestamp_ms.
 * done is called once with the batch's bytes, which may be compressed; the caller looks for the
 * record.  batch.length_bytes is 0 when no batch matches. */
struct log_find_time {
    int64_t timestamp_ms;
    uint64_t from_offset;
    uint64_t limit_offset;
    void (*done)(struct log_find_time *find, int result, struct buf_slice batch);
    struct io_work work; /* private to the log, like all fields below */
    struct log *log;
    void *private_state;
};
void log_find_time(struct log *log, struct log_find_time *find);
/* Finds offset and timestamp of the batch with the largest timestamp below limit_offset.  Returns
 * false when the log has no record there. */
bool log_max_timestamp(const struct log *log, uint64_t limit_offset, int64_t *timestamp_ms,
                       uint64_t *batch_base_offset);

/* ---- Retention and deletion ---- */

struct log_retention {
    int64_t retention_ms;    /* -1: no limit */
    int64_t retention_bytes; /* -1: no limit */
    uint64_t kept_offsets;   /* the limits spare this many offsets at the log's end */
    bool caps_timestamps;    /* a record is at least as old as its append, whatever its timestamp */
};
/* Drops whole segments at the beginning that are too old, exceed the size, or lie below the start
 * offset.  Entries above the commit index or the applier's newest snapshot stay.  Returns true when
 * the first index moved: the caller must submit then, and the files are unlinked after that submit,
 * off the loop. */
bool log_apply_retention(struct log *log, const struct log_retention *retention, int64_t now_ms);
/* Returns true when retention would drop the first segment if a newer snapshot covered it. */
bool log_awaits_snapshot(const struct log *log, const struct log_retention *retention,
                         int64_t now_ms);
/* Returns true when retention would drop the first segment once that is committed, durable and in a
 * snapshot. */
bool log_has_unwanted(const struct log *log, const struct log_retention *retention, int64_t now_ms);
/* Returns the end of the segments that retention would drop if a snapshot covered them, or 0. */
uint64_t log_retention_end(const struct log *log, const struct log_retention *retention,
                           int64_t now_ms);
/* Moves the start offset of this replica alone; durable with the next submit. */
void log_set_start_offset(struct log *log, uint64_t offset);

/* ---- The applier's snapshot, kept beside the log ---- */

/* Replaces the snapshot's file atomically and durably.  The file holds a checksum and the position
 * of the snapshot.  May block. */
int log_snapshot_write(const char *directory, uint64_t index, uint64_t term, uint64_t next_offset,
                       const void *content, size_t length);
/* Reads the snapshot into a new buf, which the caller releases.  Returns -ENOENT when there is none
 * and -EBADMSG when it is damaged.  May block. */
int log_snapshot_read(const char *directory, uint64_t *index, uint64_t *term, uint64_t *next_offset,
                      struct buf **content);

#endif
