/* SPDX-License-Identifier: Apache-2.0
 *
 * late_records.c -- see late_records.h.  The numbers of a note are big-endian, with these bytes:
 *
 *     kind 1, time of arrival 8, offset 8
 *
 * The section of a snapshot has a count of 4 bytes, and that many pairs of time and offset.
 */
#include "broker/partition/late_records.h"

#include "broker/identity/data_directory.h"
#include "broker/partition/partition_hold.h"
#include "broker/partition/partition_state.h"
#include "broker/state/broker_shard.h"
#include "broker/state/data_age.h"
#include "wire/writer.h"

#include <string.h>

#define NOTE_KIND 19
#define SNAPSHOT_MARK (-6)
#define DAY_MS (24 * 3600 * 1000LL) /* one note covers the arrivals of this time */
#define HOLD_DAYS 7
#define HOLD_MS (HOLD_DAYS * DAY_MS)

struct arrival {
    int64_t time_ms;
    int64_t offset;
};

struct late_records {
    struct arrival at[HOLD_DAYS]; /* ascending in both fields */
    int32_t count;
    /* The time in the leader's last note, which may not be committed yet; 0: none. */
    int64_t proposed_ms;
};

static struct late_records *late_of(const struct partition *partition)
{
    return partition_attached(partition, &late_records_feature);
}

static bool is_within_a_day(int64_t time_ms, int64_t now_ms)
{
    return time_ms > now_ms - DAY_MS && time_ms < now_ms + DAY_MS;
}

static void write_arrival(struct wire_writer *writer, struct arrival arrival)
{
    wire_write_int64(writer, arrival.time_ms);
    wire_write_int64(writer, arrival.offset);
}

/* Notes are a day apart, so the first hold has ended when the list overflows.  A note replaces
 * those with a later time, which a clock that was ahead has made, and takes over their records. */
static void read_arrival(struct late_records *late, struct wire_cursor *cursor)
{
    struct arrival arrival;
    arrival.time_ms = wire_read_int64(cursor);
    arrival.offset = wire_read_int64(cursor);
    if (cursor->error != NULL) {
        return;
    }
    while (late->count > 0 && late->at[late->count - 1].time_ms > arrival.time_ms) {
        arrival.offset = late->at[--late->count].offset;
    }
    if (late->count == HOLD_DAYS) {
        memmove(late->at, late->at + 1, (size_t)--late->count * sizeof *late->at);
    }
    late->at[late->count++] = arrival;
}

/* Proposes a note, unless one of the same day covers the end of the log. */
static enum replica_result note_arrival(struct partition *partition)
{
    struct late_records *late = partition_attach(partition, &late_records_feature);
    int64_t now_ms = data_age_birth_ms(partition->shard);
    int64_t noted_ms = late->proposed_ms != 0 || late->count == 0
                           ? late->proposed_ms
                           : late->at[late->count - 1].time_ms;
    if (is_within_a_day(noted_ms, now_ms)) {
        return REPLICA_OK;
    }
    uint64_t offset = log_next_offset(replica_group_log(partition->group));
    struct wire_writer note;
    wire_writer_init(&note, 1 + sizeof(struct arrival));
    wire_write_int8(&note, NOTE_KIND);
    write_arrival(&note, (struct arrival){now_ms, (int64_t)offset});
    enum replica_result result =
        replica_propose_note(partition->group, note.buf->data, wire_writer_length(&note));
    wire_writer_free(&note);
    if (result == REPLICA_OK) {
        late->proposed_ms = now_ms;
    }
    return result;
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

static void apply_note(struct partition *partition, const uint8_t *note, size_t length)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, note + 1, length - 1, NULL);
    read_arrival(late_of(partition), &cursor);
}

static struct buf *snapshot_write(struct partition *partition)
{
    const struct late_records *late = late_of(partition);
    if (late->count == 0) {
        return NULL;
    }
    struct wire_writer writer;
    wire_writer_init(&writer, sizeof *late);
    wire_write_int32(&writer, late->count);
    for (int32_t i = 0; i < late->count; i++) {
        write_arrival(&writer, late->at[i]);
    }
    return wire_writer_take(&writer);
}

static bool snapshot_restore(struct partition *partition, struct wire_cursor *cursor)
{
    int32_t count = wire_read_int32(cursor);
    for (int32_t i = 0; i < count && cursor->error == NULL; i++) {
        read_arrival(late_of(partition), cursor);
    }
    return cursor->error == NULL && late_of(partition)->count == count;
}

static void reset(struct partition *partition)
{
    *late_of(partition) = (struct late_records){0};
}

static void leadership_changed(struct partition *partition, bool has_lost)
{
    if (has_lost) { /* the next leader may cut the note */
        late_of(partition)->proposed_ms = 0;
    }
}

/* Replaces the note of a clock that was far ahead, which would otherwise hold the log for years. */
static void retained(struct partition *partition, const struct log_retention *total, int64_t now_ms)
{
    const struct late_records *late = late_of(partition);
    (void)total;
    (void)now_ms;
    if (partition->leadership.is_leader && data_age_has_lease(partition->shard) &&
        late->count > 0 &&
        late->at[late->count - 1].time_ms > data_age_birth_ms(partition->shard)) {
        (void)note_arrival(partition); /* or at the next visit */
    }
}

/* Retention drops only segments that a snapshot covers.  So a replica that has just started knows
 * the note of every batch that it could drop. */
uint64_t late_records_held_offset(const struct partition *partition)
{
    const struct late_records *late = late_of(partition);
    if (late == NULL || partition->rules.retention.ms < HOLD_MS) {
        return PARTITION_NO_HOLD;
    }
    int64_t now_ms = data_age_time_ms(partition->shard);
    for (int32_t i = 0; i < late->count; i++) {
        if (late->at[i].time_ms > now_ms - HOLD_MS) {
            return partition_hold_against_age(partition, (uint64_t)late->at[i].offset);
        }
    }
    return PARTITION_NO_HOLD;
}

static uint64_t hold(const struct partition *partition, enum partition_removal removal)
{
    return removal == PARTITION_RETENTION ? late_records_held_offset(partition) : PARTITION_NO_HOLD;
}

const struct partition_feature late_records_feature = {
    .name = "late-records",
    .state_bytes = sizeof(struct late_records),
    .note_kinds = 1u << NOTE_KIND,
    .snapshot_mark = SNAPSHOT_MARK,
    .note = apply_note,
    .snapshot_write = snapshot_write,
    .snapshot_restore = snapshot_restore,
    .reset = reset,
    .leadership_changed = leadership_changed,
    .retained = retained,
    .hold = hold,
};
