/* SPDX-License-Identifier: Apache-2.0
 *
 * responses.c -- the way of a request: held while markers are written, decided, and responded to
 * when the state behind the decision is committed.
 *
 * An id that changes several times between two ticks gets one record.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "txn/txn_private.h"

#define BATCH_BYTES_TYPICAL_MAX (512u << 10) /* the last record may go beyond */
#define APPEND_RETRY_MS 10

static void finish(struct txn_request *request)
{
    list_remove(&request->node);
    list_remove(&request->held_node);
    request->done(request);
}

void txn_respond_now(struct txn_request *request, enum wire_error error)
{
    request->error = error;
    request->needs_confirmation = false;
    finish(request);
}

static void decide(struct txn_table *table, struct txn_request *request)
{
    request->error = txn_decide(table, request);
    struct txn_entry *entry = txn_entry_find(table, request->transactional_id);
    if (request->error == WIRE_ERROR_CONCURRENT_TRANSACTIONS) {
        ensure(entry != NULL && txn_is_ending(entry));
        list_append(&entry->held, &request->held_node);
        if (!list_is_linked(&request->node)) {
            request->deadline_ms = table->time.now_ms + TXN_HOLD_MS;
            list_append(&table->held, &request->node);
        }
        return;
    }
    if (request->needs_fresh_id) {
        txn_respond_now(request, request->error);
        return;
    }
    list_remove(&request->node);
    request->deadline_ms = table->time.now_ms + TXN_COMMIT_WAIT_MS;
    bool rests_on_state = entry != NULL && request->kind != TXN_DESCRIBE;
    request->needs_confirmation = !rests_on_state || !list_is_linked(&entry->changed_node);
    if (!request->needs_confirmation) {
        list_append(&table->unwritten, &request->node);
    } else if (rests_on_state && entry->end_offset > table->high_watermark) {
        request->end_offset = entry->end_offset;
        list_append(&table->responding, &request->node);
    } else {
        finish(request);
    }
}

void txn_table_submit(struct txn_table *table, struct txn_request *request)
{
    int32_t id_bytes = request->transactional_id.length;
    list_node_init(&request->node);
    list_node_init(&request->held_node);
    request->needs_fresh_id = false;
    request->record = NULL;
    if (id_bytes <= 0 || id_bytes > TXN_ID_BYTES_MAX) {
        txn_respond_now(request, WIRE_ERROR_INVALID_REQUEST);
    } else if (request->kind == TXN_INIT &&
               (request->timeout_ms <= 0 || request->timeout_ms > table->limits.timeout_max_ms)) {
        txn_respond_now(request, WIRE_ERROR_INVALID_TRANSACTION_TIMEOUT);
    } else if (!table->leads) {
        txn_respond_now(request, WIRE_ERROR_NOT_COORDINATOR);
    } else {
        decide(table, request);
    }
}

void txn_table_markers_written(struct txn_table *table, struct wire_string id)
{
    struct txn_entry *entry = txn_entry_find(table, id);
    require(entry != NULL);
    table->marking_count--;
    txn_complete(table, entry);
    struct list released;
    struct list_node *node;
    list_init_from(&released, &entry->held);
    while ((node = list_take_first(&released)) != NULL) {
        decide(table, container_of(node, struct txn_request, held_node));
    }
}

/* Returns the offset behind the batch, or 0 when the log has refused it. */
static uint64_t append_batch(struct txn_table *table)
{
    struct wire_batch_writer writer;
    wire_batch_writer_begin(&writer, table->time.wall_ms);
    list_for_each(&table->changed, node)
    {
        txn_record_write(container_of(node, struct txn_entry, changed_node), &writer);
        if (wire_writer_length(&writer.writer) >= BATCH_BYTES_TYPICAL_MAX) {
            break;
        }
    }
    uint32_t count = (uint32_t)writer.record_count;
    struct buf *batch = wire_batch_writer_finish(&writer);
    uint64_t end_offset = table->host.append(table->host.owner, batch, count);
    buf_release(batch);
    for (uint32_t i = 0; end_offset != 0 && i < count; i++) {
        struct txn_entry *entry =
            container_of(list_take_first(&table->changed), struct txn_entry, changed_node);
        entry->end_offset = end_offset;
        if (txn_is_ending(entry)) {
            ensure(!list_is_linked(&entry->phase_node));
            list_append(&table->deciding, &entry->phase_node);
        }
    }
    return end_offset;
}

void txn_append_changes(struct txn_table *table)
{
    uint64_t end_offset = 0;
    while (!list_is_empty(&table->changed)) {
        end_offset = append_batch(table);
        if (end_offset == 0) {
            table->append_ms = table->time.now_ms + APPEND_RETRY_MS;
            return;
        }
    }
    struct list_node *node;
    while ((node = list_take_first(&table->unwritten)) != NULL) {
        ensure(end_offset != 0);
        container_of(node, struct txn_request, node)->end_offset = end_offset;
        list_append(&table->responding, node);
    }
}

void txn_table_committed(struct txn_table *table, uint64_t high_watermark)
{
    if (txn_hold_withholds(table, high_watermark)) {
        return;
    }
    table->high_watermark = high_watermark;
    struct list_node *node;
    while ((node = list_first(&table->deciding)) != NULL) {
        struct txn_entry *entry = container_of(node, struct txn_entry, phase_node);
        if (entry->end_offset > high_watermark) {
            break;
        }
        list_remove(node);
        table->marking_count++;
        table->host.write_markers(table->host.owner, entry->summary.id, &entry->state);
    }
    while ((node = list_first(&table->responding)) != NULL) {
        struct txn_request *request = container_of(node, struct txn_request, node);
        if (request->end_offset > high_watermark) {
            break;
        }
        finish(request);
    }
}
