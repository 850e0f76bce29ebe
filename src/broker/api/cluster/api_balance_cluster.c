/* SPDX-License-Identifier: Apache-2.0
 *
 * api_balance_cluster.c -- BalanceCluster (1047): shows a plan of moves, applies one, or tells its
 * progress.
 *
 * Locality: shard 0 of the controller leader; other brokers respond with NOT_CONTROLLER.
 */
#include "broker/access/access.h"
#include "broker/access/audit.h"
#include "broker/api/api.h"
#include "broker/balancer/balancer.h"
#include "broker/controller/controller.h"
#include "wire/balance_cluster.h"

#define MOVES_LISTED_MAX 10000

struct balance_work {
    struct balancer_order order;
    struct request *request;
};

static void refuse(struct request *request, enum wire_error error, const char *message)
{
    balance_cluster_respond(
        request, &(struct balance_cluster_response){.error_code = (int16_t)error,
                                                    .error_message = wire_string_from(message)});
}

static struct balance_cluster_response describe_progress(const struct broker_shard *shard)
{
    const struct balancer_progress progress = balancer_progress(shard);
    return (struct balance_cluster_response){
        .error_message = wire_string_from(progress.refusal),
        .state = (int8_t)progress.state,
        .awaited_broker = (int32_t)progress.awaited_broker,
        .running_count = (int32_t)progress.running_count,
        .move_count = (int32_t)progress.waiting_count,
        .bytes = progress.waiting_bytes,
    };
}

/* Returns false when the request has ended for lack of memory.  Omits a deleted topic. */
static bool list_move(struct request *request, const struct balance_input *input,
                      const struct balance_move *move, struct balance_cluster_response *response)
{
    const struct balance_partition *partition = &input->partitions[move->partition];
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    if (!cluster_group_find(request->shard->metadata, partition->raft_group_id, &topic, &number)) {
        return true;
    }
    int32_t count = move->target.count;
    int32_t *ids = request_allocate(request, 2 * (size_t)count, sizeof *ids);
    if (ids == NULL) {
        return false;
    }
    for (int32_t i = 0; i < count; i++) {
        ids[i] = (int32_t)input->brokers[partition->replicas.brokers[i]].id;
        ids[count + i] = (int32_t)input->brokers[move->target.brokers[i]].id;
    }
    response->moves[response->moves_count++] = (struct balance_cluster_response_move){
        .topic = wire_string_from(topic->name),
        .partition = (int32_t)number,
        .from = ids,
        .from_count = count,
        .to = ids + count,
        .to_count = count,
        .goal = wire_string_from(balance_goal_word(move->goal)),
        .reason = wire_string_from(balance_goal_reason(move->goal)),
        .bytes = move->bytes,
    };
    return true;
}

static void planned(struct balancer_order *order, const struct balance_input *input,
                    const struct balance_plan *plan)
{
    struct request *request = container_of(order, struct balance_work, order)->request;
    if (plan == NULL) {
        refuse(request, WIRE_ERROR_NOT_CONTROLLER, "The controller leader has changed.");
        return;
    }
    uint32_t listed = plan->move_count < MOVES_LISTED_MAX ? plan->move_count : MOVES_LISTED_MAX;
    struct balance_cluster_response response = describe_progress(request->shard);
    response.awaited_broker = (int32_t)plan->awaited_broker;
    response.move_count = (int32_t)plan->move_count;
    response.bytes = 0;
    response.moves = request_allocate(request, listed, sizeof *response.moves);
    if (response.moves == NULL) {
        return;
    }
    for (uint32_t i = 0; i < input->partition_count; i++) {
        response.explicit_count += input->partitions[i].is_explicit;
    }
    for (uint32_t i = 0; i < plan->move_count; i++) {
        response.bytes += plan->moves[i].bytes;
        if (i < listed && !list_move(request, input, &plan->moves[i], &response)) {
            return;
        }
    }
    if (order->applies) {
        audit_change(request, "ordered a balance of %u partitions", plan->move_count);
    }
    balance_cluster_respond(request, &response);
}

static void order_plan(struct request *request, const struct balance_cluster_request *body)
{
    struct balance_work *work = request_allocate(request, 1, sizeof *work);
    if (work != NULL) {
        work->request = request;
        work->order = (struct balancer_order){
            .scope = {body->repairs_only ? BALANCE_LEADER_RACK : BALANCE_COUNT,
                      body->includes_explicit},
            .applies = body->action == BALANCE_APPLY,
            .done = planned,
        };
        balancer_order(request->shard, &work->order);
    }
}

void api_balance_cluster(struct request *request, struct balance_cluster_request *body)
{
    enum wire_error denial = access_check_cluster(request);
    if (denial != WIRE_ERROR_NONE) {
        refuse(request, denial, access_denial_message(request));
    } else if ((uint8_t)body->action >= BALANCE_ACTIONS) {
        refuse(request, WIRE_ERROR_INVALID_REQUEST, "The action is unknown.");
    } else if (!controller_takes_requests(request->shard)) {
        refuse(request, WIRE_ERROR_NOT_CONTROLLER, "The controller leader cannot be reached.");
    } else if (body->action == BALANCE_PLAN || body->action == BALANCE_APPLY) {
        order_plan(request, body);
    } else {
        if (body->action == BALANCE_CANCEL) {
            balancer_cancel(request->shard);
            audit_change(request, "cancelled the balance");
        }
        const struct balance_cluster_response response = describe_progress(request->shard);
        balance_cluster_respond(request, &response);
    }
}
