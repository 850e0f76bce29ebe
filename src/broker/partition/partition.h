/* SPDX-License-Identifier: Apache-2.0
 *
 * partition.h -- a Kafka partition on this broker: applies the log of its Raft group, appends,
 * reads, and holds the requests that wait for it.
 *
 * Other shards reach a partition by scatter-gather (partition_scatter.h).  A waiting
 * request is a struct linked into the partition; nothing polls.
 *
 * Locality: the shard of its group.
 */
#ifndef BROKER_PARTITION_PARTITION_H
#define BROKER_PARTITION_PARTITION_H

#include "base/uuid.h"
#include "cluster/topic_rules.h"
#include "io/shard.h"
#include "replica/replica.h"
#include "wire/error.h"

#include <stdbool.h>
#include <stdint.h>

struct archive_list;
struct broker_shard;
struct partition;
struct producer_table;

/* The description from which a broker starts a partition's group.  The group's directory stores it
 * (partition_spec_encode), so that the group can start again before the metadata is known. */
struct partition_spec {
    uint64_t raft_group_id;
    char topic[250];
    struct uuid topic_id;
    uint32_t partition;
    struct raft_membership members;
    uint32_t placement; /* of the replica (cluster.h); a replica above 0 joins */
    bool join;
    uint32_t preferred; /* first leader of a new group, if it can lead; 0: unknown. Not stored */
};

size_t partition_spec_encode(const struct partition_spec *spec,
                             uint8_t description[REPLICA_DESCRIPTION_BYTES_MAX]);
bool partition_spec_decode(struct partition_spec *spec, const uint8_t *description, size_t length);
/* Writes the log line that a group has started.  Callable on any shard. */
void partition_spec_trace_started(const struct partition_spec *spec);

/* Call these on the shard of the group (replica_shard_of_group).  The configs come from the
 * metadata if the topic is known, and are defaults until then (partition_configure). */
void partition_start(struct broker_shard *shard, const struct partition_spec *spec,
                     void (*done)(void *context, enum replica_result result), void *context);
void partition_stop(struct broker_shard *shard, uint64_t raft_group_id, bool delete_data,
                    void (*done)(void *context, enum replica_result result), void *context);
/* Deletes the replica if it has this placement or an earlier one (replica_group_remove). */
void partition_remove(struct broker_shard *shard, uint64_t raft_group_id, uint32_t placement,
                      void (*done)(void *context, enum replica_result result), void *context);
/* Stops a damaged replica and puts an empty one in its place, which spec describes and which must
 * join (replica_group_quarantine()).  spec is borrowed until done; the caller starts the new
 * replica. */
void partition_quarantine(struct broker_shard *shard, const struct partition_spec *spec,
                          void (*done)(void *context, enum replica_result result), void *context);
/* Copies the topic's new rules. */
void partition_configure(struct broker_shard *shard, uint64_t raft_group_id,
                         const struct topic_rules *rules);
struct partition *partition_find(struct broker_shard *shard, uint64_t raft_group_id);
const struct partition_spec *partition_spec_of(const struct partition *partition);

/* The traffic of clients since the replica started. */
struct partition_traffic {
    uint64_t records_in;
    uint64_t bytes_in;
    uint64_t bytes_out;
};

/* Returns the bytes a second from and to clients: since a call that is at least twice
 * auto_balance_interval_ms old, or else since the start. */
uint64_t partition_load(struct partition *partition);
/* Returns true when the broker's idempotent producers exceed producers_bytes_max. */
bool partition_producers_are_many(const struct broker_shard *shard);

/* A replica as reports see it; valid in this turn. */
struct partition_view {
    struct replica_group *group;
    const struct producer_table *producers;
    const struct archive_list *tier; /* NULL: never tiered */
    uint64_t start_offset;           /* over both tiers */
    bool is_tiered;
    bool knows_end; /* the high watermark is up to date, which takes a ready leader */
    bool is_internal;
    struct partition_traffic traffic;
};

/* Returns false unless the replica runs and its log may be read.  Accepts NULL. */
bool partition_view(const struct partition *partition, struct partition_view *view);
/* Returns the last stable offset, at which read_committed ends. */
uint64_t partition_stable_offset(const struct partition *partition);
/* Makes a read barrier in the Raft group of a running partition (replica_read_barrier()). */
void partition_read_barrier(const struct partition *partition,
                            void (*done)(void *context, bool is_confirmed), void *context);

#endif
