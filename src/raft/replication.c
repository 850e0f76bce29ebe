/* SPDX-License-Identifier: Apache-2.0
 *
 * replication.c -- a leader's work: new entries, heartbeats, the followers' responses and the
 * commit index.
 *
 * The leader's disk counts like any other: the leader's own copy counts only after raft_saved().  A
 * majority of followers may commit an entry before the leader's own flush ends (thesis 10.2.1).
 * Only entries of the leader's own term are committed by counting copies; earlier entries are
 * committed with them (3.6.2).
 *
 * Heartbeats find lost messages, see struct raft_loss_check.
 *
 * Invariant: the commit index never falls.
 *
 * Locality: the shard of the group.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "raft/raft_private.h"

/* ---- Begin and end of leadership ---- */

void raft_lead(struct raft *raft)
{
    require(raft->role == RAFT_LEADER);
    ensure(raft_hard_state_is_saved(raft));
    ensure(raft->progress_count == 0); /* match indexes of an earlier term prove nothing */
    raft_comparison_end(raft);
    raft->term_first_index = raft->last_index + 1;
    raft->is_noop_due = true;
    raft->transfer_target = 0;
    raft->unreadable_since_ticks = RAFT_NEVER;
    raft->backlog_count = 0;
    raft->backlog_bytes = 0;
    raft_progress_refresh(raft, raft->last_index + 1);
    raft_lag_begin(raft);
    uint64_t interval = raft->options.heartbeat_ticks;
    raft->heartbeat_due_ticks = (raft->now_ticks / interval + 1) * interval;
    raft->is_quiesced = false;
    raft->is_quiesce_offered = false;
}

void raft_stop_leading(struct raft *raft)
{
    require(raft->role == RAFT_LEADER);
    raft_defer_campaign_if_unreadable(raft);
    raft->is_noop_due = false;
    raft->transfer_target = 0;
    raft->backlog_count = 0;
    raft->backlog_bytes = 0;
    raft->is_quiesced = false;
    raft->is_quiesce_offered = false;
    raft_progress_free(raft);
    raft_barriers_fail(raft);
}

bool raft_is_ready_leader(const struct raft *raft)
{
    return raft->role == RAFT_LEADER && raft->commit_index >= raft->term_first_index;
}

/* ---- Entries ---- */

bool raft_take_noop(struct raft *raft, struct raft_entry *entry)
{
    require(!raft->is_collected);
    if (!raft->is_noop_due) {
        return raft_recovery_take(raft, entry);
    }
    raft->is_noop_due = false;
    *entry = (struct raft_entry){.first_index = raft->last_index + 1,
                                 .last_index = raft->last_index + 1,
                                 .term = raft->term,
                                 .kind = RAFT_ENTRY_NOOP};
    ensure(entry->first_index == raft->term_first_index);
    raft_append_entry(raft, entry);
    return true;
}

static enum raft_result propose(struct raft *raft, enum raft_entry_kind kind, uint64_t span_indexes,
                                uint64_t bytes, struct raft_entry *entry)
{
    require(span_indexes > 0);
    if (raft->role != RAFT_LEADER) {
        return RAFT_NOT_LEADER;
    }
    if (!raft_is_ready_leader(raft)) {
        return RAFT_NOT_READY;
    }
    if (raft->transfer_target != 0) {
        return RAFT_BUSY;
    }
    uint64_t bytes_max = raft->options.uncommitted_bytes_max;
    bytes_max += kind == RAFT_ENTRY_CONTROL ? bytes_max / 16 : 0;
    bool is_room = bytes <= bytes_max && raft->backlog_bytes <= bytes_max - bytes;
    if (!is_room && raft->backlog_bytes > 0) {
        return RAFT_FULL; /* an entry larger than the limit is accepted if it is alone */
    }
    *entry = (struct raft_entry){.first_index = raft->last_index + 1,
                                 .last_index = raft->last_index + span_indexes,
                                 .term = raft->term,
                                 .bytes = bytes,
                                 .kind = kind};
    raft_append_entry(raft, entry);
    raft_backlog_add(raft, entry->last_index, bytes);
    return RAFT_OK;
}

enum raft_result raft_propose(struct raft *raft, uint64_t span_indexes, uint64_t bytes,
                              struct raft_entry *entry)
{
    return propose(raft, RAFT_ENTRY_DATA, span_indexes, bytes, entry);
}

enum raft_result raft_propose_control(struct raft *raft, uint64_t bytes, struct raft_entry *entry)
{
    return propose(raft, RAFT_ENTRY_CONTROL, 1, bytes, entry);
}

/* ---- Commit ---- */

static uint64_t match_of(const struct raft_progress *progress)
{
    return progress->match_counted;
}

static uint64_t contact_of(const struct raft_progress *progress)
{
    return progress->contact_ticks;
}

uint64_t raft_quorum_value(const struct raft *raft, uint64_t own,
                           uint64_t (*value_of)(const struct raft_progress *progress))
{
    uint64_t descending[RAFT_MEMBERS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < raft->membership.voter_count; i++) {
        uint32_t node_id = raft->membership.voters[i];
        uint64_t value = own;
        if (node_id != raft->options.node_id) {
            const struct raft_progress *progress = raft_progress_find(raft, node_id);
            ensure(progress != NULL);
            value = value_of(progress);
        }
        uint32_t place = count++;
        for (; place > 0 && descending[place - 1] < value; place--) {
            descending[place] = descending[place - 1];
        }
        descending[place] = value;
    }
    ensure(count == raft->membership.voter_count && count > 0);
    return descending[raft_membership_quorum(&raft->membership) - 1];
}

void raft_set_commit(struct raft *raft, uint64_t commit_index)
{
    ensure(commit_index > raft->commit_index); /* I5 */
    ensure(commit_index <= raft->last_index);  /* I1 */
    raft->commit_index = commit_index;
    raft->is_dirty = true;
    raft_refresh_role(raft);
}

void raft_advance_commit(struct raft *raft)
{
    require(raft->role == RAFT_LEADER);
    uint64_t index = raft_quorum_value(raft, raft->saved_index, match_of);
    if (index <= raft->commit_index || raft_term_known(raft, index) != raft->term) {
        return;
    }
    raft_set_commit(raft, index);
    raft_backlog_commit(raft);
    raft_step_down_if_removed(raft);
}

bool raft_quorum_is_active(const struct raft *raft, uint64_t silence_ticks)
{
    require(raft->role == RAFT_LEADER);
    uint64_t contact_ticks = raft_quorum_value(raft, raft->now_ticks, contact_of);
    return raft->now_ticks < contact_ticks + silence_ticks;
}

/* ---- Heartbeats ---- */

void raft_heartbeat(struct raft *raft)
{
    require(raft->role == RAFT_LEADER);
    raft->round += 1;
    uint32_t quiesce_ticks = raft_quiesce_offer(raft);
    for (uint32_t i = 0; i < raft->progress_count; i++) {
        struct raft_progress *progress = &raft->progress[i];
        struct raft_message *message = raft_push(raft, RAFT_MESSAGE_HEARTBEAT, progress->node_id);
        message->barrier = raft->round;
        message->quiesce_ticks = quiesce_ticks;
        if (raft_term_at(raft, progress->match, &message->index_term)) {
            message->index = progress->match;
            message->commit = min_u64(raft->commit_index, progress->match);
        }
        if (progress->loss.heartbeat_round <= progress->barrier) {
            progress->loss.heartbeat_round = raft->round;
            progress->loss.heartbeat_match = message->index;
            progress->loss.heartbeat_sent =
                progress->state == RAFT_REPLICATE ? progress->next - 1 : 0;
        }
        raft_offer_proof(raft, progress, message);
        progress->commit_sent = max_u64(progress->commit_sent, message->commit);
        progress->is_stalled = false;
        raft_progress_shrink(progress);
    }
}

/* ---- Answers ---- */

/* Counts an acknowledgement towards a majority, unless the follower may not vote. */
static void count_ack(struct raft *raft, struct raft_progress *progress, uint64_t index)
{
    require(index <= raft->last_index);
    if (progress->nonce != 0 || index <= progress->match_counted) {
        return;
    }
    progress->match_counted = index;
    raft_advance_commit(raft);
}

void raft_receive_append_reply(struct raft *raft, const struct raft_message *message)
{
    struct raft_progress *progress = raft_progress_find(raft, message->from);
    require(progress != NULL);
    require(message->kind == RAFT_MESSAGE_APPEND_REPLY);
    if (!message->granted) {
        raft_progress_refused(raft, progress, message);
    } else if (message->index <= raft->last_index) {
        raft_progress_note_nonce(raft, progress, message->hint_term);
        raft_progress_acked(raft, progress, message->index);
        count_ack(raft, progress, message->index);
    }
}

/* Checks whether everything sent before the heartbeat has arrived, and goes back to where the
 * follower's log ends if not. */
static void judge_heartbeat(struct raft_progress *progress, uint64_t durable, uint64_t received)
{
    require(durable <= received);
    ensure(progress->loss.heartbeat_match <= progress->match);
    if (durable < progress->loss.heartbeat_match) {
        /* The follower has lost durable entries, because it has a new disk: send them again. */
        progress->match = durable;
        progress->match_counted = min_u64(progress->match_counted, durable);
        raft_progress_enter(progress, RAFT_PROBE, durable + 1);
    } else if (progress->state == RAFT_REPLICATE && received < progress->loss.heartbeat_sent) {
        raft_progress_enter(progress, RAFT_PROBE, max_u64(progress->match, received) + 1);
    }
    progress->loss.heartbeat_match = 0;
    progress->loss.heartbeat_sent = 0;
}

/* Checks whether the logs match where the leader probes, or whether the probe was lost. */
static void judge_probe(struct raft_progress *progress, uint64_t round, uint64_t received)
{
    require(progress->state == RAFT_PROBE);
    bool is_probe_later = progress->is_paused && round <= progress->loss.probe_round;
    if (is_probe_later && received < progress->loss.probe_last) {
        return; /* the probe left after this heartbeat, so its response may still come */
    }
    if (received + 1 >= progress->next) {
        raft_progress_enter(progress, RAFT_REPLICATE, max_u64(progress->match, received) + 1);
    } else {
        progress->is_paused = false;
    }
}

void raft_receive_heartbeat_reply(struct raft *raft, const struct raft_message *message)
{
    struct raft_progress *progress = raft_progress_find(raft, message->from);
    require(progress != NULL);
    require(message->kind == RAFT_MESSAGE_HEARTBEAT_REPLY);
    if (message->barrier > raft->round || message->index > raft->last_index ||
        message->hint_index > raft->last_index) {
        return;
    }
    uint64_t received = max_u64(message->hint_index, message->index);
    raft_progress_note_nonce(raft, progress, message->hint_term);
    progress->barrier = max_u64(progress->barrier, message->barrier);
    if (progress->nonce == 0) {
        progress->barrier_counted = max_u64(progress->barrier_counted, message->barrier);
    }
    if (message->barrier >= progress->loss.heartbeat_round) {
        judge_heartbeat(progress, message->index, received);
    }
    if (progress->state == RAFT_PROBE) {
        judge_probe(progress, message->barrier, received);
    }
    raft_barriers_confirm(raft);
    if (message->index > progress->match) {
        raft_progress_acked(raft, progress, message->index);
    }
    count_ack(raft, progress, message->index);
    if (raft->role == RAFT_LEADER) {
        raft_quiesce_accepted(raft, progress, message);
    }
}

void raft_receive_snapshot_reply(struct raft *raft, const struct raft_message *message)
{
    if (message->index <= raft->last_index) {
        raft_snapshot_sent(raft, message->from, message->index, message->granted);
    }
}

void raft_snapshot_sent(struct raft *raft, uint32_t to, uint64_t index, bool success)
{
    struct raft_progress *progress = raft_progress_find(raft, to);
    if (raft->role != RAFT_LEADER || progress == NULL || progress->state != RAFT_SNAPSHOT) {
        return; /* the report belongs to an earlier leadership, or came twice */
    }
    raft->is_dirty = true;
    if (success && index <= raft->last_index && index > progress->match) {
        progress->match = index;
        progress->lacks_unreadable = false;
        raft_progress_enter(progress, RAFT_PROBE, index + 1);
        progress->is_paused = false;
    } else {
        raft_progress_enter(progress, RAFT_PROBE, progress->next);
        progress->is_paused = true; /* until the follower answers a heartbeat */
    }
}
