/* SPDX-License-Identifier: Apache-2.0
 *
 * acl.h -- a table of ACLs, and the decision whether they allow an operation.
 *
 * The rules are Kafka's.  An ACL applies when its principal, host, resource and operation match.
 * An ACL that denies beats all that allow, and without an ACL nothing is allowed.  The caller
 * handles super users.
 *
 * A decision allocates nothing.  Its time grows with the logarithm of the table's size, and with
 * the ACLs that name both this principal and this resource.
 *
 * Locality: the thread that owns the table, for decisions too: they fill a cache.
 */
#ifndef CLUSTER_ACL_H
#define CLUSTER_ACL_H

#include "cluster/address.h"

#define ACL_NAME_BYTES_MAX 2048 /* of a resource name, and of a principal */
#define ACL_HOST_BYTES_MAX 255
#define ACL_CLUSTER_NAME "kafka-cluster" /* the only resource of type CLUSTER */
#define ACL_WILDCARD "*"                 /* as literal name: every resource; as host: every host */
#define ACL_WILDCARD_PRINCIPAL "User:*"

/* The numbers of these four enums are those of the protocol.  ANY and MATCH occur in filters only.
 */
enum acl_resource_type {
    ACL_RESOURCE_ANY = 1,
    ACL_RESOURCE_TOPIC,
    ACL_RESOURCE_GROUP,
    ACL_RESOURCE_CLUSTER,
    ACL_RESOURCE_TRANSACTIONAL_ID,
    ACL_RESOURCE_DELEGATION_TOKEN,
    ACL_RESOURCE_USER,
    ACL_RESOURCE_END,
};

enum acl_pattern_type {
    ACL_PATTERN_ANY = 1,
    ACL_PATTERN_MATCH, /* every ACL that applies to the resource of this name */
    ACL_PATTERN_LITERAL,
    ACL_PATTERN_PREFIXED,
    ACL_PATTERN_END,
};

enum acl_operation {
    ACL_OPERATION_ANY = 1,
    ACL_OPERATION_ALL,
    ACL_OPERATION_READ,
    ACL_OPERATION_WRITE,
    ACL_OPERATION_CREATE,
    ACL_OPERATION_DELETE,
    ACL_OPERATION_ALTER,
    ACL_OPERATION_DESCRIBE, /* also allowed by READ, WRITE, DELETE and ALTER */
    ACL_OPERATION_CLUSTER_ACTION,
    ACL_OPERATION_DESCRIBE_CONFIGS, /* also allowed by ALTER_CONFIGS */
    ACL_OPERATION_ALTER_CONFIGS,
    ACL_OPERATION_IDEMPOTENT_WRITE,
    ACL_OPERATION_CREATE_TOKENS,
    ACL_OPERATION_DESCRIBE_TOKENS,
    ACL_OPERATION_TWO_PHASE_COMMIT,
    ACL_OPERATION_END,
};

enum acl_permission {
    ACL_PERMISSION_ANY = 1,
    ACL_PERMISSION_DENY,
    ACL_PERMISSION_ALLOW,
    ACL_PERMISSION_END,
};

/* An ACL, or a filter for ACLs.  In a filter, ANY and a null string match everything. */
struct acl {
    struct wire_string principal; /* "User:alice" */
    struct wire_string resource_name;
    struct wire_string host; /* "*", an address or a block; any other text matches no client */
    int8_t resource_type;
    int8_t pattern_type;
    int8_t operation;
    int8_t permission;
};

/* Return Kafka's names, such as "TransactionalId" and "DescribeConfigs", or "Unknown". */
const char *acl_resource_type_name(int resource_type);
const char *acl_operation_name(int operation);

#define ACL_TEXT_BYTES 320

/* Describes the ACL in printable ASCII, with long names cut, and returns text:
 * "allow 'User:alice' from '*' to Read Topic with prefix 'orders'". */
const char *acl_format(const struct acl *acl, char text[ACL_TEXT_BYTES]);

/* Return NULL when the ACL or the filter is valid, else the reason. */
const char *acl_error(const struct acl *acl);
const char *acl_filter_error(const struct acl *filter);
bool acl_filter_matches(const struct acl *filter, const struct acl *acl);

/* ---- The table; its ACLs are borrowed until they are removed ---- */

struct acl_table;

struct acl_table *acl_table_new(void);
void acl_table_free(struct acl_table *table);
/* Adds a copy of the ACL.  Returns false when the ACL is invalid or in the table already. */
bool acl_table_add(struct acl_table *table, const struct acl *acl);
/* Returns false when the table has no equal ACL. */
bool acl_table_remove(struct acl_table *table, const struct acl *acl);
bool acl_table_contains(const struct acl_table *table, const struct acl *acl);
size_t acl_table_count(const struct acl_table *table);
/* Returns the ACL after previous, ordered by principal; NULL begins and ends the walk. */
const struct acl *acl_table_next(const struct acl_table *table, const struct acl *previous);
/* Does the same, but skips ACLs that the order proves not to match the filter.  The caller checks
 * the others with acl_filter_matches(). */
const struct acl *acl_table_next_candidate(const struct acl_table *table, const struct acl *filter,
                                           const struct acl *previous);

/* ---- Decisions ---- */

struct acl_question {
    struct wire_string principal;
    struct cluster_address address;
    enum acl_operation operation;
    enum acl_resource_type resource_type;
    struct wire_string resource_name;
};

struct acl_decision {
    bool is_allowed;
    const struct acl *reason; /* the ACL that allows or denies; NULL: no ACL applies */
};

struct acl_decision acl_decide(const struct acl_table *table, const struct acl_question *question);
/* Decides in the same way, but allows everything on a resource that no ACL of any principal covers
 * (Kafka's allow.everyone.if.no.acl.found).  The first such decision builds an index. */
struct acl_decision acl_decide_or_allow(const struct acl_table *table,
                                        const struct acl_question *question);
/* Decides whether the operation is allowed on some resource of the type, and ignores the question's
 * resource name.  May look at all ACLs that the principal has for this type. */
struct acl_decision acl_decide_any(const struct acl_table *table,
                                   const struct acl_question *question);

/* ---- The ACLs of the cluster ---- */

struct cluster_metadata;

/* The table is borrowed until the next apply. */
const struct acl_table *cluster_acls(const struct cluster_metadata *metadata);
/* Returns a number that grows whenever the ACLs of this copy may have changed; never 0. */
uint64_t cluster_acl_changes(const struct cluster_metadata *metadata);

#endif
