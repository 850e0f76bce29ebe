/* SPDX-License-Identifier: Apache-2.0
 *
 * writes.c -- the writes that the host carries out, and what they prove when they are durable.
 *
 * A write proves the log as it was when the write left.  If the log is truncated during the write,
 * the entries after that point are no longer in this log, even if new entries take their indexes.
 * So a truncation limits what every earlier write may prove.
 *
 * Invariants: ids ascend.  At most RAFT_WRITES_MAX writes are tracked; beyond that the newest two
 * are merged, which delays what the earlier one proves and never proves too much.
 *
 * Locality: the shard of the group.
 */
#include "base/array.h"
#include "base/assert.h"
#include "raft/raft_private.h"

#include <string.h>

void raft_writes_begin(struct raft *raft, struct raft_write *write)
{
    require(!raft->is_collected);
    *write = (struct raft_write){0};
    if (!raft->is_hard_state_changed && !raft->is_log_changed) {
        return;
    }
    write->id = ++raft->last_write_id;
    if (raft->is_hard_state_changed) {
        write->hard_state_changed = true;
        write->term = raft->term;
        write->vote = raft->vote;
        raft->hard_state_write_id = write->id;
        raft->hard_state_ticks = (uint32_t)raft->now_ticks;
    }
    raft->is_hard_state_changed = false;
    raft->is_log_changed = false;
    if (raft->write_count < RAFT_WRITES_MAX) {
        array_reserve(raft->writes, raft->write_capacity, raft->write_count + 1);
        raft->write_count += 1;
    }
    raft->writes[raft->write_count - 1] =
        (struct raft_pending_write){.id = write->id, .saved_index = raft->last_index};
    ensure(raft->write_count <= RAFT_WRITES_MAX);
}

void raft_writes_cap(struct raft *raft, uint64_t index)
{
    require(index >= raft->commit_index);
    for (uint32_t i = 0; i < raft->write_count; i++) {
        raft->writes[i].saved_index = min_u64(raft->writes[i].saved_index, index);
    }
    raft->saved_index = min_u64(raft->saved_index, index);
}

bool raft_hard_state_is_saved(const struct raft *raft)
{
    return !raft->is_hard_state_changed && raft->saved_write_id >= raft->hard_state_write_id;
}

void raft_saved(struct raft *raft, uint64_t write_id, uint64_t now_ticks)
{
    require(write_id > raft->saved_write_id);
    require(write_id <= raft->last_write_id);
    raft->now_ticks = max_u64(raft->now_ticks, now_ticks);
    bool was_hard_state_saved = raft_hard_state_is_saved(raft);
    raft->saved_write_id = write_id;
    uint32_t done = 0;
    while (done < raft->write_count && raft->writes[done].id <= write_id) {
        raft->saved_index = max_u64(raft->saved_index, raft->writes[done].saved_index);
        done += 1;
    }
    raft->write_count -= done;
    memmove(raft->writes, raft->writes + done, raft->write_count * sizeof(raft->writes[0]));
    ensure(raft->saved_index <= raft->last_index); /* I2 */
    raft->is_dirty = true;

    if (!was_hard_state_saved && raft_hard_state_is_saved(raft)) {
        raft->save_ticks = (uint32_t)raft->now_ticks - raft->hard_state_ticks;
        raft_vote_saved(raft);
    }
    if (raft->role == RAFT_LEADER) {
        raft_advance_commit(raft);
    }
}
