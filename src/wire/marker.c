/* SPDX-License-Identifier: Apache-2.0
 *
 * marker.c -- builds and reads transaction markers.
 *
 * A marker is an uncompressed control batch with one record.  The key has a version and the type,
 * the value a version and the coordinator's epoch.
 *
 * Locality: plain data.
 */
#include "wire/marker.h"

#include "base/assert.h"
#include "base/big_endian.h"
#include "wire/batch_head.h"
#include "wire/record.h"

#include <string.h>

#define TYPE_ABORT 0
#define TYPE_COMMIT 1
#define KEY_BYTES 4
#define VALUE_BYTES 6
/* Attributes, two deltas, two lengths and the count of headers take one byte each. */
#define RECORD_BYTES (6 + KEY_BYTES + VALUE_BYTES)
#define SERIAL_BYTES 8

/* The header up to its value: the length of the name, the name, the length of the value. */
static const uint8_t serial_header[] = {2 * 6, 's', 'e', 'r', 'i', 'a', 'l', 2 * SERIAL_BYTES};
#define SERIAL_HEADER_BYTES ((int32_t)sizeof serial_header + SERIAL_BYTES)

static void set_producer(struct buf *batch, uint8_t attributes, int64_t id, int16_t epoch,
                         int32_t sequence)
{
    require(batch->length_bytes >= WIRE_BATCH_HEAD_BYTES && id >= 0 && epoch >= 0);
    batch->data[PLACE_ATTRIBUTES + 1] |= attributes;
    big_endian_put(batch->data + PLACE_PRODUCER_ID, (uint64_t)id, 8);
    big_endian_put(batch->data + PLACE_PRODUCER_EPOCH, (uint16_t)epoch, 2);
    big_endian_put(batch->data + PLACE_BASE_SEQUENCE, (uint32_t)sequence, 4);
    wire_batch_write_crc(batch->data, batch->length_bytes);
}

void wire_batch_set_control(struct buf *batch)
{
    require(batch->length_bytes >= WIRE_BATCH_HEAD_BYTES);
    batch->data[PLACE_ATTRIBUTES + 1] |= ATTRIBUTE_CONTROL;
    wire_batch_write_crc(batch->data, batch->length_bytes);
}

void wire_batch_set_producer(struct buf *batch, int64_t producer_id, int16_t producer_epoch)
{
    set_producer(batch, 0, producer_id, producer_epoch, 0);
}

void wire_batch_set_transactional(struct buf *batch, int64_t producer_id, int16_t producer_epoch)
{
    set_producer(batch, ATTRIBUTE_TRANSACTIONAL, producer_id, producer_epoch, 0);
}

void wire_batch_clear_transactional(uint8_t *data, size_t length)
{
    require(length >= WIRE_BATCH_HEAD_BYTES);
    data[PLACE_ATTRIBUTES + 1] &= (uint8_t)~ATTRIBUTE_TRANSACTIONAL;
    wire_batch_write_crc(data, length);
}

static void write_record(struct wire_writer *writer, const struct wire_marker *marker)
{
    bool has_serial = marker->serial > 0;
    wire_write_varint(writer, RECORD_BYTES + (has_serial ? SERIAL_HEADER_BYTES : 0));
    wire_write_int8(writer, 0);    /* attributes */
    wire_write_varlong(writer, 0); /* timestamp delta */
    wire_write_varint(writer, 0);  /* offset delta */
    wire_write_varint(writer, KEY_BYTES);
    wire_write_int16(writer, 0);
    wire_write_int16(writer, marker->is_commit ? TYPE_COMMIT : TYPE_ABORT);
    wire_write_varint(writer, VALUE_BYTES);
    wire_write_int16(writer, 0);
    wire_write_int32(writer, marker->coordinator_epoch);
    wire_write_varint(writer, has_serial ? 1 : 0);
    if (has_serial) {
        wire_write_raw(writer, serial_header, sizeof serial_header);
        wire_write_int64(writer, marker->serial);
    }
}

struct buf *wire_marker_build(const struct wire_marker *marker, int64_t timestamp_ms)
{
    struct wire_batch_writer writer;
    wire_batch_writer_begin(&writer, timestamp_ms);
    write_record(&writer.writer, marker);
    writer.record_count = 1;
    struct buf *batch = wire_batch_writer_finish(&writer);
    set_producer(batch, ATTRIBUTE_TRANSACTIONAL | ATTRIBUTE_CONTROL, marker->producer_id,
                 marker->producer_epoch, -1);
    return batch;
}

static int64_t read_serial(struct wire_bytes headers)
{
    if (headers.length != SERIAL_HEADER_BYTES ||
        memcmp(headers.data, serial_header, sizeof serial_header) != 0) {
        return 0;
    }
    int64_t serial = (int64_t)big_endian_get(headers.data + sizeof serial_header, SERIAL_BYTES);
    return serial > 0 ? serial : 0;
}

bool wire_marker_read(struct wire_marker *marker, const struct wire_batch *batch)
{
    if (!wire_batch_is_control(batch) || batch->data == NULL || batch->record_count != 1 ||
        wire_batch_compression(batch) != WIRE_COMPRESSION_NONE || batch->producer_id < 0 ||
        batch->producer_epoch < 0) {
        return false;
    }
    struct wire_cursor cursor;
    struct wire_record record;
    wire_cursor_init(&cursor, batch->data + WIRE_BATCH_HEAD_BYTES,
                     batch->total_bytes - WIRE_BATCH_HEAD_BYTES, NULL);
    int32_t record_bytes = wire_read_varint(&cursor);
    if ((size_t)record_bytes != wire_remaining(&cursor) ||
        !wire_record_read(&record, batch, &cursor) || record.key.length < KEY_BYTES ||
        record.value.length < VALUE_BYTES) {
        return false;
    }
    uint64_t type = big_endian_get(record.key.data + 2, 2);
    *marker = (struct wire_marker){
        .producer_id = batch->producer_id,
        .producer_epoch = batch->producer_epoch,
        .is_commit = type == TYPE_COMMIT,
        .coordinator_epoch = (int32_t)big_endian_get(record.value.data + 2, 4),
        .serial = read_serial(record.headers),
    };
    return type == TYPE_ABORT || type == TYPE_COMMIT;
}
