/* SPDX-License-Identifier: Apache-2.0
 *
 * api_restore_schemas.c -- RestoreSchemas (1045): passes records of a back-up to the leader of the
 * schema registry.  The registry's listener need not be on.
 *
 * Locality: the shard of the request.
 */
#include "broker/access/access.h"
#include "broker/access/audit.h"
#include "broker/api/api.h"
#include "broker/remote/registry_call.h"
#include "wire/restore_schemas.h"

static void respond(struct request *request, enum wire_error error, struct wire_string message)
{
    restore_schemas_respond(request, &(struct restore_schemas_response){(int16_t)error, message});
}

static void restored(void *context, const struct call_registry_response *response)
{
    struct request *request = context;
    if (response->error_code == WIRE_ERROR_NONE && response->code == REGISTRY_OK) {
        respond(request, WIRE_ERROR_NONE, wire_string_from(NULL));
        return;
    }
    bool is_final = response->error_code == WIRE_ERROR_NONE
                        ? response->code < REGISTRY_STORE_FAILED
                        : response->error_code == WIRE_ERROR_POLICY_VIOLATION;
    respond(request, is_final ? WIRE_ERROR_POLICY_VIOLATION : WIRE_ERROR_COORDINATOR_NOT_AVAILABLE,
            response->message);
}

void api_restore_schemas(struct request *request, struct restore_schemas_request *body)
{
    enum wire_error error = access_check_cluster(request);
    if (error != WIRE_ERROR_NONE || body->records_count == 0) {
        respond(request, error,
                wire_string_from(error != WIRE_ERROR_NONE ? access_denial_message(request) : NULL));
        return;
    }
    struct call_registry_request call = {.action = REGISTRY_RESTORE,
                                         .is_dry_run = body->is_dry_run,
                                         .records_count = body->records_count};
    call.records = request_allocate(request, (size_t)body->records_count, sizeof *call.records);
    if (call.records == NULL) {
        return;
    }
    for (int32_t i = 0; i < body->records_count; i++) {
        call.records[i].key = body->records[i].key;
        call.records[i].value = body->records[i].value;
    }
    if (!body->is_dry_run) {
        audit_change(request, "sent %d records of a backup to the schema registry",
                     body->records_count);
    }
    registry_call(request->shard, &call, restored, request);
}
