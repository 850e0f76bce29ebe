/* SPDX-License-Identifier: Apache-2.0
 *
 * entry.h -- a log entry in memory: its position, its kind and its payload.
 *
 * Locality: plain data.
 */
#ifndef LOG_ENTRY_H
#define LOG_ENTRY_H

#include "base/buf.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Peer frames carry these numbers: append only. */
enum log_entry_kind {
    LOG_ENTRY_BATCH,
    LOG_ENTRY_TERM_START,
    LOG_ENTRY_MEMBERSHIP,
    LOG_ENTRY_START_MOVE, /* deletes everything before an offset (DeleteRecords) */
    LOG_ENTRY_NOTE,       /* changes the applier's state */
};

#define LOG_START_MOVE_BYTES 8
/* The Raft core has one kind for moved starts and notes, so their lengths differ. */
#define LOG_NOTE_BYTES_MIN (LOG_START_MOVE_BYTES + 1)
#define LOG_NOTE_BYTES_MAX 512

struct log_entry {
    uint64_t first_index;
    uint64_t last_index; /* BATCH: first_index + number of offsets - 1; else first_index */
    uint64_t term;
    enum log_entry_kind kind;
    /* BATCH: the record batch.  MEMBERSHIP, NOTE: at most 512 bytes, which the log does not read.
     * TERM_START: empty.  START_MOVE: the offset (log_start_move_encode). */
    struct buf_slice payload;
};

struct log_term_start {
    uint64_t term;
    uint64_t first_index; /* index of the term-start entry */
    /* Next Kafka offset at that entry, which is the leader epoch's start offset. */
    uint64_t start_offset;
};

struct log_membership_entry {
    uint64_t index;
    uint64_t term;
    const uint8_t *payload;
    uint32_t payload_length;
};

/* Encodes the payload of a START_MOVE entry, which deletes everything before the offset.  Each
 * replica moves its start when the entry is committed (log_set_commit). */
void log_start_move_encode(uint64_t offset, uint8_t payload[LOG_START_MOVE_BYTES]);
/* Returns false when the payload is not a valid offset. */
bool log_start_move_decode(const uint8_t *payload, size_t length, uint64_t *offset);

static inline bool log_note_length_fits(size_t length)
{
    return length >= LOG_NOTE_BYTES_MIN && length <= LOG_NOTE_BYTES_MAX;
}

#endif
