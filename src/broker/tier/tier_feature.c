/* SPDX-License-Identifier: Apache-2.0
 *
 * tier_feature.c -- see tier_feature.h.
 */
#include "broker/tier/tier_feature.h"

#include "broker/tier/remote_read.h"
#include "broker/tier/tier_leader.h"
#include "broker/tier/tier_state.h"

static bool is_wanted(const struct partition *partition)
{
    return partition->rules.tiers;
}

static void attach(struct partition *partition)
{
    partition->remote = &tier_reader;
}

/* ---- The applied list ---- */

static void apply_note(struct partition *partition, const uint8_t *note, size_t length)
{
    struct archive_note decoded;
    if (archive_note_decode(&decoded, note, length)) {
        archive_list_apply(&partition->tier, &decoded);
        tier_leader_applied(tier_of(partition)->leader, &decoded);
    }
}

static void start_moved(struct partition *partition, uint64_t start_offset)
{
    archive_list_move_start(partition->tier, (int64_t)start_offset);
}

static void reset(struct partition *partition)
{
    tier_leader_end(tier_of(partition)->leader);
    archive_list_free(partition->tier);
    partition->tier = NULL;
}

static struct buf *snapshot_write(struct partition *partition)
{
    if (partition->tier == NULL) {
        return NULL;
    }
    struct wire_writer writer;
    wire_writer_init(&writer, (partition->tier->count + 1) * sizeof(struct archive_entry));
    archive_list_encode(partition->tier, &writer);
    return wire_writer_take(&writer);
}

static bool snapshot_restore(struct partition *partition, struct wire_cursor *cursor)
{
    partition->tier = archive_list_decode(cursor);
    return partition->tier != NULL;
}

/* ---- Uploads and holds ---- */

static void leadership_changed(struct partition *partition, bool has_lost)
{
    if (has_lost) {
        tier_leader_end(tier_of(partition)->leader);
    }
}

static void retained(struct partition *partition, const struct log_retention *total, int64_t now_ms)
{
    tier_free_followers(partition);
    tier_leader_look(partition, total, now_ms);
    tier_probe(partition, now_ms);
}

static uint64_t hold(const struct partition *partition, enum partition_removal removal)
{
    if (removal == PARTITION_LOCAL_RETENTION) {
        return (uint64_t)tier_of(partition)->seen_offset;
    }
    /* An archived record would outlast its tombstone. */
    return removal == PARTITION_COMPACTION && archive_list_count(partition->tier) > 0
               ? 0
               : PARTITION_NO_HOLD;
}

const struct partition_feature tier_feature = {
    .name = "tier",
    .state_bytes = sizeof(struct tier_replica),
    .is_wanted = is_wanted,
    .note_kinds =
        1u << ARCHIVE_NOTE_OBJECT | 1u << ARCHIVE_NOTE_RESET | 1u << ARCHIVE_NOTE_REPLACEMENT,
    .snapshot_mark = -1,
    .attach = attach,
    .detach = reset,
    .note = apply_note,
    .start_moved = start_moved,
    .snapshot_write = snapshot_write,
    .snapshot_restore = snapshot_restore,
    .reset = reset,
    .configured = tier_note_configs,
    .leadership_changed = leadership_changed,
    .retained = retained,
    .hold = hold,
};
