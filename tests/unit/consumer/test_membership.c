/* SPDX-License-Identifier: Apache-2.0
 *
 * test_membership.c -- joining, syncing, heartbeats, leaving; the loss of a coordinator.
 */
#include "coordinator.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static void a_group_forms_and_only_the_leader_hears_of_all(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client bert;
    coordinator_init(&coordinator, 0);
    client_init(&anna, "anna");
    client_init(&bert, "bert");
    group_of_two(&coordinator, &anna, &bert);
    assert_int_equal(anna.join.member_count, 2);
    assert_int_equal(bert.join.member_count, 0);
    assert_int_equal(bert.join.leader.length, strlen(anna.member_id));
    assert_int_equal(client_heartbeat(&coordinator, &anna), WIRE_ERROR_NONE);
    assert_int_equal(client_heartbeat(&coordinator, &bert), WIRE_ERROR_NONE);

    bert.generation--;
    assert_int_equal(client_heartbeat(&coordinator, &bert), WIRE_ERROR_ILLEGAL_GENERATION);
    client_sync(&coordinator, &bert);
    assert_int_equal(bert.sync.error, WIRE_ERROR_ILLEGAL_GENERATION);
    bert.generation++;
    client_sync(&coordinator, &bert); /* again, as its answer was lost */
    assert_assigned(&bert);
    coordinator_free(&coordinator);
    client_free(&anna);
    client_free(&bert);
}

static void members_are_described_with_their_last_share_while_others_join(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client members[3];
    struct arena arena;
    struct consumer_group_view view;
    coordinator_init(&coordinator, 0);
    client_init(&members[0], "anna");
    client_init(&members[1], "bert");
    client_init(&members[2], "carl");
    group_of_two(&coordinator, &members[0], &members[1]);
    client_join(&coordinator, &members[2]);
    arena_init(&arena, 65536);
    assert_true(
        consumer_group_describe(coordinator.leader, members[0].join.group_id, &arena, &view));
    assert_string_equal(view.state, "PreparingRebalance");
    assert_int_equal(view.member_count, 3);
    for (int32_t i = 0; i < 3; i++) {
        assert_int_equal(view.members[i].metadata.length, 0);
        assert_int_equal(view.members[i].assignment.length > 0, i < 2);
    }
    arena_free(&arena);
    coordinator_free(&coordinator);
    for (size_t i = 0; i < 3; i++) {
        client_free(&members[i]);
    }
}

static void the_first_rebalance_waits_for_more_members(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client bert;
    coordinator_init(&coordinator, 3000);
    client_init(&anna, "anna");
    client_init(&bert, "bert");
    client_join(&coordinator, &anna);
    coordinator_pass(&coordinator, 2000);
    client_join(&coordinator, &bert);
    coordinator_pass(&coordinator, 2000);
    assert_int_equal(anna.joins_open, 1); /* somebody came: once more the delay */
    coordinator_pass(&coordinator, 2100);
    assert_int_equal(anna.joins_open, 0);
    assert_int_equal(bert.joins_open, 0);
    assert_int_equal(anna.generation, 1);
    assert_int_equal(bert.generation, 1);
    coordinator_free(&coordinator);
    client_free(&anna);
    client_free(&bert);
}

static void a_client_comes_back_with_the_id_it_is_given(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client lost;
    coordinator_init(&coordinator, 0);
    client_init(&anna, "anna");
    client_init(&lost, "lost");
    anna.requires_member_id = true;
    lost.requires_member_id = true;
    client_join(&coordinator, &anna);
    assert_int_equal(anna.join.error, WIRE_ERROR_MEMBER_ID_REQUIRED);
    assert_memory_equal(anna.member_id, "anna-", 5);
    client_join(&coordinator, &lost); /* and never comes back */
    client_join(&coordinator, &anna); /* the first of a group waits for nobody's promise */
    assert_int_equal(anna.join.error, WIRE_ERROR_NONE);
    assert_int_equal(anna.join.member_count, 1);
    struct client *members[] = {&anna};
    client_assign(&coordinator, &anna, members, 1);
    coordinator_commit(&coordinator);
    client_join(&coordinator, &anna);
    assert_int_equal(anna.joins_open, 1); /* a later rebalance does */
    coordinator_pass(&coordinator, 10100);
    assert_int_equal(anna.joins_open, 0);
    assert_int_equal(anna.join.error, WIRE_ERROR_NONE);
    client_join(&coordinator, &lost);
    assert_int_equal(lost.join.error, WIRE_ERROR_UNKNOWN_MEMBER_ID);
    coordinator_free(&coordinator);
    client_free(&anna);
    client_free(&lost);
}

static void a_silent_member_is_dropped_and_the_others_go_on(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client bert;
    coordinator_init(&coordinator, 0);
    client_init(&anna, "anna");
    client_init(&bert, "bert");
    group_of_two(&coordinator, &anna, &bert);
    for (int i = 0; i < 4; i++) {
        coordinator_pass(&coordinator, 3000);
        (void)client_heartbeat(&coordinator, &bert);
    }
    assert_int_equal(client_heartbeat(&coordinator, &anna), WIRE_ERROR_UNKNOWN_MEMBER_ID);
    assert_int_equal(client_heartbeat(&coordinator, &bert), WIRE_ERROR_REBALANCE_IN_PROGRESS);
    client_join(&coordinator, &bert);
    assert_int_equal(bert.join.error, WIRE_ERROR_NONE);
    assert_int_equal(bert.join.member_count, 1);
    coordinator_free(&coordinator);
    client_free(&anna);
    client_free(&bert);
}

static void a_member_that_waits_is_not_dropped(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client bert;
    struct client curt;
    coordinator_init(&coordinator, 0);
    client_init(&anna, "anna");
    client_init(&bert, "bert");
    client_init(&curt, "curt");
    group_of_two(&coordinator, &anna, &bert);
    client_join(&coordinator, &curt);
    client_join(&coordinator, &bert);
    for (int i = 0; i < 10; i++) { /* anna is busy, but alive; the others wait without heartbeats */
        coordinator_pass(&coordinator, 5000);
        assert_int_equal(client_heartbeat(&coordinator, &anna), WIRE_ERROR_REBALANCE_IN_PROGRESS);
    }
    assert_int_equal(bert.joins_open, 1);
    assert_int_equal(curt.joins_open, 1);
    coordinator_pass(&coordinator, 10100); /* the rebalance timeout: anna is left behind */
    assert_int_equal(bert.join.error, WIRE_ERROR_NONE);
    assert_int_equal(curt.join.error, WIRE_ERROR_NONE);
    assert_int_equal(client_heartbeat(&coordinator, &anna), WIRE_ERROR_UNKNOWN_MEMBER_ID);
    coordinator_free(&coordinator);
    client_free(&anna);
    client_free(&bert);
    client_free(&curt);
}

static void members_that_never_sync_are_dropped(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client bert;
    coordinator_init(&coordinator, 0);
    client_init(&anna, "anna");
    client_init(&bert, "bert");
    anna.session_timeout_ms = 1000000;
    client_join(&coordinator, &anna);
    client_join(&coordinator, &bert);
    client_join(&coordinator, &anna);
    client_sync(&coordinator, &bert); /* the leader never says who gets what */
    coordinator_pass(&coordinator, 60100);
    assert_int_equal(bert.syncs_open, 0);
    assert_int_equal(bert.sync.error, WIRE_ERROR_REBALANCE_IN_PROGRESS);
    assert_int_equal(client_heartbeat(&coordinator, &anna), WIRE_ERROR_UNKNOWN_MEMBER_ID);
    coordinator_free(&coordinator);
    client_free(&anna);
    client_free(&bert);
}

static void a_member_that_never_asks_for_its_share_is_dropped(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client bert;
    coordinator_init(&coordinator, 0);
    client_init(&anna, "anna");
    client_init(&bert, "bert");
    client_join(&coordinator, &anna);
    client_join(&coordinator, &bert);
    client_join(&coordinator, &anna);
    struct client *members[] = {&anna, &bert};
    client_assign(&coordinator, &anna, members, 2);
    coordinator_commit(&coordinator);
    assert_string_equal(group_state_text(coordinator.leader), "Stable");
    for (int i = 0; i < 12; i++) { /* bert heartbeats, but is stuck before SyncGroup */
        assert_int_equal(client_heartbeat(&coordinator, &anna), WIRE_ERROR_NONE);
        assert_int_equal(client_heartbeat(&coordinator, &bert), WIRE_ERROR_NONE);
        coordinator_pass(&coordinator, 5000);
    }
    coordinator_pass(&coordinator, 100);
    assert_int_equal(client_heartbeat(&coordinator, &bert), WIRE_ERROR_UNKNOWN_MEMBER_ID);
    assert_int_equal(client_heartbeat(&coordinator, &anna), WIRE_ERROR_REBALANCE_IN_PROGRESS);
    coordinator_free(&coordinator);
    client_free(&anna);
    client_free(&bert);
}

static void the_first_member_of_an_empty_group_says_what_it_is(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client worker;
    struct client second;
    coordinator_init(&coordinator, 0);
    client_init(&anna, "anna");
    client_init(&worker, "worker");
    client_init(&second, "second");
    worker.protocol_type = "connect";
    second.protocol_type = "connect";
    client_join(&coordinator, &anna);
    client_join(&coordinator, &worker);
    assert_int_equal(worker.join.error, WIRE_ERROR_INCONSISTENT_GROUP_PROTOCOL);
    assert_int_equal(client_leave(&coordinator, &anna), WIRE_ERROR_NONE);
    client_join(&coordinator, &worker);
    assert_int_equal(worker.join.error, WIRE_ERROR_NONE);
    assert_int_equal(worker.join.response_protocol_type.length, strlen("connect"));
    client_join(&coordinator, &second);
    assert_int_equal(second.joins_open, 1);
    client_join(&coordinator, &worker);
    assert_int_equal(second.join.error, WIRE_ERROR_NONE);
    coordinator_free(&coordinator);
    client_free(&anna);
    client_free(&worker);
    client_free(&second);
}

static void leaving_moves_the_group_on(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client bert;
    coordinator_init(&coordinator, 0);
    client_init(&anna, "anna");
    client_init(&bert, "bert");
    group_of_two(&coordinator, &anna, &bert);
    assert_int_equal(client_leave(&coordinator, &anna), WIRE_ERROR_NONE);
    assert_int_equal(client_leave(&coordinator, &anna), WIRE_ERROR_UNKNOWN_MEMBER_ID);
    client_join(&coordinator, &bert);
    assert_int_equal(bert.join.member_count, 1);
    assert_int_equal(client_leave(&coordinator, &bert), WIRE_ERROR_NONE);
    assert_string_equal(group_state_text(coordinator.leader), "Empty");
    coordinator_commit(&coordinator);
    coordinator_fail_over(&coordinator);
    assert_string_equal(group_state_text(coordinator.leader), "Empty");
    coordinator_free(&coordinator);
    client_free(&anna);
    client_free(&bert);
}

static void the_loss_of_a_coordinator_costs_no_rebalance(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client bert;
    struct client_commit commit;
    coordinator_init(&coordinator, 0);
    client_init(&anna, "anna");
    client_init(&bert, "bert");
    group_of_two(&coordinator, &anna, &bert);
    client_commit(&coordinator, &bert, &commit, 41);
    assert_int_equal(commit.error, -1000);
    coordinator_commit(&coordinator);
    assert_int_equal(commit.error, WIRE_ERROR_NONE);
    coordinator_fail_over(&coordinator);
    assert_string_equal(group_state_text(coordinator.leader), "Stable");
    coordinator_pass(&coordinator, 9000); /* within the session timeout */
    assert_int_equal(client_heartbeat(&coordinator, &anna), WIRE_ERROR_NONE);
    assert_int_equal(client_heartbeat(&coordinator, &bert), WIRE_ERROR_NONE);
    client_sync(&coordinator, &bert);
    assert_assigned(&bert);
    assert_int_equal(committed(coordinator.leader, "payments", 0), 41);
    assert_int_equal(committed(coordinator.leader, "payments", 1), -1);
    coordinator_free(&coordinator);
    client_free(&anna);
    client_free(&bert);
}

static void whoever_waits_at_the_lost_coordinator_is_told(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client bert;
    coordinator_init(&coordinator, 0);
    client_init(&anna, "anna");
    client_init(&bert, "bert");
    client_join(&coordinator, &anna);
    struct client *members[] = {&anna};
    client_assign(&coordinator, &anna, members, 1);
    client_join(&coordinator, &bert);
    coordinator_fail_over(&coordinator);
    assert_int_equal(anna.sync.error, WIRE_ERROR_REBALANCE_IN_PROGRESS);
    assert_int_equal(bert.join.error, WIRE_ERROR_NOT_COORDINATOR);
    assert_int_equal(client_heartbeat(&coordinator, &anna), WIRE_ERROR_UNKNOWN_MEMBER_ID);
    consumer_table_follow(coordinator.leader);
    assert_int_equal(client_heartbeat(&coordinator, &anna), WIRE_ERROR_NOT_COORDINATOR);
    consumer_table_lead(coordinator.leader);
    coordinator_free(&coordinator);
    client_free(&anna);
    client_free(&bert);
}

static void an_assignment_that_is_not_kept_is_not_told(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    coordinator_init(&coordinator, 0);
    client_init(&anna, "anna");
    client_join(&coordinator, &anna);
    struct client *members[] = {&anna};
    client_assign(&coordinator, &anna, members, 1);
    coordinator_fail(&coordinator, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(anna.sync.error, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_string_equal(group_state_text(coordinator.leader), "PreparingRebalance");
    client_join(&coordinator, &anna);
    assert_int_equal(anna.join.error, WIRE_ERROR_NONE);
    coordinator_free(&coordinator);
    client_free(&anna);
}

static void members_agree_on_a_protocol_or_stay_out(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client bert;
    struct client odd;
    coordinator_init(&coordinator, 0);
    client_init(&anna, "anna");
    client_init(&bert, "bert");
    client_init(&odd, "odd");
    anna.protocols[0] = "sticky";
    anna.protocols[1] = "range";
    bert.protocols[0] = "range";
    odd.protocols[0] = "own";
    group_of_two(&coordinator, &anna, &bert);
    assert_int_equal(bert.join.response_protocol.length, 5);
    assert_memory_equal(bert.join.response_protocol.data, "range", 5);
    client_join(&coordinator, &odd);
    assert_int_equal(odd.join.error, WIRE_ERROR_INCONSISTENT_GROUP_PROTOCOL);
    odd.protocols[0] = "range";
    odd.session_timeout_ms = 5999;
    client_join(&coordinator, &odd);
    assert_int_equal(odd.join.error, WIRE_ERROR_INVALID_SESSION_TIMEOUT);
    odd.session_timeout_ms = 1800001;
    client_join(&coordinator, &odd);
    assert_int_equal(odd.join.error, WIRE_ERROR_INVALID_SESSION_TIMEOUT);
    strcpy(odd.member_id, "invented");
    odd.session_timeout_ms = 6000;
    client_join(&coordinator, &odd);
    assert_int_equal(odd.join.error, WIRE_ERROR_UNKNOWN_MEMBER_ID);
    coordinator_free(&coordinator);
    client_free(&anna);
    client_free(&bert);
    client_free(&odd);
}

static void a_full_group_takes_nobody(void **state)
{
    (void)state;
    enum { MEMBERS = 9 }; /* one more than the limit */
    struct coordinator coordinator;
    struct client clients[MEMBERS];
    coordinator_init(&coordinator, 3000);
    for (int i = 0; i < MEMBERS; i++) {
        client_init(&clients[i], "client");
        client_join(&coordinator, &clients[i]);
    }
    assert_int_equal(clients[MEMBERS - 1].join.error, WIRE_ERROR_GROUP_MAX_SIZE_REACHED);
    coordinator_pass(&coordinator, 10000);
    for (int i = 0; i < MEMBERS - 1; i++) {
        assert_int_equal(clients[i].join.error, WIRE_ERROR_NONE);
    }
    coordinator_free(&coordinator);
    for (int i = 0; i < MEMBERS; i++) {
        client_free(&clients[i]);
    }
}

static void a_full_group_takes_a_replacement_while_it_rebalances(void **state)
{
    (void)state;
    enum { MEMBERS = 8 }; /* the limit */
    struct coordinator coordinator;
    struct client clients[MEMBERS];
    struct client new;
    coordinator_init(&coordinator, 3000);
    for (int i = 0; i < MEMBERS; i++) {
        client_init(&clients[i], "client");
        client_join(&coordinator, &clients[i]);
    }
    client_init(&new, "new");
    coordinator_pass(&coordinator, 10000);
    struct client *leader[] = {&clients[0]};
    client_assign(&coordinator, &clients[0], leader, 1);
    coordinator_commit(&coordinator);
    client_join(&coordinator, &new);
    assert_int_equal(new.join.error, WIRE_ERROR_GROUP_MAX_SIZE_REACHED);
    for (int i = 0; i < MEMBERS - 1; i++) { /* all but the last join again */
        client_join(&coordinator, &clients[i]);
    }
    client_join(&coordinator, &new);
    assert_int_equal(new.joins_open, 1);
    client_join(&coordinator, &clients[MEMBERS - 1]); /* too late: its place is taken */
    assert_int_equal(clients[MEMBERS - 1].join.error, WIRE_ERROR_GROUP_MAX_SIZE_REACHED);
    assert_int_equal(clients[MEMBERS - 1].join.response_member_id.length, 0);
    assert_int_equal(new.join.error, WIRE_ERROR_NONE);
    assert_int_equal(new.generation, clients[0].generation);
    coordinator_free(&coordinator);
    for (int i = 0; i < MEMBERS; i++) {
        client_free(&clients[i]);
    }
    client_free(&new);
}

static void a_new_member_that_is_never_answered_is_given_up(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client bert;
    struct client curt;
    coordinator_init(&coordinator, 0);
    client_init(&anna, "anna");
    client_init(&bert, "bert");
    client_init(&curt, "curt");
    anna.rebalance_timeout_ms = 1000000;
    group_of_two(&coordinator, &anna, &bert);
    client_join(&coordinator, &curt);
    for (int i = 0; i < 100; i++) {
        coordinator_pass(&coordinator, 3100);
        (void)client_heartbeat(&coordinator, &anna);
        (void)client_heartbeat(&coordinator, &bert);
    }
    assert_int_equal(curt.joins_open, 0);
    assert_int_equal(curt.join.error, WIRE_ERROR_UNKNOWN_MEMBER_ID);
    coordinator_free(&coordinator);
    client_free(&anna);
    client_free(&bert);
    client_free(&curt);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_group_forms_and_only_the_leader_hears_of_all),
        cmocka_unit_test(members_are_described_with_their_last_share_while_others_join),
        cmocka_unit_test(the_first_rebalance_waits_for_more_members),
        cmocka_unit_test(a_client_comes_back_with_the_id_it_is_given),
        cmocka_unit_test(a_silent_member_is_dropped_and_the_others_go_on),
        cmocka_unit_test(a_member_that_waits_is_not_dropped),
        cmocka_unit_test(members_that_never_sync_are_dropped),
        cmocka_unit_test(a_member_that_never_asks_for_its_share_is_dropped),
        cmocka_unit_test(the_first_member_of_an_empty_group_says_what_it_is),
        cmocka_unit_test(leaving_moves_the_group_on),
        cmocka_unit_test(the_loss_of_a_coordinator_costs_no_rebalance),
        cmocka_unit_test(whoever_waits_at_the_lost_coordinator_is_told),
        cmocka_unit_test(an_assignment_that_is_not_kept_is_not_told),
        cmocka_unit_test(members_agree_on_a_protocol_or_stay_out),
        cmocka_unit_test(a_full_group_takes_nobody),
        cmocka_unit_test(a_full_group_takes_a_replacement_while_it_rebalances),
        cmocka_unit_test(a_new_member_that_is_never_answered_is_given_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
