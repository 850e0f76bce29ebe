/* SPDX-License-Identifier: Apache-2.0
 *
 * effects.c -- everything that leaves the core: the turn's write, messages, sends, and promises
 * that have become durable.
 *
 * Promises turn into messages only here, so only this file has to check that their contents are
 * durable.  A granted vote and an acknowledgement wait until the current term and vote are saved.
 * An acknowledgement names saved entries only.
 *
 * Small lists are kept for the next turn; the memory of a burst is freed.
 *
 * Invariant: no message is pushed between raft_collect() and raft_release(), so raft_receive() and
 * raft_tick() are refused.
 *
 * Locality: the shard of the group.
 */
#include "base/array.h"
#include "base/assert.h"
#include "base/memory.h"
#include "raft/raft_private.h"

#include <string.h>

/* Capacity kept between turns: enough for a follower's responses, or a leader's heartbeat and one
 * more message for each peer. */
#define MESSAGES_KEPT 4

struct raft_message *raft_push(struct raft *raft, enum raft_message_kind kind, uint32_t to)
{
    require(!raft->is_collected);
    require(to != 0 && to != raft->options.node_id);
    array_reserve(raft->messages, raft->message_capacity, raft->message_count + 1);
    struct raft_message *message = &raft->messages[raft->message_count++];
    *message = (struct raft_message){.kind = kind,
                                     .from = raft->options.node_id,
                                     .to = to,
                                     .raft_group_id = raft->options.raft_group_id,
                                     .term = raft->term};
    raft->is_dirty = true;
    return message;
}

/* ---- Promises ---- */

static void push_ack(struct raft *raft)
{
    ensure(raft_hard_state_is_saved(raft));
    if (raft->leader == 0 || raft->role == RAFT_LEADER) {
        return;
    }
    uint64_t durable = min_u64(raft->verified_index, raft->saved_index);
    bool is_complete = durable == raft->verified_index;
    if (!raft->is_ack_due || (!is_complete && durable <= raft->acked_index)) {
        return;
    }
    struct raft_message *reply = raft_push(raft, RAFT_MESSAGE_APPEND_REPLY, raft->leader);
    reply->granted = true;
    reply->index = durable;
    reply->hint_term = raft->nonce;
    raft->acked_index = max_u64(raft->acked_index, durable);
    raft->is_ack_due = !is_complete;
}

static void push_heartbeat_reply(struct raft *raft)
{
    ensure(raft_hard_state_is_saved(raft));
    if (!raft->is_heartbeat_reply_due || raft->leader == 0) {
        return;
    }
    ensure(raft->role != RAFT_LEADER); /* entering a term cancels the reply */
    struct raft_message *reply = raft_push(raft, RAFT_MESSAGE_HEARTBEAT_REPLY, raft->leader);
    reply->index = min_u64(raft->verified_index, raft->saved_index);
    reply->hint_index = raft->verified_index;
    reply->hint_term = raft->nonce;
    reply->barrier = raft->heartbeat_barrier;
    if (raft->is_quiesced && raft->now_ticks < raft->quiesce_end_ticks) {
        reply->quiesce_ticks = (uint32_t)(raft->quiesce_end_ticks - raft->now_ticks);
    }
    raft->is_heartbeat_reply_due = false;
}

static void push_promises(struct raft *raft)
{
    if (!raft_hard_state_is_saved(raft)) {
        return;
    }
    if (raft->role == RAFT_CANDIDATE && raft->is_vote_request_due) {
        raft_push_vote_requests(raft);
    }
    if (raft->vote_reply_to != 0) {
        ensure(raft->vote == raft->vote_reply_to);
        ensure(raft->options.may_vote);
        struct raft_message *reply = raft_push(raft, RAFT_MESSAGE_VOTE_REPLY, raft->vote_reply_to);
        reply->granted = true;
        raft->vote_reply_to = 0;
    }
    push_ack(raft);
    push_heartbeat_reply(raft);
}

/* ---- A leader's effects ---- */

static void push_timeout_now(struct raft *raft)
{
    ensure(raft->timeout_now_to == 0 || raft->role != RAFT_LEADER);
    if (raft->timeout_now_to != 0) {
        raft_push(raft, RAFT_MESSAGE_TIMEOUT_NOW, raft->timeout_now_to);
    }
    raft->timeout_now_to = 0;
    if (!raft_transfer_is_ready(raft)) {
        return;
    }
    raft_push(raft, RAFT_MESSAGE_TIMEOUT_NOW, raft->transfer_target);
    raft->is_timeout_now_sent = true;
}

static void collect_send(struct raft *raft, struct raft_progress *progress, struct raft_send *send)
{
    require(progress->state != RAFT_SNAPSHOT);
    require(!progress->is_send_pending);
    ensure(progress->next > progress->match);
    ensure(progress->inflight_bytes < raft->options.inflight_bytes_max);
    uint64_t bytes_max = 0; /* a probe carries one entry of any size */
    if (progress->state == RAFT_REPLICATE) {
        bytes_max = raft->options.inflight_bytes_max - progress->inflight_bytes;
    }
    *send = (struct raft_send){.to = progress->node_id,
                               .term = raft->term,
                               .index = progress->next - 1,
                               .index_term = raft_term_known(raft, progress->next - 1),
                               .last_index_max = raft->last_index,
                               .bytes_max = bytes_max,
                               .commit = raft->commit_index};
    progress->is_send_pending = true;
    progress->send_index = send->index;
    progress->commit_sent = max_u64(progress->commit_sent, raft->commit_index);
}

/* Sends the new commit index at once to a follower that has the whole log, instead of with the next
 * entry or heartbeat. */
static void push_commit(struct raft *raft, struct raft_progress *progress)
{
    ensure(progress->commit_sent <= raft->commit_index);
    bool has_everything = progress->state == RAFT_REPLICATE && progress->match == raft->last_index;
    if (!has_everything || progress->commit_sent >= raft->commit_index) {
        return;
    }
    struct raft_message *message = raft_push(raft, RAFT_MESSAGE_HEARTBEAT, progress->node_id);
    message->index = progress->match;
    message->index_term = raft_term_known(raft, progress->match);
    message->commit = min_u64(raft->commit_index, progress->match);
    progress->commit_sent = raft->commit_index;
}

static void collect_progress(struct raft *raft, struct raft_effects *effects)
{
    if (raft->role != RAFT_LEADER) {
        return;
    }
    /* The host has called raft_take_noop() until it returned false. */
    require(!raft->is_noop_due);
    require(raft->recovery == NULL);
    if (raft->send_capacity < raft->progress_count) {
        raft->send_capacity = raft->progress_count;
        raft->sends = memory_reallocate(raft->sends, raft->send_capacity * sizeof(raft->sends[0]));
        raft->snapshots =
            memory_reallocate(raft->snapshots, raft->send_capacity * sizeof(raft->snapshots[0]));
    }
    for (uint32_t i = 0; i < raft->progress_count; i++) {
        struct raft_progress *progress = &raft->progress[i];
        if (raft_progress_wants_snapshot(raft, progress)) {
            raft_progress_enter(progress, RAFT_SNAPSHOT, progress->next);
            raft->snapshots[effects->snapshot_count++] = progress->node_id;
        } else if (raft_progress_wants_send(raft, progress)) {
            collect_send(raft, progress, &raft->sends[effects->send_count++]);
        } else {
            push_commit(raft, progress);
        }
    }
    ensure(effects->send_count + effects->snapshot_count <= raft->progress_count);
    effects->sends = raft->sends;
    effects->snapshots = raft->snapshots;
}

/* ---- Collecting ---- */

static void collect_barriers(struct raft *raft, struct raft_effects *effects)
{
    if (raft_barrier_round_is_due(raft)) {
        raft_heartbeat(raft);
    }
    if (raft->role == RAFT_LEADER) {
        raft_barriers_confirm(raft); /* a leader without other voters needs no response */
    }
    /* Only a leader has barriers that wait. */
    ensure(raft->role == RAFT_LEADER ||
           raft->barrier_passed_count + raft->barrier_failed_count == raft->barrier_count);
    effects->barriers = raft->barriers;
    effects->barrier_count = raft->barrier_passed_count;
    effects->barriers_failed = raft->barriers + raft->barrier_passed_count;
    effects->barrier_failed_count = raft->barrier_failed_count;
}

static void collect_changes(struct raft *raft, struct raft_effects *effects)
{
    ensure(raft->term >= raft->reported_term);           /* I3 */
    ensure(raft->commit_index >= raft->reported_commit); /* I5 */
    effects->role_changed = raft->role != raft->reported_role ||
                            raft->leader != raft->reported_leader ||
                            raft->term != raft->reported_term;
    effects->commit_changed = raft->commit_index != raft->reported_commit;
    raft->reported_role = raft->role;
    raft->reported_leader = raft->leader;
    raft->reported_term = raft->term;
    raft->reported_commit = raft->commit_index;
}

bool raft_is_dirty(const struct raft *raft)
{
    return raft->is_dirty;
}

bool raft_collect(struct raft *raft, struct raft_effects *effects)
{
    require(!raft->is_collected);
    *effects = (struct raft_effects){0};
    if (!raft->is_dirty) {
        return false;
    }
    raft_quiesce_end_unless_idle(raft);
    collect_barriers(raft, effects);
    push_promises(raft);
    push_timeout_now(raft);
    collect_progress(raft, effects);
    collect_changes(raft, effects);
    raft_writes_begin(raft, &effects->write);
    effects->messages = raft->messages;
    effects->message_count = raft->message_count;
    raft->is_dirty = false;
    raft->is_collected = effects->write.id != 0 || effects->message_count > 0 ||
                         effects->send_count > 0 || effects->snapshot_count > 0 ||
                         effects->barrier_count > 0 || effects->barrier_failed_count > 0 ||
                         effects->role_changed || effects->commit_changed;
    return raft->is_collected;
}

/* Frees memory that only a burst or a leader needs. */
static void give_back_memory(struct raft *raft)
{
    require(raft->message_count == 0);
    if (raft->message_capacity > max_u64(MESSAGES_KEPT, 4 * raft->progress_count)) {
        memory_free(raft->messages);
        raft->messages = NULL;
        raft->message_capacity = 0;
    }
    if (raft->role != RAFT_LEADER && raft->send_capacity > 0) {
        memory_free(raft->sends);
        memory_free(raft->snapshots);
        raft->sends = NULL;
        raft->snapshots = NULL;
        raft->send_capacity = 0;
    }
}

void raft_release(struct raft *raft, struct raft_effects *effects)
{
    require(raft->is_collected);
    require(effects->barrier_count <= raft->barrier_passed_count);
    uint32_t decided = effects->barrier_count + effects->barrier_failed_count;
    ensure(decided <= raft->barrier_count);
    raft->barrier_count -= decided;
    memmove(raft->barriers, raft->barriers + decided,
            raft->barrier_count * sizeof(raft->barriers[0]));
    raft->barrier_passed_count -= effects->barrier_count;
    raft->barrier_failed_count -= effects->barrier_failed_count;
    raft->message_count = 0;
    give_back_memory(raft);
    raft->is_collected = false;
    *effects = (struct raft_effects){0};
}
