/* SPDX-License-Identifier: Apache-2.0
 *
 * queue_starts.c -- see queue_starts.h.  The times in the list are the start times of queues.
 */
#include "broker/partition/queue_starts.h"

#include "broker/partition/noted_offsets.h"
#include "broker/partition/partition_state.h"
#include "broker/state/broker_shard.h"
#include "cluster/group_config.h"

#define NOTE_KIND 18

static struct noted_offsets *starts_of(const struct partition *partition)
{
    return partition_attached(partition, &queue_starts_feature);
}

int64_t queue_starts_offset(const struct partition *partition, int64_t start_ms)
{
    const struct noted_offsets *starts = starts_of(partition);
    return starts != NULL ? noted_offsets_since(starts, start_ms) : INT64_MAX;
}

enum replica_result queue_starts_note(struct partition *partition, int64_t timestamp_ms)
{
    int64_t start_ms = cluster_latest_queue_start_ms(partition->shard->metadata);
    if (start_ms == 0 || timestamp_ms >= start_ms || partition->is_internal) {
        return REPLICA_OK;
    }
    struct noted_offsets *starts = partition_attach(partition, &queue_starts_feature);
    if (starts->proposed_ms >= start_ms || noted_offsets_last_ms(starts) >= start_ms) {
        return REPLICA_OK;
    }
    return noted_offsets_propose(starts, partition->group, NOTE_KIND, start_ms);
}

/* ---- The feature ---- */

/* A new leader may repeat a note that it has not applied yet. */
static void apply_note(struct partition *partition, const uint8_t *note, size_t length)
{
    struct noted_offsets *starts = starts_of(partition);
    struct noted_offset start;
    if (noted_offset_read(&start, note, length) && start.time_ms > noted_offsets_last_ms(starts)) {
        noted_offsets_append(starts, start);
    }
}

static struct buf *snapshot_write(struct partition *partition)
{
    return noted_offsets_write(starts_of(partition), 1);
}

static bool snapshot_restore(struct partition *partition, struct wire_cursor *cursor)
{
    return noted_offsets_restore(starts_of(partition), cursor);
}

static void reset(struct partition *partition)
{
    *starts_of(partition) = (struct noted_offsets){0};
}

static void leadership_changed(struct partition *partition, bool has_lost)
{
    noted_offsets_leadership_changed(starts_of(partition), has_lost);
}

const struct partition_feature queue_starts_feature = {
    .name = "queue-starts",
    .state_bytes = sizeof(struct noted_offsets),
    .note_kinds = 1u << NOTE_KIND,
    .snapshot_mark = -5,
    .note = apply_note,
    .snapshot_write = snapshot_write,
    .snapshot_restore = snapshot_restore,
    .reset = reset,
    .leadership_changed = leadership_changed,
};
