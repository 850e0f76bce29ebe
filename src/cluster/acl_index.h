/* SPDX-License-Identifier: Apache-2.0
 *
 * acl_index.h -- the ACLs of a table in the order of their resources, to find those of any
 * principal.
 *
 * Few clusters ask for this, so the first question builds the index.  Changes keep it up from then
 * on.
 *
 * Private: for this folder alone.
 */
#ifndef CLUSTER_ACL_INDEX_H
#define CLUSTER_ACL_INDEX_H

#include "cluster/acl.h"

struct acl_index;

struct acl_index *acl_index_new(void);
void acl_index_free(struct acl_index *index);

/* acl: the table's own copy. */
void acl_index_add(struct acl_index *index, const struct acl *acl);
/* Call this before the table frees its copy.  Does nothing without an equal ACL. */
void acl_index_remove(struct acl_index *index, const struct acl *acl);

/* Returns true when some ACL of the table has the resource's name, a prefix of it, or the wildcard.
 */
bool acl_index_covers(const struct acl_table *table, enum acl_resource_type type,
                      struct wire_string name);

#endif
