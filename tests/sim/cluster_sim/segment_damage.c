/* SPDX-License-Identifier: Apache-2.0
 *
 * segment_damage.c -- see segment_damage.h.
 */
#include "cluster_sim/segment_damage.h"

#include "wire/batch.h"

#include <string.h>

bool segment_byte_is_base_offset(const struct buf *file, uint64_t position)
{
    struct wire_batch batch;
    uint64_t at = 0;
    while (at + BATCH_OFFSET_BYTES <= position &&
           wire_batch_read(&batch, file->data + at, file->length_bytes - (size_t)at) &&
           batch.data != NULL && at + batch.total_bytes <= position) {
        at += batch.total_bytes;
    }
    return position < at + BATCH_OFFSET_BYTES;
}

bool segment_damage_is_visible(const struct buf *file, const uint8_t *image)
{
    struct wire_batch batch;
    size_t at = 0;
    bool differs = false;
    while (wire_batch_read(&batch, file->data + at, file->length_bytes - at) &&
           batch.data != NULL) {
        bool is_moved = memcmp(file->data + at, image + at, BATCH_OFFSET_BYTES) != 0;
        bool is_altered =
            memcmp(file->data + at + BATCH_OFFSET_BYTES, image + at + BATCH_OFFSET_BYTES,
                   batch.total_bytes - BATCH_OFFSET_BYTES) != 0;
        if (is_moved && !is_altered) {
            return false;
        }
        differs = differs || is_altered;
        at += batch.total_bytes;
    }
    return differs && at == file->length_bytes;
}
