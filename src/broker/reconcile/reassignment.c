/* SPDX-License-Identifier: Apache-2.0
 *
 * reassignment.c -- see reassignment.h.
 *
 * Every membership entry carries the partition's version that it follows.  A leader whose copy of
 * the metadata has an older version changes nothing, so no leader undoes the last membership of a
 * reassignment.  When that membership is committed, the controller records the reassignment as
 * complete.  Only this record lets the brokers of the removed replicas delete them.
 */
#include "broker/reconcile/reassignment.h"

#include "base/trace.h"
#include "broker/controller/controller.h"
#include "broker/controller/membership_step.h"
#include "broker/peer/peer_link.h"
#include "broker/route/shard_call.h"
#include "broker/state/broker_process.h"
#include "wire/complete_reassignment.h"

#include <inttypes.h>

/* ---- Recording the completion: controller leader ---- */

static void recorded(void *context, enum wire_error error, const struct cluster_change *change)
{
    (void)context;
    (void)error; /* the group's leader reports again until the metadata shows the completion */
    (void)change;
}

void reassignment_record_completion(struct broker_shard *shard, uint64_t raft_group_id,
                                    uint32_t assignment_version)
{
    if (!controller_is_leader(shard)) {
        return;
    }
    struct wire_writer record;
    struct cluster_problem problem;
    wire_writer_init(&record, 32);
    cluster_plan_complete_reassignment(shard->metadata, raft_group_id, assignment_version, &record,
                                       &problem);
    if (problem.error != WIRE_ERROR_NONE) {
        wire_writer_free(&record);
        return; /* recorded before, or a later reassignment has begun */
    }
    controller_propose(shard, &record, recorded, NULL);
}

/* ---- Reporting the completion: leader of the group ---- */

struct completion {
    uint64_t raft_group_id;
    uint32_t assignment_version;
};

static void record_completion(struct broker_shard *shard, const void *data)
{
    const struct completion *completion = data;
    reassignment_record_completion(shard, completion->raft_group_id,
                                   completion->assignment_version);
}

static void report_completion(struct broker_shard *shard, uint64_t raft_group_id,
                              uint32_t assignment_version)
{
    uint32_t leader = controller_leader(shard);
    if (leader == shard->broker_id) {
        const struct completion completion = {raft_group_id, assignment_version};
        shard_notify(shard, 0, record_completion, &completion, sizeof completion);
        return;
    }
    struct complete_reassignment_request request;
    complete_reassignment_request_init(&request);
    request.raft_group_id = (int64_t)raft_group_id;
    request.assignment_version = assignment_version;
    /* The next pass reports again if this request gets lost. */
    (void)peer_link_notify(shard->links, leader, COMPLETE_REASSIGNMENT_TYPE,
                           complete_reassignment_request_encode, &request);
}

/* ---- One step of one group ---- */

struct move {
    struct broker_shard *shard;
    struct replica_group *group;
    const struct cluster_partition *partition;
    struct replica_group_view view;
};

static bool is_wanted(const struct cluster_partition *partition, uint32_t broker_id)
{
    uint32_t position = 0;
    return cluster_partition_find_replica(partition, broker_id, &position) &&
           cluster_partition_wants(partition, position);
}

static bool all_wanted_vote(const struct move *move)
{
    const struct cluster_partition *partition = move->partition;
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        if (cluster_partition_wants(partition, i) &&
            member_role_of(&move->view, partition->replicas[i], NULL) != MEMBER_VOTER) {
            return false;
        }
    }
    return true;
}

/* Returns a member that the metadata does not want, or 0.  Prefers a member that does not answer,
 * because the group loses least with it, and takes this broker last. */
static uint32_t unwanted_member(const struct move *move)
{
    uint32_t found = 0;
    for (uint32_t i = 0; i < move->view.member_count; i++) {
        const struct replica_member_view *member = &move->view.members[i];
        if (is_wanted(move->partition, member->node_id)) {
            continue;
        }
        if (!member->is_active) {
            return member->node_id;
        }
        found = found == 0 || found == move->shard->broker_id ? member->node_id : found;
    }
    return found;
}

/* Picks at random one of the wanted replicas that have caught up; returns 0 when there is none.  A
 * fixed choice could be a damaged replica, which would transfer the leadership back each time. */
static uint32_t draw_successor(const struct move *move)
{
    const struct cluster_partition *partition = move->partition;
    uint32_t successor = 0;
    uint64_t candidates = 0;
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        const struct replica_member_view *member = NULL;
        uint32_t broker_id = partition->replicas[i];
        if (cluster_partition_wants(partition, i) &&
            member_role_of(&move->view, broker_id, &member) == MEMBER_VOTER &&
            member_is_caught_up(&move->view, member) &&
            io_random(move->shard->loop) % ++candidates == 0) {
            successor = broker_id;
        }
    }
    return successor;
}

static void transfer_leadership(struct move *move)
{
    uint32_t successor = draw_successor(move);
    if (successor != 0 && replica_transfer_leadership(move->group, successor) == REPLICA_OK) {
        trace_info("Transferring leadership of group %" PRIu64 " to broker %" PRIu32
                   ": the replica on this broker is reassigned",
                   move->view.raft_group_id, successor);
    }
}

static void take_step(struct move *move)
{
    const struct cluster_partition *partition = move->partition;
    uint32_t own_id = move->shard->broker_id;
    if (!move->view.is_membership_committed ||
        move->view.membership_version > partition->assignment_version || !all_wanted_vote(move)) {
        return;
    }
    uint32_t unwanted = unwanted_member(move);
    if (unwanted == own_id) {
        transfer_leadership(move);
    } else if (unwanted != 0) {
        (void)membership_propose_step(move->group, &move->view, unwanted, MEMBER_NONE,
                                      partition->assignment_version);
    } else if (!cluster_partition_is_moving(partition) || !is_wanted(partition, own_id)) {
        return; /* nothing moves, or this leader was removed and is about to step down */
    } else if (move->view.membership_version < partition->assignment_version) {
        /* The same members once more, with the version that the completion has to prove. */
        (void)membership_propose_step(move->group, &move->view, own_id, MEMBER_VOTER,
                                      partition->assignment_version);
    } else {
        report_completion(move->shard, move->view.raft_group_id, partition->assignment_version);
    }
}

/* ---- All groups ---- */

bool reassignment_pass(struct broker_shard *shard)
{
    struct replica_group *group = NULL;
    size_t position = 0;
    bool is_moving = false;
    while ((group = replica_group_next(shard->replicas, &position)) != NULL) {
        const struct cluster_topic *topic = NULL;
        uint32_t number = 0;
        if (!cluster_group_find(shard->metadata, replica_group_id(group), &topic, &number)) {
            continue;
        }
        const struct cluster_partition *partition = &topic->partitions[number];
        is_moving = is_moving || cluster_partition_is_moving(partition);
        if (replica_leadership(group).is_leader) {
            struct move move = {.shard = shard, .group = group, .partition = partition};
            replica_group_view(group, &move.view);
            take_step(&move);
        }
    }
    return is_moving;
}
