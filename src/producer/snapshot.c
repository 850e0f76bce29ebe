/* SPDX-License-Identifier: Apache-2.0
 *
 * snapshot.c -- encodes the committed part of the producer table.
 *
 * Producers are in the order of their lines.  So equal tables give equal bytes, and a
 * restored table forgets producers in the same order.  The caller adds a checksum.  Restoring
 * checks all values anyway, because a snapshot may come from a peer.
 *
 * Version 1 adds transactions.  A table that has seen none is written in version 0, which builds
 * without transactions can read.
 *
 * Locality: the shard of the partition.
 */
#include "producer/producer.h"
#include "producer/table.h"
#include "producer/transactions.h"

#include "base/assert.h"
#include "wire/cursor.h"
#include "wire/writer.h"

#define SNAPSHOT_VERSION 1
#define PRODUCER_BYTES 19 /* id, epoch, timestamp, batch count */
#define BATCH_BYTES 24
#define ABORT_BYTES 8 /* about */

/* ---- Writing ---- */

static void write_producer(struct wire_writer *writer, const struct producer *producer)
{
    wire_write_int64(writer, producer->id);
    wire_write_int16(writer, producer->committed.epoch);
    wire_write_int64(writer, producer->newest_timestamp_ms);
    wire_write_int8(writer, (int8_t)producer->committed.count);
    for (uint32_t i = 0; i < producer->committed.count; i++) {
        const struct producer_batch *batch = &producer->committed.batches[i];
        wire_write_int32(writer, batch->first_sequence);
        wire_write_int32(writer, batch->last_sequence);
        wire_write_int64(writer, batch->base_offset);
        wire_write_int64(writer, batch->log_append_time_ms);
    }
}

static void write_line(struct wire_writer *writer, const struct producer_line *line,
                       bool with_transactions)
{
    list_for_each(&line->producers, node)
    {
        const struct producer *producer = container_of(node, struct producer, node);
        write_producer(writer, producer);
        if (with_transactions) {
            wire_write_int64(writer, producer->committed.transaction_offset);
            wire_write_int64(writer, producer->committed.marker_offset);
            wire_write_int32(writer, producer->committed.coordinator_epoch);
            wire_write_int64(writer, producer->committed.serial);
        }
    }
}

/* Writes distances instead of offsets, because a table may have millions of entries. */
static void write_aborts(struct wire_writer *writer, const struct producer_table *table)
{
    int64_t marker_offset = 0;
    wire_write_int64(writer, table->start_offset);
    wire_write_uint32(writer, (uint32_t)table->aborts.count);
    for (size_t i = 0; i < table->aborts.count; i++) {
        const struct producer_abort *entry = &table->aborts.entries[i];
        wire_write_varlong(writer, entry->producer_id);
        wire_write_varlong(writer, entry->marker_offset - marker_offset);
        wire_write_varlong(writer, entry->marker_offset - entry->first_offset);
        marker_offset = entry->marker_offset;
    }
}

void producer_snapshot_write(const struct producer_table *table, struct buf **content)
{
    struct wire_writer writer;
    size_t count = table->idle.count + table->open.count;
    wire_writer_init(&writer,
                     8 + count * (PRODUCER_BYTES + PRODUCER_BATCHES_REMEMBERED * BATCH_BYTES) +
                         table->aborts.count * ABORT_BYTES);
    wire_write_int16(&writer, table->knows_transactions ? SNAPSHOT_VERSION : 0);
    wire_write_uint32(&writer, (uint32_t)count);
    write_line(&writer, &table->idle, table->knows_transactions);
    write_line(&writer, &table->open, table->knows_transactions);
    if (table->knows_transactions) {
        write_aborts(&writer, table);
    }
    *content = wire_writer_take(&writer);
}

/* ---- Reading ---- */

static void read_batch(struct wire_cursor *cursor, struct producer_state *state)
{
    struct producer_batch batch;
    batch.first_sequence = wire_read_int32(cursor);
    batch.last_sequence = wire_read_int32(cursor);
    batch.base_offset = wire_read_int64(cursor);
    batch.log_append_time_ms = wire_read_int64(cursor);
    if (batch.first_sequence < 0 || batch.last_sequence < 0 ||
        batch.base_offset <= producer_newest_offset(state)) {
        wire_fail(cursor, "a remembered batch is out of order");
        return;
    }
    state->batches[state->count++] = batch;
}

/* Returns the first offset of the newest open transaction; -1: none. */
static int64_t newest_open_offset(const struct producer_table *table)
{
    if (table->open.count == 0) {
        return -1;
    }
    return container_of(table->open.producers.head.previous, struct producer, node)
        ->committed.transaction_offset;
}

static void read_transaction(struct wire_cursor *cursor, const struct producer_table *table,
                             struct producer_state *state)
{
    int64_t first_offset = wire_read_int64(cursor);
    state->transaction_offset = first_offset;
    state->marker_offset = wire_read_int64(cursor);
    state->coordinator_epoch = wire_read_int32(cursor);
    state->serial = wire_read_int64(cursor);
    bool is_in_order = first_offset > state->marker_offset &&
                       first_offset > newest_open_offset(table) &&
                       first_offset <= producer_newest_offset(state);
    if (state->marker_offset < -1 || state->serial < 0 || (first_offset != -1 && !is_in_order)) {
        wire_fail(cursor, "an invalid transaction");
    }
}

static void read_producer(struct wire_cursor *cursor, struct producer_table *table)
{
    struct producer_state state = PRODUCER_STATE_NONE;
    int64_t id = wire_read_int64(cursor);
    state.epoch = wire_read_int16(cursor);
    int64_t newest_timestamp_ms = wire_read_int64(cursor);
    int8_t batch_count = wire_read_int8(cursor);
    if (id < 0 || state.epoch < 0 || batch_count < 0 || batch_count > PRODUCER_BATCHES_REMEMBERED ||
        map_get(&table->producers, (uint64_t)id) != NULL) {
        wire_fail(cursor, "an invalid producer");
        return;
    }
    for (int8_t i = 0; i < batch_count; i++) {
        read_batch(cursor, &state);
    }
    if (table->knows_transactions) {
        read_transaction(cursor, table, &state);
    }
    if (producer_newest_offset(&state) < 0) {
        wire_fail(cursor, "a producer that has written nothing");
    }
    if (cursor->error != NULL) {
        return;
    }
    struct producer *producer = producer_find_or_add(table, id);
    producer->newest_timestamp_ms = newest_timestamp_ms;
    producer->committed = state;
    producer_join_line(table, producer);
    int64_t offset = producer_newest_offset(&state);
    if (offset >= table->restored_offset && offset < INT64_MAX) {
        table->restored_offset = offset + 1;
    }
    if (table->idle.count > PRODUCERS_MAX) {
        wire_fail(cursor, "too many producers");
    }
}

/* Computes the stable offsets of the entries, which follow from the later transactions. */
static void find_stable_offsets(struct producer_table *table, int64_t end_offset)
{
    int64_t offset = producer_stable_offset(table, end_offset);
    for (size_t i = table->aborts.count; i > 0; i--) {
        struct producer_abort *entry = &table->aborts.entries[i - 1];
        entry->stable_offset = offset;
        offset = entry->first_offset < offset ? entry->first_offset : offset;
    }
}

static void read_aborts(struct wire_cursor *cursor, struct producer_table *table)
{
    int64_t marker_offset = 0;
    table->start_offset = wire_read_int64(cursor);
    if (table->start_offset < 0) {
        wire_fail(cursor, "a negative start offset");
    }
    for (uint32_t left = wire_read_uint32(cursor); left > 0; left--) {
        int64_t id = wire_read_varlong(cursor);
        int64_t step = wire_read_varlong(cursor);
        int64_t length = wire_read_varlong(cursor);
        if (cursor->error != NULL || id < 0 || step < 1 || step > INT64_MAX - marker_offset ||
            length < 1 || length > marker_offset + step) {
            wire_fail(cursor, "an invalid aborted transaction");
            return;
        }
        marker_offset += step;
        const struct producer_abort entry = {.producer_id = id,
                                             .first_offset = marker_offset - length,
                                             .marker_offset = marker_offset};
        producer_aborts_add(&table->aborts, entry);
    }
    find_stable_offsets(table, marker_offset);
}

bool producer_snapshot_restore(struct producer_table *table, const uint8_t *content, size_t length)
{
    struct wire_cursor cursor;
    producer_table_reset(table);
    wire_cursor_init(&cursor, content, length, NULL);
    int16_t version = wire_read_int16(&cursor);
    uint32_t count = wire_read_uint32(&cursor);
    if (version < 0 || version > SNAPSHOT_VERSION) {
        wire_fail(&cursor, "unknown version");
    }
    table->knows_transactions = version > 0;
    for (uint32_t i = 0; i < count && cursor.error == NULL; i++) {
        read_producer(&cursor, table);
    }
    if (table->knows_transactions) {
        read_aborts(&cursor, table);
    }
    if (cursor.error != NULL || wire_remaining(&cursor) > 0) {
        producer_table_reset(table);
        return false;
    }
    ensure(table->idle.count + table->open.count == count);
    return true;
}
