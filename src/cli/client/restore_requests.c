/* SPDX-License-Identifier: Apache-2.0
 *
 * restore_requests.c -- see restore_requests.h.
 */
#include "cli/client/restore_requests.h"

#include "cli/tool/units.h"
#include "cluster/feature.h"
#include "wire/api_versions.h"

#include <jansson.h>
#include <stdio.h>

#define SKIPS_WITHOUT_HINT 50
#define RECORDS_PER_REQUEST 1000
#define REQUEST_BYTES (256 << 10) /* a larger record goes alone */

static int16_t call(struct admin_client *admin, const struct restore_metadata_request *request,
                    struct restore_metadata_response *response)
{
    if (!ADMIN_CALL(admin, &admin->bootstrap, restore_metadata, request, response)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    return admin_take_error(admin, response->error_code, response->error_message);
}

int16_t restore_request_users(struct admin_client *admin,
                              struct restore_metadata_request_credential *credentials,
                              int32_t count, struct restore_metadata_response *response)
{
    const struct restore_metadata_request request = {.credentials = credentials,
                                                     .credentials_count = count};
    return call(admin, &request, response);
}

int16_t restore_request_skip(struct admin_client *admin, int64_t wanted_id, int64_t *next_id)
{
    const struct restore_metadata_request request = {.next_producer_id = wanted_id};
    uint64_t small_skips = 0;
    while (*next_id < wanted_id) {
        struct restore_metadata_response response;
        int16_t error = call(admin, &request, &response);
        if (error != WIRE_ERROR_NONE) {
            return error;
        }
        if (response.next_producer_id - *next_id < UINT32_MAX &&
            ++small_skips == SKIPS_WITHOUT_HINT) {
            fputs("Below feature level 7 the cluster skips the backup's producer ids slowly.  If "
                  "all brokers support that level, run `flotilla cluster upgrade` now.\n",
                  stderr);
        }
        *next_id = response.next_producer_id;
    }
    return WIRE_ERROR_NONE;
}

/* The first request creates _schemas, so the tool waits for a leader. */
static int16_t send_part(struct admin_client *admin, const struct restore_schemas_request *request)
{
    struct restore_schemas_response response;
    int64_t deadline_ms = units_monotonic_ms() + admin->options->timeout_ms;
    do {
        if (!ADMIN_CALL(admin, &admin->bootstrap, restore_schemas, request, &response)) {
            return WIRE_ERROR_NETWORK_EXCEPTION;
        }
        admin_take_error(admin, response.error_code, response.error_message);
    } while (response.error_code == WIRE_ERROR_COORDINATOR_NOT_AVAILABLE &&
             admin_refresh(admin, deadline_ms));
    return response.error_code;
}

static int16_t send_all(struct admin_client *admin, struct restore_schemas_request_record *records,
                        size_t count, bool is_dry_run)
{
    int16_t error = WIRE_ERROR_NONE;
    for (size_t next = 0; error == WIRE_ERROR_NONE && next < count;) {
        struct restore_schemas_request request = {.is_dry_run = is_dry_run,
                                                  .records = &records[next]};
        int64_t bytes = 0;
        do {
            bytes += records[next].value.length;
            request.records_count++;
        } while (++next < count && request.records_count < RECORDS_PER_REQUEST &&
                 bytes + records[next].value.length <= REQUEST_BYTES);
        error = send_part(admin, &request);
    }
    return error;
}

static bool is_extended(struct wire_bytes value)
{
    json_t *parsed = value.length > 0 ? json_loadb((const char *)value.data, (size_t)value.length,
                                                   JSON_ALLOW_NUL, NULL)
                                      : NULL;
    bool has_more = json_object_size(json_object_get(parsed, "metadata")) > 0 ||
                    json_is_boolean(json_object_get(parsed, "normalize")) ||
                    json_is_string(json_object_get(parsed, "compatibilityPolicy"));
    json_decref(parsed);
    return has_more;
}

/* An earlier release would take extended records, and drop the members that it does not know. */
static int16_t check_level(struct admin_client *admin)
{
    struct api_versions_response response;
    if (!admin_request_versions(admin, &admin->bootstrap, admin_version_of_api_versions,
                                &response)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    for (int32_t i = 0; i < response.finalized_features_count; i++) {
        if (cluster_feature_find(response.finalized_features[i].name) == CLUSTER_FEATURE_FLOTILLA &&
            response.finalized_features[i].max_version_level >= CLUSTER_LEVEL_SHARE_LOCKS) {
            return WIRE_ERROR_NONE;
        }
    }
    return admin_take_error(
        admin, WIRE_ERROR_POLICY_VIOLATION,
        wire_string_from("metadata, normalize and compatibilityPolicy need feature level 12 in the "
                         "target: upgrade its brokers, and run flotilla cluster upgrade"));
}

int16_t restore_request_check_schemas(struct admin_client *admin,
                                      struct restore_schemas_request_record *records, size_t count)
{
    int16_t error = WIRE_ERROR_NONE;
    for (size_t i = 0; i < count; i++) {
        if (is_extended(records[i].value)) {
            error = check_level(admin);
            break;
        }
    }
    return (int16_t)(error != WIRE_ERROR_NONE ? error : send_all(admin, records, count, true));
}

/* A registry never frees an id, so all records are checked before the first is written. */
int16_t restore_request_schemas(struct admin_client *admin,
                                struct restore_schemas_request_record *records, size_t count)
{
    int16_t error = restore_request_check_schemas(admin, records, count);
    return (int16_t)(error != WIRE_ERROR_NONE ? error : send_all(admin, records, count, false));
}
