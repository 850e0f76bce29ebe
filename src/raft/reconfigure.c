/* SPDX-License-Identifier: Apache-2.0
 *
 * reconfigure.c -- changes a group's membership through log entries, one server at a time (thesis
 * 4.1).
 *
 * A membership takes effect when it is appended.  So every majority of it must share a member with
 * every majority of the one before.  Three rules ensure this:
 * - The two differ by one server.
 * - A leader proposes a membership only after the one before has committed.
 * - A leader also waits until an entry of its own term has committed.  Otherwise two leaders could
 *   each commit a change that the other has never seen.
 *
 * A membership that is truncated from the log gives way to the one before.
 *
 * Locality: the shard of the group.
 */
#include "base/array.h"
#include "base/assert.h"
#include "base/memory.h"
#include "raft/raft_private.h"

static void apply(struct raft *raft)
{
    raft->is_dirty = true;
    raft->voteless = 0;
    raft_recovery_end(raft); /* it counted on the previous members */
    if (raft->role == RAFT_LEADER) {
        raft_progress_refresh(raft, raft->last_index); /* a new member is probed with this entry */
    } else {
        raft_refresh_role(raft);
    }
}

void raft_membership_adopt(struct raft *raft, const struct raft_membership *membership,
                           uint64_t index)
{
    require(index <= raft->last_index);
    require(index > raft->membership_index || raft->membership_index == 0);
    require(raft_membership_is_valid(membership));
    raft->membership_previous = raft->membership;
    raft->membership_previous_index = raft->membership_index;
    raft->membership = *membership;
    raft->membership_index = index;
    apply(raft);
}

void raft_membership_truncated(struct raft *raft, uint64_t from_index)
{
    if (raft->membership_index < from_index) {
        return;
    }
    /* The previous membership had committed when this one was proposed, so it cannot be truncated
     * as well. */
    ensure(raft->membership_previous_index < from_index);
    raft->membership = raft->membership_previous;
    raft->membership_index = raft->membership_previous_index;
    apply(raft);
    ensure(raft->membership_index < from_index);
}

bool raft_is_member(const struct raft *raft, uint32_t node_id)
{
    return raft_membership_has_voter(&raft->membership, node_id) ||
           raft_membership_has_learner(&raft->membership, node_id);
}

/* ---- Observers ---- */

bool raft_is_observer(const struct raft *raft, uint32_t node_id)
{
    return array_has_id(raft->observers, raft->observer_count, node_id) &&
           !raft_is_member(raft, node_id);
}

void raft_set_observers(struct raft *raft, const uint32_t *node_ids, uint32_t count,
                        uint64_t now_ticks)
{
    require(!raft->is_collected);
    raft->now_ticks = max_u64(raft->now_ticks, now_ticks);
    raft->observers = memory_reallocate(raft->observers, count * sizeof node_ids[0]);
    raft->observer_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (node_ids[i] != raft->options.node_id) {
            raft->observers[raft->observer_count++] = node_ids[i];
        }
    }
    if (raft->role == RAFT_LEADER) {
        /* Only the no-op is known to begin an entry. */
        raft_progress_refresh(raft, raft->term_first_index);
        raft->is_dirty = true;
    }
}

/* ---- Proposing ---- */

enum member_role { NOT_MEMBER, LEARNER, VOTER };

static enum member_role role_of(const struct raft_membership *membership, uint32_t node_id)
{
    if (raft_membership_has_voter(membership, node_id)) {
        return VOTER;
    }
    return raft_membership_has_learner(membership, node_id) ? LEARNER : NOT_MEMBER;
}

/* Counts the listed nodes that have another role in other; with only_added, those that are no
 * members of other.  Sets *is_demotion when a voter becomes a learner. */
static uint32_t count_changed(const struct raft_membership *listed,
                              const struct raft_membership *other, bool only_added,
                              bool *is_demotion)
{
    uint32_t changed = 0;
    for (uint32_t i = 0; i < listed->voter_count + listed->learner_count; i++) {
        bool is_voter = i < listed->voter_count;
        uint32_t node_id = is_voter ? listed->voters[i] : listed->learners[i - listed->voter_count];
        enum member_role there = role_of(other, node_id);
        if (only_added ? there == NOT_MEMBER : there != (is_voter ? VOTER : LEARNER)) {
            changed += 1;
        }
        if (!only_added && is_voter && there == LEARNER) {
            *is_demotion = true;
        }
    }
    return changed;
}

/* Returns true when one server is added, removed or promoted, or when only the version is later.  A
 * later version alone shows which decision of the host the members follow. */
static bool is_single_change(const struct raft_membership *from, const struct raft_membership *to)
{
    bool is_demotion = false;
    uint32_t changed = count_changed(from, to, false, &is_demotion);
    changed += count_changed(to, from, true, &is_demotion);
    bool is_step = changed == 1 || (changed == 0 && to->version > from->version);
    return is_step && !is_demotion && to->version >= from->version;
}

/* Returns true when the change promotes a member that may not vote yet: the group would gain a
 * voter that does not count. */
static bool promotes_without_vote(const struct raft *raft, const struct raft_membership *to)
{
    require(raft->role == RAFT_LEADER);
    for (uint32_t i = 0; i < raft->progress_count; i++) {
        const struct raft_progress *progress = &raft->progress[i];
        if (progress->nonce != 0 && raft_membership_has_voter(to, progress->node_id) &&
            !raft_membership_has_voter(&raft->membership, progress->node_id)) {
            return true;
        }
    }
    return false;
}

/* Returns true when the voters with a vote would be no majority, as far as this leader knows.  Such
 * a change would never commit, and would block the one that removes these voters. */
static bool lacks_votes(const struct raft *raft, const struct raft_membership *to)
{
    uint32_t voting = to->voter_count;
    for (uint32_t i = 0; i < raft->progress_count; i++) {
        if (raft->progress[i].nonce != 0 &&
            raft_membership_has_voter(to, raft->progress[i].node_id)) {
            voting -= 1;
        }
    }
    ensure(voting <= to->voter_count);
    return voting < raft_membership_quorum(to);
}

enum raft_result raft_propose_membership(struct raft *raft,
                                         const struct raft_membership *membership,
                                         struct raft_entry *entry)
{
    if (raft->role != RAFT_LEADER) {
        return RAFT_NOT_LEADER;
    }
    if (!raft_is_ready_leader(raft)) {
        return RAFT_NOT_READY;
    }
    if (raft->transfer_target != 0 || raft->membership_index > raft->commit_index) {
        return RAFT_BUSY;
    }
    if (!raft_membership_is_valid(membership) || !is_single_change(&raft->membership, membership)) {
        return RAFT_BAD_REQUEST;
    }
    if (promotes_without_vote(raft, membership) || lacks_votes(raft, membership)) {
        return RAFT_BUSY;
    }
    *entry = (struct raft_entry){.first_index = raft->last_index + 1,
                                 .last_index = raft->last_index + 1,
                                 .term = raft->term,
                                 .kind = RAFT_ENTRY_MEMBERSHIP,
                                 .membership = *membership};
    raft_append_entry(raft, entry);
    ensure(raft->membership_index == entry->last_index);
    return RAFT_OK;
}

void raft_step_down_if_removed(struct raft *raft)
{
    require(raft->role == RAFT_LEADER);
    bool is_removed = !raft_membership_has_voter(&raft->membership, raft->options.node_id);
    if (!is_removed || raft->membership_index > raft->commit_index) {
        return;
    }
    raft->timeout_now_to = raft_most_advanced_voter(raft);
    raft_become_follower(raft, raft->term, 0);
}
