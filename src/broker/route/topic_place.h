/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_place.h -- finds the Raft group of a topic's partition, and the group's leader.
 *
 * Locality: the shard of the request, whose copies of metadata and leader table are read.
 */
#ifndef BROKER_ROUTE_TOPIC_PLACE_H
#define BROKER_ROUTE_TOPIC_PLACE_H

#include "base/uuid.h"
#include "cluster/cluster.h"
#include "wire/cursor.h"
#include "wire/error.h"

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;
struct request;
struct scatter_item;

/* Returns NULL with an error when the topic is unknown.  Until the metadata is loaded, the error
 * asks the client to try again. */
const struct cluster_topic *topic_place_by_name(const struct broker_shard *shard,
                                                struct wire_string name, enum wire_error *error);
const struct cluster_topic *topic_place_by_id(const struct broker_shard *shard,
                                              const struct uuid *id, enum wire_error *error);
/* Do the same for a request that needs a permission on its topics.  Without the permission the
 * error is TOPIC_AUTHORIZATION_FAILED, whether or not a topic has the name. */
const struct cluster_topic *topic_place_allowed(const struct request *request,
                                                struct wire_string name, enum wire_error *error);
const struct cluster_topic *topic_place_allowed_by_id(const struct request *request,
                                                      const struct uuid *id,
                                                      enum wire_error *error);
/* Returns the topic's name, which the metadata holds. */
struct wire_string topic_place_name(const struct cluster_topic *topic);
/* Returns the Raft group of a partition; 0: there is no such partition. */
uint64_t topic_place_group(const struct cluster_topic *topic, int32_t partition);
/* Gives the item the Raft group of a partition, or an error.  topic NULL: the item gets error. */
void topic_place_item(struct scatter_item *item, const struct cluster_topic *topic,
                      enum wire_error error, int32_t partition);

/* A leader as the Kafka protocol names it; -1: unknown. */
struct topic_place_leader {
    int32_t id;
    int32_t epoch; /* the Raft term */
};
/* Returns the leader of a partition if it is a registered broker, else id -1. */
struct topic_place_leader topic_place_leader(const struct broker_shard *shard,
                                             uint64_t raft_group_id);
/* Returns true when the group has no leader, but may get one at any moment: most of its replicas
 * run, and the leader has been missing for a few seconds at most.  A response may wait for a leader
 * only while this holds, because all later responses on its connection wait with it. */
bool topic_place_expects_leader(const struct broker_shard *shard, uint64_t raft_group_id);
/* Returns false when a wait for the controller leader would be in vain.  The client of an isolated
 * broker should ask another one soon. */
bool topic_place_may_reach_controller(const struct broker_shard *shard);
/* Returns true when the above holds for a partition of the topic.  The search begins at partition
 * *awaited, and stores the partition that it finds there.  So a caller that asks in every turn
 * looks at one partition each time. */
bool topic_place_expects_leaders(const struct broker_shard *shard,
                                 const struct cluster_topic *topic, uint32_t *awaited);

#endif
