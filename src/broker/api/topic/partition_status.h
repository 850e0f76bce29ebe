/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_status.h -- describes a partition for a response: its leader, its replicas, and which
 * of them are offline or in sync.
 *
 * Raft has no ISR: a majority has every acknowledged record, whichever brokers form it.  Operators
 * and tools use Kafka's ISR to see which replicas are reliable.  The response therefore lists the
 * voters that are level with the leader (replica/in_sync.h) and whose brokers run.  Without a
 * leader, the list is the last leader's.
 *
 * Locality: the shard of the request.
 */
#ifndef BROKER_API_TOPIC_PARTITION_STATUS_H
#define BROKER_API_TOPIC_PARTITION_STATUS_H

#include "base/arena.h"
#include "cluster/cluster.h"
#include "wire/error.h"

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;
struct request;

struct partition_status {
    enum wire_error error; /* NONE, LEADER_NOT_AVAILABLE or LISTENER_NOT_FOUND */
    int32_t leader;        /* -1: unknown */
    int32_t leader_epoch;  /* the Raft term; -1: unknown */
    int32_t *replicas;
    int32_t replica_count;
    int32_t *in_sync;
    int32_t in_sync_count;
    int32_t *offline;
    int32_t offline_count;
};

/* Describes the partition.  Allocates the lists from the arena, and returns false when that is
 * exhausted. */
bool partition_status_get(const struct broker_shard *shard,
                          const struct cluster_partition *partition, struct arena *arena,
                          struct partition_status *status);
/* Does the same in the request's arena, and omits a leader that lacks the request's listener. */
bool partition_status_for(struct request *request, const struct cluster_partition *partition,
                          struct partition_status *status);

/* Copies a status into a partition of a Metadata or DescribeTopicPartitions response. */
#define partition_status_put(partition, status)                                                    \
    ((partition)->error_code = (int16_t)(status)->error,                                           \
     (partition)->leader_id = (status)->leader,                                                    \
     (partition)->leader_epoch = (status)->leader_epoch,                                           \
     (partition)->replica_nodes = (status)->replicas,                                              \
     (partition)->replica_nodes_count = (status)->replica_count,                                   \
     (partition)->isr_nodes = (status)->in_sync,                                                   \
     (partition)->isr_nodes_count = (status)->in_sync_count,                                       \
     (partition)->offline_replicas = (status)->offline,                                            \
     (partition)->offline_replicas_count = (status)->offline_count)

#endif
