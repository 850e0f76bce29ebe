/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_reassign.c -- flotilla topic reassign: moves the replicas of a topic's partitions, lists
 * the moves, and cancels them.
 */
#include "cli/client/kafka_exchange.h"
#include "cli/client/reassignment.h"
#include "cli/command/choice.h"
#include "cli/command/command_table.h"
#include "cli/command/replica_plan.h"
#include "cli/tool/output.h"
#include "cluster/cluster.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define REPLICAS_MAX PLANNED_REPLICAS_MAX
#define WAIT_POLL_US 500000

struct reassign_request {
    const char *topic;
    int64_t partition; /* -1: all */
    bool is_cancel;
    int32_t brokers[REPLICAS_MAX];
    int32_t broker_count; /* 0: the tool chooses the brokers */
    int64_t replication_factor;
};

static const char *ids_text(const json_t *row, const char *key)
{
    return member_length(row, key) > 0 ? member_list(row, key) : "-";
}

static void print_move(const json_t *row)
{
    printf("%s-%lld  replicas %s  adding %s  removing %s\n", member_text(row, "topic"),
           member_number(row, "partition"), ids_text(row, "replicas"), ids_text(row, "adding"),
           ids_text(row, "removing"));
}

static int list_moving(const struct tool_options *options, const char *topic)
{
    json_t *rows = reassignment_list(options->admin, topic);
    if (rows == NULL) {
        return TOOL_FAILED;
    }
    tool_print_rows(options, rows, print_move, "nothing is being moved");
    json_decref(rows);
    return TOOL_DONE;
}

/* Waits until no partition of the topic is being moved, or until the timeout. */
static int wait_until_moved(const struct tool_options *options, const char *topic)
{
    bool shows_progress = tool_shows_progress(options);
    for (int64_t waited_us = 0; waited_us <= (int64_t)options->timeout_ms * 1000;
         waited_us += WAIT_POLL_US) {
        json_t *rows = reassignment_list(options->admin, topic);
        if (rows == NULL) {
            return TOOL_FAILED;
        }
        size_t count = json_array_size(rows);
        json_decref(rows);
        if (shows_progress) {
            fprintf(stderr, count > 0 ? "\r\033[K%zu partitions are being moved" : "\r\033[K",
                    count);
        }
        if (count == 0) {
            return TOOL_DONE;
        }
        usleep(WAIT_POLL_US);
    }
    return tool_fail(
        "%s is still being moved; flotilla topic reassign %s --list shows its partitions", topic,
        topic);
}

/* ---- The request ---- */

/* Reads a list of brokers: "1,2,3".  Returns false after a message. */
static bool read_brokers(struct reassign_request *request, const char *text)
{
    char *copy = strdup(text);
    char *rest = copy;
    bool good = true;
    for (char *word = strtok_r(copy, TOOL_LIST_SEPARATORS, &rest); word != NULL && good;
         word = strtok_r(NULL, TOOL_LIST_SEPARATORS, &rest)) {
        int64_t id = 0;
        good = tool_parse_number("--replicas", word, 1, INT32_MAX, &id);
        if (good && request->broker_count == REPLICAS_MAX) {
            tool_usage("--replicas takes at most %d brokers", REPLICAS_MAX);
            good = false;
        } else if (good) {
            request->brokers[request->broker_count++] = (int32_t)id;
        }
    }
    free(copy);
    return good;
}

/* Begins the replicas of partition n with the n-th broker, which spreads the preferred leaders. */
static void choose_replicas(const struct reassign_request *request, int32_t number,
                            int32_t *replicas)
{
    int32_t first = request->partition >= 0 ? 0 : number;
    for (int32_t i = 0; i < request->replication_factor; i++) {
        replicas[i] = request->brokers[(first + i) % request->broker_count];
    }
}

/* Returns the running brokers with the numbers of their replicas. */
static struct planned_broker *weigh_brokers(struct admin_client *admin)
{
    struct planned_broker *brokers =
        admin_allocate(admin, (size_t)admin->broker_count, sizeof *brokers);
    for (int32_t i = 0; i < admin->broker_count; i++) {
        brokers[i] =
            (struct planned_broker){.id = admin->brokers[i].id, .rack = admin->brokers[i].rack};
    }
    for (int32_t i = 0; i < admin->partition_count; i++) {
        const struct admin_ids *replicas = &admin->partitions[i].replicas;
        for (int32_t j = 0; j < replicas->count; j++) {
            const struct admin_broker *broker = admin_find_broker(admin, replicas->ids[j]);
            if (broker != NULL) {
                brokers[broker - admin->brokers].replica_count++;
            }
        }
    }
    return brokers;
}

/* The metadata of a moving partition lists its old and its new replicas, so no plan can start from
 * there.  Returns false after a message. */
static bool check_at_rest(struct admin_client *admin, const char *topic)
{
    json_t *rows = reassignment_list(admin, topic);
    bool is_at_rest = rows != NULL && json_array_size(rows) == 0;
    if (rows != NULL && !is_at_rest) {
        tool_fail("%s is being moved: wait for the end, or add --cancel", topic);
    }
    json_decref(rows);
    return is_at_rest;
}

/* Adds to or takes from the present replicas of each partition.  Returns false after a message. */
static bool resize(struct admin_client *admin, const char *topic,
                   struct reassignment_partition *partitions, int count)
{
    if (!check_at_rest(admin, topic) || choice_count_partitions(admin, topic) < 1) {
        return false;
    }
    struct planned_broker *brokers = weigh_brokers(admin);
    for (int i = 0; i < count; i++) {
        const int32_t factor = partitions[i].replicas_count;
        const struct admin_partition *now =
            admin_find_partition(admin, wire_string_from(topic), partitions[i].partition_index);
        if (now == NULL || now->replicas.count < 1 || now->replicas.count > REPLICAS_MAX) {
            return tool_refuse("%s-%d: %s", topic, partitions[i].partition_index,
                               now == NULL ? "there is no such partition"
                                           : "name the brokers by --replicas");
        }
        if (factor > now->replicas.count && factor > admin->broker_count) {
            return tool_refuse("%d replicas need as many running brokers, and the cluster has %d",
                               factor, admin->broker_count);
        }
        struct planned_partition plan = {.replica_count = now->replicas.count};
        memcpy(plan.replicas, now->replicas.ids,
               (size_t)plan.replica_count * sizeof *plan.replicas);
        kafka_exchange_use_client_id(CLUSTER_PLANNER_CLIENT_ID);
        replica_plan_resize(&plan, factor, brokers, (size_t)admin->broker_count);
        memcpy(partitions[i].replicas, plan.replicas, (size_t)factor * sizeof *plan.replicas);
    }
    return true;
}

/* Checks the response of every partition.  A partition that was not being moved fails a
 * cancellation only if no other partition was. */
static int check_response(const struct alter_partition_reassignments_response *response,
                          const struct reassign_request *request)
{
    int status = TOOL_DONE;
    int32_t idle = 0;
    int32_t count = 0;
    if (response->error_code != WIRE_ERROR_NONE) {
        return admin_check_error("the cluster", response->error_code, response->error_message);
    }
    for (int32_t i = 0; i < response->responses_count; i++) {
        for (int32_t j = 0; j < response->responses[i].partitions_count; j++) {
            const struct alter_partition_reassignments_response_reassignable_partition_response
                *row = &response->responses[i].partitions[j];
            char place[300];
            count++;
            if (row->error_code == WIRE_ERROR_NO_REASSIGNMENT_IN_PROGRESS &&
                request->partition < 0) {
                idle++;
            } else if (row->error_code != WIRE_ERROR_NONE) {
                snprintf(place, sizeof place, "%s-%d", request->topic, row->partition_index);
                status = admin_check_error(place, row->error_code, row->error_message);
            }
        }
    }
    if (request->is_cancel && idle > 0 && idle == count) {
        return tool_fail("%s is not being moved", request->topic);
    }
    return status;
}

static int move_partitions(struct admin_client *admin, const struct reassign_request *request)
{
    struct alter_partition_reassignments_response response;
    int total = request->partition >= 0 ? 1 : choice_count_partitions(admin, request->topic);
    if (total < 1) {
        return TOOL_FAILED;
    }
    struct reassignment_partition *partitions =
        admin_allocate(admin, (size_t)total, sizeof *partitions);
    int32_t *replicas = admin_allocate(admin, (size_t)total * REPLICAS_MAX, sizeof *replicas);
    for (int32_t i = 0; i < total; i++) {
        int32_t number = request->partition >= 0 ? (int32_t)request->partition : i;
        partitions[i].partition_index = number;
        partitions[i].replicas = &replicas[(size_t)i * REPLICAS_MAX];
        partitions[i].replicas_count =
            request->is_cancel ? -1 : (int32_t)request->replication_factor;
        if (request->broker_count > 0) {
            choose_replicas(request, number, partitions[i].replicas);
        }
    }
    if (!request->is_cancel && request->broker_count == 0 &&
        !resize(admin, request->topic, partitions, total)) {
        return TOOL_FAILED;
    }
    return reassignment_alter(admin, request->topic, partitions, total, &response)
               ? check_response(&response, request)
               : TOOL_FAILED;
}

/* ---- The command ---- */

/* Reads the command line.  Returns false after a message. */
static bool read_request(const struct tool_options *options, struct reassign_request *request)
{
    const char *replicas = tool_take_option(options, "--replicas");
    request->partition = -1;
    request->is_cancel = tool_has_flag(options, "--cancel");
    bool has_target = replicas != NULL || tool_has_flag(options, "--replication-factor");
    if (request->topic == NULL || request->is_cancel == has_target) {
        return tool_refuse(
            "topic reassign needs a topic, and --replicas, --replication-factor, --cancel or "
            "--list");
    }
    if (!tool_take_number(options, "--partition", 0, 99999, &request->partition) ||
        (replicas != NULL && !read_brokers(request, replicas))) {
        return false;
    }
    if (replicas != NULL && request->broker_count == 0) {
        return tool_refuse("--replicas names no broker");
    }
    request->replication_factor = request->broker_count;
    return tool_take_number(options, "--replication-factor", 1,
                            replicas != NULL ? request->broker_count : REPLICAS_MAX,
                            &request->replication_factor);
}

static int run_topic_reassign(const struct tool_options *options)
{
    struct reassign_request request = {.topic = tool_positional(options, 0)};
    if (tool_has_flag(options, "--list")) {
        return list_moving(options, request.topic);
    }
    if (!read_request(options, &request)) {
        return TOOL_USAGE;
    }
    int status = move_partitions(options->admin, &request);
    if (status == TOOL_DONE && tool_has_flag(options, "--wait")) {
        status = wait_until_moved(options, request.topic);
    }
    if (status == TOOL_DONE) {
        tool_report(options,
                    json_pack("{ss ss}", "topic", request.topic, "result",
                              request.is_cancel ? "cancelled" : "reassigned"),
                    "%s %s\n", request.is_cancel ? "cancelled the move of" : "reassigned",
                    request.topic);
    }
    return status;
}

const struct tool_command command_topic_reassign = {
    .group = "topic",
    .name = "reassign",
    .usage = "NAME --replicas 1,2,3 | NAME -r N | NAME --cancel | [NAME] --list",
    .text = "Moves the partitions of a topic to other brokers.",
    .details = "-r without --replicas keeps the present replicas, and adds or removes some.  New\n"
               "ones go to further racks, and to the running brokers that hold the fewest.",
    .options = TOOL_OPTIONS(
        {"--replicas", 0, "LIST", "the brokers, which take turns as preferred leaders"},
        {"--partition", 'p', "N", "only this partition"},
        {"--replication-factor", 'r', "N", "replicas of each partition"},
        {"--wait", 'w', NULL, "wait until the partitions have moved"},
        {"--cancel", 0, NULL, "stop the moves"}, {"--list", 0, NULL, "show the moves under way"}),
    .examples = TOOL_EXAMPLES("flotilla topic reassign orders --replicas 2,3,4 --wait",
                              "flotilla topic reassign orders -r 3 --wait",
                              "flotilla topic reassign --list"),
    .positionals_max = 1,
    .run = run_topic_reassign,
};
