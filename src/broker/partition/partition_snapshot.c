/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_snapshot.c -- puts the snapshot of a partition together, and takes it apart.
 *
 *     snapshot = { mark section } body
 *     body     = producers | length-of-producers producers tail
 *
 * A mark is a negative int16, with which no body begins.  A new feature takes a mark.  The tail is
 * older than the marks, and does not name its feature.
 *
 * Locality: the shard of the partition.
 */
#include "broker/partition/attachment.h"

/* Returns an attached feature that writes a tail, or else the last such feature of the table. */
static const struct partition_feature *owner_of_tail(const struct partition *partition)
{
    const struct partition_feature *owner = NULL;
    for_each_feature (partition, row) {
        if ((*row)->snapshot_mark == PARTITION_SNAPSHOT_TAIL &&
            (owner == NULL || partition_attached(partition, owner) == NULL)) {
            owner = *row;
        }
    }
    return owner;
}

/* Takes over the reference. */
static void write_buf(struct wire_writer *writer, struct buf *buf)
{
    wire_write_raw(writer, buf->data, buf->length_bytes);
    buf_release(buf);
}

struct buf *partition_snapshot_write(struct partition *partition)
{
    struct buf *producers = NULL;
    producer_snapshot_write(partition->producers, &producers);
    if (partition->attachments == NULL) {
        return producers;
    }
    const struct partition_feature *owner = owner_of_tail(partition);
    struct buf *tail =
        partition_attached(partition, owner) != NULL ? owner->snapshot_write(partition) : NULL;
    struct wire_writer writer;
    wire_writer_init(&writer, producers->length_bytes +
                                  (tail != NULL ? sizeof(int32_t) + tail->length_bytes : 0));
    for_each_attachment (partition, at) {
        int16_t mark = at->feature->snapshot_mark;
        struct buf *section = mark < 0 ? at->feature->snapshot_write(partition) : NULL;
        if (section != NULL) {
            wire_write_int16(&writer, mark);
            write_buf(&writer, section);
        }
    }
    if (tail != NULL) {
        wire_write_int32(&writer, (int32_t)producers->length_bytes);
    }
    write_buf(&writer, producers);
    if (tail != NULL) {
        write_buf(&writer, tail);
    }
    return wire_writer_take(&writer);
}

static bool restore_section(struct partition *partition, const struct partition_feature *feature,
                            struct wire_cursor *cursor)
{
    (void)partition_attach(partition, feature);
    return feature->snapshot_restore(partition, cursor) && cursor->error == NULL;
}

static bool restore_body(struct partition *partition, struct wire_cursor *cursor)
{
    if (!partition->needs_snapshot_tail &&
        producer_snapshot_restore(partition->producers, cursor->position, wire_remaining(cursor))) {
        return true;
    }
    int32_t length = wire_read_int32(cursor);
    const uint8_t *producers = length >= 0 ? wire_read_raw(cursor, (size_t)length) : NULL;
    return producers != NULL &&
           producer_snapshot_restore(partition->producers, producers, (size_t)length) &&
           restore_section(partition, owner_of_tail(partition), cursor);
}

bool partition_snapshot_restore(struct partition *partition, const uint8_t *content, size_t length)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, content, length, NULL);
    for_each_feature (partition, row) {
        struct wire_cursor section = cursor;
        if ((*row)->snapshot_mark < 0 && wire_read_int16(&section) == (*row)->snapshot_mark) {
            if (!restore_section(partition, *row, &section)) {
                return false;
            }
            cursor = section;
        }
    }
    return restore_body(partition, &cursor);
}
