/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_salvage.c -- writes what is left of damaged write-ahead streams, and sets their files aside.
 *
 * A retired generation must never be written: its files may have been cut or compacted since.  Any
 * file here may be an older copy, so the newest of state, labels and note decides which generations
 * are live.
 */
#include "base/memory.h"
#include "base/trace.h"
#include "log/segment.h"
#include "log/wal/wal.h"
#include "log/wal/wal_replay.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* The files of a stream, in the order in which they are set aside. */
enum { EVEN_GENERATION, ODD_GENERATION, NOTE, STATE, FILE_COUNT };

struct remains {
    struct wal_replay *replay;
    bool are_logs_given_up;
    struct wal_files files;
    char *paths[FILE_COUNT];
    bool is_whole[FILE_COUNT];       /* of a generation: its label */
    struct wal_note notes[NOTE + 1]; /* both labels, and the note */
    struct wal_state state;
    struct buf *generations[2]; /* NULL: lost */
};

/* ---- Reading ---- */

/* Returns 0 also when the file is lost. */
static int tolerated(struct remains *remains, const char *path, int result)
{
    return wal_replay_checked(remains->replay, path, wal_is_lost(result) ? 0 : result);
}

static int read_file(struct remains *remains, size_t file)
{
    const struct wal_files *files = &remains->files;
    int result = file == STATE  ? wal_files_read_state(files, &remains->state)
                 : file == NOTE ? wal_files_read_note(files, &remains->notes[NOTE])
                                : wal_files_read_label(files, file, &remains->notes[file]);
    remains->is_whole[file] = result == 0;
    if (file < NOTE && (result == 0 || wal_is_lost(result))) {
        result = io_path_read(remains->paths[file], WAL_GENERATION_FILE_BYTES_MAX,
                              &remains->generations[file]);
    }
    return tolerated(remains, remains->paths[file], result);
}

/* ---- Choosing the generations ---- */

static const struct wal_note *newest_note(const struct remains *remains)
{
    const struct wal_note *newest = NULL;
    for (size_t file = 0; file <= NOTE; file++) {
        const struct wal_note *note = &remains->notes[file];
        if (remains->is_whole[file] && (newest == NULL || note->made_ms >= newest->made_ms)) {
            newest = note;
        }
    }
    return newest;
}

static bool has_salt(const struct remains *remains, size_t file, uint64_t salt)
{
    return remains->is_whole[file] && remains->notes[file].salt == salt;
}

/* Returns the first generation that is surely live, with the salt of its stream, or 0. */
static uint64_t find_first_generation(const struct remains *remains, uint64_t *salt)
{
    const struct wal_state *state = &remains->state;
    const struct wal_note *newest = newest_note(remains);
    if (newest == NULL) {
        *salt = state->salt;
        return remains->is_whole[STATE] ? state->first_generation : 0;
    }
    *salt = newest->salt;
    uint64_t last_generation = 0;
    if (remains->is_whole[STATE]) {
        bool is_own = state->salt == *salt && state->version == WAL_FORMAT_VERSION_NOTES;
        if (is_own ? state->first_generation == 0 : !has_salt(remains, NOTE, *salt)) {
            return 0; /* closed, or the generations are those of an earlier start */
        }
        last_generation = is_own ? state->first_generation + 1 : 0;
    }
    for (size_t file = 0; file < NOTE; file++) {
        if (has_salt(remains, file, *salt) && remains->notes[file].generation > last_generation) {
            last_generation = remains->notes[file].generation;
        }
    }
    bool is_older =
        has_salt(remains, NOTE, *salt) && remains->notes[NOTE].generation > last_generation;
    return last_generation == 0 || is_older ? 0 : last_generation - 1;
}

/* Searches both files, which may have been exchanged.  A head of a later generation shows that
 * first_generation comes from an older copy of the state file. */
static int write_generation(struct remains *remains, uint64_t salt, uint64_t first_generation,
                            uint64_t number)
{
    struct wal_generation generation = {0};
    bool is_live = true;
    for (size_t file = 0; file < NOTE; file++) {
        const struct buf *content = remains->generations[file];
        if (content != NULL && wal_generation_gather(content->data, content->length_bytes, salt,
                                                     number, &generation) > first_generation + 1) {
            is_live = false;
        }
    }
    int result = is_live ? wal_replay_write(remains->replay, &generation, true) : 0;
    memory_free(generation.extents);
    return result == WAL_LOGS_MISSING && remains->are_logs_given_up ? 0 : result;
}

static int write_generations(struct remains *remains)
{
    uint64_t salt = 0;
    uint64_t first_generation = find_first_generation(remains, &salt);
    if (first_generation == 0) {
        return 0;
    }
    int result = write_generation(remains, salt, first_generation, first_generation);
    return result < 0 ? result
                      : write_generation(remains, salt, first_generation, first_generation + 1);
}

/* ---- Setting aside ---- */

static char *aside_path(const char *path, uint32_t number)
{
    size_t size = strlen(path) + 32;
    char *aside = memory_allocate(size);
    snprintf(aside, size, "%s.damaged-%" PRIu32, path, number);
    return aside;
}

/* Returns the first number that no file of the shard has, or 0. */
static uint32_t find_number(const struct remains *remains)
{
    for (uint32_t number = 1; number <= WAL_ASIDE_MAX; number++) {
        bool is_taken = false;
        for (size_t file = 0; file < FILE_COUNT; file++) {
            char *aside = aside_path(remains->paths[file], number);
            is_taken = is_taken || io_path_exists(aside);
            memory_free(aside);
        }
        if (!is_taken) {
            return number;
        }
    }
    return 0;
}

/* Renames the files [first, end) of one directory durably. */
static int rename_files(struct remains *remains, size_t first, size_t end, const char *directory,
                        uint32_t number)
{
    int result = 0;
    for (size_t file = first; file < end && result == 0; file++) {
        char *aside = aside_path(remains->paths[file], number);
        result = tolerated(remains, aside, io_path_rename(remains->paths[file], aside));
        memory_free(aside);
    }
    return result < 0 ? result : tolerated(remains, directory, io_directory_sync(directory));
}

/* The generations go first: a repeated salvage needs the other files to tell which generations are
 * live. */
static int set_aside(struct remains *remains)
{
    const struct wal_files *files = &remains->files;
    uint32_t number = find_number(remains);
    if (number == 0) {
        snprintf(remains->replay->error, remains->replay->error_size,
                 "cannot replay the write-ahead stream: %s holds %d damaged streams of shard "
                 "%" PRIu32 " already; check the disk, and move the files *.damaged-* and "
                 "wal/*.damaged-* elsewhere",
                 files->directory, WAL_ASIDE_MAX, files->shard);
        return -EEXIST;
    }
    char *folder = log_path(files->directory, WAL_FOLDER);
    int result = rename_files(remains, EVEN_GENERATION, NOTE, folder, number);
    memory_free(folder);
    result =
        result < 0 ? result : rename_files(remains, NOTE, FILE_COUNT, files->directory, number);
    if (result == 0) {
        trace_warn("the files of a damaged write-ahead stream are set aside: shard %" PRIu32
                   ", as *.damaged-%" PRIu32 " in %s",
                   files->shard, number, files->directory);
    }
    return result;
}

static int salvage(struct wal_replay *replay, const struct wal_found *found, bool are_logs_given_up)
{
    int result = wal_replay_stream(replay, found);
    if (result != -EBADMSG && !(result == WAL_LOGS_MISSING && are_logs_given_up)) {
        return result;
    }
    struct remains remains = {.replay = replay,
                              .are_logs_given_up = are_logs_given_up,
                              .files = {.directory = replay->directory, .shard = found->shard}};
    remains.paths[EVEN_GENERATION] = wal_files_generation_path(&remains.files, 0);
    remains.paths[ODD_GENERATION] = wal_files_generation_path(&remains.files, 1);
    remains.paths[NOTE] = wal_files_note_path(&remains.files);
    remains.paths[STATE] = wal_files_state_path(&remains.files);
    result = 0;
    for (size_t file = 0; file < FILE_COUNT && result == 0; file++) {
        result = read_file(&remains, file);
    }
    result = result < 0 ? result : write_generations(&remains);
    result = result < 0 ? result : set_aside(&remains);
    for (size_t file = 0; file < FILE_COUNT; file++) {
        memory_free(remains.paths[file]);
    }
    buf_release(remains.generations[0]);
    buf_release(remains.generations[1]);
    return result;
}

static int salvage_into_logs(struct wal_replay *replay, const struct wal_found *found)
{
    return salvage(replay, found, false);
}

static int salvage_without_logs(struct wal_replay *replay, const struct wal_found *found)
{
    return salvage(replay, found, true);
}

int wal_salvage(const char *directory, const char *logs_folder, bool are_logs_given_up, char *error,
                size_t error_size)
{
    return wal_replay_each(directory, logs_folder, NULL, error, error_size,
                           are_logs_given_up ? salvage_without_logs : salvage_into_logs);
}
