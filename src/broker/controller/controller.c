/* SPDX-License-Identifier: Apache-2.0
 *
 * controller.c -- starts the controller group on this broker and proposes records to it.
 *
 * Locality: shard 0, except controller_leader(), which reads the leader table of any shard.
 */
#include "broker/controller/controller.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/task.h"
#include "base/trace.h"
#include "broker/controller/controller_applier.h"
#include "broker/controller/founding.h"
#include "broker/peer/live_brokers.h"
#include "broker/route/leader_table.h"
#include "broker/state/broker_end.h"
#include "broker/state/broker_process.h"
#include "replica/recovery.h"
#include "wire/batch.h"

#define CONTROLLER_SEGMENT_BYTES (16u << 20)
#define CONTROLLER_SEGMENT_MS (7ull * 24 * 60 * 60 * 1000)
#define CONTROLLER_INDEX_INTERVAL_BYTES 4096
#define CONTROLLER_SNAPSHOT_BYTES (4u << 20)

static const char description[] = "controller";

bool controller_is_leader(const struct broker_shard *shard)
{
    return shard->controller != NULL && shard->controller->leadership.is_leader;
}

bool controller_takes_requests(const struct broker_shard *shard)
{
    return controller_is_leader(shard) && !shard->broker->is_stopping;
}

uint32_t controller_leader(const struct broker_shard *shard)
{
    uint32_t leader = 0;
    uint64_t term = 0;
    leader_table_get(shard->leaders, CLUSTER_CONTROLLER_GROUP_ID, &leader, &term);
    return leader;
}

bool controller_view(const struct broker_shard *shard, struct replica_group_view *view)
{
    const struct replica_group *group =
        replica_group_find(shard->replicas, CLUSTER_CONTROLLER_GROUP_ID);
    if (!controller_is_leader(shard) || group == NULL) {
        return false;
    }
    replica_group_view(group, view);
    return view->leader == shard->broker_id;
}

bool controller_view_observer(const struct broker_shard *shard, uint32_t broker_id,
                              struct replica_member_view *observer)
{
    const struct replica_group *group =
        replica_group_find(shard->replicas, CLUSTER_CONTROLLER_GROUP_ID);
    return group != NULL && replica_group_view_observer(group, broker_id, observer);
}

/* ---- Proposing ---- */

static enum wire_error error_of(enum replica_result result)
{
    if (result == REPLICA_TOO_LARGE) {
        return WIRE_ERROR_POLICY_VIOLATION;
    }
    return result == REPLICA_FULL ? WIRE_ERROR_REQUEST_TIMED_OUT : WIRE_ERROR_NOT_CONTROLLER;
}

static enum replica_result append(struct controller *controller, const struct buf *value,
                                  uint64_t *base_offset)
{
    if (controller->group == NULL || !controller->leadership.is_leader) {
        return REPLICA_NOT_RUNNING;
    }
    struct buf *batch = wire_batch_build(NULL, -1, value->data, (int32_t)value->length_bytes,
                                         io_wall_ms(controller->shard->loop));
    enum replica_result result =
        replica_propose(controller->group, batch, batch->data, batch->length_bytes, 1, base_offset);
    buf_release(batch);
    return result;
}

static enum replica_result skip_ids_if_due(struct controller *controller)
{
    if (!controller->must_skip_ids) {
        return REPLICA_OK;
    }
    struct wire_writer record;
    uint64_t base_offset = 0;
    wire_writer_init(&record, 32);
    cluster_plan_skip_ids(replica_group_ends_with_recovery(controller->group),
                          io_random(controller->shard->loop), &record);
    struct buf *value = wire_writer_take(&record);
    enum replica_result result = append(controller, value, &base_offset);
    buf_release(value);
    controller->must_skip_ids = result != REPLICA_OK;
    return result;
}

static void propose_now(struct controller *controller, struct controller_proposal *proposal)
{
    enum replica_result result = skip_ids_if_due(controller);
    if (result == REPLICA_OK) {
        result = append(controller, proposal->value, &proposal->base_offset);
    }
    buf_release(proposal->value);
    proposal->value = NULL;
    if (result == REPLICA_OK) {
        list_append(&controller->proposals, &proposal->node);
        return;
    }
    proposal->error = error_of(result);
    list_append(&controller->refused, &proposal->node);
    io_loop_again(controller->shard->loop);
}

void controller_propose(struct broker_shard *shard, struct wire_writer *record,
                        void (*done)(void *context, enum wire_error error,
                                     const struct cluster_change *change),
                        void *context)
{
    struct controller *controller = shard->controller;
    struct controller_proposal *proposal = memory_allocate_zeroed(sizeof *proposal);
    list_node_init(&proposal->node);
    proposal->value = wire_writer_take(record);
    proposal->done = done;
    proposal->context = context;
    if (controller->is_applying) {
        list_append(&controller->deferred, &proposal->node);
        io_loop_again(shard->loop);
        return;
    }
    propose_now(controller, proposal);
}

void controller_confirm_leadership(struct broker_shard *shard,
                                   void (*done)(void *context, bool is_leader), void *context)
{
    if (controller_is_leader(shard) && shard->controller->group != NULL) {
        replica_read_barrier(shard->controller->group, done, context);
    } else {
        done(context, false);
    }
}

static void end_of_turn(struct io_turn_hook *hook)
{
    task_begin("controller");
    struct controller *controller = container_of(hook, struct controller, hook);
    struct list_node *node = NULL;
    (void)skip_ids_if_due(controller);
    while ((node = list_take_first(&controller->deferred)) != NULL) {
        propose_now(controller, container_of(node, struct controller_proposal, node));
    }
    controller_fail_proposals(&controller->refused, WIRE_ERROR_NONE);
}

size_t controller_live_brokers(const struct broker_shard *shard, uint32_t *broker_ids,
                               size_t capacity)
{
    size_t position = 0;
    size_t count = 0;
    const struct cluster_broker *broker = NULL;
    while (count < capacity && (broker = cluster_broker_next(shard->metadata, &position)) != NULL) {
        if (broker_is_live(shard, broker->id)) {
            broker_ids[count++] = broker->id;
        }
    }
    return count;
}

/* A placement lasts, so a broker that is only starting gets its part. */
static enum cluster_broker_use use_of(const void *shard, uint32_t broker_id)
{
    enum fitness fitness = broker_fitness(shard, broker_id);
    if (!fitness_takes_data(fitness)) {
        return CLUSTER_USE_NOTHING;
    }
    /* The verdict of a broker that the controller leader reaches is about to change. */
    return fitness_is_better(FITNESS_STARTING, fitness) && fitness != FITNESS_CUT_OFF
               ? CLUSTER_USE_FOLLOWERS
               : CLUSTER_USE_ALL;
}

struct cluster_placement_hints controller_placement_hints(const struct broker_shard *shard)
{
    const char *rack = shard->config->preferred_leader_rack;
    return (struct cluster_placement_hints){shard->broker->shard_count,
                                            rack[0] != '\0' ? rack : NULL, use_of, shard};
}

/* ---- The group ---- */

static struct raft_membership founding_members(const struct broker_shard *shard)
{
    const struct data_directory_founder *founders = NULL;
    struct raft_membership members = {0};
    uint32_t count = founding_founders(shard->founding, &founders);
    ensure(count > 0);
    for (uint32_t i = 0; i < count; i++) {
        members.voters[members.voter_count++] = founders[i].broker_id;
    }
    return members;
}

bool controller_is_alone(const struct broker_shard *shard)
{
    const struct broker_config *config = shard->config;
    return config->controller_count == 0 ||
           (config->controller_count == 1 && config->controllers[0].id == shard->broker_id);
}

static void group_started(void *context, enum replica_result result, struct replica_group *group)
{
    struct controller *controller = context;
    const struct broker_shard *shard = controller->shard;
    if (result != REPLICA_OK && shard->broker->is_stopping) {
        return; /* the broker stopped before the group had started */
    }
    if (result == REPLICA_DAMAGED && !controller_is_alone(shard)) {
        founding_note_end_of_log(shard->founding);
        return; /* broker/reconcile/repair.h replaces the replica */
    }
    if (result != REPLICA_OK) {
        trace_error("the controller group cannot start: %s", replica_result_text(result));
        broker_abandon("this broker cannot take part in the controller group");
    }
    controller->group = group;
    if (controller_is_alone(shard)) {
        replica_group_trust_as_only_replica(group);
    }
    controller_addresses_look_up(&controller->addresses, controller->shard, group);
}

static void start_group(struct broker_shard *shard, bool join)
{
    struct controller *controller = shard->controller;
    struct replica_group_spec spec = {
        .raft_group_id = CLUSTER_CONTROLLER_GROUP_ID,
        .join = join,
        .members = founding_members(shard),
        .applier = &controller->applier,
        .log = {.segment_bytes = CONTROLLER_SEGMENT_BYTES,
                .segment_ms = CONTROLLER_SEGMENT_MS,
                .index_interval_bytes = CONTROLLER_INDEX_INTERVAL_BYTES},
        .description = description,
        .description_length = sizeof description - 1,
        .snapshot_bytes = CONTROLLER_SNAPSHOT_BYTES,
        .drop_prefix_after_snapshot = true,
    };
    replica_group_start(shard->replicas, &spec, group_started, controller);
}

/* A sole controller that has lost `meta` has no broker to join.  It starts as the founder, so that
 * a missing replica counts as lost. */
static bool was_sole_founder(const struct broker_shard *shard)
{
    const struct data_directory_founder *founders = NULL;
    return controller_is_alone(shard) && founding_founders(shard->founding, &founders) == 1 &&
           founders[0].broker_id == shard->broker_id && uuid_is_zero(&founders[0].directory_id);
}

static void founders_known(void *context)
{
    struct broker_shard *shard = context;
    start_group(shard, !founding_is_founder(shard->founding) && !was_sole_founder(shard));
}

void controller_start_again(struct broker_shard *shard)
{
    /* The group's directory decides, and "join" counts only without one.  The directory of a
     * damaged replica that could not be moved decides as well. */
    start_group(shard, true);
}

void controller_quarantine(struct broker_shard *shard,
                           void (*done)(void *context, enum replica_result result), void *context)
{
    shard->controller->group = NULL;
    replica_group_quarantine(shard->replicas, CLUSTER_CONTROLLER_GROUP_ID, description,
                             sizeof description - 1, done, context);
}

static void controller_start(struct broker_shard *shard)
{
    founding_start(shard->founding, founders_known, shard);
}

static void controller_new(struct broker_shard *shard)
{
    struct controller *controller = memory_allocate_zeroed(sizeof *controller);
    controller->applier.type = &controller_applier_type;
    controller->shard = shard;
    list_init(&controller->deferred);
    list_init(&controller->proposals);
    list_init(&controller->refused);
    list_node_init(&controller->hook.node);
    controller->hook.run = end_of_turn;
    io_turn_hook_add(shard->loop, &controller->hook);
    shard->controller = controller;
}

static void controller_free(struct broker_shard *shard)
{
    struct controller *controller = shard->controller;
    ensure(!controller->addresses.is_reading);
    ensure(list_is_empty(&controller->deferred) && list_is_empty(&controller->proposals) &&
           list_is_empty(&controller->refused));
    io_turn_hook_remove(shard->loop, &controller->hook);
    cluster_metadata_free(controller->replayed);
    memory_free(controller);
}

const struct shard_service controller_service = {
    .is_for_shard_0 = true,
    .make = controller_new,
    .start = controller_start,
    .free = controller_free,
};
