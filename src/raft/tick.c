/* SPDX-License-Identifier: Apache-2.0
 *
 * tick.c -- reacts to time and to broken connections: starts elections, sends heartbeats, ends
 * transfers.
 *
 * A group costs time only when raft_due_ticks() has come.  Until a heartbeat arrives, an idle
 * follower costs nothing.  An idle leader wakes once in a heartbeat interval or quiet period
 * (quiesce.c), and a leader without peers never.
 *
 * Locality: the shard of the group.
 */
#include "base/assert.h"
#include "raft/raft_private.h"

/* After a slow save, the disk counts as slow for the time of this many such saves. */
#define SLOW_DISK_SAVES 10

static void tick_follower(struct raft *raft)
{
    require(raft->role != RAFT_LEADER);
    if (raft->now_ticks < raft->election_deadline_ticks) {
        return;
    }
    if (!raft_can_campaign(raft)) {
        raft->leader = 0;
        raft->is_quiesced = false;
        raft->election_deadline_ticks = RAFT_NEVER;
        raft->is_dirty = true;
    } else if (!raft_hard_state_is_saved(raft)) {
        /* The disk is slow, and another term would only wait for it as well. */
        raft_defer_campaign(raft);
    } else {
        raft_campaign(raft, false);
    }
}

static void tick_leader(struct raft *raft)
{
    require(raft->role == RAFT_LEADER);
    require(raft->progress_count > 0);
    if (raft->now_ticks < raft->heartbeat_due_ticks) {
        return;
    }
    /* A new leader on a slow disk waits longer: the next election would take three saves. */
    uint32_t since_save_ticks = (uint32_t)raft->now_ticks - raft->hard_state_ticks;
    if (raft->save_ticks != 0 && raft_is_ready_leader(raft) &&
        since_save_ticks / SLOW_DISK_SAVES >= raft->save_ticks) {
        raft->save_ticks = 0;
    }
    if (!raft_quorum_is_active(raft, raft->options.election_ticks + raft_slow_save_ticks(raft))) {
        raft_become_follower(raft, raft->term, 0);
        return;
    }
    if (raft_step_down_if_unreadable(raft)) {
        return;
    }
    if (raft->transfer_target != 0 && raft->now_ticks >= raft->transfer_deadline_ticks) {
        raft->transfer_target = 0;
    }
    raft->is_timeout_now_sent = false;
    uint64_t interval = raft->options.heartbeat_ticks;
    raft->heartbeat_due_ticks = (raft->now_ticks / interval + 1) * interval;
    raft_heartbeat(raft);
}

void raft_tick(struct raft *raft, uint64_t now_ticks)
{
    require(now_ticks >= raft->now_ticks);
    require(!raft->is_collected);
    raft->now_ticks = now_ticks;
    if (raft->role == RAFT_LEADER) {
        if (raft->progress_count > 0) {
            tick_leader(raft);
        }
    } else {
        raft_comparison_tick(raft);
        tick_follower(raft);
    }
}

uint64_t raft_due_ticks(const struct raft *raft)
{
    if (raft->role != RAFT_LEADER) {
        return min_u64(raft->election_deadline_ticks, raft_comparison_due_ticks(raft));
    }
    return raft->progress_count > 0 ? raft->heartbeat_due_ticks : RAFT_NEVER;
}

/* ---- Connections ---- */

void raft_peer_disconnected(struct raft *raft, uint32_t node_id, uint64_t now_ticks)
{
    raft->now_ticks = max_u64(raft->now_ticks, now_ticks);
    if (raft->role == RAFT_LEADER) {
        struct raft_progress *progress = raft_progress_find(raft, node_id);
        if (progress == NULL) {
            return;
        }
        progress->is_disconnected = true;
        progress->contact_ticks = min_u64(progress->contact_ticks, raft->now_ticks);
        raft_quiesce_end(raft);
        raft_lag_disconnected(raft, progress);
        if (progress->state != RAFT_SNAPSHOT) {
            raft_progress_enter(progress, RAFT_PROBE, progress->match + 1);
        }
        return;
    }
    if (raft->leader == 0 || raft->leader != node_id) {
        return;
    }
    raft->leader = 0;
    raft->lost_leader = node_id;
    raft->is_quiesced = false;
    raft->short_timeout_until_ticks = raft->now_ticks + raft->options.election_ticks;
    raft->is_dirty = true;
    raft_draw_deadline(raft);
}

void raft_peer_connected(struct raft *raft, uint32_t node_id)
{
    struct raft_progress *progress = raft_progress_find(raft, node_id);
    if (raft->role != RAFT_LEADER || progress == NULL) {
        return;
    }
    progress->is_disconnected = false;
    progress->is_stalled = false;
    /* The node may have a new process with an empty disk, even if its connection broke before this
     * leader won. */
    raft_lag_disconnected(raft, progress);
    raft_quiesce_end(raft);              /* the next heartbeat asks the node */
    if (progress->state == RAFT_PROBE) { /* a snapshot waits until the node knows the term */
        progress->is_paused = progress->next < raft->first_index;
    }
    raft->is_dirty = true;
}
