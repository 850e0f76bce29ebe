/* SPDX-License-Identifier: Apache-2.0
 *
 * record_read.h -- reads the records of a local partition for the broker's own work, from memory,
 * from disk or from the archive, and decompresses them.
 *
 * A small batch can hold gigabytes.  So the reads of a shard share a budget in each turn, and a
 * read that exceeds it goes on in later turns.  Such reads queue, and only the first keeps what it
 * has decompressed.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_PARTITION_RECORD_READ_H
#define BROKER_PARTITION_RECORD_READ_H

#include "broker/partition/partition_reader.h"
#include "broker/state/shard_service.h"

/* Decompressed in one turn by new reads, and as much again by the queue. */
#define RECORD_READ_TURN_BYTES (4u << 20)

/* Embedded in its owner, which sets the fields up to done.  A read cannot be cancelled: the owner
 * keeps the struct until done.  After an error the partition may be gone. */
struct record_read {
    uint64_t offset;     /* of the first record wanted; with done, the offset at which to go on */
    uint64_t end_offset; /* no record from here on is wanted, nor any from the high watermark on */
    uint64_t bytes_max;  /* of stored batches; a read takes at least one batch */
    bool skips_aborted;  /* end_offset must then not exceed the last stable offset */
    /* Takes each record in order, without control records.  The record is borrowed for the call.
     * Its offset is batch->base_offset + record->offset_delta.  visit may lower end_offset. */
    void (*visit)(struct record_read *read, const struct wire_batch *batch,
                  const struct wire_record *record);
    /* Takes a batch that exceeds the budget, and so ends the read.  NULL: the read queues. */
    void (*estimate)(struct record_read *read, const struct wire_batch *batch);
    /* Called once, perhaps from inside record_read_start().  NONE: offset has moved, unless nothing
     * was wanted.  OFFSET_OUT_OF_RANGE: offset lies before the log's start.  CORRUPT_MESSAGE: a
     * producer's batch cannot be decompressed, and offset lies behind it.  KAFKA_STORAGE_ERROR: the
     * disk or the archive has failed to read, or the replica has stopped. */
    void (*done)(struct record_read *read, enum wire_error error);
    const struct partition *partition; /* set by record_read_start() */
    struct batch_read batches;         /* private, like all fields below */
    enum wire_error error;
    struct wire_batch batch;
    struct wire_record_reader *reader; /* of the batch; NULL: not begun */
    struct buf *held;                  /* holds the batch while the read queues; else NULL */
    struct list_node node;
    uint64_t raft_group_id;
    uint64_t copy_id;
};

/* The partition must run (partition_view()). */
void record_read_start(const struct partition *partition, struct record_read *read);

extern const struct shard_service record_read_service;

#endif
