/* SPDX-License-Identifier: Apache-2.0
 *
 * acl_decide.c -- finds the ACLs that apply to a question, and lets a denying one win.
 *
 * Locality: the owner of the table.
 */
#include "cluster/acl_table.h"
#include "cluster/name.h"

struct inquiry {
    const struct acl_table *table;
    const struct acl_question *question;
    const struct acl *allowing; /* the first that was found, or NULL */
    const struct acl *denying;  /* likewise */
};

static bool implies(int granted, enum acl_operation requested)
{
    if (requested == ACL_OPERATION_DESCRIBE) {
        return granted == ACL_OPERATION_READ || granted == ACL_OPERATION_WRITE ||
               granted == ACL_OPERATION_DELETE || granted == ACL_OPERATION_ALTER;
    }
    return requested == ACL_OPERATION_DESCRIBE_CONFIGS && granted == ACL_OPERATION_ALTER_CONFIGS;
}

/* Checks operation and host.  Only an ACL that allows implies other operations. */
static bool applies(const struct acl *acl, const struct acl_question *question)
{
    const struct acl_entry *entry = acl_entry_of(acl);
    bool has_operation =
        acl->operation == ACL_OPERATION_ALL || acl->operation == (int8_t)question->operation ||
        (acl->permission == ACL_PERMISSION_ALLOW && implies(acl->operation, question->operation));
    return has_operation &&
           (entry->has_any_host || cluster_block_contains(&entry->block, &question->address));
}

/* Weighs the ACLs with the key's principal and resource pattern. */
static void weigh_pattern(struct inquiry *inquiry, const struct acl *key)
{
    const struct acl *acl = NULL;
    while (inquiry->denying == NULL &&
           (acl = acl_table_next_alike(inquiry->table, key, ACL_FIELD_RESOURCE_NAME, acl)) !=
               NULL) {
        if (!applies(acl, inquiry->question)) {
            continue;
        }
        if (acl->permission == ACL_PERMISSION_DENY) {
            inquiry->denying = acl;
        } else if (inquiry->allowing == NULL) {
            inquiry->allowing = acl;
        }
    }
}

/* Weighs the ACLs for every prefix of the key's name.  The nearest ACL at or before the name tells
 * how long the next prefix can be: a longer one would stand between the two. */
static void weigh_prefixes(struct inquiry *inquiry, struct acl key)
{
    key.pattern_type = ACL_PATTERN_PREFIXED;
    while (key.resource_name.length > 0) {
        const struct acl *nearest = acl_table_floor(inquiry->table, &key, ACL_FIELD_RESOURCE_NAME);
        if (nearest == NULL || acl_compare(nearest, &key, ACL_FIELD_PATTERN_TYPE) != 0) {
            return;
        }
        key.resource_name.length = name_shared_length(key.resource_name, nearest->resource_name);
        if (key.resource_name.length == nearest->resource_name.length) {
            weigh_pattern(inquiry, &key);
            key.resource_name.length--;
        }
    }
}

static void weigh_principal(struct inquiry *inquiry, struct acl key)
{
    if (acl_table_next_alike(inquiry->table, &key, ACL_FIELD_RESOURCE_TYPE, NULL) == NULL) {
        return;
    }
    if (key.pattern_type == ACL_PATTERN_LITERAL) {
        weigh_pattern(inquiry, &key);
    }
    weigh_prefixes(inquiry, key);
    key.pattern_type = ACL_PATTERN_LITERAL;
    key.resource_name = wire_string_from(ACL_WILDCARD);
    weigh_pattern(inquiry, &key);
}

/* Decides by the ACLs that cover every resource of the pattern. */
static struct acl_decision decide_pattern(const struct acl_table *table,
                                          const struct acl_question *question, int8_t pattern_type,
                                          struct wire_string name)
{
    struct inquiry inquiry = {.table = table, .question = question};
    struct acl key = {
        .principal = question->principal,
        .resource_type = (int8_t)question->resource_type,
        .pattern_type = pattern_type,
        .resource_name = name,
    };
    weigh_principal(&inquiry, key);
    key.principal = wire_string_from(ACL_WILDCARD_PRINCIPAL);
    weigh_principal(&inquiry, key);
    if (inquiry.denying != NULL) {
        return (struct acl_decision){.is_allowed = false, .reason = inquiry.denying};
    }
    return (struct acl_decision){.is_allowed = inquiry.allowing != NULL,
                                 .reason = inquiry.allowing};
}

struct acl_decision acl_decide(const struct acl_table *table, const struct acl_question *question)
{
    bool is_known = false;
    struct acl_decision *place = acl_cache_place(&table->cache, question, &is_known);
    if (is_known) {
        return *place;
    }
    struct acl_decision decision =
        decide_pattern(table, question, ACL_PATTERN_LITERAL, question->resource_name);
    if (place != NULL) {
        *place = decision;
    }
    return decision;
}

struct acl_decision acl_decide_or_allow(const struct acl_table *table,
                                        const struct acl_question *question)
{
    struct acl_decision decision = acl_decide(table, question);
    if (decision.reason == NULL) {
        decision.is_allowed =
            !acl_index_covers(table, question->resource_type, question->resource_name);
    }
    return decision;
}

struct acl_decision acl_decide_any(const struct acl_table *table,
                                   const struct acl_question *question)
{
    /* Only the wildcard covers the empty prefix, so such an ACL settles the question. */
    struct acl_decision decision =
        decide_pattern(table, question, ACL_PATTERN_PREFIXED, wire_string_from(""));
    if (decision.reason != NULL) {
        return decision;
    }
    struct wire_string principals[] = {question->principal,
                                       wire_string_from(ACL_WILDCARD_PRINCIPAL)};
    for (size_t i = 0; i < sizeof principals / sizeof principals[0]; i++) {
        struct acl key = {.principal = principals[i],
                          .resource_type = (int8_t)question->resource_type};
        const struct acl *acl = NULL;
        while (!decision.is_allowed &&
               (acl = acl_table_next_alike(table, &key, ACL_FIELD_RESOURCE_TYPE, acl)) != NULL) {
            if (acl->permission == ACL_PERMISSION_ALLOW && applies(acl, question)) {
                decision = decide_pattern(table, question, acl->pattern_type, acl->resource_name);
            }
        }
    }
    return decision;
}
