/* SPDX-License-Identifier: Apache-2.0
 *
 * apply.c -- feeds committed entries to the applier and reports changes to it.
 *
 * Only durable entries are applied, so a snapshot of the applier never covers entries that a power
 * cut could remove.  After the install of a snapshot, the applied index may be above the log's end.
 * The log then receives the entries up to that index, and they are not applied again.
 *
 * Locality: the turn hook, or the end of a read from file.
 */
#include "base/assert.h"
#include "base/min_max.h"
#include "base/trace.h"
#include "replica/manager.h"
#include "replica/membership_codec.h"
#include "replica/quarantine.h"
#include "wire/batch.h"

#include <string.h>

#define APPLY_READ_BYTES (1u << 20)
#define APPLY_READS_PER_TURN 4

void replica_apply_mark(struct replica_group *group)
{
    require(group->state == GROUP_RUNNING);
    if (!list_is_linked(&group->apply_node)) {
        list_append(&group->manager->applying, &group->apply_node);
        replica_manager_wake(group->manager);
    }
}

void replica_request_proposable(struct replica_group *group)
{
    if (group->state == GROUP_RUNNING && group->leadership.is_leader) {
        group->owes_proposable = true;
        replica_apply_mark(group);
    }
}

static bool takes_proposals_again(const struct replica_group *group)
{
    return group->was_busy && !raft_is_transferring(group->raft);
}

void replica_apply_mark_if_moved(struct replica_group *group)
{
    const struct raft *raft = group->raft;
    bool has_moved = raft_commit_index(raft) != group->seen_commit_index ||
                     raft_saved_index(raft) != group->seen_saved_index ||
                     raft_term(raft) != group->leadership.term ||
                     raft_leader(raft) != group->leadership.leader ||
                     raft_is_ready_leader(raft) != group->leadership.is_leader ||
                     takes_proposals_again(group);
    if (has_moved) {
        replica_apply_mark(group);
    }
}

/* ---- Entries ---- */

static void apply_batch(struct replica_group *group, const struct log_entry *entry)
{
    require(!group->manager->is_in_apply);
    struct wire_batch batch;
    bool is_batch = wire_batch_read(&batch, entry->payload.data, entry->payload.length_bytes);
    ensure(is_batch); /* the log has checked it */
    group->manager->is_in_apply = true;
    group->applier->type->apply(group->applier, entry, (uint64_t)batch.base_offset);
    group->manager->is_in_apply = false;
    group->bytes_since_snapshot += entry->payload.length_bytes;
    group->manager->snapshot_budget.applied_bytes += entry->payload.length_bytes;
}

static void apply_membership(struct replica_group *group, const struct log_entry *entry)
{
    struct raft_membership membership;
    bool is_known =
        replica_membership_decode(&membership, entry->payload.data, entry->payload.length_bytes);
    ensure(is_known); /* checked when it was received or proposed */
    group->membership = membership;
    group->membership_index = entry->first_index;
    replica_group_want_members(group);
}

/* The log moves its start by itself when it gets the new commit index. */
static void apply_start_move(struct replica_group *group, const struct log_entry *entry)
{
    uint64_t offset = 0;
    bool is_valid =
        log_start_move_decode(entry->payload.data, entry->payload.length_bytes, &offset);
    ensure(is_valid); /* the log has checked it */
    log_set_commit(group->log, raft_commit_index(group->raft));
    if (group->applier->type->start_moved != NULL) {
        group->applier->type->start_moved(group->applier, offset);
    }
}

static void apply_note(struct replica_group *group, const struct log_entry *entry)
{
    if (group->applier->type->note != NULL) {
        group->manager->is_in_apply = true;
        group->applier->type->note(group->applier, entry->payload.data,
                                   entry->payload.length_bytes);
        group->manager->is_in_apply = false;
        group->owes_proposable = true;
    }
    group->bytes_since_snapshot += entry->payload.length_bytes;
}

static void apply_entries(struct replica_group *group, const struct log_entry *entries,
                          size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct log_entry *entry = &entries[i];
        ensure(entry->first_index > group->applied_index);
        switch (entry->kind) {
        case LOG_ENTRY_BATCH:
            apply_batch(group, entry);
            break;
        case LOG_ENTRY_MEMBERSHIP:
            apply_membership(group, entry);
            break;
        case LOG_ENTRY_START_MOVE:
            apply_start_move(group, entry);
            break;
        case LOG_ENTRY_NOTE:
            apply_note(group, entry);
            break;
        case LOG_ENTRY_TERM_START:
            break;
        }
        group->applied_index = entry->last_index;
        ensure(group->applied_index <= raft_commit_index(group->raft));
    }
}

static void read_done(struct log_read *read, int result, const struct log_entry *entries,
                      size_t count)
{
    struct replica_group *group = container_of(read, struct replica_group, apply_read);
    require(group->is_apply_reading);
    group->is_apply_reading = false;
    if (group->state == GROUP_RUNNING) {
        /* Entries are applied as a whole, so one that begins in the applied part shows damage. */
        bool is_misplaced =
            result == 0 && count > 0 && entries[0].first_index <= group->applied_index;
        if (is_misplaced || replica_read_met_damage(result)) {
            group->is_apply_blocked = true;
            replica_group_damaged(group, "committed entries cannot be read");
            replica_apply_mark(group);
        } else if (result < 0) {
            trace_warn("group %llu: committed entries cannot be read: %s; the broker tries again",
                       (unsigned long long)group->id, strerror(-result));
        } else {
            apply_entries(group, entries, count);
            replica_apply_mark(group);
        }
    }
    replica_group_unhold(group);
}

static bool would_hide_recovery(const struct replica_group *group)
{
    uint64_t index = group->drops_prefix ? raft_recovery_index(group->raft) : 0;
    return index > 0 && index > log_index_before(group->log, replica_high_watermark(group));
}

/* After a start, only a snapshot proves that the removal of a voter has committed.  Without it, a
 * recovery would wait for a broker that has long been gone (raft/recovery.c).  A snapshot that
 * drops the log waits for a record after a recovery, because only the log shows that recovery to
 * the next leader. */
static void store_removal(struct replica_group *group)
{
    uint64_t index = raft_removal_index(group->raft);
    if (index > group->snapshot_index && index <= group->applied_index &&
        group->snapshot_bytes > 0 && !group->has_snapshot_failed && !would_hide_recovery(group)) {
        replica_snapshot_renew(group);
    }
}

static uint64_t apply_limit(const struct replica_group *group)
{
    return min_u64(raft_commit_index(group->raft), raft_saved_index(group->raft));
}

static bool may_read(const struct replica_group *group)
{
    return group->state == GROUP_RUNNING && !group->is_installing && !group->is_apply_reading &&
           !group->is_apply_blocked && group->applied_index < apply_limit(group);
}

static void read_more(struct replica_group *group)
{
    require(!group->is_apply_reading && group->applied_index < apply_limit(group));
    group->is_apply_reading = true;
    replica_group_hold(group);
    memset(&group->apply_read, 0, sizeof group->apply_read);
    group->apply_read.after_index = group->applied_index;
    group->apply_read.last_index = apply_limit(group);
    group->apply_read.bytes_max = APPLY_READ_BYTES;
    group->apply_read.done = read_done;
    log_read(group->log, &group->apply_read);
}

/* ---- What the applier is told ---- */

static bool leadership_is(const struct applier_leadership *left,
                          const struct applier_leadership *right)
{
    return left->is_leader == right->is_leader && left->is_blocked == right->is_blocked &&
           left->leader == right->leader && left->term == right->term;
}

static void count_leadership(struct replica_group *group,
                             const struct applier_leadership *leadership)
{
    struct replica_stats *stats = &group->manager->stats;
    counter_add(&stats->groups_leading,
                (uint64_t)leadership->is_leader - (uint64_t)group->leadership.is_leader);
    bool is_leaderless = group->state == GROUP_RUNNING && leadership->leader == 0;
    counter_add(&stats->groups_leaderless,
                (uint64_t)is_leaderless - (uint64_t)group->is_leaderless);
    group->is_leaderless = is_leaderless;
}

static void tell_leadership(struct replica_group *group)
{
    require(group->state == GROUP_RUNNING && group->applier != NULL);
    struct applier_leadership leadership = {
        .is_leader =
            raft_is_ready_leader(group->raft) && group->applied_index >= group->term_start_index,
        .leader = raft_leader(group->raft),
        .term = raft_term(group->raft),
        .is_blocked = group->is_apply_blocked,
    };
    ensure(leadership.term >= group->leadership.term);
    ensure(!leadership.is_leader || leadership.leader == group->manager->options.broker_id);
    if (leadership_is(&leadership, &group->leadership)) {
        return;
    }
    log_set_unread(group->log, leadership.leader != group->manager->options.broker_id);
    count_leadership(group, &leadership);
    group->leadership = leadership;
    group->applier->type->leadership_changed(group->applier, &leadership);
}

void replica_apply_end(struct replica_group *group)
{
    require(group->state != GROUP_RUNNING && group->applier != NULL);
    struct applier_leadership leadership = {.term = group->leadership.term};
    count_leadership(group, &leadership);
    group->leadership = leadership;
    group->applier->type->leadership_changed(group->applier, &leadership);
}

static void tell_committed(struct replica_group *group)
{
    uint64_t visible = min_u64(apply_limit(group), group->applied_index);
    ensure(visible <= raft_commit_index(group->raft));
    uint64_t high_watermark = log_offset_after(group->log, visible);
    if (high_watermark > group->high_watermark) {
        group->high_watermark = high_watermark;
        group->applier->type->committed(group->applier, high_watermark);
    }
}

static void tell_saved(struct replica_group *group)
{
    if (group->applier->type->saved == NULL) {
        return;
    }
    uint64_t saved_offset = log_offset_after(group->log, raft_saved_index(group->raft));
    ensure(saved_offset <= log_next_offset(group->log));
    if (saved_offset != group->saved_offset) {
        group->saved_offset = saved_offset;
        group->applier->type->saved(group->applier, saved_offset);
    }
}

/* Reports that a transfer of the leadership was given up, or that a commit may have made room.  A
 * control entry commits without moving the high watermark, and without proposals nothing else does.
 */
static void tell_proposable(struct replica_group *group)
{
    if (!takes_proposals_again(group) && !group->was_full && !group->owes_proposable) {
        return;
    }
    group->was_busy = group->was_busy && raft_is_transferring(group->raft);
    group->was_full = false;
    group->owes_proposable = false;
    if (group->leadership.is_leader && group->applier->type->proposable != NULL) {
        group->applier->type->proposable(group->applier);
    }
}

/* Keeps in memory what is still to be applied or sent.  A follower that is silent, or is served
 * from files anyway, holds nothing there. */
static void keep_needed_entries(struct replica_group *group)
{
    uint64_t index = group->applied_index;
    const struct raft_membership *membership = raft_membership(group->raft);
    for (uint32_t i = 0; group->leadership.is_leader && i < membership->voter_count; i++) {
        struct raft_progress_view follower;
        if (raft_progress_get(group->raft, membership->voters[i], &follower) &&
            follower.is_active && follower.next_index <= index &&
            log_is_in_memory_after(group->log, follower.next_index - 1)) {
            index = follower.next_index - 1;
        }
    }
    log_keep_after(group->log, index);
}

void replica_apply_run(struct replica_group *group)
{
    require(!group->is_closing);
    if (group->state == GROUP_RUNNING) {
        group->seen_commit_index = raft_commit_index(group->raft);
        group->seen_saved_index = raft_saved_index(group->raft);
    }
    for (uint32_t i = 0; i < APPLY_READS_PER_TURN && may_read(group); i++) {
        read_more(group);
    }
    /* Each step may stop the group, so the state is checked before the next one. */
    void (*const steps[])(struct replica_group *) = {
        tell_committed,         tell_saved,
        tell_leadership,        tell_proposable,
        replica_barriers_serve, replica_snapshot_if_due,
        store_removal,          keep_needed_entries};
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        if (group->state != GROUP_RUNNING || group->is_installing) {
            return;
        }
        steps[i](group);
    }
    if (may_read(group)) {
        replica_apply_mark(group);
    } else if (group->state == GROUP_RUNNING) {
        /* Its own reads marked the group, and everything is reported. */
        list_remove(&group->apply_node);
    }
}
