/* SPDX-License-Identifier: Apache-2.0
 *
 * group.c -- flotilla group list, describe and delete, and queue delete.
 */
#include "cli/client/groups.h"
#include "cli/client/queues.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/table.h"
#include "cli/tool/units.h"
#include "wire/delete_groups.h"

#include <stdio.h>

static void add_named(struct groups *groups, const struct tool_options *options)
{
    const char *name;
    for (int cursor = 0; (name = tool_next_value(options, NULL, &cursor)) != NULL;) {
        groups_add(groups, wire_string_from(name));
    }
}

static enum colour lag_colour(const json_t *row)
{
    return member_number(row, "lag") > 0 ? COLOUR_YELLOW : COLOUR_NONE;
}

static enum colour uncommitted_colour(const json_t *row)
{
    return member_number(row, "uncommitted") > 0 ? COLOUR_YELLOW : COLOUR_NONE;
}

/* ---- list ---- */

static void print_list_table(const json_t *rows)
{
    static const struct table_column columns[] = {
        {"GROUP", .text = "group"},
        {"STATE", .text = "state"},
        {">MEMBERS", .length = "members"},
        {">PARTITIONS", .length = "offsets"},
        {">LAG", .count = "lag", .colour = lag_colour},
        {">UNCOMMITTED", .count = "uncommitted", .colour = uncommitted_colour},
        {0}};
    table_print(rows, columns);
}

/* JSON leaves members and offsets to group describe. */
static json_t *list_rows(const struct groups *groups, bool is_json)
{
    json_t *rows = json_array();
    for (size_t i = 0; i < groups->count; i++) {
        json_t *row =
            json_pack("{sn sn sn sn sn}", "group", "state", "protocol", "lag", "uncommitted");
        json_object_update_existing(row, groups->items[i].document);
        json_array_append(rows, is_json ? row : groups->items[i].document);
        json_decref(row);
    }
    return rows;
}

static int list(struct admin_client *admin)
{
    const struct tool_options *options = admin->options;
    struct groups groups = {0};
    bool is_quiet = tool_has_flag(options, "--quiet");
    bool is_complete = groups_list(admin, &groups);
    if (options->json || (options->prefers_tables && !is_quiet)) {
        is_complete = groups_describe(admin, &groups) && is_complete;
        groups_add_lag(admin, &groups);
        tool_print(options, list_rows(&groups, options->json), print_list_table);
    } else {
        for (size_t i = 0; i < groups.count; i++) {
            if (!is_quiet) {
                printf("%-20s ", member_text(groups.items[i].document, "state"));
            }
            puts(member_text(groups.items[i].document, "group"));
        }
    }
    groups_free(&groups);
    return is_complete ? TOOL_DONE : TOOL_FAILED;
}

static int run_group_list(const struct tool_options *options)
{
    return admin_connect(options->admin) ? list(options->admin) : TOOL_FAILED;
}

/* ---- describe ---- */

static void print_state(const json_t *group)
{
    printf("%s: %s, coordinated by broker %lld", member_text(group, "group"),
           member_text(group, "state"), member_number(group, "coordinator"));
    if (json_object_get(group, "assignor") != NULL) {
        printf(", %s protocol with assignor %s", member_text(group, "protocol"),
               member_text(group, "assignor"));
    }
    putchar('\n');
}

static void print_number(const json_t *row, const char *name)
{
    long long number = member_number(row, name);
    if (number >= 0) {
        printf(" %12lld", number);
    } else {
        printf(" %12s", "-");
    }
}

static void print_lines(const json_t *group)
{
    print_state(group);
    FOR_EACH_ITEM (row, json_object_get(group, "members")) {
        printf("  member %s at %s:", member_text(row, "member"), member_text(row, "host"));
        FOR_EACH_ITEM (assigned, json_object_get(row, "assigned")) {
            printf(" %s-%lld", member_text(assigned, "topic"),
                   member_number(assigned, "partition"));
        }
        printf("\n");
    }
    printf("  %-30s %9s %12s %12s %12s\n", "topic", "partition", "offset", "end", "lag");
    FOR_EACH_ITEM (row, json_object_get(group, "offsets")) {
        printf("  %-30s %9lld", member_text(row, "topic"), member_number(row, "partition"));
        print_number(row, "offset");
        print_number(row, "end");
        print_number(row, "lag");
        printf("\n");
    }
}

/* A reader would take the lag 0 of a partition without a commit for good news. */
static struct table_cell lag_cell(const json_t *row)
{
    long long lag = member_number(row, "offset") >= 0 ? member_number(row, "lag") : -1;
    return table_cell(lag_colour(row), "%s", units_count(lag).text);
}

static void print_table(const json_t *group)
{
    static const struct table_column columns[] = {
        {"TOPIC", .text = "topic"},      {">PARTITION", .number = "partition"},
        {">OFFSET", .number = "offset"}, {">END", .number = "end"},
        {">LAG", .cell = lag_cell},      {"HOST", .text = "host"},
        {"MEMBER", .text = "member"},    {0}};
    long long uncommitted = member_number(group, "uncommitted");
    print_state(group);
    table_print(json_object_get(group, "offsets"), columns);
    FOR_EACH_ITEM (row, json_object_get(group, "members")) {
        if (member_length(row, "assigned") == 0) {
            printf("member %s at %s has no partitions\n", member_text(row, "member"),
                   member_text(row, "host"));
        }
        if (member_number(row, "epoch") < member_number(group, "epoch")) {
            printf("member %s at %s has not taken up its new assignment yet\n",
                   member_text(row, "member"), member_text(row, "host"));
        }
    }
    printf("total lag %s", units_count(member_number(group, "lag")).text);
    if (uncommitted > 0) {
        printf(", and %s more in partitions without a committed offset",
               units_count(uncommitted).text);
    }
    putchar('\n');
}

static void print_csv(const json_t *group)
{
    FOR_EACH_ITEM (row, json_object_get(group, "offsets")) {
        if (member_number(row, "offset") >= 0) {
            printf("%s,%lld,%lld\n", member_text(row, "topic"), member_number(row, "partition"),
                   member_number(row, "offset"));
        }
    }
}

/* Returns false for a group that does not exist, whose state scripts still get as Dead. */
static bool print_group(const struct tool_options *options, json_t *group)
{
    bool exists = !member_is(group, "state", "Dead");
    if (tool_has_flag(options, "--csv")) {
        print_csv(group);
    } else if (options->json) {
        tool_print_json(json_incref(group));
    } else if (!options->prefers_tables) {
        print_lines(group);
    } else if (exists) {
        print_table(group);
    }
    return exists;
}

static int describe(struct admin_client *admin)
{
    struct groups groups = {0};
    int status = TOOL_FAILED;
    add_named(&groups, admin->options);
    if (groups_describe(admin, &groups)) {
        status = TOOL_DONE;
        groups_add_lag(admin, &groups);
        for (size_t i = 0; i < groups.count; i++) {
            if (!print_group(admin->options, groups.items[i].document)) {
                status = tool_fail("%s: there is no such group", groups.items[i].name.data);
            }
        }
    }
    groups_free(&groups);
    return status;
}

static int run_group_describe(const struct tool_options *options)
{
    if (tool_has_flag(options, "--csv") && tool_positional(options, 1) != NULL) {
        return tool_usage("--csv takes one group, because its lines do not name the group");
    }
    if (tool_positional(options, 0) == NULL) {
        return tool_usage("group describe needs a group");
    }
    return admin_connect(options->admin) ? describe(options->admin) : TOOL_FAILED;
}

/* ---- delete ---- */

static int16_t request_deletion(struct admin_client *admin, struct admin_broker *coordinator,
                                void *context)
{
    struct group *group = context;
    const struct delete_groups_request request = {.groups_names = &group->name,
                                                  .groups_names_count = 1};
    struct delete_groups_response response;
    if (!ADMIN_CALL(admin, coordinator, delete_groups, &request, &response) ||
        !admin_expect(admin, response.results_count == 1)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    return response.results->error_code;
}

/* A name may be a mistyped option, or half of a name with a blank. */
static bool check_all_exist(struct admin_client *admin, struct groups *groups)
{
    if (!groups_describe(admin, groups)) {
        return false;
    }
    for (size_t i = 0; i < groups->count; i++) {
        if (member_is(groups->items[i].document, "state", "Dead")) {
            return tool_refuse("%s: there is no such group; nothing was deleted",
                               groups->items[i].name.data);
        }
    }
    return true;
}

/* DeleteGroups would delete a consumer group of such a name too. */
static bool check_all_queues(struct admin_client *admin, struct groups *queues)
{
    for (size_t i = 0; i < queues->count; i++) {
        if (!queues_describe_existing(admin, &queues->items[i])) {
            return false;
        }
    }
    return true;
}

static int delete_named(struct admin_client *admin, bool are_queues)
{
    struct groups groups = {0};
    int status = TOOL_DONE;
    add_named(&groups, admin->options);
    if (are_queues ? !check_all_queues(admin, &groups)
                   : groups.count > 1 && !check_all_exist(admin, &groups)) {
        groups_free(&groups);
        return TOOL_FAILED;
    }
    for (size_t i = 0; i < groups.count; i++) {
        struct group *group = &groups.items[i];
        if (!groups_call(admin, group, request_deletion)) {
            status = TOOL_FAILED;
        } else {
            tool_report(admin->options,
                        json_pack("{so ss}", are_queues ? "queue" : "group",
                                  tool_json_view(group->name), "result", "deleted"),
                        "deleted %s\n", tool_shown(group->name.data));
        }
    }
    groups_free(&groups);
    return status;
}

static int run_group_delete(const struct tool_options *options)
{
    if (tool_positional(options, 0) == NULL) {
        return tool_usage("group delete needs a group");
    }
    return admin_connect(options->admin) ? delete_named(options->admin, false) : TOOL_FAILED;
}

static int run_queue_delete(const struct tool_options *options)
{
    if (tool_positional(options, 0) == NULL) {
        return tool_usage("queue delete needs a queue");
    }
    return admin_connect(options->admin) ? delete_named(options->admin, true) : TOOL_FAILED;
}

const struct tool_command command_group_list = {
    .group = "group",
    .name = "list",
    .alias = "ls",
    .usage = "",
    .text = "Lists the consumer groups with their lag.",
    .details = "UNCOMMITTED counts the records in assigned partitions without a committed\n"
               "offset.  In a pipe, add -o table for the lag.",
    .options = TOOL_OPTIONS({"--quiet", 'q', NULL, "print only the names"}, TOOL_WATCH_OPTION),
    .examples = TOOL_EXAMPLES("flotilla group list"),
    .run = run_group_list,
};

const struct tool_command command_group_describe = {
    .group = "group",
    .name = "describe",
    .usage = "GROUP...",
    .text = "Shows each partition of a group with its member and lag.",
    .options = TOOL_OPTIONS({"--csv", 0, NULL, "print the offsets for reset-offsets --from-file"},
                            TOOL_WATCH_OPTION),
    .examples = TOOL_EXAMPLES("flotilla group describe billing",
                              "flotilla group describe billing --csv > offsets.csv"),
    .positionals_max = TOOL_ANY_COUNT,
    .run = run_group_describe,
};

const struct tool_command command_group_delete = {
    .group = "group",
    .name = "delete",
    .alias = "rm",
    .usage = "GROUP...",
    .text = "Deletes groups without members, and their committed offsets.",
    .examples = TOOL_EXAMPLES("flotilla group delete billing"),
    .positionals_max = TOOL_ANY_COUNT,
    .run = run_group_delete,
};

const struct tool_command command_queue_delete = {
    .group = "queue",
    .name = "delete",
    .alias = "rm",
    .usage = "QUEUE...",
    .text = "Deletes queues without members, and their progress.",
    .details = "Its configs, topics, dead letters and the place of the redrive stay.",
    .examples = TOOL_EXAMPLES("flotilla queue delete workers"),
    .positionals_max = TOOL_ANY_COUNT,
    .run = run_queue_delete,
};
