/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_format.h -- the bytes of the write-ahead stream, and the reader that checks them.
 *
 * A WAL generation is a run of WAL records from the beginning of a file.  Numbers are big-endian:
 *
 *     record: head, extents, the bytes of each extent, zeros up to a whole block
 *     head:   crc32c of the head (4), salt (8), generation (8), position (4), length (4),
 *             extent count (4), crc32c of extents and bytes (4), size of the file (4),
 *             length of the generation before (4)
 *     extent: log (8), base offset of the segment (8), position in that file (4), length (4)
 *
 * The state file holds the same slot twice, each in a block of its own:
 *
 *     slot:   crc32c (4), version (4), salt (8), first live generation (8)
 *
 * In version 2 a generation begins in the second block of its file, and its positions and sizes
 * count from there.  The first block holds a note, the label of the file.  The note file holds
 * another one:
 *
 *     note:   crc32c (4), salt (8), time of the stream's creation (8), shard (4), generation (8),
 *             durable length of the generation (4), durable size of its file (4)
 *
 * A note lies within one sector, so a power cut leaves the old one or the new one.  Both are true.
 * A failed write may leave neither, so the second sector keeps the label with which the generation
 * began.
 *
 * Files are recycled, so old records lie behind the end of a generation.  Their generation tells
 * them apart.  The salt is secret, so that no payload of a client can pass for a head.
 *
 * Locality: plain data.
 */
#ifndef LOG_WAL_WAL_FORMAT_H
#define LOG_WAL_WAL_FORMAT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define WAL_FORMAT_VERSION_1 1 /* without labels and notes; only read */
#define WAL_FORMAT_VERSION_NOTES 2
#define WAL_BLOCK_BYTES 4096u /* no write touches a block of an earlier record */
#define WAL_HEAD_BYTES 44u
#define WAL_EXTENT_BYTES 24u
#define WAL_SLOT_BYTES 24u
#define WAL_NOTE_BYTES 40u
#define WAL_SPARE_LABEL_POSITION 512u
#define WAL_STATE_BYTES (WAL_BLOCK_BYTES + WAL_SLOT_BYTES)
#define WAL_FILE_BYTES_MAX (64u << 20)
#define WAL_CONTROL_LOG UINT64_MAX /* in place of a segment's base offset */

struct wal_state {
    uint32_t version;
    uint64_t salt;
    /* This generation and the next one are live; 0: the stream is closed. */
    uint64_t first_generation;
    uint32_t slot; /* when read: the slot that held the state, 0 or 1 */
};

struct wal_note {
    uint64_t salt;
    int64_t made_ms; /* tells which of two streams is the newer one */
    uint32_t shard;
    uint64_t generation;
    uint32_t generation_bytes;
    uint32_t file_bytes;
};

struct wal_head {
    uint64_t salt;
    uint64_t generation;
    uint32_t position;
    uint32_t length_bytes; /* without the zeros at the end */
    uint32_t extent_count;
    uint32_t body_crc;
    uint32_t file_bytes; /* durable size of the file before this record */
    uint32_t previous_generation_bytes;
};

/* Bytes that belong at a position of a log's file. */
struct wal_extent {
    uint64_t log_number;
    uint64_t segment_base;
    uint32_t position;
    uint32_t length_bytes;
    const uint8_t *data; /* when read: points into the content of the file */
};

static inline uint32_t wal_whole_blocks(uint32_t bytes)
{
    return (bytes + WAL_BLOCK_BYTES - 1) / WAL_BLOCK_BYTES * WAL_BLOCK_BYTES;
}

/* Returns the position of a generation in its file. */
static inline uint32_t wal_generation_position(uint32_t version)
{
    return version == WAL_FORMAT_VERSION_NOTES ? WAL_BLOCK_BYTES : 0;
}

void wal_note_encode(uint8_t bytes[WAL_NOTE_BYTES], const struct wal_note *note);
void wal_slot_encode(uint8_t slot[WAL_SLOT_BYTES], const struct wal_state *state);
void wal_head_encode(uint8_t bytes[WAL_HEAD_BYTES], const struct wal_head *head);
void wal_extent_encode(uint8_t bytes[WAL_EXTENT_BYTES], const struct wal_extent *extent);

/* Reads a state file.  Returns false when neither slot is whole and of a known version. */
bool wal_state_decode(const uint8_t *data, size_t length, struct wal_state *state);
/* Returns false when the data does not begin with a whole note. */
bool wal_note_decode(const uint8_t *data, size_t length, struct wal_note *note);

struct wal_generation {
    struct wal_extent *extents; /* the caller frees them, also after a problem */
    size_t extent_count;
    size_t extent_capacity;
    uint32_t length_bytes;              /* of the whole records; after a problem, its position */
    uint32_t previous_generation_bytes; /* 0: no head tells it */
    uint32_t torn_bytes;                /* length of a last record that is not whole; 0: none */
};

/* Reads a generation from its position in the file on, up to a torn last record.  Returns NULL, or
 * the problem when the file is damaged. */
const char *wal_generation_read(const uint8_t *data, size_t length, uint64_t salt, uint64_t number,
                                struct wal_generation *generation);
/* Adds the extents of all whole records of a generation that stand anywhere in a damaged file.
 * Returns the newest generation of which the file holds a head, or 0. */
uint64_t wal_generation_gather(const uint8_t *data, size_t length, uint64_t salt, uint64_t number,
                               struct wal_generation *generation);

#endif
