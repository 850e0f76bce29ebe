/* SPDX-License-Identifier: Apache-2.0
 *
 * proposals.c -- requests of a group's owner: proposals, transfers, and recovery.
 */
#include "base/assert.h"
#include "log/scan.h"
#include "replica/back_pressure.h"
#include "replica/manager.h"
#include "replica/recovery.h"
#include "wire/batch.h"

#define FRAME_HEADERS_BYTES_MAX 4096 /* around a single batch */

static enum replica_result result_of(enum raft_result result)
{
    switch (result) {
    case RAFT_OK:
        return REPLICA_OK;
    case RAFT_NOT_LEADER:
        return REPLICA_NOT_LEADER;
    case RAFT_NOT_READY:
        return REPLICA_NOT_READY;
    case RAFT_FULL:
        return REPLICA_FULL;
    case RAFT_BUSY:
        return REPLICA_BUSY;
    case RAFT_BAD_REQUEST:
        return REPLICA_BAD_REQUEST;
    }
    unreachable_code();
}

/* Returns REPLICA_OK when this broker is the leader and has applied all entries of earlier terms.
 */
static enum replica_result check(const struct replica_group *group)
{
    require(!group->manager->is_in_apply);
    if (group->state == GROUP_FAILED) {
        return group->failure;
    }
    if (group->state != GROUP_RUNNING) {
        return REPLICA_NOT_RUNNING;
    }
    if (raft_role(group->raft) != RAFT_LEADER) {
        return REPLICA_NOT_LEADER;
    }
    return group->leadership.is_leader ? REPLICA_OK : REPLICA_NOT_READY;
}

/* The applier then hears when it may propose again. */
static void note_refusal(struct replica_group *group, enum replica_result result)
{
    group->was_busy = group->was_busy || result == REPLICA_BUSY;
    group->was_full = group->was_full || result == REPLICA_FULL;
}

static bool is_too_large(const struct replica_group *group, size_t batch_length)
{
    uint64_t frame_bytes_max = group->manager->options.frame_bytes_max;
    return batch_length > LOG_BATCH_BYTES_MAX ||
           (frame_bytes_max != 0 && batch_length + FRAME_HEADERS_BYTES_MAX > frame_bytes_max);
}

enum replica_result replica_propose(struct replica_group *group, struct buf *buf, uint8_t *batch,
                                    size_t batch_length, uint32_t record_span,
                                    uint64_t *base_offset)
{
    require(record_span > 0 && batch_length >= WIRE_BATCH_HEAD_BYTES);
    enum replica_result result =
        is_too_large(group, batch_length) ? REPLICA_TOO_LARGE : check(group);
    if (result != REPLICA_OK) {
        return result;
    }
    struct raft_entry entry;
    result = back_pressure_admits_proposal(group)
                 ? result_of(raft_propose(group->raft, record_span, batch_length, &entry))
                 : REPLICA_FULL;
    if (result != REPLICA_OK) {
        note_refusal(group, result);
        return result;
    }
    *base_offset = log_next_offset(group->log);
    ensure(entry.last_index - entry.first_index + 1 == record_span);
    wire_batch_stamp(batch, (int64_t)*base_offset, (int32_t)entry.term);
    struct log_entry appended = {.first_index = entry.first_index,
                                 .last_index = entry.last_index,
                                 .term = entry.term,
                                 .kind = LOG_ENTRY_BATCH,
                                 .payload = {buf, batch, batch_length}};
    log_append_batch(group->log, &appended);
    back_pressure_appended(group, batch_length);
    group->proposed_bytes += batch_length;
    ensure(log_next_offset(group->log) == *base_offset + record_span);
    replica_group_touched(group);
    return REPLICA_OK;
}

static enum replica_result propose_control(struct replica_group *group, enum log_entry_kind kind,
                                           const uint8_t *payload, size_t length)
{
    enum replica_result result = check(group);
    if (result != REPLICA_OK) {
        return result;
    }
    struct raft_entry entry;
    result = result_of(raft_propose_control(group->raft, length, &entry));
    if (result != REPLICA_OK) {
        note_refusal(group, result);
        return result;
    }
    struct log_entry appended = {.first_index = entry.first_index,
                                 .last_index = entry.last_index,
                                 .term = entry.term,
                                 .kind = kind,
                                 .payload = {NULL, payload, length}};
    log_append_control(group->log, &appended);
    replica_group_touched(group);
    return REPLICA_OK;
}

enum replica_result replica_propose_start(struct replica_group *group, uint64_t start_offset)
{
    require(check(group) != REPLICA_OK || start_offset <= group->high_watermark);
    uint8_t payload[LOG_START_MOVE_BYTES];
    log_start_move_encode(start_offset, payload);
    return propose_control(group, LOG_ENTRY_START_MOVE, payload, sizeof payload);
}

enum replica_result replica_propose_note(struct replica_group *group, const uint8_t *payload,
                                         size_t length)
{
    require(log_note_length_fits(length));
    return propose_control(group, LOG_ENTRY_NOTE, payload, length);
}

void replica_raise_start(struct replica_group *group, uint64_t start_offset)
{
    uint64_t offset = start_offset < group->high_watermark ? start_offset : group->high_watermark;
    if (offset > log_start_offset(group->log)) {
        log_set_commit(group->log, raft_commit_index(group->raft));
        log_set_start_offset(group->log, offset);
        replica_log_changed(group);
    }
}

enum replica_result replica_propose_membership(struct replica_group *group,
                                               const struct raft_membership *membership)
{
    enum replica_result result = check(group);
    /* A leader that cannot read a batch never applies the entries behind it.  It must still give
     * the vote to a replica that has this batch, or it would have no successor. */
    if (result != REPLICA_OK && !(result == REPLICA_NOT_READY && group->is_apply_blocked)) {
        return result;
    }
    struct raft_entry entry;
    result = result_of(raft_propose_membership(group->raft, membership, &entry));
    if (result == REPLICA_OK) {
        replica_group_append_control(group, &entry);
        ensure(log_last_index(group->log) == entry.last_index);
        replica_sends_release_voters(group);
        replica_group_touched(group);
    }
    return result;
}

void replica_group_set_observers(struct replica_group *group, const uint32_t *broker_ids,
                                 uint32_t count)
{
    if (group->state == GROUP_RUNNING && !group->is_installing) {
        raft_set_observers(group->raft, broker_ids, count, replica_now_ticks(group->manager));
        replica_group_touched(group);
    }
}

enum replica_result replica_transfer_leadership(struct replica_group *group, uint32_t node_id)
{
    if (group->state != GROUP_RUNNING) {
        return REPLICA_NOT_RUNNING;
    }
    enum raft_result result =
        raft_transfer_leadership(group->raft, node_id, replica_now_ticks(group->manager));
    replica_group_touched(group);
    return result_of(result);
}

/* ---- The last resort ---- */

enum replica_result replica_group_recover(struct replica_group *group, const uint32_t *lost,
                                          uint32_t lost_count, bool with_effect)
{
    require(lost_count > 0);
    require(!group->manager->is_in_apply);
    if (group->state != GROUP_RUNNING || group->is_installing) {
        return REPLICA_NOT_RUNNING;
    }
    if (!with_effect) {
        return result_of(raft_can_recover(group->raft, lost, lost_count));
    }
    enum raft_result result =
        raft_recover(group->raft, lost, lost_count, replica_now_ticks(group->manager));
    replica_group_touched(group);
    return result_of(result);
}

enum replica_result replica_group_recover_from_newest(struct replica_group *group,
                                                      const uint32_t *lost, uint32_t lost_count,
                                                      bool with_effect)
{
    require(!group->manager->is_in_apply);
    if (group->state != GROUP_RUNNING || group->is_installing) {
        return REPLICA_NOT_RUNNING;
    }
    if (!with_effect) {
        return result_of(raft_can_recover_from_newest(group->raft, lost, lost_count));
    }
    enum raft_result result =
        raft_recover_from_newest(group->raft, lost, lost_count, replica_now_ticks(group->manager));
    replica_group_touched(group);
    return result_of(result);
}

bool replica_group_is_recovering(const struct replica_group *group)
{
    return group->state == GROUP_RUNNING && raft_is_recovering(group->raft);
}

bool replica_group_ends_with_recovery(const struct replica_group *group)
{
    uint64_t index = group->state == GROUP_RUNNING ? raft_recovery_index(group->raft) : 0;
    return index > 0 && index > log_index_before(group->log, log_next_offset(group->log));
}

bool replica_group_is_voteless(const struct replica_group *group, uint32_t broker_id)
{
    return group->state == GROUP_RUNNING && raft_is_voteless(group->raft, broker_id);
}

bool replica_group_lacks_votes(const struct replica_group *group)
{
    return group->state == GROUP_RUNNING && raft_lacks_votes(group->raft);
}

bool replica_manager_is_starting_groups(const struct replica_manager *manager)
{
    const struct replica_group *group = NULL;
    size_t position = 0;
    while ((group = map_next(&manager->groups, &position)) != NULL) {
        if (group->state == GROUP_STARTING) {
            return true;
        }
    }
    return false;
}
