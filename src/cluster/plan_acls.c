/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_acls.c -- answers DescribeAcls, and plans CreateAcls and DeleteAcls.
 *
 * A deletion commits the ACLs that its filters matched, not the filters.  So the response lists all
 * that the record removes, whatever is committed in between.
 *
 * Locality: the shard that owns the copy.
 */
#include "base/array.h"
#include "cluster/metadata.h"
#include "cluster/name.h"
#include "cluster/security_plan_steps.h"

#include <stdlib.h>

/* Bounds the time of one DeleteAcls: each filter without a principal looks at all ACLs. */
#define VISITS_MAX (25 * (size_t)CLUSTER_ACLS_MAX)

struct matches {
    const struct acl **acls;
    size_t count;
    size_t capacity;
    size_t visits;
};

/* Appends the ACLs that match the filter, and returns their number. */
static int32_t collect(struct matches *matches, const struct acl_table *table,
                       const struct acl *filter)
{
    size_t before = matches->count;
    const struct acl *acl = NULL;
    while ((acl = acl_table_next_candidate(table, filter, acl)) != NULL) {
        matches->visits++;
        if (acl_filter_matches(filter, acl)) {
            array_reserve(matches->acls, matches->capacity, matches->count + 1);
            matches->acls[matches->count++] = acl;
        }
    }
    return (int32_t)(matches->count - before);
}

/* ---- DescribeAcls ---- */

static int compare_resources(const struct acl *left, const struct acl *right)
{
    if (left->resource_type != right->resource_type) {
        return left->resource_type - right->resource_type;
    }
    int order = name_compare(left->resource_name, right->resource_name);
    return order != 0 ? order : left->pattern_type - right->pattern_type;
}

static int compare_matches(const void *left_match, const void *right_match)
{
    const struct acl *left = *(const struct acl *const *)left_match;
    const struct acl *right = *(const struct acl *const *)right_match;
    int order = compare_resources(left, right);
    return order != 0 ? order : acl_compare(left, right, ACL_FIELD_ALL);
}

static void group_by_resource(struct security_plan *plan, struct matches *matches,
                              struct describe_acls_response *response)
{
    struct describe_acls_response_acl_description *described =
        security_plan_array(plan, matches->count, sizeof *described);
    struct describe_acls_response_describe_acls_resource *resource = NULL;
    response->resources = security_plan_array(plan, matches->count, sizeof *resource);
    qsort(matches->acls, matches->count, sizeof(const struct acl *), compare_matches);
    for (size_t i = 0; i < matches->count; i++) {
        const struct acl *acl = matches->acls[i];
        if (resource == NULL || compare_resources(matches->acls[i - 1], acl) != 0) {
            resource = &response->resources[response->resources_count++];
            resource->resource_type = acl->resource_type;
            resource->resource_name = acl->resource_name;
            resource->pattern_type = acl->pattern_type;
            resource->acls = &described[i];
        }
        resource->acls[resource->acls_count++] = (struct describe_acls_response_acl_description){
            .principal = acl->principal,
            .host = acl->host,
            .operation = acl->operation,
            .permission_type = acl->permission,
        };
    }
}

void cluster_describe_acls(struct security_plan *plan, const struct describe_acls_request *request,
                           struct describe_acls_response *response)
{
    struct matches matches = {0};
    struct acl filter = {
        .principal = request->principal_filter,
        .resource_name = request->resource_name_filter,
        .host = request->host_filter,
        .resource_type = request->resource_type_filter,
        .pattern_type = request->pattern_type_filter,
        .operation = request->operation,
        .permission = request->permission_type,
    };
    describe_acls_response_init(response);
    security_plan_answer(response, security_plan_judge(plan, acl_filter_error(&filter)));
    if (response->error_code == WIRE_ERROR_NONE &&
        collect(&matches, plan->metadata->acls, &filter) > 0) {
        group_by_resource(plan, &matches, response);
    }
    memory_free(matches.acls);
}

/* ---- CreateAcls ---- */

void cluster_plan_create_acls(struct security_plan *plan, const struct create_acls_request *request,
                              struct create_acls_response *response)
{
    int32_t count = request->creations_count;
    struct acls_changed_record record = {0};
    security_plan_limit(plan, count);
    create_acls_response_init(response);
    response->results = security_plan_array(plan, count, sizeof *response->results);
    response->results_count = count;
    record.added = security_plan_array(plan, count, sizeof *record.added);
    for (int32_t i = 0; i < count; i++) {
        const struct create_acls_request_acl_creation *asked = &request->creations[i];
        struct acl acl = {
            .principal = asked->principal,
            .resource_name = asked->resource_name,
            .host = asked->host,
            .resource_type = asked->resource_type,
            .pattern_type = asked->resource_pattern_type,
            .operation = asked->operation,
            .permission = asked->permission_type,
        };
        struct security_outcome outcome = security_plan_judge(plan, acl_error(&acl));
        security_plan_answer(&response->results[i], outcome);
        if (outcome.error == WIRE_ERROR_NONE && !acl_table_contains(plan->metadata->acls, &acl)) {
            char text[ACL_TEXT_BYTES];
            record.added[record.added_count++] = acl_to_record(&acl);
            security_plan_note(plan, "added the ACL: %s", acl_format(&acl, text));
        }
    }
    if (record.added_count > 0) {
        acls_write_record(&plan->record, &record);
    }
}

/* ---- DeleteAcls ---- */

static struct acl filter_of(const struct delete_acls_request_delete_acls_filter *asked)
{
    return (struct acl){
        .principal = asked->principal_filter,
        .resource_name = asked->resource_name_filter,
        .host = asked->host_filter,
        .resource_type = asked->resource_type_filter,
        .pattern_type = asked->pattern_type_filter,
        .operation = asked->operation,
        .permission = asked->permission_type,
    };
}

/* Collects the matches of all valid filters and counts them in the results, or refuses the plan. */
static void collect_all(struct security_plan *plan, const struct delete_acls_request *request,
                        struct delete_acls_response *response, struct matches *matches)
{
    _Static_assert(SECURITY_PLAN_ITEMS_MAX == 10000, "a message below names the limit");
    for (int32_t i = 0; i < request->filters_count && !security_plan_is_refused(plan); i++) {
        struct acl filter = filter_of(&request->filters[i]);
        if (acl_filter_error(&filter) == NULL) {
            response->filter_results[i].matching_acls_count =
                collect(matches, plan->metadata->acls, &filter);
        }
        if (matches->count > SECURITY_PLAN_ITEMS_MAX) {
            plan->refusal = security_plan_judge(
                plan, "A request deletes at most 10000 ACLs: use narrower filters.");
        } else if (matches->visits > VISITS_MAX) {
            plan->refusal = security_plan_judge(
                plan, "The filters search too many ACLs: send fewer, or name their principals.");
        }
    }
}

/* Writes the record.  Returns the ACLs for the response, as copies that outlive the deletion. */
static struct delete_acls_response_delete_acls_matching_acl *
remove_matches(struct security_plan *plan, const struct matches *matches)
{
    struct delete_acls_response_delete_acls_matching_acl *copies =
        security_plan_array(plan, matches->count, sizeof *copies);
    struct acls_changed_record record = {0};
    record.removed = security_plan_array(plan, matches->count, sizeof *record.removed);
    for (size_t i = 0; i < matches->count; i++) {
        const struct acl *acl = matches->acls[i];
        char text[ACL_TEXT_BYTES];
        char *space = security_plan_array(plan, acl_text_bytes(acl), 1);
        copies[i].error_message = wire_string_from(NULL);
        copies[i].principal = name_copy(&space, acl->principal);
        copies[i].resource_name = name_copy(&space, acl->resource_name);
        copies[i].host = name_copy(&space, acl->host);
        copies[i].resource_type = acl->resource_type;
        copies[i].pattern_type = acl->pattern_type;
        copies[i].operation = acl->operation;
        copies[i].permission_type = acl->permission;
        record.removed[record.removed_count++] = acl_to_record(acl);
        security_plan_note(plan, "removed the ACL: %s", acl_format(acl, text));
    }
    if (record.removed_count > 0) {
        acls_write_record(&plan->record, &record);
    }
    return copies;
}

void cluster_plan_delete_acls(struct security_plan *plan, const struct delete_acls_request *request,
                              struct delete_acls_response *response)
{
    int32_t count = request->filters_count;
    struct matches matches = {0};
    security_plan_limit(plan, count);
    delete_acls_response_init(response);
    response->filter_results = security_plan_array(plan, count, sizeof *response->filter_results);
    response->filter_results_count = count;
    collect_all(plan, request, response, &matches);
    if (security_plan_is_refused(plan)) {
        matches.count = 0;
        memset(response->filter_results, 0, (size_t)count * sizeof *response->filter_results);
    }
    struct delete_acls_response_delete_acls_matching_acl *removed = remove_matches(plan, &matches);
    for (int32_t i = 0; i < count; i++) {
        struct delete_acls_response_delete_acls_filter_result *result =
            &response->filter_results[i];
        struct acl filter = filter_of(&request->filters[i]);
        security_plan_answer(result, security_plan_judge(plan, acl_filter_error(&filter)));
        result->matching_acls = removed;
        removed += result->matching_acls_count;
    }
    memory_free(matches.acls);
}
