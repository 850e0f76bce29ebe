/* SPDX-License-Identifier: Apache-2.0
 *
 * acl_record.c -- applies and writes the records that change the cluster's ACLs.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/metadata.h"
#include "cluster/record.h"

const struct acl_table *cluster_acls(const struct cluster_metadata *metadata)
{
    return metadata->acls;
}

uint64_t cluster_acl_changes(const struct cluster_metadata *metadata)
{
    return 1 + metadata->changes.resets + metadata->changes.acls;
}

struct acls_changed_record_acl acl_to_record(const struct acl *acl)
{
    return (struct acls_changed_record_acl){
        .principal = acl->principal,
        .resource_name = acl->resource_name,
        .host = acl->host,
        .resource_type = acl->resource_type,
        .pattern_type = acl->pattern_type,
        .operation = acl->operation,
        .permission = acl->permission,
    };
}

static struct acl acl_from_record(const struct acls_changed_record_acl *acl)
{
    return (struct acl){
        .principal = acl->principal,
        .resource_name = acl->resource_name,
        .host = acl->host,
        .resource_type = acl->resource_type,
        .pattern_type = acl->pattern_type,
        .operation = acl->operation,
        .permission = acl->permission,
    };
}

void acls_write_record(struct wire_writer *writer, const struct acls_changed_record *record)
{
    cluster_record_begin(writer, CLUSTER_RECORD_ACLS_CHANGED);
    acls_changed_record_encode(record, CLUSTER_RECORD_VERSION, writer);
}

bool acls_apply(struct cluster_metadata *metadata, struct wire_cursor *cursor, int16_t version,
                struct cluster_change *change)
{
    struct acls_changed_record record;
    if (!acls_changed_record_decode(&record, version, cursor)) {
        return false;
    }
    size_t count = acl_table_count(metadata->acls);
    size_t text_bytes = metadata->acls->text_bytes;
    for (int32_t i = 0; i < record.added_count; i++) {
        struct acl acl = acl_from_record(&record.added[i]);
        if (acl_error(&acl) != NULL) {
            return false;
        }
        count++;
        text_bytes += acl_text_bytes(&acl);
    }
    if (count > CLUSTER_ACLS_MAX || text_bytes > CLUSTER_NAMES_BYTES_MAX) {
        change->error = WIRE_ERROR_POLICY_VIOLATION;
        return true;
    }
    for (int32_t i = 0; i < record.removed_count; i++) {
        struct acl acl = acl_from_record(&record.removed[i]);
        acl_table_remove(metadata->acls, &acl);
    }
    for (int32_t i = 0; i < record.added_count; i++) {
        struct acl acl = acl_from_record(&record.added[i]);
        acl_table_add(metadata->acls, &acl);
    }
    metadata->changes.acls++;
    return true;
}

size_t acls_write_snapshot(struct wire_writer *writer, const struct cluster_metadata *metadata)
{
    const struct acl *acl = NULL;
    while ((acl = acl_table_next(metadata->acls, acl)) != NULL) {
        struct acls_changed_record_acl added = acl_to_record(acl);
        size_t position = cluster_record_frame_begin(writer);
        acls_write_record(writer, &(struct acls_changed_record){.added = &added, .added_count = 1});
        cluster_record_frame_end(writer, position);
    }
    return acl_table_count(metadata->acls);
}
