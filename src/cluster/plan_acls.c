/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_acls.c -- serves DescribeAcls, and plans CreateAcls and DeleteAcls.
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
#define STRIDE_ACLS 512 /* so many stay in the processor's cache */

struct matches {
    const struct acl **acls;
    size_t count;
    size_t capacity;
};

/* The walk of one filter through the table. */
struct search {
    struct acl filter;
    const struct acl *next; /* NULL: the walk has ended */
    struct matches matches;
};

static void add_match(struct matches *matches, const struct acl *acl)
{
    array_reserve(matches->acls, matches->capacity, matches->count + 1);
    matches->acls[matches->count++] = acl;
}

/* An invalid filter finds nothing. */
static struct search search_begin(const struct acl_table *table, struct acl filter)
{
    struct search search = {.filter = filter};
    if (acl_filter_error(&filter) == NULL) {
        search.next = acl_table_next_candidate(table, &filter, NULL);
    }
    return search;
}

/* Returns the number of ACLs that it has looked at. */
static size_t search_continue(struct search *search, const struct acl_table *table,
                              size_t visits_max)
{
    size_t visits = 0;
    for (; search->next != NULL && visits < visits_max; visits++) {
        if (acl_filter_matches(&search->filter, search->next)) {
            add_match(&search->matches, search->next);
        }
        search->next = acl_table_next_candidate(table, &search->filter, search->next);
    }
    return visits;
}

/* ---- DescribeAcls ---- */

static int compare_resources(const struct acl *left, const struct acl *right)
{
    if (left->resource_type != right->resource_type) {
        return left->resource_type - right->resource_type;
    }
    int order = wire_string_compare(left->resource_name, right->resource_name);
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
    security_plan_set_result(response, security_plan_judge(plan, acl_filter_error(&filter)));
    if (response->error_code != WIRE_ERROR_NONE) {
        return;
    }
    struct search search = search_begin(plan->metadata->acls, filter);
    search_continue(&search, plan->metadata->acls, SIZE_MAX);
    if (search.matches.count > 0) {
        group_by_resource(plan, &search.matches, response);
    }
    memory_free(search.matches.acls);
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
        const struct create_acls_request_acl_creation *requested = &request->creations[i];
        struct acl acl = {
            .principal = requested->principal,
            .resource_name = requested->resource_name,
            .host = requested->host,
            .resource_type = requested->resource_type,
            .pattern_type = requested->resource_pattern_type,
            .operation = requested->operation,
            .permission = requested->permission_type,
        };
        struct security_outcome outcome = security_plan_judge(plan, acl_error(&acl));
        security_plan_set_result(&response->results[i], outcome);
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

static struct acl filter_of(const struct delete_acls_request_delete_acls_filter *requested)
{
    return (struct acl){
        .principal = requested->principal_filter,
        .resource_name = requested->resource_name_filter,
        .host = requested->host_filter,
        .resource_type = requested->resource_type_filter,
        .pattern_type = requested->pattern_type_filter,
        .operation = requested->operation,
        .permission = requested->permission_type,
    };
}

/* Ends all searches, or refuses the plan.  They take turns, because fetching an ACL from memory
 * takes many times as long as comparing it. */
static void search_together(struct security_plan *plan, struct search *searches, int32_t count)
{
    _Static_assert(SECURITY_PLAN_ITEMS_MAX == 10000, "a message below names the limit");
    size_t visits = 0;
    size_t found = 0;
    for (bool goes_on = true; goes_on;) {
        goes_on = false;
        for (int32_t i = 0; i < count && !security_plan_is_refused(plan); i++) {
            size_t before = searches[i].matches.count;
            visits += search_continue(&searches[i], plan->metadata->acls, STRIDE_ACLS);
            found += searches[i].matches.count - before;
            goes_on = goes_on || searches[i].next != NULL;
            if (found > SECURITY_PLAN_ITEMS_MAX) {
                plan->refusal = security_plan_judge(
                    plan, "A request deletes at most 10000 ACLs: use narrower filters.");
            } else if (visits > VISITS_MAX) {
                plan->refusal = security_plan_judge(
                    plan,
                    "The filters search too many ACLs: send fewer, or name their principals.");
            }
        }
    }
}

/* Collects the matches of all valid filters and counts them in the results, or refuses the plan. */
static void collect_all(struct security_plan *plan, const struct delete_acls_request *request,
                        struct delete_acls_response *response, struct matches *matches)
{
    int32_t count = security_plan_is_refused(plan) ? 0 : request->filters_count;
    struct search *searches = security_plan_array(plan, count, sizeof *searches);
    for (int32_t i = 0; i < count; i++) {
        searches[i] = search_begin(plan->metadata->acls, filter_of(&request->filters[i]));
    }
    search_together(plan, searches, count);
    for (int32_t i = 0; i < count; i++) {
        for (size_t j = 0; j < searches[i].matches.count && !security_plan_is_refused(plan); j++) {
            add_match(matches, searches[i].matches.acls[j]);
            response->filter_results[i].matching_acls_count++;
        }
        memory_free(searches[i].matches.acls);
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
    struct delete_acls_response_delete_acls_matching_acl *removed = remove_matches(plan, &matches);
    for (int32_t i = 0; i < count; i++) {
        struct delete_acls_response_delete_acls_filter_result *result =
            &response->filter_results[i];
        struct acl filter = filter_of(&request->filters[i]);
        security_plan_set_result(result, security_plan_judge(plan, acl_filter_error(&filter)));
        result->matching_acls = removed;
        removed += result->matching_acls_count;
    }
    memory_free(matches.acls);
}
