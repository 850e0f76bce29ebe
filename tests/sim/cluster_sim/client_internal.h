/* SPDX-License-Identifier: Apache-2.0
 *
 * client_internal.h -- a client's state, for client.c and client_metadata.c only.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_CLIENT_INTERNAL_H
#define TESTS_SIM_CLUSTER_SIM_CLIENT_INTERNAL_H

#include "base/list.h"
#include "cluster_sim/client.h"
#include "io/stream.h"

struct client_request {
    struct list_node node;
    struct client_connection *connection;
    struct io_timer timer;
    enum client_api api;
    int16_t version;
    int32_t correlation;
    bool is_sent; /* given to the stream, so a part may have left */
    struct buf *frame;
    client_done done;
    void *context;
};

struct client_connection {
    struct client *client;
    uint32_t broker;
    struct io_stream *stream; /* NULL: not connected */
    bool is_open;
    struct list waiting;   /* requests until the connection is open */
    struct list in_flight; /* requests in flight, oldest first */
};

struct client {
    struct sim_world *world;
    struct io_loop *loop;
    struct prng prng;
    struct history *history;
    struct check_leaders *leaders;
    uint32_t broker_count;
    bool is_wary;
    uint32_t silent_broker; /* the broker whose connection ended or failed last; 0: none */
    int32_t correlation;
    int16_t versions[CLIENT_API_COUNT];
    struct client_connection connections[CLIENT_BROKERS_MAX]; /* by broker id; 0 is unused */

    /* owned by client_metadata.c */
    struct io_timer refresh_timer;
    bool is_refreshing;
    bool is_refresh_wanted;
    uint32_t leader_of[HISTORY_TOPICS_MAX][HISTORY_PARTITIONS_MAX];
};

void client_metadata_init(struct client *client);
void client_metadata_end(struct client *client);

#endif
