/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_place.c -- lookups in metadata and leader table.
 *
 * Locality: the shard of the request.
 */
#include "broker/route/topic_place.h"

#include "base/assert.h"
#include "broker/access/access.h"
#include "broker/connection/request.h"
#include "broker/peer/live_brokers.h"
#include "broker/route/leader_table.h"
#include "broker/route/scatter.h"
#include "broker/state/broker_shard.h"

/* Outlasts an election with a split vote, and the start of a new topic on a busy broker. */
#define ELECTION_NS 5000000000ull

/* A controller leader has all metadata, even before its own broker has registered. */
static bool knows_all_topics(const struct broker_shard *shard)
{
    if (shard->metadata_is_loaded) {
        return true;
    }
    const struct replica_group *controller =
        shard->controller != NULL ? replica_group_find(shard->replicas, CLUSTER_CONTROLLER_GROUP_ID)
                                  : NULL;
    return controller != NULL && replica_leadership(controller).is_leader;
}

const struct cluster_topic *topic_place_by_name(const struct broker_shard *shard,
                                                struct wire_string name, enum wire_error *error)
{
    const struct cluster_topic *topic = NULL;
    if (name.length > 0) {
        topic = cluster_topic_find(shard->metadata, name.data, (size_t)name.length);
    }
    *error = WIRE_ERROR_NONE;
    if (topic == NULL) {
        *error = knows_all_topics(shard) ? WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION
                                         : WIRE_ERROR_LEADER_NOT_AVAILABLE;
    }
    return topic;
}

const struct cluster_topic *topic_place_by_id(const struct broker_shard *shard,
                                              const struct uuid *id, enum wire_error *error)
{
    const struct cluster_topic *topic = cluster_topic_find_id(shard->metadata, id);
    *error = WIRE_ERROR_NONE;
    if (topic == NULL) {
        *error =
            knows_all_topics(shard) ? WIRE_ERROR_UNKNOWN_TOPIC_ID : WIRE_ERROR_LEADER_NOT_AVAILABLE;
    }
    return topic;
}

const struct cluster_topic *topic_place_allowed(const struct request *request,
                                                struct wire_string name, enum wire_error *error)
{
    *error = access_check(request, ACCESS_TOPIC, name);
    return *error == WIRE_ERROR_NONE ? topic_place_by_name(request->shard, name, error) : NULL;
}

const struct cluster_topic *topic_place_allowed_by_id(const struct request *request,
                                                      const struct uuid *id, enum wire_error *error)
{
    const struct cluster_topic *topic = topic_place_by_id(request->shard, id, error);
    if (topic != NULL) {
        *error = access_check(request, ACCESS_TOPIC, topic_place_name(topic));
    }
    return *error == WIRE_ERROR_NONE ? topic : NULL;
}

struct wire_string topic_place_name(const struct cluster_topic *topic)
{
    return (struct wire_string){topic->name, (int32_t)topic->name_length};
}

uint64_t topic_place_group(const struct cluster_topic *topic, int32_t partition)
{
    require(topic != NULL);
    if (partition < 0 || (uint32_t)partition >= topic->partition_count) {
        return 0;
    }
    return topic->partitions[partition].raft_group_id;
}

void topic_place_item(struct scatter_item *item, const struct cluster_topic *topic,
                      enum wire_error error, int32_t partition)
{
    item->raft_group_id = topic == NULL ? 0 : topic_place_group(topic, partition);
    item->error =
        topic != NULL && item->raft_group_id == 0 ? WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION : error;
}

struct topic_place_leader topic_place_leader(const struct broker_shard *shard,
                                             uint64_t raft_group_id)
{
    uint32_t leader = 0;
    uint64_t term = 0;
    if (!leader_table_get(shard->leaders, raft_group_id, &leader, &term)) {
        return (struct topic_place_leader){-1, -1};
    }
    /* Reports no leader while the leader's process is down: clients then ask again soon instead of
     * connecting to it. */
    bool is_reachable = leader != 0 && broker_is_running(shard, leader);
    if (leader == 0) { /* perhaps only the replica here has lost it, with its link */
        leader = leader_table_last(shard->leaders, raft_group_id, &term);
        is_reachable =
            leader != 0 && !broker_is_live(shard, leader) && broker_is_running(shard, leader);
    }
    return (struct topic_place_leader){is_reachable ? (int32_t)leader : -1, (int32_t)term};
}

/* Returns false for a partition that cannot elect a leader, because too many brokers are down. */
static bool may_elect(const struct broker_shard *shard, uint64_t raft_group_id)
{
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    if (!cluster_group_find(shard->metadata, raft_group_id, &topic, &number)) {
        return raft_group_id == CLUSTER_CONTROLLER_GROUP_ID;
    }
    const struct cluster_partition *partition = &topic->partitions[number];
    uint32_t running = 0;
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        running += broker_is_running(shard, partition->replicas[i]);
    }
    return 2 * running > cluster_partition_replication_factor(partition);
}

bool topic_place_expects_leader(const struct broker_shard *shard, uint64_t raft_group_id)
{
    uint64_t now_ns = io_now_ns(shard->loop);
    return topic_place_leader(shard, raft_group_id).id < 0 && may_elect(shard, raft_group_id) &&
           now_ns - leader_table_missed_since_ns(shard->leaders, raft_group_id, now_ns) <
               ELECTION_NS;
}

bool topic_place_expects_leaders(const struct broker_shard *shard,
                                 const struct cluster_topic *topic, uint32_t *awaited)
{
    require(topic != NULL);
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        uint32_t number = (*awaited + i) % topic->partition_count;
        if (topic_place_expects_leader(shard, topic->partitions[number].raft_group_id)) {
            *awaited = number;
            return true;
        }
    }
    return false;
}

bool topic_place_may_reach_controller(const struct broker_shard *shard)
{
    return !broker_is_isolated(shard) &&
           (topic_place_leader(shard, CLUSTER_CONTROLLER_GROUP_ID).id >= 0 ||
            topic_place_expects_leader(shard, CLUSTER_CONTROLLER_GROUP_ID));
}
