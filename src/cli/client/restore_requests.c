/* SPDX-License-Identifier: Apache-2.0
 *
 * restore_requests.c -- see restore_requests.h.
 */
#include "cli/client/restore_requests.h"

#include "cli/tool/units.h"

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
    while (*next_id < wanted_id) {
        struct restore_metadata_response response;
        int16_t error = call(admin, &request, &response);
        if (error != WIRE_ERROR_NONE) {
            return error;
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

int16_t restore_request_check_schemas(struct admin_client *admin,
                                      struct restore_schemas_request_record *records, size_t count)
{
    return send_all(admin, records, count, true);
}

/* A registry never frees an id, so all records are checked before the first is written. */
int16_t restore_request_schemas(struct admin_client *admin,
                                struct restore_schemas_request_record *records, size_t count)
{
    int16_t error = restore_request_check_schemas(admin, records, count);
    return (int16_t)(error != WIRE_ERROR_NONE ? error : send_all(admin, records, count, false));
}
