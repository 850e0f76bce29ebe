/* SPDX-License-Identifier: Apache-2.0
 *
 * quota.c -- keeps the quotas by entity, and finds the one that holds for a client.
 *
 * Locality: the shard that owns the copy.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "cluster/metadata.h"
#include "cluster/name.h"
#include "cluster/plan.h"

/* Addresses are compared by their bytes, so their spelling does not count. */
struct quota_search {
    const struct cluster_entity *entity;
    struct cluster_address address; /* zero: none, or the default */
};

struct quota_entry {
    struct ordered_node node;
    struct cluster_quota quota;
    struct cluster_address address;
    char texts[];
};

/* How an entity refers to a user or a client id, in the order of precedence. */
enum reference { BY_NAME, BY_DEFAULT, NOT_AT_ALL, REFERENCES };

/* ---- Names and checks ---- */

const char *cluster_quota_key_name(enum cluster_quota_key key)
{
    static const char *const names[CLUSTER_QUOTA_KEYS] = {
        "producer_byte_rate",       "consumer_byte_rate",       "request_percentage",
        "connection_creation_rate", "controller_mutation_rate",
    };
    require(key < CLUSTER_QUOTA_KEYS);
    return names[key];
}

const char *cluster_entity_type_name(enum cluster_entity_type type)
{
    static const char *const names[CLUSTER_ENTITY_TYPES] = {"user", "client-id", "ip"};
    require(type < CLUSTER_ENTITY_TYPES);
    return names[type];
}

size_t quota_entity_text_bytes(const struct cluster_entity *entity)
{
    size_t bytes = 0;
    for (size_t type = 0; type < CLUSTER_ENTITY_TYPES; type++) {
        bytes += wire_string_bytes(entity->names[type]);
    }
    return bytes;
}

const char *quota_entity_error(const struct cluster_entity *entity)
{
    struct cluster_address address;
    bool is_client = entity->has[CLUSTER_ENTITY_USER] || entity->has[CLUSTER_ENTITY_CLIENT_ID];
    if (is_client == entity->has[CLUSTER_ENTITY_IP]) {
        return "An entity is a user, a client id, a pair of both, or an ip.";
    }
    for (size_t type = 0; type < CLUSTER_ENTITY_TYPES; type++) {
        int32_t length = entity->names[type].length;
        if (entity->has[type] && (length == 0 || length > CLUSTER_QUOTA_NAME_BYTES_MAX)) {
            return "An entity name has 1 to " PLAN_TEXT(CLUSTER_QUOTA_NAME_BYTES_MAX) " bytes.";
        }
    }
    struct wire_string ip = entity->names[CLUSTER_ENTITY_IP];
    if (ip.length > 0 && !cluster_address_parse(&address, ip)) {
        return "The name of an ip entity is an address, such as 10.0.0.1.";
    }
    return NULL;
}

const char *quota_key_error(const struct cluster_entity *entity, int key)
{
    if (entity->has[CLUSTER_ENTITY_IP]) {
        return key == CLUSTER_QUOTA_CONNECTION_CREATION_RATE
                   ? NULL
                   : "The only quota of an ip is connection_creation_rate.";
    }
    if (key < 0 || key >= CLUSTER_QUOTA_KEYS || key == CLUSTER_QUOTA_CONNECTION_CREATION_RATE) {
        return "The quotas of users and client ids are producer_byte_rate, consumer_byte_rate, "
               "request_percentage and controller_mutation_rate.";
    }
    return NULL;
}

/* ---- The table ---- */

static int compare_entity(const void *key, const struct ordered_node *node)
{
    const struct quota_search *search = key;
    const struct quota_entry *entry = (const struct quota_entry *)node;
    const struct cluster_entity *entity = &entry->quota.entity;
    int order = memcmp(search->entity->has, entity->has, sizeof entity->has);
    for (size_t type = 0; type < CLUSTER_ENTITY_IP && order == 0; type++) {
        order = entity->has[type]
                    ? wire_string_compare(search->entity->names[type], entity->names[type])
                    : 0;
    }
    return order != 0 ? order : memcmp(&search->address, &entry->address, sizeof entry->address);
}

static struct quota_search search_for(const struct cluster_entity *entity)
{
    struct quota_search search = {.entity = entity};
    if (entity->has[CLUSTER_ENTITY_IP]) {
        (void)cluster_address_parse(&search.address, entity->names[CLUSTER_ENTITY_IP]);
    }
    return search;
}

static struct cluster_quota *quota_of(struct ordered_node *node)
{
    return node == NULL ? NULL : &((struct quota_entry *)node)->quota;
}

void quota_table_init(struct quota_table *table)
{
    table->text_bytes = 0;
    ordered_set_init(&table->entries, compare_entity);
}

const struct cluster_quota *quota_table_find(const struct quota_table *table,
                                             const struct cluster_entity *entity)
{
    struct quota_search search = search_for(entity);
    return quota_of(ordered_set_find(&table->entries, &search));
}

static struct cluster_quota *add_entity(struct quota_table *table,
                                        const struct quota_search *search)
{
    size_t bytes = quota_entity_text_bytes(search->entity);
    struct quota_entry *entry = memory_allocate_zeroed(sizeof *entry + bytes);
    char *space = entry->texts;
    for (size_t type = 0; type < CLUSTER_ENTITY_TYPES; type++) {
        entry->quota.entity.has[type] = search->entity->has[type];
        entry->quota.entity.names[type] = name_copy(&space, search->entity->names[type]);
    }
    entry->address = search->address;
    ordered_set_add(&table->entries, search, &entry->node);
    table->text_bytes += bytes;
    return &entry->quota;
}

void quota_table_set(struct quota_table *table, const struct cluster_entity *entity,
                     enum cluster_quota_key key, double value)
{
    struct quota_search search = search_for(entity);
    struct cluster_quota *quota = quota_of(ordered_set_find(&table->entries, &search));
    if (quota == NULL) {
        quota = add_entity(table, &search);
    }
    quota->values[key] = value;
    for (size_t i = 0; i < CLUSTER_QUOTA_KEYS; i++) {
        if (quota->values[i] > 0) {
            return;
        }
    }
    table->text_bytes -= quota_entity_text_bytes(&quota->entity);
    ordered_set_remove(&table->entries, &search);
}

/* ---- Queries ---- */

static void refer(struct cluster_entity *entity, enum cluster_entity_type type,
                  enum reference reference, struct wire_string name)
{
    entity->has[type] = reference != NOT_AT_ALL;
    entity->names[type].data = name.data;
    entity->names[type].length = reference == BY_NAME ? (int32_t)wire_string_bytes(name) : -1;
}

struct cluster_quota_limit cluster_quota_of_client(const struct cluster_metadata *metadata,
                                                   enum cluster_quota_key key,
                                                   struct wire_string user,
                                                   struct wire_string client_id)
{
    struct cluster_entity entity = {0};
    for (enum reference to_user = BY_NAME; to_user < REFERENCES; to_user++) {
        refer(&entity, CLUSTER_ENTITY_USER, to_user, user);
        for (enum reference to_client = BY_NAME; to_client < REFERENCES; to_client++) {
            refer(&entity, CLUSTER_ENTITY_CLIENT_ID, to_client, client_id);
            const struct cluster_quota *quota = quota_table_find(&metadata->quotas, &entity);
            if (quota != NULL && quota->values[key] > 0) {
                return (struct cluster_quota_limit){
                    .value = quota->values[key],
                    .is_per_user = to_user != NOT_AT_ALL,
                    .is_per_client_id = to_client != NOT_AT_ALL,
                };
            }
        }
    }
    return (struct cluster_quota_limit){0};
}

double cluster_quota_of_address(const struct cluster_metadata *metadata,
                                const struct cluster_address *address)
{
    static const struct cluster_entity ip = {.has[CLUSTER_ENTITY_IP] = true};
    const struct ordered_set *entries = &metadata->quotas.entries;
    struct ordered_node *node = ordered_set_find(entries, &(struct quota_search){&ip, *address});
    if (node == NULL) {
        node = ordered_set_find(entries, &(struct quota_search){.entity = &ip});
    }
    return node == NULL ? 0 : quota_of(node)->values[CLUSTER_QUOTA_CONNECTION_CREATION_RATE];
}

const struct cluster_quota *cluster_quota_next(const struct cluster_metadata *metadata,
                                               const struct cluster_quota *previous)
{
    const struct ordered_node *node =
        previous == NULL ? NULL : &container_of(previous, const struct quota_entry, quota)->node;
    return quota_of(ordered_set_next(&metadata->quotas.entries, node));
}

size_t cluster_quota_count(const struct cluster_metadata *metadata)
{
    return metadata->quotas.entries.count;
}
