/* SPDX-License-Identifier: Apache-2.0
 *
 * acl_table.h -- the order of the ACLs in a table, on which decisions and filters rely.
 *
 * Private: for this folder alone.
 */
#ifndef CLUSTER_ACL_TABLE_H
#define CLUSTER_ACL_TABLE_H

#include "base/ordered_set.h"
#include "cluster/acl.h"
#include "cluster/acl_cache.h"
#include "cluster/acl_index.h"

/* The fields by which ACLs are ordered, most significant first. */
enum acl_field {
    ACL_FIELD_PRINCIPAL,
    ACL_FIELD_RESOURCE_TYPE,
    ACL_FIELD_PATTERN_TYPE,
    ACL_FIELD_RESOURCE_NAME,
    ACL_FIELD_HOST,
    ACL_FIELD_ALL, /* with operation and permission */
};

struct acl_entry {
    struct ordered_node node;
    struct acl acl;
    bool has_any_host;
    struct cluster_block block; /* zero: the host is no address */
    char texts[];
};

struct acl_table {
    struct ordered_set entries;
    struct acl_cache cache;
    struct acl_index *index;
    size_t text_bytes; /* sum of acl_text_bytes() */
};

size_t acl_text_bytes(const struct acl *acl);
/* Compares the fields up to and including last. */
int acl_compare(const struct acl *left, const struct acl *right, enum acl_field last);

/* Walks the ACLs that equal key up to the field last; NULL begins and ends the walk. */
const struct acl *acl_table_next_alike(const struct acl_table *table, const struct acl *key,
                                       enum acl_field last, const struct acl *previous);
/* Returns the last ACL that does not stand after key by the fields up to last, or NULL. */
const struct acl *acl_table_floor(const struct acl_table *table, const struct acl *key,
                                  enum acl_field last);

/* The ACL must be in a table. */
static inline const struct acl_entry *acl_entry_of(const struct acl *acl)
{
    return container_of(acl, const struct acl_entry, acl);
}

#endif
