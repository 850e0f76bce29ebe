/* SPDX-License-Identifier: Apache-2.0
 *
 * batch.c -- reads, checks, stamps and builds the header of a record batch. record_reader.c reads
 * the records.
 */
#include "wire/batch.h"

#include "base/assert.h"
#include "base/big_endian.h"
#include "base/crc32c.h"
#include "wire/batch_head.h"
#include "wire/record.h"
#include "wire/writer.h"

#define MAGIC 2
#define LENGTH_MIN (WIRE_BATCH_HEAD_BYTES - WIRE_BATCH_PREFIX_BYTES)

bool wire_batch_read(struct wire_batch *batch, const uint8_t *data, size_t length)
{
    if (length < WIRE_BATCH_HEAD_BYTES) {
        return false;
    }
    *batch = (struct wire_batch){0};
    batch->base_offset = (int64_t)big_endian_get(data + PLACE_BASE_OFFSET, 8);
    const int32_t rest_bytes = (int32_t)big_endian_get(data + PLACE_LENGTH, 4);
    if (rest_bytes < LENGTH_MIN) {
        return false;
    }
    batch->total_bytes = (uint32_t)rest_bytes + WIRE_BATCH_PREFIX_BYTES;
    batch->data = batch->total_bytes <= length ? data : NULL;
    batch->leader_epoch = (int32_t)big_endian_get(data + PLACE_LEADER_EPOCH, 4);
    batch->magic = (int8_t)data[PLACE_MAGIC];
    batch->crc = (uint32_t)big_endian_get(data + PLACE_CRC, 4);
    batch->attributes = (int16_t)big_endian_get(data + PLACE_ATTRIBUTES, 2);
    batch->last_offset_delta = (int32_t)big_endian_get(data + PLACE_LAST_OFFSET_DELTA, 4);
    batch->base_timestamp = (int64_t)big_endian_get(data + PLACE_BASE_TIMESTAMP, 8);
    batch->max_timestamp = (int64_t)big_endian_get(data + PLACE_MAX_TIMESTAMP, 8);
    batch->producer_id = (int64_t)big_endian_get(data + PLACE_PRODUCER_ID, 8);
    batch->producer_epoch = (int16_t)big_endian_get(data + PLACE_PRODUCER_EPOCH, 2);
    batch->base_sequence = (int32_t)big_endian_get(data + PLACE_BASE_SEQUENCE, 4);
    batch->record_count = (int32_t)big_endian_get(data + PLACE_RECORD_COUNT, 4);
    return true;
}

bool wire_batch_crc_matches(const struct wire_batch *batch)
{
    require(batch->total_bytes >= WIRE_BATCH_HEAD_BYTES);
    return batch->data != NULL && crc32c(0, batch->data + PLACE_ATTRIBUTES,
                                         batch->total_bytes - PLACE_ATTRIBUTES) == batch->crc;
}

/* Returns what is wrong with the numbers in the header, or NULL. */
static const char *check_head(const struct wire_batch *batch)
{
    const size_t body_bytes = batch->total_bytes - WIRE_BATCH_HEAD_BYTES;
    const bool compressed = wire_batch_compression(batch) != WIRE_COMPRESSION_NONE;
    const size_t records_max =
        compressed ? body_bytes * WIRE_RECORDS_A_BYTE_MAX : body_bytes / WIRE_RECORD_BYTES_MIN;
    if (wire_batch_is_control(batch)) {
        return "a client may not write control batches";
    }
    if (batch->record_count < 1) {
        return "a batch without records";
    }
    if ((size_t)batch->record_count > records_max) {
        return "a batch with more records than it can hold";
    }
    if (batch->last_offset_delta != batch->record_count - 1) {
        return "the last offset of the batch does not fit its record count";
    }
    if (batch->producer_id < 0 && wire_batch_is_transactional(batch)) {
        return "a transactional batch without producer id";
    }
    if (batch->producer_id >= 0 && (batch->producer_epoch < 0 || batch->base_sequence < 0)) {
        return "a batch with a producer id but no epoch or sequence";
    }
    return NULL;
}

const char *wire_batch_check_records(const struct wire_batch *batch,
                                     struct wire_record_summary *summary)
{
    struct wire_record_summary unwanted = wire_record_summary_new(NULL);
    summary = summary != NULL ? summary : &unwanted;
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, batch->data + WIRE_BATCH_HEAD_BYTES,
                     batch->total_bytes - WIRE_BATCH_HEAD_BYTES, NULL);
    const int32_t end = batch->last_offset_delta < batch->record_count
                            ? batch->last_offset_delta + 1
                            : batch->record_count;
    const int64_t base_ms = batch->base_timestamp;
    for (int32_t i = wire_records_skip_valid(&cursor, 0, end, base_ms, summary);
         i < batch->record_count;
         i = wire_records_skip_valid(&cursor, i + 1, end, base_ms, summary)) {
        const int32_t record_bytes = wire_read_varint(&cursor);
        if (cursor.error != NULL || record_bytes < 0) {
            return "the batch ends before its last record";
        }
        const uint8_t *data = wire_read_raw(&cursor, (size_t)record_bytes);
        if (data == NULL) {
            return "a record is longer than its batch";
        }
        struct wire_record record;
        struct wire_cursor inside;
        wire_cursor_init(&inside, data, (size_t)record_bytes, NULL);
        if (!wire_record_read(&record, batch, &inside)) {
            return inside.error;
        }
        if (record.offset_delta != i) {
            return "the offsets of the records leave a gap";
        }
        wire_record_summary_add(summary, &record);
    }
    return wire_remaining(&cursor) == 0 ? NULL : "bytes after the last record";
}

/* Checks that the bytes are exactly one undamaged batch of a known format. */
static enum wire_error check_frame(struct wire_batch *batch, const uint8_t *data, size_t length,
                                   const char **reason)
{
    bool has_head = wire_batch_read(batch, data, length);
    if (!has_head && length >= WIRE_BATCH_HEAD_BYTES) {
        *reason = "a record batch of an impossible length";
        return WIRE_ERROR_CORRUPT_MESSAGE;
    }
    if (!has_head || batch->data == NULL) {
        *reason = "not a whole record batch";
        return WIRE_ERROR_INVALID_RECORD;
    }
    if (batch->magic != MAGIC) {
        *reason = "only record format 2 is taken";
        return batch->magic == 0 || batch->magic == 1 ? WIRE_ERROR_INVALID_RECORD
                                                      : WIRE_ERROR_CORRUPT_MESSAGE;
    }
    if (batch->total_bytes != length) {
        *reason = "more than one record batch";
        return WIRE_ERROR_INVALID_RECORD;
    }
    if (!wire_batch_crc_matches(batch)) {
        *reason = "the checksum does not match";
        return WIRE_ERROR_CORRUPT_MESSAGE;
    }
    if (wire_batch_compression(batch) > WIRE_COMPRESSION_ZSTD) {
        *reason = "an unknown compression";
        return WIRE_ERROR_UNSUPPORTED_COMPRESSION_TYPE;
    }
    return WIRE_ERROR_NONE;
}

static const char *check_produced(const struct wire_batch *batch,
                                  struct wire_record_summary *summary)
{
    const char *reason = check_head(batch);
    return reason == NULL && wire_batch_compression(batch) == WIRE_COMPRESSION_NONE
               ? wire_batch_check_records(batch, summary)
               : reason;
}

enum wire_error wire_batch_validate(struct wire_batch *batch, const uint8_t *data, size_t length,
                                    const char **reason)
{
    return wire_batch_validate_with_summary(batch, data, length, NULL, reason);
}

enum wire_error wire_batch_validate_with_summary(struct wire_batch *batch, const uint8_t *data,
                                                 size_t length, struct wire_record_summary *summary,
                                                 const char **reason)
{
    enum wire_error error = check_frame(batch, data, length, reason);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    *reason = check_produced(batch, summary);
    return *reason == NULL ? WIRE_ERROR_NONE : WIRE_ERROR_INVALID_RECORD;
}

static const char *check_stored(const struct wire_batch *batch)
{
    if (batch->last_offset_delta < 0 || batch->record_count < 0 ||
        batch->record_count - 1 > batch->last_offset_delta) {
        return "the last offset of the batch does not fit its record count";
    }
    if (batch->producer_id >= 0 ? batch->producer_epoch < 0 : wire_batch_is_transactional(batch)) {
        return "a batch that lacks the id or the epoch of its producer";
    }
    if (batch->producer_id >= 0 && batch->base_sequence < 0 && !wire_batch_is_control(batch)) {
        return "a batch with a producer id but no sequence";
    }
    if (batch->record_count == 0 && batch->total_bytes > WIRE_BATCH_HEAD_BYTES) {
        return "bytes after the last record";
    }
    if (wire_batch_is_control(batch) &&
        (batch->last_offset_delta > 0 || wire_batch_compression(batch) != WIRE_COMPRESSION_NONE)) {
        return "a control batch that is compressed or has several offsets";
    }
    if (wire_batch_compression(batch) != WIRE_COMPRESSION_NONE) {
        return NULL;
    }
    struct wire_record record;
    struct wire_record_reader *reader = wire_record_reader_open(batch, 0);
    while (wire_record_reader_next(reader, &record)) {
    }
    const char *reason = wire_record_reader_error(reader);
    wire_record_reader_close(reader);
    return reason;
}

enum wire_error wire_batch_validate_stored(struct wire_batch *batch, const uint8_t *data,
                                           size_t length, const char **reason)
{
    if (length > PLACE_MAGIC && data[PLACE_MAGIC] < MAGIC) { /* may be shorter than a header */
        *reason = "only record format 2 is taken";
        return WIRE_ERROR_INVALID_RECORD;
    }
    bool is_whole = wire_batch_read(batch, data, length) && batch->data != NULL;
    enum wire_error error =
        check_frame(batch, data, is_whole ? batch->total_bytes : length, reason);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    bool is_as_produced = batch->record_count > 0 && !wire_batch_is_control(batch) &&
                          batch->record_count - 1 == batch->last_offset_delta;
    *reason = is_as_produced ? check_produced(batch, NULL) : check_stored(batch);
    return *reason == NULL ? WIRE_ERROR_NONE : WIRE_ERROR_INVALID_RECORD;
}

void wire_batch_stamp(uint8_t *data, int64_t base_offset, int32_t leader_epoch)
{
    require(data != NULL);
    big_endian_put(data + PLACE_BASE_OFFSET, (uint64_t)base_offset, 8);
    big_endian_put(data + PLACE_LEADER_EPOCH, (uint64_t)leader_epoch, 4);
}

void wire_batch_write_crc(uint8_t *data, size_t length)
{
    big_endian_put(data + PLACE_CRC, crc32c(0, data + PLACE_ATTRIBUTES, length - PLACE_ATTRIBUTES),
                   4);
}

void wire_batch_clear_producer(uint8_t *data, size_t length)
{
    big_endian_put(data + PLACE_PRODUCER_ID, UINT64_MAX, 8);
    big_endian_put(data + PLACE_PRODUCER_EPOCH, UINT16_MAX, 2);
    big_endian_put(data + PLACE_BASE_SEQUENCE, UINT32_MAX, 4);
    wire_batch_write_crc(data, length);
}

void wire_batch_set_base_time(uint8_t *data, int64_t timestamp_ms)
{
    big_endian_put(data + PLACE_BASE_TIMESTAMP, (uint64_t)timestamp_ms, 8);
}

void wire_batch_set_append_time(uint8_t *data, size_t length, int64_t timestamp_ms)
{
    require(data != NULL && length >= WIRE_BATCH_HEAD_BYTES);
    data[PLACE_ATTRIBUTES + 1] |= ATTRIBUTE_LOG_APPEND_TIME;
    big_endian_put(data + PLACE_MAX_TIMESTAMP, (uint64_t)timestamp_ms, 8);
    wire_batch_write_crc(data, length);
}

void wire_batch_set_create_time(uint8_t *data, size_t length)
{
    require(data != NULL && length >= WIRE_BATCH_HEAD_BYTES);
    data[PLACE_ATTRIBUTES + 1] &= (uint8_t)~ATTRIBUTE_LOG_APPEND_TIME;
    wire_batch_write_crc(data, length);
}
