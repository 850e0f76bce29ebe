/* SPDX-License-Identifier: Apache-2.0
 *
 * test_transactions.c -- compacts seeded logs with transactions, and reads them as a consumer with
 * read_committed does.
 *
 * The list of aborted transactions is never trimmed here, as in a replica with an old snapshot.
 */
#include "fake_io.h"
#include "log_fixture.h"

#include "base/memory.h"
#include "base/prng.h"
#include "log/compaction/compact_prefix.h"
#include "log/compaction/compaction.h"
#include "wire/marker.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define OFFSETS 600
#define PRODUCERS 3
#define KEYS 40
#define FETCH_BYTES_MAX 8000

enum fate { OPEN, COMMITTED, ABORTED, MARKER };

static struct {
    struct prng prng;
    struct {
        enum fate fate;
        int64_t producer_id;
        uint8_t key;
        bool is_seen;
    } at[OFFSETS]; /* every batch has one record */
    struct log_aborted aborted[OFFSETS];
    size_t aborted_count;
    uint64_t marker_offset; /* of the last compaction */
    int result;
} model;

static void open_log(uint64_t seed)
{
    static const struct log_options options = {
        .segment_bytes = 6000, .segment_ms = 1000000000, .index_interval_bytes = 300};
    memset(&model, 0, sizeof model);
    prng_init(&model.prng, seed);
    fake_reset();
    assert_int_equal(fixture_open(&options), 0);
    fixture_append_term(fixture.log, 1);
}

static void commit(void)
{
    do {
        assert_int_equal(fixture_submit(1), 0);
        log_set_commit(fixture.log, log_last_index(fixture.log));
    } while (log_is_dirty(fixture.log));
}

/* ---- Producers ---- */

static struct buf *end_transaction(int64_t id, bool is_commit, int64_t offset)
{
    int64_t first_offset = offset;
    for (int64_t i = offset - 1; i >= 0; i--) {
        if (model.at[i].fate == OPEN && model.at[i].producer_id == id) {
            model.at[i].fate = is_commit ? COMMITTED : ABORTED;
            first_offset = i;
        }
    }
    if (!is_commit && first_offset < offset) {
        model.aborted[model.aborted_count++] = (struct log_aborted){id, first_offset, offset};
    }
    model.at[offset].fate = MARKER;
    return wire_marker_build(&(struct wire_marker){.producer_id = id, .is_commit = is_commit}, 1);
}

static void append_any(void)
{
    int64_t offset = (int64_t)log_next_offset(fixture.log);
    int64_t id = (int64_t)prng_below(&model.prng, PRODUCERS);
    struct buf *batch = NULL;
    if (prng_below(&model.prng, 3) == 0) {
        batch = end_transaction(id, prng_below(&model.prng, 2) == 0, offset);
    } else {
        model.at[offset].producer_id = id;
        model.at[offset].key = (uint8_t)prng_below(&model.prng, KEYS);
        batch = wire_batch_build(&model.at[offset].key, 1, "v", 1, 1);
        wire_batch_set_transactional(batch, id, 0);
    }
    wire_batch_stamp(batch->data, offset, 1);
    uint64_t index = log_last_index(fixture.log) + 1;
    const struct log_entry entry = {.first_index = index,
                                    .last_index = index,
                                    .term = 1,
                                    .kind = LOG_ENTRY_BATCH,
                                    .payload = {batch, batch->data, batch->length_bytes}};
    log_append_batch(fixture.log, &entry);
    buf_release(batch);
}

static uint64_t stable_offset(void)
{
    uint64_t offset = 0;
    while (offset < OFFSETS && model.at[offset].fate != OPEN) {
        offset++;
    }
    return offset;
}

/* ---- The consumer ---- */

static void resumed(struct log_wait *wait)
{
    (void)wait;
}

static void copy_out(const struct log_fetched *fetched, uint8_t *bytes)
{
    size_t length = 0;
    if (fetched->file != NULL) {
        assert_int_equal(
            io_file_read(fetched->file, fetched->position, bytes, fetched->length_bytes, &length),
            0);
    }
    for (uint32_t i = 0; i < fetched->slice_count; i++) {
        memcpy(bytes + length, fetched->slices[i].data, fetched->slices[i].length_bytes);
        length += fetched->slices[i].length_bytes;
    }
}

/* Fetches once, notes the records and markers that a consumer sees, and returns the next offset. */
static uint64_t consume(uint64_t offset)
{
    struct log_fetched fetched;
    struct log_wait wait = {.resume = resumed};
    uint64_t bytes_max = 1 + prng_below(&model.prng, FETCH_BYTES_MAX);
    while (log_fetch_records(fixture.log, offset, stable_offset(), bytes_max, &fetched, &wait) ==
           -EAGAIN) {
        fake_run();
    }
    uint8_t bytes[FETCH_BYTES_MAX];
    int64_t listed_from = (int64_t)offset;
    assert_true(fetched.length_bytes > 0);
    assert_int_equal(compact_prefix_skip(&fetched, &listed_from), 0);
    copy_out(&fetched, bytes);
    struct wire_batch batch;
    for (size_t at = 0; wire_batch_read(&batch, bytes + at, fetched.length_bytes - at);
         at += batch.total_bytes) {
        bool is_skipped = batch.record_count == 0;
        bool is_pending = wire_batch_is_transactional(&batch) && !wire_batch_is_control(&batch);
        assert_true(wire_batch_crc_matches(&batch));
        assert_false(is_pending && (uint64_t)batch.base_offset < log_compacted_offset(fixture.log));
        for (size_t i = 0; i < model.aborted_count; i++) {
            const struct log_aborted *entry = &model.aborted[i];
            assert_false(entry->marker_offset >= listed_from &&
                         entry->marker_offset < batch.base_offset &&
                         !model.at[entry->marker_offset].is_seen);
            is_skipped |= is_pending && entry->producer_id == batch.producer_id &&
                          entry->marker_offset >= listed_from &&
                          entry->first_offset <= batch.base_offset &&
                          !model.at[entry->marker_offset].is_seen;
        }
        model.at[batch.base_offset].is_seen = !is_skipped;
        offset = (uint64_t)(batch.base_offset + batch.last_offset_delta + 1);
    }
    assert_int_equal(fetched.end_offset, offset);
    log_fetched_release(&fetched);
    return offset;
}

static void check(void)
{
    for (uint64_t offset = 0; offset < stable_offset();) {
        offset = consume(offset);
    }
    bool has_newer[KEYS] = {false};
    for (uint64_t i = stable_offset(); i-- > 0;) {
        if (model.at[i].fate == COMMITTED) {
            assert_true(model.at[i].is_seen || has_newer[model.at[i].key]);
            has_newer[model.at[i].key] = true;
        } else {
            assert_int_equal(model.at[i].is_seen,
                             model.at[i].fate == MARKER && i >= model.marker_offset);
        }
        model.at[i].is_seen = false;
    }
}

/* ---- Compaction and retention ---- */

static void compacted(struct log_compaction *compaction, int result)
{
    (void)compaction;
    model.result = result;
}

static void compact(int64_t now_ms)
{
    struct log_compaction_extent extent;
    struct log_compaction compaction = {
        .rules = {.max_lag_ms = INT64_MAX},
        .applied_index = log_index_before(fixture.log, stable_offset()),
        .now_ms = now_ms,
        .memory_bytes = 1 << 20,
        .done = compacted,
    };
    log_compaction_measure(fixture.log, &compaction.rules, compaction.applied_index, now_ms,
                           &extent);
    if (!extent.is_due) {
        return;
    }
    model.marker_offset += prng_below(&model.prng, 1 + extent.dirty_offset - model.marker_offset);
    compaction.marker_offset = model.marker_offset;
    compaction.aborted = memory_allocate(sizeof model.aborted);
    compaction.aborted_count = model.aborted_count;
    memcpy(compaction.aborted, model.aborted, sizeof model.aborted);
    log_compact(fixture.log, &compaction);
    for (model.result = 1; model.result == 1; fake_advance_ms(1)) {
        fake_run();
    }
    assert_int_equal(model.result, 0);
}

static void compaction_keeps_what_consumers_need(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        open_log(seed);
        for (int64_t count = 1; count <= OFFSETS; count++) {
            append_any();
            if (count % 100 == 0) {
                commit();
                check();
                compact(count);
                check();
            }
        }
        assert_true(model.marker_offset > 0);
        fixture_close();
    }
    fake_reset();
}

static void retention_spares_the_kept_offsets(void **state)
{
    (void)state;
    open_log(0);
    fixture_append_batches(1, 100);
    commit();
    log_set_snapshot(fixture.log, log_last_index(fixture.log));
    for (uint64_t offset = 0; offset <= log_next_offset(fixture.log); offset++) {
        const struct log_retention retention = {.kept_offsets =
                                                    log_next_offset(fixture.log) - offset};
        if (log_apply_retention(fixture.log, &retention, 99999)) {
            assert_int_equal(log_start_offset(fixture.log), offset);
        }
    }
    assert_int_equal(log_start_offset(fixture.log), log_next_offset(fixture.log));
    fixture_close();
    fake_reset();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(compaction_keeps_what_consumers_need),
        cmocka_unit_test(retention_spares_the_kept_offsets),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
