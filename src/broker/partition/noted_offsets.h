/* SPDX-License-Identifier: Apache-2.0
 *
 * noted_offsets.h -- a replicated list of times, each with the offset at which the log ended then.
 *
 * The leader adds an entry with a note in front of a batch.  The list is the state of a partition
 * feature, which decides when a note is due and what the time means.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_PARTITION_NOTED_OFFSETS_H
#define BROKER_PARTITION_NOTED_OFFSETS_H

#include "base/buf.h"
#include "replica/replica.h"
#include "wire/cursor.h"

#define NOTED_OFFSETS_MAX 32

struct noted_offset {
    int64_t time_ms;
    int64_t offset;
};

struct noted_offsets {
    struct noted_offset at[NOTED_OFFSETS_MAX]; /* ascending in both fields */
    int32_t count;
    /* The time in the leader's last note, which may not be committed yet; 0: none. */
    int64_t proposed_ms;
};

/* Proposes a note with the time and the next offset of the log. */
enum replica_result noted_offsets_propose(struct noted_offsets *list, struct replica_group *group,
                                          uint8_t note_kind, int64_t time_ms);
/* Forgets proposed_ms with the leadership, because the next leader may cut that note. */
void noted_offsets_leadership_changed(struct noted_offsets *list, bool has_lost);

/* Returns false when the note is too short. */
bool noted_offset_read(struct noted_offset *entry, const uint8_t *note, size_t length);
/* When the list is full, its first two entries become one, with the later time and the lower
 * offset.  So noted_offsets_since() may return too low an offset, but never too high a one. */
void noted_offsets_append(struct noted_offsets *list, struct noted_offset entry);

/* Returns the offset of the first entry whose time is not before time_ms, or INT64_MAX. */
int64_t noted_offsets_since(const struct noted_offsets *list, int64_t time_ms);
/* Returns 0 for an empty list. */
int64_t noted_offsets_last_ms(const struct noted_offsets *list);

/* Returns the section of a snapshot with these lists, or NULL when all are empty. */
struct buf *noted_offsets_write(const struct noted_offsets *lists, size_t list_count);
/* Fills an empty list with the next one of a section.  Returns false when that is not valid. */
bool noted_offsets_restore(struct noted_offsets *list, struct wire_cursor *cursor);

#endif
