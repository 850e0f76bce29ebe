/* SPDX-License-Identifier: Apache-2.0
 *
 * records.c -- writes and applies the records of __transaction_state.  They have Kafka's formats:
 * key and value begin with their version, and a null value is a tombstone.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "txn/txn_private.h"
#include "wire/transaction_log_key.h"

#include <string.h>

#define KEY_VERSION 0
#define VALUE_VERSION 1

void txn_record_write(const struct txn_entry *entry, struct wire_batch_writer *batch)
{
    const struct transaction_log_key_record key = {.transactional_id = entry->summary.id};
    struct wire_writer writer;
    wire_writer_init(&writer, 128 + (size_t)key.transactional_id.length + entry->partitions_bytes);
    wire_write_int16(&writer, KEY_VERSION);
    transaction_log_key_record_encode(&key, KEY_VERSION, &writer);
    int32_t key_bytes = (int32_t)wire_writer_length(&writer);
    if (txn_status_of(entry) == TXN_DEAD) {
        wire_batch_writer_add(batch, writer.buf->data, key_bytes, NULL, -1);
    } else {
        txn_state value = entry->state;
        if (txn_status_of(entry) == TXN_EMPTY) {
            value.transaction_partitions_count = -1; /* as Kafka writes it */
        }
        wire_write_int16(&writer, VALUE_VERSION);
        transaction_log_value_record_encode(&value, VALUE_VERSION, &writer);
        wire_batch_writer_add(batch, writer.buf->data, key_bytes, writer.buf->data + key_bytes,
                              (int32_t)wire_writer_length(&writer) - key_bytes);
    }
    wire_writer_free(&writer);
}

static bool partitions_ascend(const txn_state *state)
{
    for (int32_t i = 0; i < state->transaction_partitions_count; i++) {
        const txn_topic *topic = &state->transaction_partitions[i];
        if (topic->topic.length <= 0 ||
            (i > 0 && wire_string_compare(topic[-1].topic, topic->topic) >= 0)) {
            return false;
        }
        for (int32_t j = 1; j < topic->partition_ids_count; j++) {
            if (topic->partition_ids[j - 1] >= topic->partition_ids[j]) {
                return false;
            }
        }
    }
    return true;
}

static bool fits_status(const txn_state *state)
{
    switch (state->transaction_status) {
    case TXN_ONGOING:
        return state->producer_epoch < INT16_MAX && state->next_producer_id < 0 &&
               state->last_producer_epoch < 0;
    case TXN_PREPARE_COMMIT:
    case TXN_PREPARE_ABORT:
        return true;
    case TXN_EMPTY:
    case TXN_COMPLETE_COMMIT:
    case TXN_COMPLETE_ABORT:
        return state->transaction_partitions_count <= 0 && state->next_producer_id < 0;
    default:
        return false;
    }
}

/* A record that was copied from a Kafka cluster lacks newest_group_id.  Its producer id would
 * collide with one of this cluster. */
bool txn_state_decode(txn_state *state, struct wire_bytes value, struct arena *arena)
{
    require(value.length >= 0);
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, value.data, (size_t)value.length, arena);
    return wire_read_int16(&cursor) == VALUE_VERSION &&
           transaction_log_value_record_decode(state, VALUE_VERSION, &cursor) &&
           state->newest_group_id >= 0 && state->producer_id >= 0 && state->producer_epoch >= 0 &&
           state->transaction_timeout_ms > 0 && state->transaction_start_timestamp_ms >= -1 &&
           fits_status(state) && partitions_ascend(state);
}

bool txn_record_store(struct txn_table *table, struct wire_string id, struct wire_bytes value)
{
    struct arena arena;
    txn_state state;
    arena_init(&arena, TXN_DECODED_BYTES_MAX);
    bool is_valid = id.length > 0 && txn_state_decode(&state, value, &arena);
    arena_free(&arena);
    if (!is_valid) {
        return false;
    }
    struct txn_entry *entry = txn_entry_find_or_make(table, id);
    buf_release(entry->stored);
    entry->stored = buf_new((size_t)value.length);
    entry->stored->length_bytes = (size_t)value.length;
    memcpy(entry->stored->data, value.data, (size_t)value.length);
    entry->summary.producer_id = state.producer_id;
    entry->summary.start_ms = state.transaction_start_timestamp_ms;
    entry->summary.status = (enum txn_status)state.transaction_status;
    list_remove(&entry->node);
    list_append(&table->entries, &entry->node);
    return true;
}

static void apply_record(struct txn_table *table, const struct wire_record *record,
                         uint64_t end_offset)
{
    if (record->key.length < 0) {
        return;
    }
    struct transaction_log_key_record key;
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, record->key.data, (size_t)record->key.length, NULL);
    if (wire_read_int16(&cursor) != KEY_VERSION ||
        !transaction_log_key_record_decode(&key, KEY_VERSION, &cursor)) {
        return;
    }
    if (record->value.length >= 0) {
        (void)txn_record_store(table, key.transactional_id, record->value);
        return;
    }
    struct txn_entry *entry = txn_entry_find(table, key.transactional_id);
    if (entry != NULL) {
        buf_release(entry->stored);
        entry->stored = NULL;
        txn_entry_drop_if_unused(table, entry, end_offset);
    }
}

void txn_table_apply(struct txn_table *table, const uint8_t *data, size_t length)
{
    struct wire_batch batch;
    bool is_batch = wire_batch_read(&batch, data, length);
    require(is_batch && batch.data != NULL);
    if (batch.producer_id >= 0 || wire_batch_compression(&batch) != WIRE_COMPRESSION_NONE) {
        return;
    }
    uint64_t end_offset = (uint64_t)batch.base_offset + (uint64_t)batch.last_offset_delta + 1;
    struct wire_record_reader *reader = wire_record_reader_open(&batch, SIZE_MAX);
    struct wire_record record;
    while (wire_record_reader_next(reader, &record)) {
        apply_record(table, &record, end_offset);
    }
    wire_record_reader_close(reader);
}
