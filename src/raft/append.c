/* SPDX-License-Identifier: Apache-2.0
 *
 * append.c -- a follower's log: takes entries from the leader and acknowledges them.
 *
 * Messages may arrive late, twice or out of order.  So a short message truncates nothing.  Only an
 * entry of another term at the same index proves that the follower's entry is wrong; that entry and
 * all after it are removed.  An acknowledgement names the last index that is durable here and
 * equals the leader's log, so it waits for the disk (effects.c).
 *
 * A leader lacks a committed entry only if a voter has lost data without noticing.  This replica
 * may then have the last copy, so it tells its host instead of truncating.
 *
 * Invariants: no entry that this replica has ever known as committed is removed; the commit index
 * follows only entries that the current leader has verified.
 *
 * Locality: the shard of the group.
 */
#include "base/assert.h"
#include "raft/raft_private.h"

static uint64_t known_commit(const struct raft *raft)
{
    return max_u64(raft->commit_index, raft->earlier_commit);
}

bool raft_contradicts_commit(const struct raft *raft, uint64_t index, uint64_t term)
{
    uint64_t our_term = 0;
    if (index > known_commit(raft)) {
        (void)raft_term_at(raft, known_commit(raft), &our_term);
        return our_term > term;
    }
    return raft_term_at(raft, index, &our_term) && our_term != term;
}

void raft_truncate(struct raft *raft, uint64_t from_index)
{
    require(raft->role != RAFT_LEADER);
    ensure(from_index > raft->commit_index);
    raft_terms_truncate(raft, from_index);
    raft_writes_cap(raft, from_index - 1);
    raft->verified_index = min_u64(raft->verified_index, from_index - 1);
    /* The leader's entries replace those that this node could not read. */
    raft->no_campaign_until_ticks = 0;
    raft->is_log_changed = true;
    raft->is_dirty = true;
    raft_membership_truncated(raft, from_index);
    ensure(raft->saved_index <= raft->last_index);
    ensure(raft->membership_index <= raft->last_index);
}

void raft_append_entry(struct raft *raft, const struct raft_entry *entry)
{
    require(entry->last_index >= entry->first_index);
    require(entry->term <= raft->term);
    require(entry->first_index == raft->last_index + 1);
    raft_terms_append(raft, entry->last_index, entry->term);
    raft->is_log_changed = true;
    raft->is_dirty = true;
    if (entry->kind == RAFT_ENTRY_MEMBERSHIP) {
        raft_membership_adopt(raft, &entry->membership, entry->last_index);
    }
}

static bool entry_is_well_formed(const struct raft_entry *entry)
{
    if (entry->last_index < entry->first_index || entry->last_index == UINT64_MAX) {
        return false;
    }
    if (entry->kind == RAFT_ENTRY_DATA) {
        return true;
    }
    if (entry->first_index != entry->last_index) {
        return false;
    }
    return entry->kind != RAFT_ENTRY_MEMBERSHIP || raft_membership_is_valid(&entry->membership);
}

/* Returns true when the entries follow each other without a gap, terms do not fall, and no term is
 * later than the message's. */
static bool is_well_formed(const struct raft_message *message)
{
    uint64_t index = message->index;
    uint64_t term = message->index_term;
    for (uint32_t i = 0; i < message->entry_count; i++) {
        const struct raft_entry *entry = &message->entries[i];
        if (!entry_is_well_formed(entry) || entry->first_index != index + 1 || entry->term < term) {
            return false;
        }
        index = entry->last_index;
        term = entry->term;
    }
    return term <= message->term;
}

/* Returns true when this log has the entry that ends at index.  Entries before first_index are
 * committed, so every leader has them. */
static bool has_entry(const struct raft *raft, uint64_t index, uint64_t term)
{
    uint64_t our_term = 0;
    if (index < raft->first_index) {
        return true;
    }
    return raft_term_at(raft, index, &our_term) && our_term == term;
}

/* Refuses an append and names the last index that may match the leader's log.  Three bounds hold
 * for it: not after the refused index, no later term than the leader has there, not before the
 * commit index.  The last bound falls if the refused entry is committed here: the leader must then
 * go back to the first entry that differs. */
static void refuse(struct raft *raft, const struct raft_message *message)
{
    require(message->index >= raft->first_index); /* every leader has the entries before */
    uint64_t hint = raft->first_index - 1;
    raft_terms_find_last(raft, min_u64(message->index, raft->last_index), message->index_term,
                         &hint);
    if (message->index > raft->commit_index) {
        hint = max_u64(hint, raft->commit_index);
    }
    ensure(hint <= raft->last_index);
    struct raft_message *reply = raft_push(raft, RAFT_MESSAGE_APPEND_REPLY, message->from);
    reply->index = message->index;
    reply->hint_index = hint;
    reply->hint_term = raft_term_known(raft, hint);
}

/* Notes that the log equals the leader's up to index, and commits what the leader has committed of
 * that. */
static void verify(struct raft *raft, uint64_t index, uint64_t leader_commit)
{
    require(raft->role != RAFT_LEADER);
    raft->verified_index = max_u64(raft->verified_index, min_u64(index, raft->last_index));
    uint64_t commit = min_u64(leader_commit, raft->verified_index);
    if (commit > raft->commit_index) {
        raft_set_commit(raft, commit);
    }
    ensure(raft->verified_index <= raft->last_index);
}

/* A log that ends in an entry of the leader's term equals the leader's log up to there: only this
 * leader makes entries of its term, and it removes none while it leads.  A follower that was
 * restarted has to find this out by itself when the entries before are damaged on the leader's
 * disk. */
static void verify_own_term(struct raft *raft, const struct raft_message *message)
{
    require(message->term == raft->term);
    if (raft_last_term(raft) == message->term) {
        verify(raft, raft->last_index, message->commit);
    }
}

/* Returns the last index of the part of an entry that this log holds; entry->first_index - 1 for no
 * part.  A leader whose log was compacted may send several entries of one term as one, because
 * their records are gone.  This log may have some of them, and equals the leader's up to the last
 * of these. */
static uint64_t part_held(const struct raft *raft, const struct raft_entry *entry)
{
    uint64_t last = entry->first_index - 1;
    if (entry->kind != RAFT_ENTRY_DATA || !has_entry(raft, entry->first_index, entry->term)) {
        return last;
    }
    raft_terms_find_last(raft, min_u64(entry->last_index, raft->last_index), entry->term, &last);
    return last;
}

/* Acknowledges the part of an entry that this log holds.  The leader continues after it. */
static void accept_part(struct raft *raft, const struct raft_message *message, uint64_t last)
{
    require(last > message->index);
    verify(raft, last, message->commit);
    raft->is_ack_due = true;
    raft->is_dirty = true;
}

void raft_receive_append(struct raft *raft, const struct raft_message *message,
                         struct raft_accepted *accepted)
{
    require(message->kind == RAFT_MESSAGE_APPEND);
    require(message->term == raft->term);
    require(accepted->first_entry == message->entry_count && accepted->truncate_from == 0);
    if (!is_well_formed(message)) {
        return;
    }
    if (!has_entry(raft, message->index, message->index_term)) {
        refuse(raft, message);
        return;
    }
    uint32_t known = 0;
    while (known < message->entry_count &&
           has_entry(raft, message->entries[known].last_index, message->entries[known].term)) {
        known += 1;
    }
    if (known < message->entry_count) {
        uint64_t part = part_held(raft, &message->entries[known]);
        if (part >= message->entries[known].first_index) {
            accepted->first_entry = message->entry_count;
            accept_part(raft, message, part);
            return;
        }
    }
    bool is_conflict =
        known < message->entry_count && message->entries[known].first_index <= raft->last_index;
    if (is_conflict && message->entries[known].first_index <= known_commit(raft)) {
        accepted->contradicted_index = message->entries[known].first_index;
        return;
    }
    accepted->first_entry = known;
    if (is_conflict) {
        accepted->truncate_from = message->entries[known].first_index;
        raft_truncate(raft, accepted->truncate_from);
    }
    for (uint32_t i = known; i < message->entry_count; i++) {
        raft_append_entry(raft, &message->entries[i]);
    }

    uint64_t end = message->index;
    if (message->entry_count > 0) {
        end = message->entries[message->entry_count - 1].last_index;
    }
    ensure(raft->last_index >= end);
    verify(raft, end, message->commit);
    raft->is_ack_due = true;
    raft->is_dirty = true;
}

void raft_receive_heartbeat(struct raft *raft, const struct raft_message *message)
{
    require(message->kind == RAFT_MESSAGE_HEARTBEAT);
    require(message->term == raft->term);
    if (has_entry(raft, message->index, message->index_term)) {
        verify(raft, message->index, message->commit);
    }
    verify_own_term(raft, message);
    raft_receive_proof(raft, message);
    if (message->barrier == 0) {
        return; /* this heartbeat only carries the commit index */
    }
    raft->heartbeat_barrier = max_u64(raft->heartbeat_barrier, message->barrier);
    raft_quiesce_accept(raft, message);
    raft->is_heartbeat_reply_due = true;
    raft->is_dirty = true;
}
