/* SPDX-License-Identifier: Apache-2.0
 *
 * test_recycling.c -- recycled segments: a crash at every operation, damage, and the life of
 * spares. All batches have one size, so each new one lies exactly on an old one.
 */
#include "fake_io.h"
#include "log_fixture.h"

#include "log/stream.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define BATCH_BYTES ((size_t)1021) /* a sector ends 15 bytes into the sixth head */
#define BATCHES 12u                /* of a segment */
#define THIRD (2ull * BATCHES)     /* base offset of the recycled segment */
#define RECYCLE_MS 60000
#define FIRST FIXTURE_DIRECTORY "/00000000000000000000.log"
#define SPARE FIXTURE_DIRECTORY "/00000000000000000000.spare"
#define RECYCLED FIXTURE_DIRECTORY "/00000000000000000024.log"

static const struct log_options options = {
    .segment_bytes = BATCHES * BATCH_BYTES, .segment_ms = UINT32_MAX, .index_interval_bytes = 4096};
static uint64_t acked_offset;

static size_t size_of(const char *path)
{
    size_t size = 0;
    (void)fake_file(path, &size);
    return size;
}

static void produce(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        fixture_append_batch(fixture.log, 1, 1, BATCH_BYTES - WIRE_BATCH_HEAD_BYTES, 1000,
                             log_next_offset(fixture.log));
    }
    if (fixture_submit(0) == 0) {
        acked_offset = log_next_offset(fixture.log);
    }
}

static void fill_two_segments(void)
{
    fake_reset();
    fake_advance_ms(1);
    assert_int_equal(fixture_open(&options), 0);
    fixture.stream->costs->fixed_threshold_bytes = 500;
    log_stream_recycle(fixture.stream, RECYCLE_MS);
    fixture_append_term(fixture.log, 1);
    for (uint32_t i = 0; i < BATCHES; i++) {
        produce(2);
    }
    log_set_commit(fixture.log, log_last_index(fixture.log));
    log_set_snapshot(fixture.log, log_last_index(fixture.log));
}

static void drop_first_segment(void)
{
    assert_true(log_apply_retention(fixture.log, &(struct log_retention){.retention_ms = -1}, 0));
    produce(0);
}

static void begin_recycled(uint32_t count)
{
    fill_two_segments();
    drop_first_segment();
    produce(count);
    assert_int_equal(size_of(RECYCLED), options.segment_bytes);
}

static void pass_ms(int64_t ms)
{
    fake_advance_ms(ms);
    fake_run();
}

/* Checks that the opening leaves all acknowledged batches, only written ones, and no old byte. */
static void check_reopened(void)
{
    fake_fail_at(0, 0, false);
    if (fixture_open(&options) != 0) {
        fail_msg("%s", fixture.error);
    }
    uint64_t end = fixture.found.end_offset;
    assert_true(end >= acked_offset);
    size_t count = end - THIRD < BATCHES ? end - THIRD : BATCHES;
    size_t size = 0;
    const uint8_t *bytes = fake_file(RECYCLED, &size);
    assert_int_equal(size, count * BATCH_BYTES);
    for (size_t i = 0; i < count; i++) {
        struct buf *batch =
            fixture_batch(THIRD + i, 1, 1, BATCH_BYTES - WIRE_BATCH_HEAD_BYTES, 1000, THIRD + i);
        assert_memory_equal(bytes + i * BATCH_BYTES, batch->data, BATCH_BYTES);
        buf_release(batch);
    }
    assert_false(io_path_exists(SPARE));
    fixture_close();
    fake_reset();
}

static void cut_power(uint64_t seed)
{
    struct prng prng;
    prng_init(&prng, seed);
    fake_cut_power(&prng);
}

/* Returns false when the operation lies behind the life of a recycled segment. */
static bool kill_at(uint32_t operation)
{
    fill_two_segments();
    fake_fail_at(operation, -EIO, true);
    drop_first_segment();
    produce(3);
    produce(3);
    produce(3);
    produce(5);
    bool is_within = !fake_fault_is_ahead();
    assert_true(is_within || counter_read(&fixture.stream->stats.recycled_segments) == 1);
    fixture_kill();
    return is_within;
}

static void test_a_crash_at_every_operation(void **state)
{
    (void)state;
    bool is_within = true;
    for (uint32_t round = 0; is_within; round++) {
        is_within = kill_at(1 + round / 400);
        if (round % 400 > 0) {
            cut_power(round);
        }
        check_reopened();
    }
}

static void test_a_crash_at_every_operation_of_the_opening(void **state)
{
    (void)state;
    bool is_over = false;
    for (uint32_t round = 0; !is_over; round++) {
        begin_recycled(7);
        fake_fail_at(5, -EIO, true);
        produce(4);
        fixture_kill();
        fake_fail_at(1 + round / 60, -EIO, true);
        is_over = fixture_open(&options) == 0;
        if (is_over) {
            fixture_kill();
        }
        cut_power(round);
        check_reopened();
    }
}

/* A client's old records may hold batches with the offsets that come next. */
static void test_a_kill_reveals_no_batch_within_old_records(void **state)
{
    (void)state;
    for (uint32_t operation = 1; operation < 24; operation++) {
        begin_recycled(4);
        for (size_t i = 9; i < 11; i++) {
            size_t size = 0;
            struct buf *forged =
                fixture_batch(THIRD + i, 1, 1, BATCH_BYTES - WIRE_BATCH_HEAD_BYTES, 1000, 0);
            memcpy(fake_file(RECYCLED, &size) + i * BATCH_BYTES, forged->data, BATCH_BYTES);
            buf_release(forged);
        }
        fake_fail_at(operation, -EIO, true);
        produce(6);
        fixture_kill();
        check_reopened();
    }
}

static void test_damage_before_the_last_write_is_refused(void **state)
{
    (void)state;
    for (size_t position = 0; position < 5 * BATCH_BYTES; position += 7) {
        size_t size = 0;
        begin_recycled(5);
        produce(1);
        fixture_kill();
        fake_file(RECYCLED, &size)[position] ^= 0x10;
        assert_int_equal(fixture_open(&options), -EBADMSG);
        assert_non_null(strstr(fixture.error, RECYCLED));
        assert_int_equal(size_of(RECYCLED), size);
    }
    fake_reset();
}

static void test_damage_behind_the_batches_is_harmless(void **state)
{
    (void)state;
    for (size_t position = 5 * BATCH_BYTES; position < options.segment_bytes; position += 13) {
        size_t size = 0;
        begin_recycled(5);
        fixture_kill();
        fake_file(RECYCLED, &size)[position] ^= 0x10;
        check_reopened();
    }
}

static void test_an_older_copy_of_the_same_size_is_refused(void **state)
{
    (void)state;
    static uint8_t copy[BATCHES * BATCH_BYTES];
    size_t size = 0;
    begin_recycled(1);
    memcpy(copy, fake_file(RECYCLED, &size), sizeof copy);
    for (int i = 0; i < 3; i++) {
        log_submit_want_checkpoint(fixture.log);
        log_set_commit(fixture.log, log_last_index(fixture.log));
        produce(2);
    }
    fixture_kill();
    fake_file_put(RECYCLED, copy, sizeof copy);
    assert_int_equal(fixture_open(&options), -EBADMSG);
    fake_reset();
}

static void test_deleted_records_leave_in_time_for_a_full_disk_and_at_a_stop(void **state)
{
    (void)state;
    for (uint32_t round = 0; round < 6; round++) {
        uint32_t count = round % 2;
        fill_two_segments();
        drop_first_segment();
        produce(count);
        pass_ms(RECYCLE_MS - 1000);
        assert_int_equal(size_of(SPARE) + size_of(RECYCLED), options.segment_bytes);
        if (round < 2) {
            pass_ms(1000);
        } else if (round < 4) {
            log_stream_recycle(fixture.stream, 0);
            fake_run();
        } else {
            fixture_close();
        }
        assert_int_equal(size_of(SPARE) + size_of(RECYCLED), count * BATCH_BYTES);
        if (fixture.log != NULL) {
            pass_ms(1000);
            assert_null(fixture.log->spares);
            fixture_kill();
        }
        check_reopened();
    }
}

static void test_a_slow_log_small_flushes_and_deleted_records_leave_no_spare(void **state)
{
    (void)state;
    for (int round = 0; round < 3; round++) {
        fill_two_segments();
        if (round == 0) {
            pass_ms(RECYCLE_MS);
        } else if (round == 1) {
            fixture.stream->costs->fixed_threshold_bytes = LOG_WAL_THRESHOLD_DEFAULT;
        } else {
            log_set_start_offset(fixture.log, 1);
        }
        drop_first_segment();
        assert_false(io_path_exists(SPARE) || io_path_exists(FIRST));
        fixture_close();
    }
    fake_reset();
}

static void test_a_file_is_overwritten_only_after_its_last_reader(void **state)
{
    (void)state;
    struct io_file *reader = NULL;
    fill_two_segments();
    assert_int_equal(io_file_open(&reader, FIRST, IO_OPEN_READ), 0);
    drop_first_segment();
    pass_ms(1000);
    produce(BATCHES);
    assert_true(io_path_exists(SPARE));
    io_file_release(reader);
    pass_ms(1000);
    produce(1);
    assert_int_equal(counter_read(&fixture.stream->stats.recycled_segments), 1);
    fixture_kill();
    check_reopened();
}

static void test_a_removed_spare_does_no_harm(void **state)
{
    (void)state;
    fill_two_segments();
    drop_first_segment();
    assert_int_equal(io_path_remove(SPARE), 0);
    produce(3);
    assert_int_equal(acked_offset, THIRD + 3);
    fixture_kill();
    check_reopened();
}

static void test_small_flushes_seal_the_segment(void **state)
{
    (void)state;
    begin_recycled(1);
    fixture.stream->costs->fixed_threshold_bytes = LOG_WAL_THRESHOLD_DEFAULT;
    produce(1);
    assert_int_equal(size_of(RECYCLED), 2 * BATCH_BYTES);
    fixture_kill();
    check_reopened();
}

static void test_a_segment_keeps_its_name_for_the_reads_that_wait(void **state)
{
    (void)state;
    fill_two_segments();
    assert_true(log_apply_retention(fixture.log, &(struct log_retention){.retention_ms = -1}, 0));
    fixture_begin_submit(0);
    while (fixture.result != 0) {
        assert_true(fake_step_short());
    }
    (void)fake_step_long();
    assert_true(io_path_exists(FIRST));
    fixture_close();
    check_reopened();
}

static void test_a_damaged_log_keeps_no_spare(void **state)
{
    (void)state;
    fill_two_segments();
    drop_first_segment();
    fixture_kill();
    assert_true(io_path_exists(SPARE));
    fake_file_put(FIXTURE_DIRECTORY "/epochs", "", 0);
    assert_int_equal(fixture_open(&options), -EBADMSG);
    assert_false(io_path_exists(SPARE));
    fake_reset();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_crash_at_every_operation),
        cmocka_unit_test(test_a_crash_at_every_operation_of_the_opening),
        cmocka_unit_test(test_a_kill_reveals_no_batch_within_old_records),
        cmocka_unit_test(test_damage_before_the_last_write_is_refused),
        cmocka_unit_test(test_damage_behind_the_batches_is_harmless),
        cmocka_unit_test(test_an_older_copy_of_the_same_size_is_refused),
        cmocka_unit_test(test_deleted_records_leave_in_time_for_a_full_disk_and_at_a_stop),
        cmocka_unit_test(test_a_slow_log_small_flushes_and_deleted_records_leave_no_spare),
        cmocka_unit_test(test_a_file_is_overwritten_only_after_its_last_reader),
        cmocka_unit_test(test_a_removed_spare_does_no_harm),
        cmocka_unit_test(test_small_flushes_seal_the_segment),
        cmocka_unit_test(test_a_segment_keeps_its_name_for_the_reads_that_wait),
        cmocka_unit_test(test_a_damaged_log_keeps_no_spare),
    };
    fixture_silence_errors();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
