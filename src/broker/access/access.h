/* SPDX-License-Identifier: Apache-2.0
 *
 * access.h -- decides whether the sender of a request has the permission that the request needs.
 *
 * Brokers and super users have every permission, and so has every client while authorization is
 * off. Other clients have the permissions that ACLs grant, and with allow_everyone_if_no_acl_found
 * all permissions on resources without an ACL.  A change of the ACLs holds for open connections at
 * once.
 *
 * Invariant: a decision sees all ACLs that were committed before this broker started.
 * request_dispatch() holds requests back until then, and a controller leader has them anyway.
 *
 * Locality: the shard of the request.
 */
#ifndef BROKER_ACCESS_ACCESS_H
#define BROKER_ACCESS_ACCESS_H

#include "broker/stats/request_type.h"
#include "cluster/acl.h"
#include "wire/cursor.h"
#include "wire/error.h"

#include <stdbool.h>
#include <stdint.h>

struct broker_config;
struct broker_shard;
struct request;

#define ACCESS_DENIAL_MESSAGE "Authorization failed: the broker's log names the missing right."

/* Returns true when the config gives the principal every permission.  Any thread may ask. */
bool access_exempts(const struct broker_config *config, const char *principal);
/* Decides by the shard's ACLs and config, for a principal that is not exempt. */
struct acl_decision access_decide(const struct broker_shard *shard,
                                  const struct acl_question *question);
/* Returns the sender as the author of dead letters, such as "User:ann from 10.0.0.1".  Returns an
 * empty text for a broker, and while authorization is off. */
struct wire_string access_author_of(const struct request *request, char *text, size_t size);
/* Decides an operation on a topic by the author's present rights, and neither counts nor logs.
 * Returns true for an empty author. */
bool access_allows_author(const struct broker_shard *shard, struct wire_string author,
                          enum acl_operation operation, struct wire_string topic);
/* Returns true when the sender has Alter on the cluster, and so can give itself any right.
 * Neither counts nor logs. */
bool access_administers(const struct request *request);
/* Returns true when ACLs can change the response. */
bool access_depends_on_acls(const struct request *request);

/* Checks the permission on a target that the request names.  Returns NONE, or the authorization
 * error of the target's type; a denial is counted and logged.  Under fault injection the
 * error may be any other, which the handler must pass on (fault/request_faults.h). */
enum wire_error access_check(const struct request *request, enum access_target target,
                             struct wire_string name);
enum wire_error access_check_cluster(const struct request *request);
/* Checks an operation on a topic that a value of the request names, such as a config. */
enum wire_error access_check_topic(const struct request *request, enum acl_operation operation,
                                   struct wire_string name);
/* Checks the permission on the cluster, unless the sender has it on at least one topic. */
enum wire_error access_check_some_topic(const struct request *request);
/* Returns the text for a response that has a message beside the error of a check. */
const char *access_denial_message(const struct request *request);
/* Decides as access_check() does, but neither counts nor logs.  For lists that leave out what the
 * client may not see. */
bool access_allows(const struct request *request, enum access_target target,
                   struct wire_string name);
/* Does the same on another shard, by that shard's loaded metadata, while the request waits. */
bool access_allows_on(const struct broker_shard *shard, const struct request *request,
                      enum access_target target, struct wire_string name);
/* Foretells the result of a later access_check(), rules of fault injection included.  For a handler
 * that checks the topics of a group before the group. */
bool access_will_pass(const struct request *request, enum access_target target,
                      struct wire_string name);

/* Return the "authorized operations" of a response: one bit for each enum acl_operation. */
int32_t access_topic_operations(const struct request *request, struct wire_string name);
int32_t access_group_operations(const struct request *request, struct wire_string name);
int32_t access_cluster_operations(const struct request *request);

#endif
