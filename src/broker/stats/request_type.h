/* SPDX-License-Identifier: Apache-2.0
 *
 * request_type.h -- the types of requests: Kafka's API keys, and from 1000 upward Flotilla's own.
 *
 * The schemas in src/wire/schemas give each request its type, such as PRODUCE_TYPE, and its row of
 * the request table (api/request_table.h).
 */
#ifndef BROKER_STATS_REQUEST_TYPE_H
#define BROKER_STATS_REQUEST_TYPE_H

#include "wire/request_types.h"

#include <stdbool.h>
#include <stdint.h>

#define REQUEST_FIRST_PEER_TYPE 1000
#define REQUEST_PEER_TYPES (REQUEST_TYPES_END - REQUEST_FIRST_PEER_TYPE)

struct request;

enum request_class {
    REQUEST_METADATA_READ, /* served from this broker's copy of the metadata */
    REQUEST_ON_CONTROLLER, /* served by the controller leader; other brokers forward it */
    REQUEST_DATA,          /* served by the leaders of its partitions */
    REQUEST_CONTROLLER,    /* between brokers, served by the controller leader */
    REQUEST_INTER_BROKER,  /* between brokers; a client listener refuses it */
};

/* The things that a request can touch.  A handler names only the target; the schema says which
 * operation the client must be allowed on it. */
enum access_target {
    ACCESS_CLUSTER,
    ACCESS_TOPIC,
    ACCESS_NEW_TOPIC,     /* a missing topic that the request creates on its way */
    ACCESS_TOPIC_DETAILS, /* the facts about a topic in the response to its creation or deletion */
    ACCESS_GROUP,
    ACCESS_TRANSACTIONAL_ID,
    ACCESS_TARGETS,
};

/* Both fields hold an enum acl_operation, or 0 for none. */
struct access_permission {
    uint8_t operation;     /* on the target; with 0, only super users may touch the target */
    uint8_t or_on_cluster; /* an operation on the cluster that serves as well */
};

/* One row of the request table. */
struct request_configuration {
    const char *name;
    void (*handler)(struct request *request); /* decodes the body, and calls api_<name>() */
    /* Responds with an error and nothing else.  NULL: the response has errors for its parts. */
    void (*refuse)(struct request *request, int16_t error, const char *message);
    enum request_class class;
    int16_t type;
    int16_t version_min; /* lowest version served */
    int16_t version_max;
    int16_t version_advertised_min; /* in ApiVersions (Produce: 0, though 3 is served) */
    int16_t version_flexible;       /* first flexible version; INT16_MAX: none */
    bool overlaps_itself; /* may begin while earlier ones of its type run on the connection */
    bool is_relayed;      /* a broker may run it on another one, inside a Forward */
    bool is_open;         /* ACLs have no bearing on the response */
    struct access_permission permissions[ACCESS_TARGETS];
};

/* Returns true for Kafka's requests, and for the own ones that the tool sends. */
static inline bool request_is_for_clients(const struct request_configuration *configuration)
{
    return configuration->class != REQUEST_INTER_BROKER &&
           configuration->class != REQUEST_CONTROLLER;
}

#endif
