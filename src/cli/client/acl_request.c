/* SPDX-License-Identifier: Apache-2.0
 *
 * acl_request.c -- see acl_request.h.
 */
#include "cli/client/acl_request.h"

#include "wire/create_acls.h"
#include "wire/delete_acls.h"
#include "wire/describe_acls.h"
#include "wire/error.h"

struct acl acl_request_filter(const char *principal)
{
    return (struct acl){.principal = wire_string_from(principal),
                        .resource_name = wire_string_from(NULL),
                        .host = wire_string_from(NULL),
                        .resource_type = ACL_RESOURCE_ANY,
                        .pattern_type = ACL_PATTERN_ANY,
                        .operation = ACL_OPERATION_ANY,
                        .permission = ACL_PERMISSION_ANY};
}

/* Returns whether a result is good.  Reports only the first bad one, as a refusal repeats itself.
 */
static bool check_result(int *status, int16_t error, struct wire_string message)
{
    if (*status == TOOL_DONE) {
        *status = admin_check_error("ACLs", error, message);
    }
    return error == WIRE_ERROR_NONE;
}

/* Fails at an ACL of a newer broker, because a list or a decision without it would be wrong. */
static void keep(int *status, struct acl_table *table, const struct acl *acl)
{
    if (acl_error(acl) == NULL) {
        (void)acl_table_add(table, acl); /* two filters may find the same ACL */
    } else if (*status == TOOL_DONE) {
        *status = tool_fail(KAFKA_RESPONSE_UNREADABLE);
    }
}

int acl_request_create(struct admin_client *admin, const struct acl *acls, int32_t count,
                       struct acl_table *created)
{
    struct create_acls_request request = {.creations_count = count};
    struct create_acls_response response;
    request.creations = admin_allocate(admin, (size_t)count, sizeof *request.creations);
    for (int32_t i = 0; i < count; i++) {
        request.creations[i] =
            (struct create_acls_request_acl_creation){.resource_type = acls[i].resource_type,
                                                      .resource_name = acls[i].resource_name,
                                                      .resource_pattern_type = acls[i].pattern_type,
                                                      .principal = acls[i].principal,
                                                      .host = acls[i].host,
                                                      .operation = acls[i].operation,
                                                      .permission_type = acls[i].permission};
    }
    if (!ADMIN_CALL_ANY(admin, create_acls, &request, &response) ||
        !admin_expect(admin, response.results_count == count)) {
        return admin_report(admin);
    }
    int status = TOOL_DONE;
    for (int32_t i = 0; i < count; i++) {
        if (check_result(&status, response.results[i].error_code,
                         response.results[i].error_message)) {
            keep(&status, created, &acls[i]);
        }
    }
    return status;
}

int acl_request_describe(struct admin_client *admin, const struct acl *filter,
                         struct acl_table *found)
{
    const struct describe_acls_request request = {.resource_type_filter = filter->resource_type,
                                                  .resource_name_filter = filter->resource_name,
                                                  .pattern_type_filter = filter->pattern_type,
                                                  .principal_filter = filter->principal,
                                                  .host_filter = filter->host,
                                                  .operation = filter->operation,
                                                  .permission_type = filter->permission};
    struct describe_acls_response response;
    if (!ADMIN_CALL_ANY(admin, describe_acls, &request, &response)) {
        return admin_report(admin);
    }
    int status = TOOL_DONE;
    check_result(&status, response.error_code, response.error_message);
    for (int32_t i = 0; i < response.resources_count; i++) {
        const struct describe_acls_response_describe_acls_resource *resource =
            &response.resources[i];
        for (int32_t j = 0; j < resource->acls_count; j++) {
            const struct acl acl = {.resource_type = resource->resource_type,
                                    .resource_name = resource->resource_name,
                                    .pattern_type = resource->pattern_type,
                                    .principal = resource->acls[j].principal,
                                    .host = resource->acls[j].host,
                                    .operation = resource->acls[j].operation,
                                    .permission = resource->acls[j].permission_type};
            keep(&status, found, &acl);
        }
    }
    return status;
}

int acl_request_delete(struct admin_client *admin, const struct acl *filters, int32_t count,
                       struct acl_table *deleted)
{
    struct delete_acls_request request = {.filters_count = count};
    struct delete_acls_response response;
    request.filters = admin_allocate(admin, (size_t)count, sizeof *request.filters);
    for (int32_t i = 0; i < count; i++) {
        request.filters[i] = (struct delete_acls_request_delete_acls_filter){
            .resource_type_filter = filters[i].resource_type,
            .resource_name_filter = filters[i].resource_name,
            .pattern_type_filter = filters[i].pattern_type,
            .principal_filter = filters[i].principal,
            .host_filter = filters[i].host,
            .operation = filters[i].operation,
            .permission_type = filters[i].permission};
    }
    if (!ADMIN_CALL_ANY(admin, delete_acls, &request, &response)) {
        return admin_report(admin);
    }
    int status = TOOL_DONE;
    for (int32_t i = 0; i < response.filter_results_count; i++) {
        const struct delete_acls_response_delete_acls_filter_result *result =
            &response.filter_results[i];
        check_result(&status, result->error_code, result->error_message);
        for (int32_t j = 0; j < result->matching_acls_count; j++) {
            const struct delete_acls_response_delete_acls_matching_acl *row =
                &result->matching_acls[j];
            const struct acl acl = {.resource_type = row->resource_type,
                                    .resource_name = row->resource_name,
                                    .pattern_type = row->pattern_type,
                                    .principal = row->principal,
                                    .host = row->host,
                                    .operation = row->operation,
                                    .permission = row->permission_type};
            if (check_result(&status, row->error_code, row->error_message)) {
                keep(&status, deleted, &acl);
            }
        }
    }
    return status;
}
