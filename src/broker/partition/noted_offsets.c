/* SPDX-License-Identifier: Apache-2.0
 *
 * noted_offsets.c -- see noted_offsets.h.  The numbers of a note are big-endian, with these bytes:
 *
 *     kind 1, time 8, offset 8
 *
 * A list in a snapshot has a count of 4 bytes, and that many pairs of time and offset.
 */
#include "broker/partition/noted_offsets.h"

#include "log/log.h"
#include "wire/writer.h"

#include <string.h>

static void write_entry(struct wire_writer *writer, struct noted_offset entry)
{
    wire_write_int64(writer, entry.time_ms);
    wire_write_int64(writer, entry.offset);
}

static bool read_entry(struct noted_offset *entry, struct wire_cursor *cursor)
{
    entry->time_ms = wire_read_int64(cursor);
    entry->offset = wire_read_int64(cursor);
    return cursor->error == NULL;
}

enum replica_result noted_offsets_propose(struct noted_offsets *list, struct replica_group *group,
                                          uint8_t note_kind, int64_t time_ms)
{
    uint64_t offset = log_next_offset(replica_group_log(group));
    struct wire_writer note;
    wire_writer_init(&note, 1 + sizeof(struct noted_offset));
    wire_write_int8(&note, (int8_t)note_kind);
    write_entry(&note, (struct noted_offset){time_ms, (int64_t)offset});
    enum replica_result result =
        replica_propose_note(group, note.buf->data, wire_writer_length(&note));
    wire_writer_free(&note);
    if (result == REPLICA_OK) {
        list->proposed_ms = time_ms;
    }
    return result;
}

void noted_offsets_leadership_changed(struct noted_offsets *list, bool has_lost)
{
    if (has_lost) {
        list->proposed_ms = 0;
    }
}

bool noted_offset_read(struct noted_offset *entry, const uint8_t *note, size_t length)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, note + 1, length - 1, NULL);
    return read_entry(entry, &cursor);
}

void noted_offsets_append(struct noted_offsets *list, struct noted_offset entry)
{
    if (list->count == NOTED_OFFSETS_MAX) {
        list->at[1].offset = list->at[0].offset;
        memmove(list->at, list->at + 1, (size_t)--list->count * sizeof *list->at);
    }
    list->at[list->count++] = entry;
}

int64_t noted_offsets_since(const struct noted_offsets *list, int64_t time_ms)
{
    for (int32_t i = 0; i < list->count; i++) {
        if (list->at[i].time_ms >= time_ms) {
            return list->at[i].offset;
        }
    }
    return INT64_MAX;
}

int64_t noted_offsets_last_ms(const struct noted_offsets *list)
{
    return list->count > 0 ? list->at[list->count - 1].time_ms : 0;
}

struct buf *noted_offsets_write(const struct noted_offsets *lists, size_t list_count)
{
    struct wire_writer writer;
    bool has_entries = false;
    wire_writer_init(&writer, list_count * sizeof *lists);
    for (const struct noted_offsets *list = lists; list < lists + list_count; list++) {
        has_entries = has_entries || list->count > 0;
        wire_write_int32(&writer, list->count);
        for (int32_t i = 0; i < list->count; i++) {
            write_entry(&writer, list->at[i]);
        }
    }
    if (!has_entries) {
        wire_writer_free(&writer);
        return NULL;
    }
    return wire_writer_take(&writer);
}

bool noted_offsets_restore(struct noted_offsets *list, struct wire_cursor *cursor)
{
    int32_t count = wire_read_int32(cursor);
    struct noted_offset entry;
    while (list->count < count && count <= NOTED_OFFSETS_MAX && read_entry(&entry, cursor) &&
           entry.time_ms >= noted_offsets_last_ms(list)) {
        noted_offsets_append(list, entry);
    }
    return cursor->error == NULL && list->count == count;
}
