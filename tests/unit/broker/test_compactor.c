/* SPDX-License-Identifier: Apache-2.0
 *
 * test_compactor.c -- tests which tombstones the compactor lets a compaction remove.
 */
#include "broker/partition/partition_state.h"
#include "broker_fixture.h"
#include "fake_group.h"
#include "loop_turn.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static uint64_t limit_of_next_compaction(struct fixture *fixture, uint64_t compacted_offset)
{
    fake_compaction =
        (struct fake_compaction){.is_due = true, .compacted_offset = compacted_offset};
    while (fake_compaction.is_due) {
        shard_turn(&fixture->shard);
    }
    return fake_compaction.tombstone_offset;
}

static void tombstones_stay_until_all_replicas_are_compacted_beyond_them(void **state)
{
    (void)state;
    static const char *const config[] = {"cleanup.policy", "compact", NULL};
    struct fixture fixture;
    fixture_open(&fixture);
    const struct cluster_topic *topic = fixture_add_topic(&fixture, "t", 1, config);
    assert_int_equal(limit_of_next_compaction(&fixture, 100), 0);
    partition_find(&fixture.shard, topic->partitions[0].raft_group_id)->tombstone_floor = 40;
    assert_int_equal(limit_of_next_compaction(&fixture, 100), 40);
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tombstones_stay_until_all_replicas_are_compacted_beyond_them),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
