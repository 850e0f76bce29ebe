/* SPDX-License-Identifier: Apache-2.0
 *
 * record_read.c -- see record_read.h.
 */
#include "broker/partition/record_read.h"

#include "base/task.h"
#include "broker/partition/partition_observer.h"
#include "broker/partition/partition_tier.h"
#include "broker/partition/remote_read.h"
#include "broker/state/broker_shard.h"

#include <errno.h>

/* Returns false when a wanted record cannot be read. */
static bool visit_batch(struct record_read *read, const struct wire_batch *batch)
{
    if (wire_batch_is_control(batch) ||
        (read->skips_aborted && partition_has_aborted(read->partition, batch))) {
        return true;
    }
    struct wire_record record;
    struct wire_record_reader *reader = wire_record_reader_open(batch, SIZE_MAX);
    uint64_t next_offset = read->offset;
    while (next_offset < read->end_offset && wire_record_reader_next(reader, &record)) {
        uint64_t offset = (uint64_t)batch->base_offset + (uint64_t)record.offset_delta;
        next_offset = offset + 1;
        if (offset >= read->offset && offset < read->end_offset) {
            read->visit(read, batch, &record);
        }
    }
    bool is_readable = wire_record_reader_error(reader) == NULL;
    wire_record_reader_close(reader);
    return is_readable;
}

/* Visits a batch, and moves the offset behind it. */
static enum wire_error take_batch(struct record_read *read, const struct wire_batch *batch)
{
    struct task outer = task_switch((struct task){"record_read", (uintptr_t)read->visit});
    bool is_readable = visit_batch(read, batch);
    task_switch(outer);
    uint64_t end = (uint64_t)batch->base_offset + (uint64_t)batch->last_offset_delta + 1;
    read->offset = end < read->end_offset ? end : read->end_offset;
    return is_readable ? WIRE_ERROR_NONE : WIRE_ERROR_CORRUPT_MESSAGE;
}

static enum wire_error error_of(const struct partition *partition, int result)
{
    if (result == -ENODATA) {
        return WIRE_ERROR_OFFSET_OUT_OF_RANGE;
    }
    if (replica_read_met_damage(result) &&
        replica_group_is_running(partition->shard->replicas, partition->spec.raft_group_id)) {
        replica_group_report_damage(partition->group, "the broker has read damaged data");
    }
    return WIRE_ERROR_KAFKA_STORAGE_ERROR;
}

static void take_entries(struct log_read *log_read, int result, const struct log_entry *entries,
                         size_t count)
{
    struct record_read *read = container_of(log_read, struct record_read, log_read);
    if (read->offset < log_start_offset(log_read->log) && partition_shows_log(read->partition) &&
        remote_holds(read->partition, read->offset)) {
        record_read_start(read->partition, read);
        return;
    }
    enum wire_error error = result == 0 ? WIRE_ERROR_NONE : error_of(read->partition, result);
    /* The aborts below the log's start are forgotten, and the start may have moved meanwhile. */
    if (read->offset < log_start_offset(log_read->log)) {
        error = WIRE_ERROR_OFFSET_OUT_OF_RANGE;
    }
    for (size_t i = 0; i < count && error == WIRE_ERROR_NONE && read->offset < read->end_offset;
         i++) {
        struct wire_batch batch;
        if (entries[i].kind == LOG_ENTRY_BATCH &&
            wire_batch_read(&batch, entries[i].payload.data, entries[i].payload.length_bytes)) {
            error = take_batch(read, &batch);
        }
    }
    read->done(read, error);
}

static void resume(struct remote_wait *wait, const struct partition *partition)
{
    struct record_read *read = container_of(wait, struct record_read, wait);
    if (partition == NULL) {
        read->done(read, WIRE_ERROR_KAFKA_STORAGE_ERROR);
    } else {
        record_read_start(partition, read);
    }
}

static void read_remote(struct record_read *read)
{
    struct log_fetched fetched;
    int result =
        remote_fetch(read->partition, read->offset, read->end_offset, read->bytes_max, &fetched);
    if (result == -EINPROGRESS) {
        read->wait.resume = resume;
        remote_cache_await(read->partition, &read->wait);
        return;
    }
    enum wire_error error = result == 0 ? WIRE_ERROR_NONE : WIRE_ERROR_KAFKA_STORAGE_ERROR;
    const struct buf_slice *slice = &fetched.slices[0];
    struct wire_batch batch;
    for (size_t at = 0; error == WIRE_ERROR_NONE && read->offset < read->end_offset &&
                        wire_batch_read(&batch, slice->data + at, slice->length_bytes - at);
         at += batch.total_bytes) {
        error = take_batch(read, &batch);
    }
    if (result == 0) {
        log_fetched_release(&fetched);
    }
    read->done(read, error);
}

void record_read_start(const struct partition *partition, struct record_read *read)
{
    struct log *log = replica_group_log(partition->group);
    uint64_t high_watermark = replica_high_watermark(partition->group);
    read->partition = partition;
    if (read->offset < partition_log_start(partition)) {
        read->done(read, WIRE_ERROR_OFFSET_OUT_OF_RANGE);
    } else if (read->offset >= read->end_offset || read->offset >= high_watermark) {
        read->done(read, WIRE_ERROR_NONE);
    } else if (remote_holds(partition, read->offset)) {
        read_remote(read);
    } else {
        read->log_read = (struct log_read){
            .after_index = log_index_before(log, read->offset + 1) - 1,
            .last_index = log_index_before(log, high_watermark),
            .bytes_max = read->bytes_max,
            .done = take_entries,
        };
        log_read(log, &read->log_read);
    }
}
