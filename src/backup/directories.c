/* SPDX-License-Identifier: Apache-2.0
 *
 * directories.c -- see directories.h.
 */
#include "backup/directories.h"

#include "base/memory.h"

static bool is_given_up(const struct cluster_metadata *metadata, const struct uuid *id)
{
    size_t position = 0;
    uint32_t broker_id;
    struct uuid given_up;
    while (cluster_directory_next_given_up(metadata, &position, &broker_id, &given_up)) {
        if (uuid_equal(&given_up, id)) {
            return true;
        }
    }
    return false;
}

void backup_directories_note(struct backup_manifest_record *record,
                             const struct cluster_metadata *metadata)
{
    record->directories = memory_allocate(cluster_broker_count(metadata) * sizeof(struct uuid));
    record->directories_count = 0;
    size_t position = 0;
    const struct cluster_broker *broker;
    while ((broker = cluster_broker_next(metadata, &position)) != NULL) {
        if (!is_given_up(metadata, &broker->directory.id)) {
            record->directories[record->directories_count++] = broker->directory.id;
        }
    }
}

int32_t backup_directories_in_use(const struct backup_manifest_record *record,
                                  const struct cluster_metadata *metadata)
{
    struct backup_manifest_record today;
    backup_directories_note(&today, metadata);
    int32_t count = 0;
    for (int32_t i = 0; i < record->directories_count; i++) {
        bool is_used = false;
        for (int32_t j = 0; j < today.directories_count && !is_used; j++) {
            is_used = uuid_equal(&record->directories[i], &today.directories[j]);
        }
        count += is_used;
    }
    memory_free(today.directories);
    return count;
}
