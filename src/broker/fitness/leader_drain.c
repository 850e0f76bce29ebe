/* SPDX-License-Identifier: Apache-2.0
 *
 * leader_drain.c -- see leader_drain.h.
 *
 * A sweep visits every group once.  It consists of passes, each with at most PASS_TRANSFERS_MAX
 * transfers: 200 leaderships take four passes, PASS_NS apart.  A transfer that fails stops the
 * writes of its group for an election timeout, so the next sweep waits for PAUSE_NS.  A broker that
 * takes no writes anyway has neither the limit nor the pause.
 */
#include "broker/fitness/leader_drain.h"

#include "base/memory.h"
#include "base/trace.h"
#include "broker/controller/membership_step.h"
#include "broker/disk/disk_probe.h"
#include "broker/peer/live_brokers.h"
#include "broker/peer/peer_link.h"
#include "broker/state/broker_process.h"
#include "replica/recovery.h"

#include <inttypes.h>

#define PASS_NS 100000000ULL
#define PASS_TRANSFERS_MAX 64
#define SWEEP_NS (5 * PASS_NS)
#define PAUSE_NS (30 * PASS_NS)
/* When a cause begins or ends on all brokers at once, as when their certificates expire, their
 * verdicts change within this time.  Until then one of them only seems fitter than another. */
#define SETTLE_NS 2000000000ULL

struct leader_drain {
    enum fitness own;     /* broker_own_fitness() at the last pass */
    enum fitness fitness; /* broker_fitness(), which also knows "drained" and "leaving" */
    uint64_t fitness_since_ns;
    uint64_t pass_ns;
    size_t position;      /* next group of the sweep */
    bool has_transferred; /* in this sweep */
};

/* Returns true when a verdict from since_ns is old enough to act on (SETTLE_NS).  A broker that
 * takes no data, or that an operator has drained, does not wait. */
static bool has_settled(const struct broker_shard *shard, uint64_t since_ns)
{
    enum fitness fitness = shard->leader_drain->fitness;
    return !fitness_takes_data(fitness) || fitness_is_better(fitness, FITNESS_BROKEN_LINK) ||
           io_now_ns(shard->loop) >= since_ns + SETTLE_NS;
}

static bool has_quicker_disk(const struct broker_shard *shard, const struct peer_status *status)
{
    return (uint64_t)status->flush_ms * FITNESS_SLOW_TIMES <= disk_probe_flush_ms(shard->broker);
}

static bool is_fitter(const struct broker_shard *shard, uint32_t broker_id)
{
    enum fitness own = shard->leader_drain->fitness;
    const struct peer_status *status = peer_link_status(shard->links, broker_id);
    return status != NULL && fitness_is_better(broker_fitness(shard, broker_id), own) &&
           has_settled(shard, status->fitness_since_ns) &&
           (own != FITNESS_SLOW_DISK || has_quicker_disk(shard, status));
}

/* Returns true when peers have become slow too, and fewer than two are still quick.  The verdict
 * FITNESS_SLOW_DISK lasts for a while after that.  But a commit needs two brokers, so a single
 * quick peer would commit no sooner as leader, and the elections would only add flushes. */
static bool is_slow_like_others(const struct broker_shard *shard)
{
    uint32_t live = 0;
    uint32_t quick = 0;
    size_t position = 0;
    const struct peer_status *status = NULL;
    while ((status = peer_links_next(shard->links, &position)) != NULL) {
        if (broker_is_live(shard, status->broker_id)) {
            live++;
            quick += has_quicker_disk(shard, status);
        }
    }
    return quick < 2 && quick < live;
}

static bool has_fitter_peer(const struct broker_shard *shard)
{
    size_t position = 0;
    const struct peer_status *status = NULL;
    while ((status = peer_links_next(shard->links, &position)) != NULL) {
        if (is_fitter(shard, status->broker_id)) {
            return true;
        }
    }
    return false;
}

/* Returns the fittest voter that has caught up, or 0.  Chance decides among equals, which spreads
 * the leaders. */
static uint32_t choose_successor(const struct broker_shard *shard,
                                 const struct replica_group *group)
{
    struct replica_group_view view;
    const struct replica_member_view *best = NULL;
    enum fitness best_fitness = FITNESS_DOWN;
    replica_group_view(group, &view);
    uint32_t first = (uint32_t)(io_random(shard->loop) % view.member_count);
    for (uint32_t i = 0; i < view.member_count; i++) {
        const struct replica_member_view *member = &view.members[(first + i) % view.member_count];
        enum fitness fitness = broker_fitness(shard, member->node_id);
        if (!member->is_voter || !is_fitter(shard, member->node_id) ||
            !member_is_caught_up(&view, member) ||
            replica_group_is_voteless(group, member->node_id)) {
            continue;
        }
        if (best == NULL || fitness_is_better(fitness, best_fitness) ||
            (fitness == best_fitness && member->match_index > best->match_index)) {
            best = member;
            best_fitness = fitness;
        }
    }
    return best != NULL ? best->node_id : 0;
}

/* Returns the pause before the next pass. */
static uint64_t pass(struct broker_shard *shard)
{
    struct leader_drain *drain = shard->leader_drain;
    bool is_urgent = !fitness_takes_data(drain->fitness);
    uint32_t transfers = 0;
    struct replica_group *group = NULL;
    while ((is_urgent || transfers < PASS_TRANSFERS_MAX) &&
           (group = replica_group_next(shard->replicas, &drain->position)) != NULL) {
        uint32_t successor = replica_leadership(group).leader == shard->broker_id
                                 ? choose_successor(shard, group)
                                 : 0;
        transfers += successor != 0 && replica_transfer_leadership(group, successor) == REPLICA_OK;
    }
    if (transfers > 0) {
        trace_info("Transferring leadership of %" PRIu32 " groups: this broker %s", transfers,
                   fitness_row(drain->fitness)->text);
        counter_add(&shard->stats.leaders_transferred, transfers);
        drain->has_transferred = true;
    }
    if (group != NULL) {
        return PASS_NS;
    }
    uint64_t pause_ns = is_urgent ? PASS_NS : drain->has_transferred ? PAUSE_NS : SWEEP_NS;
    drain->position = 0;
    drain->has_transferred = false;
    return pause_ns;
}

/* Needs no timer: a shard whose groups have peers takes a turn for each heartbeat. */
static void end_turn(struct broker_shard *shard)
{
    struct leader_drain *drain = shard->leader_drain;
    uint64_t now_ns = io_now_ns(shard->loop);
    enum fitness own = broker_own_fitness(shard);
    if (own == FITNESS_STOPPING || (own == drain->own && now_ns < drain->pass_ns)) {
        return;
    }
    enum fitness fitness = broker_fitness(shard, shard->broker_id);
    if (fitness != drain->fitness) {
        *drain = (struct leader_drain){.fitness = fitness, .fitness_since_ns = now_ns};
    }
    /* slowness_judge() has already waited for the figures of the peers. */
    bool is_settled = fitness == FITNESS_SLOW_DISK || fitness == FITNESS_SLOW_NETWORK ||
                      has_settled(shard, drain->fitness_since_ns);
    /* A broker that is only starting does not yield.  When all brokers start together, the first
     * one that has caught up would otherwise get every leadership. */
    bool yields = fitness_is_better(FITNESS_STARTING, fitness) && is_settled &&
                  has_fitter_peer(shard) &&
                  (fitness != FITNESS_SLOW_DISK || !is_slow_like_others(shard));
    replica_manager_defer_campaigns(shard->replicas, yields);
    drain->own = own;
    drain->pass_ns = now_ns + (yields ? pass(shard) : PASS_NS);
}

/* Hands the leaderships of a stopping broker to the fittest voters.  The replica manager afterwards
 * transfers those that are left, to any voter. */
static void stop(struct broker_shard *shard)
{
    *shard->leader_drain = (struct leader_drain){.fitness = FITNESS_STOPPING};
    (void)pass(shard);
}

static void make(struct broker_shard *shard)
{
    shard->leader_drain = memory_allocate_zeroed(sizeof *shard->leader_drain);
}

static void free_drain(struct broker_shard *shard)
{
    memory_free(shard->leader_drain);
}

const struct shard_service leader_drain_service = {
    .name = "leader_drain",
    .make = make,
    .end_turn = end_turn,
    .stop = stop,
    .free = free_drain,
};
