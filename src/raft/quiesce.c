/* SPDX-License-Identifier: Apache-2.0
 *
 * quiesce.c -- stops the heartbeats of an idle group for options.quiesce_ticks.
 *
 * A group is idle when every follower has the whole log, knows that it is committed, and answered
 * the last round of heartbeats.  Its leader then offers a quiet period with the next heartbeats.  A
 * follower that has the whole log accepts: it moves its election deadline by the quiet period and
 * says so in its reply.  When all members have accepted, the leader sends its next heartbeat at the
 * end of the period.  An entry, a read barrier, a transfer or a pre-vote of any member ends the
 * period, and heartbeats continue as usual.
 *
 * In a quiet period a follower cannot notice that its leader has died.  The host notices instead:
 * it listens to each broker on behalf of all groups, and calls raft_peer_silent().  So a lost
 * leader or a lost majority is noticed as early as with heartbeats.  If the host fails to notice,
 * the period still ends after quiesce_ticks.  Safety does not depend on any clock: a read barrier
 * needs a round of heartbeats in a quiet period as well.
 *
 * A follower that receives anything from its leader wakes, even if the message is old.  Its reply
 * accepts no quiet period, and that ends the leader's.
 *
 * Invariants: a leader is quiesced only while raft_is_idle(); its next heartbeat is due at the end
 * of the quiet period, and its members count as heard until then.  A follower is quiesced only
 * while it has a leader.
 *
 * Locality: the shard of the group.
 */
#include "base/assert.h"
#include "raft/raft_private.h"

bool raft_is_idle(const struct raft *raft)
{
    require(raft->role == RAFT_LEADER);
    if (raft->commit_index != raft->last_index || raft->saved_index != raft->last_index) {
        return false;
    }
    for (uint32_t i = 0; i < raft->progress_count; i++) {
        if (!raft_progress_is_idle(raft, &raft->progress[i])) {
            return false;
        }
    }
    return true;
}

/* ---- Leader ---- */

uint32_t raft_quiesce_offer(struct raft *raft)
{
    require(raft->role == RAFT_LEADER);
    require(raft->round > 0);
    raft->is_quiesced = false;
    raft->is_quiesce_offered = false;
    if (raft->options.quiesce_ticks == 0 || !raft_is_idle(raft)) {
        return 0;
    }
    for (uint32_t i = 0; i < raft->progress_count; i++) {
        /* A follower whose replies are lost may accept a quiet period that its leader never hears
         * of. */
        if (raft->progress[i].barrier + 1 < raft->round) {
            return 0;
        }
        raft->progress[i].accepts_quiesce = false;
    }
    raft->is_quiesce_offered = true;
    raft->quiesce_end_ticks = raft->now_ticks + raft->options.quiesce_ticks;
    raft->quiesce_end_ticks -= raft->quiesce_end_ticks % raft->options.heartbeat_ticks;
    return raft->options.quiesce_ticks;
}

void raft_quiesce_accepted(struct raft *raft, struct raft_progress *progress,
                           const struct raft_message *reply)
{
    require(raft->role == RAFT_LEADER);
    require(reply->kind == RAFT_MESSAGE_HEARTBEAT_REPLY);
    require(progress->node_id == reply->from);
    if (reply->quiesce_ticks == 0 || !raft->is_quiesce_offered || reply->barrier != raft->round) {
        return;
    }
    progress->accepts_quiesce = true;
    for (uint32_t i = 0; i < raft->progress_count; i++) {
        if (!raft->progress[i].accepts_quiesce) {
            return;
        }
    }
    if (raft->quiesce_end_ticks <= raft->heartbeat_due_ticks || !raft_is_idle(raft)) {
        return; /* the period is too short, or the group is no longer idle */
    }
    raft->is_quiesced = true;
    raft->heartbeat_due_ticks = raft->quiesce_end_ticks;
    for (uint32_t i = 0; i < raft->progress_count; i++) {
        raft->progress[i].contact_ticks = raft->quiesce_end_ticks;
        raft_lag_quiesced(raft, &raft->progress[i]);
    }
}

void raft_quiesce_end(struct raft *raft)
{
    require(raft->role == RAFT_LEADER);
    raft->is_quiesce_offered = false;
    if (!raft->is_quiesced) {
        return;
    }
    ensure(raft->heartbeat_due_ticks == raft->quiesce_end_ticks);
    uint64_t interval = raft->options.heartbeat_ticks;
    uint64_t next_ticks = (raft->now_ticks / interval + 1) * interval;
    raft->heartbeat_due_ticks = min_u64(raft->heartbeat_due_ticks, next_ticks);
    raft->is_quiesced = false;
    raft->is_dirty = true; /* the host has to ask for the new due time */
}

void raft_quiesce_end_unless_idle(struct raft *raft)
{
    if (raft->is_quiesce_offered && !raft_is_idle(raft)) {
        raft_quiesce_end(raft);
    }
}

/* ---- Follower ---- */

void raft_quiesce_accept(struct raft *raft, const struct raft_message *heartbeat)
{
    require(raft->role != RAFT_LEADER);
    require(heartbeat->kind == RAFT_MESSAGE_HEARTBEAT);
    ensure(raft->leader == heartbeat->from);
    ensure(!raft->is_quiesced); /* raft_follow() has ended the quiet period */
    if (heartbeat->quiesce_ticks == 0 || heartbeat->quiesce_ticks > raft->options.quiesce_ticks ||
        heartbeat->barrier != raft->heartbeat_barrier) {
        return; /* no offer, longer than this node would offer, or a late message */
    }
    if (heartbeat->index != raft->last_index || raft->commit_index != raft->last_index ||
        raft->saved_index != raft->last_index) {
        return;
    }
    raft->is_quiesced = true;
    raft->quiesce_end_ticks = raft->now_ticks + heartbeat->quiesce_ticks;
    raft->election_deadline_ticks += heartbeat->quiesce_ticks;
}

void raft_quiesce_leave(struct raft *raft)
{
    require(raft->role != RAFT_LEADER);
    require(raft->is_quiesced);
    raft->is_quiesced = false;
    raft->is_heartbeat_reply_due = true;
    raft->is_dirty = true;
}

/* ---- Peers that the host no longer hears ---- */

static void expect_no_leader(struct raft *raft, uint64_t heard_ticks)
{
    require(raft->leader != 0);
    raft->is_quiesced = false;
    raft->leader_contact_ticks = max_u64(raft->leader_contact_ticks, heard_ticks);
    uint64_t election_ticks = raft->options.election_ticks;
    uint64_t deadline_ticks = raft->leader_contact_ticks + election_ticks;
    deadline_ticks += prng_below(&raft->prng, election_ticks);
    if (deadline_ticks <= raft->now_ticks) {
        deadline_ticks = raft->now_ticks + 1 + prng_below(&raft->prng, RAFT_SHORT_TIMEOUT_TICKS);
    }
    raft->election_deadline_ticks = min_u64(raft->election_deadline_ticks, deadline_ticks);
}

void raft_peer_silent(struct raft *raft, uint32_t node_id, uint64_t heard_ticks, uint64_t now_ticks)
{
    require(!raft->is_collected);
    require(heard_ticks <= now_ticks);
    raft->now_ticks = max_u64(raft->now_ticks, now_ticks);
    if (raft->role == RAFT_LEADER) {
        struct raft_progress *progress = raft_progress_find(raft, node_id);
        if (progress == NULL) {
            return;
        }
        if (raft->is_quiesced) {
            raft_quiesce_end(raft);
            /* The replies show which members are left. */
            raft->heartbeat_due_ticks = raft->now_ticks;
        }
        raft->is_quiesce_offered = false;
        progress->contact_ticks = min_u64(progress->contact_ticks, heard_ticks);
    } else if (raft->leader == node_id && raft->is_quiesced) {
        expect_no_leader(raft, heard_ticks);
    }
}
