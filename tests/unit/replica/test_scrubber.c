/* SPDX-License-Identifier: Apache-2.0
 *
 * test_scrubber.c -- a scrubber that restarts interrupt after a single step still reaches every
 * segment, and it releases the segment of a log that closes.
 */
#include "nodes.h"

#include "log/state.h"
#include "replica/manager.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define FIRST_GROUP 1001
#define GROUPS 3
#define SEGMENTS 2
#define STARTS_MAX 1000

static bool has_made_a_step(struct nodes *nodes)
{
    const struct replica_scrubber *scrubber = &nodes->node[0].manager->scrubber;
    return scrubber->ids != NULL && scrubber->group == NULL;
}

static void test_restarts_spare_no_segment(void **state)
{
    (void)state;
    for (uint64_t id = FIRST_GROUP; id < FIRST_GROUP + GROUPS; id++) {
        nodes_start_everywhere(cluster, id);
        nodes_write(cluster, id, 6, 300000); /* a step reads one batch; three fill a segment */
        assert_int_equal(nodes_group(cluster, 0, id)->log->segment_count, SEGMENTS);
    }
    struct replica_manager *manager = cluster->node[0].manager;
    struct replica_scrubber *scrubber = &manager->scrubber;
    manager->options.scrub_bytes_per_second = 1;
    manager->options.scrub_interval_ms = 1;
    const uint32_t all = (1u << GROUPS * SEGMENTS) - 1;
    uint32_t seen = 0;
    for (int start = 0; start < STARTS_MAX && seen != all; start++) {
        replica_scrubber_free(scrubber);
        memset(scrubber, 0, sizeof *scrubber);
        replica_scrubber_start(scrubber, manager);
        nodes_run_until(cluster, has_made_a_step);
        uint64_t first = scrubber->ids[0] - FIRST_GROUP;
        bool has_skipped = scrubber->scrub.segment->base_offset > 0;
        seen |= 1u << (first * SEGMENTS + has_skipped);

        /* The pass would still cover everything. */
        assert_int_equal(scrubber->id_count, GROUPS + has_skipped);
        for (size_t i = 0; i < scrubber->id_count; i++) {
            assert_int_equal(scrubber->ids[i], FIRST_GROUP + (first + i) % GROUPS);
        }
    }
    assert_int_equal(seen, all);
}

static void test_a_closing_log_shares_no_segment_with_the_scrubber(void **state)
{
    (void)state;
    nodes_start_everywhere(cluster, FIRST_GROUP);
    nodes_write(cluster, FIRST_GROUP, 3, 300000);
    struct replica_manager *manager = cluster->node[0].manager;
    manager->options.scrub_bytes_per_second = 1;
    manager->options.scrub_interval_ms = 1;
    replica_scrubber_start(&manager->scrubber, manager);
    nodes_run_until(cluster, has_made_a_step);
    assert_non_null(manager->scrubber.scrub.segment);

    assert_int_equal(nodes_stop_group(cluster, 0, FIRST_GROUP, true), REPLICA_OK);
    assert_null(manager->scrubber.scrub.segment);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_restarts_spare_no_segment, nodes_setup_one,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(test_a_closing_log_shares_no_segment_with_the_scrubber,
                                        nodes_setup_one, nodes_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
