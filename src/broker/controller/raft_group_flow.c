/* SPDX-License-Identifier: Apache-2.0
 *
 * raft_group_flow.c -- begins and ends flows, and notifies their callers.
 *
 * The caller of a start flow is notified when every group has a leader, even if some responses are
 * still missing.  The flow itself stays until the last response.
 *
 * The change is committed before its flow begins.  So a flow that cannot see its end succeeds, as
 * in Kafka: when this broker stops, or when a group loses the majority that it was planned with.
 *
 * Locality: shard 0.
 */
#include "broker/controller/raft_group_flow.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/controller/controller.h"
#include "broker/controller/raft_group_flow_internal.h"
#include "broker/peer/live_brokers.h"
#include "broker/route/leader_table.h"
#include "broker/state/broker_shard.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define LOOK_NS 250000000ull

static const struct flow_kind flow_start = {START_PARTITION_RAFT_GROUP_TYPE, "Starting Raft groups",
                                            "StartPartitionRaftGroup request",
                                            "StartPartitionRaftGroup request", true};
static const struct flow_kind flow_stop = {STOP_PARTITION_RAFT_GROUP_TYPE, "Stopping Raft groups",
                                           "StopRaftGroup command",
                                           "StopPartitionRaftGroup request", false};

/* ---- Ending a flow ---- */

static bool can_elect(const struct flow_group *group)
{
    uint32_t live = 0;
    for (uint32_t i = 0; i < group->replica_count; i++) {
        live += broker_is_live(group->flow->flows->shard, group->replicas[i]) ? 1 : 0;
    }
    uint32_t half = group->replica_count / 2;
    return live > half && group->replica_count - group->stopping_count > half;
}

/* Stops waiting for the groups that cannot elect a leader, and for all when the flow is done. */
static void stop_awaiting(struct flow *flow)
{
    for (uint32_t i = 0; i < flow->group_count && flow->awaited > 0; i++) {
        if (flow->groups[i].is_awaited && (flow->is_done || !can_elect(&flow->groups[i]))) {
            flow->groups[i].is_awaited = false;
            flow->awaited--;
            map_take(&flow->flows->awaited, flow->groups[i].raft_group_id);
        }
    }
}

static void notify_caller(struct flow *flow, enum wire_error error)
{
    if (!flow->is_done) {
        flow->is_done = true;
        io_timer_stop(flow->flows->shard->loop, &flow->timer);
        stop_awaiting(flow);
        flow->done(flow->context, error);
    }
}

static bool is_complete(const struct flow *flow)
{
    return flow->awaited == 0 && (flow->kind->awaits_leaders || flow->pending == 0);
}

void flow_look(struct flow *flow)
{
    if (!flow->is_begun) {
        return;
    }
    if (is_complete(flow)) {
        notify_caller(flow, WIRE_ERROR_NONE);
    }
    if (flow->is_done && flow->pending == 0) {
        list_remove(&flow->node);
        memory_free(flow->groups);
        memory_free(flow);
    }
}

static void look_later(struct flow *flow)
{
    struct io_loop *loop = flow->flows->shard->loop;
    uint64_t look_ns = io_now_ns(loop) + (is_complete(flow) ? 0 : LOOK_NS);
    io_timer_start(loop, &flow->timer, look_ns < flow->deadline_ns ? look_ns : flow->deadline_ns);
}

static void look_due(struct io_timer *timer)
{
    struct flow *flow = container_of(timer, struct flow, timer);
    stop_awaiting(flow);
    if (is_complete(flow)) {
        flow_look(flow);
        return;
    }
    if (io_now_ns(flow->flows->shard->loop) < flow->deadline_ns) {
        look_later(flow);
        return;
    }
    if (flow->awaited > 0) {
        trace_warn("%s for topic %s: %" PRIu32 " of %" PRIu32 " groups have no leader in time",
                   flow->kind->begins, flow->topic, flow->awaited, flow->group_count);
    }
    notify_caller(flow, WIRE_ERROR_REQUEST_TIMED_OUT);
    flow_look(flow);
}

void raft_group_flows_leader_known(struct raft_group_flows *flows, uint64_t raft_group_id,
                                   uint32_t leader)
{
    struct flow_group *group = leader != 0 ? map_take(&flows->awaited, raft_group_id) : NULL;
    if (group != NULL) {
        group->is_awaited = false;
        group->flow->awaited--;
        flow_look(group->flow);
    }
}

/* ---- Beginning a flow ---- */

static void await_leaders(struct flow *flow)
{
    for (uint32_t i = 0; i < flow->group_count; i++) {
        struct flow_group *group = &flow->groups[i];
        uint32_t leader = 0;
        uint64_t term = 0;
        leader_table_get(flow->flows->shard->leaders, group->raft_group_id, &leader, &term);
        if (leader == 0 && map_get(&flow->flows->awaited, group->raft_group_id) == NULL) {
            group->is_awaited = true;
            flow->awaited++;
            map_put(&flow->flows->awaited, group->raft_group_id, group);
        }
    }
}

static struct flow *flow_new(struct broker_shard *shard, const struct flow_kind *kind,
                             const struct cluster_topic *topic, uint32_t first_partition)
{
    require(first_partition <= topic->partition_count);
    struct flow *flow = memory_allocate_zeroed(sizeof *flow);
    flow->flows = shard->flows;
    flow->kind = kind;
    snprintf(flow->topic, sizeof flow->topic, "%s", topic->name);
    flow->topic_id = topic->id;
    flow->group_count = topic->partition_count - first_partition;
    flow->groups = memory_allocate_zeroed(flow->group_count * sizeof flow->groups[0]);
    for (uint32_t i = 0; i < flow->group_count; i++) {
        const struct cluster_partition *partition = &topic->partitions[first_partition + i];
        struct flow_group *group = &flow->groups[i];
        group->flow = flow;
        group->raft_group_id = partition->raft_group_id;
        group->partition = first_partition + i;
        group->replica_count = partition->replica_count;
        memcpy(group->replicas, partition->replicas, sizeof group->replicas);
    }
    list_append(&shard->flows->flows, &flow->node);
    io_timer_init(&flow->timer, look_due);
    return flow;
}

static void send_to_all(struct flow *flow)
{
    struct map reached; /* ids of the brokers that have got their requests */
    map_init(&reached);
    for (uint32_t i = 0; i < flow->group_count; i++) {
        for (uint32_t j = 0; j < flow->groups[i].replica_count; j++) {
            uint32_t broker_id = flow->groups[i].replicas[j];
            if (map_put(&reached, broker_id, flow) == NULL) {
                flow_send_to(flow, broker_id);
            }
        }
    }
    map_free(&reached);
}

static void flow_run(struct flow *flow)
{
    trace_info("%s for %" PRIu32 " partitions across multiple brokers", flow->kind->begins,
               flow->group_count);
    if (flow->kind->awaits_leaders) {
        await_leaders(flow);
    }
    send_to_all(flow);
}

/* A stopping broker sends no requests, because a broker that does not respond would delay the stop.
 * The reconcilers of all brokers do the work instead. */
static void flow_begin(struct broker_shard *shard, struct flow *flow, uint64_t deadline_ns)
{
    flow->deadline_ns = deadline_ns;
    if (!shard->flows->is_stopped) {
        flow_run(flow);
    }
    flow->is_begun = true;
    look_later(flow); /* the timer notifies the caller after this call has returned */
}

void controller_start_groups(struct broker_shard *shard, const struct cluster_topic *topic,
                             uint32_t first_partition, uint64_t deadline_ns,
                             void (*done)(void *context, enum wire_error error), void *context)
{
    struct flow *flow = flow_new(shard, &flow_start, topic, first_partition);
    flow->done = done;
    flow->context = context;
    flow_begin(shard, flow, deadline_ns);
}

void controller_stop_groups(struct broker_shard *shard, const struct cluster_topic *topic,
                            uint64_t deadline_ns,
                            void (*done)(void *context, enum wire_error error), void *context)
{
    struct flow *flow = flow_new(shard, &flow_stop, topic, 0);
    flow->done = done;
    flow->context = context;
    flow_begin(shard, flow, deadline_ns);
}

static void raft_group_flows_new(struct broker_shard *shard)
{
    struct raft_group_flows *flows = memory_allocate_zeroed(sizeof *flows);
    flows->shard = shard;
    list_init(&flows->flows);
    map_init(&flows->awaited);
    shard->flows = flows;
}

static void raft_group_flows_stop(struct broker_shard *shard)
{
    shard->flows->is_stopped = true;
    list_for_each(&shard->flows->flows, node)
    {
        struct flow *flow = container_of(node, struct flow, node);
        notify_caller(flow, WIRE_ERROR_NONE);
        flow_look(flow);
    }
}

static bool raft_group_flows_are_done(const struct broker_shard *shard)
{
    return list_is_empty(&shard->flows->flows);
}

static void raft_group_flows_free(struct broker_shard *shard)
{
    require(raft_group_flows_are_done(shard));
    map_free(&shard->flows->awaited);
    memory_free(shard->flows);
}

const struct shard_service raft_group_flow_service = {
    .is_for_shard_0 = true,
    .make = raft_group_flows_new,
    .stop = raft_group_flows_stop,
    .is_idle = raft_group_flows_are_done,
    .free = raft_group_flows_free,
};
