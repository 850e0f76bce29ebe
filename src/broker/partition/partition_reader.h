/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_reader.h -- reads the committed batches of a partition, from whichever tier has them.
 *
 * The reader also reports damage to the replica.  record_read.h and time_search.h build on it.
 *
 * Locality: the shard of the partition, which must run (partition_view()).
 */
#ifndef BROKER_PARTITION_PARTITION_READER_H
#define BROKER_PARTITION_PARTITION_READER_H

#include "log/log.h"
#include "wire/batch.h"

struct partition;
struct producer_aborts;

enum read_outcome {
    READ_DATA,
    READ_LOADING, /* from disk, which is soon done: the log resumes the caller's wait */
    /* From the archive, which may take long: other partitions must not wait for it.  The end wakes
     * the partition's fetches and observers, as new records do. */
    READ_DOWNLOADING,
    READ_UNREACHABLE, /* the archive has failed or is slow; a later read tries again */
    READ_GONE,        /* the offset lies before the log's start */
    READ_FAILED,      /* the disk has failed, or the replica has stopped */
};

/* ---- For consumers: references to files or memory ---- */

struct partition_fetch {
    uint64_t offset;       /* moves over archived batches without records */
    uint64_t end_offset;   /* above offset; no batch that begins here or later is wanted */
    uint64_t limit_offset; /* the visible end of the log, not below end_offset */
    uint64_t bytes_max;    /* the first batch may exceed it */
    struct log_wait *wait;
    struct log_wait *end_wait; /* a second one, needed when end_offset is below limit_offset */
};

/* Fills *fetched for READ_DATA, in a shape that all clients can read (log/fetch_shape.c). */
enum read_outcome partition_fetch(struct partition *partition, struct partition_fetch *fetch,
                                  struct log_fetched *fetched);

/* Both hold only right after the read.  The first returns aborted transactions that include all
 * which overlap the data from fetch->offset on. */
const struct producer_aborts *partition_aborts_at(const struct partition *partition,
                                                  uint64_t offset);
bool partition_has_aborted(const struct partition *partition, const struct wire_batch *batch);

/* ---- For the broker's own work: batches in memory ---- */

/* A wait for a download.  Embedded in its owner, which keeps it until resume or removes the node.
 */
struct remote_wait {
    struct list_node node;
    struct broker_shard *shard;
    uint64_t raft_group_id;
    /* Gets NULL when the replica has stopped, or the shard closes. */
    void (*resume)(struct remote_wait *wait, const struct partition *partition);
};

/* Embedded in its owner, which sets the fields up to done and keeps the struct until then. */
struct batch_read {
    uint64_t offset;
    uint64_t end_offset; /* no record from here on is wanted */
    uint64_t bytes_max;  /* the first batch may exceed it */
    /* Takes each batch below the high watermark, until it returns false.  buf holds the batch. */
    bool (*visit)(struct batch_read *read, const struct wire_batch *batch, struct buf *buf);
    /* Called once, perhaps at once, and never with LOADING or DOWNLOADING. */
    void (*done)(struct batch_read *read, enum read_outcome outcome);
    const struct partition *partition; /* valid during visit */
    struct log_read local;             /* private, like the wait */
    struct remote_wait wait;
};

void batch_read_start(const struct partition *partition, struct batch_read *read);

/* ---- The tiers ---- */

/* Translates a result of the local log, and reports damage.  Accepts a partition that is NULL. */
enum read_outcome read_outcome_of_log(const struct partition *partition, int result);

/* The reads of offsets from the log's start up to the local start, which broker/tier supplies.  An
 * outcome is DATA, DOWNLOADING or UNREACHABLE. */
struct remote_reader {
    /* Fetches one slice with at least one batch, whose batches begin below end_offset. */
    enum read_outcome (*fetch)(const struct partition *partition, uint64_t offset,
                               uint64_t end_offset, uint64_t bytes_max,
                               struct log_fetched *fetched);
    /* Finds the first batch from *offset on with a record of this time or later, and takes a
     * reference; leaves *found as it is without one.  *offset keeps the progress. */
    enum read_outcome (*find_time)(const struct partition *partition, int64_t timestamp_ms,
                                   uint64_t *offset, struct buf_slice *found);
    const struct producer_aborts *(*aborts_at)(const struct partition *partition, uint64_t offset);
    /* Resumes the wait in a later turn, when a read that was DOWNLOADING is worth repeating. */
    void (*await)(const struct partition *partition, struct remote_wait *wait);
};

#endif
