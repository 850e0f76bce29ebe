/* SPDX-License-Identifier: Apache-2.0
 *
 * cursor.h -- reads untrusted bytes step by step, with bounds checks.
 *
 * The first error stays: every later read returns zero, so a decoder checks only once, at its end.
 * The whole broker parses with this type.  One exception is the header of a record batch
 * (batch.c), whose numbers have fixed positions.
 *
 * Locality: plain data.
 */
#ifndef WIRE_CURSOR_H
#define WIRE_CURSOR_H

#include "base/arena.h"
#include "base/uuid.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define WIRE_REQUEST_ARRAYS_MAX 20

struct wire_cursor {
    const uint8_t *position;
    const uint8_t *end;
    struct arena *arena; /* arrays are allocated from it; may be NULL when the message has none */
    const char *error;   /* the first error in words, or NULL */
    /* For a client's request: WIRE_REQUEST_ARRAYS_MAX counts of the elements that each array of the
     * schema has had so far.  NULL: only the arena limits the elements. */
    uint32_t *element_counts;
};

/* Borrowed views into the decoded bytes. length -1: null. */
struct wire_string {
    const char *data;
    int32_t length;
};

struct wire_bytes {
    const uint8_t *data;
    int32_t length;
};

void wire_cursor_init(struct wire_cursor *cursor, const uint8_t *data, size_t length,
                      struct arena *arena);
size_t wire_remaining(const struct wire_cursor *cursor);
/* Sets the error unless there is one already.  Nothing can be read afterwards. */
void wire_fail(struct wire_cursor *cursor, const char *error);
/* Returns true when everything was read without an error.  Remaining bytes are an error. */
bool wire_expect_end(struct wire_cursor *cursor);

int8_t wire_read_int8(struct wire_cursor *cursor);
int16_t wire_read_int16(struct wire_cursor *cursor);
uint16_t wire_read_uint16(struct wire_cursor *cursor);
int32_t wire_read_int32(struct wire_cursor *cursor);
uint32_t wire_read_uint32(struct wire_cursor *cursor);
int64_t wire_read_int64(struct wire_cursor *cursor);
double wire_read_float64(struct wire_cursor *cursor);
bool wire_read_bool(struct wire_cursor *cursor);
struct uuid wire_read_uuid(struct wire_cursor *cursor);
uint32_t wire_read_unsigned_varint(struct wire_cursor *cursor); /* at most 5 bytes */
int32_t wire_read_varint(struct wire_cursor *cursor);           /* zigzag */
int64_t wire_read_varlong(struct wire_cursor *cursor);          /* zigzag, at most 10 bytes */
/* Returns the next length bytes in place, or NULL with an error when there are fewer. */
const uint8_t *wire_read_raw(struct wire_cursor *cursor, size_t length);

/* Compare strings.  A null string equals nothing. */
bool wire_string_equal(struct wire_string string, const char *text);
/* Returns a view of text without its final 0; NULL gives the null string. */
struct wire_string wire_string_from(const char *text);
/* Copies the string with a final 0 into text, which has size bytes.  Returns false when the string
 * is null or too long, or has a zero byte, which would cut one name down to another. */
bool wire_string_to_text(struct wire_string string, char *text, size_t size);

/* Returns the length of a string; 0 for null. */
static inline size_t wire_string_bytes(struct wire_string string)
{
    return string.length > 0 ? (size_t)string.length : 0;
}

static inline struct wire_string wire_string_or_empty(struct wire_string string)
{
    return string.length >= 0 ? string : (struct wire_string){"", 0};
}

/* Orders by bytes.  A prefix stands before the longer string, and null before the empty string. */
static inline int wire_string_compare(struct wire_string left, struct wire_string right)
{
    size_t common = wire_string_bytes(left.length < right.length ? left : right);
    int order = common > 0 ? memcmp(left.data, right.data, common) : 0;
    return order != 0 ? order : left.length - right.length;
}

/* Returns true for the same bytes, and for two null strings. */
static inline bool wire_string_same(struct wire_string left, struct wire_string right)
{
    return left.length == right.length && wire_string_compare(left, right) == 0;
}

#endif
