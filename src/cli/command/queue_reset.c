/* SPDX-License-Identifier: Apache-2.0
 *
 * queue_reset.c -- flotilla queue reset.  All new offsets are checked before one request sets them.
 */
#include "cli/client/group_offsets.h"
#include "cli/client/queues.h"
#include "cli/command/choice.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"

static int report(const struct admin_client *admin, const struct group_offsets *offsets,
                  bool is_dry_run)
{
    const char *name = offsets->group.data;
    int status = TOOL_DONE;
    for (int32_t i = 0; i < offsets->count; i++) {
        const struct group_offset *at = &offsets->items[i];
        long long offset = at->offset;
        if (at->error != WIRE_ERROR_NONE) {
            status = tool_fail("%s-%d: %s", at->topic, at->partition, admin_error_text(at->error));
            continue;
        }
        json_t *row = json_pack("{so so si sI sb}", "queue", tool_json_text(name), "topic",
                                tool_json_text(at->topic), "partition", at->partition, "start",
                                offset, "dry_run", is_dry_run);
        tool_report(admin->options, row, "%s %s %s-%d from %lld\n", tool_shown(name),
                    is_dry_run ? "would read" : "reads", tool_shown(at->topic), at->partition,
                    offset);
    }
    return status;
}

static bool choose(struct admin_client *admin, struct group *queue, struct choice *choice)
{
    if (tool_has_flag(admin->options, "--topic")) {
        return choice_take(admin, "--topic", choice);
    }
    if (!queues_describe_existing(admin, queue)) {
        return false;
    }
    groups_add_partitions(admin, json_object_get(queue->document, "partitions"),
                          &choice->partitions);
    return choice->partitions.count > 0 ||
           tool_refuse("%s reads no topic; nothing was changed", queue->name.data);
}

static int reset(struct admin_client *admin, struct group *queue, struct position position)
{
    bool is_dry_run = tool_has_flag(admin->options, "--dry-run");
    struct choice choice = {0};
    struct targets targets;
    if (!choose(admin, queue, &choice) ||
        !choice_locate(admin, &choice.partitions, position, &targets) ||
        !choice_check_targets(&targets)) {
        return TOOL_FAILED;
    }
    struct group_offsets offsets = choice_group_offsets(admin, queue->name, &targets);
    bool is_done = is_dry_run || group_offsets_change_each(admin, GROUP_OFFSETS_ALTER_SHARE,
                                                           &offsets, &queue->coordinator);
    return is_done ? report(admin, &offsets, is_dry_run) : TOOL_FAILED;
}

static int run_queue_reset(const struct tool_options *options)
{
    struct admin_client *admin = options->admin;
    const char *name = tool_positional(options, 0);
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
    int status = admin_connect(admin) ? reset(admin, queue, position) : TOOL_FAILED;
    groups_free(&queues);
    return status;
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
