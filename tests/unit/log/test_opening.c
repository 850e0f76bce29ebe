/* SPDX-License-Identifier: Apache-2.0
 *
 * test_opening.c -- the work of a start after a crash does not grow with what a log stores.
 */
#include "fake_io.h"
#include "log_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define BATCHES 5000 /* 800 KB, less than lies between two checkpoints */
#define LITTLE_BYTES (BATCHES * FIXTURE_BATCH_BYTES / 10)
#define INDEX FIXTURE_DIRECTORY "/00000000000000000000.index"

static struct log_options options;
static uint64_t snapshot_index;
static uint64_t read_index; /* the last one that a read has delivered */

static void append(uint32_t count)
{
    fixture_append_batches(1, count);
    assert_int_equal(fixture_submit(0), 0);
    log_set_commit(fixture.log, log_last_index(fixture.log));
}

static int begin(void **state)
{
    (void)state;
    options = (struct log_options){
        .segment_bytes = 1 << 30, .segment_ms = 60000, .index_interval_bytes = 4096};
    fake_reset();
    assert_int_equal(fixture_open(&options), 0);
    fixture_append_term(fixture.log, 1);
    assert_int_equal(fixture_submit(1), 0);
    append(BATCHES);
    return 0;
}

static int end(void **state)
{
    (void)state;
    fixture_close();
    fake_reset();
    return 0;
}

/* The snapshot is some batches behind the end, as under load. */
static void take_snapshot(void)
{
    snapshot_index = log_last_index(fixture.log) - (uint64_t)10 * FIXTURE_RECORDS;
    log_set_snapshot(fixture.log, snapshot_index);
    log_shorten_opening(fixture.log);
    while (log_is_dirty(fixture.log)) {
        assert_int_equal(fixture_submit(0), 0);
        log_set_commit(fixture.log, log_last_index(fixture.log));
    }
    fake_run();
}

static void read_done(struct log_read *read, int result, const struct log_entry *entries,
                      size_t count)
{
    assert_true(result == 0 && count > 0);
    assert_int_equal(entries[0].first_index, read->after_index + 1);
    read_index = entries[count - 1].last_index;
}

static void read_after(uint64_t index)
{
    struct log_read read = {
        .after_index = index, .last_index = UINT64_MAX, .bytes_max = 1 << 20, .done = read_done};
    log_read(fixture.log, &read);
    fake_run();
}

/* Returns the bytes that the opening and the applier's first read take. */
static uint64_t restart(void)
{
    fixture_kill();
    uint64_t before = fake_read_bytes();
    assert_int_equal(fixture_open(&options), 0);
    read_after(snapshot_index);
    return fake_read_bytes() - before;
}

static void test_a_start_reads_from_the_snapshot_on(void **state)
{
    (void)state;
    take_snapshot();
    append(10);
    assert_in_range(restart(), 1, LITTLE_BYTES);
    for (uint64_t batch = 0; batch < BATCHES; batch += 97) {
        read_after(1 + batch * FIXTURE_RECORDS);
    }
}

/* The index of a large segment is coarse, and an answer holds far less than the applier allows. */
static void test_applying_reads_small_batches_once(void **state)
{
    (void)state;
    fixture_kill();
    options.index_interval_bytes = 1 << 19;
    assert_int_equal(fixture_open(&options), 0);
    uint64_t before = fake_read_bytes();
    for (read_index = 1; read_index < log_last_index(fixture.log);) {
        read_after(read_index);
    }
    assert_in_range(fake_read_bytes() - before, 1, BATCHES * FIXTURE_BATCH_BYTES * 5 / 4);
}

static void test_a_checkpoint_waits_for_unsaved_batches(void **state)
{
    (void)state;
    fixture_append_batches(1, 5);
    take_snapshot();
    assert_in_range(restart(), 1, LITTLE_BYTES);
}

static void test_an_index_that_nobody_has_loaded_is_continued(void **state)
{
    (void)state;
    fixture_close();
    assert_int_equal(fixture_open(&options), 0);
    append(BATCHES);
    take_snapshot();
    assert_in_range(restart(), 1, LITTLE_BYTES);
}

static void test_a_segment_that_ends_soon_after_a_start_gets_its_index(void **state)
{
    (void)state;
    take_snapshot();
    fixture_kill();
    options.segment_bytes = (uint64_t)(BATCHES + 3) * FIXTURE_BATCH_BYTES;
    assert_int_equal(fixture_open(&options), 0);
    append(5);
    take_snapshot();
    assert_in_range(restart(), 1, LITTLE_BYTES);
}

static void test_an_index_of_other_batches_is_not_continued(void **state)
{
    uint8_t other[16384];
    size_t size = 0;
    take_snapshot();
    const uint8_t *content = fake_file(INDEX, &size);
    assert_in_range(size, 1, sizeof other);
    memcpy(other, content, size);
    end(state);
    assert_int_equal(fixture_open(&options), 0);
    fixture_append_term(fixture.log, 1);
    fixture_append_batch(fixture.log, 1, FIXTURE_RECORDS, 7, 1000, 1);
    assert_int_equal(fixture_submit(1), 0);
    append(BATCHES);
    take_snapshot();
    fake_file_put(INDEX, other, size);
    assert_true(restart() > LITTLE_BYTES);
    read_after(1 + (uint64_t)BATCHES / 2 * FIXTURE_RECORDS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_start_reads_from_the_snapshot_on, begin, end),
        cmocka_unit_test_setup_teardown(test_applying_reads_small_batches_once, begin, end),
        cmocka_unit_test_setup_teardown(test_a_checkpoint_waits_for_unsaved_batches, begin, end),
        cmocka_unit_test_setup_teardown(test_an_index_that_nobody_has_loaded_is_continued, begin,
                                        end),
        cmocka_unit_test_setup_teardown(test_a_segment_that_ends_soon_after_a_start_gets_its_index,
                                        begin, end),
        cmocka_unit_test_setup_teardown(test_an_index_of_other_batches_is_not_continued, begin,
                                        end),
    };
    fixture_silence_errors();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
