/* SPDX-License-Identifier: Apache-2.0
 *
 * writer.c -- big-endian writing into a buf that doubles when it is full.  Below a limit it
 * grows fourfold, which saves allocations and can waste little.
 */
#include "wire/writer.h"

#include "base/array.h"
#include "base/assert.h"
#include "base/big_endian.h"
#include "base/memory.h"

#include <string.h>

#define CAPACITY_MIN_BYTES 64

void wire_writer_init(struct wire_writer *writer, size_t capacity_hint)
{
    *writer = (struct wire_writer){0};
    writer->buf = buf_new(capacity_hint < CAPACITY_MIN_BYTES ? CAPACITY_MIN_BYTES : capacity_hint);
}

void wire_writer_limit(struct wire_writer *writer, size_t kept_bytes_max, size_t counted_bytes_max)
{
    require(kept_bytes_max > 0);
    writer->kept_bytes_max = kept_bytes_max;
    writer->counted_bytes_max = counted_bytes_max;
}

void wire_writer_free(struct wire_writer *writer)
{
    buf_release(writer->buf);
    memory_free(writer->splices);
    *writer = (struct wire_writer){0};
}

struct buf *wire_writer_take(struct wire_writer *writer)
{
    require(writer->buf != NULL && writer->splice_count == 0);
    struct buf *buf = writer->buf;
    writer->buf = NULL;
    wire_writer_free(writer);
    return buf;
}

size_t wire_writer_length(const struct wire_writer *writer)
{
    return writer->buf->length_bytes;
}

/* Moves what is written into a buf with room for size more.  Returns false at the writer's limit.
 */
static bool grow(struct wire_writer *writer, size_t size)
{
    struct buf *old = writer->buf;
    require(size <= SIZE_MAX / 4 && old->capacity_bytes <= SIZE_MAX / 4);
    if (writer->kept_bytes_max > 0 && old->length_bytes + size > writer->kept_bytes_max) {
        writer->counted_bytes += size;
        return false;
    }
    size_t capacity = old->capacity_bytes * (writer->kept_bytes_max > 0 ? 4 : 2);
    while (capacity - old->length_bytes < size) {
        capacity *= 2;
    }
    if (writer->kept_bytes_max > 0 && capacity > writer->kept_bytes_max) {
        capacity = writer->kept_bytes_max;
    }
    struct buf *larger = buf_new(capacity);
    memcpy(larger->data, old->data, old->length_bytes);
    larger->length_bytes = old->length_bytes;
    buf_release(old);
    writer->buf = larger;
    return true;
}

/* The place of the next size bytes, which count as written; NULL: they are only counted. */
static uint8_t *extend(struct wire_writer *writer, size_t size)
{
    require(writer->buf != NULL);
    if (writer->buf->capacity_bytes - writer->buf->length_bytes < size && !grow(writer, size)) {
        return NULL;
    }
    uint8_t *place = writer->buf->data + writer->buf->length_bytes;
    writer->buf->length_bytes += size;
    return place;
}

static inline void write_big_endian(struct wire_writer *writer, uint64_t value, size_t size)
{
    uint8_t *place = extend(writer, size);
    if (place != NULL) {
        big_endian_put(place, value, size);
    }
}

void wire_write_int8(struct wire_writer *writer, int8_t value)
{
    write_big_endian(writer, (uint64_t)value, 1);
}

void wire_write_int16(struct wire_writer *writer, int16_t value)
{
    write_big_endian(writer, (uint64_t)value, 2);
}

void wire_write_uint16(struct wire_writer *writer, uint16_t value)
{
    write_big_endian(writer, value, 2);
}

void wire_write_int32(struct wire_writer *writer, int32_t value)
{
    write_big_endian(writer, (uint64_t)value, 4);
}

void wire_write_uint32(struct wire_writer *writer, uint32_t value)
{
    write_big_endian(writer, value, 4);
}

void wire_write_int64(struct wire_writer *writer, int64_t value)
{
    write_big_endian(writer, (uint64_t)value, 8);
}

void wire_write_float64(struct wire_writer *writer, double value)
{
    uint64_t bits;
    memcpy(&bits, &value, sizeof(bits));
    write_big_endian(writer, bits, 8);
}

void wire_write_bool(struct wire_writer *writer, bool value)
{
    write_big_endian(writer, value ? 1 : 0, 1);
}

void wire_write_uuid(struct wire_writer *writer, const struct uuid *value)
{
    wire_write_raw(writer, value->bytes, sizeof(value->bytes));
}

static void write_groups(struct wire_writer *writer, uint64_t value)
{
    uint8_t bytes[10];
    size_t count = 0;
    while (value >= 0x80) {
        bytes[count++] = (uint8_t)(value | 0x80);
        value >>= 7;
    }
    bytes[count++] = (uint8_t)value;
    wire_write_raw(writer, bytes, count);
}

void wire_write_unsigned_varint(struct wire_writer *writer, uint32_t value)
{
    write_groups(writer, value);
}

void wire_write_varint(struct wire_writer *writer, int32_t value)
{
    write_groups(writer, (uint32_t)value << 1 ^ (value < 0 ? UINT32_MAX : 0));
}

void wire_write_varlong(struct wire_writer *writer, int64_t value)
{
    write_groups(writer, (uint64_t)value << 1 ^ (value < 0 ? UINT64_MAX : 0));
}

void wire_write_raw(struct wire_writer *writer, const void *data, size_t length)
{
    require(data != NULL || length == 0);
    uint8_t *place = length > 0 ? extend(writer, length) : NULL;
    if (place != NULL) {
        memcpy(place, data, length);
    }
}

void wire_write_splice(struct wire_writer *writer, void *payload, size_t length)
{
    require(payload != NULL && length > 0);
    array_reserve(writer->splices, writer->splice_capacity, writer->splice_count + 1);
    writer->splices[writer->splice_count++] = (struct wire_splice){
        .position = wire_writer_length(writer), .length = length, .payload = payload};
    writer->spliced_bytes += length;
}

void wire_patch_int32(struct wire_writer *writer, size_t position, int32_t value)
{
    require(position <= wire_writer_length(writer) && wire_writer_length(writer) - position >= 4);
    uint8_t *place = writer->buf->data + position;
    for (size_t i = 0; i < 4; i++) {
        place[i] = (uint8_t)((uint32_t)value >> (24 - 8 * i));
    }
}
