/* SPDX-License-Identifier: Apache-2.0
 *
 * salvage_replica.c -- reads what a broker has recorded about a replica: its partition, the start
 * and end of its log, and its objects in the archive.
 */
#include "cli/salvage/salvage.h"

#include "base/array.h"
#include "base/path.h"
#include "cli/tool/output.h"
#include "log/segment.h"
#include "replica/group_directory.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* The first two sections of a partition's snapshot (broker/partition/partition_snapshot.c). */
#define MIRROR_MARK (-2)
#define MIRROR_SECTION_BYTES 10
#define TIER_MARK (-1)
#define SEGMENT_NAME_DIGITS 20
#define DESCRIPTION_HEAD_BYTES 9 /* version and group id; see partition_spec_encode() */

static bool note_segment(const char *name, void *context)
{
    struct salvage *salvage = context;
    if (strspn(name, "0123456789") == SEGMENT_NAME_DIGITS &&
        strcmp(name + SEGMENT_NAME_DIGITS, LOG_SEGMENT_SUFFIX) == 0) {
        array_reserve(salvage->segment_bases, salvage->segment_capacity,
                      salvage->segment_count + 1);
        salvage->segment_bases[salvage->segment_count++] = strtoll(name, NULL, 10);
    }
    return true;
}

static int compare_offsets(const void *left, const void *right)
{
    return (*(const int64_t *)left > *(const int64_t *)right) -
           (*(const int64_t *)left < *(const int64_t *)right);
}

/* Returns false after a message. */
static bool list_segments(struct salvage *salvage)
{
    char path[PATH_BYTES_MAX];
    int result = io_directory_list(salvage->directory, note_segment, salvage);
    if (result != 0) {
        return tool_refuse("cannot read %s: %s", tool_shown(salvage->directory), strerror(-result));
    }
    if (salvage->segment_count > 0) {
        qsort(salvage->segment_bases, salvage->segment_count, sizeof(int64_t), compare_offsets);
        return true;
    }
    return (path_join(path, salvage->directory, CONTROL_LOG_NAME) && io_path_exists(path)) ||
           tool_refuse("%s has no segment: name the directory of one replica, below groups/",
                       tool_shown(salvage->directory));
}

/* The brokers cannot tell the partition, because they may have given its group id to another. */
static void read_group(struct salvage *salvage)
{
    char path[PATH_BYTES_MAX];
    struct replica_group_record record = {0};
    struct buf *content = NULL;
    if (!path_join(path, salvage->directory, "group") ||
        io_path_read(path, REPLICA_RECORD_BYTES_MAX, &content) != 0 ||
        !replica_record_decode(&record, content)) {
        salvage->is_folder_lost = true;
        tool_fail("warning: the file group, which names the partition, is damaged or missing");
    }
    buf_release(content);
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, record.description, record.description_length, NULL);
    (void)wire_read_raw(&cursor, DESCRIPTION_HEAD_BYTES);
    uint16_t length = wire_read_uint16(&cursor);
    const char *topic = (const char *)wire_read_raw(&cursor, length);
    salvage->folder = (struct archive_folder){record.cluster_id, ARCHIVE_AREA_TIERED,
                                              wire_read_uuid(&cursor), record.raft_group_id};
    uint32_t partition = wire_read_uint32(&cursor);
    if (cursor.error == NULL) {
        snprintf(path, sizeof path, "%.*s", length, topic);
        tool_fail("this is a replica of topic %s, partition %u", tool_shown(path), partition);
    }
}

/* Returns false after a message.  The records before the damage still give a lower bound of the
 * start, but not the terms of later batches. */
static bool read_control_log(struct salvage *salvage)
{
    struct control_log_state *control = &salvage->control;
    size_t length = 0;
    const uint8_t *data = salvage_map_file(salvage, WAL_CONTROL_LOG, &length);
    log_history_init(&control->history);
    if (data != NULL && control_log_replay(data, length, control) == 0) {
        return true;
    }
    control->was_truncated = false;
    salvage_doubt(salvage, "the file " CONTROL_LOG_NAME " is damaged or missing, so the output may "
                           "have deleted records, and may lack the first or last ones");
    return false;
}

static bool take_mark(struct wire_cursor *cursor, int16_t mark)
{
    struct wire_cursor behind = *cursor;
    bool is_there = wire_read_int16(&behind) == mark;
    *cursor = is_there ? behind : *cursor;
    return is_there;
}

/* Returns the last index that the snapshot covers, or 0 without a readable one. */
static uint64_t read_snapshot(struct salvage *salvage)
{
    uint64_t index = 0;
    struct buf_slice state;
    if (!replica_snapshot_read(salvage->directory, &index, &state)) {
        return 0;
    }
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, state.data, state.length_bytes, NULL);
    if (take_mark(&cursor, MIRROR_MARK)) {
        (void)wire_read_raw(&cursor, MIRROR_SECTION_BYTES);
    }
    salvage->tier = take_mark(&cursor, TIER_MARK) ? archive_list_decode(&cursor) : NULL;
    buf_release(state.buf);
    return cursor.error == NULL ? index : 0;
}

/* Applies the control entries as the broker does, up to the index that is known to be committed.
 * Returns the start that the later ones ask for. */
static int64_t apply_controls(struct salvage *salvage, uint64_t snapshot_index,
                              uint64_t commit_index)
{
    const struct log_history *history = &salvage->control.history;
    int64_t requested_start = 0;
    salvage->start_offset = (int64_t)log_history_moved_start(history, 0, commit_index);
    for (size_t i = 0; i < history->control_count; i++) {
        const struct log_control *entry = &history->controls[i];
        struct archive_note note = {0};
        uint64_t start_offset = 0;
        bool is_note = entry->kind == LOG_ENTRY_NOTE &&
                       archive_note_decode(&note, entry->payload, entry->payload_length);
        if (entry->kind == LOG_ENTRY_START_MOVE) {
            (void)log_start_move_decode(entry->payload, entry->payload_length, &start_offset);
        }
        if (entry->index <= snapshot_index) {
            continue;
        }
        bool deletes = start_offset > 0 ||
                       (note.kind == ARCHIVE_NOTE_RESET && archive_list_count(salvage->tier) > 0);
        if (deletes && entry->index > commit_index) {
            requested_start = MAX(requested_start, MAX((int64_t)start_offset, note.start_offset));
        } else if (is_note && !salvage->is_snapshot_lost) {
            archive_list_apply(&salvage->tier, &note);
        } else {
            archive_list_move_start(salvage->tier, (int64_t)start_offset);
        }
    }
    return requested_start;
}

/* Leaves out what a deletion of unknown outcome would remove, and says where the output begins. */
static void settle_start(struct salvage *salvage, int64_t requested_start)
{
    int64_t first_offset =
        archive_list_count(salvage->tier) > 0 ? salvage->tier->start_offset : salvage->start_offset;
    if (first_offset > salvage->from_offset && !salvage->is_snapshot_lost) {
        tool_fail("this copy begins at offset %lld; earlier records were deleted",
                  (long long)first_offset);
    }
    int64_t start_offset = salvage->given_start >= 0 ? salvage->given_start : requested_start;
    if (salvage->given_start < 0 && MAX(first_offset, salvage->from_offset) < requested_start) {
        salvage_doubt(salvage,
                      "left out the offsets %lld to %lld, because this copy does not know whether "
                      "their deletion took effect; give --start the partition's first offset",
                      (long long)first_offset, (long long)requested_start - 1);
    }
    salvage->start_offset = MAX(salvage->start_offset, start_offset);
    salvage->first_offset = MAX(first_offset, start_offset);
    archive_list_move_start(salvage->tier, start_offset);
}

bool salvage_read_replica(struct salvage *salvage)
{
    const struct log_history *history = &salvage->control.history;
    const struct commit_checkpoint_entry entry = salvage_read_data_directory(salvage);
    uint64_t commit_index = entry.durable.commit_index;
    if (!list_segments(salvage)) {
        return false;
    }
    read_group(salvage);
    if (salvage->from_offset < 0) {
        return true; /* the command only names the partition */
    }
    salvage->is_control_log_lost = !read_control_log(salvage);
    /* An index gives an offset only with all control entries. */
    if (!salvage->is_control_log_lost) {
        salvage->end_offset = (int64_t)MAX(salvage->control.checkpoint.offset,
                                           log_history_offset_after(history, commit_index));
    }
    uint64_t snapshot_index = read_snapshot(salvage);
    salvage->is_snapshot_lost = snapshot_index + 1 < history->first_index;
    if (salvage->is_snapshot_lost) {
        archive_list_free(salvage->tier);
        salvage->tier = NULL;
    }
    commit_index = MAX(commit_index, snapshot_index);
    /* An only voter commits all that it has written.  The other two cases have a doubt already. */
    bool may_be_uncommitted =
        !entry.is_only_voter && entry.raft_group_id != 0 && !salvage->is_control_log_lost;
    salvage->committed_end =
        may_be_uncommitted ? (int64_t)log_history_offset_after(history, commit_index) : INT64_MAX;
    settle_start(salvage, apply_controls(salvage, snapshot_index, commit_index));
    return true;
}

void salvage_free(struct salvage *salvage)
{
    salvage_drop_extents(salvage);
    memory_free(salvage->extents);
    memory_free(salvage->segment_bases);
    control_log_state_free(&salvage->control);
    archive_list_free(salvage->tier);
    memory_free(salvage->kept);
}
