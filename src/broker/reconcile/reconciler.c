/* SPDX-License-Identifier: Apache-2.0
 *
 * reconciler.c -- see reconciler.h.
 *
 * A pass compares the metadata with the groups of this shard.  It starts or removes at most
 * ACTIONS_MAX replicas, and another pass follows soon when there are more.  So a broker with
 * thousands of groups still answers requests.
 *
 * Invariant: a replica is removed only when fully loaded metadata proves that it was deleted.  The
 * proof is a group id below the next new one that no partition has, or a placement up to the
 * partition's version that no replica in the list has.
 */
#include "broker/reconcile/reconciler.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/task.h"
#include "base/trace.h"
#include "broker/connection/descriptor_room.h"
#include "broker/partition/partition.h"
#include "broker/reconcile/readmission.h"
#include "broker/reconcile/reassignment.h"
#include "broker/reconcile/repair.h"
#include "broker/state/broker_process.h"
#include "io/process.h"
#include "replica/group_vote.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define HEAD_START_NS 1000000000ull
#define INTERVAL_NS 3000000000ull
#define AGAIN_NS 200000000ull
#define ACTIONS_MAX 1024
/* A pass looks at every group, so a shard with many pauses longer between passes. */
#define AGAIN_NS_PER_GROUP 100000ull
#define FAILURES_LOGGED_MAX 10
#define UNSERVED_PAUSE_NS 60000000000ull

struct reconciler {
    struct broker_shard *shard;
    struct io_timer timer;
    uint32_t under_way;
    uint32_t failures_logged;
    bool is_stopping;
    bool has_more; /* the last pass that acted has reached ACTIONS_MAX */
    /* Partitions of this shard that are not served, because the broker may open no more files. */
    uint32_t unserved;
    uint32_t unserved_before;    /* the same at the last pass */
    uint64_t unserved_logged_ns; /* 0: never */
};

bool reconciler_knows_founding(const struct broker_shard *shard)
{
    return atomic_load(&shard->broker->first_founded_group_id) != DATA_DIRECTORY_NO_LIMIT;
}

bool reconciler_must_join(const struct broker_shard *shard, uint64_t raft_group_id)
{
    return raft_group_id < atomic_load(&shard->broker->first_founded_group_id);
}

/* Inserts the brokers in ascending order. */
static void take_voters(struct raft_membership *members, const uint32_t *brokers, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        uint32_t at = members->voter_count++;
        while (at > 0 && members->voters[at - 1] > brokers[i]) {
            members->voters[at] = members->voters[at - 1];
            at--;
        }
        members->voters[at] = brokers[i];
    }
}

void reconciler_spec_of(const struct broker_shard *shard, const struct cluster_topic *topic,
                        uint32_t partition, struct partition_spec *spec)
{
    require(partition < topic->partition_count);
    const struct cluster_partition *assigned = &topic->partitions[partition];
    memset(spec, 0, sizeof *spec);
    spec->raft_group_id = assigned->raft_group_id;
    snprintf(spec->topic, sizeof spec->topic, "%s", topic->name);
    spec->topic_id = topic->id;
    spec->partition = partition;
    uint32_t position = 0;
    bool is_assigned = cluster_partition_find_replica(assigned, shard->broker_id, &position);
    require(is_assigned);
    spec->placement = assigned->placements[position];
    spec->join = spec->placement > 0 || reconciler_must_join(shard, assigned->raft_group_id);
    spec->preferred = assigned->replicas[0];
    take_voters(&spec->members, assigned->replicas, assigned->replica_count);
}

/* Decides how a replica starts for the first time.  Only the founders of the group may start it as
 * its first members.  Replicas that a reassignment has added since must join. */
static void found_or_join(const struct cluster_partition *assigned, struct partition_spec *spec)
{
    uint32_t founders[CLUSTER_REPLICAS_MAX];
    uint32_t count = cluster_partition_founders(assigned, founders);
    if (spec->join || count == 0) {
        spec->join = true;
        return;
    }
    memset(&spec->members, 0, sizeof spec->members);
    take_voters(&spec->members, founders, count);
}

/* ---- Starting and removing ---- */

struct reconciler_action {
    struct reconciler *reconciler;
    uint64_t raft_group_id;
    bool starts;
};

static void acted(void *context, enum replica_result result)
{
    struct reconciler_action *action = context;
    struct reconciler *reconciler = action->reconciler;
    reconciler->under_way--;
    bool is_fine = result == REPLICA_OK || (action->starts && result == REPLICA_ALREADY_RUNNING) ||
                   (!action->starts && result == REPLICA_NOT_RUNNING) || result == REPLICA_NO_FILES;
    reconciler->unserved += result == REPLICA_NO_FILES ? 1 : 0;
    if (!is_fine && reconciler->failures_logged++ < FAILURES_LOGGED_MAX) {
        trace_warn("group %" PRIu64 " cannot be %s: %s", action->raft_group_id,
                   action->starts ? "started" : "removed", replica_result_text(result));
    }
    const struct partition *partition = partition_find(reconciler->shard, action->raft_group_id);
    if (action->starts && result == REPLICA_OK && partition != NULL) {
        partition_spec_trace_started(partition_spec_of(partition));
    }
    memory_free(action);
}

static struct reconciler_action *action_new(struct reconciler *reconciler, uint64_t raft_group_id,
                                            bool starts)
{
    struct reconciler_action *action = memory_allocate(sizeof *action);
    *action = (struct reconciler_action){reconciler, raft_group_id, starts};
    reconciler->under_way++;
    return action;
}

static bool is_assigned_here(const struct broker_shard *shard,
                             const struct cluster_partition *partition)
{
    if (replica_shard_of_group(partition->raft_group_id, shard->broker->shard_count) !=
        broker_shard_id(shard)) {
        return false;
    }
    uint32_t position = 0;
    return cluster_partition_find_replica(partition, shard->broker_id, &position);
}

static bool is_missing(struct broker_shard *shard, const struct cluster_topic *topic,
                       uint32_t number)
{
    const struct cluster_partition *partition = &topic->partitions[number];
    return is_assigned_here(shard, partition) && !repairs_attend(shard->repairs, topic, number) &&
           partition_find(shard, partition->raft_group_id) == NULL;
}

static uint32_t count_missing(struct broker_shard *shard)
{
    const struct cluster_topic *topic = NULL;
    size_t position = 0;
    uint32_t count = 0;
    while ((topic = cluster_topic_next(shard->metadata, &position)) != NULL) {
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            count += is_missing(shard, topic, i) ? 1 : 0;
        }
    }
    return count;
}

/* Starts at most actions_max replicas and returns how many. */
static uint32_t start_missing(struct reconciler *reconciler, uint32_t actions_max)
{
    struct broker_shard *shard = reconciler->shard;
    const struct cluster_topic *topic = NULL;
    size_t position = 0;
    uint32_t actions = 0;
    while ((topic = cluster_topic_next(shard->metadata, &position)) != NULL) {
        for (uint32_t i = 0; i < topic->partition_count && actions < actions_max; i++) {
            if (!is_missing(shard, topic, i)) {
                continue;
            }
            struct partition_spec spec;
            reconciler_spec_of(shard, topic, i, &spec);
            found_or_join(&topic->partitions[i], &spec);
            trace_info("Starting Raft group %" PRIu64 " for partition %s-%" PRIu32
                       ", which is assigned to this broker",
                       spec.raft_group_id, spec.topic, spec.partition);
            partition_start(shard, &spec, acted, action_new(reconciler, spec.raft_group_id, true));
            actions++;
        }
    }
    return actions;
}

/* A replica that the metadata proves to be deleted: with its topic, or by a reassignment.  A
 * replica that is newer than this shard's metadata is not dead. */
struct dead_replica {
    uint64_t raft_group_id;
    uint32_t placement; /* REPLICA_PLACEMENT_NONE: the whole group */
    bool has_diverged;
};

static bool is_dead(const struct broker_shard *shard, const struct replica_group *group,
                    struct dead_replica *dead)
{
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    uint32_t position = 0;
    uint64_t raft_group_id = replica_group_id(group);
    uint32_t placement = replica_group_placement(group);
    *dead = (struct dead_replica){raft_group_id, REPLICA_PLACEMENT_NONE,
                                  replica_group_has_diverged(shard->replicas, raft_group_id)};
    if (raft_group_id < CLUSTER_FIRST_PARTITION_GROUP_ID ||
        raft_group_id >= cluster_next_group_id(shard->metadata)) {
        return false;
    }
    if (!cluster_group_find(shard->metadata, raft_group_id, &topic, &number)) {
        return true;
    }
    const struct cluster_partition *partition = &topic->partitions[number];
    dead->placement = placement;
    bool is_listed = cluster_partition_find_replica(partition, shard->broker_id, &position) &&
                     partition->placements[position] <= placement;
    return placement <= partition->assignment_version && !is_listed;
}

/* Judges a replica whose directory is missing or unreadable, so that its placement is unknown.  The
 * replica is older than this start, and so than the loaded metadata. */
static bool is_unopened_dead(const struct broker_shard *shard, uint64_t raft_group_id,
                             struct dead_replica *dead)
{
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    uint32_t position = 0;
    *dead =
        (struct dead_replica){.raft_group_id = raft_group_id, .placement = REPLICA_PLACEMENT_NONE};
    if (raft_group_id < CLUSTER_FIRST_PARTITION_GROUP_ID ||
        raft_group_id >= cluster_next_group_id(shard->metadata)) {
        return false;
    }
    if (!cluster_group_find(shard->metadata, raft_group_id, &topic, &number)) {
        return true;
    }
    dead->placement = topic->partitions[number].assignment_version;
    return !cluster_partition_find_replica(&topic->partitions[number], shard->broker_id, &position);
}

static void remove_replica(struct reconciler *reconciler, const struct dead_replica *dead)
{
    struct broker_shard *shard = reconciler->shard;
    struct reconciler_action *action = action_new(reconciler, dead->raft_group_id, false);
    if (dead->has_diverged) {
        /* The directory may be a last copy.  A later pass removes the empty one in its place. */
        partition_quarantine(shard, partition_spec_of(partition_find(shard, dead->raft_group_id)),
                             acted, action);
    } else if (dead->placement == REPLICA_PLACEMENT_NONE) {
        trace_info("Removing Raft group %" PRIu64 ": its topic was deleted", dead->raft_group_id);
        partition_stop(shard, dead->raft_group_id, true, acted, action);
    } else {
        trace_info("Removing the replica of Raft group %" PRIu64
                   ": it was reassigned to other brokers",
                   dead->raft_group_id);
        partition_remove(shard, dead->raft_group_id, dead->placement, acted, action);
    }
}

/* Finds dead replicas that run, and dead ones that are too damaged to run, because
 * nobody repairs them any more.  Replicas that failed for other reasons wait for the next start. */
static uint32_t find_dead(struct broker_shard *shard, struct dead_replica *dead, uint32_t count_max)
{
    struct replica_group *group = NULL;
    size_t position = 0;
    uint32_t count = 0;
    while (count < count_max && (group = replica_group_next(shard->replicas, &position)) != NULL) {
        count += is_dead(shard, group, &dead[count]) ? 1 : 0;
    }
    position = 0;
    while (count < count_max &&
           (group = replica_group_next_failed(shard->replicas, &position)) != NULL) {
        bool is_useless = replica_group_is_damaged(shard->replicas, replica_group_id(group));
        count += is_useless && is_dead(shard, group, &dead[count]) ? 1 : 0;
    }
    position = 0;
    uint64_t raft_group_id = 0;
    while (count < count_max &&
           (raft_group_id = replica_next_unopened(shard->replicas, &position)) != 0) {
        count += is_unopened_dead(shard, raft_group_id, &dead[count]) ? 1 : 0;
    }
    return count;
}

static uint32_t remove_dead(struct reconciler *reconciler, uint32_t actions_max)
{
    struct dead_replica *dead = memory_allocate(ACTIONS_MAX * sizeof *dead);
    uint32_t count =
        find_dead(reconciler->shard, dead, actions_max < ACTIONS_MAX ? actions_max : ACTIONS_MAX);
    /* A second loop, because stopping a group changes the map that find_dead() walks. */
    for (uint32_t i = 0; i < count; i++) {
        remove_replica(reconciler, &dead[i]);
    }
    memory_free(dead);
    return count;
}

/* ---- Partitions that are not served ---- */

void reconciler_note_unserved(struct reconciler *reconciler)
{
    reconciler->unserved++;
}

/* Logs the number once a minute, and not while it still grows. */
static void log_unserved(struct reconciler *reconciler)
{
    uint64_t now_ns = io_now_ns(reconciler->shard->loop);
    bool is_settled = reconciler->unserved <= reconciler->unserved_before;
    reconciler->unserved_before = reconciler->unserved;
    if (reconciler->unserved == 0 || !is_settled ||
        (reconciler->unserved_logged_ns != 0 &&
         now_ns - reconciler->unserved_logged_ns < UNSERVED_PAUSE_NS)) {
        return;
    }
    reconciler->unserved_logged_ns = now_ns;
    trace_error("%" PRIu32 " partitions are not served: the broker may have %" PRIu32
                " open files, and nearly all are taken; raise the limit (ulimit -n, LimitNOFILE) "
                "or delete topics",
                reconciler->unserved, io_process_descriptors_max());
}

static uint32_t start_what_fits(struct reconciler *reconciler)
{
    bool pools_files = descriptor_room_replicas(reconciler->shard->broker->shard_count) == 0;
    uint32_t capacity = descriptor_room_left();
    capacity = pools_files && capacity > 0 ? UINT32_MAX : capacity;
    uint32_t actions = start_missing(reconciler, capacity < ACTIONS_MAX ? capacity : ACTIONS_MAX);
    reconciler->unserved = actions == capacity ? count_missing(reconciler->shard) : 0;
    return actions;
}

static uint64_t again_ns(const struct broker_shard *shard)
{
    uint64_t groups = counter_read(&replica_stats(shard->replicas)->groups_running);
    uint64_t pause_ns = groups * AGAIN_NS_PER_GROUP;
    return pause_ns < AGAIN_NS ? AGAIN_NS : pause_ns < INTERVAL_NS ? pause_ns : INTERVAL_NS;
}

static void pass_due(struct io_timer *timer)
{
    task_begin("reconciler");
    struct reconciler *reconciler = container_of(timer, struct reconciler, timer);
    struct broker_shard *shard = reconciler->shard;
    bool is_moving = false;
    log_unserved(reconciler);
    if (shard->metadata_is_loaded && reconciler->under_way == 0) {
        reconciler->failures_logged = 0;
        uint32_t actions = start_what_fits(reconciler);
        actions += remove_dead(reconciler, ACTIONS_MAX - actions);
        reconciler->has_more = actions == ACTIONS_MAX;
    }
    if (shard->metadata_is_loaded) {
        is_moving = reassignment_pass(shard);
        is_moving = readmission_pass(shard) || is_moving;
    }
    bool is_soon = reconciler->has_more || is_moving || repairs_gave_up_leadership(shard->repairs);
    uint64_t pause_ns = is_soon ? again_ns(shard) : INTERVAL_NS;
    io_timer_start(shard->loop, timer, io_now_ns(shard->loop) + pause_ns);
}

/* ---- Start and stop ---- */

static void reconciler_new(struct broker_shard *shard)
{
    struct reconciler *reconciler = memory_allocate_zeroed(sizeof *reconciler);
    reconciler->shard = shard;
    io_timer_init(&reconciler->timer, pass_due);
    shard->reconciler = reconciler;
}

static void pass_within(struct reconciler *reconciler, uint64_t delay_ns)
{
    if (reconciler == NULL || reconciler->is_stopping) {
        return;
    }
    struct io_loop *loop = reconciler->shard->loop;
    uint64_t soon_ns = io_now_ns(loop) + delay_ns;
    if (!io_timer_is_running(&reconciler->timer) || reconciler->timer.deadline_ns > soon_ns) {
        io_timer_start(loop, &reconciler->timer, soon_ns);
    }
}

void reconciler_wake(struct reconciler *reconciler)
{
    pass_within(reconciler, HEAD_START_NS);
}

void reconciler_hurry(struct reconciler *reconciler)
{
    pass_within(reconciler, 0);
}

static void reconciler_start(struct broker_shard *shard)
{
    reconciler_wake(shard->reconciler);
}

static void reconciler_stop(struct broker_shard *shard)
{
    shard->reconciler->is_stopping = true;
    io_timer_stop(shard->loop, &shard->reconciler->timer);
}

static bool reconciler_is_idle(const struct broker_shard *shard)
{
    return shard->reconciler->under_way == 0;
}

static void reconciler_free(struct broker_shard *shard)
{
    require(reconciler_is_idle(shard));
    memory_free(shard->reconciler);
}

const struct shard_service reconciler_service = {
    .make = reconciler_new,
    .start = reconciler_start,
    .stop = reconciler_stop,
    .is_idle = reconciler_is_idle,
    .free = reconciler_free,
};
