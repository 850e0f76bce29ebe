/* SPDX-License-Identifier: Apache-2.0
 *
 * late_records.c -- see late_records.h.
 *
 * With one wrong clock of two, nobody knows which is right, or which of them will be set.
 * So an arrival is noted twice, by the earliest and by the latest time that it may be.  Its hold
 * ends when both of these clocks have advanced by HOLD_MS.
 */
#include "broker/partition/late_records.h"

#include "base/min_max.h"
#include "broker/identity/data_directory.h"
#include "broker/partition/noted_offsets.h"
#include "broker/partition/partition_hold.h"
#include "broker/partition/partition_state.h"
#include "broker/state/broker_shard.h"
#include "broker/state/data_age.h"

#include <string.h>

#define NOTE_KIND_EARLIEST 19
#define NOTE_KIND_LATEST 20
#define DAY_MS (24 * 3600 * 1000LL) /* one note covers the arrivals of this time */
#define HOLD_MS (7 * DAY_MS)
/* The time of arrival until the clock is settled.  It holds until a later note replaces it. */
#define UNDATED_MS (INT64_MAX / 2)

enum clock { EARLIEST, LATEST, CLOCKS };

/* Returns one list for each clock. */
static struct noted_offsets *arrivals_of(const struct partition *partition)
{
    return partition_attached(partition, &late_records_feature);
}

static int64_t present_ms(const struct broker_shard *shard, enum clock clock)
{
    struct time_range present = data_age_present(shard);
    return (clock == EARLIEST ? present.earliest_ms : present.latest_ms) + shard->age_lead_ms;
}

/* Proposes a note, unless one of the same day covers the end of the log. */
static enum replica_result note_arrival(struct partition *partition, enum clock clock,
                                        int64_t time_ms)
{
    struct noted_offsets *list = &arrivals_of(partition)[clock];
    int64_t noted_ms = list->proposed_ms != 0 ? list->proposed_ms : noted_offsets_last_ms(list);
    if (llabs(noted_ms - time_ms) < DAY_MS) {
        return REPLICA_OK;
    }
    return noted_offsets_propose(
        list, partition->group, clock == EARLIEST ? NOTE_KIND_EARLIEST : NOTE_KIND_LATEST, time_ms);
}

/* retention.ms does not matter here, because it may change before the hold ends. */
enum replica_result late_records_note(struct partition *partition, int64_t timestamp_ms)
{
    const struct broker_shard *shard = partition->shard;
    if (shard->data_format < DATA_FORMAT_SAFE_DEFAULTS || timestamp_ms < 0 ||
        !data_age_may_exceed(shard, timestamp_ms, DAY_MS)) {
        return REPLICA_OK;
    }
    (void)partition_attach(partition, &late_records_feature);
    bool is_undated = !data_age_is_settled(shard);
    enum replica_result result = REPLICA_OK;
    for (enum clock clock = EARLIEST; clock < CLOCKS && result == REPLICA_OK; clock++) {
        result = note_arrival(partition, clock, is_undated ? UNDATED_MS : present_ms(shard, clock));
    }
    return result;
}

/* ---- The feature ---- */

/* A note replaces those with a later time, and takes over their records.  The list has at most one
 * entry a day, however often brokers start.  So a full list merges only holds that have ended. */
static void apply_note(struct partition *partition, const uint8_t *note, size_t length)
{
    struct noted_offsets *list =
        &arrivals_of(partition)[note[0] == NOTE_KIND_EARLIEST ? EARLIEST : LATEST];
    struct noted_offset arrival;
    if (!noted_offset_read(&arrival, note, length)) {
        return;
    }
    while (list->count > 0 && noted_offsets_last_ms(list) > arrival.time_ms) {
        arrival.offset = list->at[--list->count].offset;
    }
    if (list->count == 0 || arrival.time_ms - noted_offsets_last_ms(list) >= DAY_MS) {
        noted_offsets_append(list, arrival);
    }
    if (list->proposed_ms == arrival.time_ms) {
        list->proposed_ms = 0;
    }
}

static struct buf *snapshot_write(struct partition *partition)
{
    return noted_offsets_write(arrivals_of(partition), CLOCKS);
}

static bool snapshot_restore(struct partition *partition, struct wire_cursor *cursor)
{
    return noted_offsets_restore(&arrivals_of(partition)[EARLIEST], cursor) &&
           noted_offsets_restore(&arrivals_of(partition)[LATEST], cursor);
}

static void reset(struct partition *partition)
{
    memset(arrivals_of(partition), 0, late_records_feature.state_bytes);
}

static void leadership_changed(struct partition *partition, bool has_lost)
{
    noted_offsets_leadership_changed(&arrivals_of(partition)[EARLIEST], has_lost);
    noted_offsets_leadership_changed(&arrivals_of(partition)[LATEST], has_lost);
}

/* Replaces an undated note, and that of a clock which was far ahead.  Either would otherwise hold
 * the log for years. */
static void retained(struct partition *partition, const struct log_retention *total, int64_t now_ms)
{
    (void)total;
    (void)now_ms;
    if (!partition->leadership.is_leader || !data_age_has_lease(partition->shard) ||
        !data_age_is_settled(partition->shard)) {
        return;
    }
    for (enum clock clock = EARLIEST; clock < CLOCKS; clock++) {
        int64_t time_ms = present_ms(partition->shard, clock);
        int64_t noted_ms = noted_offsets_last_ms(&arrivals_of(partition)[clock]);
        if (noted_ms == UNDATED_MS) { /* the arrival was before an advance-clock */
            time_ms -= partition->shard->age_lead_ms;
        }
        if (noted_ms > time_ms) {
            (void)note_arrival(partition, clock, time_ms); /* or at the next visit */
        }
    }
}

/* Retention drops only segments that a snapshot covers.  So a replica that has just started knows
 * the note of every batch that it could drop.  The age clock stands in for the earliest time here,
 * because it follows no short jump ahead. */
uint64_t late_records_held_offset(const struct partition *partition)
{
    const struct noted_offsets *arrivals = arrivals_of(partition);
    if (arrivals == NULL || partition->rules.retention.ms < HOLD_MS) {
        return PARTITION_NO_HOLD;
    }
    struct broker_shard *shard = partition->shard;
    int64_t by_earliest =
        noted_offsets_since(&arrivals[EARLIEST], data_age_time_ms(shard) - HOLD_MS);
    int64_t by_latest = noted_offsets_since(&arrivals[LATEST], present_ms(shard, LATEST) - HOLD_MS);
    int64_t offset = min_i64(by_earliest, by_latest);
    return offset == INT64_MAX ? PARTITION_NO_HOLD
                               : partition_hold_against_age(partition, (uint64_t)offset);
}

static uint64_t hold(const struct partition *partition, enum partition_removal removal)
{
    return removal == PARTITION_RETENTION ? late_records_held_offset(partition) : PARTITION_NO_HOLD;
}

const struct partition_feature late_records_feature = {
    .name = "late-records",
    .state_bytes = CLOCKS * sizeof(struct noted_offsets),
    .note_kinds = 1u << NOTE_KIND_EARLIEST | 1u << NOTE_KIND_LATEST,
    .snapshot_mark = -6,
    .note = apply_note,
    .snapshot_write = snapshot_write,
    .snapshot_restore = snapshot_restore,
    .reset = reset,
    .leadership_changed = leadership_changed,
    .retained = retained,
    .hold = hold,
};
