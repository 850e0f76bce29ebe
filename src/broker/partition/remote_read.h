/* SPDX-License-Identifier: Apache-2.0
 *
 * remote_read.h -- reads the offsets of a tiered partition that have left the local log.
 *
 * All of them are committed, and lie below the last stable offset.
 *
 * Locality: the shard of the partition, which must run (partition_view()).
 */
#ifndef BROKER_PARTITION_REMOTE_READ_H
#define BROKER_PARTITION_REMOTE_READ_H

#include "broker/partition/remote_cache.h"
#include "log/log.h"

/* Returns true for an offset from the log's start up to the local start. */
bool remote_holds(const struct partition *partition, uint64_t offset);

/* Fetches from the batch that holds the offset, as log_fetch() does: up to bytes_max, but at least
 * one batch.  The result is one slice, whose batches begin below limit_offset.  Returns
 * -EINPROGRESS or -EREMOTEIO as the cache does (remote_cache.h). */
int remote_fetch(const struct partition *partition, uint64_t offset, uint64_t limit_offset,
                 uint64_t bytes_max, struct log_fetched *fetched);

/* Returns aborted transactions that include all which overlap the fetched data at the offset, in
 * either tier.  Call this right after the fetch. */
const struct producer_aborts *partition_aborts_at(const struct partition *partition,
                                                  uint64_t offset);

/* Embedded in its owner, which sets the fields up to done and keeps the struct until then. */
struct time_search {
    int64_t timestamp_ms;
    uint64_t limit_offset;
    /* As in struct log_find_time.  -EREMOTEIO: the archive has failed, or the replica has stopped.
     */
    void (*done)(struct time_search *search, int result, struct buf_slice batch);
    uint64_t from_offset; /* private, like all fields below; no earlier record matches */
    struct remote_wait wait;
    struct log_find_time local;
};

/* Does what log_find_time() does, over both tiers. */
void time_search_start(const struct partition *partition, struct time_search *search);
/* Returns the largest timestamp of the objects that hold remote offsets; -1: none. */
int64_t remote_max_timestamp(const struct partition *partition);

#endif
