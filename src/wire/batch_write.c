/* SPDX-License-Identifier: Apache-2.0
 *
 * batch_write.c -- builds the broker's own record batches.
 *
 * The writer first writes a header with zeros for the counts, and fills them in after the last
 * record.
 *
 * Locality: plain data.
 */
#include "base/assert.h"
#include "base/big_endian.h"
#include "wire/batch.h"
#include "wire/compress.h"

#define MAGIC 2
#define PLACE_LENGTH 8
#define PLACE_COMPRESSION 22
#define PLACE_LAST_OFFSET_DELTA 23
#define PLACE_PRODUCER_ID 43
#define PLACE_PRODUCER_EPOCH 51
#define PLACE_BASE_SEQUENCE 53
#define PLACE_RECORD_COUNT 57
/* Attributes and timestamp delta of a record, one byte each. */
#define RECORD_FIXED_BYTES 2

static size_t varint_bytes(int32_t value)
{
    uint32_t rest = (uint32_t)value << 1 ^ (value < 0 ? UINT32_MAX : 0);
    size_t bytes = 1;
    while (rest >= 0x80) {
        rest >>= 7;
        bytes++;
    }
    return bytes;
}

void wire_batch_writer_begin_like(struct wire_batch_writer *batch, const struct wire_batch *model)
{
    batch->record_count = 0;
    wire_writer_init(&batch->writer, model->total_bytes);
    wire_write_raw(&batch->writer, model->data, WIRE_BATCH_HEAD_BYTES);
    batch->writer.buf->data[PLACE_COMPRESSION] &= (uint8_t)~wire_batch_compression(model);
}

void wire_batch_writer_begin(struct wire_batch_writer *batch, int64_t timestamp_ms)
{
    struct wire_writer *writer = &batch->writer;
    batch->record_count = 0;
    wire_writer_init(writer, WIRE_BATCH_HEAD_BYTES + 256);
    wire_write_int64(writer, 0);
    wire_write_int32(writer, 0);  /* length: filled in at the end */
    wire_write_int32(writer, -1); /* leader epoch: stamped when the batch is stored */
    wire_write_int8(writer, MAGIC);
    wire_write_uint32(writer, 0); /* checksum: filled in at the end */
    wire_write_int16(writer, 0);
    wire_write_int32(writer, 0); /* last offset delta: filled in at the end */
    wire_write_int64(writer, timestamp_ms);
    wire_write_int64(writer, timestamp_ms);
    wire_write_int64(writer, -1); /* no producer id, epoch, sequence */
    wire_write_int16(writer, -1);
    wire_write_int32(writer, -1);
    wire_write_int32(writer, 0); /* record count: filled in at the end */
    ensure(wire_writer_length(writer) == WIRE_BATCH_HEAD_BYTES);
}

static size_t part_bytes(struct wire_bytes part)
{
    require(part.length >= -1 && part.length <= INT32_MAX / 4);
    return varint_bytes(part.length) + (part.length > 0 ? (size_t)part.length : 0);
}

static void write_part(struct wire_writer *writer, struct wire_bytes part)
{
    wire_write_varint(writer, part.length);
    wire_write_raw(writer, part.data, part.length > 0 ? (size_t)part.length : 0);
}

void wire_batch_writer_add_record(struct wire_batch_writer *batch, const struct wire_record *record,
                                  const struct wire_header *added, int32_t added_count)
{
    struct wire_writer *writer = &batch->writer;
    int32_t offset_delta = batch->record_count++;
    int32_t header_count = record->header_count + added_count;
    size_t length = RECORD_FIXED_BYTES + varint_bytes(offset_delta) + part_bytes(record->key) +
                    part_bytes(record->value) + varint_bytes(header_count) +
                    (size_t)record->headers.length;
    for (int32_t i = 0; i < added_count; i++) {
        length += part_bytes(added[i].key) + part_bytes(added[i].value);
    }
    require(length <= INT32_MAX);
    wire_write_varint(writer, (int32_t)length);
    wire_write_int8(writer, 0);
    wire_write_varlong(writer, 0); /* the record has the batch's timestamp */
    wire_write_varint(writer, offset_delta);
    write_part(writer, record->key);
    write_part(writer, record->value);
    wire_write_varint(writer, header_count);
    wire_write_raw(writer, record->headers.data, (size_t)record->headers.length);
    for (int32_t i = 0; i < added_count; i++) {
        write_part(writer, added[i].key);
        write_part(writer, added[i].value);
    }
}

void wire_header_write(const struct wire_header *header, struct wire_writer *writer)
{
    write_part(writer, header->key);
    write_part(writer, header->value);
}

void wire_record_remove_headers(struct wire_record *record,
                                bool (*is_removed)(const struct wire_header *header),
                                struct wire_writer *scratch)
{
    struct wire_header header;
    scratch->buf->length_bytes = 0;
    while (wire_header_take(&record->headers, &header)) {
        if (is_removed(&header)) {
            record->header_count--;
        } else {
            wire_header_write(&header, scratch);
        }
    }
    record->headers = (struct wire_bytes){scratch->buf->data, (int32_t)scratch->buf->length_bytes};
}

void wire_batch_writer_add(struct wire_batch_writer *batch, const void *key, int32_t key_length,
                           const void *value, int32_t value_length)
{
    const struct wire_record record = {.key = {key, key_length}, .value = {value, value_length}};
    wire_batch_writer_add_record(batch, &record, NULL, 0);
}

void wire_batch_writer_set_producer(struct wire_batch_writer *batch, int64_t id, int16_t epoch,
                                    int32_t sequence)
{
    uint8_t *head = batch->writer.buf->data;
    big_endian_put(head + PLACE_PRODUCER_ID, (uint64_t)id, sizeof id);
    big_endian_put(head + PLACE_PRODUCER_EPOCH, (uint16_t)epoch, sizeof epoch);
    big_endian_put(head + PLACE_BASE_SEQUENCE, (uint32_t)sequence, sizeof sequence);
}

struct buf *wire_batch_writer_finish(struct wire_batch_writer *batch)
{
    require(batch->record_count > 0);
    struct wire_writer *writer = &batch->writer;
    size_t length = wire_writer_length(writer);
    require(length <= INT32_MAX);
    wire_patch_int32(writer, PLACE_LENGTH, (int32_t)(length - WIRE_BATCH_PREFIX_BYTES));
    wire_patch_int32(writer, PLACE_LAST_OFFSET_DELTA, batch->record_count - 1);
    wire_patch_int32(writer, PLACE_RECORD_COUNT, batch->record_count);
    struct buf *buf = wire_writer_take(writer);
    wire_batch_write_crc(buf->data, buf->length_bytes);
    return buf;
}

static struct buf *finish_compressed(struct wire_batch_writer *batch,
                                     enum wire_compression compression,
                                     struct buf *(*compress)(int, const uint8_t *, size_t))
{
    struct buf *plain = batch->writer.buf;
    size_t bytes = plain->length_bytes - WIRE_BATCH_HEAD_BYTES;
    struct buf *body = compression != WIRE_COMPRESSION_NONE
                           ? compress((int)compression, plain->data + WIRE_BATCH_HEAD_BYTES, bytes)
                           : NULL;
    if (body != NULL && body->length_bytes < bytes) {
        /* A new buf, because a log keeps the whole buf of a batch, and counts only its length. */
        plain = wire_writer_take(&batch->writer);
        plain->data[PLACE_COMPRESSION] |= (uint8_t)compression;
        wire_writer_init(&batch->writer, WIRE_BATCH_HEAD_BYTES + body->length_bytes);
        wire_write_raw(&batch->writer, plain->data, WIRE_BATCH_HEAD_BYTES);
        wire_write_raw(&batch->writer, body->data, body->length_bytes);
        buf_release(plain);
    }
    buf_release(body);
    return wire_batch_writer_finish(batch);
}

struct buf *wire_batch_writer_compress(struct wire_batch_writer *batch,
                                       enum wire_compression compression)
{
    return finish_compressed(batch, compression, wire_compress);
}

struct buf *wire_batch_writer_compress_fast(struct wire_batch_writer *batch,
                                            enum wire_compression compression)
{
    return finish_compressed(batch, compression, wire_compress_fast);
}

void wire_batch_writer_drop(struct wire_batch_writer *batch)
{
    wire_writer_free(&batch->writer);
}

struct buf *wire_batch_build(const void *key, int32_t key_length, const void *value,
                             int32_t value_length, int64_t timestamp_ms)
{
    struct wire_batch_writer batch;
    wire_batch_writer_begin(&batch, timestamp_ms);
    wire_batch_writer_add(&batch, key, key_length, value, value_length);
    return wire_batch_writer_finish(&batch);
}
