/* SPDX-License-Identifier: Apache-2.0
 *
 * balancer.c -- see balancer.h.
 */
#include "broker/balancer/balancer.h"

#include "base/memory.h"
#include "base/time_units.h"
#include "base/trace.h"
#include "broker/balancer/internal_replicas.h"
#include "broker/controller/controller.h"
#include "broker/peer/live_brokers.h"

#include <inttypes.h>

#define PASS_NS 200000000ULL
#define PLAN_PAUSE_NS 1000000000ULL
#define PLAN_PAUSE_NS_A_PARTITION 100000ULL
#define RUNNING_MIN 16
#define RUNNING_A_BROKER 2
#define RECORDS_A_PASS_MAX 256

struct balancer {
    struct list orders;            /* waiting for their plan */
    struct balancer_order *served; /* by the running planning; NULL: none */
    bool is_planning;
    bool is_planning_cancelled;
    uint64_t planning_digest; /* of the brokers, when that planning began */

    struct planning *applied; /* NULL: no move waits */
    uint32_t next_move;
    uint64_t applied_digest;
    uint32_t awaited_broker;
    uint32_t pending_records;
    bool has_moved_last;

    enum balance_order_state state;
    struct planning_scope ordered_scope; /* with BALANCE_RUNNING */
    uint64_t pause_end_ns;               /* before which the balancer makes no plan of its own */
    uint64_t auto_plan_ns;
    struct cluster_problem refusal; /* of the latest move of the order that could not begin */
    bool is_refusal_logged;
};

/* Returns a number that changes with the states of the brokers, and is odd while one leaves. */
static uint64_t digest_brokers(const struct broker_shard *shard)
{
    uint64_t digest = 0;
    bool is_one_leaving = false;
    size_t position = 0;
    const struct cluster_broker *broker = NULL;
    while ((broker = cluster_broker_next(shard->metadata, &position)) != NULL) {
        digest = digest * 1000003 + (uint64_t)broker->id * 16 +
                 planning_broker_state(shard, broker->id) * 2ULL + broker->is_leaving;
        is_one_leaving = is_one_leaving || broker->is_leaving;
    }
    return digest * 2 + is_one_leaving;
}

/* ---- Moves ---- */

struct running {
    uint32_t all;
    uint32_t advancing; /* their targets and most of their voters run, so they take bandwidth */
    uint32_t planned;   /* the advancing ones that no operator has begun */
    uint32_t leaving;   /* the advancing ones with a broker that leaves */
};

static void count_move(const struct broker_shard *shard, const struct cluster_partition *partition,
                       struct running *running)
{
    bool advances = true;
    bool has_leaver = false;
    int32_t margin = 0; /* voters that run, less those that do not */
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        uint32_t id = partition->replicas[i];
        uint8_t state = partition->states[i];
        const struct cluster_broker *broker = cluster_broker_find(shard->metadata, id);
        has_leaver = has_leaver || (broker != NULL && broker->is_leaving);
        if (state == CLUSTER_REPLICA_ADDING) {
            advances = advances && fitness_takes_data(broker_fitness(shard, id));
        } else if (state == CLUSTER_REPLICA_SETTLED || state == CLUSTER_REPLICA_REMOVING) {
            margin += broker_is_running(shard, id) ? 1 : -1;
        }
    }
    advances = advances && margin > 0;
    running->all++;
    running->advancing += advances;
    running->planned += advances && !partition->is_explicit;
    running->leaving += advances && has_leaver;
}

static struct running count_running(const struct broker_shard *shard)
{
    struct running running = {0};
    size_t position = 0;
    const struct cluster_topic *topic = NULL;
    while ((topic = cluster_topic_next(shard->metadata, &position)) != NULL) {
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            if (cluster_partition_is_moving(&topic->partitions[i])) {
                count_move(shard, &topic->partitions[i], &running);
            }
        }
    }
    return running;
}

static void recorded(void *context, enum wire_error error, const struct cluster_change *change)
{
    struct broker_shard *shard = context;
    (void)change;
    shard->balancer->pending_records--;
    counter_add(&shard->stats.balance_moves, error == WIRE_ERROR_NONE);
    if (error != WIRE_ERROR_NONE) {
        shard->balancer->applied_digest = 0; /* plans again */
    }
}

/* Returns false when an operator has assigned the partition since the plan. */
static bool is_as_planned(const struct planning *planning, const struct balance_partition *planned,
                          const struct cluster_partition *partition)
{
    bool is_same =
        cluster_partition_replication_factor(partition) == planned->replicas.count &&
        (planning->scope.includes_explicit || partition->is_explicit == planned->is_explicit);
    for (uint32_t i = 0; is_same && i < planned->replicas.count; i++) {
        is_same =
            partition->replicas[i] == planning->input.brokers[planned->replicas.brokers[i]].id;
    }
    return is_same;
}

/* Returns true when the move has begun, and copies a replica. */
static bool start_move(struct broker_shard *shard, const struct balance_move *move,
                       const uint32_t *live, size_t live_count)
{
    struct balancer *balancer = shard->balancer;
    const struct balance_input *input = &balancer->applied->input;
    const struct balance_partition *planned = &input->partitions[move->partition];
    const struct cluster_topic *topic = NULL;
    struct cluster_assignment target = {.replica_count = move->target.count,
                                        .is_planned = !planned->is_explicit};
    if (!cluster_group_find(shard->metadata, planned->raft_group_id, &topic, &target.partition) ||
        !is_as_planned(balancer->applied, planned, &topic->partitions[target.partition])) {
        return false;
    }
    bool copies = false;
    for (uint32_t i = 0; i < target.replica_count; i++) {
        target.replicas[i] = input->brokers[move->target.brokers[i]].id;
        copies = copies || !cluster_partition_find_replica(&topic->partitions[target.partition],
                                                           target.replicas[i], &(uint32_t){0});
    }
    struct wire_writer record;
    struct cluster_problem problem;
    wire_writer_init(&record, 128);
    cluster_plan_reassign_partition(shard->metadata, &topic->id, target.partition, &target, live,
                                    live_count, &record, &problem);
    bool is_refused = problem.error != WIRE_ERROR_NONE;
    if (is_refused && !balancer->is_refusal_logged) {
        trace_warn("a replica of topic %s cannot move yet, although %s: %s", topic->name,
                   balance_goal_reason(move->goal), problem.message);
    }
    balancer->is_refusal_logged = is_refused;
    if (is_refused) {
        balancer->refusal = problem;
        wire_writer_free(&record);
        return false;
    }
    trace_info("Reassigning %s-%" PRIu32 ": %s", topic->name, target.partition,
               balance_goal_reason(move->goal));
    balancer->pending_records++;
    controller_propose(shard, &record, recorded, shard);
    return copies;
}

static void drop_moves(struct balancer *balancer)
{
    planning_free(balancer->applied);
    balancer->applied = NULL;
    balancer->next_move = 0;
}

static void start_moves(struct broker_shard *shard)
{
    struct balancer *balancer = shard->balancer;
    const struct balance_plan *plan = &balancer->applied->plan;
    uint32_t live[CLUSTER_BROKERS_MAX];
    size_t live_count = controller_live_brokers(shard, live, CLUSTER_BROKERS_MAX);
    const struct running running = count_running(shard);
    size_t started = 0;
    while (balancer->next_move < plan->move_count &&
           balancer->pending_records < RECORDS_A_PASS_MAX) {
        const struct balance_move *move = &plan->moves[balancer->next_move];
        size_t rivals =
            started + (move->goal == BALANCE_LEAVING ? running.leaving : running.planned);
        if (rivals >= RUNNING_MIN && rivals >= RUNNING_A_BROKER * live_count) {
            break;
        }
        started += start_move(shard, move, live, live_count);
        balancer->next_move++;
    }
    if (balancer->next_move == plan->move_count) {
        drop_moves(balancer);
    }
}

/* ---- Plans ---- */

static void planned(struct broker_shard *shard, struct planning *planning)
{
    struct balancer *balancer = shard->balancer;
    struct balancer_order *order = balancer->served;
    bool leads = controller_takes_requests(shard);
    bool applies = leads && !balancer->is_planning_cancelled && (order == NULL || order->applies);
    balancer->is_planning = false;
    balancer->served = NULL;
    if (applies) {
        drop_moves(balancer);
        balancer->applied = planning;
        balancer->applied_digest = balancer->planning_digest;
        balancer->awaited_broker = planning->plan.awaited_broker;
        balancer->pause_end_ns = io_now_ns(shard->loop) + PLAN_PAUSE_NS +
                                 planning->input.partition_count * PLAN_PAUSE_NS_A_PARTITION;
    }
    if (applies && order != NULL) {
        balancer->state = BALANCE_RUNNING;
        balancer->refusal.error = WIRE_ERROR_NONE;
        balancer->ordered_scope = order->scope;
    }
    if (order != NULL) {
        order->done(order, leads ? &planning->input : NULL, leads ? &planning->plan : NULL);
    }
    if (!applies) {
        planning_free(planning);
    }
}

static void begin_plan(struct broker_shard *shard, struct planning_scope scope)
{
    shard->balancer->is_planning = true;
    shard->balancer->is_planning_cancelled = false;
    shard->balancer->planning_digest = digest_brokers(shard);
    planning_start(shard, scope, planned);
}

static void plan_if_due(struct broker_shard *shard, uint64_t digest)
{
    struct balancer *balancer = shard->balancer;
    const struct broker_config *config = shard->config;
    uint64_t now_ns = io_now_ns(shard->loop);
    bool has_changed = digest != balancer->applied_digest;
    if (now_ns < balancer->pause_end_ns) {
        return;
    }
    if (balancer->state == BALANCE_RUNNING && has_changed) {
        balancer->refusal.error = WIRE_ERROR_NONE;
        begin_plan(shard, balancer->ordered_scope);
    } else if (config->auto_balance != AUTO_BALANCE_OFF &&
               (has_changed || now_ns >= balancer->auto_plan_ns)) {
        /* Running moves cannot change, so a plan around them would move other replicas in vain. */
        bool evens_out =
            config->auto_balance == AUTO_BALANCE_ALL && count_running(shard).advancing == 0;
        balancer->auto_plan_ns = now_ns + config->auto_balance_interval_ms * NS_PER_MS;
        begin_plan(shard, (struct planning_scope){.last_goal = evens_out ? BALANCE_COUNT
                                                                         : BALANCE_LEADER_RACK});
    } else if (digest % 2 == 1) {
        begin_plan(shard, (struct planning_scope){.last_goal = BALANCE_LEAVING});
    }
}

static void resign(struct broker_shard *shard)
{
    struct balancer *balancer = shard->balancer;
    struct list_node *node = NULL;
    drop_moves(balancer);
    balancer->state = BALANCE_NO_ORDER;
    balancer->applied_digest = 0;
    while ((node = list_take_first(&balancer->orders)) != NULL) {
        struct balancer_order *order = container_of(node, struct balancer_order, node);
        order->done(order, NULL, NULL);
    }
}

static void pass(struct broker_shard *shard)
{
    struct balancer *balancer = shard->balancer;
    if (!controller_takes_requests(shard)) {
        resign(shard);
        return;
    }
    if (balancer->is_planning || balancer->pending_records > 0) {
        return;
    }
    balancer->pending_records += internal_replicas_adjust(shard, RECORDS_A_PASS_MAX, recorded);
    if (balancer->pending_records > 0) {
        return;
    }
    uint64_t digest = digest_brokers(shard);
    if (digest != balancer->applied_digest && balancer->applied != NULL) {
        drop_moves(balancer);
        balancer->applied_digest = 0; /* the broker's state may change back */
    }
    /* Orders and moves take turns, so that neither starves. */
    bool yields = balancer->has_moved_last && !list_is_empty(&balancer->orders);
    balancer->has_moved_last = !yields;
    if (balancer->applied != NULL && !yields) {
        start_moves(shard);
    } else if (balancer->applied == NULL && balancer->state == BALANCE_RUNNING &&
               digest == balancer->applied_digest && count_running(shard).advancing == 0) {
        balancer->state = BALANCE_DONE;
    }
    if (balancer->pending_records > 0) {
        return; /* a plan must see these moves */
    }
    if (!list_is_empty(&balancer->orders)) {
        balancer->served =
            container_of(list_take_first(&balancer->orders), struct balancer_order, node);
        begin_plan(shard, balancer->served->scope);
    } else if (balancer->applied == NULL) {
        plan_if_due(shard, digest);
    }
}

/* ---- Orders ---- */

void balancer_order(struct broker_shard *shard, struct balancer_order *order)
{
    list_append(&shard->balancer->orders, &order->node);
    pass(shard);
}

void balancer_cancel(struct broker_shard *shard)
{
    struct balancer *balancer = shard->balancer;
    drop_moves(balancer);
    balancer->is_planning_cancelled = true;
    balancer->state = BALANCE_CANCELLED;
}

struct balancer_progress balancer_progress(const struct broker_shard *shard)
{
    const struct balancer *balancer = shard->balancer;
    struct balancer_progress progress = {.state = balancer->state,
                                         .awaited_broker = balancer->awaited_broker,
                                         .running_count = count_running(shard).all};
    progress.refusal =
        balancer->refusal.error != WIRE_ERROR_NONE ? balancer->refusal.message : NULL;
    for (uint32_t i = balancer->next_move;
         balancer->applied != NULL && i < balancer->applied->plan.move_count; i++) {
        progress.waiting_count++;
        progress.waiting_bytes += balancer->applied->plan.moves[i].bytes;
    }
    return progress;
}

static void make(struct broker_shard *shard)
{
    shard->balancer = memory_allocate_zeroed(sizeof *shard->balancer);
    list_init(&shard->balancer->orders);
}

static bool is_idle(const struct broker_shard *shard)
{
    return !shard->balancer->is_planning && shard->balancer->pending_records == 0;
}

static void free_balancer(struct broker_shard *shard)
{
    memory_free(shard->balancer);
}

const struct shard_service balancer_service = {
    .name = "balancer",
    .is_for_shard_0 = true,
    .make = make,
    .tick = pass,
    .tick_ns = PASS_NS,
    .stop = resign,
    .is_idle = is_idle,
    .free = free_balancer,
};
