/* SPDX-License-Identifier: Apache-2.0
 *
 * acl.c -- checks, matches and describes single ACLs.
 *
 * Locality: any.
 */
#include "cluster/acl.h"

#include "cluster/name.h"
#include "cluster/plan.h"

#include <stdio.h>

static bool is_within(int value, int first, int end)
{
    return value >= first && value < end;
}

const char *acl_resource_type_name(int resource_type)
{
    static const char *const names[ACL_RESOURCE_END] = {
        "Unknown", "Any", "Topic", "Group", "Cluster", "TransactionalId", "DelegationToken", "User",
    };
    return names[is_within(resource_type, 0, ACL_RESOURCE_END) ? resource_type : 0];
}

const char *acl_operation_name(int operation)
{
    static const char *const names[ACL_OPERATION_END] = {
        "Unknown",
        "Any",
        "All",
        "Read",
        "Write",
        "Create",
        "Delete",
        "Alter",
        "Describe",
        "ClusterAction",
        "DescribeConfigs",
        "AlterConfigs",
        "IdempotentWrite",
        "CreateTokens",
        "DescribeTokens",
        "TwoPhaseCommit",
    };
    return names[is_within(operation, 0, ACL_OPERATION_END) ? operation : 0];
}

const char *acl_format(const struct acl *acl, char text[ACL_TEXT_BYTES])
{
    char principal[PLAN_QUOTE_BYTES];
    char host[PLAN_QUOTE_BYTES];
    char name[PLAN_QUOTE_BYTES];
    snprintf(text, ACL_TEXT_BYTES, "%s %s from %s to %s %s %s%s",
             acl->permission == ACL_PERMISSION_ALLOW ? "allow" : "deny",
             plan_quote(principal, acl->principal.data, wire_string_bytes(acl->principal)),
             plan_quote(host, acl->host.data, wire_string_bytes(acl->host)),
             acl_operation_name(acl->operation), acl_resource_type_name(acl->resource_type),
             acl->pattern_type == ACL_PATTERN_PREFIXED ? "with prefix " : "",
             plan_quote(name, acl->resource_name.data, wire_string_bytes(acl->resource_name)));
    return text;
}

const char *acl_filter_error(const struct acl *filter)
{
    if (!is_within(filter->resource_type, ACL_RESOURCE_ANY, ACL_RESOURCE_END)) {
        return "The resource type is unknown.";
    }
    if (!is_within(filter->pattern_type, ACL_PATTERN_ANY, ACL_PATTERN_END)) {
        return "The pattern type is unknown.";
    }
    if (!is_within(filter->operation, ACL_OPERATION_ANY, ACL_OPERATION_END)) {
        return "The operation is unknown.";
    }
    if (!is_within(filter->permission, ACL_PERMISSION_ANY, ACL_PERMISSION_END)) {
        return "The permission type is unknown.";
    }
    return NULL;
}

const char *acl_error(const struct acl *acl)
{
    struct cluster_block block;
    if (acl->resource_type == ACL_RESOURCE_ANY || acl->pattern_type == ACL_PATTERN_ANY ||
        acl->pattern_type == ACL_PATTERN_MATCH || acl->operation == ACL_OPERATION_ANY ||
        acl->permission == ACL_PERMISSION_ANY) {
        return "ANY and MATCH are for filters; an ACL cannot have them.";
    }
    if (!is_within(acl->resource_name.length, 1, ACL_NAME_BYTES_MAX + 1)) {
        return "A resource name has 1 to " PLAN_TEXT(ACL_NAME_BYTES_MAX) " bytes.";
    }
    if (acl->resource_type == ACL_RESOURCE_CLUSTER &&
        !wire_string_equal(acl->resource_name, ACL_CLUSTER_NAME)) {
        return "The resource name of the cluster is " ACL_CLUSTER_NAME ".";
    }
    if (acl->principal.length > ACL_NAME_BYTES_MAX) {
        return "A principal has at most " PLAN_TEXT(ACL_NAME_BYTES_MAX) " bytes.";
    }
    if (!name_contains(acl->principal, ':')) {
        return "A principal has a type and a name, such as User:alice.";
    }
    if (!is_within(acl->host.length, 1, ACL_HOST_BYTES_MAX + 1) ||
        (name_contains(acl->host, '/') && !cluster_block_parse(&block, acl->host))) {
        return "A host is *, an address, or a block such as 10.0.0.0/8.";
    }
    return acl_filter_error(acl);
}

static bool text_matches(struct wire_string wanted, struct wire_string text)
{
    return wanted.length < 0 || wire_string_same(wanted, text);
}

static bool pattern_matches(const struct acl *filter, const struct acl *acl)
{
    bool is_named = text_matches(filter->resource_name, acl->resource_name);
    if (filter->pattern_type != ACL_PATTERN_MATCH) {
        return is_named && (filter->pattern_type == ACL_PATTERN_ANY ||
                            filter->pattern_type == acl->pattern_type);
    }
    if (acl->pattern_type == ACL_PATTERN_LITERAL) {
        return is_named || wire_string_equal(acl->resource_name, ACL_WILDCARD);
    }
    return is_named || name_shared_length(filter->resource_name, acl->resource_name) ==
                           acl->resource_name.length;
}

bool acl_filter_matches(const struct acl *filter, const struct acl *acl)
{
    return (filter->resource_type == ACL_RESOURCE_ANY ||
            filter->resource_type == acl->resource_type) &&
           (filter->operation == ACL_OPERATION_ANY || filter->operation == acl->operation) &&
           (filter->permission == ACL_PERMISSION_ANY || filter->permission == acl->permission) &&
           text_matches(filter->principal, acl->principal) &&
           text_matches(filter->host, acl->host) && pattern_matches(filter, acl);
}
