/* SPDX-License-Identifier: Apache-2.0
 *
 * acl_request.h -- the tool's requests that create, describe and delete ACLs.
 *
 * Each adds the ACLs that it has created, found or deleted to a table, also when it fails in part.
 * Each returns TOOL_DONE, or TOOL_FAILED after a message.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_ACL_REQUEST_H
#define CLI_CLIENT_ACL_REQUEST_H

#include "cli/client/admin_client.h"
#include "cluster/acl.h"

int acl_request_create(struct admin_client *admin, const struct acl *acls, int32_t count,
                       struct acl_table *created);
int acl_request_describe(struct admin_client *admin, const struct acl *filter,
                         struct acl_table *found);
int acl_request_delete(struct admin_client *admin, const struct acl *filters, int32_t count,
                       struct acl_table *deleted);

/* Returns the filter for all ACLs of a principal; NULL: of all principals. */
struct acl acl_request_filter(const char *principal);

#endif
