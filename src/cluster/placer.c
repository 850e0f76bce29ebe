/* SPDX-License-Identifier: Apache-2.0
 *
 * placer.c -- the algorithm behind placer.h.
 *
 * Three steps.  First every partition gets its leader: the broker with the fewest leaders.  Then
 * follower after follower, each for all partitions: a rack the partition has least of, there the
 * broker with the fewest replicas.  Ties go to the next broker in a circle, whose start moves on
 * with every partition and once more with every round, so that an empty cluster is filled in an
 * exactly even pattern and no two brokers share all their partitions.  Last, followers move from
 * fuller to emptier brokers while that helps, which repairs what the order of the steps left
 * uneven.
 *
 * In the circle racks alternate, so that neighbours differ in rack.
 *
 * Locality: its owner.
 */
#include "cluster/placer.h"
#include "cluster/metadata.h"

#include "base/array.h"
#include "base/assert.h"
#include "base/memory.h"

#include <stdlib.h>
#include <string.h>

/* Followers are balanced after one or two rounds; this limit only guards against an endless loop.
 */
#define REBALANCE_ROUNDS_MAX 8

#define NOBODY UINT32_MAX

struct candidate {
    uint32_t id;
    uint32_t rack;         /* number of its rack */
    uint32_t rank_in_rack; /* number of earlier brokers in the same rack */
    uint32_t leaders;
    uint32_t replicas; /* leaders included */
};

struct placer {
    struct candidate *candidates; /* the brokers of the circle, followed by those that are down */
    uint32_t count;               /* of the circle */
    uint32_t away_count;
    uint32_t rack_count;
    uint32_t *rack_use; /* by rack: replicas of the present partition; zero between partitions */
};

/* ---- Candidates ---- */

static int compare_in_circle(const void *left, const void *right)
{
    const struct candidate *a = left;
    const struct candidate *b = right;
    if (a->rank_in_rack != b->rank_in_rack) {
        return a->rank_in_rack < b->rank_in_rack ? -1 : 1;
    }
    return a->rack < b->rack ? -1 : a->rack > b->rack ? 1 : 0;
}

/* Numbers the broker's rack by the first broker in it.  Brokers without a rack share one number. */
static void join_rack(struct placer *placer, const struct cluster_broker **brokers,
                      uint32_t position)
{
    struct candidate *candidate = &placer->candidates[position];
    for (uint32_t i = position; i > 0; i--) {
        if (strcmp(brokers[i - 1]->rack, brokers[position]->rack) == 0) {
            candidate->rack = placer->candidates[i - 1].rack;
            candidate->rank_in_rack = placer->candidates[i - 1].rank_in_rack + 1;
            return;
        }
    }
    candidate->rack = placer->rack_count++;
}

static void count_load(const struct cluster_metadata *metadata, struct placer *placer)
{
    for (uint32_t i = 0; i < placer->count + placer->away_count; i++) {
        struct broker_load load = metadata_broker_load(metadata, placer->candidates[i].id);
        placer->candidates[i].leaders = load.leaders;
        placer->candidates[i].replicas = load.replicas;
    }
}

/* Appends the brokers that are not offered, after the circle. */
static void add_away(const struct cluster_metadata *metadata, struct placer *placer,
                     const uint32_t *broker_ids, size_t broker_id_count)
{
    size_t position = 0;
    size_t offered = 0;
    const struct cluster_broker *broker;
    while ((broker = cluster_broker_next(metadata, &position)) != NULL) {
        while (offered < broker_id_count && broker_ids[offered] < broker->id) {
            offered++;
        }
        bool is_offered = offered < broker_id_count && broker_ids[offered] == broker->id;
        if (!is_offered && !broker->is_leaving) {
            placer->candidates[placer->count + placer->away_count++].id = broker->id;
        }
    }
}

struct placer *placer_new(const struct cluster_metadata *metadata, const uint32_t *broker_ids,
                          size_t broker_id_count)
{
    require(broker_id_count <= CLUSTER_BROKERS_MAX);
    struct placer *placer = memory_allocate_zeroed(sizeof *placer);
    const struct cluster_broker **brokers =
        memory_allocate_zeroed(broker_id_count * sizeof brokers[0]);
    placer->candidates = memory_allocate_zeroed((broker_id_count + cluster_broker_count(metadata)) *
                                                sizeof placer->candidates[0]);
    for (size_t i = 0; i < broker_id_count; i++) {
        require(i == 0 || broker_ids[i] > broker_ids[i - 1]);
        const struct cluster_broker *broker = cluster_broker_find(metadata, broker_ids[i]);
        if (broker != NULL && !broker->is_leaving) {
            brokers[placer->count] = broker;
            placer->candidates[placer->count].id = broker->id;
            join_rack(placer, brokers, placer->count);
            placer->count++;
        }
    }
    memory_free(brokers);
    placer->rack_use = memory_allocate_zeroed(placer->rack_count * sizeof placer->rack_use[0]);
    qsort(placer->candidates, placer->count, sizeof placer->candidates[0], compare_in_circle);
    add_away(metadata, placer, broker_ids, broker_id_count);
    count_load(metadata, placer);
    return placer;
}

void placer_free(struct placer *placer)
{
    if (placer == NULL) {
        return;
    }
    memory_free(placer->candidates);
    memory_free(placer->rack_use);
    memory_free(placer);
}

uint32_t placer_broker_count(const struct placer *placer)
{
    return placer->count;
}

uint32_t placer_replica_count_max(const struct placer *placer)
{
    uint32_t all = placer->count + placer->away_count;
    /* The maximum number of replicas of which the circle still holds a majority. */
    uint32_t max = placer->count == 0 ? 0 : 2 * placer->count - 1;
    return all < max ? all : max;
}

/* ---- Choosing.  Until the end a partition's replicas are positions in the circle. ---- */

static void take(struct placer *placer, struct cluster_assignment *partition, uint32_t position)
{
    ensure(partition->replica_count < CLUSTER_REPLICAS_MAX &&
           !array_has_id(partition->replicas, partition->replica_count, position));
    if (partition->replica_count == 0) {
        placer->candidates[position].leaders++;
    }
    placer->candidates[position].replicas++;
    partition->replicas[partition->replica_count++] = position;
}

static uint32_t choose_leader(const struct placer *placer, uint32_t start)
{
    uint32_t best = NOBODY;
    for (uint32_t i = 0; i < placer->count; i++) {
        uint32_t position = (start + i) % placer->count;
        const struct candidate *candidate = &placer->candidates[position];
        const struct candidate *best_so_far = best == NOBODY ? NULL : &placer->candidates[best];
        if (best_so_far == NULL || candidate->leaders < best_so_far->leaders ||
            (candidate->leaders == best_so_far->leaders &&
             candidate->replicas < best_so_far->replicas)) {
            best = position;
        }
    }
    return best;
}

/* Counts the partition's replicas by rack, or takes the counts back. */
static void mark_racks(struct placer *placer, const struct cluster_assignment *partition, bool mark)
{
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        uint32_t rack = placer->candidates[partition->replicas[i]].rack;
        placer->rack_use[rack] = mark ? placer->rack_use[rack] + 1 : 0;
    }
}

/* The best broker that does not hold the partition yet: least used rack, then fewest replicas, then
 * nearest after start. */
static uint32_t choose_follower(struct placer *placer, const struct cluster_assignment *partition,
                                uint32_t start)
{
    uint32_t best = NOBODY;
    uint32_t best_rack_use = 0;
    mark_racks(placer, partition, true);
    for (uint32_t i = 0; i < placer->count; i++) {
        uint32_t position = (start + i) % placer->count;
        const struct candidate *candidate = &placer->candidates[position];
        uint32_t rack_use = placer->rack_use[candidate->rack];
        if (array_has_id(partition->replicas, partition->replica_count, position)) {
            continue;
        }
        if (best == NOBODY || rack_use < best_rack_use ||
            (rack_use == best_rack_use &&
             candidate->replicas < placer->candidates[best].replicas)) {
            best = position;
            best_rack_use = rack_use;
        }
    }
    mark_racks(placer, partition, false);
    ensure(best != NOBODY);
    return best;
}

static void add_followers(struct placer *placer, struct cluster_assignment *partitions,
                          uint32_t count, uint32_t slot)
{
    for (uint32_t i = 0; i < count; i++) {
        uint32_t round = i / placer->count;
        uint32_t distance = 1 + (round + slot - 1) % (placer->count - 1);
        uint32_t start = (partitions[i].replicas[0] + distance) % placer->count;
        take(placer, &partitions[i], choose_follower(placer, &partitions[i], start));
    }
}

/* Moves this follower to a broker that has at least two replicas fewer and is in no worse rack, if
 * there is one.  Each move lowers the sum of squares of the load, so the moves end. */
static bool rebalance_slot(struct placer *placer, struct cluster_assignment *partition,
                           uint32_t slot)
{
    uint32_t present = partition->replicas[slot];
    uint32_t last = partition->replicas[partition->replica_count - 1];
    partition->replicas[slot] = last;
    partition->replica_count--;
    uint32_t better = choose_follower(placer, partition, present);
    partition->replicas[slot] = present;
    partition->replicas[partition->replica_count++] = last;
    if (placer->candidates[better].replicas + 2 > placer->candidates[present].replicas) {
        return false;
    }
    placer->candidates[present].replicas--;
    placer->candidates[better].replicas++;
    partition->replicas[slot] = better;
    return true;
}

static bool rebalance(struct placer *placer, struct cluster_assignment *partitions, uint32_t count)
{
    bool moved = false;
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t slot = 1; slot < partitions[i].replica_count; slot++) {
            moved |= rebalance_slot(placer, &partitions[i], slot);
        }
    }
    return moved;
}

static void positions_to_ids(const struct placer *placer, struct cluster_assignment *partitions,
                             uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t j = 0; j < partitions[i].replica_count; j++) {
            partitions[i].replicas[j] = placer->candidates[partitions[i].replicas[j]].id;
        }
    }
}

/* Adds a replica on the broker that is down and has the fewest replicas. */
static void take_away(struct placer *placer, struct cluster_assignment *partition)
{
    uint32_t best = NOBODY;
    for (uint32_t i = 0; i < placer->away_count; i++) {
        uint32_t position = placer->count + i;
        if (!array_has_id(partition->replicas, partition->replica_count, position) &&
            (best == NOBODY ||
             placer->candidates[position].replicas < placer->candidates[best].replicas)) {
            best = position;
        }
    }
    ensure(best != NOBODY);
    take(placer, partition, best);
}

void placer_choose(struct placer *placer, uint32_t replica_count,
                   struct cluster_assignment *partitions, uint32_t count)
{
    require(replica_count >= 1 && replica_count <= CLUSTER_REPLICAS_MAX);
    require(replica_count <= placer_replica_count_max(placer));
    uint32_t present_count = replica_count < placer->count ? replica_count : placer->count;
    for (uint32_t i = 0; i < count; i++) {
        partitions[i].replica_count = 0;
        take(placer, &partitions[i], choose_leader(placer, i % placer->count));
    }
    for (uint32_t slot = 1; slot < present_count; slot++) {
        add_followers(placer, partitions, count, slot);
    }
    uint32_t rounds = 0;
    while (rounds < REBALANCE_ROUNDS_MAX && rebalance(placer, partitions, count)) {
        rounds++;
    }
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t slot = present_count; slot < replica_count; slot++) {
            take_away(placer, &partitions[i]);
        }
    }
    positions_to_ids(placer, partitions, count);
}
