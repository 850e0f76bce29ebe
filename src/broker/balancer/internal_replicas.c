/* SPDX-License-Identifier: Apache-2.0
 *
 * internal_replicas.c -- plans the reassignments of internal_replicas.h.
 */
#include "broker/balancer/internal_replicas.h"

#include "base/trace.h"
#include "broker/controller/controller.h"
#include "broker/route/coordinator_kind.h"
#include "broker/state/broker_shard.h"
#include "broker/state/replication_factor.h"
#include "cluster/feature.h"
#include "cluster/placer.h"

#include <inttypes.h>

struct adjustment {
    struct broker_shard *shard;
    const struct cluster_topic *topic;
    uint32_t wanted;  /* replicas, if a partition has fewer */
    uint32_t staying; /* brokers */
    uint32_t live[CLUSTER_BROKERS_MAX];
    size_t live_count;
    struct placer *placer; /* made when a partition needs it */
};

/* A cluster of two does not get a second replica: the partition would stop with either broker. */
static uint32_t wanted_replicas(const struct broker_shard *shard, enum internal_topic_id id)
{
    uint32_t configured = coordinator_kind_replicas(shard, id);
    uint32_t possible = replication_factor_possible(shard, configured);
    return possible == configured || possible >= REPLICATION_FACTOR_SAFE ? possible : 1;
}

/* Chooses the replicas of a partition that has too few or too many.  Returns false when it should
 * stay as it is for now. */
static bool choose_replicas(struct adjustment *adjustment,
                            const struct cluster_partition *partition,
                            struct cluster_assignment *target)
{
    const struct broker_shard *shard = adjustment->shard;
    uint32_t present = cluster_partition_replication_factor(partition);
    uint32_t count = present > adjustment->staying ? adjustment->staying : adjustment->wanted;
    if (present <= adjustment->staying &&
        (present >= count || cluster_partition_is_moving(partition))) {
        return false;
    }
    if (adjustment->placer == NULL) {
        const struct cluster_placement_hints hints = controller_placement_hints(shard);
        adjustment->live_count =
            controller_live_brokers(shard, adjustment->live, CLUSTER_BROKERS_MAX);
        adjustment->placer = placer_new(shard->metadata, adjustment->live, adjustment->live_count,
                                        &hints, adjustment->topic);
    }
    if (count > placer_replica_count_max(adjustment->placer)) {
        return false;
    }
    placer_resize(adjustment->placer, partition, count, target);
    return true;
}

/* Returns false when the partition needs no record, or cannot have one yet. */
static bool plan_record(struct adjustment *adjustment, uint32_t number, struct wire_writer *record)
{
    const struct cluster_topic *topic = adjustment->topic;
    struct cluster_assignment target = {.partition = number,
                                        .is_planned = !topic->partitions[number].is_explicit};
    struct cluster_problem problem;
    if (!choose_replicas(adjustment, &topic->partitions[number], &target)) {
        return false;
    }
    wire_writer_init(record, 128);
    cluster_plan_reassign_partition(adjustment->shard->metadata, &topic->id, number, &target,
                                    adjustment->live, adjustment->live_count, record, &problem);
    if (problem.error != WIRE_ERROR_NONE) {
        wire_writer_free(record);
        return false;
    }
    trace_info("Reassigning %s-%" PRIu32 ": with %" PRIu32 " brokers, it should have %" PRIu32
               " replicas",
               topic->name, number, adjustment->staying, target.replica_count);
    return true;
}

uint32_t internal_replicas_adjust(struct broker_shard *shard, uint32_t records_max,
                                  void (*recorded)(void *shard, enum wire_error error,
                                                   const struct cluster_change *change))
{
    if (cluster_feature_level(shard->metadata, CLUSTER_FEATURE_FLOTILLA) <
        CLUSTER_LEVEL_SAFE_DEFAULTS) {
        return 0; /* an older leader lets no broker leave while these topics need it */
    }
    uint32_t count = 0;
    for (enum internal_topic_id id = 0; id < INTERNAL_TOPIC_COUNT; id++) {
        struct adjustment adjustment = {.shard = shard,
                                        .topic = internal_topic_in(shard->metadata, id),
                                        .wanted = wanted_replicas(shard, id),
                                        .staying = cluster_staying_broker_count(shard->metadata)};
        for (uint32_t i = 0; adjustment.topic != NULL && i < adjustment.topic->partition_count &&
                             count < records_max;
             i++) {
            struct wire_writer record;
            if (plan_record(&adjustment, i, &record)) {
                controller_propose(shard, &record, recorded, shard);
                count++;
            }
        }
        placer_free(adjustment.placer);
    }
    return count;
}
