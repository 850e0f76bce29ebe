/* SPDX-License-Identifier: Apache-2.0
 *
 * restore_schemas.c -- restores the schema registry; see restore.h.
 *
 * The records of _schemas name nothing of the old cluster, so the registry takes them as they are.
 * They include the ids of schemas that were deleted for good, which stay taken.
 */
#include "base/memory.h"
#include "cli/client/restore_requests.h"
#include "cli/restore/restore.h"

#include <stdlib.h>

static int compare_offsets(const void *left, const void *right)
{
    int64_t first = (*(const struct restore_entry *const *)left)->offset;
    int64_t second = (*(const struct restore_entry *const *)right)->offset;
    return (first > second) - (first < second);
}

static bool restore_newest(struct restore *restore, const struct map *newest)
{
    const struct restore_entry **entries = memory_allocate(newest->count * sizeof(void *));
    size_t count = 0;
    size_t position = 0;
    for (const struct restore_entry *entry; (entry = map_next(newest, &position)) != NULL;) {
        if (entry->value.length >= 0) {
            entries[count++] = entry;
        }
    }
    qsort(entries, count, sizeof(void *), compare_offsets);
    struct restore_schemas_request_record *records = memory_allocate(count * sizeof *records);
    for (size_t i = 0; i < count; i++) {
        records[i] = (struct restore_schemas_request_record){entries[i]->key, entries[i]->value};
    }
    int16_t error = WIRE_ERROR_NONE;
    if (!restore->wishes->is_dry_run) {
        error = restore_request_schemas(restore->admin, records, count);
    } else if (admin_find_topic(restore->admin, wire_string_from("_schemas")) != NULL) {
        error = restore_request_check_schemas(restore->admin, records, count);
    }
    memory_free(records);
    memory_free(entries);
    return restore_is_done(restore, "schemas", error);
}

bool restore_schemas(struct restore *restore)
{
    return restore_replay(restore, INTERNAL_TOPIC_SCHEMAS, restore_newest);
}
