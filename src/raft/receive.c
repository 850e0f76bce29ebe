/* SPDX-License-Identifier: Apache-2.0
 *
 * receive.c -- takes in a message: compares the terms, then passes the message to the file that
 * handles its kind.
 *
 * This table shows the effect of a message by its term, compared with this node's (thesis 3.3).
 * The first row that fits counts.  The messages of comparison.c pass by this table.
 *
 *   kind                 older                 same         newer
 *   reply of a
 *     non-member         see below             see below    dropped
 *   PRE_VOTE             refused               refused      answered, term unchanged
 *   PRE_VOTE_REPLY:
 *     granted            dropped               dropped      counted if for the next term
 *     refused            counted               counted      follower in that term, campaigns later
 *   APPEND, HEARTBEAT    told this term        taken in     follower in that term, taken in
 *   VOTE                 told this term        answered     ignored while a leader is heard,
 *                                                             unless forced; else answered in
 *                                                             that term
 *   TIMEOUT_NOW          dropped               campaigns    follower in that term
 *   other replies        dropped               taken in     follower in that term
 *
 * A leader of an older term must learn the current one.  Otherwise a node that came back with a
 * higher term would ignore its leader for ever.
 *
 * A reply from a node that is no member or observer answers a message from before its removal.  Its
 * newer term is ignored, because a late message to a removed node would otherwise cost the leader
 * its leadership.  Nothing is lost by that.  If this leader has missed later memberships, the
 * majority that made them is in the newer term: one of its members that this leader knows reports
 * the term, or the leader hears from no majority and steps down.
 *
 * Messages come from outside: an invalid one is dropped and never fails an assertion.
 *
 * Locality: the shard of the group.
 */
#include "base/assert.h"
#include "raft/raft_private.h"

static bool is_from_leader(enum raft_message_kind kind)
{
    return kind == RAFT_MESSAGE_APPEND || kind == RAFT_MESSAGE_HEARTBEAT;
}

static bool is_answer(enum raft_message_kind kind)
{
    return kind == RAFT_MESSAGE_PRE_VOTE_REPLY || kind == RAFT_MESSAGE_VOTE_REPLY ||
           kind == RAFT_MESSAGE_APPEND_REPLY || kind == RAFT_MESSAGE_HEARTBEAT_REPLY ||
           kind == RAFT_MESSAGE_SNAPSHOT_REPLY;
}

static bool is_from_non_member(const struct raft *raft, const struct raft_message *message)
{
    return !raft_is_member(raft, message->from) && !raft_is_observer(raft, message->from);
}

static bool is_addressed_here(const struct raft *raft, const struct raft_message *message)
{
    return message->raft_group_id == raft->options.raft_group_id &&
           message->to == raft->options.node_id && message->from != 0 &&
           message->from != raft->options.node_id;
}

/* Tells the sender of an older term the current one.  A node that takes over leadership keeps
 * silent until its own vote is durable.  Otherwise the old leader would step down before the new
 * one can win, on a slow disk by seconds. */
static void answer_stale(struct raft *raft, const struct raft_message *message)
{
    require(message->term < raft->term);
    bool is_handed_over = raft->role == RAFT_CANDIDATE && raft->is_campaign_forced;
    if (is_handed_over && !raft_hard_state_is_saved(raft)) {
        return;
    }
    if (is_from_leader(message->kind)) {
        raft_push(raft, RAFT_MESSAGE_APPEND_REPLY, message->from);
    } else if (message->kind == RAFT_MESSAGE_VOTE && raft->options.may_vote) {
        raft_push(raft, RAFT_MESSAGE_VOTE_REPLY, message->from);
    }
}

/* Compares the terms.  Returns false when the message needs no further handling. */
static bool settle_term(struct raft *raft, const struct raft_message *message)
{
    if (message->term > raft->term && is_answer(message->kind) &&
        is_from_non_member(raft, message)) {
        return false;
    }
    if (message->kind == RAFT_MESSAGE_PRE_VOTE || message->kind == RAFT_MESSAGE_PRE_VOTE_REPLY) {
        bool is_refusal = message->kind == RAFT_MESSAGE_PRE_VOTE_REPLY && !message->granted;
        if (is_refusal && message->term > raft->term) {
            raft_become_follower(raft, message->term, 0);
            raft_defer_campaign(raft); /* another node campaigns in that term, or has won */
        }
        return true;
    }
    if (message->term < raft->term) {
        answer_stale(raft, message);
        return false;
    }
    if (message->term > raft->term && message->kind != RAFT_MESSAGE_VOTE) {
        raft_become_follower(raft, message->term, 0);
    }
    return true;
}

static void dispatch_to_leader(struct raft *raft, const struct raft_message *message)
{
    struct raft_progress *progress = raft_progress_find(raft, message->from);
    if (raft->role != RAFT_LEADER || progress == NULL) {
        return;
    }
    if (!raft_progress_is_active(raft, progress)) {
        progress->is_stalled = false; /* the host may have withheld a send from a silent follower */
    }
    bool was_idle = raft_progress_is_idle(raft, progress);
    /* A quiet period has set contact_ticks to its end. */
    progress->contact_ticks = max_u64(progress->contact_ticks, raft->now_ticks);
    progress->heard_ticks = raft->now_ticks;
    if (progress->is_disconnected) {
        progress->is_disconnected = false;
        progress->is_paused = progress->state == RAFT_PROBE ? false : progress->is_paused;
    }
    if (message->kind == RAFT_MESSAGE_APPEND_REPLY) {
        raft_receive_append_reply(raft, message);
    } else if (message->kind == RAFT_MESSAGE_HEARTBEAT_REPLY) {
        raft_receive_heartbeat_reply(raft, message);
    } else {
        raft_receive_snapshot_reply(raft, message);
    }
    if (raft->is_quiesced && message->quiesce_ticks == 0) {
        raft_quiesce_end(raft); /* the follower has woken */
    }
    /* Only a commit can end the leadership here, and an idle group has nothing to commit. */
    ensure(!was_idle || raft->role == RAFT_LEADER);
    if (raft->role == RAFT_LEADER) {
        raft_lag_answered(raft, progress, message);
    }
    /* Replies of an idle group leave nothing to collect. */
    if (!was_idle || !raft_progress_is_idle(raft, progress)) {
        raft->is_dirty = true;
    }
}

void raft_receive(struct raft *raft, const struct raft_message *message, uint64_t now_ticks,
                  struct raft_accepted *accepted)
{
    require(!raft->is_collected);
    raft->now_ticks = max_u64(raft->now_ticks, now_ticks);
    if (message->kind == RAFT_MESSAGE_APPEND) {
        *accepted = (struct raft_accepted){.first_entry = message->entry_count};
    }
    if (!is_addressed_here(raft, message) || raft_comparison_receive(raft, message) ||
        !settle_term(raft, message)) {
        return;
    }
    if (message->from == raft->lost_leader) {
        raft->lost_leader = 0; /* the connection works again */
    }
    raft_recovery_heard(raft, message);
    if (is_from_leader(message->kind)) {
        if (raft->role == RAFT_LEADER) {
            return; /* a term has only one leader, so the message is forged or damaged */
        }
        ensure(message->term == raft->term);
        raft_follow(raft, message->from);
    }

    bool is_campaign = message->kind == RAFT_MESSAGE_PRE_VOTE || message->kind == RAFT_MESSAGE_VOTE;
    if (raft->role == RAFT_LEADER && is_campaign) {
        raft_quiesce_end(raft); /* a member no longer hears the leader */
    }

    switch (message->kind) {
    case RAFT_MESSAGE_PRE_VOTE:
        raft_receive_pre_vote(raft, message);
        break;
    case RAFT_MESSAGE_VOTE:
        raft_receive_vote(raft, message);
        break;
    case RAFT_MESSAGE_PRE_VOTE_REPLY:
    case RAFT_MESSAGE_VOTE_REPLY:
        raft_receive_vote_reply(raft, message);
        break;
    case RAFT_MESSAGE_APPEND:
        raft_receive_append(raft, message, accepted);
        break;
    case RAFT_MESSAGE_HEARTBEAT:
        raft_receive_heartbeat(raft, message);
        break;
    case RAFT_MESSAGE_APPEND_REPLY:
    case RAFT_MESSAGE_HEARTBEAT_REPLY:
    case RAFT_MESSAGE_SNAPSHOT_REPLY:
        dispatch_to_leader(raft, message);
        break;
    case RAFT_MESSAGE_TIMEOUT_NOW:
        raft_receive_timeout_now(raft, message);
        break;
    case RAFT_MESSAGE_KINDS:
        break;
    }
}
