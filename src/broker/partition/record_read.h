/* SPDX-License-Identifier: Apache-2.0
 *
 * record_read.h -- reads the records of a local partition for the broker's own work, from memory,
 * from disk or from the archive, and decompresses them.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_PARTITION_RECORD_READ_H
#define BROKER_PARTITION_RECORD_READ_H

#include "broker/partition/remote_cache.h"
#include "log/log.h"
#include "wire/batch.h"

struct partition;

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
    /* Called once, perhaps from inside record_read_start().  NONE: offset has moved, unless nothing
     * was wanted.  OFFSET_OUT_OF_RANGE: offset lies before the log's start.  CORRUPT_MESSAGE: a
     * producer's batch cannot be decompressed, and offset lies behind it.  KAFKA_STORAGE_ERROR: the
     * disk or the archive has failed to read. */
    void (*done)(struct record_read *read, enum wire_error error);
    const struct partition *partition; /* set by record_read_start() */
    struct log_read log_read;          /* private */
    struct remote_wait wait;           /* private */
};

/* The partition must run (partition_view()). */
void record_read_start(const struct partition *partition, struct record_read *read);

#endif
