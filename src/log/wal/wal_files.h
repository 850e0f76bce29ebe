/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_files.h -- the files of a shard's write-ahead stream, in the data directory:
 *
 *     shard-<n>.state        names the live generations, or says that the stream is closed
 *     wal/<n>.0, wal/<n>.1   the even and the odd generations
 *     stream-<n>.note        version 2: the end of the newest durable record
 *     stream-<n>.room        occupies the space that the deferred appends will need
 *
 * The state file is made first and never removed, and it says "closed" before the generations go.
 * No crash can therefore look like the loss of a file, or of the folder.
 *
 * The note file is made last, and goes only before the state file gets another salt.  A note thus
 * proves a state file with its salt, also when that file and the folder are lost together.
 *
 * Results: 0 or a negative errno.
 * Locality: where blocking is allowed.
 */
#ifndef LOG_WAL_WAL_FILES_H
#define LOG_WAL_WAL_FILES_H

#include "io/file.h"
#include "log/wal/wal_format.h"

#define WAL_FOLDER "wal"
#define WAL_STATE_PREFIX "shard-"
#define WAL_STATE_SUFFIX ".state"
#define WAL_NOTE_PREFIX "stream-"
#define WAL_NOTE_SUFFIX ".note"

struct wal_files {
    const char *directory; /* the data directory; borrowed */
    uint32_t shard;
    uint32_t version;
    uint64_t salt;
    int64_t made_ms;
    uint32_t first_slot; /* the slot to overwrite first: the other one is known to be whole */
    struct io_file *state;
    struct io_file *generations[2];
    struct io_file *note;
};

static inline bool wal_files_have_notes(const struct wal_files *files)
{
    return files->version == WAL_FORMAT_VERSION_NOTES;
}

/* These functions return a path, which the caller frees. */
char *wal_files_state_path(const struct wal_files *files);
char *wal_files_generation_path(const struct wal_files *files, uint64_t generation);
char *wal_files_note_path(const struct wal_files *files);

/* These functions return -EBADMSG when the content is invalid, or of another shard. */
int wal_files_read_state(const struct wal_files *files, struct wal_state *state);
int wal_files_read_note(const struct wal_files *files, struct wal_note *note);
int wal_files_read_label(const struct wal_files *files, uint64_t generation,
                         struct wal_note *label);

/* Makes the files of a stream that begins with first_generation.  Each generation's file has one
 * block. */
int wal_files_create(struct wal_files *files, uint64_t first_generation);
/* Encodes a note of this stream.  Blocks nowhere. */
void wal_files_encode_note(const struct wal_files *files, uint64_t generation,
                           uint32_t generation_bytes, uint32_t file_bytes,
                           uint8_t bytes[WAL_NOTE_BYTES]);
/* Makes durable that the file of a generation holds nothing of it yet, and has this size.  Does
 * nothing in version 1. */
int wal_files_label(struct wal_files *files, uint64_t generation, uint32_t file_bytes);
/* Makes durable that the generations before first_generation are never replayed. */
int wal_files_set_first_generation(struct wal_files *files, uint64_t first_generation);
/* Makes durable that the stream is closed, and removes the files of its generations. */
int wal_files_remove(struct wal_files *files);
/* Lets the reserve file grow to this size.  Returns -EOPNOTSUPP when the file system cannot hold
 * space. */
int wal_files_hold_reserve(const struct wal_files *files, uint64_t bytes);
int wal_files_free_reserve(const struct wal_files *files);
void wal_files_release(struct wal_files *files);

#endif
