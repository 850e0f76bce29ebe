/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_status.c -- see partition_status.h.
 *
 * Locality: the shard of the request.
 */
#include "broker/api/topic/partition_status.h"

#include "base/array.h"
#include "base/assert.h"
#include "broker/api/leader_endpoints.h"
#include "broker/connection/request.h"
#include "broker/peer/live_brokers.h"
#include "broker/route/leader_table.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"

bool partition_status_get(const struct broker_shard *shard,
                          const struct cluster_partition *partition, struct arena *arena,
                          struct partition_status *status)
{
    require(partition->replica_count <= CLUSTER_REPLICAS_MAX);
    uint32_t count = partition->replica_count;
    int32_t *ids = arena_allocate_array(arena, 3 * (size_t)count, sizeof(int32_t));
    if (ids == NULL) {
        return false;
    }
    struct topic_place_leader leader = topic_place_leader(shard, partition->raft_group_id);
    *status = (struct partition_status){
        .error = leader.id < 0 ? WIRE_ERROR_LEADER_NOT_AVAILABLE : WIRE_ERROR_NONE,
        .leader = leader.id,
        .leader_epoch = leader.epoch,
        .replicas = ids,
        .in_sync = ids + count,
        .offline = ids + 2 * (size_t)count,
        .replica_count = (int32_t)count,
    };
    struct leader_in_sync in_sync = leader_table_in_sync(shard->leaders, partition->raft_group_id);
    for (uint32_t i = 0; i < count; i++) {
        int32_t id = (int32_t)partition->replicas[i];
        ids[i] = id;
        if (id != leader.id && !broker_is_running(shard, partition->replicas[i])) {
            status->offline[status->offline_count++] = id;
        } else if (id == leader.id ||
                   array_has_id(in_sync.broker_ids, in_sync.count, partition->replicas[i])) {
            status->in_sync[status->in_sync_count++] = id;
        }
    }
    return true;
}

bool partition_status_for(struct request *request, const struct cluster_partition *partition,
                          struct partition_status *status)
{
    if (!partition_status_get(request->shard, partition, &request->arena, status)) {
        return false;
    }
    if (status->leader >= 0 && !leader_endpoints_reach(request, (uint32_t)status->leader)) {
        status->error = WIRE_ERROR_LISTENER_NOT_FOUND;
        status->leader = -1;
    }
    return true;
}
