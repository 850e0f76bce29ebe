/* SPDX-License-Identifier: Apache-2.0
 *
 * test_static_members.c -- members with an instance id that start anew.
 */
#include "coordinator.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

struct restart {
    struct coordinator coordinator;
    struct client anna;
    struct client bert;  /* pod-1 */
    struct client again; /* pod-1, started anew */
};

static void restart_init(struct restart *restart)
{
    coordinator_init(&restart->coordinator, 0);
    client_init(&restart->anna, "anna");
    client_init(&restart->bert, "bert");
    client_init(&restart->again, "bert");
    restart->bert.instance_id = "pod-1";
    restart->again.instance_id = "pod-1";
}

static void restart_free(struct restart *restart)
{
    coordinator_free(&restart->coordinator);
    client_free(&restart->anna);
    client_free(&restart->bert);
    client_free(&restart->again);
}

static void a_static_member_that_restarts_disturbs_nobody(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client bert;
    struct client again;
    coordinator_init(&coordinator, 0);
    client_init(&anna, "anna");
    client_init(&bert, "bert");
    client_init(&again, "bert");
    bert.instance_id = "pod-1";
    again.instance_id = "pod-1";
    group_of_two(&coordinator, &anna, &bert);
    client_join(&coordinator, &again);
    assert_int_equal(again.joins_open, 1); /* not before its id is kept */
    coordinator_commit(&coordinator);
    assert_int_equal(again.join.error, WIRE_ERROR_NONE);
    assert_int_equal(again.generation, bert.generation);
    assert_string_not_equal(again.member_id, bert.member_id);
    assert_string_equal(group_state_text(coordinator.leader), "Stable");
    client_sync(&coordinator, &again);
    assert_assigned(&again);
    assert_int_equal(client_heartbeat(&coordinator, &bert), WIRE_ERROR_FENCED_INSTANCE_ID);
    assert_int_equal(client_heartbeat(&coordinator, &anna), WIRE_ERROR_NONE);
    struct client_commit commit;
    client_commit(&coordinator, &bert, &commit, 7);
    assert_int_equal(commit.error, WIRE_ERROR_FENCED_INSTANCE_ID);

    coordinator_fail_over(&coordinator); /* the next coordinator knows the new id */
    assert_int_equal(client_heartbeat(&coordinator, &again), WIRE_ERROR_NONE);
    assert_int_equal(client_heartbeat(&coordinator, &bert), WIRE_ERROR_FENCED_INSTANCE_ID);
    coordinator_free(&coordinator);
    client_free(&anna);
    client_free(&bert);
    client_free(&again);
}

static void a_static_leader_that_restarts_skips_the_assignment(void **state)
{
    (void)state;
    struct coordinator coordinator;
    struct client anna;
    struct client bert;
    struct client again;
    coordinator_init(&coordinator, 0);
    client_init(&anna, "anna");
    client_init(&bert, "bert");
    client_init(&again, "anna");
    anna.instance_id = "pod-0";
    again.instance_id = "pod-0";
    group_of_two(&coordinator, &anna, &bert);
    client_join(&coordinator, &again); /* an old client: must not believe that it leads */
    coordinator_commit(&coordinator);
    assert_int_equal(again.join.leader.length, strlen(anna.member_id));
    assert_memory_equal(again.join.leader.data, anna.member_id, strlen(anna.member_id));
    assert_int_equal(again.join.member_count, 0);
    again.member_id[0] = '\0';
    again.can_skip_assignment = true;
    client_join(&coordinator, &again);
    coordinator_commit(&coordinator);
    assert_true(again.join.skip_assignment);
    assert_int_equal(again.join.member_count, 2);
    assert_string_equal(group_state_text(coordinator.leader), "Stable");
    coordinator_free(&coordinator);
    client_free(&anna);
    client_free(&bert);
    client_free(&again);
}

static void a_restart_that_is_not_kept_did_not_happen(void **state)
{
    (void)state;
    struct restart r;
    restart_init(&r);
    group_of_two(&r.coordinator, &r.anna, &r.bert);
    client_join(&r.coordinator, &r.again);
    coordinator_fail(&r.coordinator, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(r.again.join.error, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(r.again.join.response_member_id.length, 0);
    assert_int_equal(client_heartbeat(&r.coordinator, &r.bert), WIRE_ERROR_NONE);
    assert_int_equal(client_heartbeat(&r.coordinator, &r.anna), WIRE_ERROR_NONE);
    client_join(&r.coordinator, &r.again);
    coordinator_commit(&r.coordinator);
    assert_int_equal(r.again.join.error, WIRE_ERROR_NONE);
    assert_int_equal(client_heartbeat(&r.coordinator, &r.bert), WIRE_ERROR_FENCED_INSTANCE_ID);
    restart_free(&r);
}

/* Clients tell the leader their last generation and their partitions, so no process begins with
 * what the last one said. */
static void other_metadata_costs_no_rebalance(void **state)
{
    (void)state;
    struct restart r;
    restart_init(&r);
    r.anna.protocols[1] = "sticky";
    r.bert.protocols[1] = "sticky";
    r.again.protocols[1] = "sticky";
    group_of_two(&r.coordinator, &r.anna, &r.bert);
    r.again.topic = "refunds";
    client_join(&r.coordinator, &r.again);
    coordinator_commit(&r.coordinator);
    assert_int_equal(r.again.join.error, WIRE_ERROR_NONE);
    assert_int_equal(client_heartbeat(&r.coordinator, &r.anna), WIRE_ERROR_NONE);

    coordinator_fail_over(&r.coordinator); /* which knows of one protocol only */
    r.again.member_id[0] = '\0';
    client_join(&r.coordinator, &r.again);
    coordinator_commit(&r.coordinator);
    assert_int_equal(r.again.join.error, WIRE_ERROR_NONE);
    assert_int_equal(client_heartbeat(&r.coordinator, &r.anna), WIRE_ERROR_NONE);
    restart_free(&r);
}

static void another_choice_of_protocol_costs_a_rebalance(void **state)
{
    (void)state;
    struct restart r;
    restart_init(&r);
    r.anna.protocols[1] = "sticky";
    r.bert.protocols[1] = "sticky";
    r.again.protocols[0] = "sticky";
    group_of_two(&r.coordinator, &r.anna, &r.bert);
    client_join(&r.coordinator, &r.again);
    assert_int_equal(client_heartbeat(&r.coordinator, &r.anna), WIRE_ERROR_REBALANCE_IN_PROGRESS);
    client_join(&r.coordinator, &r.anna);
    coordinator_commit(&r.coordinator);
    assert_int_equal(r.again.join.error, WIRE_ERROR_NONE);
    assert_int_equal(r.again.join.response_protocol.length, strlen("sticky"));
    restart_free(&r);
}

static void two_that_restart_at_once_are_both_known_later(void **state)
{
    (void)state;
    struct restart r;
    struct client anna_again;
    restart_init(&r);
    client_init(&anna_again, "anna");
    r.anna.instance_id = "pod-0";
    anna_again.instance_id = "pod-0";
    group_of_two(&r.coordinator, &r.anna, &r.bert);
    client_join(&r.coordinator, &r.again);
    client_join(&r.coordinator, &anna_again);
    coordinator_commit(&r.coordinator);
    coordinator_fail_over(&r.coordinator);
    assert_int_equal(client_heartbeat(&r.coordinator, &r.again), WIRE_ERROR_NONE);
    assert_int_equal(client_heartbeat(&r.coordinator, &anna_again), WIRE_ERROR_NONE);
    restart_free(&r);
    client_free(&anna_again);
}

static void a_rebalance_answers_whoever_waits_for_the_log(void **state)
{
    (void)state;
    struct restart r;
    struct client curt;
    restart_init(&r);
    client_init(&curt, "curt");
    group_of_two(&r.coordinator, &r.anna, &r.bert);
    client_join(&r.coordinator, &r.again);
    client_join(&r.coordinator, &curt);
    coordinator_commit(&r.coordinator);
    assert_int_equal(r.again.joins_open, 1);
    client_join(&r.coordinator, &r.anna);
    assert_int_equal(r.again.join.error, WIRE_ERROR_NONE);
    assert_int_equal(r.again.generation, curt.generation);
    restart_free(&r);
    client_free(&curt);
}

static void a_restart_during_a_rebalance_is_known_to_the_next_coordinator(void **state)
{
    (void)state;
    struct restart r;
    struct client curt;
    restart_init(&r);
    client_init(&curt, "curt");
    group_of_two(&r.coordinator, &r.anna, &r.bert);
    client_join(&r.coordinator, &curt);
    client_join(&r.coordinator, &r.anna);
    client_join(&r.coordinator, &r.again);
    assert_int_equal(r.again.joins_open, 1); /* all are there, but its id is not kept yet */
    coordinator_commit(&r.coordinator);
    assert_int_equal(r.again.join.error, WIRE_ERROR_NONE);
    assert_int_equal(curt.join.error, WIRE_ERROR_NONE);
    coordinator_fail_over(&r.coordinator); /* before anybody said who gets what */
    assert_int_equal(client_heartbeat(&r.coordinator, &r.again), WIRE_ERROR_ILLEGAL_GENERATION);
    assert_int_equal(client_heartbeat(&r.coordinator, &r.bert), WIRE_ERROR_FENCED_INSTANCE_ID);
    restart_free(&r);
    client_free(&curt);
}

static void a_return_after_the_session_is_known_to_the_next_coordinator(void **state)
{
    (void)state;
    struct restart r;
    restart_init(&r);
    r.anna.session_timeout_ms = 60000;
    r.bert.session_timeout_ms = 6000;
    group_of_two(&r.coordinator, &r.anna, &r.bert);
    coordinator_pass(&r.coordinator, 8000);
    assert_int_equal(client_heartbeat(&r.coordinator, &r.anna), WIRE_ERROR_REBALANCE_IN_PROGRESS);
    client_join(&r.coordinator, &r.again);
    client_join(&r.coordinator, &r.anna);
    assert_int_equal(r.again.joins_open, 1); /* all are there, but its id is not kept yet */
    coordinator_commit(&r.coordinator);
    assert_int_equal(r.again.join.error, WIRE_ERROR_NONE);
    coordinator_fail_over(&r.coordinator); /* before anybody said who gets what */
    assert_int_equal(client_heartbeat(&r.coordinator, &r.again), WIRE_ERROR_ILLEGAL_GENERATION);
    restart_free(&r);
}

static void a_return_that_is_not_kept_did_not_happen(void **state)
{
    (void)state;
    struct restart r;
    restart_init(&r);
    r.anna.session_timeout_ms = 60000;
    r.bert.session_timeout_ms = 6000;
    group_of_two(&r.coordinator, &r.anna, &r.bert);
    coordinator_pass(&r.coordinator, 8000);
    client_join(&r.coordinator, &r.again);
    coordinator_fail(&r.coordinator, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(r.again.join.error, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    client_join(&r.coordinator, &r.anna);
    assert_int_equal(r.anna.join.error, WIRE_ERROR_NONE);
    assert_int_equal(r.anna.join.member_count, 1);
    restart_free(&r);
}

/* DescribeGroups shows the new id before the log has it. */
static void a_join_with_an_id_that_is_being_written_is_refused(void **state)
{
    (void)state;
    struct restart r;
    restart_init(&r);
    group_of_two(&r.coordinator, &r.anna, &r.bert);
    client_join(&r.coordinator, &r.again);
    snprintf(r.bert.member_id, sizeof r.bert.member_id, "pod-1-00000000-0000-0000-0000-%012d",
             r.coordinator.next_unique_id);
    client_join(&r.coordinator, &r.bert);
    assert_int_equal(r.bert.join.error, WIRE_ERROR_REBALANCE_IN_PROGRESS);
    coordinator_commit(&r.coordinator);
    assert_int_equal(client_heartbeat(&r.coordinator, &r.again), WIRE_ERROR_NONE);
    restart_free(&r);
}

static void a_predecessor_without_a_common_protocol_stays_away(void **state)
{
    (void)state;
    struct restart r;
    restart_init(&r);
    r.anna.protocols[1] = r.again.protocols[1] = "sticky";
    group_of_two(&r.coordinator, &r.anna, &r.bert);
    client_join(&r.coordinator, &r.again);
    r.anna.protocols[0] = "sticky";
    r.anna.protocols[1] = NULL;
    client_join(&r.coordinator, &r.anna);
    coordinator_fail(&r.coordinator, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(r.anna.joins_open, 0);
    assert_int_equal(r.anna.join.member_count, 1);
    restart_free(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_static_member_that_restarts_disturbs_nobody),
        cmocka_unit_test(a_static_leader_that_restarts_skips_the_assignment),
        cmocka_unit_test(a_restart_that_is_not_kept_did_not_happen),
        cmocka_unit_test(other_metadata_costs_no_rebalance),
        cmocka_unit_test(another_choice_of_protocol_costs_a_rebalance),
        cmocka_unit_test(two_that_restart_at_once_are_both_known_later),
        cmocka_unit_test(a_rebalance_answers_whoever_waits_for_the_log),
        cmocka_unit_test(a_restart_during_a_rebalance_is_known_to_the_next_coordinator),
        cmocka_unit_test(a_return_after_the_session_is_known_to_the_next_coordinator),
        cmocka_unit_test(a_return_that_is_not_kept_did_not_happen),
        cmocka_unit_test(a_join_with_an_id_that_is_being_written_is_refused),
        cmocka_unit_test(a_predecessor_without_a_common_protocol_stays_away),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
