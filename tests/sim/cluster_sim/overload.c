/* SPDX-License-Identifier: Apache-2.0
 *
 * overload.c -- see overload.h.
 */
#include "cluster_sim/overload.h"

#include "broker/broker.h"
#include "broker/partition/partition_state.h"
#include "cluster_sim/cluster_sim.h"
#include "io/loop.h"
#include "raft/raft_private.h"
#include "replica/group.h"

#define LIMIT_BYTES_MAX 3000
#define FLUSH_MS_MAX 4000
#define SPAN_MS_MAX 5000

static uint64_t draw(struct overload *overload, uint64_t bound)
{
    return prng_below(&overload->prng, bound);
}

static void shrink_limits(const struct overload *overload, struct broker_shard *shard)
{
    struct partition *partition;
    size_t position = 0;
    while ((partition = map_next(&shard->partitions, &position)) != NULL) {
        if (partition->state == PARTITION_RUNNING && !partition->is_internal &&
            shard->replicas != NULL &&
            replica_group_is_running(shard->replicas, partition->spec.raft_group_id)) {
            partition->held_bytes_max = overload->room_bytes_max;
            partition->group->raft->options.uncommitted_bytes_max = overload->uncommitted_bytes_max;
        }
    }
}

static void change_flushes(struct overload *overload, struct cluster_sim *sim)
{
    bool are_all = draw(overload, 2) == 0;
    uint64_t flush_ms = 1 + draw(overload, FLUSH_MS_MAX);
    overload->is_slow = !overload->is_slow;
    overload->change_ns = sim_world_now_ns(sim->world) + draw(overload, SPAN_MS_MAX) * NS_PER_MS;
    for (uint32_t host = 1; host <= sim->swarm.brokers; host++) {
        struct sim_disk_options options = sim->swarm.world.disk;
        if (overload->is_slow && (are_all || draw(overload, 2) == 0)) {
            options.sync_min_ns = flush_ms * NS_PER_MS / 2;
            options.sync_max_ns = flush_ms * NS_PER_MS;
            sim_world_trace(sim->world, "flushes of broker %u take up to %lu ms", host,
                            (unsigned long)flush_ms);
        }
        sim_disk_set_syncs(sim->hosts[host], options.sync_min_ns, options.sync_max_ns);
    }
}

void overload_watch(struct overload *overload, struct cluster_sim *sim)
{
    if (overload->uncommitted_bytes_max == 0) {
        prng_init(&overload->prng, sim->swarm.seed ^ 0x6f7665726c6f6164ull);
        overload->uncommitted_bytes_max = 1 + draw(overload, LIMIT_BYTES_MAX);
        overload->room_bytes_max = draw(overload, LIMIT_BYTES_MAX);
    }
    for (uint32_t host = 1; host <= sim->swarm.brokers; host++) {
        struct broker *broker = sim_host_broker(sim->hosts[host]);
        for (uint32_t i = 0; broker != NULL && i < broker_shard_count(broker); i++) {
            shrink_limits(overload, broker_shard_at(broker, i));
        }
    }
    /* After this phase atlas_calm() has set the disks, as in every other world. */
    if (sim->phase == CLUSTER_SIM_SAFETY && sim_world_now_ns(sim->world) >= overload->change_ns) {
        change_flushes(overload, sim);
    }
}
