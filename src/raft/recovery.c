/* SPDX-License-Identifier: Apache-2.0
 *
 * recovery.c -- lets a group go on after most of its voters are lost for good, on an operator's
 * order.
 *
 * Without a majority no node can be elected, and nothing in the group can prove what the lost
 * voters knew.  The operator's order replaces that proof, and only in this file:
 * - The surviving voters elect a leader among themselves, unanimously.  So the longest log wins,
 *   and two of them never win at the same time.
 * - The leader's first two entries are its no-op and a membership of the survivors.  Both are
 *   appended before anything else can be proposed.  So every log with a later entry of this leader
 *   also has the new membership.
 * - From then on the group works as usual.  The lost nodes return as learners.
 *
 * The membership entry is the decision.  Before it is durable the group is unchanged, and the
 * operator may repeat the order.  Afterwards the log holds everything that has to be remembered.
 *
 * An operator can be wrong.  So the first campaigns of a recovery only ask which voters answer, the
 * lost ones included.  A lost voter that answers with a vote, or a leader that is heard, ends the
 * recovery.  So does a learner or a voter without a vote whose log is more up to date: it may have
 * applied entries that the new leader would contradict.
 *
 * Invariants: a replica that may have forgotten its votes recovers no group, unless comparison.c
 * has returned its vote.  The electorate does not change during a recovery.
 *
 * Locality: the shard of the group.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "raft/raft_private.h"

/* Campaigns that only ask which voters answer. */
#define PROBING_CAMPAIGNS 4
/* Campaigns after which a recovery is given up. */
#define CAMPAIGNS_MAX 64

uint64_t raft_removal_index(const struct raft *raft)
{
    bool is_removal = raft->membership_previous.voter_count > raft->membership.voter_count;
    return is_removal ? raft->membership_index : 0;
}

/* Returns the larger of the two latest memberships while the latest has not committed.  Either may
 * be in force, and they differ by one server; the larger one names every voter that may know more
 * than this node. */
static const struct raft_membership *widest_membership(const struct raft *raft)
{
    bool is_in_doubt = raft_removal_index(raft) > raft->commit_index;
    return is_in_doubt ? &raft->membership_previous : &raft->membership;
}

static uint16_t bits_of(const struct raft_membership *electorate, const uint32_t *nodes,
                        uint32_t count)
{
    uint16_t bits = 0;
    for (uint32_t i = 0; i < count; i++) {
        int position = raft_membership_voter_position(electorate, nodes[i]);
        bits |= (uint16_t)(position < 0 ? 0u : 1u << position);
    }
    return bits;
}

/* Returns the lost voters as bits of the electorate.  A voter that reported to have no vote is lost
 * even if the operator does not name it. */
static uint16_t lost_bits_of(const struct raft *raft, const struct raft_membership *electorate,
                             const uint32_t *lost, uint32_t lost_count)
{
    uint16_t voteless = electorate == &raft->membership ? raft->voteless : 0;
    return bits_of(electorate, lost, lost_count) | voteless;
}

static uint32_t count_left(const struct raft_membership *electorate, uint16_t lost)
{
    ensure((uint32_t)__builtin_popcount(lost) <= electorate->voter_count);
    return electorate->voter_count - (uint32_t)__builtin_popcount(lost);
}

static bool is_lost(const struct raft *raft, uint32_t node_id)
{
    return (bits_of(&raft->recovery->electorate, &node_id, 1) & raft->recovery->lost) != 0;
}

/* ---- Begin and end ---- */

static uint64_t contact_with_vote(const struct raft_progress *progress)
{
    return progress->nonce == 0 ? progress->contact_ticks : 0;
}

bool raft_is_led(const struct raft *raft)
{
    if (raft->role != RAFT_LEADER) {
        return raft_leader_is_alive(raft);
    }
    uint64_t heard_ticks = raft_quorum_value(raft, raft->now_ticks, contact_with_vote);
    return raft->now_ticks < heard_ticks + raft->options.election_ticks;
}

enum raft_result raft_can_recover(const struct raft *raft, const uint32_t *lost,
                                  uint32_t lost_count)
{
    const struct raft_membership *electorate = widest_membership(raft);
    uint16_t lost_bits = lost_bits_of(raft, electorate, lost, lost_count);
    if (count_left(electorate, lost_bits) >= raft_membership_quorum(electorate)) {
        return RAFT_BAD_REQUEST;
    }
    uint16_t own_bit = bits_of(electorate, &raft->options.node_id, 1);
    if (!raft->options.may_vote || own_bit == 0 || (lost_bits & own_bit) != 0) {
        return RAFT_NOT_READY;
    }
    return raft_is_led(raft) ? RAFT_BUSY : RAFT_OK;
}

enum raft_result raft_recover(struct raft *raft, const uint32_t *lost, uint32_t lost_count,
                              uint64_t now_ticks)
{
    require(!raft->is_collected);
    raft->now_ticks = max_u64(raft->now_ticks, now_ticks);
    enum raft_result result = raft_can_recover(raft, lost, lost_count);
    if (result != RAFT_OK) {
        return result;
    }
    const struct raft_membership *electorate = widest_membership(raft);
    uint16_t lost_bits = lost_bits_of(raft, electorate, lost, lost_count);
    if (raft->recovery != NULL && raft->recovery->lost == lost_bits) {
        return RAFT_OK; /* the same order again: the recovery continues */
    }
    struct raft_recovery *recovery = memory_allocate_zeroed(sizeof(*recovery));
    recovery->electorate = *electorate;
    recovery->lost = lost_bits;
    recovery->declared = bits_of(electorate, lost, lost_count);
    raft_recovery_end(raft);
    raft->recovery = recovery;
    raft_become_follower(raft, raft->term, 0);
    ensure(raft_can_campaign(raft));
    return RAFT_OK;
}

void raft_recovery_lead_alone(struct raft *raft)
{
    require(raft->options.may_vote);
    raft_recovery_end(raft);
    raft->recovery = memory_allocate_zeroed(sizeof(*raft->recovery));
    raft->recovery->electorate.voters[0] = raft->options.node_id;
    raft->recovery->electorate.voter_count = 1;
    raft_become_follower(raft, raft->term, 0);
    raft_campaign(raft, true);
}

bool raft_recovery_is_alone(const struct raft *raft)
{
    return raft->recovery != NULL && raft->recovery->electorate.voter_count == 1;
}

bool raft_is_recovering(const struct raft *raft)
{
    return raft->recovery != NULL || raft->comparison != NULL;
}

uint64_t raft_recovery_index(const struct raft *raft)
{
    const struct raft_membership *previous = &raft->membership_previous;
    uint16_t kept = bits_of(previous, raft->membership.voters, raft->membership.voter_count);
    uint32_t removed = count_left(previous, kept);
    bool lacks_majority = 2 * removed >= max_u64(previous->voter_count, 1);
    bool has_become_alone = raft->membership.voter_count + raft->membership.learner_count == 1 &&
                            raft->membership_previous_index < raft->membership_index;
    return lacks_majority || has_become_alone ? raft->membership_index : 0;
}

void raft_recovery_end(struct raft *raft)
{
    raft_comparison_end(raft);
    memory_free(raft->recovery);
    raft->recovery = NULL;
}

static void give_up(struct raft *raft)
{
    require(raft->recovery != NULL);
    raft_recovery_end(raft);
    raft_become_follower(raft, raft->term, 0);
}

void raft_recovery_heard(struct raft *raft, const struct raft_message *message)
{
    bool is_leader =
        message->kind == RAFT_MESSAGE_APPEND || message->kind == RAFT_MESSAGE_HEARTBEAT;
    if (is_leader && raft->comparison != NULL) {
        raft_comparison_end(raft);
    }
    if (raft->recovery == NULL) {
        return;
    }
    /* A node that has forgotten its votes answers with its nonce, and never campaigns. */
    bool is_refuted = is_lost(raft, message->from) && message->hint_term == 0;
    if (is_refuted) {
        trace_warn("Raft group %llu: node %u was declared lost, but answers and has its vote: the "
                   "recovery has ended",
                   (unsigned long long)raft->options.raft_group_id, (unsigned)message->from);
    }
    if (is_leader || is_refuted) {
        give_up(raft);
    }
}

void raft_recovery_outdated(struct raft *raft, uint32_t node_id)
{
    if (raft->recovery == NULL || raft_recovery_is_alone(raft)) {
        return;
    }
    trace_warn("Raft group %llu: ended the recovery, because node %u has a newer copy and no vote: "
               "run flotilla cluster recover on this broker with --newest-copy, or stop that node "
               "if it is declared lost",
               (unsigned long long)raft->options.raft_group_id, (unsigned)node_id);
    give_up(raft);
}

/* ---- Election ---- */

static void ask_copies_without_vote(struct raft *raft)
{
    const struct raft_recovery *recovery = raft->recovery;
    const struct raft_membership *electorate = &recovery->electorate;
    for (uint32_t i = 0; i < electorate->learner_count; i++) {
        raft_comparison_ask(raft, electorate->learners[i]);
    }
    for (uint32_t i = 0; i < raft->observer_count; i++) {
        if (!raft_is_member(raft, raft->observers[i])) {
            raft_comparison_ask(raft, raft->observers[i]);
        }
    }
    for (uint32_t i = 0; i < electorate->voter_count; i++) {
        if ((recovery->lost & ~recovery->declared & 1u << i) != 0) {
            raft_comparison_ask(raft, electorate->voters[i]);
        }
    }
}

const struct raft_membership *raft_electorate(const struct raft *raft)
{
    return raft->recovery == NULL ? &raft->membership : &raft->recovery->electorate;
}

bool raft_recovery_begins_campaign(struct raft *raft)
{
    require(raft->role != RAFT_LEADER);
    if (raft->recovery == NULL) {
        return true;
    }
    raft->recovery->campaigns += 1;
    if (raft->recovery->campaigns <= CAMPAIGNS_MAX) {
        ask_copies_without_vote(raft);
        return true;
    }
    trace_warn(
        "Raft group %llu: ended the recovery, because the surviving voters did not all agree on a "
        "leader: start those that are down, or declare them lost as well",
        (unsigned long long)raft->options.raft_group_id);
    give_up(raft);
    return false;
}

bool raft_recovery_is_probing(const struct raft *raft)
{
    require(raft->role == RAFT_PRE_CANDIDATE);
    return raft->recovery != NULL && raft->recovery->campaigns <= PROBING_CAMPAIGNS;
}

uint32_t raft_votes_needed(const struct raft *raft)
{
    if (raft->recovery == NULL) {
        return raft_membership_quorum(&raft->membership);
    }
    uint32_t needed = count_left(&raft->recovery->electorate, raft->recovery->lost);
    ensure(needed > 0); /* this node is not among the lost */
    return needed;
}

uint16_t raft_votes_lost(const struct raft *raft)
{
    return raft->recovery == NULL ? 0 : raft->recovery->lost;
}

/* ---- Leader ---- */

static struct raft_membership surviving_voters(const struct raft *raft)
{
    require(raft->recovery != NULL);
    const struct raft_membership *electorate = &raft->recovery->electorate;
    struct raft_membership left = {.version = raft->membership.version};
    for (uint32_t i = 0; i < electorate->voter_count; i++) {
        if ((raft->recovery->lost & 1u << i) == 0) {
            left.voters[left.voter_count++] = electorate->voters[i];
        }
    }
    ensure(left.voter_count > 0);
    return left;
}

bool raft_recovery_take(struct raft *raft, struct raft_entry *entry)
{
    if (raft->recovery == NULL || raft->role != RAFT_LEADER) {
        return false;
    }
    ensure(raft->last_index == raft->term_first_index); /* the no-op is the only entry before */
    *entry = (struct raft_entry){.first_index = raft->last_index + 1,
                                 .last_index = raft->last_index + 1,
                                 .term = raft->term,
                                 .kind = RAFT_ENTRY_MEMBERSHIP,
                                 .membership = surviving_voters(raft)};
    raft_append_entry(raft, entry); /* ends the recovery */
    ensure(raft->recovery == NULL);
    return true;
}
