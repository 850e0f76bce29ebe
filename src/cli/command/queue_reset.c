/* SPDX-License-Identifier: Apache-2.0
 *
 * queue_reset.c -- flotilla queue reset.  All new offsets are checked before one request sets them.
 */
#include "cli/client/queues.h"
#include "cli/command/choice.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "wire/alter_share_group_offsets.h"

/* Leaves final errors in the partitions.  Repeating the request is harmless. */
static int16_t take_results(struct admin_client *admin,
                            const struct alter_share_group_offsets_response *response)
{
    for (int32_t i = 0; i < response->responses_count; i++) {
        const struct alter_share_group_offsets_response_topic *topic = &response->responses[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            int16_t error = topic->partitions[j].error_code;
            struct admin_partition *partition = admin_find_partition(
                admin, topic->topic_name, topic->partitions[j].partition_index);
            if (wire_error_is_retriable((enum wire_error)error)) {
                return error;
            }
            if (partition != NULL) {
                partition->error = error;
            }
        }
    }
    return response->error_code;
}

static int16_t request_reset(struct admin_client *admin, struct admin_broker *coordinator,
                             void *context)
{
    const struct group *queue = context;
    struct alter_share_group_offsets_request_partition *next =
        admin_allocate(admin, (size_t)admin->partition_count, sizeof *next);
    struct alter_share_group_offsets_request request = {
        .group_id = queue->name,
        .topics = admin_allocate(admin, (size_t)admin->topic_count, sizeof *request.topics)};
    struct alter_share_group_offsets_response response;
    const struct admin_topic *topic = NULL;
    for (struct admin_partition *at = NULL; (at = choice_next(admin, at)) != NULL; next++) {
        if (at->topic != topic) {
            topic = at->topic;
            request.topics[request.topics_count].topic_name = wire_string_from(topic->name);
            request.topics[request.topics_count++].partitions = next;
        }
        request.topics[request.topics_count - 1].partitions_count++;
        next->partition_index = at->index;
        next->start_offset = at->offsets[OFFSET_TARGET];
        at->error = WIRE_ERROR_UNKNOWN_SERVER_ERROR;
    }
    if (!ADMIN_CALL(admin, coordinator, alter_share_group_offsets, &request, &response)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    return take_results(admin, &response);
}

static int report(const struct admin_client *admin, const char *name, bool is_dry_run)
{
    int status = TOOL_DONE;
    for (struct admin_partition *at = NULL; (at = choice_next(admin, at)) != NULL;) {
        long long offset = at->offsets[OFFSET_TARGET];
        if (at->error != WIRE_ERROR_NONE) {
            status =
                tool_fail("%s-%d: %s", at->topic->name, at->index, admin_error_text(at->error));
            continue;
        }
        json_t *row = json_pack("{so so si sI sb}", "queue", tool_json_text(name), "topic",
                                tool_json_text(at->topic->name), "partition", at->index, "start",
                                offset, "dry_run", is_dry_run);
        tool_report(admin->options, row, "%s %s %s-%d from %lld\n", tool_shown(name),
                    is_dry_run ? "would read" : "reads", tool_shown(at->topic->name), at->index,
                    offset);
    }
    return status;
}

static bool choose(struct admin_client *admin, struct group *queue)
{
    if (tool_has_flag(admin->options, "--topic")) {
        return choice_take(admin, "--topic");
    }
    if (!queues_describe_existing(admin, queue)) {
        return false;
    }
    FOR_EACH_ITEM (row, json_object_get(queue->document, "partitions")) {
        struct admin_partition *partition = groups_partition(admin, row);
        if (partition != NULL) {
            partition->topic->is_chosen = partition->is_chosen = true;
        }
    }
    return choice_next(admin, NULL) != NULL ||
           tool_fail("%s reads no topic; nothing was changed", queue->name.data) == TOOL_DONE;
}

static int run_queue_reset(const struct tool_options *options)
{
    struct admin_client *admin = options->admin;
    const char *name = tool_positional(options, 0);
    bool is_dry_run = tool_has_flag(options, "--dry-run");
    struct position position = {0};
    if (name == NULL || !tool_has_flag(options, "--to") ||
        !(tool_has_flag(options, "--topic") || tool_has_flag(options, "--all-topics"))) {
        return tool_usage("queue reset needs a queue, --topic or --all-topics, and --to");
    }
    if (!tool_check_exclusive(options, "--topic --all-topics") ||
        !tool_check_exclusive(options, "--partition --all-topics") ||
        !choice_check(options, "--topic") || !choice_read_position(options, "--to", &position)) {
        return TOOL_USAGE;
    }
    struct groups queues = {0};
    struct group *queue = groups_add(&queues, wire_string_from(name));
    bool is_done = admin_connect(admin) && choose(admin, queue) && choice_locate(admin, position) &&
                   choice_check_targets(admin) &&
                   (is_dry_run || groups_call(admin, queue, request_reset));
    groups_free(&queues);
    return is_done ? report(admin, name, is_dry_run) : TOOL_FAILED;
}

const struct tool_command command_queue_reset = {
    .group = "queue",
    .name = "reset",
    .alias = "seek",
    .usage = "QUEUE --topic NAME --to POSITION",
    .text = "Sets where a queue without members continues, and forgets its deliveries.",
    .details = "POSITION: beginning, end, an offset, -N for N before the end, or a TIME.\n"
               "TIME: 1h (ago), 2026-03-01T14:30 (local), 2026-03-01T14:30:00Z, or\n"
               "@MILLISECONDS.",
    .options = TOOL_OPTIONS({"--topic", 't', "NAME[,NAME...]", "the topics"},
                            {"--all-topics", 'a', NULL, "all topics that the queue has read"},
                            CHOICE_PARTITION_OPTION,
                            {"--to", 0, "POSITION", "the new start in each partition"},
                            {"--dry-run", 0, NULL, "show what would happen, and change nothing"}),
    .examples = TOOL_EXAMPLES("flotilla queue reset workers -t jobs --to beginning",
                              "flotilla queue reset workers --all-topics --to end"),
    .positionals_max = 1,
    .run = run_queue_reset,
};
