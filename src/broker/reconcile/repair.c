/* SPDX-License-Identifier: Apache-2.0
 *
 * repair.c -- see repair.h.
 *
 * Every repair has a number of its own in its requests.  So a late answer to an earlier repair
 * cannot move the data of the replica that has replaced the damaged one since.
 */
#include "broker/reconcile/repair.h"

#include "base/assert.h"
#include "base/map.h"
#include "base/memory.h"
#include "base/time_units.h"
#include "base/trace.h"
#include "broker/controller/controller.h"
#include "broker/controller/controller_maintenance.h"
#include "broker/controller/membership_step.h"
#include "broker/partition/partition.h"
#include "broker/peer/peer_link.h"
#include "broker/peer/peer_request_frame.h"
#include "broker/reconcile/reconciler.h"
#include "broker/state/broker_process.h"
#include "wire/withdraw_replica.h"

#include <inttypes.h>
#include <stdio.h>

#define CONTROLLER_PASS_NS 200000000ull
#define TRANSFER_PAUSE_NS (2 * NS_PER_SECOND)

/* The repair of one damaged replica of this broker. */
struct repair {
    struct repairs *repairs;
    uint64_t raft_group_id;
    struct partition_spec spec; /* zero for the controller group */
    int64_t number;             /* number of this repair in its requests */
    uint64_t next_transfer_ns;  /* earliest time of the next transfer of leadership */
    bool is_moving;             /* the quarantine has begun */
    bool is_logged;
};

struct repairs {
    struct broker_shard *shard;
    struct map by_group; /* struct repair */
    uint32_t moving;
    bool gave_up_leadership; /* a damaged replica has led since repairs_gave_up_leadership() */
    bool is_stopping;
};

static bool is_controller(const struct repair *repair)
{
    return repair->raft_group_id == CLUSTER_CONTROLLER_GROUP_ID;
}

static struct buf *withdrawal(uint64_t raft_group_id, int64_t ask, bool is_out)
{
    struct withdraw_replica_request request;
    struct wire_writer writer;
    withdraw_replica_request_init(&request);
    request.raft_group_id = (int64_t)raft_group_id;
    request.number = ask;
    request.is_out = is_out;
    peer_request_frame_begin(&writer, WITHDRAW_REPLICA_TYPE, 0);
    withdraw_replica_request_encode(&request, 0, &writer);
    return peer_request_frame_take(&writer);
}

static void forget(struct repairs *repairs, uint64_t raft_group_id)
{
    memory_free(map_take(&repairs->by_group, raft_group_id));
}

/* ---- Quarantine ---- */

static void finish(struct repair *repair, enum replica_result result)
{
    struct repairs *repairs = repair->repairs;
    ensure(repairs->moving > 0);
    repairs->moving--;
    if (result != REPLICA_OK && !repairs->is_stopping) {
        trace_warn("group %" PRIu64 ": its damaged replica was not replaced: %s",
                   repair->raft_group_id, replica_result_text(result));
    }
    forget(repairs, repair->raft_group_id);
}

static void partition_started(void *context, enum replica_result result)
{
    struct repair *repair = context;
    struct reconciler *reconciler = repair->repairs->shard->reconciler;
    finish(repair, result);
    reconciler_wake(reconciler);
}

/* Starts the empty replica in any case.  The reconciler removes it when the partition has left this
 * broker meanwhile. */
static void partition_moved(void *context, enum replica_result result)
{
    struct repair *repair = context;
    if (result != REPLICA_OK) {
        partition_started(repair, result);
        return;
    }
    repair->spec.join = true;
    partition_start(repair->repairs->shard, &repair->spec, partition_started, repair);
}

static void controller_moved(void *context, enum replica_result result)
{
    struct repair *repair = context;
    const struct repairs *repairs = repair->repairs;
    finish(repair, result);
    if (!repairs->is_stopping) {
        controller_start_again(repairs->shard);
    }
}

static void replace(struct repair *repair)
{
    struct repairs *repairs = repair->repairs;
    if (repair->is_moving || repairs->is_stopping ||
        !replica_group_may_be_quarantined(repairs->shard->replicas, repair->raft_group_id)) {
        return;
    }
    trace_warn("group %" PRIu64 ": replacing the damaged replica here: the other replicas fill an "
               "empty one",
               repair->raft_group_id);
    repair->is_moving = true;
    repairs->moving++;
    if (is_controller(repair)) {
        controller_quarantine(repairs->shard, controller_moved, repair);
    } else {
        partition_quarantine(repairs->shard, &repair->spec, partition_moved, repair);
    }
}

/* ---- The broker of the damaged replica ---- */

/* Returns the repair of the group's replica here, or NULL when this replica is not damaged. */
static struct repair *find_repair(struct repairs *repairs, uint64_t raft_group_id)
{
    struct repair *repair = map_get(&repairs->by_group, raft_group_id);
    if (repair != NULL && repair->is_moving) {
        return repair;
    }
    if (!replica_group_is_damaged(repairs->shard->replicas, raft_group_id)) {
        if (repair != NULL) {
            forget(repairs, raft_group_id);
        }
        return NULL;
    }
    if (repair == NULL) {
        repair = memory_allocate_zeroed(sizeof *repair);
        repair->repairs = repairs;
        repair->raft_group_id = raft_group_id;
        repair->number = (int64_t)(io_random(repairs->shard->loop) >> 1);
        map_put(&repairs->by_group, raft_group_id, repair);
    }
    return repair;
}

static void log_damage(struct repair *repair)
{
    if (repair->is_logged) {
        return;
    }
    repair->is_logged = true;
    char partition[CLUSTER_TOPIC_NAME_BYTES_MAX + 16] = "controller";
    if (!is_controller(repair)) {
        snprintf(partition, sizeof partition, "%s-%" PRIu32, repair->spec.topic,
                 repair->spec.partition);
    }
    trace_error("group %" PRIu64 " (%s): its replica here is damaged%s", repair->raft_group_id,
                partition,
                repair->spec.members.voter_count == 1
                    ? ", and it is the only one; nothing is moved or deleted"
                    : "; it is replaced when the other replicas can do without it");
}

/* Transfers the leadership of the damaged replica to any other one.  A damaged replica may lead
 * without serving, because it cannot apply an entry that it cannot read.  Returns false when it
 * does not lead, or keeps the leadership for TRANSFER_PAUSE_NS.
 *
 * If all voters are damaged, each hands the leadership on.  Without the pause, none would lead for
 * long enough to serve clients, or to give the vote to a refilled replica. */
static bool give_up_leadership(struct repair *repair)
{
    const struct broker_shard *shard = repair->repairs->shard;
    struct replica_group *group = replica_group_find(shard->replicas, repair->raft_group_id);
    if (group == NULL || io_now_ns(shard->loop) < repair->next_transfer_ns) {
        return false;
    }
    enum replica_result result = replica_transfer_leadership(group, 0);
    if (result == REPLICA_OK) {
        repair->next_transfer_ns = io_now_ns(shard->loop) + TRANSFER_PAUSE_NS;
    }
    return result != REPLICA_NOT_LEADER;
}

/* Asks all other replicas, because a removed one does not know the leader.  Replicas that do not
 * lead ignore the request.  A controller replica that cannot be opened knows no members, so its
 * broker asks all brokers. */
static void request_removal(struct repair *repair)
{
    const struct broker_shard *shard = repair->repairs->shard;
    const struct raft_membership *replicas = &repair->spec.members;
    struct buf *frame = withdrawal(repair->raft_group_id, repair->number, false);
    if (is_controller(repair)) {
        peer_links_send(shard->links, frame);
    }
    for (uint32_t i = 0; i < replicas->voter_count; i++) {
        if (replicas->voters[i] != shard->broker_id) {
            (void)peer_link_send(shard->links, replicas->voters[i], frame);
        }
    }
    buf_release(frame);
    log_damage(repair);
}

/* Returns true when the damaged replica led its group. */
static bool attend(struct repair *repair)
{
    if (repair->is_moving) {
        return false;
    }
    if (replica_group_may_go_at_once(repair->repairs->shard->replicas, repair->raft_group_id)) {
        replace(repair);
        return false;
    }
    bool gave_up_leadership = give_up_leadership(repair);
    if (replica_group_may_be_quarantined(repair->repairs->shard->replicas, repair->raft_group_id)) {
        request_removal(repair);
    }
    return gave_up_leadership;
}

bool repairs_attend(struct repairs *repairs, const struct cluster_topic *topic, uint32_t partition)
{
    require(partition < topic->partition_count);
    struct repair *repair = find_repair(repairs, topic->partitions[partition].raft_group_id);
    if (repair == NULL) {
        return false;
    }
    if (!repair->is_moving) {
        /* A reassignment may have changed the replicas since the last pass. */
        reconciler_spec_of(repairs->shard, topic, partition, &repair->spec);
    }
    repairs->gave_up_leadership |= attend(repair);
    return true;
}

static void attend_controller(struct broker_shard *shard)
{
    struct repairs *repairs = shard->repairs;
    struct repair *repair = find_repair(repairs, CLUSTER_CONTROLLER_GROUP_ID);
    if (repair != NULL) {
        (void)attend(repair);
    }
}

bool repairs_gave_up_leadership(struct repairs *repairs)
{
    bool gave_up_leadership = repairs->gave_up_leadership;
    repairs->gave_up_leadership = false;
    return gave_up_leadership;
}

/* ---- The leader of the group ---- */

/* Returns why the partition cannot do without this replica now, or NULL when it can. */
static const char *objection(const struct cluster_partition *partition,
                             const struct replica_group_view *view, uint32_t broker_id)
{
    uint32_t others = 0;
    uint32_t counted = 1; /* this replica, and all that hold the log or should */
    bool is_assigned = false;
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        const struct replica_member_view *member = NULL;
        enum member_role role = member_role_of(view, partition->replicas[i], &member);
        if (partition->replicas[i] == broker_id) {
            is_assigned = true;
            continue;
        }
        /* A reassignment removes such a learner only after all wanted replicas vote. */
        if (role != MEMBER_VOTER && !cluster_partition_wants(partition, i)) {
            continue;
        }
        counted++;
        if (role != MEMBER_VOTER) {
            return "another replica is not a voter";
        }
        if (!member_is_caught_up(view, member)) {
            return "another replica does not answer or is behind";
        }
        others++;
    }
    if (!is_assigned) {
        return "it is none of the assigned replicas";
    }
    return others > counted / 2 ? NULL : "the others are no majority";
}

/* Removes the damaged replica from the partition's group.  Returns true when the group has
 * committed a membership without it. */
static bool withdraw_from_partition(const struct broker_shard *shard,
                                    const struct repair_message *message)
{
    struct replica_group *group = replica_group_find(shard->replicas, message->raft_group_id);
    const struct cluster_topic *topic = NULL;
    uint32_t partition = 0;
    if (group == NULL || !replica_leadership(group).is_leader ||
        !cluster_group_find(shard->metadata, message->raft_group_id, &topic, &partition)) {
        return false;
    }
    struct replica_group_view view;
    replica_group_view(group, &view);
    if (member_role_of(&view, message->from, NULL) == MEMBER_NONE) {
        return view.is_membership_committed;
    }
    const char *why_not = objection(&topic->partitions[partition], &view, message->from);
    if (why_not == NULL) {
        enum replica_result result = membership_propose_step(group, &view, message->from,
                                                             MEMBER_NONE, view.membership_version);
        why_not = result == REPLICA_OK ? NULL : replica_result_text(result);
    }
    if (why_not == NULL) {
        trace_warn("group %" PRIu64 ": replacing the damaged replica on broker %" PRIu32,
                   message->raft_group_id, message->from);
    } else {
        trace_warn("group %" PRIu64 ": the damaged replica on broker %" PRIu32
                   " cannot be replaced yet: %s",
                   message->raft_group_id, message->from, why_not);
    }
    return false;
}

static void withdraw(struct repairs *repairs, const struct repair_message *message)
{
    struct broker_shard *shard = repairs->shard;
    bool is_out =
        message->raft_group_id == CLUSTER_CONTROLLER_GROUP_ID
            ? controller_maintenance_withdraw(shard->controller_maintenance, message->from)
            : withdraw_from_partition(shard, message);
    if (is_out) {
        struct buf *frame = withdrawal(message->raft_group_id, message->number, true);
        (void)peer_link_send(shard->links, message->from,
                             frame); /* if lost, the broker asks again */
        buf_release(frame);
    }
}

void repairs_take(struct repairs *repairs, const struct repair_message *message)
{
    struct repair *repair = map_get(&repairs->by_group, message->raft_group_id);
    if (!message->is_out) {
        withdraw(repairs, message);
    } else if (repair != NULL && repair->number == message->number) {
        replace(repair);
    }
}

/* ---- Start and stop ---- */

static void repairs_new(struct broker_shard *shard)
{
    struct repairs *repairs = memory_allocate_zeroed(sizeof *repairs);
    repairs->shard = shard;
    map_init(&repairs->by_group);
    shard->repairs = repairs;
}

/* Shard 0 alone has a replica of the controller group. */
static uint64_t controller_pause_ns(const struct broker_shard *shard)
{
    return broker_shard_id(shard) == 0 ? CONTROLLER_PASS_NS : 0;
}

static void repairs_stop(struct broker_shard *shard)
{
    shard->repairs->is_stopping = true;
}

static bool repairs_are_idle(const struct broker_shard *shard)
{
    return shard->repairs->moving == 0;
}

static void repairs_free(struct broker_shard *shard)
{
    struct repairs *repairs = shard->repairs;
    require(repairs_are_idle(shard));
    map_free_with_values(&repairs->by_group);
    memory_free(repairs);
}

const struct shard_service repair_service = {
    .name = "repair",
    .make = repairs_new,
    .tick = attend_controller,
    .next_tick_ns = controller_pause_ns,
    .stop = repairs_stop,
    .is_idle = repairs_are_idle,
    .free = repairs_free,
};
