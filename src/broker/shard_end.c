/* SPDX-License-Identifier: Apache-2.0
 *
 * shard_end.c -- how the shards of a broker end.
 *
 * Led by shard 0, one step on all shards before the next begins anywhere:
 *
 *     RUNNING -> REQUESTS running requests for the controller leader end; new ones wait
 *             -> GROUPS   leadership is handed over, groups stop
 *             -> FAREWELL clients that ask are told who leads now
 *             -> RESPONSES  no new request; forwarded and pipelined requests get their responses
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
#include "broker/controller/forward.h"
#include "broker/peer/live_brokers.h"
#include "broker/route/shard_call.h"
#include "broker/route/topic_place.h"
#include "broker/shard_parts.h"
#include "broker/state/broker_process.h"
#include "io/file.h"

#define REQUESTS_LOOK_NS 5000000ull
#define REQUESTS_LOOKS_MAX 400 /* two seconds */
/* How long clients may still come after others lead.  A client that finds the port closed before
 * another broker answers for its group or partition takes a planned stop for a crash. */
#define FAREWELL_NS 500000000ull
#define FAREWELL_LOOK_NS 50000000ull
#define FAREWELL_LOOKS_MAX 40 /* two seconds: some groups may find no other leader */
#define RESPONSES_LOOK_NS 5000000ull
#define RESPONSES_LOOKS_MAX 200 /* one second */
#define CLOSING_LOOK_NS 5000000ull
#define CLOSING_LOOKS_MAX                                                                          \
    600 /* three seconds of running: a process that was stopped has not had them */

struct shard_end {
    struct broker_shard *state;
    struct io_timer timer;    /* looks whether the present step is over */
    struct io_work last_work; /* ends after all earlier works of the shard */
    uint32_t requests_looks;
    uint32_t farewell_looks;
    uint32_t responses_looks;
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

/* Begins a step on all shards; each reports its end to shard 0. */
static void post_step_to_all(struct broker_shard *state,
                             void (*step)(struct broker_shard *state, const void *nothing))
{
    state->broker->shards_awaited = state->broker->shard_count;
    for (uint32_t to = 0; to < state->broker->shard_count; to++) {
        shard_notify(state, to, step, NULL, 0);
    }
}

/* Shard 0: one more has done its step; true when it was the last. */
static bool is_last(struct broker_shard *state)
{
    ensure(state->broker->shards_awaited > 0);
    return --state->broker->shards_awaited == 0;
}

/* Frees nothing, because the rest of this turn still delivers messages and fires timers. */
static void end_loop(struct broker_shard *state, const void *nothing)
{
    (void)nothing;
    io_loop_stop(state->loop);
}

static void shard_closed(struct broker_shard *state, const void *nothing)
{
    (void)nothing;
    if (is_last(state)) {
        post_step_to_all(state, end_loop);
    }
}

/* ---- Closing ---- */

static void do_nothing(struct io_work *work)
{
    (void)work;
}

static void works_ended(struct io_work *work)
{
    struct shard_end *end = container_of(work, struct shard_end, last_work);
    io_timer_start(end->state->loop, &end->timer, io_now_ns(end->state->loop));
}

/* The last look waits for a slow disk, because the process cannot end before its worker threads. */
static void look_whether_closed(struct io_timer *timer)
{
    struct shard_end *end = container_of(timer, struct shard_end, timer);
    struct broker_shard *state = end->state;
    uint64_t now_ns = io_now_ns(state->loop);
    end->is_clean = shard_services_are_idle(state) &&
                    (state->controller == NULL || !state->broker->is_raising_format);
    if (end->is_clean || ++end->closing_looks > CLOSING_LOOKS_MAX) {
        shard_notify(state, 0, shard_closed, NULL, 0);
    } else if (end->closing_looks == CLOSING_LOOKS_MAX) {
        end->last_work = (struct io_work){.run = do_nothing, .done = works_ended};
        list_node_init(&end->last_work.node);
        io_work_submit(state->loop, &end->last_work);
    } else {
        io_timer_start(state->loop, timer, now_ns + CLOSING_LOOK_NS);
    }
}

static void close_shard(struct broker_shard *state, const void *nothing)
{
    (void)nothing;
    listener_close_all(state);
    shard_services_close(state);
    io_timer_init(&state->end->timer, look_whether_closed);
    io_timer_start(state->loop, &state->end->timer, io_now_ns(state->loop));
}

/* ---- The last responses ---- */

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
static bool owes_responses(const struct broker_shard *state)
{
    uint32_t leader = controller_leader(state);
    bool lacks_successor =
        state->end->led_controller && (leader == 0 || leader == state->broker_id);
    return another_broker_is_live(state) && (lacks_successor || state->controller_requests > 0 ||
                                             connection_table_owes_responses(state->connections));
}

static void shard_responded(struct broker_shard *state, const void *nothing)
{
    (void)nothing;
    if (is_last(state)) {
        post_step_to_all(state, close_shard);
    }
}

static void look_whether_responded(struct io_timer *timer)
{
    struct shard_end *end = container_of(timer, struct shard_end, timer);
    struct broker_shard *state = end->state;
    if (end->responses_looks++ < RESPONSES_LOOKS_MAX && owes_responses(state)) {
        io_timer_start(state->loop, timer, io_now_ns(state->loop) + RESPONSES_LOOK_NS);
    } else {
        shard_notify(state, 0, shard_responded, NULL, 0);
    }
}

static void send_last_responses(struct broker_shard *state, const void *nothing)
{
    (void)nothing;
    connection_table_stop_reading(state->connections);
    io_timer_init(&state->end->timer, look_whether_responded);
    look_whether_responded(&state->end->timer);
}

/* ---- The farewell ---- */

/* Whether every partition of a topic has a leader, and another one than this broker. */
static bool others_lead(const struct broker_shard *state, const struct cluster_topic *topic)
{
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        int32_t leader = topic_place_leader(state, topic->partitions[i].raft_group_id).id;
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
    post_step_to_all(container_of(timer, struct shard_end, timer)->state, send_last_responses);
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

static void shard_groups_stopped(struct broker_shard *state, const void *nothing)
{
    (void)nothing;
    if (!is_last(state)) {
        return;
    }
    forwarder_pause(state->forwarder, false);
    bool has_clients = atomic_load(&state->broker->admission->total) > 0;
    if (!has_clients || !another_broker_is_live(state)) {
        post_step_to_all(state, send_last_responses);
        return;
    }
    io_timer_init(&state->end->timer, look_whether_others_lead);
    io_timer_start(state->loop, &state->end->timer, io_now_ns(state->loop));
}

static void groups_stopped(void *context)
{
    struct broker_shard *state = context;
    shard_notify(state, 0, shard_groups_stopped, NULL, 0);
}

static void stop_groups(struct broker_shard *state, const void *nothing)
{
    (void)nothing;
    shard_services_stop(state);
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
