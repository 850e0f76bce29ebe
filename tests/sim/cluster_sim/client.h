/* SPDX-License-Identifier: Apache-2.0
 *
 * client.h -- a Kafka client on a host of the world: connections, requests in flight, and known
 * leaders.
 *
 * The client behaves as real ones do.  It opens one connection to each broker when it needs one,
 * and begins with ApiVersions.  A request without an answer in time ends its connection, with every
 * other request on it.  Each client draws its versions of the APIs from those that the brokers
 * serve.
 *
 * A request fails in one of two ways: CLIENT_UNSENT means that no byte left the host, so nothing
 * happened; CLIENT_LOST means that the request may have been carried out.
 *
 * Not here: the content of requests, and retries (producer.h, consumer.h and others).
 *
 * Locality: called from the client's loop and from scheduled acts.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_CLIENT_H
#define TESTS_SIM_CLUSTER_SIM_CLIENT_H

#include "cluster_sim/history.h"
#include "io/loop.h"
#include "wire/cursor.h"
#include "wire/writer.h"
#include "world/world.h"

#include <stdbool.h>
#include <stdint.h>

#define CLIENT_BROKERS_MAX 32

enum client_result { CLIENT_ANSWERED, CLIENT_UNSENT, CLIENT_LOST };

/* Requests that every client of the simulation sends. */
#define CLIENT_APIS(X)                                                                             \
    X(CLIENT_PRODUCE, PRODUCE, 3)                                                                  \
    X(CLIENT_FETCH, FETCH, 4)                                                                      \
    X(CLIENT_LIST_OFFSETS, LIST_OFFSETS, 1)                                                        \
    X(CLIENT_METADATA, METADATA, 7)                                                                \
    X(CLIENT_API_VERSIONS, API_VERSIONS, 0)                                                        \
    X(CLIENT_INIT_PRODUCER_ID, INIT_PRODUCER_ID, 0)                                                \
    X(CLIENT_CREATE_TOPICS, CREATE_TOPICS, 7)                                                      \
    X(CLIENT_DELETE_TOPICS, DELETE_TOPICS, 1)                                                      \
    X(CLIENT_FIND_COORDINATOR, FIND_COORDINATOR, 0)                                                \
    X(CLIENT_JOIN_GROUP, JOIN_GROUP, 0)                                                            \
    X(CLIENT_SYNC_GROUP, SYNC_GROUP, 0)                                                            \
    X(CLIENT_HEARTBEAT, HEARTBEAT, 0)                                                              \
    X(CLIENT_LEAVE_GROUP, LEAVE_GROUP, 0)                                                          \
    X(CLIENT_OFFSET_COMMIT, OFFSET_COMMIT, 2)                                                      \
    X(CLIENT_OFFSET_FETCH, OFFSET_FETCH, 1)
/* Requests of operators, who speak the newest version. */
#define CLIENT_OPERATOR_APIS(X)                                                                    \
    X(CLIENT_ALTER_REASSIGNMENTS, ALTER_PARTITION_REASSIGNMENTS, 1)                                \
    X(CLIENT_ELECT_LEADERS, ELECT_LEADERS, 1)                                                      \
    X(CLIENT_ALTER_CONFIGS, INCREMENTAL_ALTER_CONFIGS, 1)                                          \
    X(CLIENT_DELETE_RECORDS, DELETE_RECORDS, 2)                                                    \
    X(CLIENT_UNREGISTER_BROKER, UNREGISTER_BROKER, 0)                                              \
    X(CLIENT_UPDATE_FEATURES, UPDATE_FEATURES, 2)
/* Requests of the pipeline, whose clients choose their versions, and Flotilla's own requests. */
#define CLIENT_PIPELINE_APIS(X)                                                                    \
    X(CLIENT_ADD_PARTITIONS_TO_TXN, ADD_PARTITIONS_TO_TXN, 0)                                      \
    X(CLIENT_ADD_OFFSETS_TO_TXN, ADD_OFFSETS_TO_TXN, 0)                                            \
    X(CLIENT_TXN_OFFSET_COMMIT, TXN_OFFSET_COMMIT, 0)                                              \
    X(CLIENT_END_TXN, END_TXN, 0)                                                                  \
    X(CLIENT_SHARE_FETCH, SHARE_FETCH, 1)                                                          \
    X(CLIENT_SHARE_ACKNOWLEDGE, SHARE_ACKNOWLEDGE, 1)                                              \
    X(CLIENT_SHARE_HEARTBEAT, SHARE_GROUP_HEARTBEAT, 1)                                            \
    X(CLIENT_ALTER_SHARE_OFFSETS, ALTER_SHARE_GROUP_OFFSETS, 0)                                    \
    X(CLIENT_CREATE_PARTITIONS, CREATE_PARTITIONS, 0)                                              \
    X(CLIENT_MIRROR_APPEND, MIRROR_APPEND, 0)                                                      \
    X(CLIENT_CLAIM_ARCHIVE, CLAIM_ARCHIVE, 0)                                                      \
    X(CLIENT_LIST_TRANSACTIONS, LIST_TRANSACTIONS, 0)                                              \
    X(CLIENT_CONSUMER_GROUP_HEARTBEAT, CONSUMER_GROUP_HEARTBEAT, 0)

enum client_api {
#define CLIENT_API_MEMBER(name, prefix, min) name,
    CLIENT_APIS(CLIENT_API_MEMBER) CLIENT_OPERATOR_APIS(CLIENT_API_MEMBER)
        CLIENT_PIPELINE_APIS(CLIENT_API_MEMBER)
#undef CLIENT_API_MEMBER
            CLIENT_API_COUNT
};

struct client;

/* body: positioned behind the response's header, with an arena; NULL unless CLIENT_ANSWERED.  All
 * decoded values are borrowed for the call. */
typedef void (*client_done)(void *context, enum client_result result, struct wire_cursor *body);

/* Makes a client on a new host with this number.  history and leaders (may be NULL) outlive the
 * client. */
struct check_leaders;
struct client *client_new(struct sim_world *world, uint32_t host_number, uint32_t broker_count,
                          struct history *history, struct check_leaders *leaders);
/* Drops the requests in flight without calling their done. */
void client_free(struct client *client);

struct io_loop *client_loop(struct client *client);
struct prng *client_prng(struct client *client);
struct history *client_history(struct client *client);
struct sim_world *client_world(struct client *client);

const char *client_api_name(enum client_api api);
/* Returns the version of an API that this client speaks. */
int16_t client_version(const struct client *client, enum client_api api);
/* Sets the version of an API, while no such request is in flight. */
void client_speak(struct client *client, enum client_api api, int16_t version);

/* Begins a request; the caller encodes its body into writer, which client_send() takes over. */
void client_begin(struct client *client, enum client_api api, struct wire_writer *writer);
/* Calls done exactly once, later. */
void client_send(struct client *client, uint32_t broker, enum client_api api,
                 struct wire_writer *writer, uint32_t timeout_ms, client_done done, void *context);

/* Draws a broker for a request that any broker can answer. */
uint32_t client_any_broker(struct client *client);
/* Avoids the broker whose connection ended last from now on, as real clients do.  The broker may
 * be dead, and a client with a deadline must not ask it again and again. */
void client_be_wary(struct client *client);
/* Returns the leader that this client knows; 0: none. */
uint32_t client_leader(const struct client *client, uint32_t topic, uint32_t partition);
/* Reports that a known leader was wrong, and asks for metadata unless a request is on its way. */
void client_forget_leader(struct client *client, uint32_t topic, uint32_t partition);
/* Asks for the metadata of all live topics, unless an answer is on its way or came just now. */
void client_refresh(struct client *client);

#endif
