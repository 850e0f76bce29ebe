/* SPDX-License-Identifier: Apache-2.0
 *
 * test_age_clock.c -- tests the clock for retention with a wall clock that jumps, starts wrong, or
 * is corrected: no record is deleted too early.
 */
#include "broker/clock/age_clock.h"
#include "broker/clock/steady_clock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define SECOND_MS 1000
#define DAY_MS (86400 * SECOND_MS)
#define PATIENCE_MS ((int64_t)(AGE_CLOCK_PATIENCE_NS / NS_PER_MS))
#define TODAY_MS 1700000000000

static struct age_clock ages;
static int64_t true_ms; /* since the machine started */

static int64_t look(int64_t wall_off_ms)
{
    return age_clock_ms(&ages, TODAY_MS + true_ms + wall_off_ms, (uint64_t)true_ms * NS_PER_MS) -
           TODAY_MS - true_ms;
}

/* Returns how far the clock is ahead of the truth after this time, with one reading a second. */
static int64_t pass(int64_t duration_ms, int64_t wall_off_ms)
{
    int64_t off_ms = 0;
    for (int64_t passed_ms = 0; passed_ms < duration_ms; passed_ms += SECOND_MS) {
        true_ms += SECOND_MS;
        off_ms = look(wall_off_ms);
    }
    return off_ms;
}

static void start(int64_t wall_off_ms, int64_t alive_ms)
{
    true_ms = 5 * SECOND_MS;
    age_clock_begin(&ages, TODAY_MS + true_ms + wall_off_ms, (uint64_t)true_ms * NS_PER_MS,
                    alive_ms);
}

static void test_a_jump_of_minutes_is_not_followed(void **state)
{
    (void)state;
    start(0, AGE_CLOCK_NOTHING_KNOWN);
    for (int jump = 0; jump < 5; jump++) {
        assert_int_equal(pass(60 * SECOND_MS, 0), 0);
        assert_int_equal(pass(PATIENCE_MS, 30ll * DAY_MS), 0);
    }
    assert_int_equal(pass(60 * SECOND_MS, 0), 0);
}

static void test_a_clock_that_was_set_is_followed(void **state)
{
    (void)state;
    start(0, AGE_CLOCK_NOTHING_KNOWN);
    assert_int_equal(pass(PATIENCE_MS + SECOND_MS, DAY_MS), DAY_MS);
    assert_int_equal(pass(SECOND_MS, -DAY_MS), -DAY_MS); /* back at once: nothing is lost */
    assert_int_equal(pass(PATIENCE_MS, 0), -DAY_MS);
    assert_int_equal(pass(SECOND_MS, 0), 0);
}

/* The age clock trusts only a time that the wall clock never fell behind. */
static void test_a_clock_that_wanders(void **state)
{
    (void)state;
    start(0, AGE_CLOCK_NOTHING_KNOWN);
    assert_int_equal(pass(PATIENCE_MS / 2, 3ll * DAY_MS), 0);
    assert_int_equal(pass(SECOND_MS, DAY_MS), 0);
    assert_int_equal(pass(PATIENCE_MS / 2, 3ll * DAY_MS), DAY_MS);
}

/* A time server sets the clock a minute after the broker has started on data of yesterday. */
static void test_a_clock_that_is_wrong_at_the_start(void **state)
{
    (void)state;
    int64_t yesterday_ms = TODAY_MS - DAY_MS;
    start(365ll * DAY_MS, yesterday_ms);
    assert_true(pass(60 * SECOND_MS, 365ll * DAY_MS) < 0);
    assert_true(pass(PATIENCE_MS - 61 * SECOND_MS, 0) < 0);
    assert_int_equal(pass(2 * SECOND_MS, 0), 0);

    start(-365ll * DAY_MS, yesterday_ms);
    assert_int_equal(pass(60 * SECOND_MS, -365ll * DAY_MS), -365ll * DAY_MS);
    assert_int_equal(pass(PATIENCE_MS + SECOND_MS, 0), 0);
}

/* A broker with an empty disk has no timestamp to compare its wall clock with.  It trusts the clock
 * after watching it. */
static void test_a_clock_is_proven_by_data_or_patience(void **state)
{
    (void)state;
    start(0, TODAY_MS - DAY_MS);
    assert_true(age_clock_is_proven(&ages, (uint64_t)true_ms * NS_PER_MS));
    start(20ll * DAY_MS, AGE_CLOCK_NOTHING_KNOWN);
    pass(PATIENCE_MS - SECOND_MS, 20ll * DAY_MS);
    assert_false(age_clock_is_proven(&ages, (uint64_t)true_ms * NS_PER_MS));
    pass(SECOND_MS, 20ll * DAY_MS);
    assert_true(age_clock_is_proven(&ages, (uint64_t)true_ms * NS_PER_MS));
}

static void the_steady_clock_follows_only_jumps_that_last(void **state)
{
    (void)state;
    const int64_t begin_ms = 1800000000000;
    const int64_t patience_ms = AGE_CLOCK_PATIENCE_NS / NS_PER_MS;
    static const int64_t jumps_ms[] = {3600000, -3600000};
    for (size_t i = 0; i < 2; i++) {
        struct steady_clock clock = {0};
        for (int64_t ms = 0; ms < 4 * patience_ms; ms += 1000) {
            bool has_jumped = (ms > 5000 && ms < patience_ms) || ms > 2 * patience_ms;
            int64_t wall_ms = begin_ms + ms + (has_jumped ? jumps_ms[i] : 0);
            int64_t steady_ms = ms >= 3 * patience_ms ? wall_ms : begin_ms + ms;
            struct time_range time = steady_clock_read(&clock, wall_ms, (uint64_t)ms * NS_PER_MS);
            assert_int_equal(time.earliest_ms, wall_ms < steady_ms ? wall_ms : steady_ms);
            assert_int_equal(time.latest_ms, (wall_ms > steady_ms ? wall_ms : steady_ms) + 1);
        }
    }
}

static void a_second_jump_does_not_inherit_the_age_of_the_first(void **state)
{
    (void)state;
    const int64_t begin_ms = 1800000000000;
    for (int i = 0; i < 4; i++) {
        int64_t first_ms = i % 2 == 0 ? 50 : -50;
        int64_t second_ms = i < 2 ? 3600000 : -3600000;
        struct steady_clock clock = {0};
        for (int64_t ms = 0; ms < PATIENCE_MS + 60000; ms += 1000) {
            int64_t off_ms = ms == 0 ? 0 : ms < PATIENCE_MS - 5000 ? first_ms : second_ms;
            struct time_range time =
                steady_clock_read(&clock, begin_ms + ms + off_ms, (uint64_t)ms * NS_PER_MS);
            assert_in_range(begin_ms + ms, time.earliest_ms - 50, time.latest_ms + 50);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_steady_clock_follows_only_jumps_that_last),
        cmocka_unit_test(a_second_jump_does_not_inherit_the_age_of_the_first),
        cmocka_unit_test(test_a_jump_of_minutes_is_not_followed),
        cmocka_unit_test(test_a_clock_that_was_set_is_followed),
        cmocka_unit_test(test_a_clock_that_wanders),
        cmocka_unit_test(test_a_clock_that_is_wrong_at_the_start),
        cmocka_unit_test(test_a_clock_is_proven_by_data_or_patience),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
