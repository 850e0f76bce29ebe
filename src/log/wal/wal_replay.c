/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_replay.c -- writes the live generations of all write-ahead streams into the files of the
 * logs.
 *
 * Every extent holds bytes at their final place, so a replay that a crash interrupts is simply
 * repeated.  Extents are written by ascending position, so a gap shows a shortened file.  Bytes
 * that a file seems to have are written all the same: after a failed sync the page cache shows more
 * than the disk has.
 */
#include "log/wal/wal_replay.h"

#include "base/array.h"
#include "base/trace.h"
#include "io/file_pool.h"
#include "log/control_log.h"
#include "log/log.h"
#include "log/segment.h"
#include "log/wal/wal.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TARGETS_AT_ONCE 256
#define JOINED_BYTES (256u << 10)
#define SHARD_DIGITS_MAX 9

/* A file of a log, with its extents of one generation. */
struct target {
    char *path;
    struct io_file_pool *pool; /* its sync will follow; NULL: none */
    const struct wal_extent *extents;
    size_t extent_count;
    bool may_leave_hole;
    bool is_absent;
    size_t written_count; /* of the extents; fewer: the file is absent, or ends before the rest */
    int result;
};

static int damaged(struct wal_replay *replay, const char *path, uint32_t position,
                   const char *problem)
{
    snprintf(
        replay->error, replay->error_size,
        "the write-ahead stream is damaged: %s: position %" PRIu32
        ": %s; delete nothing before you have read \"Files lost\" in docs/operating/EMERGENCIES.md",
        path, position, problem);
    return -EBADMSG;
}

int wal_replay_checked(struct wal_replay *replay, const char *path, int result)
{
    if (wal_is_lost(result)) {
        return damaged(replay, path, 0,
                       result == -ENOENT ? "the file is missing" : "the content is invalid");
    }
    if (result < 0) {
        snprintf(replay->error, replay->error_size, "cannot replay the write-ahead stream: %s: %s",
                 path, strerror(-result));
    }
    return result;
}

/* ---- Writing extents ---- */

static int compare_numbers(uint64_t left, uint64_t right)
{
    return left < right ? -1 : left > right;
}

static int compare_files(const struct wal_extent *left, const struct wal_extent *right)
{
    int order = compare_numbers(left->log_number, right->log_number);
    return order != 0 ? order : compare_numbers(left->segment_base, right->segment_base);
}

static int compare_extents(const void *left, const void *right)
{
    const struct wal_extent *one = left;
    const struct wal_extent *other = right;
    int order = compare_files(one, other);
    return order != 0 ? order : compare_numbers(one->position, other->position);
}

static char *folder_of(const struct wal_replay *replay, const struct wal_extent *extent)
{
    char name[24];
    snprintf(name, sizeof name, "%" PRIu64, extent->log_number);
    return log_path(replay->logs_directory, name);
}

static char *path_of(const struct wal_replay *replay, const struct wal_extent *extent)
{
    char *directory = folder_of(replay, extent);
    char *path = extent->segment_base == WAL_CONTROL_LOG
                     ? log_path(directory, CONTROL_LOG_NAME)
                     : log_segment_path(directory, extent->segment_base, LOG_SEGMENT_SUFFIX);
    memory_free(directory);
    return path;
}

/* Joins extents that follow each other in the file, so that small ones do not cost a call each. */
static int write_extents(struct io_file *file, const struct wal_extent *extents, size_t count)
{
    int result = 0;
    for (size_t from = 0, to = 0; from < count && result == 0; from = to) {
        size_t length = 0;
        while (to < count && length < JOINED_BYTES &&
               extents[to].position == extents[from].position + length) {
            length += extents[to++].length_bytes;
        }
        uint8_t *joined = memory_allocate(length);
        for (size_t i = from; i < to; i++) {
            memcpy(joined + (extents[i].position - extents[from].position), extents[i].data,
                   extents[i].length_bytes);
        }
        result = io_file_write(file, extents[from].position, joined, length);
        memory_free(joined);
    }
    return result;
}

/* Returns how many of the extents continue a file of this size without a gap. */
static size_t count_before_gap(const struct target *target, uint64_t size)
{
    size_t count = 0;
    for (; count < target->extent_count && target->extents[count].position <= size; count++) {
        const struct wal_extent *extent = &target->extents[count];
        uint64_t end = (uint64_t)extent->position + extent->length_bytes;
        size = end > size ? end : size;
    }
    return count;
}

static void write_target(void *item)
{
    struct target *target = item;
    struct io_file *file = NULL;
    int64_t modified_ms = 0;
    uint64_t size = 0;
    const struct wal_extent *last = &target->extents[target->extent_count - 1];
    int result = io_file_open(&file, target->path, IO_OPEN_WRITE);
    target->is_absent = wal_is_lost(result);
    if (target->is_absent) {
        return; /* retention removed the file, or the opening of its log will miss it */
    }
    bool is_covered =
        result == 0 && target->pool != NULL && io_file_pool_add(target->pool, file, target->path);
    result = result < 0 ? result : io_file_modified_ms(file, &modified_ms);
    result = result < 0 ? result : io_file_size(file, &size);
    target->written_count =
        target->may_leave_hole ? target->extent_count : count_before_gap(target, size);
    result = result < 0 ? result : write_extents(file, target->extents, target->written_count);
    if (result == 0) {
        /* The file's time is the age of records without a timestamp.  A file that had lost its end
         * has lost that time too. */
        if (size >= (uint64_t)last->position + last->length_bytes) {
            (void)io_file_set_modified_ms(file, modified_ms);
        }
        result = is_covered ? 0 : io_file_sync(file);
    }
    io_file_release(file);
    target->result = result;
}

static bool is_only_copy(const struct wal_replay *replay, uint64_t log_number)
{
    const struct wal_only_copies *only_copies = replay->only_copies;
    return only_copies != NULL &&
           (only_copies->are_all || map_get(&only_copies->by_number, log_number) != NULL);
}

/* Bytes behind a gap restore the size of a shortened file.  The opening of a log reads only the end
 * of its segments, and would miss such a hole there.  It reads all of the control log, where the
 * hole is the only sign of a lost vote. */
static bool hole_shows_loss(const struct wal_replay *replay, const struct wal_extent *file)
{
    return file->segment_base == WAL_CONTROL_LOG && !is_only_copy(replay, file->log_number);
}

static void account_for(struct wal_replay *replay, const struct target *target)
{
    size_t skipped_count = target->extent_count - target->written_count;
    replay->written_count += target->written_count;
    if (skipped_count > 0 && is_only_copy(replay, target->extents[0].log_number)) {
        array_reserve(replay->missing, replay->missing_capacity, replay->missing_count + 1);
        replay->missing[replay->missing_count++] = target->extents[0];
    } else if (skipped_count > 0 && !target->is_absent) {
        trace_warn("the write-ahead stream cannot continue a file that was cut short: %s: %zu "
                   "writes are left out",
                   target->path, skipped_count);
    }
}

static int write_targets(struct wal_replay *replay, const struct wal_generation *generation,
                         struct io_file_pool *pool, bool is_salvage)
{
    struct target targets[TARGETS_AT_ONCE];
    void *items[TARGETS_AT_ONCE];
    int result = 0;
    for (size_t next = 0; next < generation->extent_count && result == 0;) {
        uint32_t count = 0;
        for (; count < TARGETS_AT_ONCE && next < generation->extent_count; count++) {
            const struct wal_extent *first = &generation->extents[next];
            targets[count] =
                (struct target){.path = path_of(replay, first),
                                .pool = pool,
                                .extents = first,
                                .may_leave_hole = !is_salvage && hole_shows_loss(replay, first)};
            items[count] = &targets[count];
            for (; next < generation->extent_count &&
                   compare_files(first, &generation->extents[next]) == 0;
                 next++) {
                targets[count].extent_count++;
            }
        }
        io_run_side_by_side(write_target, items, count);
        for (uint32_t i = 0; i < count; i++) {
            result = result < 0 ? result
                                : wal_replay_checked(replay, targets[i].path, targets[i].result);
            if (result == 0) {
                account_for(replay, &targets[i]);
            }
            memory_free(targets[i].path);
        }
    }
    return result;
}

static bool visit_log(const char *name, void *context)
{
    bool *has_logs = context;
    *has_logs = name[0] >= '1' && name[0] <= '9';
    return !*has_logs;
}

/* Returns true when the log's control log says that the log starts behind this segment. */
static bool is_removed_by_retention(const struct wal_replay *replay, const struct wal_extent *file)
{
    const struct wal_extent control_log = {.log_number = file->log_number,
                                           .segment_base = WAL_CONTROL_LOG};
    char *path = path_of(replay, &control_log);
    struct buf *content = NULL;
    bool is_removed = false;
    if (io_path_read(path, CONTROL_LOG_BYTES_MAX, &content) == 0) {
        struct control_log_state state;
        is_removed = control_log_replay(content->data, content->length_bytes, &state) == 0 &&
                     file->segment_base < state.history.first_offset;
        control_log_state_free(&state);
    }
    buf_release(content);
    memory_free(path);
    return is_removed;
}

/* Only retention removes a file that has live extents; all else waits for log_leave_wal().  So any
 * other missing file may come back, and would then lack them.  Call this after the replay of both
 * generations, because the second may hold the control log's record of the new start. */
static int check_missing_files(struct wal_replay *replay)
{
    for (size_t i = 0; i < replay->missing_count; i++) {
        if (!is_removed_by_retention(replay, &replay->missing[i])) {
            char *path = path_of(replay, &replay->missing[i]);
            snprintf(replay->error, replay->error_size,
                     "cannot replay the write-ahead stream: %s is missing or cut short; put it "
                     "back, or, only if it is lost for good, remove the file meta from the data "
                     "directory",
                     path);
            memory_free(path);
            return WAL_LOGS_MISSING;
        }
    }
    replay->missing_count = 0;
    return 0;
}

/* Without this check, all files on a disk that is not mounted would pass for removed ones. */
static int check_logs_are_there(struct wal_replay *replay)
{
    bool has_logs = false;
    int result = io_directory_list(replay->logs_directory, visit_log, &has_logs);
    if (wal_is_lost(result) || (result == 0 && !has_logs)) {
        snprintf(
            replay->error, replay->error_size,
            "cannot replay the write-ahead stream: %s is missing or empty; mount its disk, or, "
            "only if that disk is lost for good, remove the file meta beside it",
            replay->logs_directory);
        return WAL_LOGS_MISSING;
    }
    return wal_replay_checked(replay, replay->logs_directory, result);
}

int wal_replay_write(struct wal_replay *replay, struct wal_generation *generation, bool is_salvage)
{
    if (generation->extent_count == 0) {
        return 0;
    }
    int result = check_logs_are_there(replay);
    if (result < 0) {
        return result;
    }
    qsort(generation->extents, generation->extent_count, sizeof generation->extents[0],
          compare_extents);
    size_t file_count = 1;
    for (size_t i = 1; i < generation->extent_count; i++) {
        file_count += compare_files(&generation->extents[i - 1], &generation->extents[i]) != 0;
    }
    struct io_file_pool *pool =
        file_count > TARGETS_AT_ONCE ? io_file_pool_new(replay->logs_directory) : NULL;
    bool is_bulk = io_file_pool_sync_pays(pool, file_count);
    result = write_targets(replay, generation, is_bulk ? pool : NULL, is_salvage);
    if (result == 0 && is_bulk) {
        result = wal_replay_checked(replay, replay->logs_directory, io_file_pool_sync(pool));
    }
    io_file_pool_release(pool);
    return result;
}

/* ---- One stream ---- */

/* A stream whose state file is whole. */
struct reading {
    struct wal_replay *replay;
    struct wal_files files;
    uint64_t first_generation;
    bool has_note;
    struct wal_note note;
    struct wal_note known[2]; /* the durable parts of the even and the odd file */
};

static int damaged_generation(const struct reading *reading, uint64_t generation, uint32_t position,
                              const char *problem)
{
    char *path = wal_files_generation_path(&reading->files, generation);
    int result = damaged(reading->replay, path,
                         wal_generation_position(reading->files.version) + position, problem);
    memory_free(path);
    return result;
}

/* The label of the first generation's file is two generations ahead after a crash at the end of a
 * write-back. */
static int read_label(struct reading *reading, uint64_t generation)
{
    struct wal_note *label = &reading->known[generation % 2];
    char *path = wal_files_generation_path(&reading->files, generation);
    int result = wal_replay_checked(reading->replay, path,
                                    wal_files_read_label(&reading->files, generation, label));
    bool is_retired =
        generation == reading->first_generation && label->generation == generation + 2;
    if (result == 0 &&
        (label->salt != reading->files.salt || (label->generation != generation && !is_retired))) {
        result = damaged(reading->replay, path, 0, "the file does not match the state file");
    }
    memory_free(path);
    return result;
}

static int read_labels(struct reading *reading)
{
    uint64_t first = reading->first_generation;
    int result = read_label(reading, first);
    result = result < 0 ? result : read_label(reading, first + 1);
    if (result < 0) {
        return result;
    }
    reading->first_generation += reading->known[first % 2].generation != first;
    const struct wal_note *note = &reading->note;
    struct wal_note *known = &reading->known[note->generation % 2];
    if (reading->has_note && note->generation > known->generation) {
        return damaged_generation(reading, note->generation, 0, "the file is an older copy");
    }
    if (reading->has_note && note->generation == known->generation &&
        note->generation_bytes > known->generation_bytes) {
        known->generation_bytes = note->generation_bytes;
    }
    return 0;
}

/* before is the generation before, or NULL when that one is not live. */
static int check_generation(const struct reading *reading, const struct buf *content,
                            uint64_t number, const struct wal_generation *before,
                            struct wal_generation *generation)
{
    static const char lost[] = "writes that had been made durable are missing";
    const struct wal_note *known = &reading->known[number % 2];
    size_t position = wal_generation_position(reading->files.version);
    if (content->length_bytes < WAL_BLOCK_BYTES ||
        content->length_bytes < position + known->file_bytes) {
        return damaged_generation(reading, number, 0, "the end of the file is missing");
    }
    const char *problem =
        wal_generation_read(content->data + position, content->length_bytes - position,
                            reading->files.salt, number, generation);
    if (problem != NULL || generation->length_bytes < known->generation_bytes) {
        return damaged_generation(reading, number, generation->length_bytes,
                                  problem != NULL ? problem : lost);
    }
    if (before != NULL && generation->previous_generation_bytes > before->length_bytes) {
        return damaged_generation(reading, number - 1, before->length_bytes, lost);
    }
    return 0;
}

/* Leaves only the lengths and the count in generation. */
static int replay_generation(const struct reading *reading, uint64_t number,
                             const struct wal_generation *before, struct wal_generation *generation)
{
    char *path = wal_files_generation_path(&reading->files, number);
    struct wal_replay *replay = reading->replay;
    struct buf *content = NULL;
    int result = io_path_read(path, WAL_GENERATION_FILE_BYTES_MAX, &content);
    if (result < 0) {
        result = wal_replay_checked(replay, path, result);
    } else {
        result = check_generation(reading, content, number, before, generation);
    }
    if (replay->peek != NULL) {
        for (size_t i = 0; result == 0 && i < generation->extent_count; i++) {
            replay->peek(&generation->extents[i], replay->peek_context);
        }
    } else if (result == 0) {
        result = wal_replay_write(replay, generation, false);
    }
    if (result == 0 && replay->peek == NULL && generation->torn_bytes > 0) {
        trace_warn("the write-ahead stream ends in a torn write, which is dropped: %s: %" PRIu32
                   " bytes at position %" PRIu32,
                   path, generation->torn_bytes,
                   wal_generation_position(reading->files.version) + generation->length_bytes);
    }
    memory_free(generation->extents);
    generation->extents = NULL;
    buf_release(content);
    memory_free(path);
    return result;
}

static int replay_generations(struct reading *reading)
{
    struct wal_generation first = {0};
    struct wal_generation second = {0};
    bool has_notes = wal_files_have_notes(&reading->files);
    int result = has_notes ? read_labels(reading) : 0;
    reading->replay->written_count = 0;
    result =
        result < 0 ? result : replay_generation(reading, reading->first_generation, NULL, &first);
    result = result < 0
                 ? result
                 : replay_generation(reading, reading->first_generation + 1, &first, &second);
    result = result < 0 ? result : check_missing_files(reading->replay);
    if (result < 0 || first.extent_count == 0 || reading->replay->peek != NULL) {
        return result;
    }
    trace_info("Replayed %zu writes from the write-ahead stream of shard %" PRIu32,
               reading->replay->written_count, reading->files.shard);
    if (has_notes && !reading->has_note) {
        trace_warn("the write-ahead stream has lost its note file, so the end of its last second "
                   "was not checked: shard %" PRIu32,
                   reading->files.shard);
    }
    return 0;
}

/* A lost note file loses no extent, so it is no damage. */
static int read_note(struct reading *reading, const char *state_path)
{
    int result = wal_files_read_note(&reading->files, &reading->note);
    reading->has_note = result == 0;
    if (reading->has_note &&
        (reading->note.salt != reading->files.salt || !wal_files_have_notes(&reading->files))) {
        return damaged(reading->replay, state_path, 0, "the file does not match the note file");
    }
    char *path = wal_files_note_path(&reading->files);
    result = wal_replay_checked(reading->replay, path, wal_is_lost(result) ? 0 : result);
    memory_free(path);
    return result;
}

int wal_replay_stream(struct wal_replay *replay, const struct wal_found *found)
{
    struct reading reading = {.replay = replay,
                              .files = {.directory = replay->directory, .shard = found->shard}};
    struct wal_files *files = &reading.files;
    struct wal_state state = {0};
    char *path = wal_files_state_path(files);
    int result = wal_replay_checked(replay, path, wal_files_read_state(files, &state));
    files->version = state.version;
    files->salt = state.salt;
    files->first_slot = state.slot ^ 1;
    reading.first_generation = state.first_generation;
    if (replay->peek == NULL) {
        (void)wal_files_free_reserve(files); /* its space is for the writes that follow */
    }
    result = result < 0 ? result : read_note(&reading, path);
    if (result == 0 && state.first_generation > 0) {
        result = replay_generations(&reading);
    }
    /* While generations exist, "closed" may be in the page cache or in one slot only. */
    if (result == 0 && found->has_generations && replay->peek == NULL) {
        result = io_file_open(&files->state, path, IO_OPEN_WRITE);
        result = wal_replay_checked(replay, path, result < 0 ? result : wal_files_remove(files));
    }
    memory_free(path);
    return result;
}

/* ---- Finding the streams ---- */

/* Adds the stream if name is a shard's number followed by suffix. */
static void add_stream(struct wal_replay *replay, const char *name, const char *suffix,
                       bool is_generation)
{
    size_t digits = strspn(name, "0123456789");
    if (digits == 0 || digits > SHARD_DIGITS_MAX || strcmp(name + digits, suffix) != 0) {
        return;
    }
    uint32_t shard = (uint32_t)strtoul(name, NULL, 10);
    for (size_t i = 0; i < replay->stream_count; i++) {
        if (replay->streams[i].shard == shard) {
            replay->streams[i].has_generations |= is_generation;
            return;
        }
    }
    array_reserve(replay->streams, replay->stream_capacity, replay->stream_count + 1);
    replay->streams[replay->stream_count++] = (struct wal_found){shard, is_generation};
}

static bool visit_state(const char *name, void *context)
{
    if (strncmp(name, WAL_STATE_PREFIX, strlen(WAL_STATE_PREFIX)) == 0) {
        add_stream(context, name + strlen(WAL_STATE_PREFIX), WAL_STATE_SUFFIX, false);
    } else if (strncmp(name, WAL_NOTE_PREFIX, strlen(WAL_NOTE_PREFIX)) == 0) {
        add_stream(context, name + strlen(WAL_NOTE_PREFIX), WAL_NOTE_SUFFIX, false);
    }
    return true;
}

static bool visit_generation(const char *name, void *context)
{
    add_stream(context, name, ".0", true);
    add_stream(context, name, ".1", true);
    return true;
}

static int visit_streams(struct wal_replay *replay,
                         int (*visit)(struct wal_replay *replay, const struct wal_found *found))
{
    char *folder = log_path(replay->directory, WAL_FOLDER);
    int result = io_directory_list(folder, visit_generation, replay);
    result = wal_replay_checked(replay, folder, result == -ENOENT ? 0 : result);
    if (result == 0) {
        result = wal_replay_checked(replay, replay->directory,
                                    io_directory_list(replay->directory, visit_state, replay));
    }
    for (size_t i = 0; i < replay->stream_count && result == 0; i++) {
        result = visit(replay, &replay->streams[i]);
    }
    memory_free(replay->missing);
    memory_free(replay->streams);
    memory_free(folder);
    return result;
}

int wal_replay_each(const char *directory, const char *logs_folder,
                    const struct wal_only_copies *only_copies, char *error, size_t error_size,
                    int (*visit)(struct wal_replay *replay, const struct wal_found *found))
{
    char *logs_directory = log_path(directory, logs_folder);
    struct wal_replay replay = {.directory = directory,
                                .logs_directory = logs_directory,
                                .only_copies = only_copies,
                                .error = error,
                                .error_size = error_size};
    int result = visit_streams(&replay, visit);
    memory_free(logs_directory);
    return result;
}

int log_wal_replay(const char *directory, const char *logs_folder,
                   const struct wal_only_copies *only_copies, char *error, size_t error_size)
{
    return wal_replay_each(directory, logs_folder, only_copies, error, error_size,
                           wal_replay_stream);
}

int log_wal_peek(const char *directory,
                 void (*peek)(const struct wal_extent *extent, void *context), void *context,
                 char *error, size_t error_size)
{
    struct wal_replay replay = {.directory = directory,
                                .peek = peek,
                                .peek_context = context,
                                .error = error,
                                .error_size = error_size};
    return visit_streams(&replay, wal_replay_stream);
}
