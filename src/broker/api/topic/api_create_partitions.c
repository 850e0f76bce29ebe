/* SPDX-License-Identifier: Apache-2.0
 *
 * api_create_partitions.c -- CreatePartitions, on the controller leader: adds partitions to
 * topics. topic_growth.h lists the steps.
 *
 * Locality: shard 0.
 */
#include "broker/api/api.h"
#include "broker/api/topic/topic_growth.h"
#include "broker/controller/controller.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/create_partitions.h"

static void create_partitions_plan(struct metadata_write *write, uint32_t position,
                                   struct metadata_plan *plan)
{
    const struct create_partitions_request *body = write->body;
    const struct create_partitions_request_create_partitions_topic *item = &body->topics[position];
    struct broker_shard *shard = write->request->shard;
    const struct cluster_topic *topic =
        topic_place_by_name(shard, item->name, &plan->problem.error);
    if (topic == NULL) {
        return;
    }
    if (item->assignments_count == 0) {
        plan_refuse(
            &plan->problem, WIRE_ERROR_INVALID_REPLICA_ASSIGNMENT,
            "The list of assignments is empty: send null to let the controller choose brokers.");
        return;
    }
    uint32_t count = item->assignments_count < 0 ? 0 : (uint32_t)item->assignments_count;
    struct cluster_assignment *assignments =
        metadata_plan_allocate(write, plan, item->assignments_count, sizeof *assignments);
    if (assignments == NULL) {
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (!plan_read_replicas(&assignments[i], item->assignments[i].broker_ids,
                                item->assignments[i].broker_ids_count, &plan->problem)) {
            return;
        }
        assignments[i].partition = topic->partition_count + i; /* the request has no numbers */
    }
    uint32_t live[CLUSTER_BROKERS_MAX];
    const struct cluster_placement_hints hints = controller_placement_hints(shard);
    cluster_plan_create_partitions(shard->metadata, topic->name, topic->name_length, item->count,
                                   assignments, count, live,
                                   controller_live_brokers(shard, live, CLUSTER_BROKERS_MAX),
                                   &hints, &plan->record, &plan->problem);
    plan->partition_count = (uint32_t)item->count - topic->partition_count;
}

static void respond(struct metadata_write *write)
{
    const struct create_partitions_request *body = write->body;
    struct request *request = write->request;
    struct create_partitions_response response = {
        .throttle_time_ms = quota_mutations_delay_ms(request->shard, &write->mutations)};
    response.results = request_allocate(request, write->count, sizeof *response.results);
    if (response.results == NULL) {
        return;
    }
    for (uint32_t i = 0; i < write->count; i++) {
        if (!write->results[i].is_duplicate) {
            struct create_partitions_response_create_partitions_topic_result *result =
                &response.results[response.results_count++];
            result->name = body->topics[i].name;
            metadata_result_put(result, &write->results[i]);
        }
    }
    create_partitions_respond(request, &response);
}

void api_create_partitions(struct request *request, struct create_partitions_request *body)
{
    static const struct metadata_write_type type = {
        .authorize = topic_growth_authorize,
        .plan = create_partitions_plan,
        .committed = topic_growth_committed,
        .respond = respond,
        .failure_message =
            "The controller did not commit the partitions: check the topic, then try again.",
        .throttling_error_version = 3,
    };
    struct topic_growth *growth = topic_growth_new(&type, request, body, body->topics_count);
    if (growth == NULL) {
        return;
    }
    growth->late_message = "The partitions exist, but not all of them have a leader yet.";
    for (int32_t i = 0; i < body->topics_count; i++) {
        growth->items[i].name = body->topics[i].name;
    }
    topic_growth_run(growth, body->timeout_ms, body->validate_only);
}
