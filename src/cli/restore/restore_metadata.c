/* SPDX-License-Identifier: Apache-2.0
 *
 * restore_metadata.c -- restores the metadata that belongs to no topic; see restore.h.
 */
#include "cli/client/acl_request.h"
#include "cli/client/quotas.h"
#include "cli/client/restore_requests.h"
#include "cli/restore/restore.h"
#include "cluster/credential.h"
#include "cluster/group_config.h"
#include "cluster/producer_ids.h"
#include "cluster/quota.h"

#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#define ITEMS_PER_REQUEST 1000
/* The old cluster may have given out further producer ids after the back-up, and so may the target
 * of an earlier restore.  So the margin is random. */
#define PRODUCER_ID_MARGIN_MIN 2000000
#define PRODUCER_ID_MARGIN_SPAN 40000000

/* ---- Users and ACLs ---- */

static bool call(struct restore *restore, struct restore_metadata_request_credential *credentials,
                 int32_t count, struct restore_metadata_response *response)
{
    return restore_is_done(restore, "users and producer ids",
                           restore_request_users(restore->admin, credentials, count, response));
}

static bool check_authorization(struct admin_client *admin)
{
    const struct acl filter = acl_request_filter("User:ANONYMOUS");
    struct acl_table *found = acl_table_new();
    int status = acl_request_describe(admin, &filter, found);
    acl_table_free(found);
    return status == TOOL_DONE ||
           tool_refuse("the backup has ACLs, which need a cluster with authorization: "
                       "--without-acls leaves them out; nothing was changed");
}

bool restore_check_user(struct restore *restore)
{
    struct restore_metadata_response response;
    if (!call(restore, NULL, 0, &response)) {
        return false;
    }
    if (restore->wishes->skips_acls || acl_table_count(cluster_acls(restore->old)) == 0) {
        return true;
    }
    return response.is_super_user
               ? check_authorization(restore->admin)
               : tool_refuse(
                     "the ACLs of the backup could take away your rights: restore as first_admin "
                     "or as one of super_users; nothing was changed");
}

/* Skips also in a target that is ahead of the back-up, because its shards may hold older blocks. */
bool restore_producer_ids(struct restore *restore)
{
    struct restore_metadata_response response;
    uint32_t random = 0;
    if (!call(restore, NULL, 0, &response)) {
        return false;
    }
    if (getentropy(&random, sizeof random) != 0) {
        return tool_refuse("the system gives no random numbers");
    }
    int64_t old_id = cluster_next_producer_id(restore->old);
    int64_t next_id = response.next_producer_id;
    int64_t wanted_id = (old_id > next_id ? old_id : next_id) + PRODUCER_ID_MARGIN_MIN +
                        random % PRODUCER_ID_MARGIN_SPAN;
    return restore_is_done(restore, "producer ids",
                           restore_request_skip(restore->admin, wanted_id, &next_id));
}

/* A request has all credentials of a user, because the second would find the user there. */
bool restore_users(struct restore *restore)
{
    struct restore_metadata_request_credential rows[ITEMS_PER_REQUEST + CLUSTER_MECHANISMS];
    struct restore_metadata_response response;
    const struct cluster_credential *at = cluster_credential_next(restore->old, NULL);
    do {
        int32_t count = 0;
        for (; at != NULL &&
               (count < ITEMS_PER_REQUEST || wire_string_same(at->user, rows[count - 1].user));
             at = cluster_credential_next(restore->old, at)) {
            rows[count++] = (struct restore_metadata_request_credential){
                at->user, at->mechanism, at->iterations, at->salt, at->stored_key, at->server_key};
        }
        if (!call(restore, rows, count, &response)) {
            return false;
        }
    } while (at != NULL);
    return true;
}

bool restore_acls(struct restore *restore)
{
    if (restore->wishes->skips_acls) {
        return true;
    }
    const struct acl_table *acls = cluster_acls(restore->old);
    struct acl_table *created = acl_table_new();
    struct acl rows[ITEMS_PER_REQUEST];
    int status = TOOL_DONE;
    for (const struct acl *at = acl_table_next(acls, NULL); at != NULL && status == TOOL_DONE;) {
        int32_t count = 0;
        for (; at != NULL && count < ITEMS_PER_REQUEST; at = acl_table_next(acls, at)) {
            rows[count++] = *at;
        }
        status = acl_request_create(restore->admin, rows, count, created);
    }
    acl_table_free(created);
    return status == TOOL_DONE;
}

/* ---- Configs ---- */

bool restore_change_configs(struct restore *restore, const char *subject, enum config_resource type,
                            struct wire_string name, const struct config_change *changes,
                            int32_t count)
{
    int16_t error =
        configs_alter(restore->admin, type, name, changes, count, restore->wishes->is_dry_run);
    return restore_is_done(restore, subject, error);
}

static bool restore_group_config(struct restore *restore, const struct group_config *config)
{
    struct admin_client *admin = restore->admin;
    struct config_change changes[GROUP_CONFIG_KEYS];
    char values[GROUP_CONFIG_KEYS][GROUP_CONFIG_TEXT_BYTES_MAX + 1];
    int32_t count = 0;
    for (int key = 0; key < GROUP_CONFIG_KEYS; key++) {
        if (!config->is_set[key]) {
            continue;
        }
        changes[count++] = (struct config_change){group_config_rows[key].name, values[key]};
        if (key >= GROUP_CONFIG_FIRST_TEXT) {
            struct wire_string text = group_config_text(config, (enum group_config_key)key);
            snprintf(values[key], sizeof values[key], "%.*s", text.length, text.data);
        } else if (group_config_rows[key].type == TOPIC_CONFIG_BOOLEAN) {
            changes[count - 1].value = config->numbers[key] != 0 ? "true" : "false";
        } else {
            snprintf(values[key], sizeof values[key], "%d", config->numbers[key]);
        }
    }
    return restore_change_configs(restore, admin_copy_string(admin, config->group_id),
                                  CONFIG_RESOURCE_GROUP, config->group_id, changes, count);
}

/* Restores the dynamic configs of all brokers, and of each whose id the cluster has. */
static bool restore_dynamic_configs(struct restore *restore, bool of_topics)
{
    struct admin_client *admin = restore->admin;
    for (int32_t i = -1; i < admin->broker_count; i++) {
        uint32_t id = i < 0 ? 0 : (uint32_t)admin->brokers[i].id;
        const struct topic_config *config = cluster_broker_config(restore->old, id);
        struct config_change *changes = admin_allocate(admin, config->count, sizeof *changes);
        int32_t count = 0;
        char name[16] = "";
        for (size_t k = 0; k < config->count; k++) {
            const struct topic_config_row *row = config->overrides[k].row;
            if ((topic_config_find(row->name, strlen(row->name)) == row) == of_topics) {
                changes[count++] =
                    (struct config_change){row->broker_name, config->overrides[k].value};
            }
        }
        if (id != 0) {
            snprintf(name, sizeof name, "%u", id);
        }
        if (count > 0 &&
            !restore_change_configs(restore, "configs of brokers", CONFIG_RESOURCE_BROKER,
                                    wire_string_from(name), changes, count)) {
            return false;
        }
    }
    return true;
}

bool restore_topic_defaults(struct restore *restore)
{
    return restore_dynamic_configs(restore, true);
}

bool restore_broker_configs(struct restore *restore)
{
    return restore_dynamic_configs(restore, false);
}

bool restore_group_configs(struct restore *restore)
{
    bool is_good = true;
    for (const struct group_config *at = NULL;
         is_good && (at = cluster_group_config_next(restore->old, at)) != NULL;) {
        is_good = restore_group_config(restore, at);
    }
    return is_good;
}

/* ---- Quotas ---- */

static struct alter_client_quotas_request_entry_data entry_of(struct admin_client *admin,
                                                              const struct cluster_quota *quota)
{
    struct alter_client_quotas_request_entry_data entry = {
        .entity = admin_allocate(admin, CLUSTER_ENTITY_TYPES, sizeof *entry.entity),
        .ops = admin_allocate(admin, CLUSTER_QUOTA_KEYS, sizeof *entry.ops)};
    for (enum cluster_entity_type type = 0; type < CLUSTER_ENTITY_TYPES; type++) {
        if (quota->entity.has[type]) {
            entry.entity[entry.entity_count++] = (struct alter_client_quotas_request_entity_data){
                wire_string_from(cluster_entity_type_name(type)), quota->entity.names[type]};
        }
    }
    for (enum cluster_quota_key key = 0; key < CLUSTER_QUOTA_KEYS; key++) {
        if (quota->values[key] > 0) {
            entry.ops[entry.ops_count++] = (struct alter_client_quotas_request_op_data){
                .key = wire_string_from(cluster_quota_key_name(key)), .value = quota->values[key]};
        }
    }
    return entry;
}

bool restore_quotas(struct restore *restore)
{
    struct admin_client *admin = restore->admin;
    struct alter_client_quotas_request_entry_data rows[ITEMS_PER_REQUEST];
    for (const struct cluster_quota *at = cluster_quota_next(restore->old, NULL); at != NULL;) {
        int32_t count = 0;
        for (; at != NULL && count < ITEMS_PER_REQUEST; at = cluster_quota_next(restore->old, at)) {
            rows[count++] = entry_of(admin, at);
        }
        if (!restore_is_done(restore, "quotas", quotas_alter(admin, rows, count))) {
            return false;
        }
    }
    return true;
}
