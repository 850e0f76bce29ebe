/* SPDX-License-Identifier: Apache-2.0
 *
 * signals.c -- see signals.h.
 */
#include "cluster_sim/signals.h"

#include "base/arena.h"
#include "broker/api/topic/partition_status.h"
#include "broker/broker.h"
#include "broker/controller/controller.h"
#include "broker/fitness/vote_watch.h"
#include "broker/peer/cluster_time.h"
#include "broker/state/broker_process.h"
#include "cluster/cluster.h"
#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/wrong_clock.h"

#define PICTURE_BYTES 65536

static bool is_in_sync(const struct broker_shard *shard, const struct cluster_partition *partition,
                       struct arena *arena)
{
    struct partition_status status;
    return partition_status_get(shard, partition, arena, &status) && status.leader > 0 &&
           status.in_sync_count == status.replica_count;
}

/* Does the same as admin/monitor/readiness.c, which asks the shards from another thread. */
static bool is_ready(struct broker *broker)
{
    struct vote_census votes = {0};
    char waits_for[640];
    for (uint32_t i = 0; i < broker_shard_count(broker); i++) {
        struct broker_shard *shard = broker_shard_at(broker, i);
        if (controller_leader(shard) == 0 || !vote_watch_count(shard, &votes)) {
            return false;
        }
    }
    vote_census_text(&votes, waits_for, sizeof waits_for);
    return waits_for[0] == 0;
}

bool signals_all_ready(struct cluster_sim *sim)
{
    for (uint32_t i = 1; i <= sim->swarm.brokers; i++) {
        struct broker *broker = sim_host_broker(sim->hosts[i]);
        if (broker == NULL || !is_ready(broker)) {
            return false;
        }
    }
    return true;
}

static bool all_brokers_run(struct cluster_sim *sim)
{
    for (uint32_t i = 1; i <= sim->swarm.brokers; i++) {
        const struct broker *broker = sim_host_broker(sim->hosts[i]);
        if (broker == NULL || !broker->has_joined) {
            return false;
        }
    }
    return true;
}

bool signals_all_in_sync(struct cluster_sim *sim, uint32_t told_by)
{
    struct broker *broker = sim_host_broker(sim->hosts[told_by]);
    const struct cluster_topic *topic;
    size_t position = 0;
    if (!all_brokers_run(sim)) {
        return false;
    }
    struct broker_shard *shard = broker_shard_at(broker, 0);
    bool are = shard->metadata_is_loaded;
    while (are && (topic = cluster_topic_next(shard->metadata, &position)) != NULL) {
        for (uint32_t i = 0; i < topic->partition_count && are; i++) {
            struct arena arena;
            arena_init(&arena, PICTURE_BYTES);
            are = is_in_sync(shard, &topic->partitions[i], &arena);
            arena_free(&arena);
        }
    }
    return are;
}

bool signals_doubt_time(struct cluster_sim *sim)
{
    uint32_t clocks = 0;
    bool doubts = false;
    for (uint32_t host = 1; host <= sim->swarm.brokers; host++) {
        struct broker *broker = sim_host_broker(sim->hosts[host]);
        clocks += broker != NULL;
        for (uint32_t i = 0; broker != NULL && i < broker_shard_count(broker); i++) {
            struct time_range time;
            doubts |= cluster_time(broker_shard_at(broker, i), &time) &&
                      time.latest_ms - time.earliest_ms >= WRONG_CLOCK_DOUBT_MS;
        }
    }
    return clocks < 3 && doubts;
}
