/* SPDX-License-Identifier: Apache-2.0
 *
 * test_replica_plan.c -- tests where a partition gains or loses replicas.
 */
#include "cli/command/replica_plan.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

struct cluster {
    struct planned_broker brokers[4];
};

/* Each digit of the texts is the id of a broker with a replica. */
static void expect_resized(struct cluster *cluster, const char *before, const char *after)
{
    struct planned_partition *partition = &(struct planned_partition){0};
    for (; *before != 0; before++) {
        partition->replicas[partition->replica_count++] = *before - '0';
    }
    replica_plan_resize(partition, (int32_t)strlen(after), cluster->brokers, 4);
    assert_int_equal(partition->replica_count, strlen(after));
    for (int32_t i = 0; i < partition->replica_count; i++) {
        assert_int_equal(partition->replicas[i], after[i] - '0');
    }
}

static void test_a_new_factor_spans_racks_and_spreads_the_load(void **state)
{
    (void)state;
    struct cluster cluster = {{{1, "a", 10}, {2, "a", 5}, {3, "b", 10}, {4, "b", 10}}};
    expect_resized(&cluster, "1", "13");
    expect_resized(&cluster, "1", "14");
    expect_resized(&cluster, "13", "132");
    expect_resized(&cluster, "132", "13"); /* the rack has another replica */
    expect_resized(&cluster, "324", "3");
    expect_resized(&cluster, "913", "13"); /* broker 9 does not run */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_new_factor_spans_racks_and_spreads_the_load),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
