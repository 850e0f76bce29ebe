/* SPDX-License-Identifier: Apache-2.0
 *
 * record_reader.c -- reads the records of a batch one after another.
 *
 * The reader returns uncompressed records in place.  Compressed records pass through a window of
 * decompressed bytes that are not read yet.  The window grows only with the output, so a record
 * that claims a great length takes no memory for it.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "wire/decompress.h"
#include "wire/record.h"

#include <string.h>

#define WINDOW_BYTES_MIN 16384
#define LENGTH_BYTES_MAX 5

struct wire_record_reader {
    struct wire_batch batch;
    struct wire_decompressor *decompressor; /* NULL: the batch is not compressed */
    uint8_t *memory;                        /* of the window, or NULL */
    size_t capacity;
    const uint8_t *window; /* unread: window_bytes from here */
    size_t window_bytes;
    size_t record_bytes_max;
    int32_t records_read;
    int32_t previous_offset_delta;
    const char *error;
};

struct wire_record_reader *wire_record_reader_open(const struct wire_batch *batch,
                                                   size_t output_bytes_max)
{
    require(batch->total_bytes >= WIRE_BATCH_HEAD_BYTES);
    struct wire_record_reader *reader = memory_allocate_zeroed(sizeof(*reader));
    reader->batch = *batch;
    reader->previous_offset_delta = -1;
    if (batch->data == NULL) {
        reader->error = "only a part of the batch is at hand";
        return reader;
    }
    const uint8_t *body = batch->data + WIRE_BATCH_HEAD_BYTES;
    const size_t body_bytes = batch->total_bytes - WIRE_BATCH_HEAD_BYTES;
    const int compression = wire_batch_compression(batch);
    if (compression == WIRE_COMPRESSION_NONE) {
        reader->window = body;
        reader->window_bytes = body_bytes;
        reader->record_bytes_max = body_bytes;
    } else if (compression <= WIRE_COMPRESSION_ZSTD) {
        reader->record_bytes_max = WIRE_RECORD_BYTES_MAX;
        reader->decompressor =
            wire_decompressor_open(compression, body, body_bytes, output_bytes_max);
    } else {
        reader->error = "an unknown compression";
    }
    return reader;
}

/* Makes space behind the unread bytes: moves them to the front, or enlarges the window. */
static void make_room(struct wire_record_reader *reader)
{
    if (reader->window_bytes > 0 && reader->window != reader->memory) {
        memmove(reader->memory, reader->window, reader->window_bytes);
    }
    if (reader->window_bytes == reader->capacity) {
        reader->capacity = reader->capacity == 0 ? WINDOW_BYTES_MIN : reader->capacity * 2;
        reader->memory = memory_reallocate(reader->memory, reader->capacity);
    }
    reader->window = reader->memory;
}

/* Decompresses until the window has this many unread bytes, but no more than until_bytes of the
 * whole batch.  Returns false when there are fewer. */
static bool fill_until(struct wire_record_reader *reader, size_t wanted, size_t until_bytes)
{
    while (reader->window_bytes < wanted) {
        if (reader->decompressor == NULL || wire_record_reader_bytes(reader) >= until_bytes) {
            return false;
        }
        if (reader->memory == NULL ||
            reader->window + reader->window_bytes == reader->memory + reader->capacity) {
            make_room(reader);
        }
        uint8_t *free_place =
            reader->memory + (reader->window - reader->memory) + reader->window_bytes;
        const size_t room = (size_t)(reader->memory + reader->capacity - free_place);
        const size_t allowed = until_bytes - wire_record_reader_bytes(reader);
        const size_t count = wire_decompressor_read(reader->decompressor, free_place,
                                                    room < allowed ? room : allowed);
        if (count == 0) {
            return false;
        }
        reader->window_bytes += count;
    }
    return true;
}

static bool fill(struct wire_record_reader *reader, size_t wanted)
{
    if (fill_until(reader, wanted, SIZE_MAX)) {
        return true;
    }
    if (reader->decompressor != NULL) {
        reader->error = wire_decompressor_error(reader->decompressor);
    }
    return false;
}

static void consume(struct wire_record_reader *reader, size_t count)
{
    ensure(count <= reader->window_bytes);
    reader->window += count;
    reader->window_bytes -= count;
}

static bool fail(struct wire_record_reader *reader, const char *error)
{
    if (reader->error == NULL) {
        reader->error = error;
    }
    return false;
}

/* Reads the length field of the next record. */
static bool read_length(struct wire_record_reader *reader, size_t *length)
{
    size_t prefix_bytes = 0;
    do {
        prefix_bytes++;
        if (!fill(reader, prefix_bytes)) {
            return fail(reader, "the batch ends before its last record");
        }
    } while ((reader->window[prefix_bytes - 1] & 0x80) != 0 && prefix_bytes < LENGTH_BYTES_MAX);
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, reader->window, prefix_bytes, NULL);
    const int32_t value = wire_read_varint(&cursor);
    if (cursor.error != NULL || value < 0 || (size_t)value > reader->record_bytes_max) {
        return fail(reader, "a record with an impossible length");
    }
    consume(reader, prefix_bytes);
    *length = (size_t)value;
    return true;
}

/* Checks that nothing follows the last record. */
static bool finish(struct wire_record_reader *reader)
{
    if (fill(reader, 1)) {
        fail(reader, "bytes after the last record");
    }
    return false;
}

bool wire_record_reader_next(struct wire_record_reader *reader, struct wire_record *record)
{
    if (reader->error != NULL) {
        return false;
    }
    if (reader->records_read >= reader->batch.record_count) {
        return finish(reader);
    }
    size_t length;
    if (!read_length(reader, &length)) {
        return false;
    }
    if (!fill(reader, length)) {
        return fail(reader, "a record is longer than its batch");
    }
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, reader->window, length, NULL);
    if (!wire_record_read(record, &reader->batch, &cursor)) {
        return fail(reader, cursor.error);
    }
    if (record->offset_delta <= reader->previous_offset_delta) {
        return fail(reader, "the offsets of the records do not rise");
    }
    reader->previous_offset_delta = record->offset_delta;
    reader->records_read++;
    consume(reader, length);
    return true;
}

/* Leaves every fault, and the end of the data, for wire_record_reader_next() to find. */
bool wire_record_reader_prepare(struct wire_record_reader *reader, size_t until_bytes)
{
    if (reader->decompressor == NULL) {
        return true;
    }
    if (fill_until(reader, LENGTH_BYTES_MAX, until_bytes)) {
        struct wire_cursor cursor;
        wire_cursor_init(&cursor, reader->window, LENGTH_BYTES_MAX, NULL);
        const size_t length = (size_t)wire_read_varint(&cursor);
        const size_t prefix_bytes = LENGTH_BYTES_MAX - wire_remaining(&cursor);
        if (length > reader->record_bytes_max ||
            fill_until(reader, prefix_bytes + length, until_bytes)) {
            return true;
        }
    }
    return wire_record_reader_bytes(reader) < until_bytes;
}

const char *wire_record_reader_error(const struct wire_record_reader *reader)
{
    return reader->error;
}

bool wire_record_reader_at_limit(const struct wire_record_reader *reader)
{
    return reader->decompressor != NULL && wire_decompressor_at_limit(reader->decompressor);
}

size_t wire_record_reader_bytes(const struct wire_record_reader *reader)
{
    return reader->decompressor != NULL ? wire_decompressor_bytes(reader->decompressor) : 0;
}

void wire_record_reader_close(struct wire_record_reader *reader)
{
    if (reader == NULL) {
        return;
    }
    if (reader->decompressor != NULL) {
        wire_decompressor_close(reader->decompressor);
    }
    memory_free(reader->memory);
    memory_free(reader);
}
