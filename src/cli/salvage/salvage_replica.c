/* SPDX-License-Identifier: Apache-2.0
 *
 * salvage_replica.c -- reads what a broker has recorded about a replica: its partition, the start
 * and end of its log, and its objects in the archive.
 */
#include "cli/salvage/salvage.h"

#include "base/array.h"
#include "base/path.h"
#include "cli/tool/output.h"
#include "cli/tool/tool.h"
#include "log/segment.h"
#include "replica/commit_checkpoint_file.h"
#include "replica/group_directory.h"

#include <errno.h>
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

static int read_file(const struct salvage *salvage, const char *name, size_t bytes_max,
                     struct buf **content)
{
    char path[PATH_BYTES_MAX];
    return path_join(path, salvage->directory, name) ? io_path_read(path, bytes_max, content)
                                                     : -ENAMETOOLONG;
}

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
    struct replica_group_record record;
    struct buf *content = NULL;
    if (read_file(salvage, "group", REPLICA_RECORD_BYTES_MAX, &content) == 0 &&
        replica_record_decode(&record, content)) {
        struct wire_cursor cursor;
        wire_cursor_init(&cursor, record.description, record.description_length, NULL);
        (void)wire_read_raw(&cursor, DESCRIPTION_HEAD_BYTES);
        uint16_t length = wire_read_uint16(&cursor);
        const char *topic = (const char *)wire_read_raw(&cursor, length);
        salvage->folder = (struct archive_folder){record.cluster_id, ARCHIVE_AREA_TIERED,
                                                  wire_read_uuid(&cursor), record.raft_group_id};
        uint32_t partition = wire_read_uint32(&cursor);
        if (cursor.error == NULL) {
            tool_fail("this is a replica of topic %.*s, partition %u", length, topic, partition);
        }
    }
    buf_release(content);
}

/* After damage, the records before it still give a lower bound of the start. */
static void read_control_log(struct salvage *salvage)
{
    struct control_log_state *control = &salvage->control;
    struct buf *content = NULL;
    log_history_init(&control->history);
    int result = read_file(salvage, CONTROL_LOG_NAME, CONTROL_LOG_BYTES_MAX, &content);
    if (result != 0 || control_log_replay(content->data, content->length_bytes, control) != 0) {
        salvage->is_incomplete = true;
        tool_fail("cannot read the file " CONTROL_LOG_NAME ": %s; the output may have deleted "
                  "records, and may lack the first or last ones",
                  result != 0 ? strerror(-result) : control->problem);
    }
    buf_release(content);
    salvage->start_offset = (int64_t)log_history_moved_start(&control->history, 0, UINT64_MAX);
    salvage->end_offset = (int64_t)control->checkpoint.offset;
}

/* Returns the commit index that the data directory has for groups/<id>, or 0.  After a crash it is
 * newer than the control log's checkpoint.  A directory that was moved aside has none, because the
 * entry is that of its successor. */
static uint64_t read_commit_index(const char *directory)
{
    char data_directory[PATH_BYTES_MAX];
    struct buf *content = NULL;
    char *end = NULL;
    uint64_t raft_group_id = strtoull(strrchr(directory, '/') + 1, &end, 10);
    if (*end != '\0' || !path_join(data_directory, directory, "../..") ||
        commit_checkpoint_read(data_directory, &content) != 0) {
        return 0;
    }
    uint64_t commit_index = 0;
    for (uint64_t at = COMMIT_CHECKPOINT_PAGE_BYTES; at < content->length_bytes;
         at += COMMIT_CHECKPOINT_ENTRY_BYTES) {
        struct commit_checkpoint_entry entry = commit_checkpoint_entry_at(content, at);
        commit_index =
            entry.raft_group_id == raft_group_id ? entry.durable.commit_index : commit_index;
    }
    buf_release(content);
    return commit_index;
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

/* Builds the list as the broker does: from the snapshot, and the control entries after it. */
static void read_tier(struct salvage *salvage)
{
    const struct log_history *history = &salvage->control.history;
    uint64_t snapshot_index = read_snapshot(salvage);
    if (snapshot_index + 1 < history->first_index) {
        archive_list_free(salvage->tier);
        salvage->tier = NULL;
        if (salvage->from_offset < salvage->start_offset) {
            salvage->is_incomplete = true;
            tool_fail("the file snapshot is damaged, missing or too old, so it is unknown whether "
                      "the offsets below %lld were deleted or are in the archive",
                      (long long)salvage->start_offset);
        }
        return;
    }
    for (size_t i = 0; i < history->control_count; i++) {
        const struct log_control *entry = &history->controls[i];
        struct archive_note note;
        uint64_t start_offset = 0;
        if (entry->index <= snapshot_index) {
            continue;
        }
        if (entry->kind == LOG_ENTRY_NOTE &&
            archive_note_decode(&note, entry->payload, entry->payload_length)) {
            archive_list_apply(&salvage->tier, &note);
        } else if (entry->kind == LOG_ENTRY_START_MOVE &&
                   log_start_move_decode(entry->payload, entry->payload_length, &start_offset)) {
            archive_list_move_start(salvage->tier, (int64_t)start_offset);
        }
    }
}

bool salvage_read_replica(struct salvage *salvage)
{
    /* This comes first, because a running broker writes it after the files that it describes. */
    uint64_t commit_index = read_commit_index(salvage->directory);
    if (!list_segments(salvage)) {
        return false;
    }
    read_group(salvage);
    read_control_log(salvage);
    if (salvage->is_incomplete) {
        return true; /* without all control entries, indexes give no offsets, and notes lack */
    }
    uint64_t committed_end = log_history_offset_after(&salvage->control.history, commit_index);
    salvage->end_offset = MAX(salvage->end_offset, (int64_t)committed_end);
    read_tier(salvage);
    return true;
}

void salvage_free(struct salvage *salvage)
{
    control_log_state_free(&salvage->control);
    archive_list_free(salvage->tier);
    memory_free(salvage->segment_bases);
}
