/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_manifest.c -- reads the input as the manifest of a back-up, with its checksum mended.
 */
#include "fuzz/fuzz.h"

#include "archive/manifest.h"
#include "base/assert.h"
#include "base/crc32c.h"

#include <string.h>

#define HEAD_BYTES 10 /* ends with the checksum */

/* Each offset of a partition must be in an object that has a key. */
static void check_partition(const struct manifest *manifest, const manifest_partition *partition)
{
    ensure(manifest_find(&manifest->record, (uint64_t)partition->raft_group_id) == partition);
    int64_t covered = partition->start_offset;
    for (size_t i = 0; i < manifest_object_count(partition); i++) {
        struct archive_object object = manifest_object_at(partition, i);
        ensure(object.first_offset <= covered);
        covered = object.end_offset;
        char key[ARCHIVE_KEY_BYTES];
        manifest_object_key(key, &manifest->record.cluster_id, partition, &object);
        ensure(manifest_key_name(key, &manifest->record.cluster_id, MANIFEST_FINAL) == NULL);
    }
    ensure(covered >= partition->end_offset);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    struct wire_writer writer;
    wire_writer_init(&writer, length + 1);
    wire_write_raw(&writer, data, length);
    if (length >= HEAD_BYTES) {
        wire_patch_int32(&writer, HEAD_BYTES - 4,
                         (int32_t)crc32c(0, data + HEAD_BYTES, length - HEAD_BYTES));
    }
    struct manifest manifest;
    if (manifest_decode(&manifest, writer.buf->data, length) == NULL) {
        for (int32_t i = 0; i < manifest.record.partitions_count; i++) {
            check_partition(&manifest, &manifest.record.partitions[i]);
        }
        ensure(manifest_object_bytes(&manifest.record) >= 0);
        struct buf *again = manifest_encode(&manifest.record);
        ensure(again->length_bytes == length);
        buf_release(again);
    }
    manifest_free(&manifest);
    wire_writer_free(&writer);
    return 0;
}
