/* SPDX-License-Identifier: Apache-2.0
 *
 * unreadable.c -- a leader that cannot read entries which the other voters lack.
 *
 * The longest log wins an election even if its end is damaged on disk.  Such a leader cannot send
 * the damaged entries, and no later entry commits without them.  If another voter has them, the
 * host transfers leadership to it (transfer.c).  If none has, the group would stand still for as
 * long as this leader leads.
 *
 * So the leader steps down after RAFT_UNREADABLE_ELECTIONS election timeouts in which a majority of
 * the voters lacked unreadable entries.  Only voters that are heard and have a vote count.  By then
 * the leader has probed each of them past the damage, and the host has transferred leadership if it
 * could.  The leader sends TIMEOUT_NOW to the most advanced of them.  It does not campaign itself
 * for RAFT_NO_CAMPAIGN_ELECTIONS election timeouts, or until another leader's entries replace its
 * own.  Otherwise its longer log would win again, or another leader with the same damage would
 * transfer leadership back.
 *
 * This is safe: any node may stop leading at any time, and votes follow the usual rules.  In
 * particular this node votes for no candidate with a shorter log.  If the unreadable entries have
 * committed, every majority has a voter that holds them and refuses such a candidate.  A majority
 * without this node is no condition of safety; it shows that the others can elect a leader.
 *
 * The latest membership may be among the entries that the others lack.  So while it has not
 * committed, a majority of the previous one counts as well.
 *
 * If the others are no majority (a group of two, or of three with one voter without a vote), the
 * unreadable entries may have committed with this node's copy, and only this node's vote protects
 * them.  Then the leader continues, and waits for a voter that has them.
 *
 * Locality: the shard of the group.
 */
#include "base/assert.h"
#include "raft/raft_private.h"

/* Returns true for a voter that lacks unreadable entries and could help to elect another leader. */
static bool lacks_unreadable(const struct raft *raft, const struct raft_progress *progress)
{
    return progress->lacks_unreadable && progress->state != RAFT_SNAPSHOT && progress->nonce == 0 &&
           raft_progress_is_active(raft, progress);
}

/* A voter that only this leader's log has removed has no progress here.  It is still a voter in the
 * others' logs, so it counts. */
static bool is_majority_lacking_of(const struct raft *raft,
                                   const struct raft_membership *membership)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < membership->voter_count; i++) {
        if (membership->voters[i] == raft->options.node_id) {
            continue;
        }
        const struct raft_progress *progress = raft_progress_find(raft, membership->voters[i]);
        count += progress == NULL || lacks_unreadable(raft, progress);
    }
    return count >= raft_membership_quorum(membership);
}

/* Returns true when a majority lacks unreadable entries, by the latest membership or by the one
 * before if the latest has not committed. */
static bool is_majority_lacking(const struct raft *raft)
{
    return is_majority_lacking_of(raft, &raft->membership) ||
           (raft->membership_index > raft->commit_index &&
            is_majority_lacking_of(raft, &raft->membership_previous));
}

/* Returns the last index up to which the follower's log is known to equal the leader's.  The latest
 * append began there, unless it probed past the damage. */
static uint64_t matching_index(const struct raft *raft, const struct raft_progress *progress)
{
    ensure(progress->send_index <= raft->last_index);
    bool is_probe_past_damage = progress->send_index + 1 >= raft->term_first_index;
    return is_probe_past_damage ? progress->match : max_u64(progress->match, progress->send_index);
}

/* Returns the voter that lacks unreadable entries and shares the longest part of the leader's log;
 * 0: none. */
static uint32_t most_advanced_lacking(const struct raft *raft)
{
    uint32_t best = 0;
    uint64_t best_index = 0;
    for (uint32_t i = 0; i < raft->progress_count; i++) {
        const struct raft_progress *progress = &raft->progress[i];
        bool is_voter = raft_membership_has_voter(&raft->membership, progress->node_id);
        uint64_t index = matching_index(raft, progress);
        if (is_voter && lacks_unreadable(raft, progress) && (best == 0 || index > best_index)) {
            best = progress->node_id;
            best_index = index;
        }
    }
    return best;
}

bool raft_step_down_if_unreadable(struct raft *raft)
{
    require(raft->role == RAFT_LEADER);
    if (!is_majority_lacking(raft)) {
        raft->unreadable_since_ticks = RAFT_NEVER;
        return false;
    }
    raft->unreadable_since_ticks = min_u64(raft->unreadable_since_ticks, raft->now_ticks);
    uint64_t ticks_max = (uint64_t)RAFT_UNREADABLE_ELECTIONS * raft->options.election_ticks;
    if (raft->now_ticks - raft->unreadable_since_ticks < ticks_max) {
        return false;
    }
    raft->timeout_now_to = most_advanced_lacking(raft);
    raft_become_follower(raft, raft->term, 0);
    return true;
}

void raft_defer_campaign_if_unreadable(struct raft *raft)
{
    require(raft->role == RAFT_LEADER);
    if (is_majority_lacking(raft)) {
        raft->no_campaign_until_ticks =
            raft->now_ticks + (uint64_t)RAFT_NO_CAMPAIGN_ELECTIONS * raft->options.election_ticks;
    }
}

bool raft_is_campaign_deferred(const struct raft *raft)
{
    return raft->now_ticks < raft->no_campaign_until_ticks;
}
