/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_picture.h -- describes a partition for a response: its leader, its replicas, and which of
 * them are offline or in sync.
 *
 * Raft has no ISR: a majority has every acknowledged record, whichever brokers form it.  Operators
 * and tools use Kafka's ISR to see which replicas are reliable.  The response therefore lists the
 * voters that are level with the leader (replica/in_sync.h) and whose brokers run.  Without a
 * leader, the list is the last leader's.
 *
 * Locality: the shard of the request.
 */
#ifndef BROKER_API_TOPIC_PICTURE_H
#define BROKER_API_TOPIC_PICTURE_H

#include "base/arena.h"
#include "cluster/cluster.h"
#include "wire/error.h"

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;
struct request;

struct partition_picture {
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
bool partition_picture_take(const struct broker_shard *shard,
                            const struct cluster_partition *partition, struct arena *arena,
                            struct partition_picture *picture);
/* Takes the leader out of the picture if it lacks the listener by which the request came. */
void partition_picture_fit_listener(struct partition_picture *picture,
                                    const struct request *request);

#endif
