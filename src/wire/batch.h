/* SPDX-License-Identifier: Apache-2.0
 *
 * batch.h -- Kafka's record batch, format v2: reads its header, checks it and walks its records.
 *
 * These functions read a batch in place.  Base offset and leader epoch precede the part that the
 * checksum covers, so stamping them needs no new checksum.
 *
 * Locality: any.
 */
#ifndef WIRE_BATCH_H
#define WIRE_BATCH_H

#include "wire/cursor.h"
#include "wire/error.h"
#include "wire/writer.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define WIRE_BATCH_HEAD_BYTES 61   /* up to the end of the record count */
#define WIRE_BATCH_CRC_FROM 21     /* position of the first byte that the checksum covers */
#define WIRE_BATCH_PREFIX_BYTES 12 /* base offset and length: enough to know the batch's size */

enum wire_compression {
    WIRE_COMPRESSION_NONE,
    WIRE_COMPRESSION_GZIP,
    WIRE_COMPRESSION_SNAPPY,
    WIRE_COMPRESSION_LZ4,
    WIRE_COMPRESSION_ZSTD,
};

struct wire_batch {
    int64_t base_offset;
    uint32_t total_bytes; /* of the whole batch, prefix included */
    int32_t leader_epoch;
    int8_t magic;
    uint32_t crc;
    int16_t attributes;
    int32_t last_offset_delta;
    int64_t base_timestamp;
    int64_t max_timestamp;
    int64_t producer_id; /* -1: none */
    int16_t producer_epoch;
    int32_t base_sequence;
    int32_t record_count;
    const uint8_t *data; /* total_bytes of them; NULL when only a part is available */
};

static inline int wire_batch_compression(const struct wire_batch *batch)
{
    return batch->attributes & 7;
}

static inline bool wire_batch_is_log_append_time(const struct wire_batch *batch)
{
    return (batch->attributes & 8) != 0;
}

static inline bool wire_batch_is_transactional(const struct wire_batch *batch)
{
    return (batch->attributes & 16) != 0;
}

static inline bool wire_batch_is_control(const struct wire_batch *batch)
{
    return (batch->attributes & 32) != 0;
}

/* Reads the header of the batch at data.  The data may end inside the batch (batch->data is then
 * NULL) or go on behind it.  Returns false when the header is incomplete or its length impossible.
 * Checks neither magic nor checksum. */
bool wire_batch_read(struct wire_batch *batch, const uint8_t *data, size_t length);

/* Returns false also when only a part of the batch is available. */
bool wire_batch_crc_matches(const struct wire_batch *batch);

/* Makes every check that a broker makes before it accepts a batch from a client: exactly one whole
 * batch, magic 2, checksum, known compression, no control bit, consistent counts.  Also reads each
 * record of an uncompressed batch.  Returns WIRE_ERROR_NONE, CORRUPT_MESSAGE, INVALID_RECORD or
 * UNSUPPORTED_COMPRESSION_TYPE; with an error, *reason says what is wrong. */
enum wire_error wire_batch_validate(struct wire_batch *batch, const uint8_t *data, size_t length,
                                    const char **reason);

/* Makes the same checks of the first batch at data, which comes from the log of a broker.  Such a
 * batch may be a control batch, and compaction may have removed any of its records. */
enum wire_error wire_batch_validate_stored(struct wire_batch *batch, const uint8_t *data,
                                           size_t length, const char **reason);

/* Writes base offset and leader epoch into the batch at data. */
void wire_batch_stamp(uint8_t *data, int64_t base_offset, int32_t leader_epoch);
/* Sets the base timestamp.  wire_batch_set_append_time() must follow, for the checksum. */
void wire_batch_set_base_time(uint8_t *data, int64_t timestamp_ms);
/* Sets timestamp type LogAppendTime and the max timestamp, and updates the checksum. */
void wire_batch_set_append_time(uint8_t *data, size_t length, int64_t timestamp_ms);
/* Sets timestamp type CreateTime, and updates the checksum. */
void wire_batch_set_create_time(uint8_t *data, size_t length);
/* Removes producer id, epoch and sequence, and updates the checksum. */
void wire_batch_clear_producer(uint8_t *data, size_t length);

/* Returns a new buf with one reference: a batch with the same records in another compression.
 * Decompresses at most output_bytes_max and checks the records like wire_batch_validate().  Returns
 * NULL with a reason when the records are invalid.  Returns NULL without a reason when the library
 * refuses; the batch should then stay as it is. level: in the codec's own numbers.  Adds the
 * decompressed bytes to *unpacked_bytes, also when it fails. */
struct buf *wire_batch_recompress(const struct wire_batch *batch, enum wire_compression compression,
                                  int level, size_t output_bytes_max, size_t *unpacked_bytes,
                                  const char **reason);

/* Mends an uncompressed batch that has a record for each offset, but wrong offset deltas.  Apache
 * Kafka stores such batches.  Returns a new buf whose records count from 0, and lets *batch
 * describe it.  Returns NULL for any other batch. */
struct buf *wire_batch_renumber(struct wire_batch *batch);

/* One record, in place.  A key or value of length -1 is null. */
struct wire_record {
    int32_t offset_delta;
    int64_t timestamp_ms;
    struct wire_bytes key;
    struct wire_bytes value;
    int32_t header_count;
    struct wire_bytes headers; /* encoded */
    struct wire_bytes encoded; /* the whole record, without its length field */
};

/* A header of a record.  A value of length -1 is null. */
struct wire_header {
    struct wire_bytes key;
    struct wire_bytes value;
};

/* Takes the first header off a copy of a record's headers.  Returns false when none is left. */
bool wire_header_take(struct wire_bytes *headers, struct wire_header *header);
void wire_header_write(const struct wire_header *header, struct wire_writer *writer);
/* Removes some headers of a record.  The others replace the content of scratch, and live there. */
void wire_record_remove_headers(struct wire_record *record,
                                bool (*is_removed)(const struct wire_header *header),
                                struct wire_writer *scratch);

/* Limit for a record in compressed data.  A reader holds a whole record in memory, and a few
 * compressed bytes can claim gigabytes. */
#define WIRE_RECORD_BYTES_MAX ((size_t)128 << 20)

/* Walks the records of a batch and decompresses one piece at a time.  The output never exceeds
 * output_bytes_max.  Memory grows with the longest record, not with the batch.
 * Open the reader, call next until it returns false, close it.  The error is NULL or says what is
 * wrong.  A record stays valid until the next call. */
struct wire_record_reader;
struct wire_record_reader *wire_record_reader_open(const struct wire_batch *batch,
                                                   size_t output_bytes_max);
bool wire_record_reader_next(struct wire_record_reader *reader, struct wire_record *record);
/* Decompresses towards the next record, but stops when wire_record_reader_bytes() has reached
 * until_bytes.  Returns false when the record needs more.  Otherwise wire_record_reader_next()
 * will return without decompressing. */
bool wire_record_reader_prepare(struct wire_record_reader *reader, size_t until_bytes);
const char *wire_record_reader_error(const struct wire_record_reader *reader);
/* Returns true when the error is that the records exceed output_bytes_max.  The batch may still be
 * valid. */
bool wire_record_reader_at_limit(const struct wire_record_reader *reader);
/* Returns how many bytes have been decompressed; 0 for an uncompressed batch. */
size_t wire_record_reader_bytes(const struct wire_record_reader *reader);
void wire_record_reader_close(struct wire_record_reader *reader);

/* Says which records keeps() has kept. */
enum wire_batch_rest {
    WIRE_BATCH_REST_ALL,     /* all: the batch stays as it is */
    WIRE_BATCH_REST_SOME,    /* some: they are in *rest */
    WIRE_BATCH_REST_NOTHING, /* none; also for an empty batch */
    WIRE_BATCH_REST_UNKNOWN, /* unknown: the records cannot be read, or are too large to write */
};
/* Calls keeps() for every record of a whole batch that is not a control batch.  With SOME, *rest is
 * a new buf with the kept records at their offsets, in the same compression (plain when they do not
 * compress).  Its header differs from the batch's only in the counts and in the largest timestamp,
 * which is that of the kept records.  With UNKNOWN, keeps() may have seen some records. */
enum wire_batch_rest wire_batch_filter(const struct wire_batch *batch,
                                       bool (*keeps)(const struct wire_record *record,
                                                     void *context),
                                       void *context, struct buf **rest);
/* Writes the record as its batch has it. */
void wire_record_copy(const struct wire_record *record, struct wire_writer *writer);
/* Returns a new buf with the header of a batch, and some of its records, decompressed. */
struct buf *wire_batch_excerpt(const uint8_t *head, const uint8_t *records, size_t length,
                               int32_t count);
/* Returns a new buf with the header of a whole batch and no records.  The header keeps the
 * producer's sequence. */
struct buf *wire_batch_empty(const struct wire_batch *batch);
/* Returns a new buf with an empty batch without a producer.  It states that no record is left in a
 * range of offsets. */
struct buf *wire_batch_filler(int64_t base_offset, int32_t last_offset_delta, int32_t leader_epoch);
/* Returns true for such a batch.  Compaction may split and join fillers freely. */
static inline bool wire_batch_is_filler(const struct wire_batch *batch)
{
    return batch->record_count == 0 && batch->producer_id < 0 && !wire_batch_is_control(batch);
}

/* Computes the checksum of the batch at data again, after its contents have changed. */
void wire_batch_write_crc(uint8_t *data, size_t length);

/* Builds an uncompressed batch record by record; all records have the same timestamp. key and value
 * may be NULL with length -1 (null).  The writer owns the batch until finish. finish needs at least
 * one record and returns a new buf with one reference that holds exactly the batch. */
struct wire_batch_writer {
    struct wire_writer writer;
    int32_t record_count;
};

void wire_batch_writer_begin(struct wire_batch_writer *batch, int64_t timestamp_ms);
/* Begins with the producer, the times and the flags of another whole batch. */
void wire_batch_writer_begin_like(struct wire_batch_writer *batch, const struct wire_batch *model);
void wire_batch_writer_add(struct wire_batch_writer *batch, const void *key, int32_t key_length,
                           const void *value, int32_t value_length);
/* Adds a record with the key, the value and the headers of another, and further headers behind. */
void wire_batch_writer_add_record(struct wire_batch_writer *batch, const struct wire_record *record,
                                  const struct wire_header *added, int32_t added_count);
/* Makes the batch one of an idempotent producer.  sequence: of the first record. */
void wire_batch_writer_set_producer(struct wire_batch_writer *batch, int64_t id, int16_t epoch,
                                    int32_t sequence);
struct buf *wire_batch_writer_finish(struct wire_batch_writer *batch);
/* Replaces finish, and compresses the records unless this makes them larger. */
struct buf *wire_batch_writer_compress(struct wire_batch_writer *batch,
                                       enum wire_compression compression);
/* The same at the codec's fastest level, while a request waits. */
struct buf *wire_batch_writer_compress_fast(struct wire_batch_writer *batch,
                                            enum wire_compression compression);
/* Drops the batch.  Replaces finish. */
void wire_batch_writer_drop(struct wire_batch_writer *batch);

/* Builds a batch with a single record (controller records, tests). */
struct buf *wire_batch_build(const void *key, int32_t key_length, const void *value,
                             int32_t value_length, int64_t timestamp_ms);

#endif
