/* SPDX-License-Identifier: Apache-2.0
 *
 * test_in_sync.c -- the replicas that a leader counts as in sync while replicas come, go and are
 * filled.
 */
#include "nodes.h"

#include "replica/in_sync.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#define GROUP_ID 1001

static uint32_t told[RAFT_MEMBERS_MAX];
static uint32_t told_count;
static uint32_t seen[RAFT_MEMBERS_MAX + 1]; /* how often so many were told */
static uint32_t wanted_count;
static uint32_t looks;

static int begin(void **state)
{
    nodes_setup_three(state);
    nodes_start_everywhere(cluster, GROUP_ID);
    told_count = 0;
    nodes_run_until(cluster, nodes_have_leader);
    return 0;
}

/* Asks again only after a change, as a broker does. */
static void look(struct nodes *nodes)
{
    uint32_t leader = nodes_leader(nodes);
    if (leader == NODES_MAX) {
        return;
    }
    struct replica_group *group = NULL;
    while ((group = replica_take_changed(nodes->node[leader].manager)) != NULL) {
        uint32_t now[RAFT_MEMBERS_MAX];
        told_count = replica_in_sync(group, told, told_count, now);
        for (uint32_t i = 0; i < told_count; i++) {
            told[i] = now[i];
        }
        seen[told_count]++;
        looks++;
    }
}

static bool are_so_many(struct nodes *nodes)
{
    look(nodes);
    return told_count == wanted_count;
}

static void wait_until_in_sync(uint32_t count)
{
    wanted_count = count;
    nodes_run_until(cluster, are_so_many);
}

static bool has_looked(struct nodes *nodes)
{
    look(nodes);
    return looks >= 5;
}

static uint32_t a_follower(void)
{
    return (nodes_leader(cluster) + 1) % 3;
}

static bool is_told(uint32_t index)
{
    for (uint32_t i = 0; i < told_count; i++) {
        if (told[i] == cluster->node[index].broker_id) {
            return true;
        }
    }
    return false;
}

static void founders_are_in_sync_from_the_first_look_on(void **state)
{
    (void)state;
    looks = 0;
    seen[1] = seen[2] = 0;
    nodes_run_until(cluster, has_looked);
    assert_int_equal(told_count, 3);
    assert_int_equal(seen[1] + seen[2], 0);
}

static void a_follower_leaves_with_its_connection_and_comes_back(void **state)
{
    (void)state;
    wait_until_in_sync(3);
    uint32_t follower = a_follower();
    nodes_cut_off(cluster, follower);
    wait_until_in_sync(2);
    assert_false(is_told(follower));
    nodes_write(cluster, GROUP_ID, 20, 1000);
    nodes_connect(cluster);
    wait_until_in_sync(3);
}

static void load_keeps_all_in_sync(void **state)
{
    (void)state;
    wait_until_in_sync(3);
    seen[1] = seen[2] = 0;
    for (int i = 0; i < 20; i++) {
        nodes_write(cluster, GROUP_ID, 100, 1000);
        look(cluster);
    }
    assert_int_equal(told_count, 3);
    assert_int_equal(seen[1] + seen[2], 0);
}

static bool has_all_again(struct nodes *nodes)
{
    look(nodes);
    return nodes_have_applied(nodes);
}

/* The replica is still a voter and has the whole log again, but it may have forgotten a vote. */
static void a_voter_whose_disk_was_lost_is_not_in_sync(void **state)
{
    (void)state;
    nodes_write(cluster, GROUP_ID, 5, 100);
    wait_until_in_sync(3);
    uint32_t follower = a_follower();
    nodes_stop_manager(cluster, follower);
    nodes_shell("rm -rf %s/groups/%d", cluster->node[follower].directory, GROUP_ID);
    nodes_start_manager(cluster, follower);
    assert_int_equal(nodes_join_group(cluster, follower, GROUP_ID), REPLICA_OK);
    wait_until_in_sync(2);
    seen[3] = 0;
    nodes_connect(cluster);
    nodes_run_until(cluster, has_all_again);
    looks = 0;
    nodes_run_until(cluster, has_looked);
    assert_int_equal(seen[3], 0);
    assert_int_equal(told_count, 2);
    assert_false(is_told(follower));
}

static bool is_led_by_another(struct nodes *nodes)
{
    look(nodes);
    return nodes_have_leader(nodes);
}

static bool has_two_in_sync(struct nodes *nodes)
{
    look(nodes);
    return told_count == 2;
}

/* The next leader starts with the set of the last one, which counted itself.  The lost broker
 * answers nothing before its replica is created again. */
static void a_leader_whose_disk_was_lost_is_not_in_sync(void **state)
{
    (void)state;
    nodes_write(cluster, GROUP_ID, 5, 100);
    wait_until_in_sync(3);
    uint32_t first = nodes_leader(cluster);
    nodes_cut_off(cluster, first);
    nodes_run_until(cluster, is_led_by_another);
    /* Or it would be told as long as nobody has heard that it is back. */
    assert_false(is_told(first));
    nodes_stop_manager(cluster, first);
    nodes_shell("rm -rf %s/groups/%d", cluster->node[first].directory, GROUP_ID);
    nodes_start_manager(cluster, first);
    nodes_connect(cluster);
    uint64_t connected_ns = io_clock_ns(cluster->loop);
    nodes_run_until(cluster, has_two_in_sync);
    assert_false(is_told(first));
    /* The leader noticed this before the maximum lag had passed. */
    assert_true(io_clock_ns(cluster->loop) - connected_ns < REPLICA_LAG_NS_MAX / 2);
}

static void a_founder_without_a_connection_is_not_in_sync(void **state)
{
    (void)state;
    nodes_cut_off(cluster, 2);
    nodes_start_everywhere(cluster, GROUP_ID);
    nodes_run_until(cluster, nodes_have_leader);
    told_count =
        replica_in_sync(nodes_group(cluster, nodes_leader(cluster), GROUP_ID), NULL, 0, told);
    assert_int_equal(told_count, 2);
    assert_false(is_told(2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(founders_are_in_sync_from_the_first_look_on, begin,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(a_follower_leaves_with_its_connection_and_comes_back, begin,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(load_keeps_all_in_sync, begin, nodes_teardown),
        cmocka_unit_test_setup_teardown(a_voter_whose_disk_was_lost_is_not_in_sync, begin,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(a_leader_whose_disk_was_lost_is_not_in_sync, begin,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(a_founder_without_a_connection_is_not_in_sync,
                                        nodes_setup_three, nodes_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
