/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_leave.c -- plans how a broker leaves the cluster: marks it as leaving, moves its replicas
 * away, and unregisters it.
 *
 * Each step reads from the metadata what remains, so a new controller leader continues the work.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/metadata.h"
#include "cluster/plan.h"
#include "cluster/record.h"

#include "base/array.h"
#include "base/assert.h"
#include "base/memory.h"
#include "wire/broker_unregistered.h"
#include "wire/directory_given_up.h"

#include <string.h>

static const struct cluster_broker *find_broker(const struct cluster_metadata *metadata,
                                                uint32_t broker_id, struct cluster_problem *problem)
{
    const struct cluster_broker *broker = cluster_broker_find(metadata, broker_id);
    if (broker == NULL) {
        plan_refuse(problem, WIRE_ERROR_BROKER_ID_NOT_REGISTERED,
                    "broker %u is not part of the cluster", broker_id);
    }
    return broker;
}

/* ---- To leave, or to stay after all ---- */

/* Returns true when enough brokers remain for the replicas of every topic. */
static bool check_enough_brokers(const struct cluster_metadata *metadata, uint32_t leaver,
                                 struct cluster_problem *problem)
{
    struct metadata_want want;
    if (metadata_may_leave(metadata, leaver, &want)) {
        return true;
    }
    if (want.staying == 0) {
        plan_refuse(problem, WIRE_ERROR_POLICY_VIOLATION,
                    "broker %u is the last broker that is not leaving", leaver);
        return false;
    }
    plan_refuse(problem, WIRE_ERROR_POLICY_VIOLATION,
                "topic %.*s has %u replicas, and without broker %u there are %u brokers to hold "
                "them: add brokers first, or give it fewer replicas",
                (int)want.topic->name_length, want.topic->name, want.replicas, leaver,
                want.staying);
    return false;
}

void cluster_plan_decommission_broker(const struct cluster_metadata *metadata, uint32_t broker_id,
                                      struct wire_writer *record, struct cluster_problem *problem)
{
    if (find_broker(metadata, broker_id, problem) == NULL ||
        !check_enough_brokers(metadata, broker_id, problem)) {
        return;
    }
    cluster_record_write_leaving(record, broker_id, true);
    plan_accept(problem);
}

void cluster_plan_recommission_broker(const struct cluster_metadata *metadata, uint32_t broker_id,
                                      struct wire_writer *record, struct cluster_problem *problem)
{
    if (find_broker(metadata, broker_id, problem) == NULL) {
        return;
    }
    cluster_record_write_leaving(record, broker_id, false);
    plan_accept(problem);
}

void cluster_plan_unregister_broker(const struct cluster_metadata *metadata, uint32_t broker_id,
                                    struct wire_writer *record, struct cluster_problem *problem)
{
    const struct cluster_broker *broker = find_broker(metadata, broker_id, problem);
    if (broker == NULL) {
        return;
    }
    uint64_t replicas = cluster_broker_replica_count(metadata, broker_id);
    if (!broker->is_leaving || replicas > 0) {
        plan_refuse(problem, WIRE_ERROR_INVALID_REQUEST,
                    "broker %u holds %llu replicas: decommission it, which moves them away",
                    broker_id, (unsigned long long)replicas);
        return;
    }
    struct broker_unregistered_record unregistered = {.broker_id = broker_id};
    cluster_record_begin(record, CLUSTER_RECORD_BROKER_UNREGISTERED);
    broker_unregistered_record_encode(&unregistered, CLUSTER_RECORD_VERSION, record);
    plan_accept(problem);
}

void cluster_plan_give_up_directory(const struct cluster_metadata *metadata, uint32_t broker_id,
                                    struct wire_writer *record, struct cluster_problem *problem)
{
    const struct cluster_broker *broker = find_broker(metadata, broker_id, problem);
    if (broker == NULL) {
        return;
    }
    if (uuid_is_zero(&broker->directory.id)) {
        plan_refuse(problem, WIRE_ERROR_INVALID_REQUEST,
                    "broker %u has no data directory that could be given up", broker_id);
        return;
    }
    struct directory_given_up_record given_up = {.broker_id = broker_id,
                                                 .directory_id = broker->directory.id};
    cluster_record_begin(record, CLUSTER_RECORD_DIRECTORY_GIVEN_UP);
    directory_given_up_record_encode(&given_up, CLUSTER_RECORD_VERSION, record);
    plan_accept(problem);
}

/* ---- Moving away ---- */

/* A broker that can take replicas. */
struct taker {
    const struct cluster_broker *broker;
    uint64_t replicas; /* including those that this plan adds */
};

struct evacuation {
    const struct cluster_metadata *metadata;
    struct taker *takers;
    size_t taker_count;
    size_t in_progress; /* partitions that are being moved off a leaving broker */
};

static bool leaves(const struct cluster_metadata *metadata, uint32_t broker_id)
{
    const struct cluster_broker *broker = cluster_broker_find(metadata, broker_id);
    return broker != NULL && broker->is_leaving;
}

static void count_partition(struct evacuation *evacuation,
                            const struct cluster_partition *partition)
{
    bool is_in_progress = false;
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        is_in_progress = is_in_progress || (!cluster_partition_wants(partition, i) &&
                                            leaves(evacuation->metadata, partition->replicas[i]));
    }
    evacuation->in_progress += is_in_progress ? 1 : 0;
}

static void evacuation_init(struct evacuation *evacuation, const struct cluster_metadata *metadata,
                            const uint32_t *live_brokers, size_t live_broker_count)
{
    evacuation->metadata = metadata;
    evacuation->in_progress = 0;
    evacuation->taker_count = 0;
    evacuation->takers =
        memory_allocate_zeroed((live_broker_count + 1) * sizeof evacuation->takers[0]);
    for (size_t i = 0; i < live_broker_count; i++) {
        const struct cluster_broker *broker = cluster_broker_find(metadata, live_brokers[i]);
        if (broker != NULL && !broker->is_leaving) {
            evacuation->takers[evacuation->taker_count++] =
                (struct taker){broker, cluster_broker_replica_count(metadata, broker->id)};
        }
    }
    for (size_t i = 0; i < metadata->topic_count; i++) {
        const struct cluster_topic *topic = &metadata->topics[i]->topic;
        for (uint32_t j = 0; j < topic->partition_count; j++) {
            count_partition(evacuation, &topic->partitions[j]);
        }
    }
}

/* Returns the number of the target's other replicas in the rack. */
static uint32_t count_in_rack(const struct evacuation *evacuation,
                              const struct cluster_assignment *target, uint32_t leaver,
                              const char *rack)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < target->replica_count; i++) {
        const struct cluster_broker *broker =
            cluster_broker_find(evacuation->metadata, target->replicas[i]);
        bool counts = broker != NULL && broker->id != leaver && strcmp(broker->rack, rack) == 0;
        count += counts ? 1 : 0;
    }
    return count;
}

static bool is_full(const struct taker *taker)
{
    return taker->broker->replicas_max != 0 && taker->replicas >= taker->broker->replicas_max;
}

/* Returns the best replacement for a leaving broker, or NULL.  A full broker comes last: the plan
 * that names it fails and says why. */
static struct taker *choose_taker(struct evacuation *evacuation,
                                  const struct cluster_assignment *target, uint32_t leaver)
{
    struct taker *best = NULL;
    uint32_t best_in_rack = 0;
    for (size_t i = 0; i < evacuation->taker_count; i++) {
        struct taker *taker = &evacuation->takers[i];
        if (array_has_id(target->replicas, target->replica_count, taker->broker->id)) {
            continue;
        }
        uint32_t in_rack = count_in_rack(evacuation, target, leaver, taker->broker->rack);
        bool is_alike = best != NULL && is_full(taker) == is_full(best);
        if (best == NULL || (is_full(best) && !is_full(taker)) ||
            (is_alike && (in_rack < best_in_rack ||
                          (in_rack == best_in_rack && taker->replicas < best->replicas)))) {
            best = taker;
            best_in_rack = in_rack;
        }
    }
    return best;
}

/* Replaces all leaving brokers in the target.  Returns true when there was one and replacements
 * exist for all. */
static bool move_off(struct evacuation *evacuation, const struct cluster_partition *partition,
                     struct cluster_assignment *target)
{
    bool is_change = false;
    target->replica_count = 0;
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        if (cluster_partition_wants(partition, i)) {
            target->replicas[target->replica_count++] = partition->replicas[i];
        }
    }
    for (uint32_t i = 0; i < target->replica_count; i++) {
        if (!leaves(evacuation->metadata, target->replicas[i])) {
            continue;
        }
        struct taker *taker = choose_taker(evacuation, target, target->replicas[i]);
        if (taker == NULL) {
            return false;
        }
        target->replicas[i] = taker->broker->id;
        taker->replicas++;
        is_change = true;
    }
    return is_change;
}

size_t cluster_plan_evacuation(const struct cluster_metadata *metadata,
                               const uint32_t *live_brokers, size_t live_broker_count,
                               struct cluster_move *moves, size_t moves_max)
{
    struct evacuation evacuation;
    size_t count = 0;
    evacuation_init(&evacuation, metadata, live_brokers, live_broker_count);
    size_t free_moves = moves_max > evacuation.in_progress ? moves_max - evacuation.in_progress : 0;
    for (size_t i = 0; i < metadata->topic_count && count < free_moves; i++) {
        const struct cluster_topic *topic = &metadata->topics[i]->topic;
        for (uint32_t j = 0; j < topic->partition_count && count < free_moves; j++) {
            struct cluster_move *move = &moves[count];
            if (move_off(&evacuation, &topic->partitions[j], &move->target)) {
                move->topic_id = topic->id;
                move->target.partition = j;
                count++;
            }
        }
    }
    memory_free(evacuation.takers);
    ensure(count <= free_moves);
    return count;
}
