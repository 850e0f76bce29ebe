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

#include <stdint.h>

struct broker_shard;
struct cluster_change;
struct partition_feature;
struct request;
struct request_configuration;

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
    /* The features that may attach to a partition; ends with NULL. */
    const struct partition_feature *const *partition_features;
};

#endif
