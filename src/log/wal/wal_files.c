/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_files.c -- makes and removes the files of a write-ahead stream; its state and its notes.
 */
#include "log/wal/wal_files.h"

#include "base/memory.h"
#include "log/segment.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

char *wal_files_state_path(const struct wal_files *files)
{
    char name[32];
    snprintf(name, sizeof name, WAL_STATE_PREFIX "%" PRIu32 WAL_STATE_SUFFIX, files->shard);
    return log_path(files->directory, name);
}

char *wal_files_generation_path(const struct wal_files *files, uint64_t generation)
{
    char name[32];
    snprintf(name, sizeof name, WAL_FOLDER "/%" PRIu32 ".%" PRIu64, files->shard, generation % 2);
    return log_path(files->directory, name);
}

static char *stream_path(const struct wal_files *files, const char *suffix)
{
    char name[32];
    snprintf(name, sizeof name, WAL_NOTE_PREFIX "%" PRIu32 "%s", files->shard, suffix);
    return log_path(files->directory, name);
}

char *wal_files_note_path(const struct wal_files *files)
{
    return stream_path(files, WAL_NOTE_SUFFIX);
}

/* ---- Reading ---- */

int wal_files_read_state(const struct wal_files *files, struct wal_state *state)
{
    struct buf *content = NULL;
    char *path = wal_files_state_path(files);
    int result = io_path_read(path, WAL_STATE_BYTES, &content);
    if (result == 0 && !wal_state_decode(content->data, content->length_bytes, state)) {
        result = -EBADMSG;
    }
    buf_release(content);
    memory_free(path);
    return result;
}

/* Frees the path. */
static int read_note_at(const struct wal_files *files, char *path, uint64_t position,
                        struct wal_note *note)
{
    uint8_t bytes[WAL_NOTE_BYTES];
    size_t length = 0;
    struct io_file *file = NULL;
    int result = io_file_open(&file, path, IO_OPEN_READ);
    result = result < 0 ? result : io_file_read(file, position, bytes, sizeof bytes, &length);
    if (result == 0 && (!wal_note_decode(bytes, length, note) || note->shard != files->shard)) {
        result = -EBADMSG;
    }
    io_file_release(file);
    memory_free(path);
    return result;
}

int wal_files_read_note(const struct wal_files *files, struct wal_note *note)
{
    return read_note_at(files, wal_files_note_path(files), 0, note);
}

int wal_files_read_label(const struct wal_files *files, uint64_t generation, struct wal_note *label)
{
    int result = read_note_at(files, wal_files_generation_path(files, generation), 0, label);
    return result == -EBADMSG ? read_note_at(files, wal_files_generation_path(files, generation),
                                             WAL_SPARE_LABEL_POSITION, label)
                              : result;
}

/* ---- Writing ---- */

void wal_files_encode_note(const struct wal_files *files, uint64_t generation,
                           uint32_t generation_bytes, uint32_t file_bytes,
                           uint8_t bytes[WAL_NOTE_BYTES])
{
    wal_note_encode(bytes, &(struct wal_note){.salt = files->salt,
                                              .made_ms = files->made_ms,
                                              .shard = files->shard,
                                              .generation = generation,
                                              .generation_bytes = generation_bytes,
                                              .file_bytes = file_bytes});
}

int wal_files_label(struct wal_files *files, uint64_t generation, uint32_t file_bytes)
{
    uint8_t label[WAL_NOTE_BYTES];
    wal_files_encode_note(files, generation, 0, file_bytes, label);
    int result = io_file_write(files->generations[generation % 2], WAL_SPARE_LABEL_POSITION, label,
                               sizeof label);
    result = result < 0 ? result
                        : io_file_write(files->generations[generation % 2], 0, label, sizeof label);
    return result < 0 ? result : io_file_sync(files->generations[generation % 2]);
}

static int remove_note(const struct wal_files *files)
{
    char *path = wal_files_note_path(files);
    int result = io_path_remove(path);
    memory_free(path);
    return result < 0 ? result : io_directory_sync(files->directory);
}

static int create_note(struct wal_files *files, uint64_t generation)
{
    uint8_t note[WAL_NOTE_BYTES];
    wal_files_encode_note(files, generation, 0, 0, note);
    char *path = wal_files_note_path(files);
    int result = io_path_replace(path, note, sizeof note);
    result = result < 0 ? result : io_file_open(&files->note, path, IO_OPEN_WRITE);
    memory_free(path);
    return result;
}

/* Also syncs the data directory, and with it the name of the folder. */
static int create_closed_state(struct wal_files *files)
{
    uint8_t content[WAL_STATE_BYTES] = {0};
    const struct wal_state closed = {.version = files->version};
    wal_slot_encode(content, &closed);
    wal_slot_encode(content + WAL_BLOCK_BYTES, &closed);
    char *path = wal_files_state_path(files);
    int result = io_path_replace(path, content, sizeof content);
    result = result < 0 ? result : io_file_open(&files->state, path, IO_OPEN_WRITE);
    memory_free(path);
    return result;
}

static int create_generation(struct wal_files *files, uint64_t generation)
{
    char *path = wal_files_generation_path(files, generation);
    struct io_file **file = &files->generations[generation % 2];
    int result = io_file_open(file, path, IO_OPEN_CREATE);
    memory_free(path);
    result = result < 0 ? result : io_file_truncate(*file, WAL_BLOCK_BYTES);
    return result < 0 ? result : wal_files_label(files, generation, 0);
}

int wal_files_create(struct wal_files *files, uint64_t first_generation)
{
    char *folder = log_path(files->directory, WAL_FOLDER);
    int result = io_directory_make(folder);
    result = result < 0 ? result : remove_note(files);
    result = result < 0 ? result : create_closed_state(files);
    result = result < 0 ? result : create_generation(files, first_generation);
    result = result < 0 ? result : create_generation(files, first_generation + 1);
    result = result < 0 ? result : io_directory_sync(folder);
    result = result < 0 ? result : wal_files_set_first_generation(files, first_generation);
    result = result < 0 ? result : create_note(files, first_generation);
    memory_free(folder);
    if (result < 0) {
        wal_files_release(files);
    }
    return result;
}

/* Writes in place, which needs no space on a full disk.  A crash tears at most one slot. */
int wal_files_set_first_generation(struct wal_files *files, uint64_t first_generation)
{
    uint8_t slot[WAL_SLOT_BYTES];
    wal_slot_encode(slot, &(struct wal_state){.version = files->version,
                                              .salt = files->salt,
                                              .first_generation = first_generation});
    int result = 0;
    for (uint64_t i = 0; i < 2 && result == 0; i++) {
        result = io_file_write(files->state, (i ^ files->first_slot) * WAL_BLOCK_BYTES, slot,
                               sizeof slot);
        result = result < 0 ? result : io_file_sync(files->state);
    }
    return result;
}

int wal_files_remove(struct wal_files *files)
{
    int result = wal_files_set_first_generation(files, 0);
    wal_files_release(files);
    for (uint64_t generation = 0; generation < 2 && result == 0; generation++) {
        char *path = wal_files_generation_path(files, generation);
        result = io_path_remove(path);
        memory_free(path);
    }
    return result < 0 ? result : wal_files_free_reserve(files);
}

int wal_files_hold_reserve(const struct wal_files *files, uint64_t bytes)
{
    char *path = stream_path(files, ".room");
    int result = io_path_hold(path, bytes);
    memory_free(path);
    return result;
}

int wal_files_free_reserve(const struct wal_files *files)
{
    char *path = stream_path(files, ".room");
    int result = io_path_remove(path);
    memory_free(path);
    return result;
}

void wal_files_release(struct wal_files *files)
{
    io_file_release(files->state);
    io_file_release(files->generations[0]);
    io_file_release(files->generations[1]);
    io_file_release(files->note);
    files->note = NULL;
    files->state = NULL;
    files->generations[0] = NULL;
    files->generations[1] = NULL;
}
