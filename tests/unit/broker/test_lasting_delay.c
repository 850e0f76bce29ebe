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
    assert_int_equal(delay_after("####################..........................."), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(hiccups_do_not_count),
        cmocka_unit_test(steady_and_returning_delays_count_until_they_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
