/* SPDX-License-Identifier: Apache-2.0
 *
 * field.h -- reads and writes the parts of a message that are more than a number: strings, bytes,
 * records, arrays, null marks and tagged fields.  The generated codecs consist of these calls.
 *
 * The classic form has lengths of fixed width.  The flexible form has lengths of variable width,
 * increased by one, with 0 for null.
 *
 * nullable says whether the version allows null in this place.  Where it does not, reading a null
 * is an error, and writing one writes the empty value.
 *
 * Locality: plain data.
 */
#ifndef WIRE_FIELD_H
#define WIRE_FIELD_H

#include "wire/cursor.h"
#include "wire/writer.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define WIRE_TAGGED_FIELDS_MAX 64 /* of one struct; a message with more is refused */

/* A string has at most 32,767 bytes in both forms.  For a longer one, see too_long in writer.h. */
struct wire_string wire_read_string(struct wire_cursor *cursor, bool flexible, bool nullable);
struct wire_bytes wire_read_bytes(struct wire_cursor *cursor, bool flexible, bool nullable);
struct wire_records wire_read_records(struct wire_cursor *cursor, bool flexible, bool nullable);

/* Reads a count and returns zeroed memory for this many elements from the cursor's arena.  First
 * checks that the remaining bytes can hold them, at minimal_bytes (> 0) each.  A null array returns
 * NULL with *count -1.  A refused array returns NULL with *count 0 and sets the error. */
void *wire_read_array(struct wire_cursor *cursor, bool flexible, bool nullable,
                      size_t minimal_bytes, size_t element_bytes, int32_t *count);
/* Does the same for the array of a request that has this number in its schema.  Also refuses the
 * array when the request has more than limit elements of it in all (cursor->element_counts). */
void *wire_read_request_array(struct wire_cursor *cursor, bool flexible, bool nullable,
                              size_t minimal_bytes, size_t element_bytes, int32_t *count,
                              uint32_t slot, uint32_t limit);
/* The errors of a message that is well formed but exceeds a limit.  Compare the pointers. */
extern const char wire_too_many_elements[];
extern const char wire_too_much_memory[];

/* Returns zeroed memory for the array of a response that answers asked_count elements of a request,
 * and the number of elements in *count.  A negative asked_count means none.  Returns NULL with
 * *count 0 when the arena is exhausted. */
void *wire_make_array(struct arena *arena, int32_t asked_count, size_t element_bytes,
                      int32_t *count);

/* Reads the mark before a struct that may be null. */
bool wire_read_present(struct wire_cursor *cursor);

/* Reads the tagged fields at the end of a flexible struct, in ascending order of tags.  While a
 * field is open, the cursor ends where the field ends:
 *
 *     struct wire_tags tags;
 *     wire_tags_open(&tags, cursor);
 *     while (wire_tags_next(&tags, cursor)) {
 *         switch (tags.tag) { ... default: wire_tags_skip(cursor); }
 *     } */
struct wire_tags {
    uint32_t left;
    int64_t tag;               /* of the open field; -1 before the first */
    const uint8_t *struct_end; /* the cursor's end outside the open field */
};

void wire_tags_open(struct wire_tags *tags, struct wire_cursor *cursor);
/* Closes the open field, which the caller must have read to its end, and opens the next.  Returns
 * false after the last field and after an error. */
bool wire_tags_next(struct wire_tags *tags, struct wire_cursor *cursor);
/* Skips the open field. */
void wire_tags_skip(struct wire_cursor *cursor);
/* Skips all tagged fields, for a struct that defines none. */
void wire_skip_tagged_fields(struct wire_cursor *cursor);

void wire_write_string(struct wire_writer *writer, bool flexible, bool nullable,
                       struct wire_string value);
void wire_write_bytes(struct wire_writer *writer, bool flexible, bool nullable,
                      struct wire_bytes value);
void wire_write_records(struct wire_writer *writer, bool flexible, bool nullable,
                        const struct wire_records *value);
/* Writes the count before an array; -1: null. */
void wire_write_count(struct wire_writer *writer, bool flexible, bool nullable, int32_t count);
void wire_write_present(struct wire_writer *writer, bool present);

/* Enclose a tagged field. begin writes the tag and returns a mark; end inserts the length before
 * everything written since.  No splice may stand in between. */
size_t wire_write_tag_begin(struct wire_writer *writer, uint32_t tag);
void wire_write_tag_end(struct wire_writer *writer, size_t mark);

#endif
