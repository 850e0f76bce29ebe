/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_pin.h -- keeps a replica's records as they are, until a back-up has uploaded them.
 *
 * A pinned replica begins no compaction, and its retention stops at the pinned offset.
 * DeleteRecords hides records from clients at once, but their local segments stay.  A pin keeps no
 * segment that the remote tier has, and none on a full disk.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_BACKUP_PARTITION_PIN_H
#define BROKER_BACKUP_PARTITION_PIN_H

#include "archive/key.h"

struct partition;

extern const struct partition_feature backup_feature;

struct partition_extent {
    uint64_t term;
    int64_t start_offset;       /* of both tiers */
    int64_t local_start_offset; /* may lie below, by deleted records that the pin keeps */
    int64_t high_watermark;
    /* May lie above the high watermark, and so may that of a follower, which consumers see. */
    int64_t committed_offset;
    int64_t clean_offset; /* log_compacted_offset() */
    bool is_compacted;    /* false also where remote segments hold compaction up */
};

/* Returns false unless this broker leads the partition and is ready.  Accepts NULL. */
bool partition_extent(const struct partition *partition, struct partition_extent *extent);
/* Finds the object of the remote tier that holds the offset.  Returns false when none does. */
bool partition_remote_object(const struct partition *partition, int64_t offset,
                             struct archive_object *object, char key[ARCHIVE_KEY_BYTES]);
/* Offset -1 removes the pin.  Accepts NULL. */
void partition_pin(struct partition *partition, int64_t offset);
/* Returns true when a full disk has let compaction pass the pin.  Records behind the cut may then
 * have replaced those before it.  Accepts NULL. */
bool partition_pin_has_yielded(const struct partition *partition);

/* The leader remembers the last two objects that it has uploaded or compared in its term, because
 * the next back-up continues one of them. */
void partition_note_proven(struct partition *partition, const struct archive_object *object);
bool partition_has_proven(const struct partition *partition, const struct archive_object *object);

#endif
