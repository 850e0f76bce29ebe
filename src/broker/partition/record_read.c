/* SPDX-License-Identifier: Apache-2.0
 *
 * record_read.c -- see record_read.h.
 */
#include "broker/partition/record_read.h"

#include "base/task.h"
#include "broker/partition/partition_state.h"
#include "broker/state/broker_shard.h"

/* ---- One batch ---- */

static void advance(struct record_read *read, int64_t offset)
{
    read->offset = (uint64_t)offset < read->end_offset ? (uint64_t)offset : read->end_offset;
}

static void close_reader(struct record_read *read)
{
    wire_record_reader_close(read->reader);
    read->reader = NULL;
}

static void pass_batch(struct record_read *read)
{
    close_reader(read);
    advance(read, read->batch.base_offset + read->batch.last_offset_delta + 1);
}

/* Returns false when the reader has reached until_bytes first. */
static bool visit_records(struct record_read *read, size_t until_bytes)
{
    while (read->offset < read->end_offset) {
        struct wire_record record;
        if (!wire_record_reader_prepare(read->reader, until_bytes)) {
            return false;
        }
        if (!wire_record_reader_next(read->reader, &record)) {
            break;
        }
        int64_t offset = read->batch.base_offset + record.offset_delta;
        if ((uint64_t)offset >= read->offset) {
            if ((uint64_t)offset < read->end_offset) {
                read->visit(read, &read->batch, &record);
            }
            advance(read, offset + 1);
        }
    }
    return true;
}

/* Returns false when the turn's budget has ended before the batch. */
static bool work_on_batch(struct record_read *read)
{
    size_t *budget_bytes = &read->partition->shard->record_read_budget_bytes;
    if (read->reader == NULL) {
        read->reader = wire_record_reader_open(&read->batch, SIZE_MAX);
    }
    size_t until_bytes = wire_record_reader_bytes(read->reader) + *budget_bytes;
    struct task outer = task_switch((struct task){"record_read", (uintptr_t)read->visit});
    bool is_done = visit_records(read, until_bytes);
    task_switch(outer);
    size_t used_bytes = wire_record_reader_bytes(read->reader);
    *budget_bytes = used_bytes < until_bytes ? until_bytes - used_bytes : 0;
    if (is_done) {
        bool is_readable = wire_record_reader_error(read->reader) == NULL;
        read->error = is_readable ? WIRE_ERROR_NONE : WIRE_ERROR_CORRUPT_MESSAGE;
        pass_batch(read);
    }
    return is_done;
}

/* ---- A new read ---- */

static bool take_batch(struct batch_read *batches, const struct wire_batch *batch, struct buf *buf)
{
    struct record_read *read = container_of(batches, struct record_read, batches);
    read->partition = batches->partition;
    read->batch = *batch;
    if (wire_batch_is_control(batch) ||
        (read->skips_aborted && partition_has_aborted(read->partition, batch))) {
        pass_batch(read);
    } else if (!work_on_batch(read)) {
        if (read->estimate != NULL) {
            read->estimate(read, batch);
            pass_batch(read);
        } else {
            read->held = buf_reference(buf);
        }
        return false;
    }
    return read->error == WIRE_ERROR_NONE && read->offset < read->end_offset;
}

static void enqueue(struct record_read *read)
{
    struct broker_shard *shard = read->partition->shard;
    if (!list_is_empty(&shard->record_reads)) {
        close_reader(read);
    }
    read->raft_group_id = read->partition->spec.raft_group_id;
    read->copy_id = read->partition->copy_id;
    list_append(&shard->record_reads, &read->node);
    io_loop_again(shard->loop);
}

static void batches_read(struct batch_read *batches, enum read_outcome outcome)
{
    struct record_read *read = container_of(batches, struct record_read, batches);
    if (read->held != NULL) {
        enqueue(read);
    } else if (outcome == READ_DATA) {
        read->done(read, read->error);
    } else {
        read->done(read, outcome == READ_GONE ? WIRE_ERROR_OFFSET_OUT_OF_RANGE
                                              : WIRE_ERROR_KAFKA_STORAGE_ERROR);
    }
}

void record_read_start(const struct partition *partition, struct record_read *read)
{
    read->partition = partition;
    read->error = WIRE_ERROR_NONE;
    read->reader = NULL;
    read->held = NULL;
    read->batches = (struct batch_read){.offset = read->offset,
                                        .end_offset = read->end_offset,
                                        .bytes_max = read->bytes_max,
                                        .visit = take_batch,
                                        .done = batches_read};
    batch_read_start(partition, &read->batches);
}

/* ---- The queue ---- */

/* Returns false when the read stays first. */
static bool resume(struct broker_shard *shard, struct record_read *read)
{
    const struct partition *partition = partition_find(shard, read->raft_group_id);
    if (partition == NULL || partition->copy_id != read->copy_id ||
        !partition_shows_log(partition)) {
        close_reader(read);
        read->error = WIRE_ERROR_KAFKA_STORAGE_ERROR;
    } else if (!work_on_batch(read)) {
        return false;
    }
    list_remove(&read->node);
    buf_release(read->held);
    read->done(read, read->error);
    return true;
}

static void end_turn(struct broker_shard *shard)
{
    struct list_node *node;
    shard->record_read_budget_bytes = RECORD_READ_TURN_BYTES;
    while ((node = list_first(&shard->record_reads)) != NULL) {
        if (!resume(shard, container_of(node, struct record_read, node))) {
            io_loop_again(shard->loop);
            break;
        }
    }
    shard->record_read_budget_bytes = RECORD_READ_TURN_BYTES;
}

static void make(struct broker_shard *shard)
{
    list_init(&shard->record_reads);
    shard->record_read_budget_bytes = RECORD_READ_TURN_BYTES;
}

static bool is_idle(const struct broker_shard *shard)
{
    return list_is_empty(&shard->record_reads);
}

const struct shard_service record_read_service = {
    .name = "record_read",
    .make = make,
    .end_turn = end_turn,
    .is_idle = is_idle,
};
