/* SPDX-License-Identifier: Apache-2.0
 *
 * denial.h -- counts a denied permission, and tells the operator who was denied what, and why.
 *
 * Locality: the shard of the request.
 */
#ifndef BROKER_ACCESS_DENIAL_H
#define BROKER_ACCESS_DENIAL_H

#include "cluster/acl.h"
#include "wire/error.h"

struct broker_shard;
struct client;
struct request;

/* Returns the error for the client.  reason: the ACL that denies; NULL: no ACL allows.  Every
 * denial is counted, but the same one is logged only once a minute (state/line_limit.h). */
enum wire_error denial_report(const struct request *request, const struct acl_question *question,
                              const struct acl *reason);
/* Does the same for a request of another protocol. */
enum wire_error denial_report_of(struct broker_shard *shard, const struct client *client,
                                 const char *request_name, const struct acl_question *question,
                                 const struct acl *reason);

#endif
