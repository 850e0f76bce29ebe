/* SPDX-License-Identifier: Apache-2.0
 *
 * harness.c -- see harness.h.
 */
#include "harness.h"

#include "wire/batch.h"

#include <string.h>

static uint64_t append(void *owner, struct buf *batch, uint32_t record_count)
{
    struct harness *harness = owner;
    if (harness->refuses_appends || harness->uncommitted_count == HARNESS_BATCHES_MAX) {
        return 0;
    }
    wire_batch_stamp(batch->data, (int64_t)harness->next_offset, 1);
    harness->uncommitted[harness->uncommitted_count++] = buf_reference(batch);
    harness->next_offset += record_count;
    return harness->next_offset;
}

enum txn_status harness_status(const struct harness *harness)
{
    size_t position = 0;
    const struct txn_summary *summary = txn_table_next(harness->follower, &position);
    return summary != NULL ? summary->status : TXN_DEAD;
}

static void write_markers(void *owner, struct wire_string id, const txn_state *state)
{
    (void)id;
    struct harness *harness = owner;
    assert_null(harness->ending);
    assert_int_equal(harness_status(harness),
                     state->transaction_status); /* the decision is durable */
    harness->ending = state;
}

static void timed_out(void *owner, struct wire_string id, const txn_state *state)
{
    (void)id;
    (void)state;
    ((struct harness *)owner)->timeouts++;
}

void harness_open(struct harness *harness, size_t bytes_max)
{
    const struct txn_host host = {append, write_markers, timed_out, harness};
    const struct txn_limits limits = {HARNESS_TIMEOUT_MS, HARNESS_EXPIRATION_MS, bytes_max};
    *harness = (struct harness){.table = txn_table_new(&host, &limits),
                                .follower = txn_table_new(&host, &limits),
                                .time = {5, 1800000000000, 1800000000000},
                                .id = {"pay", 3}};
    harness_pass(harness, 0);
    txn_table_lead(harness->table);
}

static void depose(struct harness *harness)
{
    txn_table_follow(harness->table);
    while (harness->uncommitted_count > 0) {
        buf_release(harness->uncommitted[--harness->uncommitted_count]);
    }
    harness->next_offset = harness->high_watermark;
    harness->ending = NULL;
}

void harness_close(struct harness *harness)
{
    depose(harness);
    txn_table_free(harness->table);
    txn_table_free(harness->follower);
}

void harness_pass(struct harness *harness, int64_t time_ms)
{
    harness->time.now_ms += time_ms;
    harness->time.wall_ms += time_ms;
    harness->time.deletion_ms += time_ms;
    txn_table_set_time(harness->table, harness->time);
    if (txn_table_due_ms(harness->table) <= harness->time.now_ms) {
        txn_table_tick(harness->table);
    }
    assert_true(txn_table_due_ms(harness->table) > harness->time.now_ms);
}

void harness_commit_one(struct harness *harness)
{
    if (harness->uncommitted_count == 0) {
        return;
    }
    struct buf *buf = harness->uncommitted[0];
    struct wire_batch batch;
    memmove(harness->uncommitted, harness->uncommitted + 1,
            --harness->uncommitted_count * sizeof(struct buf *));
    assert_true(wire_batch_read(&batch, buf->data, buf->length_bytes));
    txn_table_apply(harness->follower, buf->data, buf->length_bytes);
    txn_table_apply(harness->table, buf->data, buf->length_bytes);
    buf_release(buf);
    harness->high_watermark += (uint64_t)batch.record_count;
    txn_table_committed(harness->table, harness->high_watermark);
}

void harness_flush(struct harness *harness)
{
    harness_pass(harness, 0);
    while (harness->uncommitted_count > 0) {
        harness_commit_one(harness);
    }
}

void harness_deliver_markers(struct harness *harness)
{
    harness->ending = NULL;
    txn_table_markers_written(harness->table, harness->id);
}

void harness_settle(struct harness *harness)
{
    for (harness_flush(harness); harness->ending != NULL; harness_flush(harness)) {
        harness_deliver_markers(harness);
    }
}

void harness_fail_over(struct harness *harness)
{
    struct txn_table *old = harness->table;
    struct buf *ours = txn_table_snapshot_write(old);
    struct buf *theirs = txn_table_snapshot_write(harness->follower);
    depose(harness);
    assert_int_equal(ours == NULL, theirs == NULL);
    if (ours != NULL && theirs != NULL) {
        assert_int_equal(ours->length_bytes, theirs->length_bytes);
        assert_memory_equal(ours->data, theirs->data, ours->length_bytes);
        assert_true(txn_table_snapshot_restore(old, theirs->data, theirs->length_bytes));
    }
    buf_release(ours);
    buf_release(theirs);
    harness->table = harness->follower;
    harness->follower = old;
    harness_pass(harness, 0);
    txn_table_lead(harness->table);
}

static void answered(struct txn_request *request)
{
    struct harness_request *asked = container_of(request, struct harness_request, request);
    assert_false(asked->is_answered);
    if (request->needs_fresh_id) {
        assert_false(request->has_fresh_id);
        request->has_fresh_id = true;
        request->fresh_id = asked->harness->next_producer_id++;
        txn_table_submit(asked->harness->table, request);
    } else {
        asked->is_answered = true;
    }
}

void harness_prepare(struct harness *harness, struct harness_request *asked,
                     enum txn_request_kind kind, struct txn_producer producer)
{
    *asked = (struct harness_request){
        .harness = harness,
        .partition = {.topic = {"orders", 6}, .raft_group_id = 1001},
        .request = {.kind = kind,
                    .transactional_id = harness->id,
                    .producer = producer,
                    .is_transactions_v2 = true,
                    .timeout_ms = HARNESS_TIMEOUT_MS,
                    .partitions = &asked->partition,
                    .partition_count = 1,
                    .done = answered},
    };
}
