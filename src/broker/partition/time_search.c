/* SPDX-License-Identifier: Apache-2.0
 *
 * time_search.c -- lets the tiers find candidate batches by their headers, and reads the records.
 *
 * A candidate may have no match: DeleteRecords has removed it, or a batch from before feature level
 * 17 overstates its time.  The search then goes on behind that batch.  Inside a range of
 * understated batches (time_audit.h), every batch is a candidate.
 */
#include "broker/partition/time_search.h"

#include "broker/partition/partition_tier.h"
#include "broker/partition/time_audit.h"
#include "broker/state/broker_shard.h"

#define FREE_UNPACK_RATIO 16
#define ANY_RECORD_MS (INT64_MIN + 1) /* INT64_MIN stands for a batch without records */
#define NO_RANGE UINT64_MAX
#define NO_RECORD ((struct found_record){-1, -1, -1})

static void search_on(struct remote_wait *wait, const struct partition *partition);

static void search_from(struct time_search *search, uint64_t offset)
{
    const struct partition *partition =
        partition_find(search->wait.shard, search->wait.raft_group_id);
    search->from_offset = offset;
    search_on(&search->wait,
              partition != NULL && partition_shows_log(partition) ? partition : NULL);
}

/* ---- The largest timestamp ---- */

/* Returns the largest timestamp that the headers and the audit know, deleted records included. */
static int64_t known_latest_ms(const struct partition *partition, uint64_t end_offset,
                               const struct understated_times *understated)
{
    const struct log *log = replica_group_log(partition->group);
    int64_t latest_ms = INT64_MIN;
    uint64_t base_offset = 0;
    (void)log_max_timestamp(log, end_offset, &latest_ms, &base_offset);
    for (size_t i = 0; i < archive_list_count(partition->tier); i++) {
        const struct archive_object *object = &partition->tier->entries[i].object;
        if ((uint64_t)object->first_offset < log_start_offset(log) &&
            object->max_timestamp_ms > latest_ms) {
            latest_ms = object->max_timestamp_ms;
        }
    }
    int64_t understated_ms = understated_times_latest_ms(understated);
    return understated_ms > latest_ms ? understated_ms : latest_ms;
}

/* Ends the search for timestamp_ms.  The first search for the largest timestamp asks for the known
 * one.  If no record has it any more, further searches bisect the times below. */
static void end_search(struct time_search *search, struct found_record found)
{
    if (found.offset >= 0) {
        search->found = found;
    }
    if (!search->wants_largest || (found.offset >= 0 && found.timestamp_ms >= search->high_ms)) {
        search->done(search, READ_DATA);
        return;
    }
    if (found.offset < 0) {
        search->high_ms = search->timestamp_ms - 1;
    } else {
        search->low_ms = found.timestamp_ms + 1;
    }
    if (search->low_ms > search->high_ms) {
        search->done(search, READ_DATA);
        return;
    }
    search->timestamp_ms = search->high_ms - (search->high_ms - search->low_ms) / 2;
    search_from(search, 0);
}

/* ---- Inside a batch ---- */

/* If the records are unreadable or exceed the budget, the result is the batch's first offset:
 * reading a little more is better than missing a record. */
static void search_batch(struct io_work *work)
{
    struct time_search *search = container_of(work, struct time_search, work);
    struct wire_batch batch;
    (void)wire_batch_read(&batch, search->batch.data, search->batch.length_bytes);
    int64_t from = (int64_t)search->from_offset;
    size_t free_bytes = FREE_UNPACK_RATIO * search->batch.length_bytes;
    size_t bytes_max = free_bytes + search->budget_bytes;
    struct wire_record record;
    struct wire_record_reader *reader = wire_record_reader_open(
        &batch,
        bytes_max < TIME_SEARCH_BUDGET_BYTES_MAX ? bytes_max : TIME_SEARCH_BUDGET_BYTES_MAX);
    search->match = NO_RECORD;
    while (search->match.offset < 0 && wire_record_reader_next(reader, &record)) {
        int64_t offset = batch.base_offset + record.offset_delta;
        if (record.timestamp_ms >= search->timestamp_ms && offset >= from) {
            search->match = (struct found_record){offset, record.timestamp_ms, batch.leader_epoch};
        }
    }
    if (wire_record_reader_error(reader) != NULL) {
        search->match = (struct found_record){
            batch.base_offset > from ? batch.base_offset : from,
            batch.max_timestamp > search->timestamp_ms ? batch.max_timestamp : search->timestamp_ms,
            batch.leader_epoch};
    }
    size_t used_bytes = wire_record_reader_bytes(reader);
    search->budget_bytes -= used_bytes > free_bytes ? used_bytes - free_bytes : 0;
    search->from_offset = (uint64_t)(batch.base_offset + batch.last_offset_delta) + 1;
    wire_record_reader_close(reader);
}

static void batch_searched(struct io_work *work)
{
    struct time_search *search = container_of(work, struct time_search, work);
    buf_release(search->batch.buf);
    if (search->match.offset < 0) {
        search->has_passed_batch = true;
        search_from(search, search->from_offset);
        return;
    }
    /* DeleteRecords may have moved the last stable offset into a batch of an open transaction. */
    bool is_visible = (uint64_t)search->match.offset < search->limit_offset;
    end_search(search, is_visible ? search->match : NO_RECORD);
}

/* slice: borrowed; empty when no header matches. */
static void take_candidate(struct time_search *search, struct buf_slice slice)
{
    struct wire_batch batch;
    bool is_batch = wire_batch_read(&batch, slice.data, slice.length_bytes);
    if (search->range_offset < (is_batch ? (uint64_t)batch.base_offset : NO_RANGE)) {
        search_from(search, search->range_offset);
        return;
    }
    if (!is_batch) {
        end_search(search, NO_RECORD);
        return;
    }
    search->batch = slice;
    buf_reference(slice.buf);
    search->work = (struct io_work){.run = search_batch, .done = batch_searched};
    /* A long run of candidates in memory would hold the shard up, and fill its stack. */
    if (wire_batch_compression(&batch) == WIRE_COMPRESSION_NONE && !search->has_passed_batch) {
        search_batch(&search->work);
        batch_searched(&search->work);
    } else {
        io_work_submit(search->wait.shard->loop, &search->work);
    }
}

/* ---- Finding a candidate ---- */

/* Retention may have moved records to the other tier, behind the back of the local search. */
static void local_search_done(struct log_find_time *local, int result, struct buf_slice batch)
{
    struct time_search *search = container_of(local, struct time_search, local);
    const struct partition *partition =
        partition_find(search->wait.shard, search->wait.raft_group_id);
    if (partition != NULL && partition_shows_log(partition) &&
        log_start_offset(replica_group_log(partition->group)) > search->from_offset) {
        search_on(&search->wait, partition);
    } else if (result != 0) {
        search->done(search, read_outcome_of_log(partition, result));
    } else {
        take_candidate(search, batch);
    }
}

/* header_ms: the timestamp that a candidate's header must reach. */
static void find_candidate(const struct partition *partition, struct time_search *search,
                           int64_t header_ms)
{
    struct buf_slice found = {0};
    enum read_outcome outcome = READ_DATA;
    if (partition->tier != NULL) {
        outcome = partition->remote->find_time(partition, header_ms, &search->from_offset, &found);
    }
    struct log *log = replica_group_log(partition->group);
    if (outcome == READ_DATA && found.buf == NULL && search->from_offset < log_start_offset(log)) {
        search->from_offset = log_start_offset(log);
    }
    if (search->from_offset > search->range_offset) {
        search_from(search, search->range_offset);
    } else if (outcome == READ_DOWNLOADING) {
        partition->remote->await(partition, &search->wait);
    } else if (outcome != READ_DATA) {
        search->done(search, outcome);
    } else if (found.buf != NULL) {
        take_candidate(search, found);
    } else {
        search->local = (struct log_find_time){.timestamp_ms = header_ms,
                                               .from_offset = search->from_offset,
                                               .limit_offset = search->limit_offset,
                                               .done = local_search_done};
        log_find_time(log, &search->local);
    }
    buf_release(found.buf);
}

static void search_on(struct remote_wait *wait, const struct partition *partition)
{
    struct time_search *search = container_of(wait, struct time_search, wait);
    if (partition == NULL) {
        search->done(search, READ_FAILED);
        return;
    }
    const struct understated_times *understated =
        time_audit_findings(partition, search->limit_offset, wait);
    if (understated == NULL) {
        return;
    }
    if (search->wants_largest && search->timestamp_ms == INT64_MIN) {
        int64_t latest_ms = known_latest_ms(partition, search->limit_offset, understated);
        search->timestamp_ms = search->high_ms =
            latest_ms > ANY_RECORD_MS ? latest_ms : ANY_RECORD_MS;
    }
    if (search->from_offset < partition_log_start(partition)) {
        search->from_offset = partition_log_start(partition);
    }
    if (search->from_offset >= search->limit_offset) {
        end_search(search, NO_RECORD);
        return;
    }
    const struct understated_range *range =
        understated_times_find(understated, search->from_offset, search->timestamp_ms);
    bool is_inside = range != NULL && range->first_offset <= search->from_offset;
    search->range_offset = range != NULL && !is_inside ? range->first_offset : NO_RANGE;
    find_candidate(partition, search, is_inside ? ANY_RECORD_MS : search->timestamp_ms);
}

void time_search_start(const struct partition *partition, struct time_search *search)
{
    search->found = NO_RECORD;
    search->from_offset = 0;
    search->low_ms = 0;
    search->has_passed_batch = false;
    search->timestamp_ms = search->wants_largest ? INT64_MIN : search->timestamp_ms;
    search->wait = (struct remote_wait){.shard = partition->shard,
                                        .raft_group_id = partition->spec.raft_group_id,
                                        .resume = search_on};
    search_on(&search->wait, partition);
}
