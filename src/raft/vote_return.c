/* SPDX-License-Identifier: Apache-2.0
 *
 * vote_return.c -- gives a replica its vote back after its disk was lost and it may have forgotten
 * its votes.
 *
 * Until then the replica does not vote or campaign.  Its leader counts neither its copies nor its
 * responses to read barriers, because the replica may have voted for another leader.
 *
 * The vote is safe again after a membership has committed in which the replica is no voter.  Every
 * majority that could count a forgotten vote or rely on a lost copy shares a node with the majority
 * that committed this membership.  No membership from before the loss may make the replica a voter
 * again later.
 *
 * Old memberships prove nothing: the log that refills the replica also tells of times before it
 * became a voter.  So the replica needs a proof from after the loss:
 *
 *   1. At each start the replica draws a nonce and sends it with its responses.
 *   2. A leader hears the nonce.  Then a majority confirms that leader, and its latest membership,
 *      with the replica as a learner, has committed.
 *   3. The leader sends the index of that membership with the nonce in a heartbeat.
 *   4. The vote is proven when the replica has durably committed that index.
 *   5. The host durably notes that the replica may vote, and the replica votes again.
 *
 * Without the durable commit of step 4, a crash could leave a replica with a vote whose log ends in
 * an old membership, perhaps of this replica alone.  Only after step 5 the replica stops sending
 * its nonce, and may be made a voter.  A voter that had to ask for its proof again after a crash
 * could be the one without which no leader can be elected to give it.
 *
 * Without a leader, only an operator's order replaces steps 1 to 4 (comparison.c).
 *
 * Invariant: the nonce is 0 exactly when the replica may vote.
 *
 * Locality: the shard of the group.
 */
#include "base/assert.h"
#include "raft/raft_private.h"

void raft_nonce_draw(struct raft *raft)
{
    while (!raft->options.may_vote && raft->nonce == 0) {
        raft->nonce = prng_next(&raft->prng);
    }
    ensure((raft->nonce == 0) == raft->options.may_vote);
}

bool raft_may_vote(const struct raft *raft)
{
    return raft->options.may_vote;
}

/* ---- Replica without a vote ---- */

bool raft_is_vote_proven(const struct raft *raft)
{
    if (raft->is_vote_ordered) {
        return true;
    }
    return raft->nonce != 0 && raft->proof_index != 0 && raft->commit_index >= raft->proof_index &&
           raft->saved_index >= raft->proof_index;
}

bool raft_is_vote_ordered(const struct raft *raft)
{
    return raft->is_vote_ordered;
}

bool raft_order_sole_vote(struct raft *raft)
{
    require(!raft->options.may_vote);
    bool is_sole =
        raft->membership.voter_count == 1 && raft->membership.voters[0] == raft->options.node_id;
    raft->is_vote_ordered |= is_sole;
    return is_sole;
}

void raft_return_vote(struct raft *raft, uint64_t now_ticks)
{
    require(!raft->is_collected);
    require(raft_is_vote_proven(raft));
    ensure(raft->role == RAFT_FOLLOWER || raft->role == RAFT_LEARNER);
    raft->now_ticks = max_u64(raft->now_ticks, now_ticks);
    raft->options.may_vote = true;
    raft->nonce = 0;
    raft->is_vote_ordered = false;
    if (raft->election_deadline_ticks == RAFT_NEVER) {
        /* The election timeout passed while this replica could not campaign. */
        raft_draw_deadline(raft);
    }
    raft_comparison_vote_returned(raft);
}

void raft_receive_proof(struct raft *raft, const struct raft_message *message)
{
    require(raft->role != RAFT_LEADER);
    require(message->kind == RAFT_MESSAGE_HEARTBEAT);
    if (raft->nonce == 0 || message->hint_term != raft->nonce) {
        return; /* no proof, or one for an earlier start of this replica */
    }
    if (raft_is_vote_proven(raft)) {
        return; /* one proof is enough; the leader repeats it until it hears no nonce */
    }
    raft->proof_index = max_u64(raft->proof_index, message->hint_index);
    raft->is_dirty = true; /* the host checks raft_is_vote_proven() */
}

/* ---- Voters without a vote, as a leader or candidate knows them ---- */

static uint16_t bit_of(const struct raft *raft, uint32_t node_id)
{
    int position = raft_membership_voter_position(&raft->membership, node_id);
    return (uint16_t)(position < 0 ? 0u : 1u << position);
}

void raft_note_voteless(struct raft *raft, uint32_t node_id, bool is_voteless)
{
    require(raft->role == RAFT_PRE_CANDIDATE);
    uint16_t bit = bit_of(raft, node_id);
    raft->voteless = (uint16_t)(is_voteless ? raft->voteless | bit : raft->voteless & ~bit);
}

bool raft_is_voteless(const struct raft *raft, uint32_t node_id)
{
    const struct raft_progress *progress =
        raft->role == RAFT_LEADER ? raft_progress_find(raft, node_id) : NULL;
    return progress != NULL ? progress->nonce != 0 : (raft->voteless & bit_of(raft, node_id)) != 0;
}

bool raft_lacks_votes(const struct raft *raft)
{
    uint32_t voteless = 0;
    for (uint32_t i = 0; i < raft->membership.voter_count; i++) {
        uint32_t voter = raft->membership.voters[i];
        bool is_self = voter == raft->options.node_id;
        voteless += is_self ? !raft->options.may_vote : raft_is_voteless(raft, voter);
    }
    ensure(voteless <= raft->membership.voter_count);
    return raft->membership.voter_count > 0 &&
           raft->membership.voter_count - voteless < raft_membership_quorum(&raft->membership);
}

/* ---- Leader ---- */

void raft_progress_note_nonce(const struct raft *raft, struct raft_progress *progress,
                              uint64_t nonce)
{
    require(raft->role == RAFT_LEADER);
    if (nonce != progress->nonce) {
        progress->nonce_round = raft->round;
    }
    progress->nonce = nonce;
}

static uint64_t barrier_of(const struct raft_progress *progress)
{
    return progress->barrier_counted;
}

void raft_offer_proof(const struct raft *raft, const struct raft_progress *progress,
                      struct raft_message *heartbeat)
{
    require(raft->role == RAFT_LEADER);
    require(heartbeat->to == progress->node_id);
    bool is_asked =
        progress->nonce != 0 && raft_membership_has_learner(&raft->membership, progress->node_id);
    if (!is_asked || !raft_is_ready_leader(raft) || raft->membership_index > raft->commit_index) {
        return;
    }
    /* A majority must have answered a round that began after the nonce was heard.  So this leader
     * has led after the disk was lost. */
    if (raft_quorum_value(raft, raft->round - 1, barrier_of) <= progress->nonce_round) {
        return;
    }
    heartbeat->hint_index = raft->membership_index;
    heartbeat->hint_term = progress->nonce;
}
