/* SPDX-License-Identifier: Apache-2.0
 *
 * transfer.c -- transfers leadership to a chosen voter (thesis 3.10).
 *
 * The leader refuses proposals until the target has the whole log, then sends TIMEOUT_NOW.  If the
 * target has not taken over after an election timeout, the leader continues (tick.c).
 *
 * Before TIMEOUT_NOW the leader also lets its last proposals commit and reach its own disk.  Their
 * clients would otherwise get no verdict.  It waits for half an election timeout at most, because
 * its disk may hang.
 *
 * A leader with a damaged disk may never commit the first entry of its term, because it cannot send
 * the entries that the others lack.  So a leader may transfer before that commit, but only to a
 * voter that has the whole log.
 *
 * Locality: the shard of the group.
 */
#include "base/assert.h"
#include "raft/raft_private.h"

bool raft_progress_is_active(const struct raft *raft, const struct raft_progress *progress)
{
    require(raft->role == RAFT_LEADER);
    return !progress->is_disconnected &&
           raft->now_ticks < progress->contact_ticks + raft->options.election_ticks;
}

uint32_t raft_most_advanced_voter(const struct raft *raft)
{
    require(raft->role == RAFT_LEADER);
    const struct raft_progress *best = NULL;
    for (uint32_t i = 0; i < raft->progress_count; i++) {
        const struct raft_progress *progress = &raft->progress[i];
        bool is_voter = raft_membership_has_voter(&raft->membership, progress->node_id);
        /* A node without a vote ignores TIMEOUT_NOW. */
        if (!is_voter || progress->nonce != 0 || !raft_progress_is_active(raft, progress)) {
            continue;
        }
        if (best == NULL || progress->match > best->match) {
            best = progress;
        }
    }
    return best == NULL ? 0 : best->node_id;
}

/* Returns true when the node has this leader's log including the first entry of the term. */
static bool has_term_beginning(const struct raft *raft, uint32_t node_id)
{
    const struct raft_progress *progress = raft_progress_find(raft, node_id);
    ensure(progress != NULL);
    return progress->match >= raft->term_first_index;
}

enum raft_result raft_transfer_leadership(struct raft *raft, uint32_t node_id, uint64_t now_ticks)
{
    raft->now_ticks = max_u64(raft->now_ticks, now_ticks);
    if (raft->role != RAFT_LEADER) {
        return RAFT_NOT_LEADER;
    }
    if (raft->transfer_target != 0) {
        return RAFT_BUSY;
    }
    uint32_t target = node_id != 0 ? node_id : raft_most_advanced_voter(raft);
    if (target == 0 || target == raft->options.node_id ||
        !raft_membership_has_voter(&raft->membership, target)) {
        return RAFT_BAD_REQUEST;
    }
    /* A node without a vote ignores TIMEOUT_NOW, and would block proposals for an election
     * timeout. */
    const struct raft_progress *progress = raft_progress_find(raft, target);
    ensure(progress != NULL); /* I4 */
    if (progress->nonce != 0) {
        return RAFT_NOT_READY;
    }
    if (!raft_is_ready_leader(raft) && !has_term_beginning(raft, target)) {
        return RAFT_NOT_READY;
    }
    raft->transfer_target = target;
    raft->transfer_deadline_ticks = raft->now_ticks + raft->options.election_ticks;
    raft->is_timeout_now_sent = false;
    raft->is_dirty = true;
    return RAFT_OK;
}

bool raft_is_transferring(const struct raft *raft)
{
    return raft->transfer_target != 0;
}

/* Returns true while the leader waits for the outcome of its last proposals. */
static bool is_draining(const struct raft *raft)
{
    uint64_t until_ticks = raft->transfer_deadline_ticks - raft->options.election_ticks / 2;
    return min_u64(raft->commit_index, raft->saved_index) < raft->last_index &&
           raft_is_ready_leader(raft) && raft->now_ticks < until_ticks;
}

bool raft_transfer_is_ready(const struct raft *raft)
{
    if (raft->role != RAFT_LEADER || raft->transfer_target == 0 || raft->is_timeout_now_sent) {
        return false;
    }
    const struct raft_progress *progress = raft_progress_find(raft, raft->transfer_target);
    ensure(progress != NULL); /* no membership changes during a transfer */
    ensure(progress->match <= raft->last_index);
    return progress->match == raft->last_index && !is_draining(raft);
}
