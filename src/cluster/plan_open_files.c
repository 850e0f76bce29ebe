/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_open_files.c -- checks that brokers may open the files of new replicas.
 *
 * Brokers under a very low limit of open files keep the files of every replica
 * open.  Each registers how many replicas it can hold, and a plan fails before its record is
 * committed.  Other brokers keep descriptors by recent use, register no number, and pass.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/metadata.h"
#include "cluster/plan.h"

#include "base/memory.h"

static void count_replicas(const struct cluster_metadata *metadata, const uint32_t *replicas,
                           uint32_t replica_count, uint32_t *counts)
{
    for (uint32_t i = 0; i < replica_count; i++) {
        const struct cluster_broker *broker = cluster_broker_find(metadata, replicas[i]);
        if (broker != NULL) {
            counts[broker - metadata->brokers]++;
        }
    }
}

static bool judge(const struct cluster_metadata *metadata, const uint32_t *added,
                  struct cluster_problem *problem)
{
    for (size_t i = 0; i < metadata->broker_count; i++) {
        const struct cluster_broker *broker = &metadata->brokers[i];
        uint32_t held = metadata_broker_load(metadata, broker->id).replicas;
        uint64_t wanted = (uint64_t)held + added[i];
        if (broker->replicas_max != 0 && added[i] > 0 && wanted > broker->replicas_max) {
            plan_refuse(problem, WIRE_ERROR_INVALID_PARTITIONS,
                        "%u more partitions do not fit on broker %u: it has %u, and may open files "
                        "for %u; raise its limit of open files (ulimit -n, LimitNOFILE) or add "
                        "brokers",
                        added[i], broker->id, held, broker->replicas_max);
            return false;
        }
    }
    return true;
}

bool plan_check_open_files(const struct cluster_metadata *metadata,
                           const struct cluster_assignment *partitions, uint32_t count,
                           const struct cluster_partition *present, struct cluster_problem *problem)
{
    uint32_t *added = memory_allocate_zeroed((metadata->broker_count + 1) * sizeof *added);
    for (uint32_t i = 0; i < count; i++) {
        count_replicas(metadata, partitions[i].replicas, partitions[i].replica_count, added);
    }
    for (uint32_t i = 0; present != NULL && i < present->replica_count; i++) {
        const struct cluster_broker *broker = cluster_broker_find(metadata, present->replicas[i]);
        if (broker != NULL) {
            added[broker - metadata->brokers] = 0; /* the broker holds this partition already */
        }
    }
    bool fits = judge(metadata, added, problem);
    memory_free(added);
    return fits;
}
