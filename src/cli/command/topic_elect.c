/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_elect.c -- flotilla topic elect: gives the leadership of partitions back to their
 * preferred leaders.
 */
#include "cli/command/choice.h"
#include "cli/command/command_table.h"
#include "wire/elect_leaders.h"

#include <stdio.h>
#include <string.h>

typedef struct elect_leaders_response_replica_election_result elected_topic;
typedef struct elect_leaders_response_partition_result elected_partition;

/* A partition is done when its preferred leader was elected, or led already. */
static const char *result_of(const elected_partition *partition)
{
    switch (partition->error_code) {
    case WIRE_ERROR_NONE:
        return "elected";
    case WIRE_ERROR_ELECTION_NOT_NEEDED:
        return "unchanged";
    default:
        return "failed";
    }
}

static int show_partition(const struct tool_options *options, const elected_topic *topic,
                          const elected_partition *partition, json_t *rows)
{
    const char *result = result_of(partition);
    bool failed = strcmp(result, "failed") == 0;
    if (failed) {
        tool_fail("%.*s-%d: %.*s", (int)topic->topic.length, topic->topic.data,
                  partition->partition_id,
                  partition->error_message.length > 0 ? (int)partition->error_message.length : 0,
                  partition->error_message.data);
    }
    if (options->json) {
        json_array_append_new(
            rows, json_pack("{so si ss}", "topic",
                            json_stringn(topic->topic.data, (size_t)topic->topic.length),
                            "partition", partition->partition_id, "result", result));
    } else if (!failed) {
        printf("%.*s-%d %s\n", (int)topic->topic.length, topic->topic.data, partition->partition_id,
               result);
    }
    return failed ? TOOL_FAILED : TOOL_DONE;
}

static int show(const struct tool_options *options, const struct elect_leaders_response *response)
{
    if (response->error_code != WIRE_ERROR_NONE) {
        return tool_fail("the cluster: %s", wire_error_text((enum wire_error)response->error_code));
    }
    int status = TOOL_DONE;
    json_t *rows = json_array();
    for (int32_t i = 0; i < response->replica_election_results_count; i++) {
        const elected_topic *topic = &response->replica_election_results[i];
        for (int32_t j = 0; j < topic->partition_result_count; j++) {
            if (show_partition(options, topic, &topic->partition_result[j], rows) != TOOL_DONE) {
                status = TOOL_FAILED;
            }
        }
    }
    if (options->json) {
        tool_print_json(rows);
        return status;
    }
    json_decref(rows);
    if (response->replica_election_results_count == 0) {
        printf("every partition has its preferred leader\n");
    }
    return status;
}

static int run_topic_elect(const struct tool_options *options)
{
    const char *name = tool_positional(options, 0);
    int64_t number = -1;
    if (tool_has_flag(options, "--partition") && name == NULL) {
        return tool_usage("--partition needs the name of a topic");
    }
    if (!tool_take_number(options, "--partition", 0, 99999, &number)) {
        return TOOL_USAGE;
    }
    struct admin_client *admin = options->admin;
    int total = name != NULL && number < 0 ? choice_count_partitions(admin, name) : 1;
    if (total < 1) {
        return TOOL_FAILED;
    }
    struct elect_leaders_request_topic_partitions topic = {
        .topic = wire_string_from(name),
        .partitions = admin_allocate(admin, (size_t)total, sizeof *topic.partitions),
        .partitions_count = total};
    for (int32_t i = 0; i < total; i++) {
        topic.partitions[i] = number >= 0 ? (int32_t)number : i;
    }
    const struct elect_leaders_request request = {.topic_partitions = &topic,
                                                  .topic_partitions_count = name != NULL ? 1 : -1,
                                                  .timeout_ms = options->timeout_ms};
    struct elect_leaders_response response;
    return ADMIN_CALL_ANY(admin, elect_leaders, &request, &response) ? show(options, &response)
                                                                     : admin_report(admin);
}

const struct tool_command command_topic_elect = {
    .group = "topic",
    .name = "elect",
    .usage = "[NAME]",
    .text = "Gives partitions back to their preferred leaders.",
    .details = "Without NAME, the command covers all topics.",
    .options = TOOL_OPTIONS({"--partition", 'p', "N", "only this partition"}),
    .examples = TOOL_EXAMPLES("flotilla topic elect orders"),
    .positionals_max = 1,
    .run = run_topic_elect,
};
