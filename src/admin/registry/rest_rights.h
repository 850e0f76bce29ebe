/* SPDX-License-Identifier: Apache-2.0
 *
 * rest_rights.h -- decides what a client of the schema registry may do with a subject.
 *
 * The subjects T-key and T-value follow the ACLs of topic T.  Any other subject, and the registry
 * as a whole, may be read by every user.  Changes of such a shared subject follow the
 * topic ACLs for its own name; producers may also add some versions.  Alter on the cluster allows
 * everything.
 *
 * Private: only for the files of this folder.
 *
 * Locality: a worker of an HTTP port; shard 0 decides.
 */
#ifndef ADMIN_REGISTRY_REST_RIGHTS_H
#define ADMIN_REGISTRY_REST_RIGHTS_H

#include "admin/registry/rest_call.h"

#define REST_FORBIDDEN 40301
#define REST_UNAVAILABLE 50301

/* Returns true when the client may read schemas by id, whatever the ACLs say.  Never blocks. */
bool rest_rights_allow_ids(const struct page_request *request);

/* Checks an operation on the subject's topic, and logs a denial.  Subject "": the whole registry.
 * ACL_OPERATION_DESCRIBE stands for reading; ACL_OPERATION_ALTER needs the cluster's right. */
bool rest_rights_check(struct rest_call *call, enum acl_operation operation, const char *subject);
/* Checks Write on the call's subject.  If that is T- and the schema's full name, Write on T counts
 * too.  schema may be NULL. */
bool rest_rights_check_write(struct rest_call *call, const struct schema *schema);
/* Returns true when the call's subject is a .proto file that no other user's Write ACL names, and
 * the client is a producer of any topic. */
bool rest_rights_allow_first_version(struct rest_call *call);
/* Returns the user whose quota of the registry a write uses; empty on an open registry. */
struct wire_string rest_rights_owner(const struct page_request *request);
/* Tells for each entry whether the client may read its subject.  Below the path of a subject,
 * whose right is checked already, the client gets all entries. */
bool rest_rights_filter(struct rest_call *call, const struct call_registry_response *page,
                        bool *is_readable);

#endif
