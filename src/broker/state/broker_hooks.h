/* SPDX-License-Identifier: Apache-2.0
 *
 * broker_hooks.h -- the calls from lower folders of src/broker into higher ones.
 *
 * Includes go down only (docs/internals/ARCHITECTURE.md), so a connection cannot name the request
 * table, nor a link to another broker the leader feed.  They call these functions, and broker.c
 * sets which function each call reaches.
 *
 * Locality: constant; each function runs on the shard that calls it.
 */
#ifndef BROKER_STATE_BROKER_HOOKS_H
#define BROKER_STATE_BROKER_HOOKS_H

#include "base/list.h"

#include <stdint.h>

struct broker_shard;
struct call_registry_request;
struct call_registry_response;
struct cluster_change;
struct leader_call_batch;
struct partition_feature;
struct request;
struct request_configuration;
struct share_message;

/* Embedded in its owner, which may end the wait by removing the node from its list. */
struct producer_id_wait {
    struct list_node node;
    /* Called once, perhaps at once.  producer_id -1: the controller has not answered. */
    void (*done)(struct producer_id_wait *wait, int64_t producer_id);
};

struct broker_hooks {
    /* Returns the row of the request table, or NULL for an unknown type. */
    const struct request_configuration *(*find_request)(int16_t type);
    /* A request is complete: run it. */
    void (*dispatch_request)(struct request *request);
    /* The shard has rules of fault injection: call the handler under them. */
    void (*run_with_faults)(struct request *request);
    /* Shard 0 has a new connection to a broker.  Called on every shard. */
    void (*peer_connected)(struct broker_shard *shard, uint32_t broker_id);
    /* A group has a new leader, or a new term.  Called on every shard. */
    void (*leader_changed)(struct broker_shard *shard, uint64_t raft_group_id, uint32_t leader);
    /* This shard's metadata changed by one record, or as a whole by a snapshot (change NULL). */
    void (*metadata_changed)(struct broker_shard *shard, const struct cluster_change *change);
    /* Takes a producer id that was never used. */
    void (*take_producer_id)(struct broker_shard *shard, struct producer_id_wait *wait);
    /* Takes a producer id from the next block that the controller commits for this shard. */
    void (*await_producer_ids)(struct broker_shard *shard, struct producer_id_wait *wait);
    /* The features that may attach to a partition; ends with NULL. */
    const struct partition_feature *const *partition_features;
    /* Sends calls and responses of this turn to one broker, which may be this one. */
    void (*send_leader_calls)(struct broker_shard *shard, const struct leader_call_batch *batch);
    /* Passes a store to the coordinator of share state, on the shard of its partition. */
    void (*store_share_state)(struct broker_shard *shard, const struct share_message *message);
    /* Has the coordinator of a share group name its members, likewise. */
    void (*list_share_members)(struct broker_shard *shard, const struct share_message *message);
    /* Calls the leader of the schema registry (coordinator/registry_call.h). */
    void (*call_registry)(struct broker_shard *shard, const struct call_registry_request *request,
                          void (*done)(void *context,
                                       const struct call_registry_response *response),
                          void *context);
    /* Asks the controller for an internal topic.  Calls done once, also after a failure. */
    void (*create_internal_topic)(struct broker_shard *shard, const char *name,
                                  void (*done)(struct broker_shard *shard));
};

#endif
