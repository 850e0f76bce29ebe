/* SPDX-License-Identifier: Apache-2.0
 *
 * wal.h -- the write-ahead stream of a shard: one sync in place of many
 * (docs/internals/design/wal.md).
 *
 * A flush writes the files of the logs as it would without the stream.  It then writes the small
 * appends once more, as one WAL record, and syncs the record in place of their files.  A write-back
 * syncs these files later, and so retires a WAL generation: the records of one pass through a file
 * of the stream.  (The generation of a data directory is another thing.)  With many appends, their
 * writes come later too (wal_deferred.h).
 *
 * Invariant: while a live generation holds bytes of a file, nothing cuts the file, overwrites these
 * bytes, or gives the file's name to another file.  A replay can therefore never do harm.
 *
 * Locality: the shard.  While a job runs, its thread owns the state file and `syncing`.
 */
#ifndef LOG_WAL_WAL_H
#define LOG_WAL_WAL_H

#include "base/map.h"
#include "log/log.h"
#include "log/wal/wal_deferred.h"
#include "log/wal/wal_files.h"
#include "log/wal/wal_mark.h"
#include "log/wal/wal_reserve.h"

#include <errno.h>
#include <stdatomic.h>

/* Delay of a write-back that only housekeeping waits for. */
#define LOG_WAL_SOON_NS 1000000000ull

#define WAL_LOGS_MISSING (-ENOENT)
#define WAL_ASIDE_MAX 8 /* damaged streams that are kept for each shard */

/* The logs that no other broker could refill. */
struct wal_only_copies {
    bool are_all;
    struct map by_number; /* otherwise those with a value here */
};

/* Writes the content of all write-ahead streams in a data directory into the logs, which lie in
 * <logs_folder>/<number>, and closes these streams.  Call it before any log is opened.  May block.
 * After a failure no log may be opened, and error says why.  Two results leave the files of the
 * stream unchanged, and wal_salvage() repairs them:
 *
 *     -EBADMSG          a file of a stream is missing, damaged or an older copy
 *     WAL_LOGS_MISSING  live generations hold bytes, but the folder of the logs is missing or empty
 *     WAL_LOGS_MISSING  a file of an only copy is missing, or ends before its live extents
 *
 * Missing or short files of other logs do not fail a replay.  only_copies may be NULL. */
int log_wal_replay(const char *directory, const char *logs_folder,
                   const struct wal_only_copies *only_copies, char *error, size_t error_size);

/* Shows each extent that log_wal_replay() would write, and changes no file.  Its data is borrowed
 * for the call.  Fails as log_wal_replay() does for a damaged stream.  May block. */
int log_wal_peek(const char *directory,
                 void (*peek)(const struct wal_extent *extent, void *context), void *context,
                 char *error, size_t error_size);

/* Replays like log_wal_replay(), but accepts the loss of what damaged streams held.  It writes and
 * syncs their whole records that are surely live and leave no gap in a file.  It then renames their
 * files to <name>.damaged-<n>, and deletes none.  After 0 the next replay succeeds; after a crash
 * the call may be repeated.  Returns -EEXIST when a shard has WAL_ASIDE_MAX such streams already,
 * or another negative errno; error says why.  The logs may only be unmounted, so WAL_LOGS_MISSING
 * stays a failure without are_logs_given_up.  May block. */
int wal_salvage(const char *directory, const char *logs_folder, bool are_logs_given_up, char *error,
                size_t error_size);

struct log_flush_job;

enum wal_job {
    WAL_JOB_NONE,
    WAL_JOB_CREATE,
    WAL_JOB_WRITE_BACK,
    WAL_JOB_GROW_RESERVE,
    WAL_JOB_SHRINK,
    WAL_JOB_REMOVE,
};

/* Files whose appends only a generation has made durable; references. */
struct wal_unsynced {
    struct io_file **files;
    size_t count;
    size_t capacity;
};

struct log_wal {
    struct log_stream *stream;
    struct log_wal_options options;
    struct wal_files files;
    bool is_open;            /* the files take records */
    uint32_t file_bytes[2];  /* from the position of the generation on */
    uint32_t file_bytes_max; /* size up to which a file may grow */

    /* Oldest live generation.  Invariant: generation or generation - 1. */
    uint64_t first_generation;
    uint64_t generation; /* the generation that takes new records */
    uint32_t generation_bytes;
    uint8_t generation_chance; /* drawn for each generation */
    uint32_t previous_generation_bytes;
    uint32_t label_file_bytes;    /* as the label of the generation tells them */
    uint64_t label_ns;            /* time up to which the label tells all records */
    struct wal_unsynced unsynced; /* of the generation */
    struct wal_unsynced syncing;  /* of the generation before, during its write-back */
    bool is_record_flying;
    struct wal_deferred deferred;
    struct wal_reserve reserve;

    /* Time of the next job: the end of the generation, or of a pause.  UINT64_MAX: none is planned.
     */
    uint64_t due_ns;
    struct io_timer timer;
    enum wal_job job;
    struct io_work work;
    int job_result;
    _Atomic uint64_t progress; /* number of files written or synced outside flushes */
    uint64_t free_bytes;       /* of the disk, as the newest job found them */
    bool is_ending;
    _Atomic bool
        is_abandoned; /* no job starts any more, and live generations stay for the next start */
};

/* Notes a record of whole blocks in the flush that starts now. */
void log_wal_record_added(struct log_wal *wal, uint32_t length_bytes);
/* Starts the writes or the job that are due. */
void log_wal_advance(struct log_wal *wal);
/* Ends the stream after an error outside a flush, and tells the host. */
void log_wal_fail(struct log_wal *wal, int error);

/* The other functions accept NULL for wal: a stream without a write-ahead stream. */

static inline bool log_wal_holds(const struct log_wal *wal, const struct log_wal_mark *mark)
{
    return wal != NULL && mark->generation >= wal->first_generation;
}

static inline bool log_wal_is_writing_deferred(const struct log_wal *wal)
{
    return wal != NULL && wal->deferred.is_writing;
}

/* Asks that the write-back of a generation begins within delay_ns, if the generation is live. */
void log_wal_hurry(struct log_wal *wal, uint64_t generation, uint64_t delay_ns);
/* Notes that a flush has ended, and starts a job that is due. */
void log_wal_flush_ended(struct log_wal *wal, bool has_record);
void log_wal_free(struct log_wal *wal);

/* wal_record.c: returns false when the flush cuts a segment that a live generation holds.  The
 * flush must then wait for log_stream_resume(). */
bool log_wal_admits(struct log_wal *wal, const struct log_flush *flush);
/* Returns whether a record could stand in for the syncs of the log's changes. */
bool log_wal_may_cover(const struct log_wal *wal, const struct log *log);

/* These functions are only for logs that a record may cover. */

/* Adds the log's changes to the length of the next record, which begins at 0.  Returns false when
 * they do not fit. */
bool log_wal_make_room(const struct log_wal *wal, const struct log *log, uint64_t *record_bytes);
void log_wal_note_overflow(struct log_wal *wal);
/* Adds that record to the flush, in place of its syncs. */
void log_wal_cover(struct log_wal *wal, struct log_flush_job *job);

#endif
