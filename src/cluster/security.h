/* SPDX-License-Identifier: Apache-2.0
 *
 * security.h -- the ACLs, credentials and quotas inside the metadata, and their records.
 *
 * The apply functions follow the rules of apply.c.  A snapshot holds the same kinds of records as
 * the log, one for each element.
 *
 * Private: for this folder alone.
 */
#ifndef CLUSTER_SECURITY_H
#define CLUSTER_SECURITY_H

#include "cluster/acl_table.h"
#include "cluster/cluster.h"
#include "cluster/credential.h"
#include "cluster/quota.h"
#include "wire/acls_changed.h"
#include "wire/credentials_changed.h"
#include "wire/quotas_changed.h"

struct credential_table {
    struct ordered_set entries;
    struct ordered_set first_admins; /* credentials that hold only a name */
    bool has_secret;
    uint8_t secret[CLUSTER_SECRET_BYTES];
};

struct quota_table {
    struct ordered_set entries;
    size_t text_bytes; /* of all names */
};

/* Counts the records of each kind that one copy has applied.  A reset does not set them back. */
struct security_changes {
    uint64_t acls;
    uint64_t credentials;
    uint64_t resets;
};

/* ---- ACLs (acl_record.c) ---- */

struct acls_changed_record_acl acl_to_record(const struct acl *acl);
void acls_write_record(struct wire_writer *writer, const struct acls_changed_record *record);
bool acls_apply(struct cluster_metadata *metadata, struct wire_cursor *cursor, int16_t version,
                struct cluster_change *change);
/* Like the two other snapshot functions, returns the number of records. */
size_t acls_write_snapshot(struct wire_writer *writer, const struct cluster_metadata *metadata);

/* ---- Credentials (credential.c) ---- */

void credential_table_init(struct credential_table *table);
void credential_table_clear(struct credential_table *table);
/* Returns the length of the mechanism's keys; 0: the mechanism is unknown. */
int32_t credential_key_bytes(int8_t mechanism);
bool credential_user_is_valid(struct wire_string user);
bool credential_is_valid(const struct cluster_credential *credential);
struct credentials_changed_record_change
credential_to_record(const struct cluster_credential *credential);
void credentials_write_record(struct wire_writer *writer,
                              const struct credentials_changed_record *record);
bool credentials_apply(struct cluster_metadata *metadata, struct wire_cursor *cursor,
                       int16_t version, struct cluster_change *change);
size_t credentials_write_snapshot(struct wire_writer *writer,
                                  const struct cluster_metadata *metadata);

/* ---- Quotas (quota.c, quota_record.c) ---- */

void quota_table_init(struct quota_table *table);
/* The entity must be valid.  Two spellings of one address are the same entity. */
const struct cluster_quota *quota_table_find(const struct quota_table *table,
                                             const struct cluster_entity *entity);
/* Sets a value; 0 removes it, and the entity with its last value. */
void quota_table_set(struct quota_table *table, const struct cluster_entity *entity,
                     enum cluster_quota_key key, double value);
size_t quota_entity_text_bytes(const struct cluster_entity *entity);
/* Return NULL when the entity, or the key for this entity, is valid; else the reason. */
const char *quota_entity_error(const struct cluster_entity *entity);
const char *quota_key_error(const struct cluster_entity *entity, int key);
/* Fills in the parts of the entity and returns their number. */
int32_t quota_entity_to_record(const struct cluster_entity *entity,
                               struct quotas_changed_record_part parts[CLUSTER_ENTITY_TYPES]);
void quotas_write_record(struct wire_writer *writer, const struct quotas_changed_record *record);
bool quotas_apply(struct cluster_metadata *metadata, struct wire_cursor *cursor, int16_t version,
                  struct cluster_change *change);
size_t quotas_write_snapshot(struct wire_writer *writer, const struct cluster_metadata *metadata);

#endif
