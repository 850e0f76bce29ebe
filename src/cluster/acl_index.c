/* SPDX-License-Identifier: Apache-2.0
 *
 * acl_index.c -- see acl_index.h.
 */
#include "cluster/acl_index.h"

#include "base/memory.h"
#include "cluster/acl_table.h"
#include "cluster/name.h"

struct acl_index {
    struct ordered_set entries;
    bool is_built;
};

struct index_entry {
    struct ordered_node node;
    const struct acl *acl;
};

/* The position of an ACL, or the one behind all ACLs of its resource pattern. */
struct index_search {
    const struct acl *key;
    bool is_behind;
};

static int compare_search(const void *key, const struct ordered_node *node)
{
    const struct index_search *search = key;
    const struct acl *acl = ((const struct index_entry *)node)->acl;
    int order = search->key->resource_type - acl->resource_type;
    if (order == 0) {
        order = search->key->pattern_type - acl->pattern_type;
    }
    if (order == 0) {
        order = wire_string_compare(search->key->resource_name, acl->resource_name);
    }
    if (order == 0) {
        order = search->is_behind ? 1 : acl_compare(search->key, acl, ACL_FIELD_ALL);
    }
    return order;
}

struct acl_index *acl_index_new(void)
{
    struct acl_index *index = memory_allocate_zeroed(sizeof *index);
    ordered_set_init(&index->entries, compare_search);
    return index;
}

void acl_index_free(struct acl_index *index)
{
    ordered_set_clear(&index->entries);
    memory_free(index);
}

void acl_index_add(struct acl_index *index, const struct acl *acl)
{
    if (index->is_built) {
        struct index_entry *entry = memory_allocate_zeroed(sizeof *entry);
        entry->acl = acl;
        ordered_set_add(&index->entries, &(struct index_search){.key = acl}, &entry->node);
    }
}

void acl_index_remove(struct acl_index *index, const struct acl *acl)
{
    (void)ordered_set_remove(&index->entries, &(struct index_search){.key = acl});
}

/* Returns the last name at or before the key's among the ACLs with the key's two types, or null. */
static struct wire_string nearest_name(const struct acl_index *index, const struct acl *key)
{
    const struct index_search search = {.key = key, .is_behind = true};
    const struct index_entry *entry = (const struct index_entry *)ordered_set_previous(
        &index->entries, ordered_set_seek(&index->entries, &search));
    bool is_alike = entry != NULL && entry->acl->resource_type == key->resource_type &&
                    entry->acl->pattern_type == key->pattern_type;
    return is_alike ? entry->acl->resource_name : wire_string_from(NULL);
}

static bool has_literal(const struct acl_index *index, int8_t type, struct wire_string name)
{
    struct acl key = {
        .resource_type = type, .pattern_type = ACL_PATTERN_LITERAL, .resource_name = name};
    return name.length > 0 && wire_string_same(nearest_name(index, &key), name);
}

/* The nearest name tells how long a prefix can be: a longer one would stand between the two. */
static bool has_prefix(const struct acl_index *index, int8_t type, struct wire_string name)
{
    struct acl key = {
        .resource_type = type, .pattern_type = ACL_PATTERN_PREFIXED, .resource_name = name};
    while (key.resource_name.length > 0) {
        struct wire_string nearest = nearest_name(index, &key);
        key.resource_name.length = name_shared_length(key.resource_name, nearest);
        if (key.resource_name.length == nearest.length) {
            return true;
        }
    }
    return false;
}

bool acl_index_covers(const struct acl_table *table, enum acl_resource_type type,
                      struct wire_string name)
{
    struct acl_index *index = table->index;
    if (!index->is_built) {
        index->is_built = true;
        const struct acl *acl = NULL;
        while ((acl = acl_table_next(table, acl)) != NULL) {
            acl_index_add(index, acl);
        }
    }
    return has_literal(index, (int8_t)type, name) || has_prefix(index, (int8_t)type, name) ||
           has_literal(index, (int8_t)type, wire_string_from(ACL_WILDCARD));
}
