/* SPDX-License-Identifier: Apache-2.0
 *
 * restore_records.c -- reads the batches of a back-up and appends them; see restore.h.
 *
 * The next objects are downloaded while the batches of one are appended.  No batch leaves before
 * its whole object has been checked.
 */
#include "cli/client/partitions.h"
#include "cli/restore/restore.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"

#include <sys/param.h>

#define APPEND_BYTES (8 << 20)

/* The batches of an object that a partition still needs.  Objects may overlap, and may reach
 * beyond both ends of the partition. */
struct batches {
    const uint8_t *data;
    const uint8_t *end;
    int64_t end_offset; /* of the partition */
};

static bool take(struct batches *batches, struct wire_batch *batch)
{
    bool is_taken = wire_batch_read(batch, batches->data, (size_t)(batches->end - batches->data)) &&
                    batch->base_offset + batch->last_offset_delta < batches->end_offset;
    batches->data += is_taken ? batch->total_bytes : 0;
    return is_taken;
}

/* Skips the batches that end before the offset.  Returns false after a message. */
static bool open_batches(const struct backup_download *download, int64_t offset,
                         struct batches *batches)
{
    struct wire_batch batch;
    if (download->fault != NULL) {
        tool_fail("cannot read %s: %s", download->request.key, download->fault);
        return false;
    }
    const uint8_t *data = download->request.body->data;
    *batches = (struct batches){data, data + download->object.batch_bytes,
                                MAX(offset, download->partition->start_offset)};
    while (take(batches, &batch)) {
    }
    batches->end_offset = download->partition->end_offset;
    return true;
}

bool restore_walk(struct restore *restore, const manifest_partition *partition,
                  void (*visit)(const struct wire_batch *batch, void *context), void *context)
{
    struct backup_downloads *downloads = backup_downloads_new(restore->store, restore->backup);
    const struct backup_download *download;
    struct batches batches;
    struct wire_batch batch;
    int64_t offset = 0;
    backup_downloads_add(downloads, partition, partition->start_offset);
    while ((download = backup_downloads_next(downloads)) != NULL &&
           open_batches(download, offset, &batches)) {
        while (take(&batches, &batch)) {
            visit(&batch, context);
            offset = batch.base_offset + batch.last_offset_delta + 1;
        }
    }
    backup_downloads_free(downloads);
    return download == NULL;
}

/* ---- Appends ---- */

struct copy {
    struct restore *restore;
    struct partition_set partitions;
    struct offset_range *ranges; /* the offsets that they have so far */
    struct backup_downloads *downloads;
    const struct backup_download *download; /* the next; NULL after the last */
    int64_t bytes;
    int64_t total_bytes;
};

static struct offset_range *range_of(const struct copy *copy, const struct mirror_append *append)
{
    return &copy->ranges[partition_set_find(&copy->partitions, append->partition)];
}

static bool append_object(struct copy *copy, struct mirror_append *append)
{
    struct offset_range *range = range_of(copy, append);
    struct batches batches;
    struct wire_batch batch;
    if (!open_batches(copy->download, range->end, &batches)) {
        return false;
    }
    for (;;) {
        const uint8_t *first = batches.data;
        while (batches.data - first < APPEND_BYTES && take(&batches, &batch)) {
        }
        if (batches.data == first) {
            copy->bytes += copy->download->object.batch_bytes;
            return true;
        }
        append->from_offset = range->end;
        append->records = (struct wire_bytes){first, (int32_t)(batches.data - first)};
        if (!mirror_append(copy->restore->admin, append, range)) {
            return false;
        }
        int64_t bytes = copy->bytes + (batches.data - copy->download->request.body->data);
        progress_show("%s  %s of %s restored",
                      progress_bar((double)bytes / (double)copy->total_bytes),
                      units_size(bytes).text, units_size(copy->total_bytes).text);
    }
}

/* The last append has no batches.  It covers the gap up to the cut, and an empty partition. */
static bool append_partition(struct copy *copy, struct mirror_append append,
                             const manifest_partition *old)
{
    struct offset_range *range = range_of(copy, &append);
    append.log_start_offset = old->start_offset;
    for (; copy->download != NULL && copy->download->partition == old;
         copy->download = backup_downloads_next(copy->downloads)) {
        if (!append_object(copy, &append)) {
            return false;
        }
    }
    append.from_offset = range->end;
    append.records = (struct wire_bytes){NULL, 0};
    append.to_offset = old->end_offset;
    return (range->end == old->end_offset && range->start >= old->start_offset) ||
           mirror_append(copy->restore->admin, &append, range);
}

static bool queue_partition(struct copy *copy, struct mirror_append append,
                            const manifest_partition *old)
{
    int64_t offset = MAX(range_of(copy, &append)->end, old->start_offset);
    if (offset < old->end_offset) {
        backup_downloads_add(copy->downloads, old, offset);
        for (size_t i = 0; i < manifest_object_count(old); i++) {
            const struct archive_object object = manifest_object_at(old, i);
            copy->total_bytes += object.end_offset > offset ? object.batch_bytes : 0;
        }
    }
    return true;
}

static bool add_partition(struct copy *copy, struct mirror_append append,
                          const manifest_partition *old)
{
    (void)old;
    partition_set_add(copy->restore->admin, &copy->partitions, append.partition);
    return true;
}

static bool for_each_partition(struct copy *copy,
                               bool (*visit)(struct copy *copy, struct mirror_append append,
                                             const manifest_partition *old))
{
    const struct restore *restore = copy->restore;
    for (const struct restored_topic *topic = restore->topics;
         topic < restore->topics + restore->topic_count; topic++) {
        for (uint32_t i = 0; i < topic->old->partition_count; i++) {
            const struct admin_partition *partition =
                admin_find_partition(restore->admin, wire_string_from(topic->name), (int32_t)i);
            if (partition == NULL) {
                return tool_fail("topic %s has lost partition %u", topic->name, i) == TOOL_DONE;
            }
            if (!visit(copy, mirror_append_nothing(partition, topic->source),
                       manifest_find(restore->manifest, topic->old->partitions[i].raft_group_id))) {
                return false;
            }
        }
    }
    return true;
}

bool restore_records(struct restore *restore)
{
    struct copy copy = {.restore = restore,
                        .downloads = backup_downloads_new(restore->store, restore->backup)};
    bool is_good = for_each_partition(&copy, add_partition) &&
                   partitions_list_ranges(restore->admin, &copy.partitions, &copy.ranges) &&
                   for_each_partition(&copy, queue_partition);
    copy.download = is_good ? backup_downloads_next(copy.downloads) : NULL;
    is_good = is_good && for_each_partition(&copy, append_partition);
    backup_downloads_free(copy.downloads);
    return is_good;
}
