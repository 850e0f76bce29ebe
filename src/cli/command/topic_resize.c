/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_resize.c -- flotilla topic add-partitions and trim.
 */
#include "base/text.h"
#include "cli/client/partitions.h"
#include "cli/client/topics.h"
#include "cli/command/choice.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/units.h"
#include "wire/delete_records.h"

#include <stdio.h>
#include <sys/param.h>

#define PARTITIONS_MAX 100000

/* ---- add-partitions ---- */

static int grow(struct admin_client *admin, int32_t number)
{
    const struct tool_options *options = admin->options;
    const struct admin_topic *topic = choice_find_topic(admin, tool_positional(options, 0));
    if (topic == NULL) {
        return TOOL_FAILED;
    }
    int32_t total = number + (tool_has_flag(options, "--total") ? 0 : topic->partition_count);
    bool is_dry_run = tool_has_flag(options, "--dry-run");
    int status = admin_check_result(admin, topic->name,
                                    topics_add_partitions(admin, topic->name, total, is_dry_run));
    if (status == TOOL_DONE) {
        tool_report(options,
                    json_pack("{so si sb}", "topic", tool_json_text(topic->name), "partitions",
                              total, "dry_run", is_dry_run),
                    "%s %s %d partitions\n", tool_shown(topic->name),
                    is_dry_run ? "would have" : "has", total);
    }
    return status;
}

static int run_topic_add_partitions(const struct tool_options *options)
{
    int64_t number = 0;
    if (!tool_check_exclusive(options, "--count --total") ||
        !tool_take_number(options, "--count", 1, PARTITIONS_MAX, &number) ||
        !tool_take_number(options, "--total", 1, PARTITIONS_MAX, &number)) {
        return TOOL_USAGE;
    }
    if (tool_positional(options, 0) == NULL || number == 0) {
        return tool_usage("topic add-partitions needs a name, and --count or --total");
    }
    return admin_connect(options->admin) ? grow(options->admin, (int32_t)number) : TOOL_FAILED;
}

/* ---- trim ---- */

/* All partitions are of one topic.  The request names offsets, so a repetition does no harm. */
static bool request_deletion(struct admin_client *admin, const struct leader_part *part,
                             void *context)
{
    const int64_t *offsets = context;
    const struct partition_set *partitions = &part->partitions;
    struct delete_records_request_delete_records_partition requested[PARTITIONS_PER_REQUEST_MAX];
    struct delete_records_request_delete_records_topic topic = {
        .name = wire_string_from(partitions->items[0]->topic->name),
        .partitions = requested,
        .partitions_count = partitions->count};
    const struct delete_records_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = admin->options->timeout_ms};
    struct delete_records_response response;
    for (int32_t i = 0; i < partitions->count; i++) {
        requested[i] = (struct delete_records_request_delete_records_partition){
            .partition_index = partitions->items[i]->index, .offset = offsets[part->positions[i]]};
    }
    if (!ADMIN_CALL(admin, part->leader, delete_records, &request, &response) ||
        !admin_expect(admin, response.topics_count == 1)) {
        return false;
    }
    for (int32_t i = 0; i < response.topics->partitions_count; i++) {
        leaders_take_result(admin, part, topic.name, response.topics->partitions[i].partition_index,
                            response.topics->partitions[i].error_code);
    }
    return true;
}

static void report_trim(const struct admin_client *admin, const struct targets *targets,
                        const struct partition_error *errors, bool is_dry_run)
{
    json_t *rows = json_array();
    for (int32_t i = 0; i < targets->partitions.count; i++) {
        const struct admin_partition *at = targets->partitions.items[i];
        long long start = targets->offsets[i];
        long long deleted = start - targets->ranges[i].start;
        if (errors[i].code == WIRE_ERROR_POLICY_VIOLATION) {
            tool_fail("%s: only a topic whose cleanup.policy includes delete can be trimmed",
                      at->topic->name);
            break;
        }
        if (errors[i].code == WIRE_ERROR_NONE && admin->options->json) {
            json_array_append_new(rows, json_pack("{so si sI sI sb}", "topic",
                                                  tool_json_text(at->topic->name), "partition",
                                                  at->index, "start_offset", start, "deleted",
                                                  deleted, "dry_run", is_dry_run));
        } else if (errors[i].code == WIRE_ERROR_NONE) {
            printf("%s-%d: %s %lld record%s before offset %lld\n", tool_shown(at->topic->name),
                   at->index, is_dry_run ? "would delete" : "deleted", deleted,
                   text_plural(deleted), start);
        }
    }
    if (admin->options->json) {
        tool_print_json(json_incref(rows));
    }
    json_decref(rows);
}

static int trim(struct admin_client *admin, struct position position)
{
    bool is_dry_run = tool_has_flag(admin->options, "--dry-run");
    struct choice choice;
    struct targets targets;
    /* The first check refuses a list of topics. */
    if (choice_find_topic(admin, tool_positional(admin->options, 0)) == NULL ||
        !choice_take(admin, NULL, &choice) ||
        !choice_locate(admin, &choice.partitions, position, &targets)) {
        return TOOL_FAILED;
    }
    for (int32_t i = 0; i < targets.partitions.count; i++) {
        targets.offsets[i] = MAX(targets.offsets[i], targets.ranges[i].start);
    }
    if (!choice_check_targets(&targets)) {
        return TOOL_FAILED;
    }
    struct partition_error *errors =
        admin_allocate(admin, (size_t)targets.partitions.count, sizeof *errors);
    bool is_done = is_dry_run || leaders_call(admin, &targets.partitions, request_deletion,
                                              targets.offsets, errors);
    report_trim(admin, &targets, errors, is_dry_run);
    return is_done ? TOOL_DONE : TOOL_FAILED;
}

static int run_topic_trim(const struct tool_options *options)
{
    struct position position;
    if (tool_positional(options, 0) == NULL || !tool_has_flag(options, "--before")) {
        return tool_usage("topic trim needs a name and --before");
    }
    if (!tool_check_once(options, "--before") || !choice_check(options, NULL) ||
        !choice_read_position(options, "--before", &position)) {
        return TOOL_USAGE;
    }
    /* A mistyped year or zone must not empty the topic. */
    if (position.kind == POSITION_TIME && position.number > units_now_ms()) {
        return tool_usage("--before: %s lies in the future; --before end deletes all records",
                          units_time(position.number).text);
    }
    return admin_connect(options->admin) ? trim(options->admin, position) : TOOL_FAILED;
}

const struct tool_command command_topic_add_partitions = {
    .group = "topic",
    .name = "add-partitions",
    .usage = "NAME --count N | --total N",
    .text = "Adds partitions to a topic.",
    .details = "Records stay where they are, so a key may go to another partition from now on.",
    .options = TOOL_OPTIONS({"--count", 'n', "N", "add so many"},
                            {"--total", 0, "N", "add as many as make N"},
                            {"--dry-run", 0, NULL, "show what would happen, and change nothing"}),
    .examples = TOOL_EXAMPLES("flotilla topic add-partitions orders -n 2"),
    .positionals_max = 1,
    .run = run_topic_add_partitions,
};

const struct tool_command command_topic_trim = {
    .group = "topic",
    .name = "trim",
    .alias = "delete-records",
    .usage = "NAME --before POSITION",
    .text = "Deletes the oldest records of a topic for good.",
    .details = "POSITION: beginning, end, an offset, -N for N before the end, or a TIME.\n"
               "TIME: 1h (ago), 2026-03-01T14:30 (local), 2026-03-01T14:30:00Z, or\n"
               "@MILLISECONDS.",
    .options = TOOL_OPTIONS({"--before", 0, "POSITION", "the first record that stays"},
                            CHOICE_PARTITION_OPTION,
                            {"--dry-run", 0, NULL, "show what would happen, and change nothing"}),
    .examples = TOOL_EXAMPLES("flotilla topic trim orders -p 0 --before 1000",
                              "flotilla topic trim orders --before 7d --dry-run"),
    .positionals_max = 1,
    .run = run_topic_trim,
};
