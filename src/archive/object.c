/* SPDX-License-Identifier: Apache-2.0
 *
 * object.c -- builds the trailer of an object, and checks trailers and chunks that come back.
 *
 * Writer and reader note batches with the same function, so a chunk is valid when the reader
 * arrives at the writer's entry for it.
 */
#include "archive/object.h"

#include "base/array.h"
#include "base/crc32c.h"

#define TRAILER_MAGIC 0x464C4F42u /* "FLOB" */
#define TRAILER_VERSION 1

/* Sizes in the trailer. */
#define FIXED_BYTES 42
#define CHUNK_ENTRY_BYTES 24
#define TERM_ENTRY_BYTES 12
#define TRANSACTION_ENTRY_BYTES 24
#define CRC_BYTES 4

void archive_object_encode(const struct archive_object *object, struct wire_writer *writer)
{
    wire_write_int64(writer, object->first_offset);
    wire_write_int64(writer, object->end_offset);
    wire_write_int64(writer, object->max_timestamp_ms);
    wire_write_int64(writer, (int64_t)object->term);
    wire_write_int64(writer, (int64_t)object->nonce);
    wire_write_uint32(writer, object->batch_bytes);
    wire_write_uint32(writer, object->trailer_bytes);
    wire_write_uint32(writer, object->trailer_crc);
}

struct archive_object archive_object_decode(struct wire_cursor *cursor)
{
    struct archive_object object;
    object.first_offset = wire_read_int64(cursor);
    object.end_offset = wire_read_int64(cursor);
    object.max_timestamp_ms = wire_read_int64(cursor);
    object.term = (uint64_t)wire_read_int64(cursor);
    object.nonce = (uint64_t)wire_read_int64(cursor);
    object.batch_bytes = wire_read_uint32(cursor);
    object.trailer_bytes = wire_read_uint32(cursor);
    object.trailer_crc = wire_read_uint32(cursor);
    if (object.first_offset < 0 || object.end_offset <= object.first_offset ||
        object.batch_bytes > ARCHIVE_BATCH_BYTES_MAX || object.trailer_bytes < FIXED_BYTES ||
        object.trailer_bytes > ARCHIVE_TRAILER_BYTES_MAX) {
        wire_fail(cursor, "the description of an object is impossible");
    }
    return object;
}

void archive_trailer_free(struct archive_trailer *trailer)
{
    memory_free(trailer->chunks);
    memory_free(trailer->terms);
    memory_free(trailer->transactions);
    *trailer = (struct archive_trailer){0};
}

static uint64_t encoded_bytes(const struct archive_trailer *trailer)
{
    return FIXED_BYTES + (uint64_t)trailer->chunk_count * CHUNK_ENTRY_BYTES +
           (uint64_t)trailer->term_count * TERM_ENTRY_BYTES +
           (uint64_t)trailer->transaction_count * TRANSACTION_ENTRY_BYTES;
}

static int64_t max_timestamp_ms(const struct archive_trailer *trailer)
{
    int64_t max_ms = -1;
    for (uint32_t i = 0; i < trailer->chunk_count; i++) {
        int64_t chunk_ms = trailer->chunks[i].max_timestamp_ms;
        max_ms = chunk_ms > max_ms ? chunk_ms : max_ms;
    }
    return max_ms;
}

/* Reads and checks the batch at data, which must not begin below offset_min. */
static const char *read_batch(struct wire_batch *batch, const uint8_t *data, size_t length,
                              int64_t offset_min)
{
    if (!wire_batch_read(batch, data, length) || batch->data == NULL) {
        return "a batch is incomplete";
    }
    if (batch->magic != 2 || !wire_batch_crc_matches(batch)) {
        return "the checksum of a batch is wrong";
    }
    if (batch->base_offset < offset_min || batch->last_offset_delta < 0 ||
        batch->base_offset >= INT64_MAX - batch->last_offset_delta) {
        return "the offsets of the batches do not ascend";
    }
    return NULL;
}

static void extend_chunk(struct archive_chunk *chunk, const struct wire_batch *batch)
{
    chunk->end_offset = batch->base_offset + batch->last_offset_delta + 1;
    chunk->bytes += batch->total_bytes;
    chunk->heads_crc = crc32c(chunk->heads_crc, batch->data, WIRE_BATCH_CRC_FROM);
    if (batch->record_count > 0 && batch->max_timestamp > chunk->max_timestamp_ms) {
        chunk->max_timestamp_ms = batch->max_timestamp;
    }
}

/* ---- Writing ---- */

void archive_writer_init(struct archive_writer *writer, int64_t first_offset, uint32_t chunk_bytes)
{
    require(first_offset >= 0);
    *writer = (struct archive_writer){
        .trailer = {.first_offset = first_offset, .end_offset = first_offset},
        .chunk_bytes = chunk_bytes,
    };
}

static void note_batch(struct archive_writer *writer, const struct wire_batch *batch)
{
    struct archive_trailer *trailer = &writer->trailer;
    if (trailer->term_count == 0 ||
        trailer->terms[trailer->term_count - 1].term != batch->leader_epoch) {
        int64_t offset = trailer->term_count == 0 ? trailer->first_offset : batch->base_offset;
        array_reserve(trailer->terms, writer->term_capacity, trailer->term_count + 1);
        trailer->terms[trailer->term_count++] = (struct archive_term){offset, batch->leader_epoch};
    }
    if (trailer->chunk_count == 0 ||
        trailer->chunks[trailer->chunk_count - 1].bytes + batch->total_bytes >
            writer->chunk_bytes) {
        array_reserve(trailer->chunks, writer->chunk_capacity, trailer->chunk_count + 1);
        trailer->chunks[trailer->chunk_count++] =
            (struct archive_chunk){.max_timestamp_ms = -1, .position = writer->batch_bytes};
    }
    struct archive_chunk *chunk = &trailer->chunks[trailer->chunk_count - 1];
    extend_chunk(chunk, batch);
    writer->has_undated_batch =
        writer->has_undated_batch || (batch->record_count > 0 && batch->max_timestamp < 0);
    trailer->end_offset = chunk->end_offset;
    writer->batch_bytes += batch->total_bytes;
}

const char *archive_writer_add(struct archive_writer *writer, const uint8_t *data, size_t length)
{
    const struct archive_trailer *trailer = &writer->trailer;
    struct wire_batch batch;
    if (length > ARCHIVE_BATCH_BYTES_MAX - writer->batch_bytes) {
        return "the batches exceed the size of an object";
    }
    for (size_t at = 0; at < length; at += batch.total_bytes) {
        const char *problem = read_batch(&batch, data + at, length - at,
                                         writer->batch_bytes == 0 ? 0 : trailer->end_offset);
        if (problem != NULL) {
            return problem;
        }
        if (batch.base_offset + batch.last_offset_delta < trailer->first_offset) {
            return "a batch lies before the range of the object";
        }
        note_batch(writer, &batch);
    }
    return NULL;
}

void archive_writer_add_transaction(struct archive_writer *writer,
                                    struct archive_transaction transaction)
{
    struct archive_trailer *trailer = &writer->trailer;
    uint32_t count = trailer->transaction_count;
    require(transaction.first_offset >= 0 && transaction.first_offset < transaction.marker_offset);
    require(count == 0 ||
            trailer->transactions[count - 1].marker_offset <= transaction.marker_offset);
    array_reserve(trailer->transactions, writer->transaction_capacity, count + 1);
    trailer->transactions[trailer->transaction_count++] = transaction;
}

/* Returns the checksum, which covers all bytes before it. */
static uint32_t encode_trailer(const struct archive_trailer *trailer, struct wire_writer *out)
{
    wire_write_uint32(out, TRAILER_MAGIC);
    wire_write_int16(out, TRAILER_VERSION);
    wire_write_int64(out, trailer->first_offset);
    wire_write_int64(out, trailer->end_offset);
    wire_write_uint32(out, trailer->chunk_count);
    wire_write_uint32(out, trailer->term_count);
    wire_write_uint32(out, trailer->transaction_count);
    for (uint32_t i = 0; i < trailer->chunk_count; i++) {
        wire_write_int64(out, trailer->chunks[i].end_offset);
        wire_write_int64(out, trailer->chunks[i].max_timestamp_ms);
        wire_write_uint32(out, trailer->chunks[i].bytes);
        wire_write_uint32(out, trailer->chunks[i].heads_crc);
    }
    for (uint32_t i = 0; i < trailer->term_count; i++) {
        wire_write_int64(out, trailer->terms[i].offset);
        wire_write_int32(out, trailer->terms[i].term);
    }
    for (uint32_t i = 0; i < trailer->transaction_count; i++) {
        wire_write_int64(out, trailer->transactions[i].producer_id);
        wire_write_int64(out, trailer->transactions[i].first_offset);
        wire_write_int64(out, trailer->transactions[i].marker_offset);
    }
    wire_write_uint32(out, (uint32_t)encoded_bytes(trailer));
    uint32_t crc = crc32c(0, out->buf->data, wire_writer_length(out));
    wire_write_uint32(out, crc);
    return crc;
}

struct buf *archive_writer_finish(struct archive_writer *writer, int64_t end_offset, uint64_t term,
                                  uint64_t nonce, struct archive_object *object)
{
    struct archive_trailer *trailer = &writer->trailer;
    require(end_offset > trailer->first_offset && end_offset >= trailer->end_offset);
    trailer->end_offset = end_offset;
    uint64_t bytes = encoded_bytes(trailer);
    if (bytes > ARCHIVE_TRAILER_BYTES_MAX) {
        return NULL;
    }
    struct wire_writer out;
    wire_writer_init(&out, bytes);
    *object = (struct archive_object){
        .first_offset = trailer->first_offset,
        .end_offset = end_offset,
        .max_timestamp_ms = max_timestamp_ms(trailer),
        .term = term,
        .nonce = nonce,
        .batch_bytes = writer->batch_bytes,
        .trailer_bytes = (uint32_t)bytes,
        .trailer_crc = encode_trailer(trailer, &out),
    };
    ensure(wire_writer_length(&out) == bytes);
    return wire_writer_take(&out);
}

void archive_writer_free(struct archive_writer *writer)
{
    archive_trailer_free(&writer->trailer);
}

/* ---- Reading ---- */

/* Returns true when the chunks ascend within the range, and fill exactly batch_bytes. */
static bool decode_chunks(struct archive_trailer *trailer, struct wire_cursor *cursor,
                          uint32_t batch_bytes)
{
    int64_t offset = trailer->first_offset;
    uint32_t position = 0;
    trailer->chunks = memory_allocate(trailer->chunk_count * sizeof *trailer->chunks);
    for (uint32_t i = 0; i < trailer->chunk_count; i++) {
        struct archive_chunk *chunk = &trailer->chunks[i];
        chunk->end_offset = wire_read_int64(cursor);
        chunk->max_timestamp_ms = wire_read_int64(cursor);
        chunk->bytes = wire_read_uint32(cursor);
        chunk->heads_crc = wire_read_uint32(cursor);
        chunk->position = position;
        if (chunk->end_offset <= offset || chunk->bytes == 0 ||
            chunk->bytes > batch_bytes - position) {
            return false;
        }
        offset = chunk->end_offset;
        position += chunk->bytes;
    }
    return offset <= trailer->end_offset && position == batch_bytes;
}

static bool decode_terms(struct archive_trailer *trailer, struct wire_cursor *cursor)
{
    bool ascend = true;
    trailer->terms = memory_allocate(trailer->term_count * sizeof *trailer->terms);
    for (uint32_t i = 0; i < trailer->term_count; i++) {
        trailer->terms[i].offset = wire_read_int64(cursor);
        trailer->terms[i].term = wire_read_int32(cursor);
        ascend = ascend && (i == 0 || trailer->terms[i - 1].offset < trailer->terms[i].offset);
    }
    return ascend;
}

static bool decode_transactions(struct archive_trailer *trailer, struct wire_cursor *cursor)
{
    bool ascend = true;
    trailer->transactions =
        memory_allocate(trailer->transaction_count * sizeof *trailer->transactions);
    for (uint32_t i = 0; i < trailer->transaction_count; i++) {
        struct archive_transaction *entry = &trailer->transactions[i];
        entry->producer_id = wire_read_int64(cursor);
        entry->first_offset = wire_read_int64(cursor);
        entry->marker_offset = wire_read_int64(cursor);
        ascend = ascend && (i == 0 || entry[-1].marker_offset <= entry->marker_offset);
    }
    return ascend;
}

const char *archive_trailer_decode(struct archive_trailer *trailer,
                                   const struct archive_object *object, const uint8_t *data,
                                   size_t length)
{
    *trailer = (struct archive_trailer){0};
    if (length != object->trailer_bytes || length < FIXED_BYTES) {
        return "the object has the wrong size";
    }
    if (crc32c(0, data, length - CRC_BYTES) != object->trailer_crc) {
        return "the checksum of the trailer is wrong";
    }
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, data, length, NULL);
    if (wire_read_uint32(&cursor) != TRAILER_MAGIC || wire_read_int16(&cursor) != TRAILER_VERSION) {
        return "the object has a format that this build does not know";
    }
    trailer->first_offset = wire_read_int64(&cursor);
    trailer->end_offset = wire_read_int64(&cursor);
    trailer->chunk_count = wire_read_uint32(&cursor);
    trailer->term_count = wire_read_uint32(&cursor);
    trailer->transaction_count = wire_read_uint32(&cursor);
    if (trailer->first_offset != object->first_offset ||
        trailer->end_offset != object->end_offset || encoded_bytes(trailer) != length ||
        !decode_chunks(trailer, &cursor, object->batch_bytes) || !decode_terms(trailer, &cursor) ||
        !decode_transactions(trailer, &cursor) || wire_read_uint32(&cursor) != length ||
        wire_read_uint32(&cursor) != object->trailer_crc ||
        max_timestamp_ms(trailer) != object->max_timestamp_ms) {
        archive_trailer_free(trailer);
        return "the trailer does not fit the description of the object";
    }
    return NULL;
}

const char *archive_chunk_check(const struct archive_chunk *chunk, const uint8_t *data,
                                size_t length)
{
    struct archive_chunk found = {.max_timestamp_ms = -1};
    struct wire_batch batch;
    if (length != chunk->bytes) {
        return "the object has the wrong size";
    }
    while (found.bytes < length) {
        const char *problem =
            read_batch(&batch, data + found.bytes, length - found.bytes, found.end_offset);
        if (problem != NULL) {
            return problem;
        }
        extend_chunk(&found, &batch);
    }
    bool is_same = found.heads_crc == chunk->heads_crc && found.end_offset == chunk->end_offset &&
                   found.max_timestamp_ms == chunk->max_timestamp_ms;
    return is_same ? NULL : "the batches are not those that the trailer lists";
}

const char *archive_object_check(const struct archive_object *object, const uint8_t *data,
                                 size_t length)
{
    if (length != archive_object_bytes(object)) {
        return "the object has the wrong size";
    }
    struct archive_trailer trailer;
    const char *problem =
        archive_trailer_decode(&trailer, object, data + object->batch_bytes, object->trailer_bytes);
    for (uint32_t i = 0; problem == NULL && i < trailer.chunk_count; i++) {
        const struct archive_chunk *chunk = &trailer.chunks[i];
        problem = archive_chunk_check(chunk, data + chunk->position, chunk->bytes);
    }
    archive_trailer_free(&trailer);
    return problem;
}

uint32_t archive_trailer_find(const struct archive_trailer *trailer, int64_t offset)
{
    uint32_t low = 0;
    uint32_t high = trailer->chunk_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (trailer->chunks[middle].end_offset <= offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}
