/* SPDX-License-Identifier: Apache-2.0
 *
 * inputs.c -- every input to a group's Raft core, and the matching change of the log.
 *
 * Invariant: after each input the log holds exactly the entries that the core knows.
 */
#include "base/assert.h"
#include "base/trace.h"
#include "replica/back_pressure.h"
#include "replica/manager.h"
#include "replica/membership_codec.h"
#include "wire/batch.h"

#include <string.h>

/* ---- After an input ---- */

static void take_term_start(struct replica_group *group)
{
    struct raft_entry entry;
    while (raft_take_noop(group->raft, &entry)) {
        replica_group_append_control(group, &entry);
        if (entry.kind == RAFT_ENTRY_NOOP) {
            group->term_start_index = entry.first_index;
            counter_add(&group->manager->stats.elections_won, 1);
        }
    }
}

void replica_group_check_invariants(const struct replica_group *group)
{
    ensure(group->raft != NULL && group->log != NULL && group->applier != NULL);
    ensure(group->snapshot_index <= group->applied_index);
    ensure(!group->is_joining || raft_role(group->raft) != RAFT_LEADER);
    ensure(!group->is_apply_reading || group->holds > 0);
    ensure(!group->is_snapshot_running || group->holds > 0);
    ensure(!group->is_write_queued || group->holds > 0);
    ensure(!group->is_apply_blocked || group->is_damaged);
    ensure(!group->is_installing || group->install != NULL);
    if (!group->is_installing) {
        ensure(log_last_index(group->log) == raft_last_index(group->raft));
        ensure(group->high_watermark <= log_next_offset(group->log));
    }
}

static uint64_t due_ticks_of(const struct replica_group *group)
{
    uint64_t due_ticks = raft_due_ticks(group->raft);
    if (!group->manager->defers_campaigns || due_ticks == UINT64_MAX ||
        raft_role(group->raft) != RAFT_FOLLOWER || raft_membership(group->raft)->voter_count < 2) {
        return due_ticks;
    }
    return due_ticks + group->manager->options.election_ms * 1000000ULL / REPLICA_TICK_NS;
}

void replica_group_touched(struct replica_group *group)
{
    require(group->state == GROUP_RUNNING);
    struct replica_manager *manager = group->manager;
    take_term_start(group);
    replica_group_check_invariants(group);
    bool is_dirty =
        raft_is_dirty(group->raft) || (!group->is_write_queued && log_is_dirty(group->log));
    if (is_dirty && !list_is_linked(&group->dirty_node)) {
        list_append(&manager->dirty, &group->dirty_node);
        replica_manager_wake(manager);
    }
    replica_apply_mark_if_moved(group);
    replica_due_set(&manager->due, &group->due_node, &group->due_ticks, due_ticks_of(group));
}

void replica_group_sync_prefix(struct replica_group *group)
{
    uint64_t first_index = log_first_index(group->log);
    if (first_index > raft_first_index(group->raft)) {
        raft_prefix_dropped(group->raft, first_index);
    }
    ensure(raft_first_index(group->raft) >= first_index);
}

void replica_log_changed(struct replica_group *group)
{
    require(!group->manager->is_in_apply || group->state == GROUP_RUNNING);
    if (group->state == GROUP_RUNNING && !group->is_installing) {
        replica_group_sync_prefix(group);
        replica_group_touched(group);
    }
}

void replica_group_tick(struct replica_group *group, uint64_t now_ticks)
{
    require(group->state == GROUP_RUNNING);
    replica_snapshot_drop_prefix(group);
    replica_group_sync_prefix(group);
    if (group->applied_index < raft_commit_index(group->raft)) {
        /* An earlier read may have failed for lack of file descriptors. */
        replica_apply_mark(group);
    }
    if (!group->is_installing && due_ticks_of(group) <= now_ticks) {
        raft_tick(group->raft, now_ticks);
    }
    replica_group_touched(group);
}

/* ---- Entries into the log ---- */

static bool append_start_move_or_note(struct replica_group *group, const struct raft_entry *entry,
                                      const struct buf_slice *payload)
{
    uint64_t offset = 0;
    bool is_note = log_note_length_fits(payload->length_bytes);
    if (!is_note && (!log_start_move_decode(payload->data, payload->length_bytes, &offset) ||
                     offset > log_next_offset(group->log))) {
        return false;
    }
    struct log_entry appended = {.first_index = entry->first_index,
                                 .last_index = entry->last_index,
                                 .term = entry->term,
                                 .kind = is_note ? LOG_ENTRY_NOTE : LOG_ENTRY_START_MOVE,
                                 .payload = *payload};
    log_append_control(group->log, &appended);
    return true;
}

void replica_group_append_control(struct replica_group *group, const struct raft_entry *entry)
{
    require(entry->kind == RAFT_ENTRY_NOOP || entry->kind == RAFT_ENTRY_MEMBERSHIP);
    require(entry->first_index == entry->last_index);
    uint8_t bytes[REPLICA_MEMBERSHIP_BYTES_MAX];
    struct log_entry appended = {.first_index = entry->first_index,
                                 .last_index = entry->last_index,
                                 .term = entry->term,
                                 .kind = LOG_ENTRY_TERM_START};
    if (entry->kind == RAFT_ENTRY_MEMBERSHIP) {
        appended.kind = LOG_ENTRY_MEMBERSHIP;
        appended.payload =
            (struct buf_slice){NULL, bytes, replica_membership_encode(&entry->membership, bytes)};
    }
    log_append_control(group->log, &appended);
}

/* Appends a received batch.  Returns false when the batch's offset does not match its index in this
 * log. */
static bool append_batch(struct replica_group *group, const struct raft_entry *entry,
                         const struct buf_slice *payload)
{
    struct wire_batch batch;
    bool is_batch = wire_batch_read(&batch, payload->data, payload->length_bytes);
    ensure(is_batch); /* the frame reader has checked it */
    require(entry->first_index > log_last_index(group->log));
    uint64_t gap = entry->first_index - log_last_index(group->log) - 1;
    if ((uint64_t)batch.base_offset != log_next_offset(group->log) + gap) {
        return false;
    }
    struct log_entry appended = {.first_index = entry->first_index,
                                 .last_index = entry->last_index,
                                 .term = entry->term,
                                 .kind = LOG_ENTRY_BATCH,
                                 .payload = *payload};
    log_append_batch(group->log, &appended);
    back_pressure_appended(group, payload->length_bytes);
    return true;
}

/* Appends what the core accepted.  Returns false when the peer's log contradicts this one, which no
 * order of messages can explain. */
static bool append_accepted(struct replica_group *group, const struct raft_message *message,
                            const struct raft_accepted *accepted, const struct buf_slice *payloads)
{
    require(accepted->first_entry <= message->entry_count);
    if (accepted->truncate_from != 0) {
        log_truncate(group->log, accepted->truncate_from);
    }
    for (uint32_t i = accepted->first_entry; i < message->entry_count; i++) {
        const struct raft_entry *entry = &message->entries[i];
        ensure(entry->first_index > log_last_index(group->log));
        bool fits = true;
        if (entry->kind == RAFT_ENTRY_DATA) {
            fits = append_batch(group, entry, &payloads[i]);
        } else if (entry->kind == RAFT_ENTRY_CONTROL) {
            fits = append_start_move_or_note(group, entry, &payloads[i]);
        } else {
            replica_group_append_control(group, entry);
        }
        if (!fits) {
            return false;
        }
    }
    return true;
}

/* A replica in doubt may be a copy that was away while its partners proved a tombstone floor with
 * another disk of this broker.  They may since have removed a tombstone or a transaction's marker
 * that it lacks, and it would keep the deleted or aborted record for good.  Every such removal
 * leaves a batch with fewer records than offsets. */
static bool may_miss_removals(const struct replica_group *group, const struct raft_message *message,
                              const struct raft_accepted *accepted,
                              const struct buf_slice *payloads)
{
    for (uint32_t i = accepted->first_entry; group->has_doubtful_log && i < message->entry_count;
         i++) {
        struct wire_batch batch;
        if (message->entries[i].kind == RAFT_ENTRY_DATA &&
            wire_batch_read(&batch, payloads[i].data, payloads[i].length_bytes) &&
            batch.record_count <= batch.last_offset_delta) {
            return true;
        }
    }
    return false;
}

void replica_group_receive(struct replica_group *group, const struct raft_message *message,
                           const struct buf_slice *payloads)
{
    require(group->state == GROUP_RUNNING);
    if (group->is_installing) {
        counter_add(&group->manager->stats.messages_dropped, 1);
        return;
    }
    struct raft_accepted accepted = {0};
    raft_receive(group->raft, message, replica_now_ticks(group->manager), &accepted);
    ensure(accepted.first_entry <= message->entry_count);
    if (accepted.contradicted_index != 0) {
        replica_group_report_divergence(
            group, log_offset_after(group->log, accepted.contradicted_index - 1),
            "the leader's log lacks entries that were committed");
        return;
    }
    if ((message->kind == RAFT_MESSAGE_APPEND &&
         may_miss_removals(group, message, &accepted, payloads)) ||
        (message->kind == RAFT_MESSAGE_HEARTBEAT &&
         replica_group_is_log_rejected(group, message))) {
        group->is_outdated = true;
        replica_group_fail(group, REPLICA_DAMAGED,
                           "it was away, and may have keys that the others have deleted since");
        return;
    }
    if (message->kind == RAFT_MESSAGE_APPEND && accepted.truncate_from != 0 &&
        replica_read_met_damage(log_check_truncation(group->log, accepted.truncate_from))) {
        replica_group_fail(group, REPLICA_DAMAGED, "a batch before a truncation cannot be read");
        return;
    }
    if (message->kind == RAFT_MESSAGE_APPEND &&
        !append_accepted(group, message, &accepted, payloads)) {
        replica_group_fail(group, REPLICA_DAMAGED,
                           "the leader's offsets are not those of this log");
        return;
    }
    if (message->kind == RAFT_MESSAGE_HEARTBEAT_REPLY && !raft_is_dirty(group->raft)) {
        return; /* the group is quiesced, and not even the deadline has moved */
    }
    replica_group_touched(group);
}
