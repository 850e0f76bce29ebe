/* SPDX-License-Identifier: Apache-2.0
 *
 * read_replica.c -- see read_replica.h.
 */
#include "broker/partition/read_replica.h"

#include "base/array.h"
#include "base/assert.h"
#include "broker/partition/partition_state.h"
#include "broker/peer/live_brokers.h"
#include "broker/route/leader_table.h"
#include "broker/state/broker_shard.h"

static bool stands_in(const struct broker_shard *shard, uint32_t broker_id, struct wire_string rack)
{
    const struct cluster_broker *broker = cluster_broker_find(shard->metadata, broker_id);
    return broker != NULL && wire_string_equal(rack, broker->rack);
}

/* A client would wait at a follower that gets no new records.  Leader and follower both ask this,
 * because the client returns to the leader only after an error. */
static bool keeps_up(const struct partition *partition, uint32_t broker_id)
{
    const struct broker_shard *shard = partition->shard;
    const struct leader_in_sync in_sync =
        leader_table_in_sync(shard->leaders, partition->spec.raft_group_id);
    return fitness_serves_reads(broker_fitness(shard, broker_id)) &&
           (in_sync.count == 0 || array_has_id(in_sync.broker_ids, in_sync.count, broker_id));
}

/* Each replica deletes old segments at its own time.  A follower may already have deleted the
 * records that a client wants, and would send the client back here, again and again.  So the leader
 * itself serves records that will be deleted soon: the oldest quarter of a log whose beginning has
 * been deleted. */
static bool is_kept_by_all(const struct partition *partition, int64_t offset)
{
    const struct topic_limits *retention = &partition->rules.retention;
    bool is_cut = partition->rules.tiers ||
                  (!partition->rules.is_mirror && (retention->ms >= 0 || retention->bytes >= 0));
    int64_t start = (int64_t)log_start_offset(replica_group_log(partition->group));
    int64_t end = (int64_t)replica_high_watermark(partition->group);
    return offset >= start && (!is_cut || offset - start >= (end - start) / 4);
}

uint32_t read_replica_choose(const struct partition *partition, struct wire_string rack,
                             int64_t offset)
{
    const struct broker_shard *shard = partition->shard;
    require(partition->leadership.is_leader);
    if (!shard->config->enable_follower_read || rack.length <= 0 ||
        stands_in(shard, shard->broker_id, rack) || !is_kept_by_all(partition, offset)) {
        return 0;
    }
    struct replica_group_view view;
    replica_group_view(partition->group, &view);
    uint64_t index = log_index_before(replica_group_log(partition->group), (uint64_t)offset);
    const struct replica_member_view *best = NULL;
    for (uint32_t i = 0; i < view.member_count; i++) {
        const struct replica_member_view *member = &view.members[i];
        bool can = member->node_id != shard->broker_id && member->is_voter && member->is_active &&
                   member->match_index >= index;
        if (can && (best == NULL || member->match_index > best->match_index) &&
            stands_in(shard, member->node_id, rack) && broker_is_live(shard, member->node_id) &&
            keeps_up(partition, member->node_id)) {
            best = member;
        }
    }
    return best == NULL ? 0 : best->node_id;
}

bool read_replica_may_serve(const struct partition *partition)
{
    const struct broker_shard *shard = partition->shard;
    return shard->config->enable_follower_read && partition->state == PARTITION_RUNNING &&
           partition->leadership.leader != 0 && partition->leadership.leader != shard->broker_id &&
           !replica_group_is_joining(partition->group) && keeps_up(partition, shard->broker_id);
}
