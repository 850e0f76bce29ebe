/* SPDX-License-Identifier: Apache-2.0
 *
 * api_alter_partition_reassignments.c -- AlterPartitionReassignments (KIP-455), on the controller
 * leader: begins, changes and cancels reassignments.
 *
 * The response leaves when the reassignments are committed.  The data moves afterwards
 * (reassignment.h); ListPartitionReassignments shows what is still moving.
 *
 * Locality: shard 0.
 */
#include "broker/access/audit.h"
#include "broker/api/api.h"
#include "broker/controller/controller.h"
#include "broker/controller/metadata_write.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/alter_partition_reassignments.h"

#include <stdio.h>

struct move {
    struct wire_string topic;
    const struct alter_partition_reassignments_request_reassignable_partition *partition;
};

struct reassignments {
    struct metadata_write write;
    struct move moves[]; /* in the order of the request */
};

static void plan_target(struct metadata_write *write, const struct move *move,
                        const struct cluster_topic *topic, struct metadata_plan *plan)
{
    const struct alter_partition_reassignments_request *body = write->body;
    struct broker_shard *shard = write->request->shard;
    struct cluster_assignment target = {0};
    uint32_t live[CLUSTER_BROKERS_MAX];
    uint32_t number = (uint32_t)move->partition->partition_index;
    if (!plan_read_replicas(&target, move->partition->replicas, move->partition->replicas_count,
                            &plan->problem)) {
        return;
    }
    if (!body->allow_replication_factor_change &&
        target.replica_count != cluster_partition_replication_factor(&topic->partitions[number])) {
        plan_refuse(&plan->problem, WIRE_ERROR_INVALID_REPLICATION_FACTOR,
                    "The request does not allow a change of the replication factor.");
        return;
    }
    target.is_planned = !topic->partitions[number].is_explicit &&
                        wire_string_equal(write->request->client_id, CLUSTER_PLANNER_CLIENT_ID);
    cluster_plan_reassign_partition(shard->metadata, &topic->id, number, &target, live,
                                    controller_live_brokers(shard, live, CLUSTER_BROKERS_MAX),
                                    &plan->record, &plan->problem);
}

static void plan_move(struct metadata_write *write, uint32_t position, struct metadata_plan *plan)
{
    const struct move *move = &container_of(write, struct reassignments, write)->moves[position];
    const struct broker_shard *shard = write->request->shard;
    const struct cluster_topic *topic =
        topic_place_by_name(shard, move->topic, &plan->problem.error);
    if (topic == NULL) {
        return;
    }
    int32_t number = move->partition->partition_index;
    if (number < 0 || (uint32_t)number >= topic->partition_count) {
        plan_refuse(&plan->problem, WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION,
                    "The topic has no partition with this number.");
    } else if (move->partition->replicas_count < 0) {
        cluster_plan_cancel_reassignment(shard->metadata, &topic->id, (uint32_t)number,
                                         &plan->record, &plan->problem);
    } else {
        plan_target(write, move, topic, plan);
    }
}

static void audit_move(struct metadata_write *write, uint32_t position,
                       const struct cluster_change *change)
{
    const struct move *move = &container_of(write, struct reassignments, write)->moves[position];
    char target[CLUSTER_REPLICAS_MAX * 12 + 16] = "";
    size_t length = 0;
    (void)change;
    for (int32_t i = 0; i < move->partition->replicas_count; i++) {
        length += (size_t)snprintf(target + length, sizeof target - length, "%s%d",
                                   i == 0 ? " to brokers " : ",", move->partition->replicas[i]);
    }
    audit_change(write->request, "%s the move of %.*s-%d%s", length > 0 ? "ordered" : "cancelled",
                 move->topic.length, move->topic.data, move->partition->partition_index, target);
}

/* A denial stands at the top and in each partition, NOT_CONTROLLER only at the top. */
static void respond(struct metadata_write *write)
{
    const struct alter_partition_reassignments_request *body = write->body;
    struct alter_partition_reassignments_response response = {0};
    if (write->refusal.error != WIRE_ERROR_NOT_CONTROLLER &&
        !alter_partition_reassignments_response_init_for(&response, body, &write->request->arena)) {
        request_drop_over_budget(write->request);
        return;
    }
    const struct metadata_result *result = write->results;
    for (int32_t i = 0; i < response.responses_count; i++) {
        for (int32_t j = 0; j < response.responses[i].partitions_count; j++, result++) {
            metadata_result_put(&response.responses[i].partitions[j], result);
        }
    }
    metadata_result_put(&response, &write->refusal);
    response.allow_replication_factor_change = body->allow_replication_factor_change;
    alter_partition_reassignments_respond(write->request, &response);
}

void api_alter_partition_reassignments(struct request *request,
                                       struct alter_partition_reassignments_request *body)
{
    static const struct metadata_write_type type = {
        .plan = plan_move,
        .committed = audit_move,
        .respond = respond,
        .failure_message = "The controller did not commit the reassignment: try again.",
        .has_topic_names = true,
    };
    size_t count = alter_partition_reassignments_request_partitions(body);
    struct reassignments *all =
        request_allocate(request, 1, sizeof *all + count * sizeof(struct move));
    if (all == NULL || !metadata_write_init(&all->write, &type, request, body, (int32_t)count)) {
        return;
    }
    struct move *move = all->moves;
    for (int32_t i = 0; i < body->topics_count; i++) {
        for (int32_t j = 0; j < body->topics[i].partitions_count; j++) {
            *move++ = (struct move){body->topics[i].name, &body->topics[i].partitions[j]};
        }
    }
    metadata_write_run(&all->write);
}
