/* SPDX-License-Identifier: Apache-2.0
 *
 * credential.c -- keeps the SCRAM credentials, and applies and writes their records.
 *
 * Locality: the shard that owns the copy.
 */
#include "base/memory.h"
#include "cluster/metadata.h"
#include "cluster/name.h"
#include "cluster/record.h"

struct credential_entry {
    struct ordered_node node;
    struct cluster_credential credential;
    char bytes[];
};

/* ---- The table ---- */

static const struct cluster_credential *credential_of(const struct ordered_node *node)
{
    return node == NULL ? NULL : &((const struct credential_entry *)node)->credential;
}

static int compare_credential(const void *key, const struct ordered_node *node)
{
    const struct cluster_credential *left = key;
    const struct cluster_credential *right = &((const struct credential_entry *)node)->credential;
    int order = wire_string_compare(left->user, right->user);
    return order != 0 ? order : left->mechanism - right->mechanism;
}

void credential_table_init(struct credential_table *table)
{
    *table = (struct credential_table){0};
    ordered_set_init(&table->entries, compare_credential);
    ordered_set_init(&table->first_admins, compare_credential);
}

void credential_table_clear(struct credential_table *table)
{
    ordered_set_clear(&table->entries);
    ordered_set_clear(&table->first_admins);
}

static struct wire_bytes copy_bytes(char **space, struct wire_bytes bytes)
{
    struct wire_string copy =
        name_copy(space, (struct wire_string){(const char *)bytes.data, bytes.length});
    return (struct wire_bytes){(const uint8_t *)copy.data, copy.length};
}

static void add_copy(struct ordered_set *set, const struct cluster_credential *credential)
{
    int32_t bytes = credential->user.length + credential->salt.length +
                    credential->stored_key.length + credential->server_key.length;
    struct credential_entry *entry = memory_allocate(sizeof *entry + (size_t)bytes);
    char *space = entry->bytes;
    entry->credential = *credential;
    entry->credential.user = name_copy(&space, credential->user);
    entry->credential.salt = copy_bytes(&space, credential->salt);
    entry->credential.stored_key = copy_bytes(&space, credential->stored_key);
    entry->credential.server_key = copy_bytes(&space, credential->server_key);
    ordered_set_add(set, credential, &entry->node);
}

/* ---- Queries ---- */

const struct cluster_credential *cluster_credential_find(const struct cluster_metadata *metadata,
                                                         struct wire_string user,
                                                         enum cluster_mechanism mechanism)
{
    struct cluster_credential key = {.user = user, .mechanism = (int8_t)mechanism};
    return credential_of(ordered_set_find(&metadata->credentials.entries, &key));
}

const struct cluster_credential *cluster_credential_next(const struct cluster_metadata *metadata,
                                                         const struct cluster_credential *previous)
{
    const struct ordered_node *node =
        previous == NULL ? NULL
                         : &container_of(previous, const struct credential_entry, credential)->node;
    return credential_of(ordered_set_next(&metadata->credentials.entries, node));
}

size_t cluster_credential_count(const struct cluster_metadata *metadata)
{
    return metadata->credentials.entries.count;
}

uint64_t cluster_credential_changes(const struct cluster_metadata *metadata)
{
    return 1 + metadata->changes.resets + metadata->changes.credentials;
}

const uint8_t *cluster_secret(const struct cluster_metadata *metadata)
{
    return metadata->credentials.secret;
}

bool cluster_had_first_admin(const struct cluster_metadata *metadata, struct wire_string user)
{
    struct cluster_credential key = {.user = user};
    return ordered_set_find(&metadata->credentials.first_admins, &key) != NULL;
}

/* ---- Checks ---- */

int32_t credential_key_bytes(int8_t mechanism)
{
    if (mechanism == CLUSTER_SCRAM_SHA_256) {
        return 256 / 8;
    }
    return mechanism == CLUSTER_SCRAM_SHA_512 ? 512 / 8 : 0;
}

bool credential_user_is_valid(struct wire_string user)
{
    return user.length > 0 && user.length <= CLUSTER_USER_BYTES_MAX && !name_contains(user, '\0');
}

bool credential_is_valid(const struct cluster_credential *credential)
{
    int32_t key_bytes = credential_key_bytes(credential->mechanism);
    return credential_user_is_valid(credential->user) && key_bytes > 0 &&
           credential->iterations >= CLUSTER_ITERATIONS_MIN &&
           credential->iterations <= CLUSTER_ITERATIONS_MAX && credential->salt.length > 0 &&
           credential->salt.length <= CLUSTER_SALT_BYTES_MAX &&
           credential->stored_key.length == key_bytes && credential->server_key.length == key_bytes;
}

/* ---- Records ---- */

struct credentials_changed_record_change
credential_to_record(const struct cluster_credential *credential)
{
    return (struct credentials_changed_record_change){
        .user = credential->user,
        .mechanism = credential->mechanism,
        .iterations = credential->iterations,
        .salt = credential->salt,
        .stored_key = credential->stored_key,
        .server_key = credential->server_key,
    };
}

static struct cluster_credential
credential_from_record(const struct credentials_changed_record_change *change)
{
    return (struct cluster_credential){
        .user = change->user,
        .mechanism = change->mechanism,
        .iterations = change->iterations,
        .salt = change->salt,
        .stored_key = change->stored_key,
        .server_key = change->server_key,
    };
}

void credentials_write_record(struct wire_writer *writer,
                              const struct credentials_changed_record *record)
{
    cluster_record_begin(writer, CLUSTER_RECORD_CREDENTIALS_CHANGED);
    credentials_changed_record_encode(record, CLUSTER_RECORD_VERSION, writer);
}

/* Counts the credentials that the record adds.  Returns false when the record is invalid. */
static bool check_record(const struct credential_table *table,
                         const struct credentials_changed_record *record, size_t *new_count)
{
    for (int32_t i = 0; i < record->changes_count; i++) {
        struct cluster_credential credential = credential_from_record(&record->changes[i]);
        if (credential.iterations == 0) {
            continue;
        }
        if (!credential_is_valid(&credential)) {
            return false;
        }
        *new_count += ordered_set_find(&table->entries, &credential) == NULL ? 1 : 0;
    }
    return (record->secret.length == 0 || record->secret.length == CLUSTER_SECRET_BYTES) &&
           (record->first_admin.length == 0 || credential_user_is_valid(record->first_admin));
}

bool credentials_apply(struct cluster_metadata *metadata, struct wire_cursor *cursor,
                       int16_t version, struct cluster_change *change)
{
    struct credential_table *table = &metadata->credentials;
    struct credentials_changed_record record;
    size_t new_count = 0;
    if (!credentials_changed_record_decode(&record, version, cursor) ||
        !check_record(table, &record, &new_count)) {
        return false;
    }
    if (cluster_had_first_admin(metadata, record.first_admin)) {
        change->error = WIRE_ERROR_DUPLICATE_RESOURCE;
        return true;
    }
    /* First administrators come on top of the limit, so that a full table locks nobody out. */
    if (record.first_admin.length > 0) {
        add_copy(&table->first_admins, &(struct cluster_credential){.user = record.first_admin});
    } else if (table->entries.count + new_count >
               CLUSTER_CREDENTIALS_MAX + CLUSTER_MECHANISMS * table->first_admins.count) {
        change->error = WIRE_ERROR_POLICY_VIOLATION;
        return true;
    }
    if (!table->has_secret && record.secret.length > 0) {
        table->has_secret = true;
        memcpy(table->secret, record.secret.data, sizeof table->secret);
    }
    for (int32_t i = 0; i < record.changes_count; i++) {
        struct cluster_credential credential = credential_from_record(&record.changes[i]);
        ordered_set_remove(&table->entries, &credential);
        if (credential.iterations != 0) {
            add_copy(&table->entries, &credential);
        }
    }
    metadata->changes.credentials++;
    return true;
}

static void write_framed(struct wire_writer *writer, struct credentials_changed_record record)
{
    size_t position = cluster_record_frame_begin(writer);
    credentials_write_record(writer, &record);
    cluster_record_frame_end(writer, position);
}

size_t credentials_write_snapshot(struct wire_writer *writer,
                                  const struct cluster_metadata *metadata)
{
    const struct credential_table *table = &metadata->credentials;
    const struct ordered_node *node = NULL;
    if (table->has_secret) {
        struct wire_bytes secret = {table->secret, sizeof table->secret};
        write_framed(writer, (struct credentials_changed_record){.secret = secret});
    }
    while ((node = ordered_set_next(&table->first_admins, node)) != NULL) {
        struct wire_string user = credential_of(node)->user;
        write_framed(writer, (struct credentials_changed_record){.first_admin = user});
    }
    while ((node = ordered_set_next(&table->entries, node)) != NULL) {
        struct credentials_changed_record_change set = credential_to_record(credential_of(node));
        write_framed(writer,
                     (struct credentials_changed_record){.changes = &set, .changes_count = 1});
    }
    return (table->has_secret ? 1 : 0) + table->first_admins.count + table->entries.count;
}
