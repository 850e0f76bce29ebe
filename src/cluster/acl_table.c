/* SPDX-License-Identifier: Apache-2.0
 *
 * acl_table.c -- keeps ACLs in the order of acl_table.h.
 *
 * Locality: the owner of the table.
 */
#include "cluster/acl_table.h"

#include "base/memory.h"
#include "cluster/name.h"

/* A position in the order. */
struct acl_search {
    const struct acl *key;
    enum acl_field last;
    bool is_behind; /* behind the equal ACLs instead of at them */
};

size_t acl_text_bytes(const struct acl *acl)
{
    return wire_string_bytes(acl->principal) + wire_string_bytes(acl->resource_name) +
           wire_string_bytes(acl->host);
}

int acl_compare(const struct acl *left, const struct acl *right, enum acl_field last)
{
    int order = wire_string_compare(left->principal, right->principal);
    if (order == 0 && last >= ACL_FIELD_RESOURCE_TYPE) {
        order = left->resource_type - right->resource_type;
    }
    if (order == 0 && last >= ACL_FIELD_PATTERN_TYPE) {
        order = left->pattern_type - right->pattern_type;
    }
    if (order == 0 && last >= ACL_FIELD_RESOURCE_NAME) {
        order = wire_string_compare(left->resource_name, right->resource_name);
    }
    if (order == 0 && last >= ACL_FIELD_HOST) {
        order = wire_string_compare(left->host, right->host);
    }
    if (order == 0 && last == ACL_FIELD_ALL) {
        order = left->operation != right->operation ? left->operation - right->operation
                                                    : left->permission - right->permission;
    }
    return order;
}

static const struct acl *acl_of(const struct ordered_node *node)
{
    return node == NULL ? NULL : &((const struct acl_entry *)node)->acl;
}

static int compare_search(const void *key, const struct ordered_node *node)
{
    const struct acl_search *search = key;
    int order = acl_compare(search->key, &((const struct acl_entry *)node)->acl, search->last);
    return order == 0 && search->is_behind ? 1 : order;
}

struct acl_table *acl_table_new(void)
{
    struct acl_table *table = memory_allocate_zeroed(sizeof *table);
    ordered_set_init(&table->entries, compare_search);
    table->index = acl_index_new();
    return table;
}

void acl_table_free(struct acl_table *table)
{
    if (table != NULL) {
        acl_index_free(table->index);
        ordered_set_clear(&table->entries);
        memory_free(table->cache.slots);
        memory_free(table);
    }
}

size_t acl_table_count(const struct acl_table *table)
{
    return table->entries.count;
}

bool acl_table_contains(const struct acl_table *table, const struct acl *acl)
{
    return acl_table_next_alike(table, acl, ACL_FIELD_ALL, NULL) != NULL;
}

bool acl_table_add(struct acl_table *table, const struct acl *acl)
{
    if (acl_error(acl) != NULL || acl_table_contains(table, acl)) {
        return false;
    }
    struct acl_entry *entry = memory_allocate_zeroed(sizeof *entry + acl_text_bytes(acl));
    char *space = entry->texts;
    entry->acl = *acl;
    entry->acl.principal = name_copy(&space, acl->principal);
    entry->acl.resource_name = name_copy(&space, acl->resource_name);
    entry->acl.host = name_copy(&space, acl->host);
    entry->has_any_host = wire_string_equal(acl->host, ACL_WILDCARD);
    (void)cluster_block_parse(&entry->block, acl->host);
    struct acl_search search = {.key = acl, .last = ACL_FIELD_ALL};
    ordered_set_add(&table->entries, &search, &entry->node);
    acl_index_add(table->index, &entry->acl);
    table->text_bytes += acl_text_bytes(acl);
    acl_cache_reset(&table->cache, table->entries.count);
    return true;
}

bool acl_table_remove(struct acl_table *table, const struct acl *acl)
{
    size_t bytes = acl_text_bytes(acl);
    struct acl_search search = {.key = acl, .last = ACL_FIELD_ALL};
    acl_index_remove(table->index, acl);
    if (!ordered_set_remove(&table->entries, &search)) {
        return false;
    }
    table->text_bytes -= bytes;
    acl_cache_reset(&table->cache, table->entries.count);
    return true;
}

const struct acl *acl_table_next(const struct acl_table *table, const struct acl *previous)
{
    return acl_of(
        ordered_set_next(&table->entries, previous == NULL ? NULL : &acl_entry_of(previous)->node));
}

const struct acl *acl_table_next_alike(const struct acl_table *table, const struct acl *key,
                                       enum acl_field last, const struct acl *previous)
{
    struct acl_search search = {.key = key, .last = last};
    const struct acl *acl = previous != NULL ? acl_table_next(table, previous)
                                             : acl_of(ordered_set_seek(&table->entries, &search));
    return acl != NULL && acl_compare(key, acl, last) == 0 ? acl : NULL;
}

const struct acl *acl_table_floor(const struct acl_table *table, const struct acl *key,
                                  enum acl_field last)
{
    struct acl_search search = {.key = key, .last = last, .is_behind = true};
    return acl_of(
        ordered_set_previous(&table->entries, ordered_set_seek(&table->entries, &search)));
}

/* Returns the last of the leading fields for which a filter with a principal allows one value. */
static enum acl_field last_fixed_field(const struct acl *filter)
{
    if (filter->resource_type == ACL_RESOURCE_ANY) {
        return ACL_FIELD_PRINCIPAL;
    }
    if (filter->pattern_type == ACL_PATTERN_ANY || filter->pattern_type == ACL_PATTERN_MATCH) {
        return ACL_FIELD_RESOURCE_TYPE;
    }
    if (filter->resource_name.length < 0) {
        return ACL_FIELD_PATTERN_TYPE;
    }
    return filter->host.length < 0 ? ACL_FIELD_RESOURCE_NAME : ACL_FIELD_HOST;
}

const struct acl *acl_table_next_candidate(const struct acl_table *table, const struct acl *filter,
                                           const struct acl *previous)
{
    return filter->principal.length < 0
               ? acl_table_next(table, previous)
               : acl_table_next_alike(table, filter, last_fixed_field(filter), previous);
}
