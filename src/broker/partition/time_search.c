/* SPDX-License-Identifier: Apache-2.0
 *
 * time_search.c -- see time_search.h.
 */
#include "broker/partition/time_search.h"

#include "broker/partition/partition_tier.h"
#include "broker/state/broker_shard.h"

#define FREE_UNPACK_RATIO 16

/* ---- Inside a batch ---- */

/* If the batch's header promises a later timestamp than its records have, the result is the batch's
 * first offset: reading a little more is better than missing a record. */
static void search_batch(struct io_work *work)
{
    struct time_search *search = container_of(work, struct time_search, work);
    struct wire_batch batch;
    (void)wire_batch_read(&batch, search->batch.data, search->batch.length_bytes);
    int64_t start = (int64_t)search->start_offset;
    struct found_record found = {batch.base_offset > start ? batch.base_offset : start,
                                 batch.max_timestamp, batch.leader_epoch};
    size_t free_bytes = FREE_UNPACK_RATIO * search->batch.length_bytes;
    size_t bytes_max = free_bytes + search->budget_bytes;
    struct wire_record record;
    struct wire_record_reader *reader = wire_record_reader_open(
        &batch,
        bytes_max < TIME_SEARCH_BUDGET_BYTES_MAX ? bytes_max : TIME_SEARCH_BUDGET_BYTES_MAX);
    while (wire_record_reader_next(reader, &record)) {
        int64_t offset = batch.base_offset + record.offset_delta;
        int64_t timestamp_ms =
            wire_batch_is_log_append_time(&batch) ? batch.max_timestamp : record.timestamp_ms;
        if (timestamp_ms >= search->timestamp_ms && offset >= start) {
            found.offset = offset;
            found.timestamp_ms = timestamp_ms;
            break;
        }
    }
    size_t used_bytes = wire_record_reader_bytes(reader);
    search->budget_bytes -= used_bytes > free_bytes ? used_bytes - free_bytes : 0;
    wire_record_reader_close(reader);
    /* DeleteRecords may have moved the last stable offset into a batch of an open transaction. */
    if ((uint64_t)found.offset < search->limit_offset) {
        search->found = found;
    }
}

static void batch_searched(struct io_work *work)
{
    struct time_search *search = container_of(work, struct time_search, work);
    buf_release(search->batch.buf);
    search->done(search, READ_DATA);
}

/* slice: borrowed; empty when no batch matches. */
static void take_batch(struct time_search *search, enum read_outcome outcome,
                       struct buf_slice slice)
{
    struct wire_batch batch;
    if (outcome != READ_DATA || !wire_batch_read(&batch, slice.data, slice.length_bytes)) {
        search->done(search, outcome);
        return;
    }
    search->batch = slice;
    buf_reference(slice.buf);
    search->work = (struct io_work){.run = search_batch, .done = batch_searched};
    if (wire_batch_compression(&batch) == WIRE_COMPRESSION_NONE) {
        search_batch(&search->work);
        batch_searched(&search->work);
    } else {
        io_work_submit(search->wait.shard->loop, &search->work);
    }
}

/* ---- Finding the batch ---- */

static void search_on(struct remote_wait *wait, const struct partition *partition);

/* Retention may have moved records to the other tier, behind the back of the local search. */
static void local_search_done(struct log_find_time *local, int result, struct buf_slice batch)
{
    struct time_search *search = container_of(local, struct time_search, local);
    const struct partition *partition =
        partition_find(search->wait.shard, search->wait.raft_group_id);
    if (partition != NULL && partition_shows_log(partition) && partition->tier != NULL &&
        log_start_offset(replica_group_log(partition->group)) > search->from_offset) {
        search_on(&search->wait, partition);
    } else {
        take_batch(search, read_outcome_of_log(partition, result), batch);
    }
}

static void search_on(struct remote_wait *wait, const struct partition *partition)
{
    struct time_search *search = container_of(wait, struct time_search, wait);
    if (partition == NULL) {
        search->done(search, READ_FAILED);
        return;
    }
    search->start_offset = partition_log_start(partition);
    if (search->from_offset < search->start_offset) {
        search->from_offset = search->start_offset;
    }
    struct buf_slice found = {0};
    enum read_outcome outcome = READ_DATA;
    if (partition->tier != NULL) {
        outcome = partition->remote->find_time(partition, search->timestamp_ms,
                                               &search->from_offset, &found);
    }
    if (outcome == READ_DOWNLOADING) {
        partition->remote->await(partition, wait);
    } else if (outcome != READ_DATA || found.buf != NULL) {
        take_batch(search, outcome, found);
        buf_release(found.buf);
    } else {
        struct log *log = replica_group_log(partition->group);
        search->from_offset = log_start_offset(log);
        search->local = (struct log_find_time){.timestamp_ms = search->timestamp_ms,
                                               .limit_offset = search->limit_offset,
                                               .done = local_search_done};
        log_find_time(log, &search->local);
    }
}

void time_search_start(const struct partition *partition, struct time_search *search)
{
    search->found = (struct found_record){-1, -1, -1};
    search->from_offset = 0;
    search->wait = (struct remote_wait){.shard = partition->shard,
                                        .raft_group_id = partition->spec.raft_group_id,
                                        .resume = search_on};
    search_on(&search->wait, partition);
}
