/* SPDX-License-Identifier: Apache-2.0
 *
 * queue_starts.c -- see queue_starts.h.  The numbers of a note are big-endian, with these bytes:
 *
 *     kind 1, start time 8, offset 8
 *
 * The section of a snapshot has a count of 4 bytes, and that many pairs of start time and offset.
 */
#include "broker/partition/queue_starts.h"

#include "broker/partition/partition_state.h"
#include "broker/state/broker_shard.h"
#include "cluster/group_config.h"
#include "wire/writer.h"

#include <string.h>

#define NOTE_KIND 18
#define SNAPSHOT_MARK (-5)
#define STARTS_MAX 32

struct queue_start {
    int64_t start_ms;
    int64_t offset;
};

struct queue_starts {
    struct queue_start at[STARTS_MAX]; /* ascending in both fields */
    int32_t count;
    /* The leader's last note, which may not be committed yet. */
    int64_t proposed_ms;
};

static struct queue_starts *starts_of(const struct partition *partition)
{
    return partition_attached(partition, &queue_starts_feature);
}

static void write_start(struct wire_writer *writer, struct queue_start start)
{
    wire_write_int64(writer, start.start_ms);
    wire_write_int64(writer, start.offset);
}

/* When the list is full, its first two entries become one with the lower offset.  A queue that is
 * so old and has never had a worker then begins too early, but skips no job. */
static void read_start(struct queue_starts *starts, struct wire_cursor *cursor)
{
    struct queue_start start;
    start.start_ms = wire_read_int64(cursor);
    start.offset = wire_read_int64(cursor);
    if (cursor->error != NULL ||
        (starts->count > 0 && start.start_ms <= starts->at[starts->count - 1].start_ms)) {
        return;
    }
    if (starts->count == STARTS_MAX) {
        starts->at[1].offset = starts->at[0].offset;
        memmove(starts->at, starts->at + 1, (size_t)--starts->count * sizeof *starts->at);
    }
    starts->at[starts->count++] = start;
}

int64_t queue_starts_offset(const struct partition *partition, int64_t start_ms)
{
    const struct queue_starts *starts = starts_of(partition);
    for (int32_t i = 0; starts != NULL && i < starts->count; i++) {
        if (starts->at[i].start_ms >= start_ms) {
            return starts->at[i].offset;
        }
    }
    return INT64_MAX;
}

enum replica_result queue_starts_note(struct partition *partition, int64_t timestamp_ms)
{
    int64_t start_ms = cluster_latest_queue_start_ms(partition->shard->metadata);
    if (start_ms == 0 || timestamp_ms >= start_ms || partition->is_internal) {
        return REPLICA_OK;
    }
    struct queue_starts *starts = partition_attach(partition, &queue_starts_feature);
    if (starts->proposed_ms >= start_ms || queue_starts_offset(partition, start_ms) != INT64_MAX) {
        return REPLICA_OK;
    }
    uint64_t offset = log_next_offset(replica_group_log(partition->group));
    struct wire_writer note;
    wire_writer_init(&note, 1 + sizeof(struct queue_start));
    wire_write_int8(&note, NOTE_KIND);
    write_start(&note, (struct queue_start){start_ms, (int64_t)offset});
    enum replica_result result =
        replica_propose_note(partition->group, note.buf->data, wire_writer_length(&note));
    wire_writer_free(&note);
    if (result == REPLICA_OK) {
        starts->proposed_ms = start_ms;
    }
    return result;
}

/* ---- The feature ---- */

static void apply_note(struct partition *partition, const uint8_t *note, size_t length)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, note + 1, length - 1, NULL);
    read_start(starts_of(partition), &cursor);
}

static struct buf *snapshot_write(struct partition *partition)
{
    const struct queue_starts *starts = starts_of(partition);
    if (starts->count == 0) {
        return NULL;
    }
    struct wire_writer writer;
    wire_writer_init(&writer, sizeof *starts);
    wire_write_int32(&writer, starts->count);
    for (int32_t i = 0; i < starts->count; i++) {
        write_start(&writer, starts->at[i]);
    }
    return wire_writer_take(&writer);
}

static bool snapshot_restore(struct partition *partition, struct wire_cursor *cursor)
{
    int32_t count = wire_read_int32(cursor);
    for (int32_t i = 0; i < count && cursor->error == NULL; i++) {
        read_start(starts_of(partition), cursor);
    }
    return cursor->error == NULL && starts_of(partition)->count == count;
}

static void reset(struct partition *partition)
{
    *starts_of(partition) = (struct queue_starts){0};
}

static void leadership_changed(struct partition *partition, bool has_lost)
{
    if (has_lost) { /* the next leader may cut the note */
        starts_of(partition)->proposed_ms = 0;
    }
}

const struct partition_feature queue_starts_feature = {
    .name = "queue-starts",
    .state_bytes = sizeof(struct queue_starts),
    .note_kinds = 1u << NOTE_KIND,
    .snapshot_mark = SNAPSHOT_MARK,
    .note = apply_note,
    .snapshot_write = snapshot_write,
    .snapshot_restore = snapshot_restore,
    .reset = reset,
    .leadership_changed = leadership_changed,
};
