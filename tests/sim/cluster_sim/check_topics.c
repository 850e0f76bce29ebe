/* SPDX-License-Identifier: Apache-2.0
 *
 * check_topics.c -- judges the controller's answers.
 *
 * - two-leaders: all brokers report the same leader for one leader epoch of a partition.
 * - lost-topic: a topic whose creation was acknowledged, and that nobody deletes, is in every copy
 *   of the metadata when the cluster is at rest.
 * - resurrection: a topic whose deletion was acknowledged is in no copy of the metadata then.
 * - leader-leak: no shard's leader table has a partition of a deleted topic then.
 */
#include "cluster_sim/check.h"
#include "cluster_sim/cluster_sim.h"

#include "base/assert.h"
#include "base/map.h"
#include "base/memory.h"
#include "broker/broker.h"
#include "broker/route/leader_table.h"
#include "cluster/cluster.h"

#define CHECKED_GROUP_IDS 4096 /* a recovery skips too many ids to try them all */

struct check_leaders {
    struct history *history;
    struct map leaders; /* maps topic, partition and epoch to a broker id */
};

struct check_leaders *check_leaders_new(struct history *history)
{
    struct check_leaders *leaders = memory_allocate_zeroed(sizeof *leaders);
    leaders->history = history;
    map_init(&leaders->leaders);
    return leaders;
}

void check_leaders_free(struct check_leaders *leaders)
{
    map_free(&leaders->leaders);
    memory_free(leaders);
}

void check_leader_told(struct check_leaders *leaders, uint32_t topic, uint32_t partition,
                       int32_t epoch, int32_t leader)
{
    require(leader > 0);
    if (epoch < 0) {
        return;
    }
    uint64_t key =
        ((uint64_t)topic << 44) | ((uint64_t)partition << 36) | (uint64_t)(uint32_t)epoch;
    uintptr_t known = (uintptr_t)map_put(&leaders->leaders, key, (void *)(uintptr_t)leader);
    if (known != 0 && known != (uintptr_t)leader) {
        sim_world_fail(
            leaders->history->world, "two-leaders: %s-%u in epoch %d: broker %lu was told, now %d",
            leaders->history->topics[topic].name, partition, epoch, (unsigned long)known, leader);
    }
}

static void check_copy(struct cluster_sim *sim, uint32_t host,
                       const struct cluster_metadata *metadata)
{
    for (uint32_t i = 0; i < sim->history.topic_count; i++) {
        const struct history_topic *topic = &sim->history.topics[i];
        if (uuid_is_zero(&topic->id)) {
            continue;
        }
        bool is_there = cluster_topic_find_id(metadata, &topic->id) != NULL;
        if (topic->state == HISTORY_TOPIC_LIVE && !is_there) {
            sim_world_fail(sim->world, "lost-topic: broker %u does not know %s (topic %u)", host,
                           topic->name, i);
        }
        if (topic->state == HISTORY_TOPIC_DELETED && is_there) {
            sim_world_fail(sim->world, "resurrection: broker %u knows %s (topic %u)", host,
                           topic->name, i);
        }
    }
}

static void check_leader_table(struct cluster_sim *sim, const struct broker_shard *shard)
{
    for (uint64_t i = 0; i < CHECKED_GROUP_IDS; i++) {
        uint64_t id = CLUSTER_FIRST_PARTITION_GROUP_ID + i;
        if (cluster_group_is_deleted(shard->metadata, id) &&
            leader_table_get(shard->leaders, id, &(uint32_t){0}, &(uint64_t){0})) {
            sim_world_fail(sim->world, "leader-leak: broker %u keeps the deleted group %lu",
                           shard->broker_id, (unsigned long)id);
        }
    }
}

void check_topics_at_rest(struct cluster_sim *sim)
{
    for (uint32_t host = 1; host <= sim->swarm.brokers; host++) {
        struct broker *broker = sim_host_broker(sim->hosts[host]);
        for (uint32_t i = 0; broker != NULL && i < broker_shard_count(broker); i++) {
            check_copy(sim, host, broker_shard_at(broker, i)->metadata);
            check_leader_table(sim, broker_shard_at(broker, i));
        }
    }
}
