/* SPDX-License-Identifier: Apache-2.0
 *
 * raft_group_flow_send.c -- sends the requests of a flow and reads the responses.
 *
 * Each broker gets its requests without waiting for responses, up to REQUESTS_IN_FLIGHT_MAX.
 *
 * Locality: shard 0.
 */
#include "base/array.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/call/peer_call.h"
#include "broker/controller/raft_group_flow_internal.h"
#include "broker/peer/peer_dial.h"
#include "broker/state/broker_shard.h"
#include "wire/start_partition_raft_group.h"
#include "wire/stop_partition_raft_group.h"

#include <inttypes.h>

#define TARGET_DEADLINE_NS (30000 * NS_PER_MS)
#define REQUESTS_IN_FLIGHT_MAX 2048 /* each takes kilobytes on its broker until the response */
#define FAILURES_LOGGED_MAX 10

/* A broker that gets requests of the flow. */
struct flow_target {
    struct flow *flow;
    uint32_t broker_id;
    char host[CLUSTER_HOST_BYTES_MAX + 1];
    uint16_t port;
    uint64_t deadline_ns;
    uint32_t next_group; /* the first group of the flow that was not looked at yet */
    uint32_t in_flight;
    bool is_sending;
    bool has_responded;
};

struct flow_request {
    struct peer_call call;
    struct flow_target *target;
    struct flow_group *group;
};

static void send_more(struct flow_target *target);

/* ---- Responses ---- */

static void note_failure(struct flow *flow, struct wire_string what)
{
    if (flow->failures++ < FAILURES_LOGGED_MAX) {
        trace_warn("%s for topic %s: %.*s", flow->kind->begins, flow->topic, what.length,
                   what.data);
    }
}

/* The responses to both requests have the same form. */
static void take_response(struct flow_group *group, const struct wire_writer *body)
{
    struct start_partition_raft_group_response response;
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, body->buf->data, wire_writer_length(body), NULL);
    if (!start_partition_raft_group_response_decode(&response, 0, &cursor)) {
        note_failure(group->flow, wire_string_from(cursor.error));
    } else if (!response.success) {
        note_failure(group->flow, response.message);
        if (response.error_code == WIRE_ERROR_REQUEST_TIMED_OUT) {
            group->stopping_count++; /* REPLICA_BUSY */
        }
    }
}

static void responded(struct peer_call *call, const struct peer_call_result *result)
{
    struct flow_request *request = container_of(call, struct flow_request, call);
    struct flow_target *target = request->target;
    struct flow *flow = target->flow;
    if (result->error != WIRE_ERROR_NONE) {
        note_failure(flow, wire_string_from(result->reason));
        target->next_group = flow->group_count; /* the broker's reconciler does the rest */
    } else {
        if (!target->has_responded && target->broker_id != call->shard->broker_id) {
            trace_info("Connected to broker at %s:%u for %s", target->host, target->port,
                       flow->kind->request);
        }
        target->has_responded = true;
        take_response(request->group, result->body);
    }
    buf_release(call->body.buf);
    memory_free(request);
    target->in_flight--;
    send_more(target);
}

/* ---- Sending ---- */

static void encode_start(const struct flow *flow, const struct flow_group *group,
                         struct wire_writer *writer)
{
    struct start_partition_raft_group_request_member members[CLUSTER_REPLICAS_MAX];
    char hosts[CLUSTER_REPLICAS_MAX][CLUSTER_HOST_BYTES_MAX + 1];
    for (uint32_t i = 0; i < group->replica_count; i++) {
        members[i].broker_id = group->replicas[i];
        if (!peer_address_find(flow->flows->shard, group->replicas[i], hosts[i],
                               &members[i].port)) {
            hosts[i][0] = '\0';
            members[i].port = 0;
        }
        members[i].host = wire_string_from(hosts[i]);
    }
    struct start_partition_raft_group_request request;
    start_partition_raft_group_request_init(&request);
    request.raft_group_id = (int64_t)group->raft_group_id;
    request.topic_name = wire_string_from(flow->topic);
    request.topic_id = flow->topic_id;
    request.partition = (int32_t)group->partition;
    request.join = false;
    request.members = members;
    request.members_count = (int32_t)group->replica_count;
    start_partition_raft_group_request_encode(&request, 0, writer);
}

static void encode_stop(const struct flow *flow, const struct flow_group *group,
                        struct wire_writer *writer)
{
    struct stop_partition_raft_group_request request;
    stop_partition_raft_group_request_init(&request);
    request.raft_group_id = (int64_t)group->raft_group_id;
    request.topic_name = wire_string_from(flow->topic);
    request.topic_id = flow->topic_id;
    request.partition = (int32_t)group->partition;
    stop_partition_raft_group_request_encode(&request, 0, writer);
}

static void send(struct flow_target *target, struct flow_group *group)
{
    struct flow *flow = target->flow;
    struct wire_writer body;
    wire_writer_init(&body, 256);
    if (flow->kind->awaits_leaders) {
        encode_start(flow, group, &body);
    } else {
        encode_stop(flow, group, &body);
    }
    trace_info("Sending %s to %s:%u for group %" PRIu64 "%s", flow->kind->sends, target->host,
               target->port, group->raft_group_id,
               flow->kind->awaits_leaders ? " (join=false)" : "");
    struct flow_request *request = memory_allocate(sizeof *request);
    *request = (struct flow_request){.call = {.broker_id = target->broker_id,
                                              .type = flow->kind->type,
                                              .body = buf_whole(wire_writer_take(&body)),
                                              .deadline_ns = target->deadline_ns,
                                              .done = responded},
                                     .target = target,
                                     .group = group};
    target->in_flight++;
    peer_call_start(flow->flows->shard, &request->call);
}

/* Frees the target after its last response.  A broker that stops sends no further requests. */
static void send_more(struct flow_target *target)
{
    struct flow *flow = target->flow;
    if (target->is_sending) {
        return; /* a call has ended inside send() */
    }
    target->is_sending = true;
    while (target->next_group < flow->group_count && target->in_flight < REQUESTS_IN_FLIGHT_MAX &&
           !flow->flows->is_stopped) {
        struct flow_group *group = &flow->groups[target->next_group++];
        if (array_has_id(group->replicas, group->replica_count, target->broker_id)) {
            send(target, group);
        }
    }
    target->is_sending = false;
    if (target->in_flight == 0) {
        memory_free(target);
        flow->pending--;
    }
    flow_look(flow);
}

void flow_send_to(struct flow *flow, uint32_t broker_id)
{
    struct broker_shard *shard = flow->flows->shard;
    struct flow_target *target = memory_allocate(sizeof *target);
    *target = (struct flow_target){.flow = flow,
                                   .broker_id = broker_id,
                                   .deadline_ns = io_now_ns(shard->loop) + TARGET_DEADLINE_NS};
    (void)peer_address_find(shard, broker_id, target->host, &target->port); /* for the log */
    flow->pending++;
    send_more(target);
}
