/* SPDX-License-Identifier: Apache-2.0
 *
 * late_records.c -- see late_records.h.  The times in the list are times of arrival.
 */
#include "broker/partition/late_records.h"

#include "broker/identity/data_directory.h"
#include "broker/partition/noted_offsets.h"
#include "broker/partition/partition_hold.h"
#include "broker/partition/partition_state.h"
#include "broker/state/broker_shard.h"
#include "broker/state/data_age.h"

#define NOTE_KIND 19
#define DAY_MS (24 * 3600 * 1000LL) /* one note covers the arrivals of this time */
#define HOLD_MS (7 * DAY_MS)

static struct noted_offsets *arrivals_of(const struct partition *partition)
{
    return partition_attached(partition, &late_records_feature);
}

/* Proposes a note, unless one of the same day covers the end of the log. */
static enum replica_result note_arrival(struct partition *partition)
{
    struct noted_offsets *arrivals = partition_attach(partition, &late_records_feature);
    int64_t now_ms = data_age_birth_ms(partition->shard);
    int64_t noted_ms =
        arrivals->proposed_ms != 0 ? arrivals->proposed_ms : noted_offsets_last_ms(arrivals);
    if (noted_ms > now_ms - DAY_MS && noted_ms < now_ms + DAY_MS) {
        return REPLICA_OK;
    }
    return noted_offsets_propose(arrivals, partition->group, NOTE_KIND, now_ms);
}

/* retention.ms does not matter here, because it may change before the hold ends. */
enum replica_result late_records_note(struct partition *partition, int64_t timestamp_ms)
{
    bool is_late = timestamp_ms >= 0 &&
                   timestamp_ms < data_age_common_ms(partition->shard) - DAY_MS &&
                   partition->shard->data_format >= DATA_FORMAT_SAFE_DEFAULTS;
    return is_late ? note_arrival(partition) : REPLICA_OK;
}

/* ---- The feature ---- */

/* A note replaces those with a later time, which a clock that was ahead has made, and takes over
 * their records. */
static void apply_note(struct partition *partition, const uint8_t *note, size_t length)
{
    struct noted_offsets *arrivals = arrivals_of(partition);
    struct noted_offset arrival;
    if (!noted_offset_read(&arrival, note, length)) {
        return;
    }
    while (arrivals->count > 0 && noted_offsets_last_ms(arrivals) > arrival.time_ms) {
        arrival.offset = arrivals->at[--arrivals->count].offset;
    }
    noted_offsets_append(arrivals, arrival);
}

static struct buf *snapshot_write(struct partition *partition)
{
    return noted_offsets_write(arrivals_of(partition));
}

static bool snapshot_restore(struct partition *partition, struct wire_cursor *cursor)
{
    return noted_offsets_restore(arrivals_of(partition), cursor);
}

static void reset(struct partition *partition)
{
    *arrivals_of(partition) = (struct noted_offsets){0};
}

static void leadership_changed(struct partition *partition, bool has_lost)
{
    noted_offsets_leadership_changed(arrivals_of(partition), has_lost);
}

/* Replaces the note of a clock that was far ahead, which would otherwise hold the log for years. */
static void retained(struct partition *partition, const struct log_retention *total, int64_t now_ms)
{
    (void)total;
    (void)now_ms;
    if (partition->leadership.is_leader && data_age_has_lease(partition->shard) &&
        noted_offsets_last_ms(arrivals_of(partition)) > data_age_birth_ms(partition->shard)) {
        (void)note_arrival(partition); /* or at the next visit */
    }
}

/* Retention drops only segments that a snapshot covers.  So a replica that has just started knows
 * the note of every batch that it could drop. */
uint64_t late_records_held_offset(const struct partition *partition)
{
    const struct noted_offsets *arrivals = arrivals_of(partition);
    if (arrivals == NULL || partition->rules.retention.ms < HOLD_MS) {
        return PARTITION_NO_HOLD;
    }
    int64_t offset = noted_offsets_since(arrivals, data_age_time_ms(partition->shard) - HOLD_MS);
    return offset == INT64_MAX ? PARTITION_NO_HOLD
                               : partition_hold_against_age(partition, (uint64_t)offset);
}

static uint64_t hold(const struct partition *partition, enum partition_removal removal)
{
    return removal == PARTITION_RETENTION ? late_records_held_offset(partition) : PARTITION_NO_HOLD;
}

const struct partition_feature late_records_feature = {
    .name = "late-records",
    .state_bytes = sizeof(struct noted_offsets),
    .note_kinds = 1u << NOTE_KIND,
    .snapshot_mark = -6,
    .note = apply_note,
    .snapshot_write = snapshot_write,
    .snapshot_restore = snapshot_restore,
    .reset = reset,
    .leadership_changed = leadership_changed,
    .retained = retained,
    .hold = hold,
};
