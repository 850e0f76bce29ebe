/* SPDX-License-Identifier: Apache-2.0
 *
 * toy_feature.c -- a whole feature of partitions in one file: a replicated bookmark.
 *
 * The last byte of a note sets the bookmark.  Retention spares the records from there on, and a
 * partition with a bookmark takes only batches of one record.  test_partition.c adds the row.
 */
#include "broker/partition/partition_feature.h"
#include "broker/partition/partition_scatter.h"

extern const struct partition_feature toy_feature;

static uint8_t *bookmark_of(const struct partition *partition)
{
    return partition_attached(partition, &toy_feature);
}

static void apply_note(struct partition *partition, const uint8_t *note, size_t length)
{
    *bookmark_of(partition) = note[length - 1];
}

static struct buf *snapshot_write(struct partition *partition)
{
    struct buf *section = buf_new(1);
    section->data[section->length_bytes++] = *bookmark_of(partition);
    return section;
}

static bool snapshot_restore(struct partition *partition, struct wire_cursor *cursor)
{
    *bookmark_of(partition) = (uint8_t)wire_read_int8(cursor);
    return true;
}

static void reset(struct partition *partition)
{
    *bookmark_of(partition) = 0;
}

static bool admit(struct partition *partition, struct produce_item *item, enum wire_error *error,
                  const char **message)
{
    if (*bookmark_of(partition) > 0 && item->batch.record_count > 1) {
        *error = WIRE_ERROR_POLICY_VIOLATION;
        *message = "A bookmark must not lie inside a batch.";
    }
    return true;
}

static uint64_t hold(const struct partition *partition, enum partition_removal removal)
{
    (void)removal;
    return *bookmark_of(partition) > 0 ? *bookmark_of(partition) : PARTITION_NO_HOLD;
}

const struct partition_feature toy_feature = {
    .name = "bookmark",
    .state_bytes = 1,
    .note_kinds = 1u << 31,
    .snapshot_mark = -100,
    .note = apply_note,
    .snapshot_write = snapshot_write,
    .snapshot_restore = snapshot_restore,
    .reset = reset,
    .admit = admit,
    .hold = hold,
};
