/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_reader.c -- see partition_reader.h.
 */
#include "broker/partition/partition_reader.h"

#include "base/assert.h"
#include "broker/partition/partition_tier.h"
#include "log/fetched.h"

#include <errno.h>

static bool is_remote(const struct partition *partition, uint64_t offset)
{
    return offset < log_start_offset(replica_group_log(partition->group)) &&
           offset >= partition_log_start(partition);
}

enum read_outcome read_outcome_of_log(const struct partition *partition, int result)
{
    if (result == 0 || result == -EAGAIN) {
        return result == 0 ? READ_DATA : READ_LOADING;
    }
    if (replica_read_met_damage(result) && partition != NULL && partition_shows_log(partition)) {
        replica_group_report_damage(partition->group, "a read has met damaged data");
    }
    return result == -ERANGE || result == -ENODATA ? READ_GONE : READ_FAILED;
}

/* ---- Fetches ---- */

/* The log takes only a limit that cuts no batch, so this looks up the last wanted batch first.  It
 * does so only within the first segment: a fetch that needs two segments loaded at once may never
 * end, if other readers make the log unload one while the other is loading. */
static int fetch_local(struct log *log, const struct partition_fetch *fetch,
                       struct log_fetched *fetched)
{
    uint64_t limit_offset = fetch->limit_offset;
    if (fetch->end_offset < limit_offset) {
        uint64_t segment_end = log_segment_end(log, fetch->offset);
        limit_offset = segment_end <= fetch->end_offset ? segment_end : limit_offset;
    }
    if (fetch->end_offset < limit_offset) {
        int result =
            log_fetch(log, fetch->end_offset - 1, limit_offset, 1, fetched, fetch->end_wait);
        if (result != 0) {
            return result;
        }
        limit_offset = fetched->length_bytes > 0 ? fetched->end_offset : limit_offset;
        log_fetched_release(fetched);
    }
    return log_fetch_records(log, fetch->offset, limit_offset, fetch->bytes_max, fetched,
                             fetch->wait);
}

/* The partition remembers the newest run of empty batches.  A fetch that is repeated after a
 * download thus needs no chunk again that has made room for this download. */
enum read_outcome partition_fetch(struct partition *partition, struct partition_fetch *fetch,
                                  struct log_fetched *fetched)
{
    require(fetch->offset < fetch->end_offset);
    const uint64_t first_offset = fetch->offset;
    struct empty_run *run = &partition->empty_run;
    if (first_offset >= run->first_offset && first_offset < run->end_offset) {
        fetch->offset =
            run->end_offset < fetch->end_offset ? run->end_offset : fetch->end_offset - 1;
    }
    while (is_remote(partition, fetch->offset)) {
        enum read_outcome outcome = partition->remote->fetch(
            partition, fetch->offset, fetch->end_offset, fetch->bytes_max, fetched);
        if (outcome != READ_DATA) {
            return outcome;
        }
        bool has_records = false;
        int result = log_fetched_shape(fetched, &has_records);
        ensure(result == 0); /* the batches are in memory */
        if (has_records || fetched->end_offset >= fetch->end_offset) {
            return READ_DATA;
        }
        *run = (struct empty_run){first_offset, fetched->end_offset};
        fetch->offset = fetched->end_offset;
        log_fetched_release(fetched);
    }
    return read_outcome_of_log(partition,
                               fetch_local(replica_group_log(partition->group), fetch, fetched));
}

/* ---- Aborted transactions ---- */

const struct producer_aborts *partition_aborts_at(const struct partition *partition,
                                                  uint64_t offset)
{
    return is_remote(partition, offset) ? partition->remote->aborts_at(partition, offset)
                                        : producer_aborts(partition->producers);
}

bool partition_has_aborted(const struct partition *partition, const struct wire_batch *batch)
{
    if (!wire_batch_is_transactional(batch)) {
        return false;
    }
    uint64_t last_offset = (uint64_t)batch->base_offset + (uint64_t)batch->last_offset_delta;
    struct producer_abort_walk walk = producer_aborts_within(
        partition_aborts_at(partition, last_offset), batch->base_offset, batch->base_offset + 1);
    const struct producer_abort *entry;
    while ((entry = producer_abort_next(&walk)) != NULL &&
           entry->producer_id != batch->producer_id) {
    }
    return entry != NULL;
}

/* ---- Batches in memory ---- */

/* Returns false when the owner wants no more. */
static bool visit_slice(struct batch_read *read, const struct buf_slice *slice)
{
    struct wire_batch batch;
    for (size_t at = 0; wire_batch_read(&batch, slice->data + at, slice->length_bytes - at);
         at += batch.total_bytes) {
        if (!read->visit(read, &batch, slice->buf)) {
            return false;
        }
    }
    return true;
}

static void start_again(struct remote_wait *wait, const struct partition *partition)
{
    struct batch_read *read = container_of(wait, struct batch_read, wait);
    if (partition != NULL && partition_shows_log(partition)) {
        batch_read_start(partition, read);
    } else {
        read->done(read, READ_FAILED);
    }
}

static void take_entries(struct log_read *local, int result, const struct log_entry *entries,
                         size_t count)
{
    struct batch_read *read = container_of(local, struct batch_read, local);
    if (read->offset < log_start_offset(local->log)) {
        /* The local start has moved meanwhile, and the aborts below it are forgotten. */
        start_again(&read->wait, read->partition);
        return;
    }
    for (size_t i = 0; result == 0 && i < count; i++) {
        if (entries[i].kind == LOG_ENTRY_BATCH && !visit_slice(read, &entries[i].payload)) {
            break;
        }
    }
    read->done(read, read_outcome_of_log(read->partition, result));
}

static void read_remote(const struct partition *partition, struct batch_read *read)
{
    struct log_fetched fetched;
    enum read_outcome outcome = partition->remote->fetch(partition, read->offset, read->end_offset,
                                                         read->bytes_max, &fetched);
    if (outcome == READ_DOWNLOADING) {
        read->wait.resume = start_again;
        partition->remote->await(partition, &read->wait);
        return;
    }
    if (outcome == READ_DATA) {
        (void)visit_slice(read, &fetched.slices[0]);
        log_fetched_release(&fetched);
    }
    read->done(read, outcome);
}

void batch_read_start(const struct partition *partition, struct batch_read *read)
{
    struct log *log = replica_group_log(partition->group);
    uint64_t high_watermark = replica_high_watermark(partition->group);
    read->partition = partition;
    if (read->offset < partition_log_start(partition)) {
        read->done(read, READ_GONE);
    } else if (read->offset >= read->end_offset || read->offset >= high_watermark) {
        read->done(read, READ_DATA);
    } else if (is_remote(partition, read->offset)) {
        read_remote(partition, read);
    } else {
        read->local = (struct log_read){
            .after_index = log_index_before(log, read->offset + 1) - 1,
            .last_index = log_index_before(log, high_watermark),
            .bytes_max = read->bytes_max,
            .done = take_entries,
        };
        log_read(log, &read->local);
    }
}
