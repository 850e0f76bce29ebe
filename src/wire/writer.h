/* SPDX-License-Identifier: Apache-2.0
 *
 * writer.h -- builds an outgoing message: bytes in a growing buf, and splices that say where
 * payload from elsewhere (a file range, slices) belongs.
 *
 * Locality: its owner.
 */
#ifndef WIRE_WRITER_H
#define WIRE_WRITER_H

#include "base/buf.h"
#include "base/uuid.h"
#include "wire/cursor.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Payload by reference, to be sent after the first `position` bytes of the buf. */
struct wire_splice {
    size_t position;
    size_t length;
    void *payload; /* opaque here; the caller of the encoder knows its type */
};

/* A `records` field: inline bytes, or payload (not NULL) of length bytes to be spliced in. length
 * -1: null. */
struct wire_records {
    const uint8_t *data;
    int32_t length;
    void *payload;
};

struct wire_writer {
    struct buf *buf; /* one reference, owned by the writer until wire_writer_take() or _free() */
    struct wire_splice *splices;
    size_t splice_count;
    size_t splice_capacity;
    size_t spliced_bytes; /* sum of the splices' lengths */
    size_t throttle_end;  /* position behind a response's throttle_time_ms; 0: no such field */
    /* See wire_writer_limit(). */
    size_t kept_bytes_max; /* 0: no limit */
    size_t counted_bytes;
    size_t counted_bytes_max;
    /* Gets a string that is too long for the protocol; the message is useless then.  NULL: such a
     * string is a programming error. */
    struct wire_string *too_long;
    bool mends_strings; /* wire_write_string() writes only valid UTF-8 */
};

void wire_writer_init(struct wire_writer *writer, size_t capacity_hint);
/* Lets the writer keep at most kept_bytes_max, and only count what does not fit.  A writer with
 * counted_bytes has no usable contents, but shows the size that the message needs. */
void wire_writer_limit(struct wire_writer *writer, size_t kept_bytes_max, size_t counted_bytes_max);
/* Returns true beyond counted_bytes_max.  The encoder of a response then stops early. */
static inline bool wire_writer_gave_up(const struct wire_writer *writer)
{
    return writer->counted_bytes > writer->counted_bytes_max;
}
void wire_writer_free(struct wire_writer *writer);
/* Returns the bytes as a buf whose reference belongs to the caller.  Frees the writer.  The writer
 * must have no splices. */
struct buf *wire_writer_take(struct wire_writer *writer);
/* Returns the number of bytes written so far, without spliced payload. */
size_t wire_writer_length(const struct wire_writer *writer);

void wire_write_int8(struct wire_writer *writer, int8_t value);
void wire_write_int16(struct wire_writer *writer, int16_t value);
void wire_write_uint16(struct wire_writer *writer, uint16_t value);
void wire_write_int32(struct wire_writer *writer, int32_t value);
void wire_write_uint32(struct wire_writer *writer, uint32_t value);
void wire_write_int64(struct wire_writer *writer, int64_t value);
void wire_write_float64(struct wire_writer *writer, double value);
void wire_write_bool(struct wire_writer *writer, bool value);
void wire_write_uuid(struct wire_writer *writer, const struct uuid *value);
void wire_write_unsigned_varint(struct wire_writer *writer, uint32_t value);
void wire_write_varint(struct wire_writer *writer, int32_t value);
void wire_write_varlong(struct wire_writer *writer, int64_t value);
void wire_write_raw(struct wire_writer *writer, const void *data, size_t length);
void wire_write_splice(struct wire_writer *writer, void *payload, size_t length);
/* Overwrites four bytes that were written before, for a length that is known late. */
void wire_patch_int32(struct wire_writer *writer, size_t position, int32_t value);

#endif
