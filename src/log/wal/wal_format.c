/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_format.c -- encodes the write-ahead stream, reads it, and tells a torn end from damage.
 */
#include "log/wal/wal_format.h"

#include "base/array.h"
#include "base/crc32c.h"
#include "log/bytes.h"
#include "wire/cursor.h"

#include <string.h>

#define CRC_BYTES 4

static uint32_t crc_of(const uint8_t *bytes, size_t length)
{
    return crc32c(0, bytes + CRC_BYTES, length - CRC_BYTES);
}

void wal_slot_encode(uint8_t slot[WAL_SLOT_BYTES], const struct wal_state *state)
{
    uint8_t *at = put_uint32(slot + CRC_BYTES, state->version);
    at = put_uint64(at, state->salt);
    put_uint64(at, state->first_generation);
    put_uint32(slot, crc_of(slot, WAL_SLOT_BYTES));
}

void wal_note_encode(uint8_t bytes[WAL_NOTE_BYTES], const struct wal_note *note)
{
    uint8_t *at = put_uint64(bytes + CRC_BYTES, note->salt);
    at = put_uint64(at, (uint64_t)note->made_ms);
    at = put_uint32(at, note->shard);
    at = put_uint64(at, note->generation);
    at = put_uint32(at, note->generation_bytes);
    put_uint32(at, note->file_bytes);
    put_uint32(bytes, crc_of(bytes, WAL_NOTE_BYTES));
}

void wal_head_encode(uint8_t bytes[WAL_HEAD_BYTES], const struct wal_head *head)
{
    uint8_t *at = put_uint64(bytes + CRC_BYTES, head->salt);
    at = put_uint64(at, head->generation);
    at = put_uint32(at, head->position);
    at = put_uint32(at, head->length_bytes);
    at = put_uint32(at, head->extent_count);
    at = put_uint32(at, head->body_crc);
    at = put_uint32(at, head->file_bytes);
    put_uint32(at, head->previous_generation_bytes);
    put_uint32(bytes, crc_of(bytes, WAL_HEAD_BYTES));
}

void wal_extent_encode(uint8_t bytes[WAL_EXTENT_BYTES], const struct wal_extent *extent)
{
    uint8_t *at = put_uint64(bytes, extent->log_number);
    at = put_uint64(at, extent->segment_base);
    at = put_uint32(at, extent->position);
    put_uint32(at, extent->length_bytes);
}

static bool decode_slot(const uint8_t *slot, struct wal_state *state)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, slot, WAL_SLOT_BYTES, NULL);
    uint32_t crc = wire_read_uint32(&cursor);
    state->version = wire_read_uint32(&cursor);
    state->salt = (uint64_t)wire_read_int64(&cursor);
    state->first_generation = (uint64_t)wire_read_int64(&cursor);
    return crc == crc_of(slot, WAL_SLOT_BYTES) &&
           (state->version == WAL_FORMAT_VERSION_1 || state->version == WAL_FORMAT_VERSION_NOTES);
}

/* Slots that differ are both true, because the writer acts on a state only when both hold it. */
bool wal_state_decode(const uint8_t *data, size_t length, struct wal_state *state)
{
    for (state->slot = 0; state->slot < 2 && length == WAL_STATE_BYTES; state->slot++) {
        if (decode_slot(data + (size_t)state->slot * WAL_BLOCK_BYTES, state)) {
            return true;
        }
    }
    return false;
}

bool wal_note_decode(const uint8_t *data, size_t length, struct wal_note *note)
{
    if (length < WAL_NOTE_BYTES) {
        return false;
    }
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, data, WAL_NOTE_BYTES, NULL);
    uint32_t crc = wire_read_uint32(&cursor);
    note->salt = (uint64_t)wire_read_int64(&cursor);
    note->made_ms = wire_read_int64(&cursor);
    note->shard = wire_read_uint32(&cursor);
    note->generation = (uint64_t)wire_read_int64(&cursor);
    note->generation_bytes = wire_read_uint32(&cursor);
    note->file_bytes = wire_read_uint32(&cursor);
    return crc == crc_of(data, WAL_NOTE_BYTES);
}

/* Returns false when no head with this salt stands at the position. */
static bool decode_head(const uint8_t *data, uint32_t position, uint64_t salt,
                        struct wal_head *head)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, data + position, WAL_HEAD_BYTES, NULL);
    uint32_t crc = wire_read_uint32(&cursor);
    head->salt = (uint64_t)wire_read_int64(&cursor);
    head->generation = (uint64_t)wire_read_int64(&cursor);
    head->position = wire_read_uint32(&cursor);
    head->length_bytes = wire_read_uint32(&cursor);
    head->extent_count = wire_read_uint32(&cursor);
    head->body_crc = wire_read_uint32(&cursor);
    head->file_bytes = wire_read_uint32(&cursor);
    head->previous_generation_bytes = wire_read_uint32(&cursor);
    return head->salt == salt && crc == crc_of(data + position, WAL_HEAD_BYTES);
}

static bool is_whole(const uint8_t *record, size_t bytes_left, const struct wal_head *head)
{
    return head->length_bytes >= WAL_HEAD_BYTES && head->length_bytes <= bytes_left &&
           head->body_crc ==
               crc32c(0, record + WAL_HEAD_BYTES, head->length_bytes - WAL_HEAD_BYTES);
}

/* Returns false when the extents do not fill the record exactly. */
static bool take_extents(const uint8_t *record, const struct wal_head *head,
                         struct wal_generation *generation)
{
    uint64_t end = WAL_HEAD_BYTES + (uint64_t)head->extent_count * WAL_EXTENT_BYTES;
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, record + WAL_HEAD_BYTES, head->length_bytes - WAL_HEAD_BYTES, NULL);
    for (uint32_t i = 0; i < head->extent_count && end <= head->length_bytes; i++) {
        array_reserve(generation->extents, generation->extent_capacity,
                      generation->extent_count + 1);
        struct wal_extent *extent = &generation->extents[generation->extent_count++];
        extent->log_number = (uint64_t)wire_read_int64(&cursor);
        extent->segment_base = (uint64_t)wire_read_int64(&cursor);
        extent->position = wire_read_uint32(&cursor);
        extent->length_bytes = wire_read_uint32(&cursor);
        extent->data = record + end;
        end += extent->length_bytes;
    }
    return end == head->length_bytes;
}

/* Nothing but the head of a record is ever written to the position of a generation. */
static bool has_foreign_beginning(const uint8_t *data, size_t length)
{
    static const uint8_t zeros[WAL_HEAD_BYTES];
    if (length < WAL_HEAD_BYTES || memcmp(data, zeros, WAL_HEAD_BYTES) == 0) {
        return false;
    }
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, data, WAL_HEAD_BYTES, NULL);
    return wire_read_uint32(&cursor) != crc_of(data, WAL_HEAD_BYTES);
}

/* A record is written only when the one before is durable.  Any head of the generation behind a gap
 * therefore proves damage, and the search goes on to the end of the file. */
const char *wal_generation_read(const uint8_t *data, size_t length, uint64_t salt, uint64_t number,
                                struct wal_generation *generation)
{
    *generation = (struct wal_generation){0};
    if (length > WAL_FILE_BYTES_MAX) {
        return "the file has an impossible size";
    }
    if (has_foreign_beginning(data, length)) {
        return "the file was overwritten";
    }
    for (uint32_t at = 0; at + WAL_HEAD_BYTES <= length; at += WAL_BLOCK_BYTES) {
        struct wal_head head;
        if (at < generation->length_bytes || !decode_head(data, at, salt, &head)) {
            continue;
        }
        if (head.generation > number || head.generation % 2 != number % 2) {
            return "the file does not match the state file";
        }
        if (head.generation < number) {
            continue;
        }
        if (at != generation->length_bytes || at != head.position) {
            return "a write that had been made durable is damaged";
        }
        if (head.file_bytes > length) {
            return "the end of the file is missing";
        }
        generation->previous_generation_bytes = head.previous_generation_bytes;
        if (is_whole(data + at, length - at, &head)) {
            if (!take_extents(data + at, &head, generation)) {
                return "the records contradict their length";
            }
            generation->length_bytes += wal_whole_blocks(head.length_bytes);
        } else {
            generation->torn_bytes = head.length_bytes;
        }
    }
    return NULL;
}

uint64_t wal_generation_gather(const uint8_t *data, size_t length, uint64_t salt, uint64_t number,
                               struct wal_generation *generation)
{
    uint64_t newest = 0;
    for (uint32_t at = 0; at + WAL_HEAD_BYTES <= length; at += WAL_BLOCK_BYTES) {
        struct wal_head head;
        size_t extent_count = generation->extent_count;
        if (!decode_head(data, at, salt, &head)) {
            continue;
        }
        newest = head.generation > newest ? head.generation : newest;
        if (head.generation == number && is_whole(data + at, length - at, &head) &&
            !take_extents(data + at, &head, generation)) {
            generation->extent_count = extent_count;
        }
    }
    return newest;
}
