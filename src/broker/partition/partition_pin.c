/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_pin.c -- see partition_pin.h.
 */
#include "broker/partition/partition_pin.h"

#include "broker/partition/partition_tier.h"

bool partition_extent(const struct partition *partition, struct partition_extent *extent)
{
    if (partition == NULL || !partition_shows_log(partition) || !partition->leadership.is_leader) {
        return false;
    }
    const struct log *log = replica_group_log(partition->group);
    struct replica_group_view view;
    replica_group_view(partition->group, &view);
    *extent = (struct partition_extent){
        .term = partition->leadership.term,
        .start_offset = (int64_t)partition_log_start(partition),
        .local_start_offset = (int64_t)log_start_offset(log),
        .high_watermark = (int64_t)view.high_watermark,
        .committed_offset = (int64_t)log_offset_after(log, view.commit_index),
        .clean_offset = (int64_t)log_compacted_offset(log),
        .is_compacted = partition->rules.compacts,
    };
    return true;
}

bool partition_remote_object(const struct partition *partition, int64_t offset,
                             struct archive_object *object, char key[ARCHIVE_KEY_BYTES])
{
    const struct archive_entry *entry = archive_list_find(partition->tier, offset);
    if (entry != NULL) {
        struct archive_folder folder = partition_tier_folder(partition);
        *object = entry->object;
        archive_key(key, &folder, object);
    }
    return entry != NULL;
}

void partition_pin(struct partition *partition, int64_t offset)
{
    if (partition != NULL) {
        partition->is_pinned = offset >= 0;
        partition->pinned_offset = (uint64_t)offset;
    }
}
