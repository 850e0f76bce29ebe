/* SPDX-License-Identifier: Apache-2.0
 *
 * test_snapshot.c -- snapshots of appliers: at a stop, after a number of bytes, for a follower
 * whose entries are gone, and after a crash in between.
 */
#include "nodes.h"

#include "base/trace.h"
#include "io/file.h"
#include "replica/manager.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define GROUP 7

static enum replica_result start(uint32_t index, bool drops_prefix)
{
    struct replica_group_spec spec = nodes_spec(cluster, index, GROUP, 3);
    spec.snapshot_bytes = drops_prefix ? 200000 : 16 << 20;
    spec.drop_prefix_after_snapshot = drops_prefix;
    spec.log.segment_bytes = 100000;
    cluster->raft_group_id = GROUP;
    return nodes_start_group(cluster, index, &spec);
}

static void start_everywhere(bool drops_prefix)
{
    for (uint32_t i = 0; i < 3; i++) {
        assert_int_equal(start(i, drops_prefix), REPLICA_OK);
    }
}

static void snapshot_at_stop_saves_applying(void **state)
{
    (void)state;
    start_everywhere(false);
    nodes_write(cluster, GROUP, 50, 30000);
    nodes_restart_manager(cluster, 1);
    assert_int_equal(start(1, false), REPLICA_OK);
    assert_int_equal(nodes_applier(cluster, 1, GROUP)->restores, 1);
    assert_int_equal(nodes_applier(cluster, 1, GROUP)->batches, 50);
    nodes_connect(cluster);
    nodes_write(cluster, GROUP, 50, 100);
    nodes_assert_equal(cluster, GROUP);
}

/* A snapshot of every group would make the stop of a broker with thousands of groups long. */
static void little_is_applied_again_instead(void **state)
{
    (void)state;
    start_everywhere(false);
    nodes_write(cluster, GROUP, 50, 100);
    nodes_restart_manager(cluster, 1);
    assert_int_equal(start(1, false), REPLICA_OK);
    assert_int_equal(nodes_applier(cluster, 1, GROUP)->restores, 0);
    nodes_connect(cluster);
    nodes_write(cluster, GROUP, 50, 100);
    nodes_assert_equal(cluster, GROUP);
}

static bool has_new_snapshot(struct nodes *nodes)
{
    const struct replica_group *group = nodes_group(nodes, 0, GROUP);
    return replica_oldest_snapshot_offset(group) == replica_high_watermark(group);
}

/* Compaction keeps the tombstones that an applier needs when it starts from the oldest snapshot. */
static void oldest_snapshot_is_reported(void **state)
{
    (void)state;
    start_everywhere(false);
    nodes_write(cluster, GROUP, 10, 100);
    struct replica_group *group = nodes_group(cluster, 0, GROUP);
    assert_true(replica_oldest_snapshot_offset(group) == UINT64_MAX);
    replica_take_snapshot(group);
    assert_int_equal(replica_oldest_snapshot_offset(group), 0); /* it is being written */
    nodes_run_until(cluster, has_new_snapshot);
    uint64_t offset = replica_oldest_snapshot_offset(group);
    nodes_write(cluster, GROUP, 50, 30000);
    assert_int_equal(replica_oldest_snapshot_offset(group), offset);

    nodes_restart_manager(cluster, 0);
    assert_int_equal(start(0, false), REPLICA_OK);
    assert_true(has_new_snapshot(cluster)); /* one was taken at the stop */
    assert_true(replica_oldest_snapshot_offset(nodes_group(cluster, 0, GROUP)) > offset);
}

static bool snapshot_has_ended(struct nodes *nodes)
{
    return replica_oldest_snapshot_offset(nodes_group(nodes, 0, GROUP)) != 0;
}

/* After a full disk has space again, the next snapshot succeeds although nothing was written
 * meanwhile. */
static void failed_snapshot_is_taken_again(void **state)
{
    (void)state;
    const char *directory = cluster->node[0].directory;
    start_everywhere(false);
    nodes_write(cluster, GROUP, 10, 100);
    struct replica_group *group = nodes_group(cluster, 0, GROUP);
    nodes_shell("mkdir %s/groups/%d/snapshot.new", directory, GROUP);
    for (int i = 0; i < 2; i++) {
        replica_take_snapshot(group);
        assert_int_equal(replica_oldest_snapshot_offset(group), 0); /* it is being written */
        nodes_run_until(cluster, snapshot_has_ended);
        assert_true(replica_oldest_snapshot_offset(group) == UINT64_MAX);
    }
    nodes_shell("rmdir %s/groups/%d/snapshot.new", directory, GROUP);
    replica_take_snapshot(group);
    nodes_run_until(cluster, has_new_snapshot);
}

#define BUDGET_GROUPS 4

static bool is_within_budget(struct nodes *nodes)
{
    uint64_t bytes = 0;
    for (uint64_t id = GROUP; id < GROUP + BUDGET_GROUPS; id++) {
        const struct replica_group *group = nodes_group(nodes, 0, id);
        if (group->is_snapshot_running) {
            return false;
        }
        bytes += group->bytes_since_snapshot;
    }
    return bytes <= REPLICA_SNAPSHOT_BUDGET_BYTES;
}

/* No group reaches its own limit, but together they would make a start long. */
static void the_groups_of_a_shard_share_a_budget(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < BUDGET_GROUPS; i++) {
        struct replica_group_spec spec = nodes_spec(cluster, 0, GROUP + i, 1);
        spec.snapshot_bytes = 2 * REPLICA_SNAPSHOT_BUDGET_BYTES;
        assert_int_equal(nodes_start_group(cluster, 0, &spec), REPLICA_OK);
        nodes_write(cluster, GROUP + i, i == 1 ? 24 : 16, 500000);
    }
    nodes_run_until(cluster, is_within_budget);
    for (uint64_t i = 0; i < BUDGET_GROUPS; i++) {
        assert_int_equal(nodes_group(cluster, 0, GROUP + i)->snapshot_index > 0, i == 1);
    }
}

static bool every_log_was_cut(struct nodes *nodes)
{
    for (uint32_t i = 0; i < nodes->count; i++) {
        struct replica_group *group = nodes_group(nodes, i, GROUP);
        struct replica_group_view view;
        if (group != NULL) {
            replica_group_view(group, &view);
            if (view.first_index == 1) {
                return false;
            }
        }
    }
    return true;
}

static void prefix_is_dropped_after_a_snapshot(void **state)
{
    (void)state;
    start_everywhere(true);
    nodes_write(cluster, GROUP, 100, 10000);
    nodes_run_until(cluster, every_log_was_cut);
    nodes_write(cluster, GROUP, 10, 100);
    nodes_assert_equal(cluster, GROUP);
    nodes_restart_all(cluster);
    start_everywhere(true);
    nodes_connect(cluster);
    nodes_write(cluster, GROUP, 10, 100);
    nodes_assert_equal(cluster, GROUP);
}

/* Leaves node `away` so far behind that its next entry is gone. */
static uint32_t leave_one_behind(void)
{
    start_everywhere(true);
    nodes_write(cluster, GROUP, 5, 100);
    uint32_t away = (nodes_leader(cluster) + 1) % 3;
    nodes_stop_manager(cluster, away);
    nodes_write(cluster, GROUP, 100, 10000);
    nodes_run_until(cluster, every_log_was_cut);
    return away;
}

/* Starts that node again and waits until every replica has applied so many batches. */
static void bring_back(uint32_t away, uint64_t batches)
{
    nodes_start_manager(cluster, away);
    assert_int_equal(start(away, true), REPLICA_OK);
    nodes_connect(cluster);
    cluster->wanted = batches;
    nodes_run_until(cluster, nodes_have_applied);
}

static void follower_is_sent_a_snapshot(void **state)
{
    (void)state;
    uint32_t away = leave_one_behind();
    bring_back(away, 105);
    nodes_assert_equal(cluster, GROUP);
    assert_int_equal(nodes_applier(cluster, away, GROUP)->restores, 1); /* the leader's */
    nodes_write(cluster, GROUP, 20, 1000);
    nodes_assert_equal(cluster, GROUP);

    nodes_restart_manager(cluster, away);
    assert_int_equal(start(away, true), REPLICA_OK);
    nodes_connect(cluster);
    nodes_write(cluster, GROUP, 20, 1000);
    nodes_assert_equal(cluster, GROUP);
}

static uint32_t full_node;

/* Plays the pings of the full node. */
static bool full_node_has_restored(struct nodes *nodes)
{
    for (uint32_t i = 1; i < 3; i++) {
        replica_peer_set_window(nodes->node[(full_node + i) % 3].manager,
                                nodes->node[full_node].broker_id, 0);
    }
    return nodes_applier(nodes, full_node, GROUP)->restores == 1;
}

static void full_follower_takes_the_snapshot_that_frees_its_log(void **state)
{
    (void)state;
    full_node = leave_one_behind();
    nodes_start_manager(cluster, full_node);
    replica_manager_refuse_data(cluster->node[full_node].manager, true);
    nodes_connect(cluster);
    assert_false(full_node_has_restored(cluster));
    assert_int_equal(start(full_node, true), REPLICA_OK);
    nodes_run_until(cluster, full_node_has_restored);
}

static bool is_size_logged;

static void note_line(enum trace_level level, const char *line, void *context)
{
    (void)context;
    fprintf(stderr, "%s\n", line);
    if (level == TRACE_ERROR && strstr(line, "too large to send") != NULL) {
        is_size_logged = true;
    }
}

static bool size_was_logged(struct nodes *nodes)
{
    (void)nodes;
    return is_size_logged;
}

static void pad_snapshots(uint32_t away, size_t bytes)
{
    nodes_applier(cluster, (away + 1) % 3, GROUP)->snapshot_padding_bytes = bytes;
    nodes_applier(cluster, (away + 2) % 3, GROUP)->snapshot_padding_bytes = bytes;
}

static uint64_t dropped_before;

static uint64_t dropped_by_full_node(void)
{
    return counter_read(&replica_stats(cluster->node[full_node].manager)->messages_dropped);
}

static bool full_node_has_refused(struct nodes *nodes)
{
    assert_false(full_node_has_restored(nodes));
    return dropped_by_full_node() > dropped_before;
}

static void full_follower_takes_a_large_snapshot_that_fits_into_its_reserve(void **state)
{
    (void)state;
    full_node = leave_one_behind();
    pad_snapshots(full_node, 2 << 20);
    nodes_start_manager(cluster, full_node);
    struct replica_manager *manager = cluster->node[full_node].manager;
    replica_manager_refuse_data(manager, true);
    replica_manager_allow_reserve(manager, 2 << 20);
    nodes_connect(cluster);
    assert_false(full_node_has_restored(cluster));
    assert_int_equal(start(full_node, true), REPLICA_OK);
    dropped_before = dropped_by_full_node();
    nodes_run_until(cluster, full_node_has_refused);
    replica_manager_allow_reserve(manager, 3 << 20);
    nodes_run_until(cluster, full_node_has_restored);
}

static void leader_logs_a_snapshot_that_is_too_large(void **state)
{
    (void)state;
    trace_install(note_line, NULL, TRACE_ERROR);
    uint32_t away = leave_one_behind();
    nodes_start_manager(cluster, away);
    assert_int_equal(start(away, true), REPLICA_OK);
    pad_snapshots(away, REPLICA_SNAPSHOT_BYTES_MAX);
    nodes_connect(cluster);
    nodes_run_until(cluster, size_was_logged);
    pad_snapshots(away, 0);
    assert_int_equal(nodes_applier(cluster, away, GROUP)->restores, 0);
}

static bool start_has_moved(struct nodes *nodes)
{
    for (uint32_t i = 0; i < nodes->count; i++) {
        struct replica_group *group = nodes_group(nodes, i, GROUP);
        if (group == NULL || log_start_offset(replica_group_log(group)) != nodes->wanted) {
            return false;
        }
    }
    return true;
}

/* The moved start lies between the log's beginning and the applier's state in the snapshot. */
static void a_snapshot_brings_the_moved_start(void **state)
{
    (void)state;
    uint32_t away = leave_one_behind();
    struct replica_group *leader = nodes_group(cluster, nodes_leader(cluster), GROUP);
    uint64_t start_offset = replica_high_watermark(leader);
    assert_int_equal(replica_propose_start(leader, start_offset), REPLICA_OK);
    nodes_write(cluster, GROUP, 5, 100);
    bring_back(away, 110);
    cluster->wanted = start_offset;
    nodes_run_until(cluster, start_has_moved);
}

static bool follower_failed(struct nodes *nodes)
{
    struct replica_manager *manager = nodes->node[nodes->wanted].manager;
    return strcmp(replica_group_state_text(manager, GROUP), "failed") == 0;
}

static void refused_snapshot_fails_the_group(void **state)
{
    (void)state;
    uint32_t away = leave_one_behind();
    nodes_start_manager(cluster, away);
    assert_int_equal(start(away, true), REPLICA_OK);
    nodes_applier(cluster, away, GROUP)->refuses_restore = true;
    cluster->wanted = away;
    nodes_connect(cluster);
    cluster->wanted = away;
    nodes_run_until(cluster, follower_failed);
    assert_null(nodes_group(cluster, away, GROUP));
    assert_int_equal(counter_read(&replica_stats(cluster->node[away].manager)->groups_failed), 1);
    /* The data on disk is whole: the replica works again with an applier that accepts the snapshot.
     */
    assert_int_equal(nodes_stop_group(cluster, away, GROUP, false), REPLICA_OK);
    assert_int_equal(start(away, true), REPLICA_OK);
    cluster->wanted = 105;
    nodes_run_until(cluster, nodes_have_applied);
    nodes_assert_equal(cluster, GROUP);
}

/* A crash during an install leaves the old state, or the leader's snapshot beside the old log. */
static void interrupted_install_is_finished(void **state)
{
    (void)state;
    uint32_t away = leave_one_behind();
    char path[256];
    snprintf(path, sizeof path, "%s/groups/%d", cluster->node[away].directory, GROUP);
    nodes_shell("cp -r %s %s.kept", path, path);
    bring_back(away, 105);
    /* The installed snapshot is copied beside the old log before another one replaces it. */
    nodes_shell("cp %s/snapshot %s.kept/snapshot", path, path);
    nodes_stop_manager(cluster, away);
    nodes_shell("rm -r %s && mv %s.kept %s", path, path, path);
    bring_back(away, 105);
    nodes_write(cluster, GROUP, 10, 100);
    nodes_assert_equal(cluster, GROUP);
}

static void damaged_snapshot_fails_the_start(void **state)
{
    (void)state;
    uint32_t away = leave_one_behind();
    bring_back(away, 105);
    nodes_stop_manager(cluster, away);
    char path[256];
    snprintf(path, sizeof path, "%s/groups/%d/snapshot", cluster->node[away].directory, GROUP);
    struct io_file *file;
    assert_int_equal(io_file_open(&file, path, IO_OPEN_WRITE), 0);
    assert_int_equal(io_file_write(file, 300, "x", 1), 0);
    io_file_release(file);
    nodes_start_manager(cluster, away);
    assert_int_equal(start(away, true), REPLICA_DAMAGED);
    assert_true(io_path_exists(path));
    assert_string_equal(replica_group_state_text(cluster->node[away].manager, GROUP), "failed");
    assert_int_equal(start(away, true), REPLICA_DAMAGED);
}

static bool learner_is_proposed(struct nodes *nodes)
{
    static const struct raft_membership members = {
        .voter_count = 1, .learner_count = 1, .voters = {1}, .learners = {2}};
    return replica_propose_membership(nodes_group(nodes, 0, GROUP), &members) == REPLICA_OK;
}

static bool transfer_was_tried(struct nodes *nodes)
{
    return nodes->node[0].manager->next_transfer_id > nodes->wanted;
}

static void learner_gets_no_snapshot_of_a_replaying_leader(void **state)
{
    (void)state;
    struct replica_group_spec spec = nodes_spec(cluster, 0, GROUP, 1);
    spec.snapshot_bytes = 200000;
    spec.drop_prefix_after_snapshot = true;
    spec.log.segment_bytes = 100000;
    assert_int_equal(nodes_start_group(cluster, 0, &spec), REPLICA_OK);
    nodes_write(cluster, GROUP, 30, 10000);
    nodes_run_until(cluster, every_log_was_cut);
    nodes_run_until(cluster, learner_is_proposed);
    nodes_write(cluster, GROUP, 1, 100);

    nodes_restart_manager(cluster, 0);
    spec = nodes_spec(cluster, 0, GROUP, 1);
    assert_int_equal(nodes_start_group(cluster, 0, &spec), REPLICA_OK);
    struct replica_group *leader = nodes_group(cluster, 0, GROUP);
    leader->is_apply_reading = true; /* as with a slow disk */
    replica_group_hold(leader);
    cluster->wanted = leader->manager->next_transfer_id;
    assert_int_equal(nodes_join_group(cluster, 1, GROUP), REPLICA_OK);
    nodes_connect(cluster);
    nodes_run_until(cluster, transfer_was_tried);
    bool was_sent = !list_is_empty(&leader->transfers);

    leader->is_apply_reading = false;
    replica_group_unhold(leader);
    assert_false(was_sent);
    replica_apply_mark(leader);
    cluster->wanted = 31;
    nodes_run_until(cluster, nodes_have_applied);
    nodes_assert_equal(cluster, GROUP);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(snapshot_at_stop_saves_applying, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(little_is_applied_again_instead, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(oldest_snapshot_is_reported, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(failed_snapshot_is_taken_again, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(the_groups_of_a_shard_share_a_budget, nodes_setup_one,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(prefix_is_dropped_after_a_snapshot, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(follower_is_sent_a_snapshot, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(full_follower_takes_the_snapshot_that_frees_its_log,
                                        nodes_setup_three, nodes_teardown),
        cmocka_unit_test_setup_teardown(
            full_follower_takes_a_large_snapshot_that_fits_into_its_reserve, nodes_setup_three,
            nodes_teardown),
        cmocka_unit_test_setup_teardown(leader_logs_a_snapshot_that_is_too_large, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(learner_gets_no_snapshot_of_a_replaying_leader,
                                        nodes_setup_three, nodes_teardown),
        cmocka_unit_test_setup_teardown(a_snapshot_brings_the_moved_start, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(refused_snapshot_fails_the_group, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(interrupted_install_is_finished, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(damaged_snapshot_fails_the_start, nodes_setup_three,
                                        nodes_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
