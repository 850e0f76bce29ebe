/* SPDX-License-Identifier: Apache-2.0
 *
 * record.c -- reads one record, or steps over many valid ones.
 */
#include "wire/record.h"

#include <string.h>

#define HEADER_BYTES_MIN 2 /* a length for the key and one for the value */

static struct wire_bytes read_part(struct wire_cursor *cursor, bool nullable)
{
    struct wire_bytes part = {.data = NULL, .length = wire_read_varint(cursor)};
    if (part.length < (nullable ? -1 : 0)) {
        wire_fail(cursor, "a negative length in a record");
    } else if (part.length >= 0) {
        part.data = wire_read_raw(cursor, (size_t)part.length);
    }
    if (cursor->error != NULL) {
        part = (struct wire_bytes){0};
    }
    return part;
}

static void read_headers(struct wire_record *record, struct wire_cursor *cursor)
{
    record->header_count = wire_read_varint(cursor);
    const size_t left = wire_remaining(cursor);
    if (record->header_count < 0 || (size_t)record->header_count > left / HEADER_BYTES_MIN) {
        wire_fail(cursor, "a record with more headers than it can hold");
        return;
    }
    record->headers = (struct wire_bytes){.data = cursor->position, .length = (int32_t)left};
    for (int32_t i = 0; i < record->header_count && cursor->error == NULL; i++) {
        read_part(cursor, false);
        read_part(cursor, true);
    }
}

bool wire_header_take(struct wire_bytes *headers, struct wire_header *header)
{
    if (headers->length <= 0) {
        return false;
    }
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, headers->data, (size_t)headers->length, NULL);
    header->key = read_part(&cursor, false);
    header->value = read_part(&cursor, true);
    *headers = (struct wire_bytes){cursor.position, (int32_t)wire_remaining(&cursor)};
    return cursor.error == NULL;
}

bool wire_record_read(struct wire_record *record, const struct wire_batch *batch,
                      struct wire_cursor *cursor)
{
    *record = (struct wire_record){
        .encoded = {.data = cursor->position, .length = (int32_t)wire_remaining(cursor)}};
    wire_read_int8(cursor); /* attributes: none is defined */
    const int64_t timestamp_delta = wire_read_varlong(cursor);
    record->timestamp_ms =
        wire_batch_is_log_append_time(batch)
            ? batch->max_timestamp
            : (int64_t)((uint64_t)batch->base_timestamp + (uint64_t)timestamp_delta);
    record->offset_delta = wire_read_varint(cursor);
    if (record->offset_delta < 0 || record->offset_delta > batch->last_offset_delta) {
        wire_fail(cursor, "a record with an offset outside of its batch");
    }
    record->key = read_part(cursor, true);
    record->value = read_part(cursor, true);
    read_headers(record, cursor);
    if (cursor->error == NULL && wire_remaining(cursor) > 0) {
        wire_fail(cursor, "a record that is longer than its parts");
    }
    return cursor->error == NULL;
}

/* ---- Stepping over valid records ---- */

/* The functions below keep numbers in their encoded form, in which n >= 0 is 2n and -1 is 1. */
#define ENCODED_NULL 1u
#define NO_NUMBER UINT32_MAX /* odd, so negative, and not null */

/* Returns NO_NUMBER for a number that is cut off or has more than four bytes. */
static inline uint32_t take_number(const uint8_t **at, const uint8_t *end)
{
    uint32_t number = 0;
#pragma GCC unroll 4
    for (uint32_t i = 0; i < 4; i++) {
        if (*at == end) {
            break;
        }
        const uint32_t byte = *(*at)++;
        number |= (byte & 0x7f) << (7 * i);
        if (byte < 0x80) {
            return number;
        }
    }
    return NO_NUMBER;
}

static inline bool length_fits(uint32_t encoded, const uint8_t *at, const uint8_t *end)
{
    return encoded % 2 == 0 && encoded / 2 <= (size_t)(end - at);
}

__attribute__((always_inline)) static inline bool skip_part(const uint8_t **at, const uint8_t *end,
                                                            bool nullable, struct wire_bytes *part)
{
    const uint32_t length = take_number(at, end);
    if (!length_fits(length, *at, end)) {
        *part = (struct wire_bytes){NULL, -1};
        return nullable && length == ENCODED_NULL;
    }
    *part = (struct wire_bytes){*at, (int32_t)(length / 2)};
    *at += length / 2;
    return true;
}

/* Lets a header with the given name take the place of a key or value, unless either is null. */
static inline void prefer_header(struct wire_bytes *place, const struct wire_header *header,
                                 const char *name)
{
    if ((size_t)header->key.length == strlen(name) && place->length >= 0 &&
        header->value.length >= 0 && memcmp(header->key.data, name, strlen(name)) == 0) {
        *place = header->value;
    }
}

/* Returns true when the place adds nothing to the noted ids, because it has the first of them. */
static inline bool is_noted(struct wire_bytes place, const struct wire_schema_ids *ids)
{
    const uint8_t *first = ids->ids[0].bytes;
    if (!ids->is_wanted || place.length < 0) {
        return true;
    }
    return *first == WIRE_SCHEMA_NUMBER
               ? ids->count > 0 && place.length >= WIRE_SCHEMA_NUMBER_BYTES &&
                     memcmp(place.data, first, WIRE_SCHEMA_NUMBER_BYTES) == 0
               : place.length >= WIRE_SCHEMA_GUID_BYTES &&
                     memcmp(place.data, first, WIRE_SCHEMA_GUID_BYTES) == 0;
}

/* The fields of a valid record that a summary needs. */
struct skipped {
    uint32_t timestamp_delta; /* encoded */
    bool has_null_key;
};

/* at: behind the record's attributes.  Compiled twice, so that a walk without ids pays nothing for
 * them. */
__attribute__((always_inline)) static inline bool is_valid(const uint8_t *at, const uint8_t *end,
                                                           int32_t offset_delta,
                                                           const struct wire_schema_ids *ids,
                                                           struct skipped *skipped)
{
    struct wire_bytes key;
    struct wire_bytes value;
    const uint32_t timestamp_delta = take_number(&at, end);
    if (timestamp_delta == NO_NUMBER || take_number(&at, end) != 2 * (uint32_t)offset_delta) {
        return false;
    }
    if (!skip_part(&at, end, true, &key) || !skip_part(&at, end, true, &value)) {
        return false;
    }
    *skipped = (struct skipped){timestamp_delta, key.length < 0};
    const uint32_t header_count = take_number(&at, end);
    if (header_count % 2 != 0) {
        return false;
    }
    for (uint32_t i = 0; i < header_count / 2; i++) {
        struct wire_header header;
        if (!skip_part(&at, end, false, &header.key) || !skip_part(&at, end, true, &header.value)) {
            return false;
        }
        if (ids != NULL) {
            prefer_header(&key, &header, WIRE_SCHEMA_KEY_HEADER);
            prefer_header(&value, &header, WIRE_SCHEMA_VALUE_HEADER);
        }
    }
    if (ids != NULL &&
        !(is_noted(key, &ids[WIRE_RECORD_KEY]) && is_noted(value, &ids[WIRE_RECORD_VALUE]))) {
        return false;
    }
    return at == end;
}

static inline int64_t timestamp_of(int64_t base_timestamp_ms, uint32_t encoded_delta)
{
    return (int64_t)((uint64_t)base_timestamp_ms +
                     ((encoded_delta >> 1) ^ -(uint64_t)(encoded_delta & 1)));
}

__attribute__((always_inline)) static inline int32_t
skip_records(struct wire_cursor *cursor, int32_t first, int32_t end, int64_t base_timestamp_ms,
             struct wire_record_summary *summary, const struct wire_schema_ids *ids)
{
    int32_t offset_delta = first;
    const uint8_t *record = cursor->position;
    struct wire_record_summary sum = *summary; /* a copy can stay in registers */
    for (; offset_delta < end; offset_delta++) {
        const uint8_t *at = record;
        const uint32_t length = take_number(&at, cursor->end);
        struct skipped skipped;
        if (length == 0 || !length_fits(length, at, cursor->end) ||
            !is_valid(at + 1, at + length / 2, offset_delta, ids, &skipped)) {
            break;
        }
        const int64_t timestamp_ms = timestamp_of(base_timestamp_ms, skipped.timestamp_delta);
        if (timestamp_ms < 0) {
            break;
        }
        sum.earliest_ms = timestamp_ms < sum.earliest_ms ? timestamp_ms : sum.earliest_ms;
        sum.latest_ms = timestamp_ms > sum.latest_ms ? timestamp_ms : sum.latest_ms;
        sum.has_null_key |= skipped.has_null_key;
        record = at + length / 2;
    }
    sum.record_count += offset_delta - first;
    *summary = sum;
    cursor->position = record;
    return offset_delta;
}

int32_t wire_records_skip_valid(struct wire_cursor *cursor, int32_t first, int32_t end,
                                int64_t base_timestamp_ms, struct wire_record_summary *summary)
{
    return summary->ids == NULL
               ? skip_records(cursor, first, end, base_timestamp_ms, summary, NULL)
               : skip_records(cursor, first, end, base_timestamp_ms, summary, summary->ids);
}
