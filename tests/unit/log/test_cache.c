/* SPDX-License-Identifier: Apache-2.0
 *
 * test_cache.c -- saved batches stay in memory while the host needs them, within the budgets.
 */
#include "fake_io.h"
#include "log_fixture.h"

#include "log/cache.h"
#include "log/stream.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define MIB (1u << 20)

static const struct log_options options = {
    .segment_bytes = MIB, .segment_ms = 60000, .index_interval_bytes = 300};

static int begin(void **state)
{
    (void)state;
    fake_reset();
    assert_int_equal(fixture_open(&options), 0);
    fixture_append_term(fixture.log, 1);
    return fixture_submit(1);
}

static int end(void **state)
{
    (void)state;
    fixture_close();
    fake_reset();
    return 0;
}

/* Appends a batch of one record that lies in the buf. */
static void append_in(struct buf *buf)
{
    struct buf *batch = fixture_batch(log_next_offset(fixture.log), 1, 1, 100, 1000, 0);
    uint8_t *place = memcpy(buf->data + buf->length_bytes, batch->data, batch->length_bytes);
    buf->length_bytes += batch->length_bytes;
    uint64_t index = log_last_index(fixture.log) + 1;
    struct log_entry entry = {index, index, 1, LOG_ENTRY_BATCH, {buf, place, batch->length_bytes}};
    log_append_batch(fixture.log, &entry);
    buf_release(batch);
}

static void append_mebibytes(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        struct buf *buf = buf_new(MIB);
        append_in(buf);
        buf_release(buf);
    }
}

static void test_needed_batches_outlast_the_budget(void **state)
{
    (void)state;
    append_mebibytes(40);
    log_keep_after(fixture.log, 5);
    assert_int_equal(fixture_submit(0), 0);
    assert_true(log_is_in_memory_after(fixture.log, 5));
    assert_false(log_is_in_memory_after(fixture.log, 4));
    log_keep_after(fixture.log, log_last_index(fixture.log));
    log_cache_trim(fixture.stream);
    assert_in_range(fixture.stream->cached_bytes, LOG_CACHE_BYTES_MAX - MIB, LOG_CACHE_BYTES_MAX);
}

static void test_needed_batches_have_a_budget_too_but_unsaved_ones_stay(void **state)
{
    (void)state;
    append_mebibytes(80);
    log_keep_after(fixture.log, 1);
    assert_true(log_is_in_memory_after(fixture.log, 1));
    assert_int_equal(fixture_submit(0), 0);
    log_keep_after(fixture.log, 1);
    assert_in_range(fixture.stream->cached_bytes, LOG_CACHE_KEPT_BYTES_MAX - MIB,
                    LOG_CACHE_KEPT_BYTES_MAX);
    fake_advance_ms(LOG_CACHE_IDLE_MS + 1);
    fake_run();
    assert_int_equal(fixture.stream->cached_bytes, 0);
}

static void test_a_buf_counts_once_until_its_last_batch_leaves(void **state)
{
    (void)state;
    struct buf *bufs[] = {buf_new(MIB), buf_new(MIB)};
    for (uint32_t i = 0; i < 100; i++) {
        append_in(bufs[i / 2 % 2]);
    }
    assert_int_equal(fixture_submit(0), 0);
    assert_true(log_is_in_memory_after(fixture.log, 1));
    log_cache_drop_below(fixture.log, 97);
    assert_int_equal(fixture.stream->cached_bytes / MIB, 2);
    log_cache_drop_below(fixture.log, 99);
    assert_int_equal(fixture.stream->cached_bytes / MIB, 1);
    buf_release(bufs[0]);
    buf_release(bufs[1]);
}

#define BURST 1000

static void submit_small_batches(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        fixture_append_batches(1, 1);
        fixture_begin_submit(0);
    }
}

static size_t spare_slices(void)
{
    size_t count = 0;
    for (size_t kind = 0; kind < LOG_QUEUE_KINDS; kind++) {
        list_for_each(&fixture.stream->queues[kind].spare_jobs, node)
        {
            count += container_of(node, struct log_flush_job, node)->flush.slice_capacity;
        }
    }
    return count;
}

static void flush_a_burst(void)
{
    submit_small_batches(BURST);
    fake_run();
    assert_int_equal(fixture.result, 0);
    assert_true(spare_slices() >= BURST - 1);
    assert_true(fixture.stream->submission_capacity >= BURST);
    assert_true(fixture.stream->cached_bufs.slot_count >= BURST);
}

static void test_an_idle_stream_frees_the_arrays_of_a_burst(void **state)
{
    (void)state;
    for (int round = 0; round < 2; round++) {
        flush_a_burst();
        fake_advance_ms(LOG_CACHE_IDLE_MS);
        assert_int_equal(spare_slices(), 0);
        assert_int_equal(fixture.stream->submission_capacity, 0);
        assert_in_range(fixture.stream->cached_bufs.slot_count, 0, 8);
    }
}

static void test_a_busy_stream_frees_spare_jobs_and_completes_its_writes(void **state)
{
    (void)state;
    flush_a_burst();
    fake_advance_ms(LOG_CACHE_IDLE_MS - 1);
    fixture_append_batches(1, 1);
    fake_advance_ms(1);
    assert_true(fixture.stream->cached_bytes > 0);
    assert_int_equal(spare_slices(), 0);
    submit_small_batches(3);
    fake_advance_ms(LOG_CACHE_IDLE_MS);
    assert_int_equal(fixture.stream->submission_count, 3);
    fake_run();
    assert_int_equal(fixture.stream->submission_count, 0);
    assert_int_equal(fixture.result, 0);
}

static void test_a_burst_of_votes_is_freed_too(void **state)
{
    (void)state;
    fake_advance_ms(LOG_CACHE_IDLE_MS);
    for (uint64_t term = 2; term < 2 + BURST; term++) {
        fixture_begin_submit(term);
    }
    fake_run();
    assert_true(fixture.stream->submission_capacity >= BURST);
    fake_advance_ms(LOG_CACHE_IDLE_MS);
    assert_int_equal(fixture.stream->submission_capacity, 0);
}

static void test_a_busy_stream_shrinks_seldom_but_an_idle_one_at_once(void **state)
{
    (void)state;
    const int64_t quarter_ms = LOG_CACHE_IDLE_MS / 4;
    fake_advance_ms(2 * quarter_ms);
    flush_a_burst();
    fake_advance_ms(2 * quarter_ms);
    assert_int_equal(spare_slices(), 0);

    flush_a_burst();
    fake_advance_ms(2 * quarter_ms); /* the timer fires for the first burst */
    assert_true(spare_slices() > 0);
    fake_advance_ms(quarter_ms);
    flush_a_burst();
    fake_advance_ms(quarter_ms);
    assert_int_equal(spare_slices(), 0);

    assert_int_equal(fixture_submit(2), 0);
    assert_true(spare_slices() > 0);
    fake_advance_ms(3 * quarter_ms); /* the log becomes idle */
    assert_int_equal(spare_slices(), 0);
}

static void resumed(struct log_wait *wait)
{
    (void)wait;
}

static void test_an_unread_log_keeps_nothing_spare_and_checks_what_is_fetched(void **state)
{
    (void)state;
    log_set_unread(fixture.log, true);
    append_mebibytes(2);
    assert_int_equal(fixture_submit(0), 0);
    log_keep_after(fixture.log, 2);
    assert_int_equal(fixture.stream->cached_bytes / MIB, 1);
    size_t size;
    fake_file(FIXTURE_DIRECTORY "/00000000000000000000.log", &size)[100] ^= 1;
    struct log_wait wait = {.resume = resumed};
    struct log_fetched fetched;
    assert_int_equal(log_fetch(fixture.log, 0, 1, MIB, &fetched, &wait), -EAGAIN);
    fake_run();
    assert_int_equal(log_fetch(fixture.log, 0, 1, MIB, &fetched, &wait), -EBADMSG);
    log_keep_after(fixture.log, 3); /* the log has a reader now */
    assert_int_equal(fixture.stream->cached_bytes / MIB, 1);
}

enum { KEEP_MS = 10000 };

static bool next_append_leaves_the_page_cache(void)
{
    append_mebibytes(1);
    assert_int_equal(fixture_submit(0), 0);
    return log_active(fixture.log)->checked.is_unread;
}

static void keep_pages_for_readers_only(void)
{
    struct log_options keeping = options;
    keeping.page_cache_keep_ms = KEEP_MS;
    log_set_options(fixture.log, &keeping);
}

static void test_pages_stay_for_a_while_after_a_fetch(void **state)
{
    (void)state;
    assert_false(next_append_leaves_the_page_cache());
    keep_pages_for_readers_only();
    assert_true(next_append_leaves_the_page_cache());
    log_keep_after(fixture.log, log_last_index(fixture.log));
    assert_true(log_is_in_memory_after(fixture.log, 1)); /* for the first consumer */
    struct log_wait wait = {.resume = resumed};
    struct log_fetched fetched;
    assert_int_equal(log_fetch(fixture.log, 0, 1, MIB, &fetched, &wait), 0);
    log_fetched_release(&fetched);
    fake_advance_ms(KEEP_MS - 1);
    assert_false(next_append_leaves_the_page_cache());
    fake_advance_ms(1);
    assert_true(next_append_leaves_the_page_cache());
}

static void was_read(struct log_read *read, int result, const struct log_entry *entries,
                     size_t count)
{
    assert_int_equal(result, 0);
    assert_int_equal(count, 1);
    assert_int_equal(entries[0].first_index, read->last_index);
}

static void test_pages_stay_for_a_follower_that_is_served_from_the_file(void **state)
{
    (void)state;
    keep_pages_for_readers_only();
    assert_true(next_append_leaves_the_page_cache());
    struct log_read read = {.after_index = 1, .last_index = 2, .bytes_max = MIB, .done = was_read};
    log_read(fixture.log, &read);
    assert_true(next_append_leaves_the_page_cache());
    log_cache_drop_below(fixture.log, 2);
    log_read(fixture.log, &read);
    fake_run();
    assert_false(next_append_leaves_the_page_cache());
}

static void look_again(struct log_wait *wait)
{
    (void)wait;
}

/* Returns true when the fetch had to wait for the disk. */
static bool fetch_waits(uint64_t offset)
{
    struct log_wait wait = {.resume = look_again};
    struct log_fetched fetched;
    bool has_waited = false;
    fake_advance_ms(1);
    while (log_fetch(fixture.log, offset, log_next_offset(fixture.log), 1, &fetched, &wait) ==
           -EAGAIN) {
        has_waited = true;
        fake_run();
    }
    assert_int_equal(fetched.length_bytes, FIXTURE_BATCH_BYTES);
    log_fetched_release(&fetched);
    return has_waited;
}

static void test_readers_of_old_segments_do_not_unload_each_other(void **state)
{
    (void)state;
    struct log_options small = options;
    small.segment_bytes = FIXTURE_BATCH_BYTES;
    log_set_options(fixture.log, &small);
    fixture_append_batches(1, 3 * LOG_OPEN_CLOSED_SEGMENTS_MAX);
    assert_int_equal(fixture_submit(0), 0);
    fixture_close();
    assert_int_equal(fixture_open(&small), 0);
    for (uint64_t i = 2 * LOG_OPEN_CLOSED_SEGMENTS_MAX; i > 0; i--) {
        assert_true(fetch_waits((i - 1) * FIXTURE_RECORDS));
    }
    for (uint64_t i = 0; i < LOG_OPEN_CLOSED_SEGMENTS_MAX; i++) {
        assert_false(fetch_waits(i * FIXTURE_RECORDS));
    }
    assert_true(fetch_waits((uint64_t)LOG_OPEN_CLOSED_SEGMENTS_MAX * FIXTURE_RECORDS));
}

int main(void)
{
    fixture_silence_errors();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            test_an_unread_log_keeps_nothing_spare_and_checks_what_is_fetched, begin, end),
        cmocka_unit_test_setup_teardown(test_pages_stay_for_a_while_after_a_fetch, begin, end),
        cmocka_unit_test_setup_teardown(test_pages_stay_for_a_follower_that_is_served_from_the_file,
                                        begin, end),
        cmocka_unit_test_setup_teardown(test_needed_batches_outlast_the_budget, begin, end),
        cmocka_unit_test_setup_teardown(test_needed_batches_have_a_budget_too_but_unsaved_ones_stay,
                                        begin, end),
        cmocka_unit_test_setup_teardown(test_a_buf_counts_once_until_its_last_batch_leaves, begin,
                                        end),
        cmocka_unit_test_setup_teardown(test_an_idle_stream_frees_the_arrays_of_a_burst, begin,
                                        end),
        cmocka_unit_test_setup_teardown(
            test_a_busy_stream_frees_spare_jobs_and_completes_its_writes, begin, end),
        cmocka_unit_test_setup_teardown(test_readers_of_old_segments_do_not_unload_each_other,
                                        begin, end),
        cmocka_unit_test_setup_teardown(test_a_burst_of_votes_is_freed_too, begin, end),
        cmocka_unit_test_setup_teardown(test_a_busy_stream_shrinks_seldom_but_an_idle_one_at_once,
                                        begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
