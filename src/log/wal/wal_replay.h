/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_replay.h -- the steps of a replay, which a salvage takes too.
 *
 * Results: 0, or a negative errno with a message in the replay's error.
 * Locality: where blocking is allowed, before any log is open.
 *
 * Private: for this folder alone.
 */
#ifndef LOG_WAL_WAL_REPLAY_H
#define LOG_WAL_WAL_REPLAY_H

#include "log/wal/wal_files.h"

#include <errno.h>

#define WAL_GENERATION_FILE_BYTES_MAX (WAL_BLOCK_BYTES + WAL_FILE_BYTES_MAX)

struct wal_only_copies; /* wal.h */

struct wal_found {
    uint32_t shard;
    bool has_generations;
};

struct wal_replay {
    const char *directory;
    const char *logs_directory;
    const struct wal_only_copies *only_copies; /* NULL: no log is one */
    struct wal_extent *missing; /* names each absent or shortened file of these; has no data */
    size_t missing_count;
    size_t missing_capacity;
    size_t written_count; /* of the present stream's extents */
    void (*peek)(const struct wal_extent *extent, void *context); /* in place of all writes */
    void *peek_context;
    struct wal_found *streams;
    size_t stream_count;
    size_t stream_capacity;
    char *error;
    size_t error_size;
};

/* Returns true when a failure tells of the file itself, and not of the disk or the process. */
static inline bool wal_is_lost(int result)
{
    return result == -ENOENT || result == -EBADMSG || result == -EFBIG || result == -EISDIR ||
           result == -ENOTDIR;
}

/* Calls visit for each stream of which any file is left, up to the first failure. */
int wal_replay_each(const char *directory, const char *logs_folder,
                    const struct wal_only_copies *only_copies, char *error, size_t error_size,
                    int (*visit)(struct wal_replay *replay, const struct wal_found *found));
/* Checks a stream, writes its live generations and closes it. */
int wal_replay_stream(struct wal_replay *replay, const struct wal_found *found);
/* Writes and syncs the extents of a generation.  A salvage writes behind no gap. */
int wal_replay_write(struct wal_replay *replay, struct wal_generation *generation, bool is_salvage);
/* Describes the result of a call on a path if it is a failure.  A lost file gives -EBADMSG. */
int wal_replay_checked(struct wal_replay *replay, const char *path, int result);

#endif
