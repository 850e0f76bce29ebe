/* SPDX-License-Identifier: Apache-2.0
 *
 * object.h -- the format of an object in the archive: record batches of one partition, byte for
 * byte, and a trailer that describes them.
 *
 *     chunk | chunk | ... | trailer
 *
 * An object covers a range of committed offsets.  Its batches ascend and may leave gaps, as in a
 * compacted log.  A chunk is a run of whole batches that a reader can fetch and check by itself.
 * The trailer lists the chunks, the term starts, and the transactions that a consumer with
 * read_committed must know.  Its fields follow, big-endian, each with its size in bytes:
 *
 *     head              "FLOB" 4, version 2, first offset 8, end offset 8, and the counts of the
 *                       next three parts, 4 each
 *     each chunk        end offset 8, largest timestamp 8, size 4, CRC-32C of the first 21 bytes
 *                       of its batches 4
 *     each term start   offset 8, term 4
 *     each transaction  that is aborted and overlaps the range: producer id 8, first offset 8,
 *                       offset of the marker 8
 *     end               size of the trailer 4, CRC-32C of the trailer up to here 4
 *
 * Checksums form a chain.  The description of an object (struct archive_object) stands in a Raft
 * log or a manifest, and has the checksum of the trailer.  The trailer has one for the heads of
 * each chunk's batches, and each head has that of its records.
 *
 * Does no I/O.  Locality: plain data.
 */
#ifndef ARCHIVE_OBJECT_H
#define ARCHIVE_OBJECT_H

#include "base/buf.h"
#include "wire/batch.h"

#define ARCHIVE_CHUNK_BYTES (4u << 20)        /* usual size of a chunk */
#define ARCHIVE_BATCH_BYTES_MAX (1u << 30)    /* of all batches in an object */
#define ARCHIVE_TRAILER_BYTES_MAX (64u << 20) /* space for more than two million transactions */

/* Describes an object: enough to name it (key.h), to fetch its parts and to trust them. */
struct archive_object {
    int64_t first_offset;
    int64_t end_offset;       /* behind the last offset */
    int64_t max_timestamp_ms; /* -1: no record has one */
    uint64_t term;            /* of the leader that has written the object */
    uint64_t nonce;           /* random, so that no key is written twice */
    uint32_t batch_bytes;     /* the position of the trailer */
    uint32_t trailer_bytes;
    uint32_t trailer_crc;
};

#define ARCHIVE_OBJECT_ENCODED_BYTES 52

static inline uint64_t archive_object_bytes(const struct archive_object *object)
{
    return (uint64_t)object->batch_bytes + object->trailer_bytes;
}

void archive_object_encode(const struct archive_object *object, struct wire_writer *writer);
/* Fails the cursor when the description is impossible. */
struct archive_object archive_object_decode(struct wire_cursor *cursor);

struct archive_chunk {
    int64_t end_offset;       /* of its last batch */
    int64_t max_timestamp_ms; /* -1: no record has one */
    uint32_t position;
    uint32_t bytes;
    uint32_t heads_crc;
};

/* Batches from this offset on have this leader epoch. */
struct archive_term {
    int64_t offset;
    int32_t term;
};

/* An aborted transaction that overlaps the object's range. */
struct archive_transaction {
    int64_t producer_id;
    int64_t first_offset;
    int64_t marker_offset;
};

/* All zero when empty. */
struct archive_trailer {
    int64_t first_offset;
    int64_t end_offset;
    struct archive_chunk *chunks;             /* ascending; none in a range without batches */
    struct archive_term *terms;               /* ascending; the first is that of the first batch */
    struct archive_transaction *transactions; /* by ascending marker offset */
    uint32_t chunk_count;
    uint32_t term_count;
    uint32_t transaction_count;
};

void archive_trailer_free(struct archive_trailer *trailer);

/* Functions that return text return NULL for success, and else a static phrase that says what is
 * wrong. */

/* ---- Writing ---- */

/* Builds the trailer.  The caller keeps the batches, and stores them with the trailer behind. */
struct archive_writer {
    struct archive_trailer trailer; /* so far; end_offset is that of the last batch */
    uint32_t batch_bytes;           /* so far */
    bool has_undated_batch;
    uint32_t chunk_bytes; /* private, like all fields below */
    uint32_t chunk_capacity;
    uint32_t term_capacity;
    uint32_t transaction_capacity;
};

/* chunk_bytes: size that a chunk exceeds only with a single batch; see ARCHIVE_CHUNK_BYTES. */
void archive_writer_init(struct archive_writer *writer, int64_t first_offset, uint32_t chunk_bytes);
/* Checks whole batches and notes them.  The very first may begin before first_offset, because
 * DeleteRecords can cut a batch.  After a failure the writer can only be freed. */
const char *archive_writer_add(struct archive_writer *writer, const uint8_t *data, size_t length);
/* Notes a transaction.  Call it in the order of the markers. */
void archive_writer_add_transaction(struct archive_writer *writer,
                                    struct archive_transaction transaction);
/* Returns the trailer as a new buf and fills *object.  end_offset is above first_offset and not
 * below the end of the last batch.  Returns NULL when the trailer would exceed its limit.  The
 * writer must still be freed. */
struct buf *archive_writer_finish(struct archive_writer *writer, int64_t end_offset, uint64_t term,
                                  uint64_t nonce, struct archive_object *object);
void archive_writer_free(struct archive_writer *writer);

/* ---- Reading ---- */

/* Decodes the bytes from object->batch_bytes to the object's end, and checks them against the
 * description.  After a failure *trailer is empty. */
const char *archive_trailer_decode(struct archive_trailer *trailer,
                                   const struct archive_object *object, const uint8_t *data,
                                   size_t length);
/* Checks the bytes of one chunk.  Afterwards they are known to be whole batches with ascending
 * offsets and matching checksums, which wire_batch_read() can walk. */
const char *archive_chunk_check(const struct archive_chunk *chunk, const uint8_t *data,
                                size_t length);
/* Checks a whole object in both ways.  Its batches are the first object->batch_bytes of data. */
const char *archive_object_check(const struct archive_object *object, const uint8_t *data,
                                 size_t length);

/* Returns the number of the first chunk that ends after the offset; chunk_count: none. */
uint32_t archive_trailer_find(const struct archive_trailer *trailer, int64_t offset);

#endif
