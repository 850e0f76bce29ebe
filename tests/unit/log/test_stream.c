/* SPDX-License-Identifier: Apache-2.0
 *
 * test_stream.c -- which logs of a shard flush together, and which do not wait for each other.
 */
#include "fake_io.h"
#include "log_fixture.h"
#include "wal_shard.h"

#include "log/stream.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MEDIUM 10000
#define MS 1000000ull

static bool is_acked(size_t place)
{
    return shard.members[place].acked_index == log_last_index(shard.members[place].log);
}

/* Returns whether the write is done without a timer or a write-back. */
static bool write_to(size_t place, size_t bytes)
{
    struct member *member = &shard.members[place];
    fixture_append_batch(member->log, member->term, 1, bytes, 1000, 1);
    log_stream_submit(shard.stream,
                      &(struct log_write){.log = member->log,
                                          .write_id = log_last_index(member->log),
                                          .owner = member},
                      1, written);
    while (fake_step_short()) {
    }
    return is_acked(place);
}

static void pass_ms(int64_t ms)
{
    fake_advance_ms(ms);
    fake_run();
}

static void test_a_slow_file_holds_up_only_its_own_log(void **state)
{
    (void)state;
    begin(3);
    fake_hang(SEGMENT);
    assert_false(write_to(0, LARGE));
    assert_false(write_to(0, SMALL));
    assert_true(write_to(1, SMALL));
    assert_true(write_to(2, LARGE));
    assert_int_equal(log_stream_memory(shard.stream).unflushed_bytes,
                     log_size_bytes(shard.members[0].log));
    fake_hang(NULL);
    fake_run();
    assert_true(is_acked(0));
    survive_and_end();
}

static void test_busy_logs_do_not_hide_a_file_that_hangs(void **state)
{
    (void)state;
    begin(2);
    fake_hang(SEGMENT);
    assert_false(write_to(0, LARGE));
    for (uint64_t i = 0; i < 100; i++) {
        fake_advance_ms(1);
        assert_true(write_to(1, SMALL));
        assert_int_equal(log_stream_waits_ns(shard.stream), i < 64 ? 0 : (i - 63) * MS);
    }
    fake_hang(NULL);
    survive_and_end();
}

static void test_a_cut_that_waits_for_the_write_back_holds_up_no_other_log(void **state)
{
    (void)state;
    begin(2);
    produce(SMALL);
    struct member *member = &shard.members[0];
    log_truncate(member->log, member->acked_index--);
    fixture_append_term(member->log, ++member->term);
    assert_false(write_to(0, SMALL));
    assert_true(write_to(1, SMALL));
    survive_and_end();
}

static void test_a_busy_log_writes_also_its_small_flushes_once(void **state)
{
    (void)state;
    begin(1);
    for (int i = 0; i < 12; i++) {
        assert_true(write_to(0, i % 3 == 2 ? SMALL : LARGE));
    }
    assert_int_equal(COUNTED(wal_bytes), 0);
    for (int i = 0; i < 8; i++) {
        assert_true(write_to(0, SMALL));
    }
    assert_true(COUNTED(wal_bytes) > 0);
    survive_and_end();
}

static void test_only_large_writes_wait_for_their_period(void **state)
{
    (void)state;
    begin(2);
    shard.stream->costs->period_ns = 10 * MS;
    uint64_t flushes = COUNTED(flushes);
    assert_false(write_to(0, LARGE / 2));
    assert_false(write_to(0, LARGE / 2));
    assert_true(write_to(1, SMALL));
    pass_ms(10);
    assert_true(is_acked(0));
    assert_int_equal(COUNTED(flushes), flushes + 2);
    survive_and_end();
}

/* Writes once a millisecond, and returns how many writes had to wait. */
static int count_waiting(int count, size_t bytes)
{
    int waiting = 0;
    for (int i = 0; i < count; i++) {
        pass_ms(1);
        waiting += !write_to((size_t)i % LOGS, bytes);
    }
    return waiting;
}

static void test_only_many_appends_to_a_congested_disk_linger(void **state)
{
    (void)state;
    begin(LOGS);
    assert_int_equal(count_waiting(500, MEDIUM), 0);
    (void)count_waiting(1000, SMALL);
    shard.stream->costs->congestion = 2 * LOG_CONGESTION_LASTING;
    assert_int_equal(count_waiting(500, SMALL), 0);
    (void)count_waiting(600, MEDIUM);
    assert_int_equal(count_waiting(54, MEDIUM), 45); /* the others fill a record */
    elect();
    elect();
    assert_true(is_acked(0));
    survive_and_end();
}

static void test_a_client_that_waits_for_each_response_ends_the_lingering(void **state)
{
    (void)state;
    begin(LOGS);
    shard.stream->costs->congestion = 2 * LOG_CONGESTION_LASTING;
    int waited_ms = 0;
    for (size_t i = 0; i < 2000; i++) {
        pass_ms(1);
        for ((void)write_to(i % LOGS, MEDIUM); !is_acked(i % LOGS); waited_ms++) {
            pass_ms(1);
        }
    }
    assert_in_range(waited_ms, 1, 48);
    survive_and_end();
}

static void test_busy_logs_do_not_hide_a_deferred_write_that_hangs(void **state)
{
    (void)state;
    begin(LOGS);
    produce(SMALL);
    fake_hang(SEGMENT);
    pass_ms(1000);
    assert_false(write_to(1, SMALL));
    for (uint64_t i = 0; i < 100; i++) {
        fake_advance_ms(1);
        assert_true(write_to(2, LARGE / 2));
        assert_int_equal(log_stream_waits_ns(shard.stream), i < 64 ? 0 : (i - 63) * MS);
    }
    fake_hang(NULL);
    survive_and_end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_slow_file_holds_up_only_its_own_log),
        cmocka_unit_test(test_busy_logs_do_not_hide_a_file_that_hangs),
        cmocka_unit_test(test_a_cut_that_waits_for_the_write_back_holds_up_no_other_log),
        cmocka_unit_test(test_a_busy_log_writes_also_its_small_flushes_once),
        cmocka_unit_test(test_only_large_writes_wait_for_their_period),
        cmocka_unit_test(test_only_many_appends_to_a_congested_disk_linger),
        cmocka_unit_test(test_a_client_that_waits_for_each_response_ends_the_lingering),
        cmocka_unit_test(test_busy_logs_do_not_hide_a_deferred_write_that_hangs),
    };
    fixture_silence_errors();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
