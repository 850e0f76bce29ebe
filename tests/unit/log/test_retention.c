/* SPDX-License-Identifier: Apache-2.0
 *
 * test_retention.c -- the age of a segment, which decides when its records are deleted: that of its
 * timestamps, or of the last append when it has none.
 */
#include "fake_io.h"
#include "log_fixture.h"

#include "log/compaction/compaction.h"
#include "log/state.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define KEPT_MS 60000
#define NO_TIMESTAMP (-1)

static const struct log_options options = {
    .segment_bytes = 1000, .segment_ms = 1u << 30, .index_interval_bytes = 300};

static void submit(void)
{
    assert_int_equal(fixture_submit(1), 0);
    log_set_commit(fixture.log, log_last_index(fixture.log));
    log_set_snapshot(fixture.log, log_last_index(fixture.log));
}

/* Appends half a segment. */
static void append(int64_t timestamp_ms)
{
    for (int i = 0; i < 3; i++) {
        fixture_append_batch(fixture.log, 1, FIXTURE_RECORDS, 100, timestamp_ms, 1);
    }
    submit();
}

static void begin(void)
{
    fake_reset();
    assert_int_equal(fixture_open(&options), 0);
    fixture_append_term(fixture.log, 1);
    submit();
}

static bool deletes(void)
{
    const struct log_retention retention = {.retention_ms = KEPT_MS, .retention_bytes = -1};
    return log_apply_retention(fixture.log, &retention, io_wall_ms(fake_loop()));
}

static void test_without_timestamp_since_last_append(void **state)
{
    (void)state;
    begin();
    append(NO_TIMESTAMP);
    fake_advance_ms(KEPT_MS / 2);
    append(NO_TIMESTAMP);
    fake_advance_ms(KEPT_MS);
    assert_false(deletes());
    assert_int_equal(log_start_offset(fixture.log), 0);
    fake_advance_ms(1);
    assert_true(deletes());
    assert_int_equal(log_first_index(fixture.log), log_last_index(fixture.log) + 1);
    fixture_close();
}

static void test_an_older_snapshot_holds_the_entries_after_it(void **state)
{
    (void)state;
    begin();
    append(NO_TIMESTAMP);
    log_set_snapshot(fixture.log, 1);
    fake_advance_ms(KEPT_MS + 1);
    assert_false(deletes());
    log_set_snapshot(fixture.log, log_last_index(fixture.log));
    assert_true(deletes());
    fixture_close();
}

static void test_capped_timestamp_in_the_future(void **state)
{
    (void)state;
    const struct log_retention capped = {
        .retention_ms = KEPT_MS, .retention_bytes = -1, .caps_timestamps = true};
    begin();
    append(io_wall_ms(fake_loop()) + INT64_C(10) * KEPT_MS);
    fake_advance_ms(KEPT_MS);
    assert_int_equal(log_retention_end(fixture.log, &capped, io_wall_ms(fake_loop())), 0);
    fake_advance_ms(1);
    assert_false(deletes());
    assert_int_equal(log_retention_end(fixture.log, &capped, io_wall_ms(fake_loop())),
                     log_next_offset(fixture.log));
    fixture_close();
}

/* The age also holds for closed segments, whose files are not opened again. */
static void test_without_timestamp_over_restarts(void **state)
{
    (void)state;
    void (*const ends[])(void) = {fixture_close, fixture_kill};
    for (size_t i = 0; i < 2; i++) {
        begin();
        for (int half = 0; half < 5; half++) {
            append(NO_TIMESTAMP);
        }
        for (int restart = 0; restart < 3; restart++) {
            fake_advance_ms(KEPT_MS / 3);
            assert_false(deletes());
            ends[i]();
            assert_int_equal(fixture_open(&options), 0);
            log_set_commit(fixture.log, log_last_index(fixture.log));
            log_set_snapshot(fixture.log, log_last_index(fixture.log));
        }
        assert_false(deletes());
        fake_advance_ms(1);
        assert_true(deletes());
        assert_int_equal(log_size_bytes(fixture.log), 0);
        fixture_close();
    }
}

/* A batch without a timestamp, or from before 1970, is as old as its append, also beside an old
 * record. */
static void test_timestamps(void **state)
{
    (void)state;
    int64_t now_ms;
    begin();
    now_ms = io_wall_ms(fake_loop());
    append(NO_TIMESTAMP);
    append(now_ms - KEPT_MS);
    fake_advance_ms(KEPT_MS);
    assert_false(deletes());
    fake_advance_ms(1);
    assert_true(deletes());
    now_ms = io_wall_ms(fake_loop());
    append(now_ms - KEPT_MS);
    assert_false(deletes());
    fake_advance_ms(1);
    assert_true(deletes());
    append(now_ms + 1000);
    fake_advance_ms(1000 + KEPT_MS - 1);
    assert_false(deletes());
    fake_advance_ms(1);
    assert_true(deletes());
    append(-86400000);
    fake_advance_ms(KEPT_MS);
    assert_false(deletes());
    fake_advance_ms(1);
    assert_true(deletes());
    fixture_close();
}

/* Compaction may not touch the records either before they are as old as the topic demands. */
static void test_compaction_lag_without_timestamp(void **state)
{
    (void)state;
    const struct log_compaction_rules rules = {
        .min_lag_ms = KEPT_MS, .max_lag_ms = 2 * KEPT_MS, .dirty_ratio_min = 1};
    struct log_compaction_extent extent;
    begin();
    for (int half = 0; half < 5; half++) {
        append(NO_TIMESTAMP);
    }
    submit();
    fake_advance_ms(KEPT_MS - 1);
    log_compaction_measure(fixture.log, &rules, log_last_index(fixture.log),
                           io_wall_ms(fake_loop()), &extent);
    assert_int_equal(extent.end_offset, 0);
    fake_advance_ms(1);
    log_compaction_measure(fixture.log, &rules, log_last_index(fixture.log),
                           io_wall_ms(fake_loop()), &extent);
    assert_true(extent.end_offset > 0);
    assert_false(extent.is_due);
    fake_advance_ms(KEPT_MS + 1);
    log_compaction_measure(fixture.log, &rules, log_last_index(fixture.log),
                           io_wall_ms(fake_loop()), &extent);
    assert_true(extent.is_due);
    fixture_close();
}

/* ---- The age of the active segment ---- */

#define STEP_MS (KEPT_MS / 4)
#define STEPS 16

enum stamp { STAMP_NOW, STAMP_HISTORIC, STAMP_NONE, STAMP_FIRST_ONLY, STAMP_FAR_AHEAD, STAMPS };

static const struct log_options by_age = {
    .segment_bytes = 1 << 20, .segment_ms = KEPT_MS, .index_interval_bytes = 300};

static int64_t stamp_of(enum stamp stamp, int step)
{
    int64_t now_ms = io_wall_ms(fake_loop());
    const int64_t stamps[STAMPS] = {
        [STAMP_NOW] = now_ms,
        [STAMP_HISTORIC] = (int64_t)step * STEP_MS,
        [STAMP_NONE] = NO_TIMESTAMP,
        [STAMP_FIRST_ONLY] = step % 4 == 0 ? now_ms : NO_TIMESTAMP,
        [STAMP_FAR_AHEAD] = step == 0 ? INT64_MAX : now_ms,
    };
    return stamps[stamp];
}

static void restart(void (*end)(void))
{
    end();
    assert_int_equal(fixture_open(&by_age), 0);
    submit();
}

/* Appends a batch in each step, and restarts after every period of steps. */
static void trickle(enum stamp stamp, int period, void (*end)(void))
{
    begin();
    log_set_options(fixture.log, &by_age);
    for (int step = 0; step < STEPS; step++) {
        fixture_append_batch(fixture.log, 1, 1, 100, stamp_of(stamp, step), 1);
        submit();
        if ((step + 1) % period == 0) {
            restart(end);
        }
        fake_advance_ms(STEP_MS);
    }
}

static void test_no_rhythm_of_restarts_keeps_a_segment_open(void **state)
{
    (void)state;
    for (enum stamp stamp = 0; stamp < STAMPS; stamp++) {
        for (int period = 1; period <= STEPS; period++) {
            trickle(stamp, period, period % 2 == 0 ? fixture_close : fixture_kill);
            for (size_t i = 0; i < fixture.log->segment_count; i++) {
                const struct log_segment *segment = fixture.log->segments[i];
                assert_in_range(segment->end_offset - segment->base_offset, 1, KEPT_MS / STEP_MS);
            }
            if (stamp != STAMP_NONE && stamp != STAMP_FAR_AHEAD) {
                assert_int_equal(fixture.log->segment_count, STEPS * STEP_MS / KEPT_MS);
            }
            fixture_close();
        }
    }
}

/* The segment's first record is over the lag when the segment is closed, but not its last one. */
static void test_compaction_lag_over_restarts(void **state)
{
    (void)state;
    const struct log_compaction_rules rules = {.max_lag_ms = KEPT_MS, .dirty_ratio_min = 1};
    for (int restart_step = 0; restart_step < 5; restart_step++) {
        begin();
        log_set_options(fixture.log, &by_age);
        struct log_compaction_extent extent;
        for (int step = 0; step < 5; step++) {
            fixture_append_batch(fixture.log, 1, 1, 100, io_wall_ms(fake_loop()), 1);
            submit();
            submit(); /* the checkpoint */
            if (step == restart_step) {
                restart(fixture_close);
            }
            fake_advance_ms(STEP_MS);
            log_compaction_measure(fixture.log, &rules, log_last_index(fixture.log),
                                   io_wall_ms(fake_loop()), &extent);
            assert_int_equal(extent.is_due, step == 4);
        }
        fixture_close();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_rhythm_of_restarts_keeps_a_segment_open),
        cmocka_unit_test(test_compaction_lag_over_restarts),
        cmocka_unit_test(test_without_timestamp_since_last_append),
        cmocka_unit_test(test_an_older_snapshot_holds_the_entries_after_it),
        cmocka_unit_test(test_capped_timestamp_in_the_future),
        cmocka_unit_test(test_without_timestamp_over_restarts),
        cmocka_unit_test(test_timestamps),
        cmocka_unit_test(test_compaction_lag_without_timestamp),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
