/* SPDX-License-Identifier: Apache-2.0
 *
 * placer.c -- the algorithm behind placer.h.
 *
 * The placer takes three steps.  First every partition gets its leader.  Then it gets follower
 * after follower, each for all partitions.  Last, followers move from fuller to emptier brokers
 * while that helps.  Each choice ranks all brokers by a few numbers, and ties go to the next broker
 * in a circle.
 *
 * In the circle racks alternate.  Its start moves on with every partition, and once more whenever
 * it would otherwise run in step with the shards.
 *
 * Locality: its owner.
 */
#include "cluster/placer.h"

#include "base/array.h"
#include "base/assert.h"
#include "base/memory.h"
#include "cluster/metadata.h"

#include <stdlib.h>
#include <string.h>

/* Followers are balanced after one or two rounds; this limit only bounds the time. */
#define REBALANCE_ROUNDS_MAX 4
#define RANKS 6

/* The leaders of a broker, or all its replicas. */
struct share {
    uint32_t total;
    uint32_t of_topic;
    uint32_t *of_topic_by_shard;
};

struct candidate {
    uint32_t id;
    const char *rack_name;
    uint32_t rack;         /* number of its rack */
    uint32_t rank_in_rack; /* number of earlier brokers in the same rack */
    enum cluster_broker_use use;
    bool is_down;
    bool is_outside_leader_rack;
    struct share leaders;
    struct share replicas;
    uint32_t *recent_by_shard; /* replicas of the latest partitions, of all topics */
};

struct placer {
    struct candidate
        *candidates; /* the circle of those that run, followed by those that are down */
    uint32_t count;
    uint32_t live_count;
    uint32_t rack_count;
    uint32_t shard_count;
    uint32_t *shard_counts; /* the memory of all counts by shard */
    uint64_t first_group_id;
    uint32_t replica_count;
    struct cluster_assignment *partitions; /* replicas are positions in candidates until the end */
};

/* ---- Candidates ---- */

static int compare_in_circle(const void *left, const void *right)
{
    const struct candidate *a = left;
    const struct candidate *b = right;
    if (a->is_down != b->is_down) {
        return a->is_down ? 1 : -1;
    }
    if (a->rank_in_rack != b->rank_in_rack) {
        return a->rank_in_rack < b->rank_in_rack ? -1 : 1;
    }
    return a->rack < b->rack ? -1 : a->rack > b->rack ? 1 : 0;
}

/* Numbers the broker's rack by the first broker in it.  Brokers without a rack share one number. */
static void join_rack(struct placer *placer, struct candidate *candidate)
{
    for (const struct candidate *after = candidate; after > placer->candidates; after--) {
        if (strcmp(after[-1].rack_name, candidate->rack_name) == 0) {
            candidate->rack = after[-1].rack;
            candidate->rank_in_rack = after[-1].rank_in_rack + 1;
            return;
        }
    }
    candidate->rack = placer->rack_count++;
}

static void add_candidate(struct placer *placer, const struct cluster_metadata *metadata,
                          const struct cluster_broker *broker, bool is_down,
                          const struct cluster_placement_hints *hints)
{
    struct broker_load load = metadata_broker_load(metadata, broker->id);
    uint32_t *by_shard = &placer->shard_counts[(size_t)placer->count * 3 * placer->shard_count];
    struct candidate *candidate = &placer->candidates[placer->count++];
    *candidate = (struct candidate){
        .id = broker->id,
        .rack_name = broker->rack,
        .use = is_down                 ? CLUSTER_USE_NOTHING
               : hints->use_of != NULL ? hints->use_of(hints->context, broker->id)
                                       : CLUSTER_USE_ALL,
        .is_down = is_down,
        .is_outside_leader_rack =
            hints->leader_rack != NULL && strcmp(hints->leader_rack, broker->rack) != 0,
        .leaders = {.total = load.leaders, .of_topic_by_shard = by_shard},
        .replicas = {.total = load.replicas, .of_topic_by_shard = by_shard + placer->shard_count},
        .recent_by_shard = by_shard + 2 * (size_t)placer->shard_count,
    };
    placer->live_count += !is_down;
    join_rack(placer, candidate);
}

static void count_in_topic(struct share *share, uint32_t shard, int32_t change)
{
    share->of_topic += (uint32_t)change;
    share->of_topic_by_shard[shard] += (uint32_t)change;
}

static int compare_id(const void *id, const void *candidate)
{
    uint32_t left = *(const uint32_t *)id;
    uint32_t right = ((const struct candidate *)candidate)->id;
    return (left > right) - (left < right);
}

static void count_existing(struct placer *placer, const struct cluster_partition *partition)
{
    uint32_t shard = (uint32_t)(partition->raft_group_id % placer->shard_count);
    for (uint32_t i = 0; i < cluster_partition_replication_factor(partition); i++) {
        struct candidate *candidate = bsearch(&partition->replicas[i], placer->candidates,
                                              placer->count, sizeof *candidate, compare_id);
        if (candidate != NULL) {
            count_in_topic(&candidate->replicas, shard, 1);
            count_in_topic(&candidate->leaders, shard, i == 0);
        }
    }
}

/* Topics that are too small to fill all shards take turns.  The latest partitions show whose turn
 * it is, and all would take too long to count. */
static void count_recent(struct placer *placer, const struct cluster_metadata *metadata)
{
    uint64_t period = 4ULL * placer->count * placer->shard_count;
    uint64_t count =
        period > 0 ? (placer->first_group_id - CLUSTER_FIRST_PARTITION_GROUP_ID) % period : 0;
    for (uint64_t id = placer->first_group_id - count; id < placer->first_group_id; id++) {
        const struct cluster_topic *topic = NULL;
        uint32_t number = 0;
        bool exists = cluster_group_find(metadata, id, &topic, &number);
        for (uint32_t i = 0; exists && i < topic->partitions[number].replica_count; i++) {
            struct candidate *candidate =
                bsearch(&topic->partitions[number].replicas[i], placer->candidates, placer->count,
                        sizeof *candidate, compare_id);
            if (candidate != NULL) {
                candidate->recent_by_shard[id % placer->shard_count]++;
            }
        }
    }
}

struct placer *placer_new(const struct cluster_metadata *metadata, const uint32_t *broker_ids,
                          size_t broker_id_count, const struct cluster_placement_hints *hints,
                          const struct cluster_topic *topic)
{
    size_t count = cluster_broker_count(metadata);
    struct placer *placer = memory_allocate_zeroed(sizeof *placer);
    placer->shard_count = hints->shard_count > 0 ? hints->shard_count : 1;
    placer->first_group_id = cluster_next_group_id(metadata);
    placer->candidates = memory_allocate(count * sizeof placer->candidates[0]);
    placer->shard_counts =
        memory_allocate_zeroed(count * 3 * placer->shard_count * sizeof(uint32_t));
    size_t position = 0;
    const struct cluster_broker *broker;
    while ((broker = cluster_broker_next(metadata, &position)) != NULL) {
        if (!broker->is_leaving) {
            add_candidate(placer, metadata, broker,
                          !array_has_id(broker_ids, broker_id_count, broker->id), hints);
        }
    }
    for (uint32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        count_existing(placer, &topic->partitions[i]);
    }
    if (placer->shard_count > 1) {
        count_recent(placer, metadata);
    }
    qsort(placer->candidates, placer->count, sizeof placer->candidates[0], compare_in_circle);
    return placer;
}

void placer_free(struct placer *placer)
{
    if (placer == NULL) {
        return;
    }
    memory_free(placer->candidates);
    memory_free(placer->shard_counts);
    memory_free(placer);
}

uint32_t placer_broker_count(const struct placer *placer)
{
    return placer->live_count;
}

uint32_t placer_replica_count_max(const struct placer *placer)
{
    /* The maximum number of replicas of which the circle still holds a majority. */
    uint32_t max = placer->live_count == 0 ? 0 : 2 * placer->live_count - 1;
    return placer->count < max ? placer->count : max;
}

/* ---- Choosing ---- */

/* The best broker so far.  Lower ranks are better, and earlier ones weigh more. */
struct choice {
    uint32_t ranks[RANKS];
    uint32_t position;
};

static void consider(struct choice *best, const struct choice *other)
{
    uint32_t i = 0;
    while (i + 1 < RANKS && other->ranks[i] == best->ranks[i]) {
        i++;
    }
    if (other->ranks[i] < best->ranks[i]) {
        *best = *other;
    }
}

/* Groups go round the shards by their ids. */
static uint32_t shard_of(const struct placer *placer, uint32_t number)
{
    return (uint32_t)((placer->first_group_id + number) % placer->shard_count);
}

static void count_replica(struct placer *placer, uint32_t number, uint32_t slot, int32_t change)
{
    struct candidate *candidate = &placer->candidates[placer->partitions[number].replicas[slot]];
    candidate->replicas.total += (uint32_t)change;
    count_in_topic(&candidate->replicas, shard_of(placer, number), change);
    if (slot == 0) {
        candidate->leaders.total += (uint32_t)change;
        count_in_topic(&candidate->leaders, shard_of(placer, number), change);
    }
}

/* Returns how far the circle has moved on after so many partitions. */
static uint64_t steps_after(const struct placer *placer, uint64_t count)
{
    uint64_t period = placer->live_count; /* after which brokers and shards would meet as before */
    while (period % placer->shard_count != 0) {
        period += placer->live_count;
    }
    return count + count / period % ((uint64_t)placer->live_count * placer->shard_count / period);
}

/* The totals decide only about the partitions that do not go round. */
static uint32_t choose_leader(const struct placer *placer, uint32_t number, uint32_t count)
{
    uint64_t start =
        steps_after(placer, placer->first_group_id - CLUSTER_FIRST_PARTITION_GROUP_ID) +
        steps_after(placer, number);
    bool is_remainder = number >= count - count % placer->live_count;
    struct choice best = {.ranks = {UINT32_MAX}};
    for (uint32_t i = 0; i < placer->live_count; i++) {
        uint32_t position = (uint32_t)((start + i) % placer->live_count);
        const struct candidate *one = &placer->candidates[position];
        const struct choice choice = {{one->use, one->is_outside_leader_rack, one->leaders.of_topic,
                                       one->leaders.of_topic_by_shard[shard_of(placer, number)],
                                       is_remainder ? one->leaders.total : 0},
                                      position};
        consider(&best, &choice);
    }
    return best.position;
}

/* Chooses the broker for a slot, beside the partition's other replicas.  A broker that takes no
 * data now is chosen for its rack, as long as the others are a majority. */
static uint32_t choose_follower(const struct placer *placer, uint32_t number, uint32_t slot,
                                uint32_t start)
{
    const struct cluster_assignment *partition = &placer->partitions[number];
    bool is_first_choice = slot == partition->replica_count;
    uint32_t absent = 1;
    for (uint32_t j = 0; j < partition->replica_count; j++) {
        absent +=
            j != slot && placer->candidates[partition->replicas[j]].use == CLUSTER_USE_NOTHING;
    }
    struct choice best = {.ranks = {UINT32_MAX}};
    for (uint32_t i = 0; i < placer->count; i++) {
        uint32_t position = (start + i) % placer->count;
        const struct candidate *one = &placer->candidates[position];
        uint32_t in_rack = 0;
        bool is_taken = false;
        for (uint32_t j = 0; j < partition->replica_count; j++) {
            in_rack += j != slot && placer->candidates[partition->replicas[j]].rack == one->rack;
            is_taken = is_taken || (j != slot && partition->replicas[j] == position);
        }
        uint32_t absence = (one->use == CLUSTER_USE_NOTHING ? 1U : 0U) + one->is_down;
        uint32_t on_shard = one->replicas.of_topic_by_shard[shard_of(placer, number)];
        const struct choice choice = {
            {2 * absent < placer->replica_count ? 0 : absence, in_rack, absence,
             is_first_choice ? on_shard : one->replicas.of_topic,
             is_first_choice ? one->replicas.of_topic : on_shard,
             one->replicas.total + 2 * one->recent_by_shard[shard_of(placer, number)]},
            position};
        if (!is_taken) {
            consider(&best, &choice);
        }
    }
    ensure(best.ranks[0] != UINT32_MAX);
    return best.position;
}

/* The distance from the leader changes with every round, so that no two brokers share all their
 * partitions. */
static uint32_t start_of_follower(const struct placer *placer, uint32_t number, uint32_t slot)
{
    uint32_t distance = 1 + (number / placer->live_count + slot - 1) % (placer->live_count - 1);
    return (placer->partitions[number].replicas[0] + distance) % placer->live_count;
}

/* Chooses each follower again, which stays unless another broker is better. */
static bool rebalance(struct placer *placer, uint32_t count)
{
    bool has_moved = false;
    for (uint32_t number = 0; number < count; number++) {
        uint32_t *replicas = placer->partitions[number].replicas;
        for (uint32_t slot = 1; slot < placer->replica_count; slot++) {
            uint32_t present = replicas[slot];
            count_replica(placer, number, slot, -1);
            replicas[slot] = choose_follower(placer, number, slot, present);
            count_replica(placer, number, slot, 1);
            has_moved = has_moved || replicas[slot] != present;
        }
    }
    return has_moved;
}

void placer_choose(struct placer *placer, uint32_t replica_count,
                   struct cluster_assignment *partitions, uint32_t count)
{
    require(replica_count >= 1 && replica_count <= CLUSTER_REPLICAS_MAX);
    require(replica_count <= placer_replica_count_max(placer));
    placer->replica_count = replica_count;
    placer->partitions = partitions;
    for (uint32_t slot = 0; slot < replica_count; slot++) {
        for (uint32_t number = 0; number < count; number++) {
            partitions[number].replicas[slot] =
                slot == 0 ? choose_leader(placer, number, count)
                          : choose_follower(placer, number, slot,
                                            start_of_follower(placer, number, slot));
            partitions[number].replica_count = slot + 1;
            count_replica(placer, number, slot, 1);
        }
    }
    uint32_t rounds = 0;
    while (rounds < REBALANCE_ROUNDS_MAX && rebalance(placer, count)) {
        rounds++;
    }
    for (uint32_t number = 0; number < count; number++) {
        for (uint32_t slot = 0; slot < replica_count; slot++) {
            partitions[number].replicas[slot] =
                placer->candidates[partitions[number].replicas[slot]].id;
        }
    }
}

void placer_resize(struct placer *placer, const struct cluster_partition *partition,
                   uint32_t replica_count, struct cluster_assignment *target)
{
    require(replica_count <= placer_replica_count_max(placer));
    placer->replica_count = replica_count;
    placer->partitions = target;
    placer->first_group_id = partition->raft_group_id;
    target->replica_count = 0;
    for (uint32_t i = 0; i < cluster_partition_replication_factor(partition); i++) {
        for (uint32_t position = 0; position < placer->count; position++) {
            if (placer->candidates[position].id == partition->replicas[i]) {
                target->replicas[target->replica_count++] = position;
            }
        }
    }
    require(target->replica_count <= replica_count);
    for (uint32_t slot = target->replica_count; slot < replica_count; slot++) {
        target->replicas[slot] = choose_follower(placer, 0, slot, 0);
        target->replica_count++;
        count_replica(placer, 0, slot, 1);
    }
    for (uint32_t slot = 0; slot < replica_count; slot++) {
        target->replicas[slot] = placer->candidates[target->replicas[slot]].id;
    }
}
