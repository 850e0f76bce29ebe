/* SPDX-License-Identifier: Apache-2.0
 *
 * queue.c -- flotilla queue list and describe.
 */
#include "base/text.h"
#include "cli/client/configs.h"
#include "cli/client/queues.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/table.h"
#include "cli/tool/units.h"

#include <stdio.h>

/* A queue keeps an abandoned message either for its dead letter, or parked. */
static struct table_cell abandoned_cell(const json_t *row)
{
    long long count = member_number(row, "dead_letters_waiting");
    if (member_number(row, "parked") > 0) {
        count += member_number(row, "parked");
    }
    return table_cell(count > 0 ? COLOUR_RED : COLOUR_NONE, "%s", units_count(count).text);
}

static enum colour parked_colour(const json_t *row)
{
    return member_number(row, "parked") > 0 ? COLOUR_RED : COLOUR_NONE;
}

static enum colour dropped_colour(const json_t *row)
{
    return member_number(row, "dropped") > 0 ? COLOUR_RED : COLOUR_NONE;
}

static void print_warnings(const struct tool_options *options, const json_t *queue)
{
    if (!options->json && *member_text(queue, "obstacle") != 0) {
        fflush(stdout);
        tool_fail("%s: %s", member_text(queue, "queue"), member_text(queue, "obstacle"));
    }
    if (!options->json && member_number(queue, "parked") > 0) {
        fflush(stdout);
        tool_fail("%s has parked %lld message%s; flotilla queue redrive releases parked ones",
                  member_text(queue, "queue"), member_number(queue, "parked"),
                  text_plural(member_number(queue, "parked")));
    }
    if (!options->json && json_is_integer(json_object_get(queue, "grace_ms"))) {
        fflush(stdout);
        tool_fail("%s has unfinished messages past their retention, and drops them in %s",
                  member_text(queue, "queue"),
                  units_duration(member_number(queue, "grace_ms")).text);
    }
    if (!options->json && !options->prefers_tables && member_number(queue, "dropped") > 0) {
        tool_fail("%s has dropped %lld message%s; -o table shows more", member_text(queue, "queue"),
                  member_number(queue, "dropped"), text_plural(member_number(queue, "dropped")));
    }
}

/* clang-format off */
#define FIGURE_COLUMNS \
    {">LAG", .count = "lag"}, \
    {">WAITING", .count = "waiting"}, \
    {">HELD", .count = "in_flight"}, \
    {">PARKED", .count = "parked", .colour = parked_colour}, \
    {">ACCEPTED", .count = "accepted"}, \
    {">DEAD LETTERS", .count = "dead_letters"}, \
    {">DROPPED", .count = "dropped", .colour = dropped_colour}, \
    {">OLDEST", .duration = "oldest_ms"}
/* Scripts read these from a pipe, so their headings must stay. */
#define PLAIN_COLUMNS \
    {">LAG", .count = "lag"}, \
    {">IN FLIGHT", .count = "in_flight"}, \
    {">RETRYING", .count = "retrying"}, \
    {">GIVEN UP", .cell = abandoned_cell}, \
    {">OLDEST", .duration = "oldest_ms"}
/* clang-format on */

/* ---- list ---- */

static void print_list(const json_t *rows)
{
    static const struct table_column columns[] = {
        {"QUEUE", .text = "queue"}, {">MEMBERS", .count = "members"}, FIGURE_COLUMNS, {0}};
    table_print(rows, columns);
}

static void print_plain_list(const json_t *rows)
{
    static const struct table_column columns[] = {
        {"QUEUE", .text = "queue"}, {">MEMBERS", .count = "members"}, PLAIN_COLUMNS, {0}};
    table_print(rows, columns);
}

static int run_queue_list(const struct tool_options *options)
{
    if (!admin_connect(options->admin)) {
        return TOOL_FAILED;
    }
    struct groups queues = {.are_share_groups = true};
    bool is_complete = groups_list(options->admin, &queues);
    bool is_quiet = tool_has_flag(options, "--quiet") && !options->json;
    json_t *rows = json_array();
    for (struct group *queue = queues.items; queue < queues.items + queues.count; queue++) {
        if (is_quiet) {
            puts(member_text(queue->document, "group"));
        } else if (queues_describe(options->admin, queue)) {
            json_object_set_new(
                queue->document, "members",
                json_integer((json_int_t)member_length(queue->document, "members")));
            json_object_del(queue->document, "partitions");
            json_array_append(rows, queue->document);
        } else {
            is_complete = false;
        }
    }
    if (!is_quiet) {
        tool_print(options, json_incref(rows),
                   options->prefers_tables ? print_list : print_plain_list);
    }
    FOR_EACH_ITEM (row, rows) {
        print_warnings(options, row);
    }
    json_decref(rows);
    groups_free(&queues);
    return is_complete ? TOOL_DONE : TOOL_FAILED;
}

/* ---- describe ---- */

static void print_parts(const json_t *queue, const struct table_column *partitions)
{
    static const struct table_column members[] = {{"MEMBER", .text = "member"},
                                                  {"CLIENT", .text = "client"},
                                                  {"HOST", .text = "host"},
                                                  {">PARTITIONS", .length = "assigned"},
                                                  {0}};
    printf("%s: %s, coordinated by broker %lld\n", member_text(queue, "queue"),
           member_text(queue, "state"), member_number(queue, "coordinator"));
    const char *name;
    json_t *config;
    json_object_foreach(json_object_get(queue, "configs"), name, config)
    {
        if (member_is(config, "source", "group")) {
            printf("  %s=%s\n", tool_shown(name), member_text(config, "value"));
        }
    }
    putchar('\n');
    table_print(json_object_get(queue, "partitions"), partitions);
    if (member_length(queue, "members") > 0) {
        putchar('\n');
        table_print(json_object_get(queue, "members"), members);
    }
}

static void print_plain_queue(const json_t *queue)
{
    static const struct table_column partitions[] = {{"TOPIC", .text = "topic"},
                                                     {">PARTITION", .number = "partition"},
                                                     {">START", .number = "start"},
                                                     PLAIN_COLUMNS,
                                                     {0}};
    print_parts(queue, partitions);
}

static void print_queue(const json_t *queue)
{
    static const struct table_column partitions[] = {{"TOPIC", .text = "topic"},
                                                     {">PARTITION", .number = "partition"},
                                                     {">START", .number = "start"},
                                                     FIGURE_COLUMNS,
                                                     {0}};
    print_parts(queue, partitions);
    if (member_number(queue, "retrying") + member_number(queue, "dead_letters_waiting") > 0) {
        printf("\namong the waiting: %lld for another attempt, %lld for the dead-letter topic\n",
               member_number(queue, "retrying"), member_number(queue, "dead_letters_waiting"));
    }
    if (member_number(queue, "dropped") > 0) {
        printf("\ndropped: %lld by attempts, %lld by retention, %lld by compaction\n",
               member_number(queue, "dropped_by_attempts"),
               member_number(queue, "dropped_by_retention"),
               member_number(queue, "dropped_by_compaction"));
    }
}

static int describe(struct admin_client *admin, struct group *queue)
{
    if (!queues_describe_existing(admin, queue)) {
        return TOOL_FAILED;
    }
    json_t *configs = configs_of_group(admin, queue->name.data);
    if (configs == NULL) {
        return admin_report(admin);
    }
    json_object_set_new(queue->document, "configs", configs);
    tool_print(admin->options, json_incref(queue->document),
               admin->options->prefers_tables ? print_queue : print_plain_queue);
    print_warnings(admin->options, queue->document);
    int status = TOOL_DONE;
    FOR_EACH_ITEM (row, json_object_get(queue->document, "partitions")) {
        if (json_object_get(row, "error") != NULL) {
            status = tool_fail("%s-%lld: %s", member_text(row, "topic"),
                               member_number(row, "partition"), member_text(row, "error"));
        }
    }
    return status;
}

static int run_queue_describe(const struct tool_options *options)
{
    const char *name = tool_positional(options, 0);
    if (name == NULL) {
        return tool_usage("queue describe needs a queue");
    }
    struct groups queues = {0};
    int status = admin_connect(options->admin)
                     ? describe(options->admin, groups_add(&queues, wire_string_from(name)))
                     : TOOL_FAILED;
    groups_free(&queues);
    return status;
}

#define FIGURES                                                                                    \
    "LAG counts the messages that are WAITING, or HELD by workers.  PARKED ones were\n"            \
    "rejected or are out of attempts, and wait for flotilla queue redrive.\n"                      \
    "In a pipe, add -o table for these and the finished ones.  Without it, GIVEN UP\n"             \
    "counts the abandoned messages that are parked or wait for the dead-letter topic."

const struct tool_command command_queue_list = {
    .group = "queue",
    .name = "list",
    .alias = "ls",
    .usage = "",
    .text = "Lists the queues (share groups) with their unfinished messages.",
    .details = FIGURES,
    .options = TOOL_OPTIONS({"--quiet", 'q', NULL, "only the names"}, TOOL_WATCH_OPTION),
    .examples = TOOL_EXAMPLES("flotilla queue list --watch"),
    .run = run_queue_list,
};

const struct tool_command command_queue_describe = {
    .group = "queue",
    .name = "describe",
    .usage = "QUEUE",
    .text = "Shows the configs, partitions and members of a queue.",
    .details = FIGURES,
    .options = TOOL_OPTIONS(TOOL_WATCH_OPTION),
    .examples = TOOL_EXAMPLES("flotilla queue describe workers"),
    .positionals_max = 1,
    .run = run_queue_describe,
};
