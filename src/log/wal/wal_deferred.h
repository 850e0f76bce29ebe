/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_deferred.h -- appends that a record has made durable, and that reach their segments later.
 *
 * A flush with small appends to many logs writes only its record.  The appends of many such flushes
 * then take one write for each segment.  Until then their batches do not count as saved: they stay
 * in the tail, where every reader finds them.
 *
 * Invariants: all deferred appends belong to the newest generation, whose write-back waits for
 * them.  They need no more space than the stream's reserve file occupies, which a replay removes
 * first.
 *
 * Locality: the shard; the flusher thread reads `flush` while is_writing.
 */
#ifndef LOG_WAL_WAL_DEFERRED_H
#define LOG_WAL_WAL_DEFERRED_H

#include "io/loop.h"
#include "log/flush.h"

/* A flush with fewer appends writes them at once. */
#define WAL_DEFERRED_APPENDS_MIN 8

struct log;
struct log_wal;

struct wal_deferred_batch {
    struct buf_slice payload; /* with a reference on its buf */
    uint64_t position;
    size_t next; /* place of the segment's next batch; 0: none */
};

struct wal_deferred_segment {
    struct log *log;             /* cannot close before its generation is retired or abandoned */
    struct log_segment *segment; /* a reference */
    size_t first;                /* places of its batches */
    size_t last;
};

struct wal_deferred {
    struct wal_deferred_batch *batches;
    size_t batch_count;
    size_t batch_capacity;
    struct wal_deferred_segment *segments;
    size_t segment_count;
    size_t segment_capacity;
    uint64_t block_bytes;  /* of the blocks that the batches will add to their segments */
    bool is_full;          /* the reserve has no space for another record like the last one */
    struct io_timer timer; /* runs from the first deferred append until its write is due */
    bool is_writing;       /* the next record waits meanwhile */
    struct log_flush flush;
    struct io_flush submitted;
};

/* Returns false when the reserve has no space for appends that add blocks of so many bytes. */
bool wal_deferred_take_reserve(struct log_wal *wal, uint64_t block_bytes);
/* Takes a write to a segment out of a flush whose record covers it. */
void wal_defer(struct log_wal *wal, struct log *log, struct log_flush *flush, size_t step);
/* Returns true when the deferred appends are old, or the shard needs their memory or reserve. */
bool wal_deferred_is_due(const struct log_wal *wal);
/* Writes all deferred appends without a sync, and then calls log_wal_advance(). */
void wal_deferred_write(struct log_wal *wal);
/* Drops the deferred appends and leaves their logs alone. */
void wal_deferred_clear(struct log_wal *wal);

#endif
