/* SPDX-License-Identifier: Apache-2.0
 *
 * tier_followers.c -- frees a full follower that the majority does not need, and any full replica
 * during a restore.
 *
 * The notes that would free a follower stand behind batches that it refuses.  So the leader
 * uploads and drops its own segments early, up to the first of these batches.  Raft then sends a
 * snapshot, whose install empties the follower's log.
 *
 * Locality: the shard of the partition.
 */
#include "base/trace.h"
#include "broker/peer/live_brokers.h"
#include "broker/tier/tier_state.h"
#include "log/controls.h"
#include "replica/in_sync.h"

#include <inttypes.h>

/* Returns true when an entry after the index has let this replica drop records. */
static bool has_freed_since(const struct partition *partition, uint64_t index)
{
    const struct log *log = replica_group_log(partition->group);
    int64_t local_start = (int64_t)log_start_offset(log);
    struct log_entry entry = {.last_index = index};
    while (log_control_after(log, entry.last_index, &entry)) {
        struct archive_note note;
        if (entry.kind == LOG_ENTRY_START_MOVE && partition->tier->start_offset >= local_start) {
            return true;
        }
        if (entry.kind == LOG_ENTRY_NOTE &&
            archive_note_decode(&note, entry.payload.data, entry.payload.length_bytes) &&
            note.kind == ARCHIVE_NOTE_OBJECT) {
            return note.entry.object.first_offset < local_start;
        }
    }
    return false;
}

/* Returns the offset that the local start must reach for a full follower, or 0. */
static uint64_t needed_start(struct tier_leader *leader, uint32_t broker_id)
{
    const struct partition *partition = leader->partition;
    const struct log *log = replica_group_log(partition->group);
    uint64_t index = replica_follower_index(partition->group, broker_id);
    if (index + 1 < log_first_index(log)) {
        return 0; /* the snapshot is on its way */
    }
    uint64_t end_offset = log_offset_after(log, index);
    /* A follower that its snapshot has not helped is full of other data. */
    bool is_emptied = leader->has_overtaken && end_offset <= log_start_offset(log);
    return !is_emptied && end_offset < replica_high_watermark(partition->group) &&
                   has_freed_since(partition, index)
               ? end_offset + 1
               : 0;
}

static uint64_t highest_needed_start(struct tier_leader *leader)
{
    const struct partition *partition = leader->partition;
    struct replica_group_view view;
    replica_group_view(partition->group, &view);
    leader->has_overtaken |=
        partition->evicted_offset > 0 && partition->evicted_offset <= view.log_start_offset;
    bool is_any_full = false;
    uint64_t highest = 0;
    for (uint32_t i = 0; i < view.member_count; i++) {
        uint32_t broker_id = view.members[i].node_id;
        if (broker_id != view.leader &&
            broker_reported_fitness(partition->shard, broker_id) == FITNESS_DISK_FULL) {
            uint64_t offset = needed_start(leader, broker_id);
            highest = offset > highest ? offset : highest;
            is_any_full = true;
        }
    }
    leader->has_overtaken &= is_any_full;
    return highest;
}

/* A restore may be larger than the disks, whatever the topic's local limits are. */
static bool restore_needs_space(const struct partition *partition)
{
    if (!partition->rules.is_restoring || partition->tier == NULL) {
        return false;
    }
    struct replica_group_view view;
    replica_group_view(partition->group, &view);
    bool is_any_full = partition->shard->is_short_of_space;
    for (uint32_t i = 0; partition->leadership.is_leader && i < view.member_count; i++) {
        is_any_full |=
            broker_reported_fitness(partition->shard, view.members[i].node_id) == FITNESS_DISK_FULL;
    }
    return is_any_full;
}

void tier_free_followers(struct partition *partition)
{
    if (restore_needs_space(partition)) {
        partition_evict_below(partition, replica_high_watermark(partition->group));
        return;
    }
    struct tier_leader *leader = tier_of(partition)->leader;
    bool uploads = leader != NULL && partition->tier != NULL && partition->rules.tiers &&
                   partition->rules.tier.copies;
    uint64_t offset = uploads ? highest_needed_start(leader) : 0;
    if (offset > partition->evicted_offset) {
        trace_info("partition %s-%" PRIu32 ": the records below offset %" PRIu64
                   " leave this disk early, so that a snapshot can free a full follower",
                   partition->spec.topic, partition->spec.partition, offset);
    }
    partition_evict_below(partition, offset);
}
