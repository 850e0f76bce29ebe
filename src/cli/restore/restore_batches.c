/* SPDX-License-Identifier: Apache-2.0
 *
 * restore_batches.c -- reads the batches of a back-up; see restore.h.
 */
#include "cli/restore/restore.h"

#include <sys/param.h>

const manifest_partition *restore_old_partition(const struct restore *restore,
                                                const struct cluster_topic *old, uint32_t index)
{
    return manifest_find(restore->manifest, old->partitions[index].raft_group_id);
}

int64_t restore_partition_bytes(const manifest_partition *partition)
{
    int64_t bytes = 0;
    for (size_t i = 0; i < manifest_object_count(partition); i++) {
        bytes += manifest_object_at(partition, i).batch_bytes;
    }
    return bytes;
}

bool restore_take_batch(struct restore_batches *batches, struct wire_batch *batch)
{
    bool is_taken = wire_batch_read(batch, batches->data, (size_t)(batches->end - batches->data)) &&
                    batch->base_offset + batch->last_offset_delta < batches->end_offset;
    batches->data += is_taken ? batch->total_bytes : 0;
    return is_taken;
}

void restore_skip_batches(struct restore_batches *batches, int64_t offset)
{
    struct restore_batches skipped = {batches->data, batches->end, offset};
    struct wire_batch batch;
    while (restore_take_batch(&skipped, &batch)) {
    }
    batches->data = skipped.data;
}

bool restore_open_batches(const struct backup_download *download, int64_t offset,
                          struct restore_batches *batches)
{
    if (download->fault != NULL) {
        return tool_refuse("cannot read %s: %s", download->request.key, download->fault);
    }
    const uint8_t *data = download->request.body->data;
    *batches = (struct restore_batches){data, data + download->object.batch_bytes,
                                        download->partition->end_offset};
    restore_skip_batches(batches, MAX(offset, download->partition->start_offset));
    return true;
}

bool restore_walk(struct restore *restore, const manifest_partition *partition,
                  void (*visit)(const struct wire_batch *batch, void *context), void *context)
{
    struct backup_downloads *downloads = backup_downloads_new(restore->store, restore->backup);
    const struct backup_download *download;
    struct restore_batches batches = {0};
    struct wire_batch batch;
    int64_t offset = 0;
    backup_downloads_add(downloads, partition, partition->start_offset);
    while ((download = backup_downloads_next(downloads)) != NULL &&
           restore_open_batches(download, offset, &batches)) {
        while (restore_take_batch(&batches, &batch)) {
            visit(&batch, context);
            offset = batch.base_offset + batch.last_offset_delta + 1;
        }
    }
    backup_downloads_free(downloads);
    return download == NULL;
}
