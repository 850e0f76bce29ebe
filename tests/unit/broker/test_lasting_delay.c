/* SPDX-License-Identifier: Apache-2.0
 *
 * test_lasting_delay.c -- which series of samples count as a delay.
 */
#include "broker/state/lasting_delay.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* '#' is a sample of 2 s, and '.' one of 1 ms. */
static uint32_t delay_after(const char *samples)
{
    struct lasting_delay delay = {0};
    uint32_t ms = 0;
    for (; *samples != 0; samples++) {
        ms = lasting_delay_add(&delay, *samples == '#' ? 2000000000 : 1000000);
    }
    return ms;
}

static void hiccups_do_not_count(void **state)
{
    (void)state;
    assert_int_equal(delay_after("#####"), 0);
    assert_int_equal(delay_after(".......#####"), 1);
    assert_int_equal(delay_after("###.......###.......###.......###.......###"), 1);
}

static void steady_and_returning_delays_count_until_they_end(void **state)
{
    (void)state;
    assert_int_equal(delay_after(".......###.###"), 2000);
    assert_int_equal(delay_after("#####......#####......#####......"), 2000);
    assert_int_equal(delay_after("####################.............."), 1);
}

static uint32_t seconds_to_recover(struct slowness *slowness)
{
    assert_true(slowness_judge(slowness, 100, 25, 0));
    assert_true(slowness_judge(slowness, 50, 25, 4));
    uint32_t looks = 1;
    while (slowness_judge(slowness, 49, 1, 4)) {
        looks++;
    }
    return looks / 2;
}

static void each_relapse_doubles_the_recovery(void **state)
{
    (void)state;
    struct slowness slowness = {0};
    for (uint32_t seconds = 20; seconds <= 1280; seconds *= 2) {
        assert_int_equal(seconds_to_recover(&slowness), seconds);
    }
    assert_int_equal(seconds_to_recover(&slowness), 1280);
    for (uint32_t look = 0; look < 1200; look++) {
        assert_false(slowness_judge(&slowness, 2000, 501, 0));
    }
    assert_int_equal(seconds_to_recover(&slowness), 20);
}

static void the_verdict_waits_for_the_reports_of_others(void **state)
{
    (void)state;
    struct slowness slowness = {0};
    for (uint32_t look = 0; look < 9; look++) {
        assert_false(slowness_judge(&slowness, 400, look == 4 ? 400 : 1, 4));
    }
    assert_true(slowness_judge(&slowness, 400, 1, 4));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_relapse_doubles_the_recovery),
        cmocka_unit_test(the_verdict_waits_for_the_reports_of_others),
        cmocka_unit_test(hiccups_do_not_count),
        cmocka_unit_test(steady_and_returning_delays_count_until_they_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
