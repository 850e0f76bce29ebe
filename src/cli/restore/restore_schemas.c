/* SPDX-License-Identifier: Apache-2.0
 *
 * restore_schemas.c -- restores the schema registry; see restore.h.
 *
 * The records of _schemas name nothing of the old cluster, so the registry takes them as they are.
 * They include the ids of schemas that were deleted for good, which stay taken.
 */
#include "wire/restore_schemas.h"
#include "base/memory.h"
#include "cli/restore/restore.h"
#include "cli/tool/units.h"

#include <stdlib.h>

#define RECORDS_PER_REQUEST 1000
#define REQUEST_BYTES (256 << 10) /* a larger record goes alone */

static int compare_offsets(const void *left, const void *right)
{
    int64_t first = (*(const struct restore_entry *const *)left)->offset;
    int64_t second = (*(const struct restore_entry *const *)right)->offset;
    return (first > second) - (first < second);
}

/* The first request creates _schemas, so the tool waits for a leader. */
static bool send_records(struct restore *restore, const struct restore_schemas_request *request)
{
    struct admin_client *admin = restore->admin;
    struct restore_schemas_response response;
    int64_t deadline_ms = units_monotonic_ms() + admin->options->timeout_ms;
    int16_t error;
    do {
        error = ADMIN_CALL(admin, &admin->bootstrap, restore_schemas, request, &response)
                    ? admin_take_error(admin, response.error_code, response.error_message)
                    : WIRE_ERROR_NETWORK_EXCEPTION;
    } while (error == WIRE_ERROR_COORDINATOR_NOT_AVAILABLE && admin_refresh(admin, deadline_ms));
    return restore_is_done(restore, "schemas", error);
}

static bool send_entries(struct restore *restore, const struct restore_entry **entries,
                         size_t count, bool is_dry_run)
{
    struct restore_schemas_request_record records[RECORDS_PER_REQUEST];
    bool is_good = true;
    for (size_t next = 0; is_good && next < count;) {
        struct restore_schemas_request request = {.is_dry_run = is_dry_run, .records = records};
        int64_t bytes = 0;
        do {
            bytes += entries[next]->value.length;
            records[request.records_count++] =
                (struct restore_schemas_request_record){entries[next]->key, entries[next]->value};
        } while (++next < count && request.records_count < RECORDS_PER_REQUEST &&
                 bytes + entries[next]->value.length <= REQUEST_BYTES);
        is_good = send_records(restore, &request);
    }
    return is_good;
}

/* A registry never frees an id, so all records are checked before the first is written. */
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
    bool is_good =
        send_entries(restore, entries, count, true) && send_entries(restore, entries, count, false);
    memory_free(entries);
    return is_good;
}

bool restore_schemas(struct restore *restore)
{
    return restore_replay(restore, INTERNAL_TOPIC_SCHEMAS, restore_newest);
}
