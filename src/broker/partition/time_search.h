/* SPDX-License-Identifier: Apache-2.0
 *
 * time_search.h -- finds the first record at or after a time, or the first with the largest
 * timestamp, in either tier.
 *
 * A compressed batch is searched on the worker thread.
 *
 * Locality: the shard of the partition, which must run at the start (partition_view()).
 */
#ifndef BROKER_PARTITION_TIME_SEARCH_H
#define BROKER_PARTITION_TIME_SEARCH_H

#include "broker/partition/partition_reader.h"

/* Embedded in its owner, which sets the fields up to done and keeps the struct until then. */
struct time_search {
    int64_t timestamp_ms; /* ignored with wants_largest */
    bool wants_largest;
    uint64_t limit_offset;
    /* A batch may grow as ordinary data does when it is decompressed.  Further bytes are taken from
     * this budget; without them, the result is the batch's first offset. */
    size_t budget_bytes;
    /* Called once, perhaps at once, and never with LOADING or DOWNLOADING. */
    void (*done)(struct time_search *search, enum read_outcome outcome);

    struct found_record {
        int64_t offset; /* -1, like the other fields: no record matches */
        int64_t timestamp_ms;
        int32_t leader_epoch;
    } found;

    uint64_t from_offset;  /* no earlier record matches; private, like all fields below */
    uint64_t range_offset; /* start of the next understated range that may hold a match */
    int64_t low_ms; /* wants_largest: a better result than found lies in low_ms ... high_ms */
    int64_t high_ms;
    bool has_passed_batch;
    struct found_record match; /* in the batch that was read last */
    struct remote_wait wait;
    struct log_find_time local;
    struct buf_slice batch; /* with a reference */
    struct io_work work;
};

#define TIME_SEARCH_BUDGET_BYTES_MAX ((size_t)256 << 20)

void time_search_start(const struct partition *partition, struct time_search *search);

#endif
