/* SPDX-License-Identifier: Apache-2.0
 *
 * quota.h -- the quotas of users, client ids and addresses, and which of them holds for a client.
 *
 * A lookup allocates nothing.  Results are borrowed until the next apply.
 *
 * Locality: the shard that owns the copy.
 */
#ifndef CLUSTER_QUOTA_H
#define CLUSTER_QUOTA_H

#include "cluster/address.h"

#define CLUSTER_QUOTA_NAME_BYTES_MAX 1024

/* Records store the numbers of these two enums, so new members go last. */
enum cluster_quota_key {
    CLUSTER_QUOTA_PRODUCER_BYTE_RATE,
    CLUSTER_QUOTA_CONSUMER_BYTE_RATE,
    CLUSTER_QUOTA_REQUEST_PERCENTAGE,
    CLUSTER_QUOTA_CONNECTION_CREATION_RATE, /* the only key of addresses, and of them alone */
    CLUSTER_QUOTA_CONTROLLER_MUTATION_RATE,
    CLUSTER_QUOTA_KEYS,
};

enum cluster_entity_type {
    CLUSTER_ENTITY_USER,
    CLUSTER_ENTITY_CLIENT_ID,
    CLUSTER_ENTITY_IP,
    CLUSTER_ENTITY_TYPES,
};

/* The holder of quotas: a user, a client id, a pair of both, or an address. */
struct cluster_entity {
    bool has[CLUSTER_ENTITY_TYPES];
    struct wire_string names[CLUSTER_ENTITY_TYPES]; /* null: the default for all names */
};

struct cluster_quota {
    struct cluster_entity entity;
    double values[CLUSTER_QUOTA_KEYS]; /* finite and above 0; 0: not set */
};

/* The quota that holds for a client.  Clients share it when they agree in the marked parts. */
struct cluster_quota_limit {
    double value; /* 0: no limit */
    bool is_per_user;
    bool is_per_client_id;
};

struct cluster_metadata;

/* Finds the most specific entity that sets the key, in Kafka's order: the user, the default user,
 * no user; and for each of them the client id, the default client id, no client id.
 * user: the principal without "User:".  A null client id counts as the empty one. */
struct cluster_quota_limit cluster_quota_of_client(const struct cluster_metadata *metadata,
                                                   enum cluster_quota_key key,
                                                   struct wire_string user,
                                                   struct wire_string client_id);
/* Returns the connections a second of the address, else those of the default address; 0: no limit.
 */
double cluster_quota_of_address(const struct cluster_metadata *metadata,
                                const struct cluster_address *address);

/* Returns the quotas of the entity after previous; NULL begins and ends the walk. */
const struct cluster_quota *cluster_quota_next(const struct cluster_metadata *metadata,
                                               const struct cluster_quota *previous);
/* Returns the number of entities that have a quota. */
size_t cluster_quota_count(const struct cluster_metadata *metadata);

/* Return the names in the protocol, such as "producer_byte_rate" and "client-id". */
const char *cluster_quota_key_name(enum cluster_quota_key key);
const char *cluster_entity_type_name(enum cluster_entity_type type);

#endif
