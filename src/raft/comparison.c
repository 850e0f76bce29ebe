/* SPDX-License-Identifier: Apache-2.0
 *
 * comparison.c -- finds the most up-to-date log of a group in which too few replicas may vote, on
 * an operator's order.
 *
 * A replica that may have forgotten something keeps its log, but gets its vote back only from a
 * leader (vote_return.c).  When most replicas are in that state, no leader can be elected.  The
 * operator may then accept the loss of all that no copy holds any more:
 *
 *   1. Each replica that gets the order asks all members that it knows, once in an election
 *      timeout.  Learners and observers count, because their copies may be the newest.
 *   2. A replica yields to a log that is more up to date, or equal and of a lower id.  It yields
 *      only while it has the order itself, and then does not win.  So two replicas cannot both win,
 *      even if an old copy knows other members than the newest one.
 *   3. A replica wins when all members have yielded that are not declared lost, and the voters with
 *      a vote are no majority.  The first rounds only give the lost ones time to answer.
 *   4. The host durably notes that the winner may vote.
 *   5. The winner becomes the only voter, in a term above all that it has heard (recovery.c).  The
 *      other replicas return as learners.
 *
 * A crash after step 4 is safe.  The voters with a vote were no majority without the winner, so any
 * majority needs its vote, which no shorter log gets.
 *
 * Questions and answers are PRE_VOTE and PRE_VOTE_REPLY with `forced` set.  They change no vote.
 *
 * Invariant: a leader compares no logs.
 *
 * Locality: the shard of the group.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "raft/raft_private.h"

/* Rounds in which no replica wins. */
#define PROBING_ROUNDS 4
/* Rounds after which a comparison is given up. */
#define ROUNDS_MAX 64
/* Voters and learners of the latest membership, and voters of the one before. */
#define MEMBER_COPIES_MAX (3 * RAFT_MEMBERS_MAX)
/* The id in the questions of recovery.c, to which no replica yields. */
#define NO_COMPARISON 0

/* Another member's copy, as its latest answer describes it. */
struct copy {
    uint32_t node_id;
    bool is_declared_lost;
    bool is_newer; /* this node then waits for it, even if it is declared lost */
    bool has_yielded;
    bool has_vote;
    bool has_other_members; /* its latest membership is not this node's */
};

struct raft_comparison {
    uint64_t id; /* repeated in the responses, so that those to an earlier order do not count */
    uint64_t due_ticks;
    uint32_t rounds;
    uint32_t yielded_to; /* node id; 0: none */
    bool is_won;
    uint32_t copy_count;
    struct copy copies[];
};

static bool is_among(uint32_t node_id, const uint32_t *nodes, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (nodes[i] == node_id) {
            return true;
        }
    }
    return false;
}

static struct copy *find_copy(struct raft_comparison *comparison, uint32_t node_id)
{
    for (uint32_t i = 0; i < comparison->copy_count; i++) {
        if (comparison->copies[i].node_id == node_id) {
            return &comparison->copies[i];
        }
    }
    return NULL;
}

static bool is_membership_in_doubt(const struct raft *raft)
{
    return raft->membership_index > raft->commit_index;
}

/* ---- Asking ---- */

void raft_comparison_ask(struct raft *raft, uint32_t node_id)
{
    struct raft_message *question = raft_push(raft, RAFT_MESSAGE_PRE_VOTE, node_id);
    question->forced = true;
    question->barrier = raft->comparison != NULL ? raft->comparison->id : NO_COMPARISON;
    question->index = raft->last_index;
    question->index_term = raft_last_term(raft);
}

static void ask_all(struct raft *raft)
{
    struct raft_comparison *comparison = raft->comparison;
    comparison->rounds += 1;
    comparison->due_ticks = raft->now_ticks + raft->options.election_ticks;
    raft->is_dirty = true;
    for (uint32_t i = 0; i < comparison->copy_count; i++) {
        raft_comparison_ask(raft, comparison->copies[i].node_id);
    }
}

static void add_copies(const struct raft *raft, struct raft_comparison *comparison,
                       const uint32_t *nodes, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (nodes[i] != raft->options.node_id && find_copy(comparison, nodes[i]) == NULL) {
            ensure(comparison->copy_count < MEMBER_COPIES_MAX + raft->observer_count);
            comparison->copies[comparison->copy_count++].node_id = nodes[i];
        }
    }
}

static bool is_same_order(const struct raft_comparison *comparison, const uint32_t *lost,
                          uint32_t lost_count)
{
    for (uint32_t i = 0; i < comparison->copy_count; i++) {
        const struct copy *copy = &comparison->copies[i];
        if (copy->is_declared_lost != is_among(copy->node_id, lost, lost_count)) {
            return false;
        }
    }
    return !is_among(comparison->yielded_to, lost, lost_count);
}

enum raft_result raft_can_recover_from_newest(const struct raft *raft, const uint32_t *lost,
                                              uint32_t lost_count)
{
    if (raft_is_led(raft)) {
        bool keeps_majority = raft_can_recover(raft, lost, lost_count) == RAFT_BAD_REQUEST;
        return keeps_majority ? RAFT_BAD_REQUEST : RAFT_BUSY;
    }
    bool knows_members = raft->membership.voter_count > 0;
    return knows_members && !is_among(raft->options.node_id, lost, lost_count) ? RAFT_OK
                                                                               : RAFT_NOT_READY;
}

enum raft_result raft_recover_from_newest(struct raft *raft, const uint32_t *lost,
                                          uint32_t lost_count, uint64_t now_ticks)
{
    require(!raft->is_collected);
    raft->now_ticks = max_u64(raft->now_ticks, now_ticks);
    enum raft_result result = raft_can_recover_from_newest(raft, lost, lost_count);
    if (result != RAFT_OK || raft_recovery_is_alone(raft) ||
        (raft->comparison != NULL && is_same_order(raft->comparison, lost, lost_count))) {
        return result;
    }
    bool steps_back = raft->role == RAFT_LEADER || raft->recovery != NULL;
    raft_recovery_end(raft);
    if (steps_back) {
        raft_become_follower(raft, raft->term, 0);
    }
    struct raft_comparison *comparison =
        memory_allocate_zeroed(sizeof(*comparison) + (MEMBER_COPIES_MAX + raft->observer_count) *
                                                         sizeof comparison->copies[0]);
    comparison->id = 1 + prng_below(&raft->prng, INT32_MAX);
    add_copies(raft, comparison, raft->membership.voters, raft->membership.voter_count);
    add_copies(raft, comparison, raft->membership.learners, raft->membership.learner_count);
    add_copies(raft, comparison, raft->observers, raft->observer_count);
    if (is_membership_in_doubt(raft)) {
        add_copies(raft, comparison, raft->membership_previous.voters,
                   raft->membership_previous.voter_count);
    }
    for (uint32_t i = 0; i < comparison->copy_count; i++) {
        struct copy *copy = &comparison->copies[i];
        copy->is_declared_lost = is_among(copy->node_id, lost, lost_count);
    }
    raft->comparison = comparison;
    ask_all(raft);
    return RAFT_OK;
}

void raft_comparison_end(struct raft *raft)
{
    memory_free(raft->comparison);
    raft->comparison = NULL;
    raft->is_vote_ordered = false; /* a leader or a later order outdates what was found */
}

/* ---- Questions and answers ---- */

/* Returns a positive number when the sender's log is more up to date, and 0 when it is equal. */
static int compare_logs(const struct raft *raft, const struct raft_message *message)
{
    uint64_t last_term = raft_last_term(raft);
    if (message->index_term != last_term) {
        return message->index_term > last_term ? 1 : -1;
    }
    return (message->index > raft->last_index) - (message->index < raft->last_index);
}

/* A replica that knows no members cannot take the order, and so cannot win. */
static bool yields(const struct raft *raft, const struct raft_message *question)
{
    int rank = compare_logs(raft, question);
    if (raft->comparison == NULL) {
        return raft->membership.voter_count == 0 && rank >= 0;
    }
    bool wins_tie = rank == 0 && question->from < raft->options.node_id;
    return !raft->comparison->is_won && (rank > 0 || wins_tie);
}

static void answer(struct raft *raft, const struct raft_message *question)
{
    struct raft_message *reply = raft_push(raft, RAFT_MESSAGE_PRE_VOTE_REPLY, question->from);
    reply->forced = true;
    reply->barrier = question->barrier;
    reply->granted = question->barrier != NO_COMPARISON && yields(raft, question);
    reply->index = raft->last_index;
    reply->index_term = raft_last_term(raft);
    reply->hint_index = raft->membership_index;
    reply->hint_term = raft->nonce;
    if (reply->granted && raft->comparison != NULL) {
        raft->comparison->yielded_to = question->from;
    }
}

static void take_answer(struct raft *raft, const struct raft_message *reply)
{
    struct raft_comparison *comparison = raft->comparison;
    if (reply->barrier == NO_COMPARISON && compare_logs(raft, reply) > 0) {
        raft_recovery_outdated(raft, reply->from);
    }
    if (comparison == NULL || reply->barrier != comparison->id) {
        return;
    }
    struct copy *copy = find_copy(comparison, reply->from);
    if (copy == NULL) {
        return;
    }
    copy->is_newer = compare_logs(raft, reply) > 0;
    copy->has_yielded = reply->granted;
    copy->has_vote = reply->hint_term == 0;
    copy->has_other_members = reply->hint_index != raft->membership_index;
    if (reply->term > raft->term) {
        raft_become_follower(raft, reply->term, 0);
    }
}

bool raft_comparison_receive(struct raft *raft, const struct raft_message *message)
{
    if (message->forced && message->kind == RAFT_MESSAGE_PRE_VOTE) {
        answer(raft, message);
        return true;
    }
    if (message->forced && message->kind == RAFT_MESSAGE_PRE_VOTE_REPLY) {
        take_answer(raft, message);
        return true;
    }
    return false;
}

/* ---- Deciding ---- */

/* Returns true when the voters with a vote can elect a leader by the usual rules.  Voters that lack
 * the latest membership can still do so under the one before. */
static bool has_voting_majority(const struct raft *raft)
{
    const struct raft_comparison *comparison = raft->comparison;
    const struct raft_membership *latest = &raft->membership;
    const struct raft_membership *previous = &raft->membership_previous;
    uint32_t of_latest =
        raft->options.may_vote && raft_membership_has_voter(latest, raft->options.node_id);
    uint32_t of_previous = 0;
    for (uint32_t i = 0; i < comparison->copy_count; i++) {
        const struct copy *copy = &comparison->copies[i];
        if (copy->has_vote) {
            of_latest += raft_membership_has_voter(latest, copy->node_id);
            of_previous +=
                copy->has_other_members && raft_membership_has_voter(previous, copy->node_id);
        }
    }
    return of_latest >= raft_membership_quorum(latest) ||
           (is_membership_in_doubt(raft) && of_previous >= raft_membership_quorum(previous));
}

/* Returns a node that keeps this one from winning; 0: none. */
static uint32_t find_awaited(const struct raft_comparison *comparison)
{
    for (uint32_t i = 0; i < comparison->copy_count; i++) {
        const struct copy *copy = &comparison->copies[i];
        if (copy->is_newer || (!copy->has_yielded && !copy->is_declared_lost)) {
            return copy->node_id;
        }
    }
    return comparison->yielded_to;
}

static void go_on(struct raft *raft)
{
    trace_warn("Raft group %llu: continues from the log of this broker, which ends at index %llu: "
               "no other copy is newer, and later entries are lost",
               (unsigned long long)raft->options.raft_group_id,
               (unsigned long long)raft->last_index);
    raft_recovery_lead_alone(raft);
}

void raft_comparison_tick(struct raft *raft)
{
    struct raft_comparison *comparison = raft->comparison;
    if (comparison == NULL || raft->now_ticks < comparison->due_ticks) {
        return;
    }
    require(raft->role != RAFT_LEADER);
    uint32_t awaited = find_awaited(comparison);
    if (awaited != 0 && comparison->rounds >= ROUNDS_MAX) {
        if (comparison->yielded_to == 0) { /* otherwise the newer copy tells what it waits for */
            trace_warn(
                "Raft group %llu: ended the recovery, because node %u does not answer, or has "
                "the newest copy and cannot go on: start all brokers that are not declared "
                "lost, and stop the others",
                (unsigned long long)raft->options.raft_group_id, (unsigned)awaited);
        }
        raft_comparison_end(raft);
        return;
    }
    if (awaited == 0 && comparison->rounds >= PROBING_ROUNDS && !has_voting_majority(raft)) {
        comparison->is_won = true;
        if (raft->options.may_vote) {
            go_on(raft);
            return;
        }
        raft->is_vote_ordered = true; /* the host calls raft_return_vote() */
    }
    ask_all(raft);
}

void raft_comparison_vote_returned(struct raft *raft)
{
    if (raft->comparison != NULL && raft->comparison->is_won) {
        go_on(raft);
    }
}

uint64_t raft_comparison_due_ticks(const struct raft *raft)
{
    return raft->comparison == NULL ? RAFT_NEVER : raft->comparison->due_ticks;
}
