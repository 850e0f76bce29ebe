/* SPDX-License-Identifier: Apache-2.0
 *
 * check_replicas.c -- compares the files of a partition's replicas when the cluster is at rest.
 *
 * - replica-divergence: two replicas differ in a batch that both hold below the high watermark.
 *   replica_files.c reports a gap between batches under the same name.
 * - trim-lost: a replica starts below the offset of an acknowledged DeleteRecords.
 */
#include "cluster_sim/check.h"

#include "base/assert.h"
#include "base/crc32c.h"
#include "base/map.h"
#include "base/memory.h"
#include "broker/broker.h"
#include "cluster/cluster.h"
#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/replica_files.h"
#include "cluster_sim/rest.h"
#include "log/state.h"

#include <string.h>

/* The batches of the first host that was read. */
struct held_batch {
    uint32_t crc;
    uint32_t host;
};

static void compare(const struct replica_files *files, const struct wire_batch *batch)
{
    struct map *batches = files->context; /* maps base offset + 1 to struct held_batch */
    uint32_t crc = crc32c(0, batch->data, batch->total_bytes);
    uint64_t key = (uint64_t)batch->base_offset + 1;
    struct held_batch *held = map_get(batches, key);
    if (held == NULL) {
        held = memory_allocate(sizeof *held);
        *held = (struct held_batch){crc, files->host};
        (void)map_put(batches, key, held);
    } else if (held->crc != crc) {
        sim_world_fail(files->sim->world,
                       "replica-divergence: group %lu at offset %ld: brokers %u and %u differ",
                       (unsigned long)files->raft_group_id, (long)batch->base_offset, held->host,
                       files->host);
    }
}

static void check_group(struct cluster_sim *sim, uint64_t raft_group_id)
{
    struct map batches;
    struct held_batch *held;
    size_t position = 0;
    map_init(&batches);
    for (uint32_t i = 1; i <= sim->swarm.brokers; i++) {
        (void)replica_files_read(sim, i, raft_group_id, false, compare, &batches);
    }
    while ((held = map_next(&batches, &position)) != NULL) {
        memory_free(held);
    }
    map_free(&batches);
}

static void check_trimmed_everywhere(struct cluster_sim *sim, uint64_t raft_group_id,
                                     const struct history_topic *topic, uint32_t partition)
{
    int64_t trimmed = topic->partitions[partition].trim_acked;
    for (uint32_t i = 1; i <= sim->swarm.brokers; i++) {
        struct broker *broker = sim_host_broker(sim->hosts[i]);
        struct replica_group *group =
            broker == NULL ? NULL : rest_find_group(broker, raft_group_id);
        if (group != NULL && (int64_t)log_start_offset(replica_group_log(group)) < trimmed) {
            sim_world_fail(sim->world,
                           "trim-lost: %s-%u: broker %u begins at %lu, below %ld, which was told "
                           "to be deleted",
                           topic->name, partition, i,
                           (unsigned long)log_start_offset(replica_group_log(group)),
                           (long)trimmed);
        }
    }
}

static const struct history_topic *find_history(const struct cluster_sim *sim,
                                                const struct uuid *id)
{
    for (uint32_t i = 0; i < sim->history.topic_count; i++) {
        if (uuid_equal(&sim->history.topics[i].id, id)) {
            return &sim->history.topics[i];
        }
    }
    return NULL;
}

static bool has_closed_a_segment(const struct cluster_sim *sim, uint64_t raft_group_id)
{
    for (uint32_t i = 1; i <= sim->swarm.brokers; i++) {
        struct broker *broker = sim_host_broker(sim->hosts[i]);
        struct replica_group *group =
            broker == NULL ? NULL : rest_find_group(broker, raft_group_id);
        if (group != NULL && log_active(replica_group_log(group))->base_offset > 0) {
            return true;
        }
    }
    return false;
}

/* The internal topics are compacted once a segment is closed.  Within a world, that takes a clock
 * that was weeks ahead, or a failed read of the segment's first timestamp. */
static bool may_be_compacted(const struct cluster_sim *sim, const struct cluster_topic *topic,
                             uint64_t raft_group_id)
{
    return topic->is_internal &&
           (sim->swarm.has[SWARM_CLOCK_AHEAD] ||
            (sim->swarm.has[SWARM_DISK_ERROR] && has_closed_a_segment(sim, raft_group_id)));
}

static void check_topic(struct cluster_sim *sim, const struct cluster_topic *topic)
{
    const struct history_topic *known = find_history(sim, &topic->id);
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        uint64_t raft_group_id = topic->partitions[i].raft_group_id;
        if (known != NULL && known->key_count > 0) {
            check_compacted_equal(sim, raft_group_id, known->keeps_tombstones);
        } else if (sim->pipeline == NULL || !pipeline_compacts(sim->pipeline, &topic->id)) {
            if (may_be_compacted(sim, topic, raft_group_id)) {
                check_compacted_equal(sim, raft_group_id, false);
            } else {
                check_group(sim, raft_group_id);
            }
        }
        if (known != NULL) {
            check_trimmed_everywhere(sim, raft_group_id, known, i);
        }
    }
}

void check_replicas_equal(struct cluster_sim *sim)
{
    const struct cluster_metadata *metadata = NULL;
    for (uint32_t i = 1; i <= sim->swarm.brokers && metadata == NULL; i++) {
        struct broker *broker = sim_host_broker(sim->hosts[i]);
        metadata = broker == NULL ? NULL : broker_shard_at(broker, 0)->metadata;
    }
    require(metadata != NULL);
    const struct cluster_topic *topic;
    size_t position = 0;
    while ((topic = cluster_topic_next(metadata, &position)) != NULL) {
        check_topic(sim, topic);
    }
}
