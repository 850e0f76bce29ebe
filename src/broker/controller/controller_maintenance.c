/* SPDX-License-Identifier: Apache-2.0
 *
 * controller_maintenance.c -- see controller_maintenance.h.
 */
#include "broker/controller/controller_maintenance.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/controller/controller.h"
#include "broker/controller/controller_applier.h"
#include "broker/controller/controller_members.h"
#include "broker/controller/feature_levels.h"
#include "broker/controller/lost_brokers.h"
#include "broker/controller/missing_votes.h"
#include "broker/peer/live_brokers.h"
#include "broker/peer/peer_link.h"
#include "broker/state/broker_process.h"
#include "wire/readmit_replica.h"

#include <inttypes.h>

#define PASS_NS 200000000ull
#define WITHDRAWN_NS 5000000000ull

struct controller_maintenance {
    struct broker_shard *shard;
    uint32_t lost;               /* broker id of a voter that lost its disk; 0: none */
    uint32_t withdrawn;          /* broker id of a member whose replica is damaged; 0: none */
    uint64_t withdrawn_until_ns; /* unless that broker asks again */
    uint32_t pending_records;    /* proposed records */
    struct lost_brokers lost_brokers;
    struct missing_votes missing_votes;
    bool has_observers;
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

/* Brokers that find no place in the membership are observers.  A replica without a leader may know
 * them only by their links, and needs them for a recovery. */
static void keep_observers(struct controller_maintenance *maintenance)
{
    struct broker_shard *shard = maintenance->shard;
    struct replica_group *group = replica_group_find(shard->replicas, CLUSTER_CONTROLLER_GROUP_ID);
    uint32_t ids[CLUSTER_BROKERS_MAX];
    uint32_t count = 0;
    size_t position = 0;
    const struct peer_status *peer = NULL;
    while (count < CLUSTER_BROKERS_MAX &&
           (peer = peer_links_next(shard->links, &position)) != NULL) {
        if (peer->broker_id != maintenance->withdrawn &&
            (cluster_broker_find(shard->metadata, peer->broker_id) != NULL ||
             (!shard->metadata_is_loaded && peer->is_attached))) {
            ids[count++] = peer->broker_id;
        }
    }
    count = count >= RAFT_MEMBERS_MAX ? count : 0;
    if (group != NULL && (count > 0 || maintenance->has_observers)) {
        replica_group_set_observers(group, ids, count);
        maintenance->has_observers = count > 0;
    }
}

static enum controller_standing standing_of(const void *shard, uint32_t broker_id)
{
    if (broker_is_long_down(shard, broker_id)) {
        return CONTROLLER_STANDING_DEAD;
    }
    return broker_is_live(shard, broker_id) ? CONTROLLER_STANDING_LIVE : CONTROLLER_STANDING_DOWN;
}

static void keep_members(struct controller_maintenance *maintenance)
{
    struct broker_shard *shard = maintenance->shard;
    struct replica_group_view view;
    struct controller_members_step step;
    replica_group_view(shard->controller->group, &view);
    if (view.leader != shard->broker_id) {
        return; /* the leadership was lost in this turn, and controller_is_leader() lags */
    }
    if (maintenance->lost != 0 && member_role_of(&view, maintenance->lost, NULL) != MEMBER_VOTER) {
        maintenance->lost = 0;
    }
    if (io_now_ns(shard->loop) >= maintenance->withdrawn_until_ns) {
        maintenance->withdrawn = 0;
    }
    const struct controller_members_news news = {maintenance->lost, maintenance->withdrawn,
                                                 standing_of, shard};
    if (view.is_membership_committed &&
        controller_members_next(shard->metadata, &view, &news, &step)) {
        take_step(shard, &view, &step);
    }
}

/* ---- Brokers that are being decommissioned ---- */

static void recorded(void *context, enum wire_error error, const struct cluster_change *change)
{
    struct controller_maintenance *maintenance = context;
    (void)change;
    maintenance->pending_records--;
    if (error != WIRE_ERROR_NONE) {
        trace_debug("a record of the controller leader was not committed: %s",
                    wire_error_text(error));
    }
}

/* Proposes the record.  Logs once why there is none. */
static void propose(struct controller_maintenance *maintenance, struct wire_writer *record,
                    const struct cluster_problem *problem)
{
    if (problem->error == WIRE_ERROR_NONE) {
        maintenance->pending_records++;
        maintenance->is_stuck_logged = false;
        controller_propose(maintenance->shard, record, recorded, maintenance);
        return;
    }
    wire_writer_free(record);
    if (!maintenance->is_stuck_logged) {
        maintenance->is_stuck_logged = true;
        trace_warn("a broker that is being decommissioned cannot leave yet: %s", problem->message);
    }
}

/* Returns true when the broker has no vote and can learn from the controller log that it was
 * unregistered.  A former voter first has to become a learner that responds.  A broker that is down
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
    /* An observer learns it when it misses its leader and registers again. */
    return view.member_count == RAFT_MEMBERS_MAX || !broker_is_live(shard, broker_id);
}

/* Unregisters the broker if it has no replicas left and may go. */
static void unregister(struct controller_maintenance *maintenance, uint32_t broker_id)
{
    struct broker_shard *shard = maintenance->shard;
    if (!may_go(shard, broker_id) || cluster_broker_replica_count(shard->metadata, broker_id) > 0) {
        return;
    }
    struct wire_writer record;
    struct cluster_problem problem;
    wire_writer_init(&record, 32);
    cluster_plan_unregister_broker(shard->metadata, broker_id, &record, &problem);
    trace_info("Broker %" PRIu32 " has no replicas left and is removed from the cluster",
               broker_id);
    propose(maintenance, &record, &problem);
}

static void help_leavers(struct controller_maintenance *maintenance)
{
    const struct cluster_broker *broker = NULL;
    size_t position = 0;
    while ((broker = cluster_broker_next(maintenance->shard->metadata, &position)) != NULL) {
        if (broker->is_leaving) {
            unregister(maintenance, broker->id);
        }
    }
}

/* The leader acts at CLUSTER_LEVEL_FLOOR at once, and so records that level in an old cluster even
 * if no broker registers. */
static void record_floor(struct controller_maintenance *maintenance)
{
    const struct broker_shard *shard = maintenance->shard;
    if (cluster_broker_count(shard->metadata) > 0 &&
        cluster_feature_recorded_level(shard->metadata, CLUSTER_FEATURE_FLOTILLA) <
            CLUSTER_LEVEL_FLOOR) {
        struct wire_writer record;
        wire_writer_init(&record, 64);
        (void)feature_levels_write_first(shard, &record);
        propose(maintenance, &record, &(struct cluster_problem){0});
    }
}

/* ---- Members that have lost their data ---- */

/* Asks the leader for this broker's vote.  Only the leader knows whether this broker is a voter,
 * because the founding members stand in no log entry. */
static void request_vote(struct broker_shard *shard)
{
    struct controller *controller = shard->controller;
    uint32_t leader = controller_leader(shard);
    if (controller->group == NULL || !replica_group_is_joining(controller->group) || leader == 0 ||
        leader == shard->broker_id) {
        return;
    }
    struct replica_group_view view;
    replica_group_view(controller->group, &view);
    if (view.member_count == RAFT_MEMBERS_MAX &&
        member_role_of(&view, shard->broker_id, NULL) == MEMBER_NONE) {
        return; /* an observer has no vote to ask for */
    }
    struct readmit_replica_request request;
    readmit_replica_request_init(&request);
    request.raft_group_id = CLUSTER_CONTROLLER_GROUP_ID;
    /* The next pass asks again if this request gets lost. */
    (void)peer_link_notify(shard->links, leader, READMIT_REPLICA_TYPE,
                           readmit_replica_request_encode, &request);
}

void controller_maintenance_note_lost(struct controller_maintenance *maintenance,
                                      uint32_t broker_id)
{
    if (maintenance->withdrawn == broker_id) {
        maintenance->withdrawn = 0; /* an empty replica has replaced the damaged one */
    }
    const struct broker_shard *shard = maintenance->shard;
    if (controller_is_leader(shard) && shard->controller->group != NULL &&
        member_has_lost_vote(shard->controller->group, broker_id)) {
        maintenance->lost = broker_id; /* the next pass forgets it if it is no voter */
    }
}

/* A registered broker is normally added again at once.  But acknowledgements of the damaged replica
 * must not count for the empty one.  So the leader keeps the broker out while it asks, until its
 * empty replica asks for a vote. */
bool controller_maintenance_withdraw(struct controller_maintenance *maintenance, uint32_t broker_id)
{
    uint64_t now_ns = io_now_ns(maintenance->shard->loop);
    bool is_other_withdrawn = maintenance->withdrawn != 0 && maintenance->withdrawn != broker_id &&
                              now_ns < maintenance->withdrawn_until_ns;
    struct replica_group_view view;
    if (!controller_view(maintenance->shard, &view) || is_other_withdrawn) {
        return false;
    }
    if (maintenance->withdrawn != broker_id) {
        trace_warn("group %d: replacing the damaged replica on broker %" PRIu32,
                   CLUSTER_CONTROLLER_GROUP_ID, broker_id);
    }
    maintenance->withdrawn = broker_id;
    maintenance->withdrawn_until_ns = now_ns + WITHDRAWN_NS;
    return view.is_membership_committed && member_role_of(&view, broker_id, NULL) == MEMBER_NONE;
}

/* ---- Start and stop ---- */

static void pass_due(struct broker_shard *shard)
{
    struct controller_maintenance *maintenance = shard->controller_maintenance;
    lost_brokers_pass(&maintenance->lost_brokers);
    keep_observers(maintenance);
    missing_votes_pass(&maintenance->missing_votes);
    if (!controller_is_leader(shard)) {
        maintenance->lost = 0;
        maintenance->withdrawn = 0;
        request_vote(shard);
    } else if (maintenance->pending_records == 0) {
        keep_members(maintenance);
        help_leavers(maintenance);
        record_floor(maintenance);
    }
}

static void controller_maintenance_new(struct broker_shard *shard)
{
    struct controller_maintenance *maintenance = memory_allocate_zeroed(sizeof *maintenance);
    maintenance->shard = shard;
    maintenance->lost_brokers.shard = shard;
    maintenance->missing_votes.shard = shard;
    shard->controller_maintenance = maintenance;
}

static bool controller_maintenance_is_idle(const struct broker_shard *shard)
{
    const struct controller_maintenance *maintenance = shard->controller_maintenance;
    return maintenance->pending_records == 0 && lost_brokers_is_idle(&maintenance->lost_brokers) &&
           missing_votes_is_idle(&maintenance->missing_votes);
}

static void controller_maintenance_free(struct broker_shard *shard)
{
    require(controller_maintenance_is_idle(shard));
    given_up_keeper_free(&shard->controller_maintenance->lost_brokers.keeper);
    memory_free(shard->controller_maintenance);
}

const struct shard_service controller_maintenance_service = {
    .name = "controller_maintenance",
    .is_for_shard_0 = true,
    .make = controller_maintenance_new,
    .tick = pass_due,
    .tick_ns = PASS_NS,
    .is_idle = controller_maintenance_is_idle,
    .free = controller_maintenance_free,
};
