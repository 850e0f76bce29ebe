/* SPDX-License-Identifier: Apache-2.0
 *
 * shard_end.c -- how the shards of a broker end.
 *
 * Led by shard 0, one step on all shards before the next begins anywhere:
 *
 *     RUNNING -> REQUESTS running requests for the controller leader end; new ones wait
 *             -> GROUPS   leadership is handed over, groups stop
 *             -> FAREWELL clients that ask are told who leads now
 *             -> ANSWERS  no new request; forwarded requests get their responses
 *             -> CLOSING  no new connection; connections and links are closed, partitions let go
 *             -> ENDED    the loop stops
 *
 * so that a shard still carries the frames of the others while they hand over.  A step that hangs
 * ends after a time limit: what has not been saved by then was never acknowledged.
 *
 * Locality: the shard's own thread; the steps are counted on shard 0.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "broker/connection/admission.h"
#include "broker/connection/connection.h"
#include "broker/connection/listener.h"
#include "broker/controller/controller.h"
#include "broker/controller/controller_upkeep.h"
#include "broker/controller/forward.h"
#include "broker/controller/founding.h"
#include "broker/controller/raft_group_flow.h"
#include "broker/controller/registration.h"
#include "broker/partition/disk_pulse.h"
#include "broker/partition/partition.h"
#include "broker/partition/tombstone_rounds.h"
#include "broker/partition/topic_place.h"
#include "broker/partition/upkeep.h"
#include "broker/peer/generation_keeper.h"
#include "broker/peer/live_brokers.h"
#include "broker/peer/peer_link.h"
#include "broker/reconcile/leader_balance.h"
#include "broker/reconcile/reconciler.h"
#include "broker/reconcile/repair.h"
#include "broker/reconcile/vote_watch.h"
#include "broker/shard_parts.h"
#include "broker/state/broker_process.h"

#define REQUESTS_LOOK_NS 5000000ull
#define REQUESTS_LOOKS_MAX 400 /* two seconds */
/* How long clients may still come after others lead.  A client that finds the door closed before
 * another broker answers for its group or partition takes a planned stop for a crash. */
#define FAREWELL_NS 500000000ull
#define FAREWELL_LOOK_NS 50000000ull
#define FAREWELL_LOOKS_MAX 40 /* two seconds: some groups may find no other leader */
#define ANSWERS_LOOK_NS 5000000ull
#define ANSWERS_LOOKS_MAX 200 /* one second */
#define CLOSING_LOOK_NS 5000000ull
#define CLOSING_LOOKS_MAX                                                                          \
    600 /* three seconds of running: a process that was stopped has not had them */

struct shard_end {
    struct broker_shard *state;
    struct io_timer timer; /* looks whether the present step is over */
    uint32_t requests_looks;
    uint32_t farewell_looks;
    uint32_t answers_looks;
    uint32_t closing_looks;
    bool led_controller; /* when the groups began to stop */
    bool is_clean;       /* everything was gone when the loop stopped */
};

struct shard_end *shard_end_new(struct broker_shard *state)
{
    struct shard_end *end = memory_allocate_zeroed(sizeof *end);
    end->state = state;
    return end;
}

bool shard_end_is_clean(const struct shard_end *end)
{
    return end->is_clean;
}

void shard_end_free(struct shard_end *end)
{
    memory_free(end);
}

/* ---- Steps ---- */

/* A step of the end, to one shard; the answer goes to shard 0. */
struct step_message {
    struct shard_message message;
};

static void post_step(struct broker_shard *state, uint32_t to,
                      void (*deliver)(struct shard *shard, struct shard_message *message))
{
    struct step_message *step = memory_allocate_zeroed(sizeof *step);
    list_node_init(&step->message.node);
    step->message.deliver = deliver;
    shard_post(state->shard, to, &step->message);
}

static void post_step_to_all(struct broker_shard *state,
                             void (*deliver)(struct shard *shard, struct shard_message *message))
{
    state->broker->shards_awaited = state->broker->shard_count;
    for (uint32_t to = 0; to < state->broker->shard_count; to++) {
        post_step(state, to, deliver);
    }
}

static struct broker_shard *take_step(struct shard *shard, struct shard_message *message)
{
    memory_free(container_of(message, struct step_message, message));
    return shard_owner(shard);
}

/* Shard 0: one more has done its step; true when it was the last. */
static bool is_last(struct broker_shard *state)
{
    ensure(state->broker->shards_awaited > 0);
    return --state->broker->shards_awaited == 0;
}

/* Frees nothing, because the rest of this turn still delivers messages and fires timers. */
static void end_loop(struct shard *shard, struct shard_message *message)
{
    io_loop_stop(take_step(shard, message)->loop);
}

static void shard_closed(struct shard *shard, struct shard_message *message)
{
    struct broker_shard *state = take_step(shard, message);
    if (is_last(state)) {
        post_step_to_all(state, end_loop);
    }
}

/* ---- Closing ---- */

static bool waits_for_nothing(const struct broker_shard *state)
{
    const struct upkeep *upkeep = state->upkeep;
    return !upkeep->alive_mark.is_writing && !upkeep->disk_room.is_looking &&
           list_is_empty(&upkeep->fetches) && list_is_empty(&upkeep->conditions) &&
           !upkeep->producer_ids.is_fetching;
}

static bool everything_is_gone(const struct broker_shard *state)
{
    bool is_gone = connection_table_is_empty(state->connections) &&
                   peer_links_are_closed(state->links) && reconciler_is_idle(state->reconciler) &&
                   repairs_are_idle(state->repairs) && state->partitions.count == 0 &&
                   state->assignor_jobs == 0 && waits_for_nothing(state);
    if (state->controller == NULL) {
        return is_gone;
    }
    return is_gone && state->forwarder == NULL && raft_group_flows_are_done(state->flows) &&
           registration_is_idle(state->registration) && founding_is_idle(state->founding) &&
           generation_keeper_is_idle(state->generation_keeper) &&
           controller_upkeep_is_idle(state->controller_upkeep) && !state->broker->is_raising_format;
}

static void look_whether_closed(struct io_timer *timer)
{
    struct shard_end *end = container_of(timer, struct shard_end, timer);
    struct broker_shard *state = end->state;
    uint64_t now_ns = io_now_ns(state->loop);
    end->is_clean = everything_is_gone(state);
    if (end->is_clean || ++end->closing_looks == CLOSING_LOOKS_MAX) {
        post_step(state, 0, shard_closed);
        return;
    }
    io_timer_start(state->loop, timer, now_ns + CLOSING_LOOK_NS);
}

static void partition_let_go(void *context, enum replica_result result)
{
    (void)context;
    (void)result;
}

static void let_partitions_go(struct broker_shard *state)
{
    size_t count = 0;
    size_t position = 0;
    struct partition *partition = NULL;
    uint64_t *group_ids = memory_allocate(state->partitions.count * sizeof *group_ids);
    while ((partition = map_next(&state->partitions, &position)) != NULL) {
        group_ids[count++] = partition_spec_of(partition)->group_id;
    }
    for (size_t i = 0; i < count; i++) {
        partition_stop(state, group_ids[i], false, partition_let_go, NULL);
    }
    memory_free(group_ids);
}

static void close_shard(struct shard *shard, struct shard_message *message)
{
    struct broker_shard *state = take_step(shard, message);
    listener_close_all(state);
    upkeep_close(state->upkeep);
    let_partitions_go(state);
    connection_table_close_all(state->connections);
    peer_links_stop(state->links);
    if (state->controller != NULL) {
        forwarder_stop(state->forwarder);
    }
    io_timer_init(&state->end->timer, look_whether_closed);
    io_timer_start(state->loop, &state->end->timer, io_now_ns(state->loop));
}

/* ---- The last answers ---- */

static bool another_broker_is_live(const struct broker_shard *state)
{
    size_t position = 0;
    const struct cluster_broker *broker;
    while ((broker = cluster_broker_next(state->metadata, &position)) != NULL) {
        if (broker->id != state->broker_id && broker_is_live(state, broker->id)) {
            return true;
        }
    }
    return false;
}

/* A client that loses the response to a change repeats it, and hears that its topic exists already.
 * Other brokers forward to this one until they know of its successor. */
static bool owes_answers(const struct broker_shard *state)
{
    uint32_t leader = controller_leader(state);
    bool lacks_successor =
        state->end->led_controller && (leader == 0 || leader == state->broker_id);
    return another_broker_is_live(state) &&
           (lacks_successor || state->controller_requests > 0 ||
            connection_table_awaits_controller(state->connections));
}

static void shard_answered(struct shard *shard, struct shard_message *message)
{
    struct broker_shard *state = take_step(shard, message);
    if (is_last(state)) {
        post_step_to_all(state, close_shard);
    }
}

static void look_whether_answered(struct io_timer *timer)
{
    struct shard_end *end = container_of(timer, struct shard_end, timer);
    struct broker_shard *state = end->state;
    if (end->answers_looks++ < ANSWERS_LOOKS_MAX && owes_answers(state)) {
        io_timer_start(state->loop, timer, io_now_ns(state->loop) + ANSWERS_LOOK_NS);
    } else {
        post_step(state, 0, shard_answered);
    }
}

static void give_last_answers(struct shard *shard, struct shard_message *message)
{
    struct broker_shard *state = take_step(shard, message);
    connection_table_stop_reading(state->connections);
    io_timer_init(&state->end->timer, look_whether_answered);
    look_whether_answered(&state->end->timer);
}

/* ---- The farewell ---- */

/* Whether every partition of a topic has a leader, and another one than this broker. */
static bool others_lead(const struct broker_shard *state, const struct cluster_topic *topic)
{
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        int32_t leader = topic_place_leader(state, topic->partitions[i].group_id).id;
        if (topic->partitions[i].replica_count > 1 &&
            (leader < 0 || leader == (int32_t)state->broker_id)) {
            return false;
        }
    }
    return true;
}

static bool others_lead_all(const struct broker_shard *state)
{
    size_t position = 0;
    const struct cluster_topic *topic;
    while ((topic = cluster_topic_next(state->metadata, &position)) != NULL) {
        if (!others_lead(state, topic)) {
            return false;
        }
    }
    return true;
}

static void farewell_over(struct io_timer *timer)
{
    post_step_to_all(container_of(timer, struct shard_end, timer)->state, give_last_answers);
}

static void look_whether_others_lead(struct io_timer *timer)
{
    struct shard_end *end = container_of(timer, struct shard_end, timer);
    struct broker_shard *state = end->state;
    uint64_t now_ns = io_now_ns(state->loop);
    if (end->farewell_looks++ < FAREWELL_LOOKS_MAX && !others_lead_all(state)) {
        io_timer_start(state->loop, timer, now_ns + FAREWELL_LOOK_NS);
        return;
    }
    io_timer_init(timer, farewell_over);
    io_timer_start(state->loop, timer, now_ns + FAREWELL_NS);
}

static void shard_groups_stopped(struct shard *shard, struct shard_message *message)
{
    struct broker_shard *state = take_step(shard, message);
    if (!is_last(state)) {
        return;
    }
    forwarder_pause(state->forwarder, false);
    bool has_clients = atomic_load(&state->broker->admission->total) > 0;
    if (!has_clients || !another_broker_is_live(state)) {
        post_step_to_all(state, give_last_answers);
        return;
    }
    io_timer_init(&state->end->timer, look_whether_others_lead);
    io_timer_start(state->loop, &state->end->timer, io_now_ns(state->loop));
}

static void groups_stopped(void *context)
{
    struct broker_shard *state = context;
    post_step(state, 0, shard_groups_stopped);
}

static void stop_groups(struct shard *shard, struct shard_message *message)
{
    struct broker_shard *state = take_step(shard, message);
    reconciler_stop(state->reconciler);
    repairs_stop(state->repairs);
    leader_balance_stop(state->leader_balance);
    tombstone_rounds_stop(state->tombstone_rounds);
    disk_pulse_stop(state->disk_pulse);
    disk_room_stop(&state->upkeep->disk_room);
    vote_watch_stop(state);
    if (state->controller != NULL) {
        alive_mark_stop(&state->upkeep->alive_mark);
        generation_keeper_stop(state->generation_keeper);
        founding_stop(state->founding);
        controller_upkeep_stop(state->controller_upkeep);
        registration_stop(state->registration);
        raft_group_flows_stop(state->flows);
    }
    replica_manager_stop(state->replicas, groups_stopped, state);
}

/* ---- Requests for the controller leader ---- */

/* A transfer of the leadership would leave the outcome of a running change unknown.  And a
 * forwarded creation may need this broker's replicas for its first election. */
static void look_whether_requests_ended(struct io_timer *timer)
{
    struct shard_end *end = container_of(timer, struct shard_end, timer);
    struct broker_shard *state = end->state;
    bool is_busy = state->controller_requests > 0 || forwarder_awaits_leader(state->forwarder);
    if (is_busy && end->requests_looks++ < REQUESTS_LOOKS_MAX) {
        io_timer_start(state->loop, timer, io_now_ns(state->loop) + REQUESTS_LOOK_NS);
        return;
    }
    end->led_controller = controller_is_leader(state);
    post_step_to_all(state, stop_groups);
}

void broker_shard_stop_all(struct broker_shard *state)
{
    require(broker_shard_id(state) == 0);
    if (!state->broker->is_stopping) {
        state->broker->is_stopping = true; /* controller_takes_requests() reads this */
        forwarder_pause(state->forwarder, true);
        io_timer_init(&state->end->timer, look_whether_requests_ended);
        look_whether_requests_ended(&state->end->timer);
    }
}
