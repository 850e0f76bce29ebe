/* SPDX-License-Identifier: Apache-2.0
 *
 * election.c -- roles and votes (thesis 3.4, 6.2, 9.6).
 *
 * A campaign has two steps.  The pre-vote asks all voters whether they would vote for this node,
 * and changes nothing.  When a majority agrees, the node raises its term, votes for itself, and
 * asks for votes as soon as its own vote is durable.  This order costs one flush in an election.
 * In return, a restarted candidate never collects votes that it requested with a log it has lost.
 *
 * A voter refuses while it hears from a leader, so a node that was cut off cannot depose a working
 * leader.  When the connection to the leader's process breaks, the voter is free at once.
 *
 * Refinements keep candidates from getting in each other's way.  Each is a function here, and
 * tests/sim/raft/raft_failover measures what they gain:
 *
 *   raft_defer_campaign  a voter that supported a candidate campaigns later itself
 *   reserve_pre_votes    a voter grants pre-votes only to the node that it voted for, for a while
 *   wins_tie             of two equal candidates the one with the lower id goes first
 *   campaign_soon        a voter that refused a shorter log campaigns itself
 *   is_lost              a campaign ends when too few voters are left; a lost leader counts as one
 *                        that refused
 *   may_still_win        late votes of the current term still count
 *   raft_slow_save_ticks on a slow disk a candidate repeats its vote requests, and a new leader
 *                        waits longer for its majority
 *
 * A learner never campaigns but answers a candidate.  Only a candidate whose log makes that learner
 * a voter asks it, and the group may need its vote to go on.  For the same reason a voter campaigns
 * until its removal has committed (thesis 4.2.2).
 *
 * Invariant: a vote that was cast in a term stays, and is sent only when it is durable.
 *
 * Locality: the shard of the group.
 */
#include "base/assert.h"
#include "raft/raft_private.h"

/* Upper limit for the part of a campaign's time that follows from slow saves, in election
 * timeouts. */
#define SAVE_WAIT_ELECTIONS_MAX 4

/* Allowed changes of role.  The membership turns LEARNER into FOLLOWER and back. */
static const bool role_may_follow[][RAFT_LEADER + 1] = {
    [RAFT_LEARNER] = {[RAFT_LEARNER] = true, [RAFT_FOLLOWER] = true},
    [RAFT_FOLLOWER] = {[RAFT_LEARNER] = true,
                       [RAFT_FOLLOWER] = true,
                       [RAFT_PRE_CANDIDATE] = true,
                       [RAFT_CANDIDATE] = true,
                       [RAFT_LEADER] = true},
    [RAFT_PRE_CANDIDATE] = {[RAFT_LEARNER] = true,
                            [RAFT_FOLLOWER] = true,
                            [RAFT_PRE_CANDIDATE] = true,
                            [RAFT_CANDIDATE] = true,
                            [RAFT_LEADER] = true},
    [RAFT_CANDIDATE] = {[RAFT_LEARNER] = true,
                        [RAFT_FOLLOWER] = true,
                        [RAFT_PRE_CANDIDATE] = true,
                        [RAFT_CANDIDATE] = true,
                        [RAFT_LEADER] = true},
    [RAFT_LEADER] = {[RAFT_LEARNER] = true, [RAFT_FOLLOWER] = true},
};

static void set_role(struct raft *raft, enum raft_role role)
{
    require(role <= RAFT_LEADER);
    ensure(role_may_follow[raft->role][role]);
    raft->role = (uint8_t)role;
    raft->is_dirty = true;
}

bool raft_is_electable(const struct raft *raft)
{
    if (raft_membership_has_voter(&raft->membership, raft->options.node_id) ||
        raft->recovery != NULL) {
        return true;
    }
    /* The removal may be truncated, or this node may be needed to commit it because no other node
     * has it. */
    return raft->membership_index > raft->commit_index &&
           raft_membership_has_voter(&raft->membership_previous, raft->options.node_id);
}

bool raft_can_campaign(const struct raft *raft)
{
    return raft->options.may_vote && raft_is_electable(raft);
}

bool raft_leader_is_alive(const struct raft *raft)
{
    if (raft->role == RAFT_LEADER) {
        return true;
    }
    ensure(raft->leader != raft->options.node_id);
    uint64_t heard_ticks = raft->is_quiesced ? raft->quiesce_end_ticks : raft->leader_contact_ticks;
    return raft->leader != 0 && raft->now_ticks < heard_ticks + raft->options.election_ticks;
}

void raft_draw_deadline(struct raft *raft)
{
    require(raft->role != RAFT_LEADER);
    uint64_t ticks = raft->options.election_ticks;
    ticks += prng_below(&raft->prng, ticks);
    if (raft->now_ticks < raft->short_timeout_until_ticks) {
        ticks = 1 + prng_below(&raft->prng, RAFT_SHORT_TIMEOUT_TICKS);
    }
    raft->election_deadline_ticks = max_u64(raft->now_ticks + ticks, raft->no_campaign_until_ticks);
    ensure(raft->election_deadline_ticks > raft->now_ticks);
}

/* Resets the state that matters only while the group has no leader. */
static void forget_election(struct raft *raft)
{
    raft->short_timeout_until_ticks = 0;
    raft->lost_leader = 0;
    raft->pre_votes_reserved_until_ticks = 0;
    raft->may_still_win = false;
    raft->save_ticks = 0;
}

uint64_t raft_slow_save_ticks(const struct raft *raft)
{
    uint64_t election_ticks = raft->options.election_ticks;
    return raft->save_ticks < election_ticks
               ? 0
               : min_u64(raft->save_ticks, SAVE_WAIT_ELECTIONS_MAX * election_ticks);
}

/* Draws the time that a candidate gets to win, in ticks.  Slow saves make it longer until a leader
 * is heard. */
static uint64_t draw_campaign_ticks(struct raft *raft)
{
    uint64_t election_ticks = raft->options.election_ticks;
    uint64_t save_ticks = min_u64(raft->save_ticks, SAVE_WAIT_ELECTIONS_MAX * election_ticks);
    uint64_t ticks_min = max_u64(election_ticks / 4 + 1, save_ticks);
    return ticks_min + prng_below(&raft->prng, ticks_min);
}

void raft_defer_campaign(struct raft *raft)
{
    require(raft->role != RAFT_LEADER);
    uint64_t until = raft->now_ticks + draw_campaign_ticks(raft);
    raft->election_deadline_ticks = max_u64(raft->election_deadline_ticks, until);
}

/* Gives the node that this one voted for, perhaps itself, time to win: no other candidate gets a
 * pre-vote, and this node does not campaign. */
static void reserve_pre_votes(struct raft *raft)
{
    require(raft->vote != 0);
    raft->pre_votes_reserved_until_ticks = raft->now_ticks + draw_campaign_ticks(raft);
    raft->election_deadline_ticks =
        max_u64(raft->election_deadline_ticks, raft->pre_votes_reserved_until_ticks);
}

/* Campaigns within a few ticks, because a candidate with a shorter log cannot win. */
static void campaign_soon(struct raft *raft)
{
    require(raft->role != RAFT_LEADER);
    if (raft->role == RAFT_CANDIDATE || !raft_can_campaign(raft)) {
        return;
    }
    uint64_t soon = raft->now_ticks + 1 + prng_below(&raft->prng, RAFT_SHORT_TIMEOUT_TICKS);
    soon = max_u64(soon, raft->no_campaign_until_ticks);
    raft->election_deadline_ticks = min_u64(raft->election_deadline_ticks, soon);
}

static void enter_term(struct raft *raft, uint64_t term, uint32_t vote)
{
    require(vote == 0 || vote == raft->options.node_id);
    require(term > raft->term);
    raft->term = term;
    raft->vote = vote;
    raft->is_hard_state_changed = true;
    /* Promises and knowledge of the previous term end here. */
    raft->vote_reply_to = 0;
    raft->is_ack_due = false;
    raft->is_heartbeat_reply_due = false;
    raft->heartbeat_barrier = 0;
    raft->is_vote_request_due = false;
    raft->verified_index = raft->commit_index;
    raft->acked_index = 0;
    raft->pre_votes_reserved_until_ticks = 0;
    raft->may_still_win = false;
    raft->is_dirty = true;
}

void raft_become_follower(struct raft *raft, uint64_t term, uint32_t leader)
{
    require(leader != raft->options.node_id);
    require(term >= raft->term);
    if (raft->role == RAFT_LEADER) {
        raft_stop_leading(raft);
    }
    if (term > raft->term) {
        enter_term(raft, term, 0);
    }
    raft->is_vote_request_due = false;
    raft->may_still_win = false;
    raft->is_quiesced = false;
    raft->leader = leader;
    set_role(raft, raft_is_electable(raft) ? RAFT_FOLLOWER : RAFT_LEARNER);
    raft_draw_deadline(raft);
}

void raft_follow(struct raft *raft, uint32_t leader)
{
    require(raft->role != RAFT_LEADER);
    require(leader != 0 && leader != raft->options.node_id);
    bool is_following = raft->role == RAFT_FOLLOWER || raft->role == RAFT_LEARNER;
    forget_election(raft);
    raft->leader_contact_ticks = raft->now_ticks;
    if (raft->is_quiesced) {
        raft_quiesce_leave(raft);
    }
    if (is_following && raft->leader == leader) {
        raft_draw_deadline(raft);
    } else {
        raft_become_follower(raft, raft->term, leader);
    }
}

void raft_refresh_role(struct raft *raft)
{
    if (raft->role == RAFT_LEADER) {
        return;
    }
    bool is_campaigning = raft->role == RAFT_PRE_CANDIDATE || raft->role == RAFT_CANDIDATE;
    enum raft_role role = raft_is_electable(raft) ? RAFT_FOLLOWER : RAFT_LEARNER;
    if (is_campaigning && role == RAFT_FOLLOWER) {
        return;
    }
    if (role == raft->role) {
        return;
    }
    set_role(raft, role);
    raft_draw_deadline(raft);
}

/* ---- Campaigning ---- */

static uint32_t count_bits(uint16_t bits)
{
    return (uint32_t)__builtin_popcount(bits);
}

/* Returns 0 for a node that is not a voter. */
static uint16_t voter_bit(const struct raft *raft, uint32_t node_id)
{
    int position = raft_membership_voter_position(raft_electorate(raft), node_id);
    return (uint16_t)(position < 0 ? 0u : 1u << position);
}

static void win(struct raft *raft)
{
    ensure(raft->may_still_win);
    ensure(raft_hard_state_is_saved(raft));
    ensure(raft->vote == raft->options.node_id);
    raft->is_vote_request_due = false;
    set_role(raft, RAFT_LEADER);
    raft->leader = raft->options.node_id;
    raft_lead(raft); /* needs lost_leader */
    uint32_t save_ticks = raft_slow_save_ticks(raft) > 0 ? raft->save_ticks : 0;
    forget_election(raft);
    raft->save_ticks = save_ticks; /* for a while (tick.c) */
}

static uint64_t next_term(const struct raft *raft)
{
    return (raft->term > 0 ? raft->term : raft->options.skipped_terms) + 1;
}

static void run_for_term(struct raft *raft)
{
    require(raft_can_campaign(raft));
    enter_term(raft, next_term(raft), raft->options.node_id);
    set_role(raft, RAFT_CANDIDATE);
    raft->leader = 0;
    raft->votes = (struct raft_poll){0};
    raft->may_still_win = true;
    raft->is_vote_request_due = true;
    raft_draw_deadline(raft);
    reserve_pre_votes(raft);
    ensure(!raft_hard_state_is_saved(raft));
}

/* Notes a voter's response.  Returns false when the node is not a voter, so that its response does
 * not count. */
static bool take_answer(const struct raft *raft, struct raft_poll *poll, uint32_t node_id,
                        bool granted)
{
    uint16_t bit = voter_bit(raft, node_id);
    if (granted) {
        poll->granted |= bit;
    } else if ((poll->granted & bit) == 0) {
        poll->refused |= bit;
    }
    return bit != 0;
}

static bool is_won(const struct raft *raft, const struct raft_poll *poll)
{
    return count_bits(poll->granted) >= raft_votes_needed(raft);
}

/* Returns true when the voters that may still agree are too few. */
static bool is_lost(const struct raft *raft, const struct raft_poll *poll)
{
    uint16_t lost = poll->refused | voter_bit(raft, raft->lost_leader) | raft_votes_lost(raft);
    ensure(count_bits(lost) <= raft_electorate(raft)->voter_count);
    return raft_electorate(raft)->voter_count - count_bits(lost) < raft_votes_needed(raft);
}

/* Ends the pre-vote in favour of another candidate.  Votes for this node in the current term still
 * count. */
static void stop_asking(struct raft *raft)
{
    require(raft->role == RAFT_PRE_CANDIDATE);
    bool may_still_win = raft->may_still_win;
    raft_become_follower(raft, raft->term, 0);
    raft->may_still_win = may_still_win;
}

static void count_pre_vote(struct raft *raft, uint32_t node_id, bool granted)
{
    require(raft->role == RAFT_PRE_CANDIDATE);
    bool is_counted = take_answer(raft, &raft->pre_votes, node_id, granted);
    if (!is_counted || raft_recovery_is_probing(raft)) {
        return;
    }
    if (is_won(raft, &raft->pre_votes)) {
        run_for_term(raft);
    } else if (is_lost(raft, &raft->pre_votes)) {
        stop_asking(raft);
    }
}

/* Counts a vote of the current term, even after this node has stopped waiting: a voter's disk may
 * be slow. */
static void count_vote(struct raft *raft, uint32_t node_id, bool granted)
{
    require(raft->may_still_win);
    if (!take_answer(raft, &raft->votes, node_id, granted)) {
        return;
    }
    if (is_won(raft, &raft->votes)) {
        win(raft);
    } else if (is_lost(raft, &raft->votes)) {
        raft->may_still_win = false;
        raft->pre_votes_reserved_until_ticks = 0; /* other candidates may win */
        if (raft->role == RAFT_CANDIDATE) {
            raft_become_follower(raft, raft->term, 0);
        }
    }
}

void raft_campaign(struct raft *raft, bool forced)
{
    require(raft->role != RAFT_LEADER);
    require(raft_can_campaign(raft));
    if (!raft_recovery_begins_campaign(raft)) {
        return;
    }
    const struct raft_membership *electorate = raft_electorate(raft);
    raft->is_campaign_forced = forced;
    raft->is_quiesced = false;
    if (forced) {
        run_for_term(raft);
        return;
    }
    if (raft->may_still_win && raft_slow_save_ticks(raft) > 0) {
        raft_push_vote_requests(raft); /* one may have been lost; a new term costs two more saves */
    }
    set_role(raft, RAFT_PRE_CANDIDATE);
    raft->leader = 0;
    raft->is_vote_request_due = false;
    raft->pre_votes = (struct raft_poll){0};
    raft_draw_deadline(raft);
    for (uint32_t i = 0; i < electorate->voter_count; i++) {
        if (electorate->voters[i] == raft->options.node_id) {
            continue;
        }
        struct raft_message *message =
            raft_push(raft, RAFT_MESSAGE_PRE_VOTE, electorate->voters[i]);
        message->term = next_term(raft);
        message->index = raft->last_index;
        message->index_term = raft_last_term(raft);
    }
    count_pre_vote(raft, raft->options.node_id, true);
}

void raft_vote_saved(struct raft *raft)
{
    require(raft_hard_state_is_saved(raft));
    if (raft->vote == 0 || raft->leader != 0) {
        return;
    }
    /* The time to win starts again: the vote, or the vote requests, leave only now. */
    reserve_pre_votes(raft);
    if (raft->may_still_win) {
        count_vote(raft, raft->options.node_id, true);
    }
}

void raft_push_vote_requests(struct raft *raft)
{
    require(raft->may_still_win);
    ensure(raft_hard_state_is_saved(raft));
    ensure(raft->vote == raft->options.node_id);
    const struct raft_membership *electorate = raft_electorate(raft);
    raft->is_vote_request_due = false;
    for (uint32_t i = 0; i < electorate->voter_count; i++) {
        if (electorate->voters[i] == raft->options.node_id) {
            continue;
        }
        struct raft_message *message = raft_push(raft, RAFT_MESSAGE_VOTE, electorate->voters[i]);
        message->index = raft->last_index;
        message->index_term = raft_last_term(raft);
        message->forced = raft->is_campaign_forced;
    }
}

/* ---- Answering ---- */

static bool is_up_to_date(const struct raft *raft, const struct raft_message *message)
{
    uint64_t last_term = raft_last_term(raft);
    if (message->index_term != last_term) {
        return message->index_term > last_term;
    }
    return message->index >= raft->last_index;
}

/* Returns true when no working leader would be deposed.  A leader that campaigns does not lead any
 * more. */
static bool is_without_leader(const struct raft *raft, const struct raft_message *message)
{
    return !raft_leader_is_alive(raft) || raft->leader == message->from;
}

/* Returns true when the candidate should wait for the node that this one voted for, perhaps itself.
 * A vote that is not durable yet reserves all pre-votes, because its receiver has not got it. */
static bool is_pre_vote_reserved(const struct raft *raft, const struct raft_message *message)
{
    if (raft->vote != 0 && !raft_hard_state_is_saved(raft)) {
        return true;
    }
    return raft->now_ticks < raft->pre_votes_reserved_until_ticks && raft->vote != message->from;
}

/* Returns true when this node asks for pre-votes with an equal log and a lower id.  Otherwise both
 * would campaign and split the votes. */
static bool wins_tie(const struct raft *raft, const struct raft_message *message)
{
    return raft->role == RAFT_PRE_CANDIDATE && raft->options.node_id < message->from &&
           message->index == raft->last_index && message->index_term == raft_last_term(raft);
}

void raft_receive_pre_vote(struct raft *raft, const struct raft_message *message)
{
    require(message->kind == RAFT_MESSAGE_PRE_VOTE);
    if (!raft->options.may_vote) {
        /* The nonce tells the candidate why this voter refuses, for its operator. */
        raft_push(raft, RAFT_MESSAGE_PRE_VOTE_REPLY, message->from)->hint_term = raft->nonce;
        return;
    }
    bool is_free = is_without_leader(raft, message);
    bool granted = message->term > raft->term && is_free && !is_pre_vote_reserved(raft, message) &&
                   !wins_tie(raft, message) && is_up_to_date(raft, message);
    struct raft_message *reply = raft_push(raft, RAFT_MESSAGE_PRE_VOTE_REPLY, message->from);
    reply->granted = granted;
    if (granted) {
        reply->term = message->term;
        if (raft->role == RAFT_PRE_CANDIDATE) {
            stop_asking(raft);
        }
        raft_defer_campaign(raft);
    } else if (is_free && !is_up_to_date(raft, message)) {
        campaign_soon(raft);
    }
}

void raft_receive_vote(struct raft *raft, const struct raft_message *message)
{
    require(message->kind == RAFT_MESSAGE_VOTE);
    if (!raft->options.may_vote) {
        return;
    }
    if (message->term > raft->term) {
        if (!is_without_leader(raft, message) && !message->forced) {
            return;
        }
        raft_become_follower(raft, message->term, 0);
    }
    bool is_free = raft->vote == 0 || raft->vote == message->from;
    ensure(message->term == raft->term);
    if (is_free && is_up_to_date(raft, message)) {
        ensure(raft->role != RAFT_LEADER);
        if (raft->vote == 0) {
            raft->vote = message->from;
            raft->is_hard_state_changed = true;
            raft_draw_deadline(raft);
            reserve_pre_votes(raft);
        }
        raft->vote_reply_to = message->from; /* effects.c sends the vote when it is durable */
        raft->is_dirty = true;
        return;
    }
    raft_push(raft, RAFT_MESSAGE_VOTE_REPLY, message->from);
}

void raft_receive_vote_reply(struct raft *raft, const struct raft_message *message)
{
    if (message->kind == RAFT_MESSAGE_PRE_VOTE_REPLY) {
        bool is_earlier = message->granted && message->term != next_term(raft);
        if (raft->role != RAFT_PRE_CANDIDATE || is_earlier) {
            return;
        }
        raft_note_voteless(raft, message->from, message->hint_term != 0);
        count_pre_vote(raft, message->from, message->granted);
        return;
    }
    require(message->kind == RAFT_MESSAGE_VOTE_REPLY);
    ensure(message->term == raft->term);
    if (raft->may_still_win) {
        count_vote(raft, message->from, message->granted);
    }
}

void raft_receive_timeout_now(struct raft *raft, const struct raft_message *message)
{
    require(message->kind == RAFT_MESSAGE_TIMEOUT_NOW);
    require(message->term == raft->term);
    bool is_following = raft->role == RAFT_FOLLOWER && raft->leader == message->from;
    if (is_following && raft_can_campaign(raft) && !raft_is_campaign_deferred(raft)) {
        raft_campaign(raft, true);
    }
}
