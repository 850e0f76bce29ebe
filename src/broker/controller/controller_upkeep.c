/* SPDX-License-Identifier: Apache-2.0
 *
 * controller_upkeep.c -- see controller_upkeep.h.
 */
#include "broker/controller/controller_upkeep.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/controller/controller.h"
#include "broker/controller/controller_applier.h"
#include "broker/controller/controller_members.h"
#include "broker/controller/lost_brokers.h"
#include "broker/controller/missing_votes.h"
#include "broker/peer/live_brokers.h"
#include "broker/peer/peer_link.h"
#include "broker/state/broker_process.h"
#include "wire/readmit_replica.h"

#include <inttypes.h>

#define PASS_NS 200000000ull
#define WITHDRAWN_NS 5000000000ull
#define MOVES_MAX 16 /* partitions that move off leaving brokers at the same time */

struct controller_upkeep {
    struct broker_shard *shard;
    uint32_t lost;               /* broker id of a voter that lost its disk; 0: none */
    uint32_t withdrawn;          /* broker id of a member whose replica is damaged; 0: none */
    uint64_t withdrawn_until_ns; /* unless that broker asks again */
    uint32_t under_way;          /* proposed records */
    struct lost_brokers lost_brokers;
    struct missing_votes missing_votes;
    bool is_full_logged;  /* the group can have no more members */
    bool is_stuck_logged; /* a leaving broker cannot leave yet */
};

/* ---- The controller group ---- */

static void take_step(struct broker_shard *shard, const struct replica_group_view *view,
                      const struct controller_members_step *step)
{
    struct replica_group *group = shard->controller->group;
    if (!step->is_transfer) {
        (void)membership_propose_step(group, view, step->broker_id, step->role,
                                      view->membership_version);
    } else if (replica_transfer_leadership(group, step->broker_id) == REPLICA_OK) {
        trace_info("Transferring leadership of the controller group to broker %" PRIu32
                   ": this broker is to leave the group",
                   step->broker_id);
    }
}

static void keep_members(struct controller_upkeep *upkeep)
{
    struct broker_shard *shard = upkeep->shard;
    struct replica_group_view view;
    struct controller_members_step step;
    replica_group_view(shard->controller->group, &view);
    if (view.leader != shard->broker_id) {
        return; /* the leadership was lost in this turn, and controller_is_leader() lags */
    }
    if (upkeep->lost != 0 && member_role_of(&view, upkeep->lost, NULL) != MEMBER_VOTER) {
        upkeep->lost = 0;
    }
    if (io_now_ns(shard->loop) >= upkeep->withdrawn_until_ns) {
        upkeep->withdrawn = 0;
    }
    bool is_full = view.member_count == RAFT_MEMBERS_MAX &&
                   cluster_broker_count(shard->metadata) > RAFT_MEMBERS_MAX;
    if (is_full && !upkeep->is_full_logged) {
        trace_warn("the cluster has more than %d brokers: the others do not get the metadata; "
                   "remove brokers",
                   RAFT_MEMBERS_MAX);
    }
    upkeep->is_full_logged = is_full;
    if (view.is_membership_committed &&
        controller_members_next(shard->metadata, &view, upkeep->lost, upkeep->withdrawn, &step)) {
        take_step(shard, &view, &step);
    }
}

/* ---- Brokers that are being decommissioned ---- */

static void recorded(void *context, enum wire_error error, const struct cluster_change *change)
{
    struct controller_upkeep *upkeep = context;
    (void)change;
    upkeep->under_way--;
    if (error != WIRE_ERROR_NONE) {
        trace_debug("a record about a leaving broker was not committed: %s",
                    wire_error_text(error));
    }
}

/* Proposes the record.  Logs once why there is none. */
static void propose(struct controller_upkeep *upkeep, struct wire_writer *record,
                    const struct cluster_problem *problem)
{
    if (problem->error == WIRE_ERROR_NONE) {
        upkeep->under_way++;
        upkeep->is_stuck_logged = false;
        controller_propose(upkeep->shard, record, recorded, upkeep);
        return;
    }
    wire_writer_free(record);
    if (!upkeep->is_stuck_logged) {
        upkeep->is_stuck_logged = true;
        trace_warn("a broker that is being decommissioned cannot leave yet: %s", problem->message);
    }
}

static void move_replicas(struct controller_upkeep *upkeep)
{
    struct broker_shard *shard = upkeep->shard;
    struct cluster_move moves[MOVES_MAX];
    uint32_t live[CLUSTER_BROKERS_MAX];
    size_t live_count = controller_live_brokers(shard, live, CLUSTER_BROKERS_MAX);
    size_t count = cluster_plan_evacuation(shard->metadata, live, live_count, moves, MOVES_MAX);
    for (size_t i = 0; i < count; i++) {
        struct wire_writer record;
        struct cluster_problem problem;
        wire_writer_init(&record, 128);
        cluster_plan_reassign_partition(shard->metadata, &moves[i].topic_id,
                                        moves[i].target.partition, &moves[i].target, live,
                                        live_count, &record, &problem);
        propose(upkeep, &record, &problem);
    }
}

/* Returns true when the broker has no vote and can learn from the controller log that it was
 * unregistered.  A former voter first has to become a learner that answers.  A broker that is down
 * learns it at its next start, when its registration is refused. */
static bool may_go(struct broker_shard *shard, uint32_t broker_id)
{
    struct replica_group_view view;
    replica_group_view(shard->controller->group, &view);
    for (uint32_t i = 0; i < view.member_count; i++) {
        const struct replica_member_view *member = &view.members[i];
        if (member->node_id == broker_id) {
            return !member->is_voter && (member->is_active || !broker_is_live(shard, broker_id));
        }
    }
    return view.member_count == RAFT_MEMBERS_MAX || !broker_is_live(shard, broker_id);
}

/* Unregisters the broker if it has no replicas left and may go. */
static void unregister(struct controller_upkeep *upkeep, uint32_t broker_id)
{
    struct broker_shard *shard = upkeep->shard;
    if (!may_go(shard, broker_id) || cluster_broker_replica_count(shard->metadata, broker_id) > 0) {
        return;
    }
    struct wire_writer record;
    struct cluster_problem problem;
    wire_writer_init(&record, 32);
    cluster_plan_unregister_broker(shard->metadata, broker_id, &record, &problem);
    trace_info("Broker %" PRIu32 " has no replicas left and is removed from the cluster",
               broker_id);
    propose(upkeep, &record, &problem);
}

static void help_leavers(struct controller_upkeep *upkeep)
{
    const struct cluster_broker *broker = NULL;
    size_t position = 0;
    bool is_one_leaving = false;
    while ((broker = cluster_broker_next(upkeep->shard->metadata, &position)) != NULL) {
        if (broker->is_leaving) {
            is_one_leaving = true;
            unregister(upkeep, broker->id);
        }
    }
    if (is_one_leaving) {
        move_replicas(upkeep);
    }
}

/* ---- Members that have lost their data ---- */

/* Asks the leader for this broker's vote.  Only the leader knows whether this broker is a voter,
 * because the founding members stand in no log entry. */
static void ask_for_vote(struct broker_shard *shard)
{
    struct controller *controller = shard->controller;
    uint32_t leader = controller_leader(shard);
    if (controller->group == NULL || !replica_group_is_joining(controller->group) || leader == 0 ||
        leader == shard->broker_id) {
        return;
    }
    struct readmit_replica_request request;
    readmit_replica_request_init(&request);
    request.group_id = CLUSTER_CONTROLLER_GROUP_ID;
    /* The next pass asks again if this request gets lost. */
    (void)peer_link_notify(shard->links, leader, READMIT_REPLICA_TYPE,
                           readmit_replica_request_encode, &request);
}

void controller_upkeep_note_lost(struct controller_upkeep *upkeep, uint32_t broker_id)
{
    if (upkeep->withdrawn == broker_id) {
        upkeep->withdrawn = 0; /* an empty replica has replaced the damaged one */
    }
    if (controller_is_leader(upkeep->shard)) {
        upkeep->lost = broker_id; /* the next pass forgets it if it is no voter */
    }
}

/* A registered broker is normally added again at once.  But acknowledgements of the damaged replica
 * must not count for the empty one.  So the leader keeps the broker out while it asks, until its
 * empty replica asks for a vote. */
bool controller_upkeep_withdraw(struct controller_upkeep *upkeep, uint32_t broker_id)
{
    uint64_t now_ns = io_now_ns(upkeep->shard->loop);
    bool is_other_withdrawn = upkeep->withdrawn != 0 && upkeep->withdrawn != broker_id &&
                              now_ns < upkeep->withdrawn_until_ns;
    struct replica_group_view view;
    if (!controller_view(upkeep->shard, &view) || is_other_withdrawn) {
        return false;
    }
    if (upkeep->withdrawn != broker_id) {
        trace_warn("group %d: replacing the damaged replica on broker %" PRIu32,
                   CLUSTER_CONTROLLER_GROUP_ID, broker_id);
    }
    upkeep->withdrawn = broker_id;
    upkeep->withdrawn_until_ns = now_ns + WITHDRAWN_NS;
    return view.is_membership_committed && member_role_of(&view, broker_id, NULL) == MEMBER_NONE;
}

/* ---- Start and stop ---- */

static void pass_due(struct broker_shard *shard)
{
    struct controller_upkeep *upkeep = shard->controller_upkeep;
    lost_brokers_pass(&upkeep->lost_brokers);
    missing_votes_pass(&upkeep->missing_votes);
    if (!controller_is_leader(shard)) {
        upkeep->lost = 0;
        upkeep->withdrawn = 0;
        ask_for_vote(shard);
    } else if (upkeep->under_way == 0) {
        keep_members(upkeep);
        help_leavers(upkeep);
    }
}

static void controller_upkeep_new(struct broker_shard *shard)
{
    struct controller_upkeep *upkeep = memory_allocate_zeroed(sizeof *upkeep);
    upkeep->shard = shard;
    upkeep->lost_brokers.shard = shard;
    upkeep->missing_votes.shard = shard;
    shard->controller_upkeep = upkeep;
}

static bool controller_upkeep_is_idle(const struct broker_shard *shard)
{
    const struct controller_upkeep *upkeep = shard->controller_upkeep;
    return upkeep->under_way == 0 && lost_brokers_is_idle(&upkeep->lost_brokers) &&
           missing_votes_is_idle(&upkeep->missing_votes);
}

static void controller_upkeep_free(struct broker_shard *shard)
{
    require(controller_upkeep_is_idle(shard));
    given_up_keeper_free(&shard->controller_upkeep->lost_brokers.keeper);
    memory_free(shard->controller_upkeep);
}

const struct shard_service controller_upkeep_service = {
    .is_for_shard_0 = true,
    .make = controller_upkeep_new,
    .tick = pass_due,
    .tick_ns = PASS_NS,
    .is_idle = controller_upkeep_is_idle,
    .free = controller_upkeep_free,
};
