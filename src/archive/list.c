/* SPDX-License-Identifier: Apache-2.0
 *
 * list.c -- see list.h.
 */
#include "archive/list.h"

#include "base/array.h"

#include <string.h>

#define LIST_VERSION 0

/* ---- Changes ---- */

static bool continues(const struct archive_list *list, const struct archive_entry *entry)
{
    if (list->count == 0) {
        return entry->object.end_offset > list->start_offset;
    }
    const struct archive_entry *last = &list->entries[list->count - 1];
    return entry->object.first_offset == last->object.end_offset &&
           entry->leader_epoch >= last->leader_epoch;
}

static bool add(struct archive_list *list, const struct archive_entry *entry)
{
    if (!continues(list, entry)) {
        return false;
    }
    if (list->count == 0 && entry->object.first_offset > list->start_offset) {
        list->start_offset = entry->object.first_offset;
    }
    array_reserve(list->entries, list->capacity, list->count + 1);
    list->entries[list->count++] = *entry;
    list->bytes += archive_object_bytes(&entry->object);
    return true;
}

/* Returns the place of the first object that ends after the offset. */
static size_t place_of(const struct archive_list *list, int64_t offset)
{
    size_t low = 0;
    size_t high = archive_list_count(list);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (list->entries[middle].object.end_offset <= offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* The new object must have all records of the old one that are not deleted. */
static void replace(struct archive_list *list, const struct archive_object *object)
{
    size_t place = place_of(list, object->end_offset - 1);
    struct archive_object *old = place < list->count ? &list->entries[place].object : NULL;
    if (old != NULL && object->end_offset == old->end_offset &&
        (place == 0 ? object->first_offset <= list->start_offset
                    : object->first_offset == old->first_offset)) {
        list->bytes = list->bytes - archive_object_bytes(old) + archive_object_bytes(object);
        *old = *object;
    }
}

static void drop_first(struct archive_list *list, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        list->bytes -= archive_object_bytes(&list->entries[i].object);
    }
    list->count -= count;
    if (count > 0) {
        memmove(list->entries, list->entries + count, list->count * sizeof list->entries[0]);
    }
}

void archive_list_move_start(struct archive_list *list, int64_t start_offset)
{
    if (list != NULL && start_offset > list->start_offset) {
        list->start_offset = start_offset;
        drop_first(list, place_of(list, start_offset));
    }
}

void archive_list_apply(struct archive_list **list, const struct archive_note *note)
{
    if (*list == NULL) {
        *list = memory_allocate_zeroed(sizeof **list);
    }
    if (note->config_version > (*list)->config_version) {
        (*list)->config_version = note->config_version;
    }
    if (note->kind == ARCHIVE_NOTE_OBJECT) {
        (void)add(*list, &note->entry);
    } else if (note->kind == ARCHIVE_NOTE_REPLACEMENT) {
        replace(*list, &note->entry.object);
    } else {
        drop_first(*list, (*list)->count);
        archive_list_move_start(*list, note->start_offset);
    }
}

void archive_list_free(struct archive_list *list)
{
    if (list != NULL) {
        memory_free(list->entries);
        memory_free(list);
    }
}

/* ---- Bytes ---- */

static void write_entry(const struct archive_entry *entry, struct wire_writer *writer)
{
    archive_object_encode(&entry->object, writer);
    wire_write_int64(writer, entry->uploaded_ms);
    wire_write_int32(writer, entry->leader_epoch);
}

static int64_t read_natural(struct wire_cursor *cursor)
{
    int64_t number = wire_read_int64(cursor);
    if (number < 0) {
        wire_fail(cursor, "a negative number");
    }
    return number;
}

static struct archive_entry read_entry(struct wire_cursor *cursor)
{
    struct archive_entry entry = {.object = archive_object_decode(cursor)};
    entry.uploaded_ms = read_natural(cursor);
    entry.leader_epoch = wire_read_int32(cursor);
    return entry;
}

void archive_note_encode(const struct archive_note *note, struct wire_writer *writer)
{
    wire_write_int8(writer, (int8_t)note->kind);
    wire_write_int64(writer, (int64_t)note->config_version);
    if (note->kind != ARCHIVE_NOTE_RESET) {
        write_entry(&note->entry, writer);
    } else {
        wire_write_int64(writer, note->start_offset);
    }
}

bool archive_note_decode(struct archive_note *note, const uint8_t *data, size_t length)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, data, length, NULL);
    int8_t kind = wire_read_int8(&cursor);
    if (kind < ARCHIVE_NOTE_RESET || kind > ARCHIVE_NOTE_REPLACEMENT) {
        return false;
    }
    *note = (struct archive_note){.kind = (enum archive_note_kind)kind,
                                  .config_version = (uint64_t)read_natural(&cursor)};
    if (kind != ARCHIVE_NOTE_RESET) {
        note->entry = read_entry(&cursor);
    } else {
        note->start_offset = read_natural(&cursor);
    }
    return wire_expect_end(&cursor);
}

void archive_list_encode(const struct archive_list *list, struct wire_writer *writer)
{
    wire_write_int16(writer, LIST_VERSION);
    wire_write_int64(writer, (int64_t)list->config_version);
    wire_write_int64(writer, list->start_offset);
    wire_write_int64(writer, (int64_t)list->count);
    for (size_t i = 0; i < list->count; i++) {
        write_entry(&list->entries[i], writer);
    }
}

struct archive_list *archive_list_decode(struct wire_cursor *cursor)
{
    struct archive_list *list = memory_allocate_zeroed(sizeof *list);
    if (wire_read_int16(cursor) != LIST_VERSION) {
        wire_fail(cursor, "unknown version");
    }
    list->config_version = (uint64_t)read_natural(cursor);
    int64_t start_offset = read_natural(cursor);
    list->start_offset = start_offset;
    for (int64_t left = read_natural(cursor); left > 0 && cursor->error == NULL; left--) {
        struct archive_entry entry = read_entry(cursor);
        if (cursor->error == NULL && (!add(list, &entry) || list->start_offset != start_offset)) {
            wire_fail(cursor, "an object that does not continue the list");
        }
    }
    if (cursor->error != NULL) {
        archive_list_free(list);
        return NULL;
    }
    return list;
}

/* ---- Queries ---- */

int64_t archive_list_end(const struct archive_list *list)
{
    return archive_list_count(list) > 0 ? list->entries[list->count - 1].object.end_offset : 0;
}

const struct archive_entry *archive_list_find(const struct archive_list *list, int64_t offset)
{
    size_t place = place_of(list, offset);
    return place < archive_list_count(list) && list->entries[place].object.first_offset <= offset
               ? &list->entries[place]
               : NULL;
}

bool archive_list_has(const struct archive_list *list, const struct archive_object *object)
{
    const struct archive_entry *entry = archive_list_find(list, object->first_offset);
    return entry != NULL && entry->object.term == object->term &&
           entry->object.nonce == object->nonce;
}

const struct archive_entry *archive_list_find_time(const struct archive_list *list,
                                                   int64_t from_offset, int64_t timestamp_ms)
{
    for (size_t i = place_of(list, from_offset); i < archive_list_count(list); i++) {
        if (list->entries[i].object.max_timestamp_ms >= timestamp_ms) {
            return &list->entries[i];
        }
    }
    return NULL;
}

bool archive_list_epoch_end(const struct archive_list *list, int32_t epoch, int32_t *epoch_found,
                            int64_t *end_offset)
{
    size_t low = 0;
    size_t high = archive_list_count(list);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (list->entries[middle].leader_epoch <= epoch) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    if (low > 0) {
        *epoch_found = list->entries[low - 1].leader_epoch;
        *end_offset = list->entries[low - 1].object.end_offset;
    }
    return low > 0;
}

int64_t archive_list_expired_end(const struct archive_list *list, int64_t retention_ms,
                                 int64_t retention_bytes, uint64_t later_bytes, int64_t now_ms)
{
    int64_t end_offset = 0;
    uint64_t left_bytes = later_bytes + archive_list_bytes(list);
    for (size_t i = 0; i < archive_list_count(list); i++) {
        const struct archive_entry *entry = &list->entries[i];
        int64_t newest_ms = entry->object.max_timestamp_ms > entry->uploaded_ms
                                ? entry->object.max_timestamp_ms
                                : entry->uploaded_ms;
        left_bytes -= archive_object_bytes(&entry->object);
        bool is_old = retention_ms >= 0 && now_ms - newest_ms > retention_ms;
        bool is_much = retention_bytes >= 0 && left_bytes >= (uint64_t)retention_bytes;
        if (!is_old && !is_much) {
            break;
        }
        end_offset = entry->object.end_offset;
    }
    return end_offset;
}
