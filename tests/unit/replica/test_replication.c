/* SPDX-License-Identifier: Apache-2.0
 *
 * test_replication.c -- managers elect leaders, replicate, lose their connections and catch up.
 */
#include "nodes.h"

#include "base/assert.h"
#include "raft/raft_private.h"
#include "replica/group.h"
#include "replica/manager.h"
#include "wire/batch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

static void three_elect_and_replicate(void **state)
{
    (void)state;
    nodes_start_everywhere(cluster, 1001);
    nodes_write(cluster, 1001, 500, 300);
    nodes_assert_equal(cluster, 1001);
    uint32_t leader = nodes_leader(cluster);
    struct replica_group_view view;
    replica_group_view(nodes_group(cluster, leader, 1001), &view);
    assert_string_equal(view.role, "leader");
    assert_int_equal(view.high_watermark, 500);
    assert_int_equal(view.log_end_offset, 500);
    assert_int_equal(view.member_count, 3);
    assert_int_equal(view.commit_index, view.applied_index);
    assert_int_equal(nodes_applier(cluster, leader, 1001)->saved_offset, 500);
}

static void large_batches_arrive(void **state)
{
    (void)state;
    nodes_start_everywhere(cluster, 1001);
    nodes_write(cluster, 1001, 30, 700000);
    nodes_assert_equal(cluster, 1001);
}

static uint64_t window_of(uint32_t index, uint64_t raft_group_id)
{
    return nodes_group(cluster, index, raft_group_id)->raft->options.inflight_bytes_max;
}

/* A batch above the window fills it, however fast the followers are. */
static void a_leader_that_fills_its_window_gets_the_large_one(void **state)
{
    (void)state;
    nodes_start_everywhere(cluster, 1001);
    nodes_write(cluster, 1001, 3, 100);
    uint32_t large_count = 0;
    for (uint32_t i = 0; i < cluster->count; i++) {
        assert_int_equal(window_of(i, 1001), SEND_WINDOW_BYTES);
    }
    nodes_write(cluster, 1001, 4, SEND_WINDOW_BYTES);
    nodes_assert_equal(cluster, 1001);
    for (uint32_t i = 0; i < cluster->count; i++) {
        large_count += window_of(i, 1001) == SEND_WINDOW_LARGE_BYTES;
    }
    assert_true(large_count > 0);
}

static void a_shard_lends_its_large_window_to_one_group_at_a_time(void **state)
{
    (void)state;
    struct send_window_loan *loan = &cluster->node[0].manager->large_window;
    nodes_start_everywhere(cluster, 1001);
    nodes_start_everywhere(cluster, 1002);
    send_window_filled(nodes_group(cluster, 0, 1001));
    send_window_filled(nodes_group(cluster, 0, 1002));
    assert_int_equal(window_of(0, 1001), SEND_WINDOW_LARGE_BYTES);
    assert_int_equal(window_of(0, 1002), SEND_WINDOW_BYTES);
    loan->end_ns -= SEND_WINDOW_LOAN_NS;
    send_window_filled(nodes_group(cluster, 0, 1002));
    assert_int_equal(window_of(0, 1001), SEND_WINDOW_BYTES);
    assert_int_equal(window_of(0, 1002), SEND_WINDOW_LARGE_BYTES);
    assert_int_equal(nodes_stop_group(cluster, 0, 1002, false), REPLICA_OK);
    loan->end_ns = 0;
    send_window_filled(nodes_group(cluster, 0, 1001));
    assert_int_equal(window_of(0, 1001), SEND_WINDOW_LARGE_BYTES);
}

static void only_commit_notices_wait_for_another_frame(void **state)
{
    (void)state;
    nodes_start_everywhere(cluster, 1001);
    nodes_write(cluster, 1001, 1, 100);
    struct replica_group *group = nodes_group(cluster, nodes_leader(cluster), 1001);
    struct replica_manager *manager = group->manager;
    manager->options.commit_notice_ms = 5;
    struct replica_peer *peer = manager->peers_all[0];
    struct raft_message notice = {.kind = RAFT_MESSAGE_HEARTBEAT,
                                  .raft_group_id = 1001,
                                  .to = peer->broker_id,
                                  .term = raft_term(group->raft)};
    struct raft_message heartbeat = notice;
    heartbeat.barrier = 1;
    replica_peers_flush(manager);
    replica_peer_send_message(group, &notice);
    replica_peers_flush(manager);
    assert_true(peer->frame.is_open && io_timer_is_running(&peer->notice_timer));
    replica_peer_send_message(group, &heartbeat);
    replica_peer_send_message(group, &notice);
    replica_peers_flush(manager);
    assert_false(peer->frame.is_open || io_timer_is_running(&peer->notice_timer));
    nodes_write(cluster, 1001, 10, 100);
    nodes_assert_equal(cluster, 1001);
}

static void leader_lost_and_back(void **state)
{
    (void)state;
    nodes_start_everywhere(cluster, 1001);
    nodes_write(cluster, 1001, 100, 100);
    uint32_t old = nodes_leader(cluster);
    nodes_cut_off(cluster, old);
    nodes_run_until(cluster, nodes_have_leader);
    assert_int_not_equal(nodes_leader(cluster), old);
    nodes_write(cluster, 1001, 100, 100);
    nodes_connect(cluster);
    cluster->wanted = 200;
    nodes_run_until(cluster, nodes_have_applied);
    nodes_assert_equal(cluster, 1001);
    assert_int_equal(nodes_applier(cluster, old, 1001)->batches, 200);
}

static bool every_start_has_moved(struct nodes *nodes)
{
    for (uint32_t i = 0; i < nodes->count; i++) {
        struct replica_group *group = nodes_group(nodes, i, nodes->raft_group_id);
        if (group != NULL && log_start_offset(replica_group_log(group)) != nodes->wanted) {
            return false;
        }
    }
    return true;
}

static void a_moved_start_reaches_every_replica_and_stays(void **state)
{
    (void)state;
    nodes_start_everywhere(cluster, 1001);
    nodes_write(cluster, 1001, 100, 100);
    uint32_t away = (nodes_leader(cluster) + 1) % 3;
    nodes_cut_off(cluster, away);
    uint32_t leader = nodes_leader(cluster);
    struct replica_group *group = nodes_group(cluster, leader, 1001);
    assert_int_equal(replica_propose_start(nodes_group(cluster, away, 1001), 40),
                     REPLICA_NOT_LEADER);
    assert_int_equal(replica_propose_start(group, 40), REPLICA_OK);
    assert_int_equal(log_start_offset(replica_group_log(group)), 0); /* not committed yet */
    assert_int_equal(log_next_offset(replica_group_log(group)), 100);
    nodes_connect(cluster);
    cluster->wanted = 40;
    nodes_run_until(cluster, every_start_has_moved);

    nodes_restart_all(cluster);
    nodes_start_everywhere(cluster, 1001);
    nodes_connect(cluster);
    nodes_run_until(cluster, nodes_have_leader);
    cluster->wanted = 40;
    nodes_run_until(cluster, every_start_has_moved);
    nodes_write(cluster, 1001, 10, 100);
    nodes_assert_equal(cluster, 1001);
}

static void an_uncommitted_move_of_the_start_is_undone(void **state)
{
    (void)state;
    nodes_start_everywhere(cluster, 1001);
    nodes_write(cluster, 1001, 20, 100);
    uint32_t old = nodes_leader(cluster);
    nodes_cut_off(cluster, old);
    enum replica_result result = replica_propose_start(nodes_group(cluster, old, 1001), 15);
    assert_true(result == REPLICA_OK || result == REPLICA_NOT_LEADER);
    nodes_write(cluster, 1001, 10, 100);
    nodes_connect(cluster);
    cluster->wanted = 30;
    nodes_run_until(cluster, nodes_have_applied);
    cluster->wanted = 0;
    nodes_run_until(cluster, every_start_has_moved);
    nodes_assert_equal(cluster, 1001);
}

/* Cuts off the leader, which then takes batches that nobody else gets.  Returns its index. */
static uint32_t diverge(void)
{
    nodes_start_everywhere(cluster, 1001);
    nodes_write(cluster, 1001, 10, 100);
    uint32_t old = nodes_leader(cluster);
    nodes_cut_off(cluster, old);
    struct replica_group *group = nodes_group(cluster, old, 1001);
    for (int i = 0; i < 5; i++) {
        struct buf *buf = wire_batch_build(NULL, -1, "lost", 4, 1);
        uint64_t base_offset;
        enum replica_result result =
            replica_propose(group, buf, buf->data, buf->length_bytes, 1, &base_offset);
        assert_true(result == REPLICA_OK || result == REPLICA_NOT_LEADER);
        buf_release(buf);
    }
    nodes_write(cluster, 1001, 10, 100);
    return old;
}

static void uncommitted_tail_is_replaced(void **state)
{
    (void)state;
    diverge();
    nodes_connect(cluster);
    cluster->wanted = 20;
    nodes_run_until(cluster, nodes_have_applied);
    nodes_assert_equal(cluster, 1001);
}

static bool the_wanted_node_has_failed(struct nodes *nodes)
{
    const struct node *node = &nodes->node[nodes->wanted];
    size_t position = 0;
    return node->disk_failures > 0 || replica_group_next_failed(node->manager, &position) != NULL;
}

/* After a restart the search for the cut reads the segment. */
static void damage_before_a_truncation_fails_only_the_replica(void **state)
{
    (void)state;
    static const uint8_t zeros[1024];
    uint32_t old = diverge();
    struct node *node = &cluster->node[old];
    nodes_restart_manager(cluster, old);
    struct replica_group_spec spec = nodes_spec(cluster, old, 1001, 3);
    assert_int_equal(nodes_start_group(cluster, old, &spec), REPLICA_OK);
    char path[REPLICA_PATH_SIZE];
    struct io_file *file = NULL;
    snprintf(path, sizeof path, "%s/groups/1001/00000000000000000000.log", node->directory);
    assert_int_equal(io_file_open(&file, path, IO_OPEN_WRITE), 0);
    assert_int_equal(io_file_write(file, 0, zeros, sizeof zeros), 0);
    io_file_release(file);

    nodes_connect(cluster);
    cluster->wanted = old;
    nodes_run_until(cluster, the_wanted_node_has_failed);
    ensure(node->disk_failures == 0); /* the teardown would wait for a failed stream in vain */
    assert_true(replica_group_may_be_quarantined(node->manager, 1001));
}

static void restart_finds_everything(void **state)
{
    (void)state;
    nodes_start_everywhere(cluster, 1001);
    nodes_write(cluster, 1001, 300, 1000);
    uint32_t checksum = nodes_applier(cluster, 0, 1001)->checksum;
    nodes_restart_all(cluster);
    nodes_start_everywhere(cluster, 1001);
    nodes_connect(cluster);
    cluster->wanted = 300;
    nodes_run_until(cluster, nodes_have_applied);
    nodes_assert_equal(cluster, 1001);
    assert_int_equal(nodes_applier(cluster, 0, 1001)->checksum, checksum);
    nodes_write(cluster, 1001, 10, 1000);
    nodes_assert_equal(cluster, 1001);
}

static void follower_catches_up_from_disk(void **state)
{
    (void)state;
    nodes_start_everywhere(cluster, 1001);
    nodes_write(cluster, 1001, 10, 1000);
    uint32_t away = (nodes_leader(cluster) + 1) % 3;
    nodes_stop_manager(cluster, away);
    nodes_write(cluster, 1001, 300, 50000);
    nodes_start_manager(cluster, away);
    struct replica_group_spec spec = nodes_spec(cluster, away, 1001, 3);
    assert_int_equal(nodes_start_group(cluster, away, &spec), REPLICA_OK);
    nodes_connect(cluster);
    cluster->wanted = 310;
    nodes_run_until(cluster, nodes_have_applied);
    nodes_assert_equal(cluster, 1001);
}

static uint32_t sender;
static uint64_t messages_wanted;

static bool sender_has_sent(struct nodes *nodes)
{
    const struct replica_stats *stats = replica_stats(nodes->node[sender].manager);
    return counter_read(&stats->messages_sent) >= messages_wanted;
}

static void many_groups_share_frames(void **state)
{
    (void)state;
    for (uint64_t id = 1001; id < 1041; id++) {
        nodes_start_everywhere(cluster, id);
    }
    for (uint64_t id = 1001; id < 1041; id++) {
        nodes_write(cluster, id, 5, 100);
        nodes_assert_equal(cluster, id);
    }
    uint64_t leading = 0;
    uint64_t led = 0;
    for (uint32_t i = 0; i < 3; i++) {
        const struct replica_stats *stats = replica_stats(cluster->node[i].manager);
        assert_int_equal(counter_read(&stats->groups_running), 40);
        assert_int_equal(counter_read(&stats->groups_leaderless), 0);
        uint64_t here = counter_read(&stats->groups_leading);
        leading += here;
        if (here > led) {
            led = here;
            sender = i;
        }
    }
    assert_int_equal(leading, 40);

    /* Each group has messages for both followers in the same turn. */
    const struct replica_stats *stats = replica_stats(cluster->node[sender].manager);
    uint64_t frames_before = counter_read(&stats->frames_sent);
    messages_wanted = counter_read(&stats->messages_sent) + 2 * led;
    uint64_t proposed = 0;
    for (uint64_t id = 1001; id < 1041; id++) {
        proposed += nodes_propose(cluster, sender, id, 100) ? 1 : 0;
    }
    assert_int_equal(proposed, led);
    nodes_run_until(cluster, sender_has_sent);
    assert_true(counter_read(&stats->frames_sent) - frames_before < led);
}

static uint32_t barriers_confirmed;
static uint32_t barriers_denied;

static void barrier_done(void *context, bool confirmed)
{
    (void)context;
    barriers_confirmed += confirmed;
    barriers_denied += !confirmed;
}

static bool barrier_is_answered(struct nodes *nodes)
{
    (void)nodes;
    return barriers_confirmed + barriers_denied > 0;
}

static void read_barrier_needs_a_majority(void **state)
{
    (void)state;
    nodes_start_everywhere(cluster, 1001);
    nodes_write(cluster, 1001, 1, 100);
    uint32_t leader = nodes_leader(cluster);
    barriers_confirmed = barriers_denied = 0;
    replica_read_barrier(nodes_group(cluster, leader, 1001), barrier_done, NULL);
    assert_int_equal(barriers_confirmed + barriers_denied, 0);
    nodes_run_until(cluster, barrier_is_answered);
    assert_int_equal(barriers_confirmed, 1);

    nodes_cut_off(cluster, leader);
    barriers_confirmed = barriers_denied = 0;
    replica_read_barrier(nodes_group(cluster, leader, 1001), barrier_done, NULL);
    nodes_run_until(cluster, barrier_is_answered);
    assert_int_equal(barriers_denied, 1);
}

static uint32_t transfer_target;

static bool target_leads(struct nodes *nodes)
{
    return nodes_leader(nodes) == transfer_target;
}

static void leadership_moves_on_request(void **state)
{
    (void)state;
    nodes_start_everywhere(cluster, 1001);
    nodes_write(cluster, 1001, 1, 100);
    uint32_t leader = nodes_leader(cluster);
    transfer_target = (leader + 1) % 3;
    assert_int_equal(replica_transfer_leadership(nodes_group(cluster, leader, 1001),
                                                 cluster->node[transfer_target].broker_id),
                     REPLICA_OK);
    nodes_run_until(cluster, target_leads);
    nodes_write(cluster, 1001, 10, 100);
    nodes_assert_equal(cluster, 1001);
}

/* Keeps group 1002 busy. */
static bool backlog_has_arrived(struct nodes *nodes)
{
    (void)nodes_propose(nodes, transfer_target, 1002, 100);
    nodes->raft_group_id = 1001;
    return nodes_have_applied(nodes);
}

static void backlog_moves_on_a_link_that_other_groups_fill(void **state)
{
    (void)state;
    nodes_start_everywhere(cluster, 1002);
    nodes_write(cluster, 1002, 1, 100);
    transfer_target = nodes_leader(cluster);
    struct node *leader = &cluster->node[transfer_target];
    nodes_start_everywhere(cluster, 1001);
    nodes_write(cluster, 1001, 1, 100);
    (void)replica_transfer_leadership(nodes_group(cluster, nodes_leader(cluster), 1001),
                                      leader->broker_id);
    nodes_run_until(cluster, target_leads);
    uint32_t away = (transfer_target + 1) % 3;
    nodes_cut_off(cluster, away);
    nodes_write(cluster, 1001, 10, 100);
    struct replica_peer *peer = replica_peer_find(leader->manager, cluster->node[away].broker_id);
    const uint64_t used_bytes = REPLICA_PEER_WINDOW_BYTES_MAX / 4 * 3;
    peer->inflight_bytes += used_bytes;
    nodes_connect(cluster);
    /* Group 1002 must need this follower for its majority, or its entries become backlog too. */
    nodes_cut_off(cluster, (transfer_target + 2) % 3);
    nodes_run_until(cluster, backlog_has_arrived);
    peer->inflight_bytes -= used_bytes;
    assert_int_equal(nodes_applier(cluster, away, 1001)->batches, 11);
}

static bool proposals_are_taken_again(struct nodes *nodes)
{
    return nodes_applier(nodes, (transfer_target + 2) % 3, 1001)->proposables > 0;
}

/* Nothing commits meanwhile that could wake a waiting proposer. */
static void a_transfer_that_is_given_up_is_reported(void **state)
{
    (void)state;
    nodes_start_everywhere(cluster, 1001);
    nodes_write(cluster, 1001, 1, 100);
    uint32_t leader = nodes_leader(cluster);
    transfer_target = (leader + 1) % 3;
    nodes_cut_off(cluster, transfer_target);
    assert_int_equal(replica_transfer_leadership(nodes_group(cluster, leader, 1001),
                                                 cluster->node[transfer_target].broker_id),
                     REPLICA_OK);
    assert_false(nodes_propose(cluster, leader, 1001, 100));
    nodes_run_until(cluster, proposals_are_taken_again);
    assert_int_equal(nodes_leader(cluster), leader);
    assert_true(nodes_propose(cluster, leader, 1001, 100));
}

static bool membership_is_committed(struct nodes *nodes)
{
    uint32_t leader = nodes_leader(nodes);
    if (leader == NODES_MAX) {
        return false;
    }
    struct replica_group_view view;
    replica_group_view(nodes_group(nodes, leader, 1001), &view);
    return view.member_count == nodes->wanted && view.commit_index == view.last_index;
}

static const struct raft_membership *proposed_members;

/* The result is BUSY while another change, or the proof that a new member may vote, is in progress.
 */
static bool membership_is_taken(struct nodes *nodes)
{
    uint32_t leader = nodes_leader(nodes);
    if (leader == NODES_MAX) {
        return false;
    }
    enum replica_result result =
        replica_propose_membership(nodes_group(nodes, leader, 1001), proposed_members);
    assert_true(result == REPLICA_OK || result == REPLICA_BUSY || result == REPLICA_NOT_READY);
    return result == REPLICA_OK;
}

static void change_membership(const struct raft_membership *members)
{
    proposed_members = members;
    nodes_run_until(cluster, membership_is_taken);
    cluster->wanted = members->voter_count + members->learner_count;
    nodes_run_until(cluster, membership_is_committed);
}

static void proposals_wait_while_unflushed_bytes_fill_their_limit(void **state)
{
    (void)state;
    static struct shared_limit limit = {.bytes_max = 100000};
    nodes_start_everywhere(cluster, 1001);
    nodes_run_until(cluster, nodes_have_leader);
    uint32_t leader = nodes_leader(cluster);
    cluster->node[leader].manager->unflushed.limit = &limit;
    uint32_t accepted = 0;
    while (accepted < 20 && nodes_propose(cluster, leader, 1001, 10000)) {
        accepted++;
    }
    assert_int_equal(accepted, 8); /* the last quarter is kept for the appends of other leaders */
    cluster->wanted = accepted;
    nodes_run_until(cluster, nodes_have_applied);
    nodes_write(cluster, 1001, 50, 10000);
    nodes_assert_equal(cluster, 1001);
}

static uint64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static bool a_send_waits_for_the_rate(struct nodes *nodes)
{
    uint32_t leader = nodes_leader(nodes);
    return leader != NODES_MAX && !list_is_empty(&nodes->node[leader].manager->learner_sends);
}

static bool learner_may_vote(struct nodes *nodes)
{
    uint32_t leader = nodes_leader(nodes);
    return leader != NODES_MAX && !raft_is_voteless(nodes_group(nodes, leader, 1001)->raft, 3);
}

/* Promotes learner 3 while a send to it waits for a rate that is used up for an hour. */
static void promote_behind_the_rate(void)
{
    static const struct raft_membership unchanged = {
        .voter_count = 2, .learner_count = 1, .voters = {1, 2}, .learners = {3}, .version = 1};
    nodes_run_until(cluster, learner_may_vote);
    for (uint32_t i = 0; i < 2; i++) {
        cluster->node[i].manager->learner_due_ns = (now_ms() + 3600000) * 1000000;
    }
    proposed_members = &unchanged;
    nodes_run_until(cluster, membership_is_taken);
    nodes_run_until(cluster, a_send_waits_for_the_rate);
    change_membership(
        &(struct raft_membership){.voter_count = 3, .voters = {1, 2, 3}, .version = 2});
    assert_false(a_send_waits_for_the_rate(cluster));
}

/* A third replica joins two members: it starts empty, becomes a learner and then a voter, and
 * finally its vote is needed. */
static void joining_replica_becomes_a_voter(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 2; i++) {
        struct replica_group_spec spec = nodes_spec(cluster, i, 1001, 2);
        assert_int_equal(nodes_start_group(cluster, i, &spec), REPLICA_OK);
    }
    nodes_write(cluster, 1001, 50, 1000);
    struct replica_group_spec spec = nodes_spec(cluster, 2, 1001, 0);
    spec.join = true;
    spec.placement = 2;
    assert_int_equal(nodes_start_group(cluster, 2, &spec), REPLICA_OK);
    nodes_run_until(cluster, nodes_have_leader);
    replica_group_expect(nodes_group(cluster, nodes_leader(cluster), 1001), 3, 2);
    uint64_t begin_ms = now_ms();
    change_membership(&(struct raft_membership){
        .voter_count = 2, .learner_count = 1, .voters = {1, 2}, .learners = {3}});
    nodes_write(cluster, 1001, 10, 1000);
    nodes_assert_equal(cluster, 1001);
    /* The backlog has used up the learners' rate.  New batches neither wait for it nor add to it.
     */
    const struct replica_manager *manager =
        nodes_group(cluster, nodes_leader(cluster), 1001)->manager;
    uint64_t due_ns = manager->learner_due_ns;
    assert_true(due_ns / 1000000 >= begin_ms + 250);
    nodes_write(cluster, 1001, 1, 1000);
    nodes_assert_equal(cluster, 1001);
    assert_int_equal(manager->learner_due_ns, due_ns);
    promote_behind_the_rate();

    /* After a restart the replica still knows that it may vote, and no majority exists without it.
     */
    nodes_restart_manager(cluster, 2);
    assert_int_equal(nodes_join_group(cluster, 2, 1001), REPLICA_OK);
    assert_int_equal(replica_group_placement(nodes_group(cluster, 2, 1001)), 2);
    nodes_connect(cluster);
    nodes_run_until(cluster, nodes_have_leader);
    uint32_t leader = nodes_leader(cluster);
    nodes_cut_off(cluster, leader == 2 ? 0 : leader);
    nodes_write(cluster, 1001, 10, 1000);
    nodes_connect(cluster);
    cluster->wanted = 71;
    nodes_run_until(cluster, nodes_have_applied);
    nodes_assert_equal(cluster, 1001);
}

static bool the_third_ones_disk_has_failed(struct nodes *nodes)
{
    return nodes->node[2].disk_failures > 0;
}

/* A replica becomes a voter only after its vote is durable.  Otherwise a crash could leave a group
 * of two that needs this vote to elect a leader, and a leader to return the vote. */
static void no_voter_before_its_vote_is_durable(void **state)
{
    (void)state;
    static const struct raft_membership learns = {
        .voter_count = 1, .learner_count = 1, .voters = {1}, .learners = {3}};
    static const struct raft_membership votes = {.voter_count = 2, .voters = {1, 3}, .version = 2};
    struct replica_group_spec spec = nodes_spec(cluster, 0, 1001, 1);
    assert_int_equal(nodes_start_group(cluster, 0, &spec), REPLICA_OK);
    assert_int_equal(nodes_join_group(cluster, 2, 1001), REPLICA_OK);
    nodes_shell("mkdir %s/groups/1001/group.new", cluster->node[2].directory);
    cluster->raft_group_id = 1001;
    nodes_run_until(cluster, nodes_have_leader);
    change_membership(&learns);
    nodes_run_until(cluster, the_third_ones_disk_has_failed);
    nodes_write(cluster, 1001, 3, 100);
    assert_true(replica_group_is_joining(nodes_group(cluster, 2, 1001)));
    assert_int_equal(replica_propose_membership(nodes_group(cluster, 0, 1001), &votes),
                     REPLICA_BUSY);

    nodes_stop_manager(cluster, 2);
    nodes_shell("rmdir %s/groups/1001/group.new", cluster->node[2].directory);
    nodes_start_manager(cluster, 2);
    assert_int_equal(nodes_join_group(cluster, 2, 1001), REPLICA_OK);
    nodes_connect(cluster);
    change_membership(&votes);
    assert_false(replica_group_is_joining(nodes_group(cluster, 2, 1001)));
}

/* Acknowledgements of an earlier placement do not count. */
static void messages_of_earlier_incarnations_are_dropped(void **state)
{
    (void)state;
    struct replica_group_spec spec = nodes_spec(cluster, 0, 1001, 1);
    assert_int_equal(nodes_start_group(cluster, 0, &spec), REPLICA_OK);
    struct replica_group *group = nodes_group(cluster, 0, 1001);
    assert_true(replica_group_listens_to(group, 3, 0));
    replica_group_expect(group, 3, 4);
    replica_group_expect(group, 3, 2); /* late */
    assert_false(replica_group_listens_to(group, 3, 3));
    assert_true(replica_group_listens_to(group, 3, 4));
    assert_true(replica_group_listens_to(group, 2, 0));
    for (uint32_t node_id = 10; node_id < 50; node_id++) { /* places of strangers are used again */
        replica_group_expect(group, node_id, 7);
        assert_false(replica_group_listens_to(group, node_id, 6));
    }
}

/* The same members may be committed again after a later decision, but never after an earlier one.
 */
static void epochs_of_memberships_never_fall(void **state)
{
    (void)state;
    struct replica_group_spec spec = nodes_spec(cluster, 0, 1001, 1);
    assert_int_equal(nodes_start_group(cluster, 0, &spec), REPLICA_OK);
    cluster->raft_group_id = 1001;
    nodes_run_until(cluster, nodes_have_leader);
    struct raft_membership members = {.voter_count = 1, .voters = {1}, .version = 5};
    struct replica_group_view view;
    change_membership(&members);
    replica_group_view(nodes_group(cluster, 0, 1001), &view);
    assert_int_equal(view.membership_version, 5);
    struct replica_group *group = nodes_group(cluster, 0, 1001);
    nodes_write(cluster, 1001, 1, 100); /* behind it, so it is committed */
    assert_int_equal(replica_propose_membership(group, &members), REPLICA_BAD_REQUEST);
    members.version = 4;
    members.learner_count = 1;
    members.learners[0] = 2;
    assert_int_equal(replica_propose_membership(group, &members), REPLICA_BAD_REQUEST);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(three_elect_and_replicate, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(large_batches_arrive, nodes_setup_three, nodes_teardown),
        cmocka_unit_test_setup_teardown(proposals_wait_while_unflushed_bytes_fill_their_limit,
                                        nodes_setup_three, nodes_teardown),
        cmocka_unit_test_setup_teardown(leader_lost_and_back, nodes_setup_three, nodes_teardown),
        cmocka_unit_test_setup_teardown(a_moved_start_reaches_every_replica_and_stays,
                                        nodes_setup_three, nodes_teardown),
        cmocka_unit_test_setup_teardown(an_uncommitted_move_of_the_start_is_undone,
                                        nodes_setup_three, nodes_teardown),
        cmocka_unit_test_setup_teardown(a_leader_that_fills_its_window_gets_the_large_one,
                                        nodes_setup_three, nodes_teardown),
        cmocka_unit_test_setup_teardown(a_shard_lends_its_large_window_to_one_group_at_a_time,
                                        nodes_setup_one, nodes_teardown),
        cmocka_unit_test_setup_teardown(damage_before_a_truncation_fails_only_the_replica,
                                        nodes_setup_three, nodes_teardown),
        cmocka_unit_test_setup_teardown(uncommitted_tail_is_replaced, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(restart_finds_everything, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(follower_catches_up_from_disk, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(many_groups_share_frames, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(read_barrier_needs_a_majority, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(backlog_moves_on_a_link_that_other_groups_fill,
                                        nodes_setup_three, nodes_teardown),
        cmocka_unit_test_setup_teardown(leadership_moves_on_request, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(a_transfer_that_is_given_up_is_reported, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(joining_replica_becomes_a_voter, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(no_voter_before_its_vote_is_durable, nodes_setup_three,
                                        nodes_teardown),
        cmocka_unit_test_setup_teardown(messages_of_earlier_incarnations_are_dropped,
                                        nodes_setup_three, nodes_teardown),
        cmocka_unit_test_setup_teardown(only_commit_notices_wait_for_another_frame,
                                        nodes_setup_three, nodes_teardown),
        cmocka_unit_test_setup_teardown(epochs_of_memberships_never_fall, nodes_setup_three,
                                        nodes_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
