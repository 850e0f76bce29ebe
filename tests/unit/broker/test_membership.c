/* SPDX-License-Identifier: Apache-2.0
 *
 * test_membership.c -- tests how the controller group gets its founders, which of its members
 * changes next, and which replicas count as waiting for a vote.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include "base/prng.h"
#include "broker/controller/controller_members.h"
#include "broker/controller/founding.h"
#include "broker/fitness/vote_census.h"
#include "cluster/feature.h"
#include "cluster/racks.h"

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

/* ---- Founding ---- */

static struct uuid directory(uint64_t number)
{
    return uuid_from_random(7, number);
}

static struct founding_response empty(uint32_t broker_id)
{
    return (struct founding_response){broker_id, true, true, directory(broker_id)};
}

static void test_the_lowest_founds_when_all_are_empty(void **state)
{
    (void)state;
    struct data_directory_founder founders[DATA_DIRECTORY_FOUNDERS_MAX];
    struct uuid own = directory(1);
    struct founding_response others[] = {empty(5), empty(3)};
    assert_int_equal(founding_decide(1, &own, others, 2, founders), 3);
    assert_int_equal(founders[0].broker_id, 1);
    assert_int_equal(founders[1].broker_id, 3);
    assert_int_equal(founders[2].broker_id, 5);
    assert_true(uuid_equal(&founders[2].directory_id, &others[0].directory_id));
    assert_int_equal(founding_decide(1, &own, NULL, 0, founders), 1);
}

static void test_other_controllers_found_no_group(void **state)
{
    (void)state;
    struct data_directory_founder founders[DATA_DIRECTORY_FOUNDERS_MAX];
    struct uuid own = directory(2);
    struct founding_response others[] = {empty(1), empty(3)};
    assert_int_equal(founding_decide(2, &own, others, 2, founders), 0);
    others[0] = empty(4);
    assert_int_equal(founding_decide(2, &own, others, 2, founders), 3);
    others[1].has_responded = false;
    assert_int_equal(founding_decide(2, &own, others, 2, founders), 0);
    others[1] = empty(3);
    others[1].is_agreed = false;
    assert_int_equal(founding_decide(2, &own, others, 2, founders), 0);
}

/* ---- Members ---- */

struct world {
    struct cluster_metadata *metadata;
    struct replica_group_view view;
    uint32_t withdrawn; /* 0: none */
    uint32_t dead;
    char racks[40]; /* a letter by broker id; 0: none */
};

static void apply(struct cluster_metadata *metadata, struct wire_writer *record)
{
    struct cluster_change change;
    assert_true(cluster_apply(metadata, record->buf->data, wire_writer_length(record), &change));
    wire_writer_free(record);
}

static void add_broker(struct world *world, uint32_t id)
{
    struct wire_writer record;
    struct cluster_problem problem;
    struct cluster_broker broker = {
        .id = id, .kafka_port = 1, .peer_port = 2, .rack = {world->racks[id]}};
    snprintf(broker.kafka_host, sizeof broker.kafka_host, "k");
    snprintf(broker.peer_host, sizeof broker.peer_host, "p");
    wire_writer_init(&record, 64);
    cluster_plan_register_broker(world->metadata, &broker, NULL, &record, &problem);
    apply(world->metadata, &record);
}

static void leave(struct world *world, uint32_t id)
{
    struct wire_writer record;
    struct cluster_problem problem;
    wire_writer_init(&record, 64);
    cluster_plan_decommission_broker(world->metadata, id, &record, &problem);
    apply(world->metadata, &record);
}

/* Registers brokers 1 to count.  Broker 1 is the only member and leads. */
static struct world world_new(uint32_t count)
{
    struct world world = {.metadata = cluster_metadata_new()};
    struct wire_writer record;
    wire_writer_init(&record, 64);
    assert_true(cluster_features_write_raise(
        world.metadata, (int16_t[CLUSTER_FEATURES]){CLUSTER_LEVEL_NEWEST}, &record));
    apply(world.metadata, &record);
    for (uint32_t id = 1; id <= count; id++) {
        add_broker(&world, id);
    }
    world.view = (struct replica_group_view){
        .leader = 1,
        .commit_index = 10,
        .member_count = 1,
        .members = {{.node_id = 1, .is_voter = true, .is_active = true, .match_index = 10}},
    };
    return world;
}

static struct replica_member_view *member(struct world *world, uint32_t id)
{
    for (uint32_t i = 0; i < world->view.member_count; i++) {
        if (world->view.members[i].node_id == id) {
            return &world->view.members[i];
        }
    }
    return NULL;
}

static enum controller_standing standing_of(const void *context, uint32_t id)
{
    const struct world *world = context;
    const struct replica_member_view *found = NULL;
    (void)member_role_of(&world->view, id, &found);
    return id == world->dead                   ? CONTROLLER_STANDING_DEAD
           : found == NULL || found->is_active ? CONTROLLER_STANDING_LIVE
                                               : CONTROLLER_STANDING_DOWN;
}

/* Takes one step in a group whose members catch up at once.  Returns false when there is none. */
static bool step(struct world *world, uint32_t lost)
{
    struct controller_members_step next;
    struct raft_membership members;
    const struct controller_members_news news = {lost, world->withdrawn, standing_of, world};
    if (!controller_members_next(world->metadata, &world->view, &news, &next)) {
        return false;
    }
    if (next.is_transfer) {
        assert_true(member(world, next.broker_id)->is_voter);
        world->view.leader = next.broker_id;
        return true;
    }
    assert_true(membership_step(&world->view, next.broker_id, next.role, 0, &members));
    assert_int_not_equal(next.broker_id, world->view.leader);
    struct replica_group_view before = world->view;
    world->view.member_count = 0;
    for (uint32_t i = 0; i < members.voter_count + members.learner_count; i++) {
        bool is_voter = i < members.voter_count;
        uint32_t id = is_voter ? members.voters[i] : members.learners[i - members.voter_count];
        bool was_away = false;
        for (uint32_t j = 0; j < before.member_count; j++) {
            was_away =
                was_away || (before.members[j].node_id == id && !before.members[j].is_active);
        }
        world->view.members[world->view.member_count++] =
            (struct replica_member_view){.node_id = id,
                                         .is_voter = is_voter,
                                         .is_active = !was_away,
                                         .match_index = 10,
                                         .caught_up_ns_ago = UINT64_MAX};
    }
    return true;
}

static void settle(struct world *world)
{
    for (int steps = 0; step(world, 0); steps++) {
        assert_true(steps < 100);
    }
}

static uint32_t voters(const struct world *world)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < world->view.member_count; i++) {
        count += world->view.members[i].is_voter ? 1 : 0;
    }
    return count;
}

static void test_voters_follow_the_brokers(void **state)
{
    (void)state;
    static const uint32_t wanted[] = {1, 2, 3, 3, 5, 5, 5};
    for (uint32_t count = 1; count <= 7; count++) {
        struct world world = world_new(count);
        settle(&world);
        assert_int_equal(world.view.member_count, count);
        assert_int_equal(voters(&world), wanted[count - 1]);
        cluster_metadata_free(world.metadata);
    }
}

static void test_an_even_number_of_voters_does_not_last(void **state)
{
    (void)state;
    struct world world = world_new(3);
    settle(&world);
    add_broker(&world, 4);
    add_broker(&world, 5);
    assert_true(step(&world, 0));
    assert_true(step(&world, 0));
    member(&world, 5)->match_index = 9; /* broker has not caught up */
    settle(&world);
    assert_int_equal(voters(&world), 3);
    member(&world, 5)->match_index = 10;
    settle(&world);
    assert_int_equal(voters(&world), 5);
    cluster_metadata_free(world.metadata);
}

static void test_a_leaving_leader_transfers_its_leadership(void **state)
{
    (void)state;
    struct world world = world_new(4);
    settle(&world);
    leave(&world, 1);
    settle(&world);
    assert_int_not_equal(world.view.leader, 1);
    assert_int_equal(voters(&world), 3);
    assert_false(member(&world, 1)->is_voter); /* a learner until it is unregistered */
    cluster_metadata_free(world.metadata);
}

static void test_a_leaving_voter_keeps_its_vote_until_its_successor_has_one(void **state)
{
    (void)state;
    struct world world = world_new(4);
    settle(&world);
    member(&world, 4)->match_index = 9; /* the learner still lacks the order to leave */
    leave(&world, 2);
    assert_false(step(&world, 0));
    member(&world, 4)->match_index = 10;
    while (step(&world, 0)) {
        assert_true(voters(&world) >= 3);
    }
    assert_false(member(&world, 2)->is_voter);
    cluster_metadata_free(world.metadata);
}

static void test_two_leaving_voters_wait_for_two_successors(void **state)
{
    (void)state;
    struct world world = world_new(7);
    settle(&world);
    member(&world, 6)->match_index = 9;
    member(&world, 7)->match_index = 9;
    leave(&world, 2);
    leave(&world, 3);
    assert_false(step(&world, 0));
    member(&world, 6)->match_index = 10;
    assert_false(step(&world, 0));
    member(&world, 7)->match_index = 10;
    while (step(&world, 0)) {
        assert_true(voters(&world) >= 5);
    }
    assert_false(member(&world, 2)->is_voter || member(&world, 3)->is_voter);
    cluster_metadata_free(world.metadata);
}

static void test_a_leaving_voter_waits_for_no_successor_that_is_down(void **state)
{
    (void)state;
    struct world world = world_new(4);
    settle(&world);
    member(&world, 4)->is_active = false;
    leave(&world, 2);
    settle(&world);
    assert_false(member(&world, 2)->is_voter);
    cluster_metadata_free(world.metadata);
}

static void test_a_change_leaves_a_majority_that_answers(void **state)
{
    (void)state;
    struct world world = world_new(3);
    settle(&world);
    member(&world, 2)->is_active = false;
    leave(&world, 3);
    assert_false(
        step(&world, 0)); /* brokers 1 and 2 would remain, and one of them does not answer */
    member(&world, 2)->is_active = true;
    settle(&world);
    assert_int_equal(voters(&world), 2);
    cluster_metadata_free(world.metadata);
}

static void test_a_lost_disk_costs_the_vote_until_the_replica_is_filled(void **state)
{
    (void)state;
    struct world world = world_new(3);
    settle(&world);
    assert_true(step(&world, 3));
    assert_null(member(&world, 3));
    assert_true(step(&world, 0));
    assert_false(member(&world, 3)->is_voter);
    member(&world, 3)->match_index = 0;
    assert_false(step(&world, 0));
    member(&world, 3)->match_index = 10;
    settle(&world);
    assert_int_equal(voters(&world), 3);
    cluster_metadata_free(world.metadata);
}

/* The broker of a damaged replica is removed, and stays out until it has an empty replica.  Then it
 * becomes a learner first. */
static void test_a_withdrawn_replica_is_kept_out(void **state)
{
    (void)state;
    for (uint32_t count = 1; count <= 5; count++) {
        for (uint32_t withdrawn = 1; withdrawn <= count; withdrawn++) {
            struct world world = world_new(count);
            settle(&world);
            bool may_go = count > 1 && withdrawn != world.view.leader;
            world.withdrawn = withdrawn;
            settle(&world);
            assert_true((member(&world, withdrawn) == NULL) == may_go);
            world.withdrawn = 0;
            if (may_go) {
                assert_true(step(&world, 0));
                assert_false(member(&world, withdrawn)->is_voter);
            }
            settle(&world);
            assert_int_equal(world.view.member_count, count);
            assert_int_equal(voters(&world), controller_members_voters_wanted(world.metadata, 0));
            cluster_metadata_free(world.metadata);
        }
    }
    struct world world = world_new(3);
    settle(&world);
    world.withdrawn = 2;
    member(&world, 3)->is_active = false;
    settle(&world);
    assert_true(member(&world, 2)->is_voter); /* no majority would be left without broker 2 */
    cluster_metadata_free(world.metadata);
}

/* ---- Replicas that wait for a vote ---- */

static bool awaits(uint32_t brokers, const uint32_t *voters, uint32_t voter_count,
                   uint32_t broker_id, bool is_joining)
{
    struct world world = world_new(brokers);
    world.view.member_count = 0;
    for (uint32_t id = 1; id <= brokers; id++) {
        bool is_voter = false;
        for (uint32_t i = 0; i < voter_count; i++) {
            is_voter = is_voter || voters[i] == id;
        }
        world.view.members[world.view.member_count++] =
            (struct replica_member_view){.node_id = id, .is_voter = is_voter};
    }
    bool awaits = vote_census_awaits_controller(world.metadata, &world.view, broker_id, is_joining);
    cluster_metadata_free(world.metadata);
    return awaits;
}

static void test_a_broker_waits_for_the_vote_that_it_will_get(void **state)
{
    (void)state;
    static const uint32_t all[] = {1, 2, 3, 4, 5};
    static const uint32_t without_2[] = {1, 3, 4, 5};
    assert_false(awaits(3, all, 3, 3, false));
    assert_true(awaits(3, all, 3, 3, true)); /* a voter whose disk was lost */
    assert_true(awaits(3, all, 2, 3, false));
    assert_true(awaits(2, all, 1, 2, false));
    assert_false(awaits(4, all, 3, 4, false)); /* three of four brokers vote */
    assert_true(awaits(4, without_2, 2, 2, false));
    assert_false(awaits(5, all, 3, 4, false)); /* with the present brokers, four would vote */
    assert_true(awaits(5, without_2, 4, 2, false));
    assert_false(awaits(6, all, 5, 6, true)); /* another broker has got the vote */
}

/* A partition is reassigned from these brokers to broker 3, whose replica started empty. */
static bool awaits_move(uint32_t broker_id, uint32_t before, bool was_there)
{
    struct cluster_partition partition = {
        .replicas = {3, 1, 6},
        .states = {CLUSTER_REPLICA_ADDING, CLUSTER_REPLICA_REMOVING, CLUSTER_REPLICA_REMOVING},
        .replica_count = 1 + before};
    uint32_t position = 0;
    assert_true(cluster_partition_find_replica(&partition, broker_id, &position));
    return vote_census_awaits_move(&partition, position, was_there);
}

static void test_a_move_waits_for_votes_that_a_lost_disk_took(void **state)
{
    (void)state;
    assert_true(awaits_move(6, 2, true));
    assert_true(awaits_move(6, 2, false));
    assert_false(awaits_move(1, 1, true));  /* the only replica: no other broker can fill it */
    assert_false(awaits_move(3, 2, false)); /* a new replica is always empty */
    assert_true(awaits_move(3, 2, true));   /* the replica may have lost a vote */
}

static void assert_survives_any_rack(struct world *world)
{
    uint32_t ids[RAFT_MEMBERS_MAX];
    for (uint32_t i = 0; i < voters(world); i++) {
        ids[i] = world->view.members[i].node_id;
    }
    assert_int_equal(voters(world), controller_members_voters_wanted(world->metadata, 0));
    if (cluster_racks_can_spread(world->metadata, 3)) {
        assert_null(cluster_vital_rack(world->metadata, ids, voters(world)));
    }
}

static void test_voters_survive_any_rack_in_whatever_order_brokers_come(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 300; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        struct world world = world_new(0);
        for (uint32_t id = 1; id <= 30; id++) {
            world.racks[id] = (char)(id < seed % 20 ? 'a' : 'a' + prng_below(&prng, 2 + seed % 3));
            add_broker(&world, id);
            settle(&world);
            assert_survives_any_rack(&world);
        }
        world.dead = world.view.members[1].node_id;
        member(&world, world.dead)->is_active = false;
        settle(&world);
        assert_survives_any_rack(&world);
        assert_true(world.racks[world.dead] != 'a' || !member(&world, world.dead) ||
                    !member(&world, world.dead)->is_voter);
        cluster_metadata_free(world.metadata);
    }
}

static void test_a_dead_voter_that_is_alone_in_its_rack_is_replaced_until_it_returns(void **state)
{
    (void)state;
    struct world world = world_new(0);
    for (uint32_t id = 1; id <= 5; id++) {
        world.racks[id] = "aaabc"[id - 1];
        add_broker(&world, id);
        settle(&world);
    }
    assert_true(member(&world, 5)->is_voter);
    world.dead = 5;
    member(&world, 5)->is_active = false;
    settle(&world);
    assert_false(member(&world, 5)->is_voter);
    assert_int_equal(voters(&world), 3);
    world.dead = 0;
    member(&world, 5)->is_active = true;
    settle(&world);
    assert_survives_any_rack(&world);
    cluster_metadata_free(world.metadata);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_lowest_founds_when_all_are_empty),
        cmocka_unit_test(test_other_controllers_found_no_group),
        cmocka_unit_test(test_voters_follow_the_brokers),
        cmocka_unit_test(test_a_withdrawn_replica_is_kept_out),
        cmocka_unit_test(test_an_even_number_of_voters_does_not_last),
        cmocka_unit_test(test_a_leaving_leader_transfers_its_leadership),
        cmocka_unit_test(test_a_leaving_voter_keeps_its_vote_until_its_successor_has_one),
        cmocka_unit_test(test_two_leaving_voters_wait_for_two_successors),
        cmocka_unit_test(test_a_leaving_voter_waits_for_no_successor_that_is_down),
        cmocka_unit_test(test_a_change_leaves_a_majority_that_answers),
        cmocka_unit_test(test_a_lost_disk_costs_the_vote_until_the_replica_is_filled),
        cmocka_unit_test(test_a_broker_waits_for_the_vote_that_it_will_get),
        cmocka_unit_test(test_a_move_waits_for_votes_that_a_lost_disk_took),
        cmocka_unit_test(test_voters_survive_any_rack_in_whatever_order_brokers_come),
        cmocka_unit_test(test_a_dead_voter_that_is_alone_in_its_rack_is_replaced_until_it_returns),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
