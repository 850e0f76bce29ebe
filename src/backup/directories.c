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

int32_t backup_directories_shared(const struct backup_manifest_record *record,
                                  const struct backup_manifest_record *other)
{
    int32_t count = 0;
    for (int32_t i = 0; i < record->directories_count; i++) {
        bool is_shared = false;
        for (int32_t j = 0; j < other->directories_count && !is_shared; j++) {
            is_shared = uuid_equal(&record->directories[i], &other->directories[j]);
        }
        count += is_shared;
    }
    return count;
}

int32_t backup_directories_in_use(const struct backup_manifest_record *record,
                                  const struct cluster_metadata *metadata)
{
    struct backup_manifest_record today;
    backup_directories_note(&today, metadata);
    int32_t count = backup_directories_shared(record, &today);
    memory_free(today.directories);
    return count;
}
