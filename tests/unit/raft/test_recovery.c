/* SPDX-License-Identifier: Apache-2.0
 *
 * test_recovery.c -- one core in a recovery that an operator orders: when it is refused, and how it
 * ends.  The scenarios "recovery-..." and "newest-copy-..." show whole groups.
 */
#include "raft_fixture.h"

#define CAMPAIGNS_AT_MAX 200 /* more than a recovery makes */

static const uint32_t lost[] = {2, 3, 4, 5};

static struct raft *new_node(uint32_t node_id, uint32_t voter_count)
{
    struct raft_options options = fixture_options(node_id);
    struct raft_state new_group = fixture_state(voter_count);
    return raft_new(&options, &new_group, 0);
}

static void let_a_deadline_pass(struct raft *raft)
{
    raft_tick(raft, raft_due_ticks(raft));
    fixture_drain(raft);
}

static void non_voter_cannot_recover_the_group(void **state)
{
    (void)state;
    struct raft *raft = new_node(4, 3);
    assert_int_equal(raft_can_recover(raft, lost, 2), RAFT_NOT_READY);
    assert_int_equal(raft_recover(raft, lost, 2, 1), RAFT_NOT_READY);
    assert_false(raft_is_recovering(raft));
    raft_free(raft);
}

/* Node 5 is not declared lost and does not answer, and no node may lead without its vote. */
static void recovery_ends_when_the_survivors_never_agree(void **state)
{
    (void)state;
    struct raft *raft = new_node(1, 5);
    uint32_t campaigns = 0;
    assert_int_equal(raft_recover(raft, lost, 3, 1), RAFT_OK);
    for (; raft_is_recovering(raft) && campaigns < CAMPAIGNS_AT_MAX; campaigns++) {
        let_a_deadline_pass(raft);
    }
    assert_in_range(campaigns, 10, CAMPAIGNS_AT_MAX - 1);
    assert_int_equal(raft_term(raft), 0);
    assert_int_equal(raft_role(raft), RAFT_FOLLOWER);
    raft_free(raft);
}

/* The operator learns that node 5 is lost as well. */
static void second_recovery_request_replaces_the_first(void **state)
{
    (void)state;
    struct raft *raft = new_node(1, 5);
    assert_int_equal(raft_recover(raft, lost, 3, 1), RAFT_OK);
    for (int i = 0; i < 20; i++) {
        let_a_deadline_pass(raft);
    }
    assert_int_not_equal(raft_role(raft), RAFT_LEADER);
    assert_int_equal(raft_recover(raft, lost, 4, 1), RAFT_OK);
    for (int i = 0; i < 20 && raft_role(raft) != RAFT_LEADER; i++) {
        let_a_deadline_pass(raft);
    }
    assert_int_equal(raft_role(raft), RAFT_LEADER);
    assert_false(raft_is_recovering(raft));
    assert_int_equal(raft_membership(raft)->voter_count, 1);
    assert_int_equal(raft_membership(raft)->voters[0], 1);
    raft_free(raft);
}

static void refuse_as_voteless(struct raft *raft, uint32_t from)
{
    fixture_receive(
        raft,
        (struct raft_message){
            .kind = RAFT_MESSAGE_PRE_VOTE_REPLY, .from = from, .to = 1, .hint_term = 77},
        raft_due_ticks(raft) - 1);
    fixture_drain(raft);
}

static void candidate_learns_which_voters_have_no_vote(void **state)
{
    (void)state;
    struct raft *raft = new_node(1, 3);
    for (uint32_t voter = 2; voter <= 3; voter++) {
        assert_false(raft_lacks_votes(raft));
        while (raft_role(raft) != RAFT_PRE_CANDIDATE) {
            let_a_deadline_pass(raft);
        }
        refuse_as_voteless(raft, voter);
        assert_true(raft_is_voteless(raft, voter));
    }
    assert_true(raft_lacks_votes(raft));
    raft_free(raft);
}

/* ---- From the newest copy ---- */

/* Node 2 of three, without a vote, whose log is one entry of term 1. */
static struct raft *new_voteless_node(void)
{
    static const struct raft_term_span span = {.term = 1, .first_index = 1};
    struct raft_options options = fixture_options(2);
    struct raft_state found = fixture_state(3);
    options.may_vote = false;
    found.term = 1;
    found.last_index = 1;
    found.span_count = 1;
    found.spans = &span;
    return raft_new(&options, &found, 0);
}

/* Returns the last message that the node wants to send. */
static struct raft_message take_message(struct raft *raft)
{
    struct raft_effects effects;
    assert_true(raft_collect(raft, &effects));
    assert_int_not_equal(effects.message_count, 0);
    struct raft_message message = effects.messages[effects.message_count - 1];
    raft_release(raft, &effects);
    return message;
}

/* Returns the id of the comparison that the order begins. */
static uint64_t order(struct raft *raft, const uint32_t *nodes, uint32_t count)
{
    assert_int_equal(raft_recover_from_newest(raft, nodes, count, 0), RAFT_OK);
    return take_message(raft).barrier;
}

static void hear_yield(struct raft *raft, uint32_t from, uint64_t id)
{
    fixture_receive(raft,
                    (struct raft_message){.kind = RAFT_MESSAGE_PRE_VOTE_REPLY,
                                          .from = from,
                                          .to = 2,
                                          .barrier = id,
                                          .hint_term = 77,
                                          .granted = true,
                                          .forced = true},
                    0);
}

/* Node 3 tells a recovery where its log ends. */
static void hear_log_end(struct raft *raft, uint32_t to, uint64_t index)
{
    fixture_receive(raft,
                    (struct raft_message){.kind = RAFT_MESSAGE_PRE_VOTE_REPLY,
                                          .from = 3,
                                          .to = to,
                                          .index = index,
                                          .index_term = index > 0,
                                          .forced = true},
                    0);
}

static bool yields_to(struct raft *raft, uint32_t from, uint64_t index)
{
    fixture_receive(raft,
                    (struct raft_message){.kind = RAFT_MESSAGE_PRE_VOTE,
                                          .from = from,
                                          .to = 2,
                                          .index = index,
                                          .index_term = index > 0,
                                          .barrier = 1,
                                          .forced = true},
                    0);
    return take_message(raft).granted;
}

static bool wins_soon(struct raft *raft)
{
    for (int i = 0; i < 10; i++) {
        let_a_deadline_pass(raft);
    }
    return raft_is_vote_proven(raft);
}

static struct raft *new_winner(void)
{
    struct raft *raft = new_voteless_node();
    uint64_t id = order(raft, NULL, 0);
    hear_yield(raft, 1, id);
    hear_yield(raft, 3, id);
    assert_true(wins_soon(raft));
    return raft;
}

static void only_answers_of_members_to_this_order_count(void **state)
{
    (void)state;
    struct raft *raft = new_voteless_node();
    hear_yield(raft, 3, 0);
    uint64_t id = order(raft, NULL, 0);
    hear_yield(raft, 1, id);
    hear_yield(raft, 3, id + 1);
    hear_yield(raft, 4, id);
    assert_false(wins_soon(raft));
    hear_yield(raft, 3, id);
    assert_true(wins_soon(raft));
    raft_free(raft);
}

static void replica_yields_until_the_newer_copy_is_declared_lost(void **state)
{
    (void)state;
    static const uint32_t gone[] = {1, 3, 4};
    struct raft *raft = new_voteless_node();
    (void)order(raft, gone, 2);
    assert_true(yields_to(raft, 4, 2));
    assert_false(wins_soon(raft));
    (void)order(raft, gone, 3);
    assert_true(wins_soon(raft));
    raft_free(raft);
}

static void winner_yields_to_nobody_and_leads_when_its_vote_is_stored(void **state)
{
    (void)state;
    struct raft *raft = new_winner();
    assert_false(yields_to(raft, 4, 2));
    assert_int_equal(raft_role(raft), RAFT_FOLLOWER);
    raft_return_vote(raft, 0);
    assert_false(raft_is_vote_proven(raft));
    assert_int_equal(raft_recover_from_newest(raft, NULL, 0, 0), RAFT_OK); /* changes nothing */
    hear_log_end(raft, 2, 5);
    fixture_drain(raft);
    assert_true(raft_is_ready_leader(raft));
    assert_int_equal(raft_membership(raft)->voter_count, 1);
    raft_free(raft);
}

static void recovery_ends_when_a_voter_without_a_vote_is_ahead(void **state)
{
    (void)state;
    struct raft *raft = new_node(1, 3);
    let_a_deadline_pass(raft);
    refuse_as_voteless(raft, 3);
    hear_log_end(raft, 1, 5); /* belongs to no recovery */
    assert_int_equal(raft_recover(raft, lost, 1, 1), RAFT_OK);
    raft_tick(raft, raft_due_ticks(raft));
    struct raft_effects effects;
    assert_true(raft_collect(raft, &effects));
    assert_true(effects.messages[0].forced && effects.messages[0].to == 3);
    raft_release(raft, &effects);
    hear_log_end(raft, 1, 0);
    assert_true(raft_is_recovering(raft));
    hear_log_end(raft, 1, 5);
    assert_false(raft_is_recovering(raft));
    raft_free(raft);
}

static void only_a_sole_voter_gets_its_vote_by_the_order_of_its_host(void **state)
{
    (void)state;
    static const struct raft_membership memberships[] = {{.voter_count = 2, .voters = {2, 3}},
                                                         {.voter_count = 1, .voters = {3}},
                                                         {.voter_count = 1, .voters = {2}}};
    for (int i = 0; i < 3; i++) {
        const struct raft_state found = {
            .first_index = 1, .membership = memberships[i], .membership_committed = memberships[i]};
        struct raft_options options = fixture_options(2);
        options.may_vote = false;
        struct raft *raft = raft_new(&options, &found, 0);
        assert_int_equal(raft_order_sole_vote(raft), i == 2);
        assert_int_equal(raft_is_vote_proven(raft), i == 2);
        if (i == 2) {
            raft_return_vote(raft, 0);
            let_a_deadline_pass(raft);
            fixture_drain(raft);
            assert_int_equal(raft_role(raft), RAFT_LEADER);
        }
        raft_free(raft);
    }
}

static void vote_that_returns_during_a_comparison_does_not_win_it(void **state)
{
    (void)state;
    const struct raft_membership sole = {
        .voter_count = 1, .voters = {2}, .learner_count = 1, .learners = {3}};
    const struct raft_state found = {
        .first_index = 1, .membership = sole, .membership_committed = sole};
    struct raft_options options = fixture_options(2);
    options.may_vote = false;
    struct raft *raft = raft_new(&options, &found, 0);
    assert_int_equal(raft_recover_from_newest(raft, NULL, 0, 0), RAFT_OK);
    assert_true(raft_order_sole_vote(raft));
    raft_return_vote(raft, 0);
    assert_int_equal(raft_role(raft), RAFT_FOLLOWER);
    raft_free(raft);
}

static void winner_must_win_again_under_a_later_order(void **state)
{
    (void)state;
    struct raft *raft = new_winner();
    (void)order(raft, lost + 1, 1);
    assert_false(raft_is_vote_proven(raft));
    raft_free(raft);
}

static void winner_that_hears_a_leader_needs_its_proof(void **state)
{
    (void)state;
    struct raft *raft = new_winner();
    fixture_receive(
        raft, (struct raft_message){.kind = RAFT_MESSAGE_HEARTBEAT, .from = 1, .to = 2, .term = 5},
        0);
    assert_false(raft_is_vote_proven(raft));
    raft_free(raft);
}

/* Such a replica has been filled up to an entry before its first membership. */
static void replica_without_members_yields_to_no_shorter_log(void **state)
{
    (void)state;
    static const struct raft_term_span span = {.term = 1, .first_index = 1};
    const struct raft_state found = {
        .term = 1, .first_index = 1, .last_index = 1, .spans = &span, .span_count = 1};
    struct raft_options options = fixture_options(2);
    struct raft *raft = raft_new(&options, &found, 0);
    assert_false(yields_to(raft, 1, 0));
    assert_true(yields_to(raft, 3, 1));
    raft_free(raft);
}

static uint64_t recovery_index_after(uint32_t voters_before, uint32_t voters_after)
{
    static const struct raft_term_span span = {.term = 1, .first_index = 1};
    const struct raft_state found = {.term = 1,
                                     .first_index = 1,
                                     .last_index = 2,
                                     .spans = &span,
                                     .span_count = 1,
                                     .membership = fixture_state(voters_after).membership,
                                     .membership_index = 2,
                                     .membership_committed =
                                         fixture_state(voters_before).membership};
    struct raft_options options = fixture_options(1);
    struct raft *raft = raft_new(&options, &found, 0);
    uint64_t index = raft_recovery_index(raft);
    raft_free(raft);
    return index;
}

static void restarted_node_finds_a_recovery_in_its_log(void **state)
{
    (void)state;
    struct raft *founder = new_node(1, 1);
    assert_int_equal(raft_recovery_index(founder), 0);
    raft_free(founder);
    for (uint32_t before = 1; before <= 5; before++) {
        for (uint32_t after = 1; after <= before + 1; after++) {
            assert_int_equal(recovery_index_after(before, after),
                             after > before / 2 && after > 1 ? 0 : 2);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(non_voter_cannot_recover_the_group),
        cmocka_unit_test(recovery_ends_when_the_survivors_never_agree),
        cmocka_unit_test(second_recovery_request_replaces_the_first),
        cmocka_unit_test(candidate_learns_which_voters_have_no_vote),
        cmocka_unit_test(only_answers_of_members_to_this_order_count),
        cmocka_unit_test(replica_yields_until_the_newer_copy_is_declared_lost),
        cmocka_unit_test(winner_yields_to_nobody_and_leads_when_its_vote_is_stored),
        cmocka_unit_test(recovery_ends_when_a_voter_without_a_vote_is_ahead),
        cmocka_unit_test(only_a_sole_voter_gets_its_vote_by_the_order_of_its_host),
        cmocka_unit_test(vote_that_returns_during_a_comparison_does_not_win_it),
        cmocka_unit_test(winner_must_win_again_under_a_later_order),
        cmocka_unit_test(restarted_node_finds_a_recovery_in_its_log),
        cmocka_unit_test(winner_that_hears_a_leader_needs_its_proof),
        cmocka_unit_test(replica_without_members_yields_to_no_shorter_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
