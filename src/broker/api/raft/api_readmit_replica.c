/* SPDX-License-Identifier: Apache-2.0
 *
 * api_readmit_replica.c -- ReadmitReplica (1008): a replica that should have a vote and has none
 * asks the leader for it.
 *
 * The leader makes the replica a learner, and a voter when it has caught up.  A replica that lost
 * its disk may still be a voter, and may have forgotten a vote.  The leader removes it first, so
 * that the forgotten vote cannot count (docs/internals/design/consensus.md).  Each request leads to
 * at most one change; the broker asks again for the next one (readmission.h).
 *
 * Locality: shard 0; the change on the shard of the group.
 */
#include "base/assert.h"
#include "broker/api/api.h"
#include "broker/controller/controller_maintenance.h"
#include "broker/controller/membership_step.h"
#include "broker/route/shard_call.h"
#include "broker/state/broker_process.h"
#include "wire/readmit_replica.h"

struct readmission {
    uint64_t raft_group_id;
    uint32_t broker_id;
    uint32_t placement;
    bool may_vote;
};

/* Returns the partition if the metadata wants exactly this replica of it, else NULL. */
static const struct cluster_partition *wanting_partition(const struct broker_shard *shard,
                                                         const struct readmission *readmission)
{
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    uint32_t position = 0;
    if (!cluster_group_find(shard->metadata, readmission->raft_group_id, &topic, &number)) {
        return NULL;
    }
    const struct cluster_partition *partition = &topic->partitions[number];
    bool is_wanted = cluster_partition_find_replica(partition, readmission->broker_id, &position) &&
                     cluster_partition_wants(partition, position) &&
                     partition->placements[position] == readmission->placement;
    return is_wanted ? partition : NULL;
}

/* Returns false when the broker keeps its role for now. */
static bool next_role(const struct replica_group_view *view, const struct readmission *readmission,
                      bool has_lost_vote, enum member_role *next)
{
    const struct replica_member_view *member = NULL;
    switch (member_role_of(view, readmission->broker_id, &member)) {
    case MEMBER_NONE:
        *next = MEMBER_LEARNER;
        return true;
    case MEMBER_LEARNER:
        *next = MEMBER_VOTER;
        return readmission->may_vote && member_is_caught_up(view, member);
    case MEMBER_VOTER:
        *next = MEMBER_NONE;
        return !readmission->may_vote && has_lost_vote;
    }
    unreachable_code();
}

static void readmit(struct broker_shard *shard, const void *data)
{
    const struct readmission *readmission = data;
    struct replica_group *group = replica_group_find(shard->replicas, readmission->raft_group_id);
    const struct cluster_partition *partition = wanting_partition(shard, readmission);
    if (group == NULL || partition == NULL) {
        return;
    }
    struct replica_group_view view;
    enum member_role next = MEMBER_NONE;
    replica_group_view(group, &view);
    if (view.leader != shard->broker_id) {
        return;
    }
    bool has_lost_vote = member_has_lost_vote(group, readmission->broker_id);
    if (view.membership_version <= partition->assignment_version &&
        next_role(&view, readmission, has_lost_vote, &next)) {
        replica_group_expect(group, readmission->broker_id, readmission->placement);
        (void)membership_propose_step(group, &view, readmission->broker_id, next,
                                      partition->assignment_version);
    }
}

void api_readmit_replica(struct request *request, struct readmit_replica_request *body)
{
    if (body->raft_group_id == CLUSTER_CONTROLLER_GROUP_ID) {
        controller_maintenance_note_lost(request->shard->controller_maintenance,
                                         request->peer_broker_id);
    } else if (body->raft_group_id >= CLUSTER_FIRST_PARTITION_GROUP_ID) {
        const struct readmission readmission = {.raft_group_id = (uint64_t)body->raft_group_id,
                                                .broker_id = request->peer_broker_id,
                                                .placement = body->placement,
                                                .may_vote = body->may_vote};
        shard_notify(request->shard, shard_of_raft_group(request->shard, readmission.raft_group_id),
                     readmit, &readmission, sizeof readmission);
    }
    request_end(request);
}
