/* SPDX-License-Identifier: Apache-2.0
 *
 * leader_balance.c -- see leader_balance.h.
 *
 * A sweep visits every group once, in passes a second apart with at most TRANSFERS_MAX transfers
 * each. Then it pauses.
 *
 * Locality: one a shard.
 */
#include "broker/reconcile/leader_balance.h"

#include "base/memory.h"
#include "base/task.h"
#include "base/trace.h"
#include "broker/peer/live_brokers.h"
#include "broker/peer/peer_link.h"
#include "broker/reconcile/leader_transfer.h"
#include "broker/state/broker_process.h"

#include <inttypes.h>

#define PASS_NS 1000000000ull
#define SLOW_DISK_PAUSE_NS_MAX (30 * PASS_NS)
#define TRANSFERS_MAX 16

struct leader_balance {
    struct broker_shard *shard;
    struct io_timer timer;
    size_t position; /* next group of the sweep */
    /* The shard's flushes until the last pass. */
    uint64_t flushes;
    uint64_t flushes_us;
};

static uint64_t delay_ns(const struct broker_shard *shard)
{
    return shard->config->leader_balance_delay_ms * 1000000ull;
}

/* Returns the preferred leader if that is another broker and it can lead now, else 0. */
static uint32_t better_leader(const struct broker_shard *shard, const struct replica_group *group)
{
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    if (!replica_leadership(group).is_leader ||
        !cluster_group_find(shard->metadata, replica_group_id(group), &topic, &number)) {
        return 0;
    }
    uint32_t preferred = cluster_partition_preferred_leader(&topic->partitions[number]);
    if (preferred == shard->broker_id || broker_fitness(shard, preferred) != FITNESS_FIT ||
        !peer_link_has_held(shard->links, preferred, delay_ns(shard))) {
        return 0;
    }
    return leader_may_transfer_to(group, preferred) ? preferred : 0;
}

/* Returns the mean duration of the shard's flushes since the last call; 0: there was none. */
static uint64_t take_flush_ns(struct leader_balance *balance)
{
    const struct histogram *all = &replica_log_stats(balance->shard->replicas)->flush_us;
    uint64_t count = counter_read(&all->count) - balance->flushes;
    uint64_t sum_us = counter_read(&all->sum_us) - balance->flushes_us;
    balance->flushes += count;
    balance->flushes_us += sum_us;
    return count == 0 ? 0 : sum_us / count * 1000;
}

static void pass_due(struct io_timer *timer)
{
    task_begin("leader_balance");
    struct leader_balance *balance = container_of(timer, struct leader_balance, timer);
    struct broker_shard *shard = balance->shard;
    struct replica_group *group = NULL;
    uint32_t transfers = 0;
    uint64_t flush_ns = take_flush_ns(balance);
    if (flush_ns > PASS_NS && flush_ns > shard->config->election_ms * 1000000ull) {
        /* The next pass comes when another such flush would have ended. */
        uint64_t wait_ns = flush_ns < SLOW_DISK_PAUSE_NS_MAX ? flush_ns : SLOW_DISK_PAUSE_NS_MAX;
        io_timer_start(shard->loop, timer, io_now_ns(shard->loop) + wait_ns + PASS_NS);
        return;
    }
    while (transfers < TRANSFERS_MAX &&
           (group = replica_group_next(shard->replicas, &balance->position)) != NULL) {
        uint32_t better = better_leader(shard, group);
        if (better != 0 && replica_transfer_leadership(group, better) == REPLICA_OK) {
            trace_info("Transferring leadership of group %" PRIu64 " to broker %" PRIu32
                       ", its preferred leader",
                       replica_group_id(group), better);
            counter_add(&shard->stats.leaders_transferred, 1);
            transfers++;
        }
    }
    uint64_t pause_ns = PASS_NS;
    if (group == NULL) {
        balance->position = 0;
        pause_ns += delay_ns(shard);
    }
    io_timer_start(shard->loop, timer, io_now_ns(shard->loop) + pause_ns);
}

static void leader_balance_new(struct broker_shard *shard)
{
    struct leader_balance *balance = memory_allocate_zeroed(sizeof *balance);
    balance->shard = shard;
    io_timer_init(&balance->timer, pass_due);
    shard->leader_balance = balance;
}

static void leader_balance_start(struct broker_shard *shard)
{
    if (shard->config->leader_balance) {
        io_timer_start(shard->loop, &shard->leader_balance->timer,
                       io_now_ns(shard->loop) + PASS_NS);
    }
}

static void leader_balance_stop(struct broker_shard *shard)
{
    io_timer_stop(shard->loop, &shard->leader_balance->timer);
}

static void leader_balance_free(struct broker_shard *shard)
{
    memory_free(shard->leader_balance);
}

const struct shard_service leader_balance_service = {
    .make = leader_balance_new,
    .start = leader_balance_start,
    .stop = leader_balance_stop,
    .free = leader_balance_free,
};
