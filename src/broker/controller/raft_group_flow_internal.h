/* SPDX-License-Identifier: Apache-2.0
 *
 * raft_group_flow_internal.h -- holds the state of flows, which raft_group_flow.c begins and ends
 * and raft_group_flow_send.c sends to the brokers.
 *
 * Locality: shard 0.
 *
 * Private: for this folder alone.
 */
#ifndef BROKER_CONTROLLER_RAFT_GROUP_FLOW_INTERNAL_H
#define BROKER_CONTROLLER_RAFT_GROUP_FLOW_INTERNAL_H

#include "base/list.h"
#include "base/map.h"
#include "base/uuid.h"
#include "broker/controller/raft_group_flow.h"
#include "cluster/cluster.h"
#include "io/loop.h"
#include "wire/error.h"

#include <stdbool.h>
#include <stdint.h>

struct raft_group_flows {
    struct broker_shard *shard;
    struct list flows;
    struct map awaited; /* group id -> struct flow_group, of start flows, without a leader yet */
    bool is_stopped;    /* the broker stops: flows send nothing more */
};

/* The differences between a start flow and a stop flow. */
struct flow_kind {
    int16_t type;
    const char *begins;  /* "Starting Raft groups" */
    const char *sends;   /* in "Sending ... to" */
    const char *request; /* in "Connected to broker at ... for ..." */
    bool awaits_leaders;
};

struct flow_group {
    struct flow *flow;
    uint64_t raft_group_id;
    uint32_t partition;
    uint32_t replica_count;
    uint32_t replicas[CLUSTER_REPLICAS_MAX];
    uint32_t stopping_count; /* brokers that have refused the start, because they stop */
    bool is_awaited;
};

struct flow {
    struct list_node node;
    struct raft_group_flows *flows;
    const struct flow_kind *kind;
    char topic[CLUSTER_TOPIC_NAME_BYTES_MAX + 1];
    struct uuid topic_id;
    struct flow_group *groups;
    uint32_t group_count;
    uint32_t awaited; /* groups without a leader */
    uint32_t pending; /* brokers that have not responded to all their requests */
    uint32_t failures;
    bool is_begun;         /* all brokers are pending, so the flow may end */
    bool is_done;          /* the caller was notified */
    struct io_timer timer; /* looks at the deadline and at the live brokers */
    uint64_t deadline_ns;  /* the caller's */
    void (*done)(void *context, enum wire_error error);
    void *context;
};

/* Sends one broker all its requests of the flow. */
void flow_send_to(struct flow *flow, uint32_t broker_id);

/* Notifies the caller if the flow is complete, after a response.  May free the flow. */
void flow_look(struct flow *flow);

#endif
