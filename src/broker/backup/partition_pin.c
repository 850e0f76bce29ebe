/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_pin.c -- see partition_pin.h.
 */
#include "broker/backup/partition_pin.h"

#include "broker/partition/partition_state.h"
#include "broker/partition/partition_tier.h"
#include "log/compaction/compaction.h"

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
        .is_compacted = partition->rules.compacts && archive_list_count(partition->tier) == 0,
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
        int64_t *pinned_offset = partition_attach(partition, &backup_feature);
        *pinned_offset = offset;
    }
}

static uint64_t hold(const struct partition *partition, enum partition_removal removal)
{
    const int64_t *pinned_offset = partition_attached(partition, &backup_feature);
    if (*pinned_offset < 0) {
        return PARTITION_NO_HOLD;
    }
    return removal == PARTITION_COMPACTION ? 0 : (uint64_t)*pinned_offset;
}

const struct partition_feature backup_feature = {
    .name = "backup",
    .state_bytes = sizeof(int64_t),
    .hold = hold,
};
