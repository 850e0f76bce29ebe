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
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/audit.h"
#include "broker/api/topic_growth.h"
#include "broker/controller/controller.h"
#include "broker/controller/proposal_line.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/alter_partition_reassignments.h"

#include <stdio.h>

struct wish {
    uint32_t topic; /* its position in the request */
    const struct alter_partition_reassignments_request_reassignable_partition *asked;
    struct cluster_problem problem;
};

struct reassignment_work {
    struct proposal_line line; /* line.count wishes */
    struct request *request;
    struct alter_partition_reassignments_request body;
    struct wish *wishes;    /* in the order of the request */
    enum wire_error denial; /* of the whole request and of each partition */
};

/* ---- The answer ---- */

static void reassignments_describe(const struct reassignment_work *work,
                                   struct alter_partition_reassignments_response *response)
{
    const struct wish *wish = work->wishes;
    for (int32_t i = 0; i < response->responses_count; i++) {
        for (int32_t j = 0; j < response->responses[i].partitions_count; j++, wish++) {
            struct alter_partition_reassignments_response_reassignable_partition_response
                *partition = &response->responses[i].partitions[j];
            partition->error_code = (int16_t)wish->problem.error;
            partition->error_message = topic_place_message(&wish->problem);
        }
    }
}

static void reassignments_respond(struct reassignment_work *work, bool is_here)
{
    struct request *request = work->request;
    struct alter_partition_reassignments_response response;
    alter_partition_reassignments_response_init(&response);
    if (!is_here) {
        response.error_code = WIRE_ERROR_NOT_CONTROLLER;
    } else if (alter_partition_reassignments_response_init_for(&response, &work->body,
                                                               &request->arena)) {
        reassignments_describe(work, &response);
        response.error_code = (int16_t)work->denial;
    } else {
        request_drop(request, "more partitions than a request may name");
        return;
    }
    response.allow_replication_factor_change = work->body.allow_replication_factor_change;
    response.error_message = topic_place_string(NULL);
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    alter_partition_reassignments_response_encode(&response, request->version, &writer);
    request_respond(request, &writer);
}

/* ---- The line ---- */

static void reassignments_refuse(struct wish *wish, enum wire_error error, const char *message)
{
    wish->problem.error = error;
    snprintf(wish->problem.message, sizeof(wish->problem.message), "%s", message);
}

static void plan_target(struct reassignment_work *work, struct wish *wish,
                        const struct cluster_topic *topic, struct wire_writer *record)
{
    struct broker_shard *shard = work->request->shard;
    struct cluster_assignment target = {0};
    uint32_t live[CLUSTER_BROKERS_MAX];
    uint32_t number = (uint32_t)wish->asked->partition_index;
    if (!topic_growth_read_replicas(&target, wish->asked->replicas, wish->asked->replicas_count)) {
        reassignments_refuse(
            wish, WIRE_ERROR_INVALID_REPLICA_ASSIGNMENT,
            "A partition has at most 15 replicas, and broker ids are not negative.");
        return;
    }
    if (!work->body.allow_replication_factor_change &&
        target.replica_count != cluster_partition_replication_factor(&topic->partitions[number])) {
        reassignments_refuse(wish, WIRE_ERROR_INVALID_REPLICATION_FACTOR,
                             "The request does not allow a change of the replication factor.");
        return;
    }
    cluster_plan_reassign_partition(shard->metadata, &topic->id, number, &target, live,
                                    controller_live_brokers(shard, live, CLUSTER_BROKERS_MAX),
                                    record, &wish->problem);
}

static bool reassignments_plan(struct proposal_line *line, uint32_t position,
                               struct wire_writer *record)
{
    struct reassignment_work *work = container_of(line, struct reassignment_work, line);
    struct wish *wish = &work->wishes[position];
    const struct cluster_topic *topic =
        topic_place_by_name(line->shard, work->body.topics[wish->topic].name, &wish->problem.error);
    if (topic == NULL) {
        return false;
    }
    int32_t number = wish->asked->partition_index;
    if (number < 0 || (uint32_t)number >= topic->partition_count) {
        reassignments_refuse(wish, WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION,
                             "The topic has no partition with this number.");
    } else if (wish->asked->replicas_count < 0) {
        cluster_plan_cancel_reassignment(line->shard->metadata, &topic->id, (uint32_t)number,
                                         record, &wish->problem);
    } else {
        plan_target(work, wish, topic, record);
    }
    return wish->problem.error == WIRE_ERROR_NONE;
}

static void audit_wish(const struct reassignment_work *work, const struct wish *wish)
{
    struct wire_string name = work->body.topics[wish->topic].name;
    char target[CLUSTER_REPLICAS_MAX * 12 + 16] = "";
    size_t length = 0;
    for (int32_t i = 0; i < wish->asked->replicas_count; i++) {
        length += (size_t)snprintf(target + length, sizeof target - length, "%s%d",
                                   i == 0 ? " to brokers " : ",", wish->asked->replicas[i]);
    }
    audit_change(work->request, "%s the move of %.*s-%d%s", length > 0 ? "ordered" : "cancelled",
                 name.length, name.data, wish->asked->partition_index, target);
}

static void reassignments_committed(struct proposal_line *line, uint32_t position,
                                    enum wire_error error, const struct cluster_change *change)
{
    struct reassignment_work *work = container_of(line, struct reassignment_work, line);
    (void)change; /* brokers follow the metadata */
    if (error == WIRE_ERROR_UNKNOWN_TOPIC_ID) {
        /* The topic was deleted after this reassignment was planned.  The client knows the topic by
         * its name. */
        reassignments_refuse(&work->wishes[position], WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION,
                             "The topic was deleted while the request was in progress.");
    } else if (error != WIRE_ERROR_NONE) {
        reassignments_refuse(&work->wishes[position], error,
                             "The controller did not commit the reassignment: try again.");
    } else {
        audit_wish(work, &work->wishes[position]);
    }
}

static void reassignments_ended(struct proposal_line *line)
{
    reassignments_respond(container_of(line, struct reassignment_work, line), true);
}

/* ---- The request ---- */

static bool make_wishes(struct reassignment_work *work)
{
    struct arena *arena = &work->request->arena;
    size_t count = 0;
    for (int32_t i = 0; i < work->body.topics_count; i++) {
        count += (size_t)work->body.topics[i].partitions_count;
    }
    if (count > REQUEST_NAMES_MAX) {
        return false;
    }
    /* Beyond decoding: one struct and one response for each partition. */
    arena->limit_bytes +=
        count *
            (sizeof(struct wish) +
             sizeof(
                 struct alter_partition_reassignments_response_reassignable_partition_response)) +
        (size_t)work->body.topics_count *
            (sizeof(struct alter_partition_reassignments_response_reassignable_topic_response) +
             64);
    work->wishes = arena_allocate_array(arena, count, sizeof(*work->wishes));
    if (work->wishes == NULL) {
        return false;
    }
    for (int32_t i = 0; i < work->body.topics_count; i++) {
        for (int32_t j = 0; j < work->body.topics[i].partitions_count; j++) {
            struct wish *wish = &work->wishes[work->line.count++];
            wish->topic = (uint32_t)i;
            wish->problem.error = work->denial;
            wish->asked = &work->body.topics[i].partitions[j];
        }
    }
    return true;
}

void api_alter_partition_reassignments(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct reassignment_work *work = arena_allocate(&request->arena, sizeof(*work));
    if (work == NULL ||
        !alter_partition_reassignments_request_decode(&work->body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    work->request = request;
    work->line = (struct proposal_line){.shard = request->shard,
                                        .plan = reassignments_plan,
                                        .committed = reassignments_committed,
                                        .ended = reassignments_ended};
    work->denial = access_check_cluster(request);
    if (!proposal_line_is_here(request->shard)) {
        reassignments_respond(work, false);
    } else if (!make_wishes(work)) {
        request_drop(request, "more partitions than a request may name");
    } else if (work->denial != WIRE_ERROR_NONE) {
        reassignments_respond(work, true);
    } else {
        proposal_line_run(&work->line);
    }
}
