/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_view.c -- flotilla topic list and describe.
 */
#include "cli/command/topic_view.h"

#include "base/text.h"
#include "cli/client/configs.h"
#include "cli/command/choice.h"
#include "cli/command/command_table.h"
#include "cli/command/topic_backlog.h"
#include "cli/tool/output.h"
#include "cli/tool/table.h"
#include "cli/tool/units.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

static bool is_under_replicated(const struct admin_partition *partition)
{
    return partition->leader < 0 || partition->in_sync.count < partition->replicas.count;
}

static struct offset_range range_at(const struct topic_view *view, int32_t position)
{
    return view->ranges != NULL ? view->ranges[position] : (struct offset_range){-1, -1};
}

static struct partition_size size_at(const struct topic_view *view, int32_t position)
{
    return view->sizes != NULL ? view->sizes[position]
                               : (struct partition_size){.bytes = -1, .disk_bytes = -1};
}

/* ---- list ---- */

/* A sum is unknown when one of its parts is. */
static void add_known(int64_t *sum, int64_t part)
{
    *sum = *sum >= 0 && part >= 0 ? *sum + part : -1;
}

/* The view has all partitions of the topic. */
static json_t *summarize(const struct topic_view *view, const struct admin_topic *topic)
{
    int32_t replicas = topic->partition_count > 0 ? INT32_MAX : 0;
    int32_t leaderless = 0;
    int32_t under_replicated = 0;
    int64_t records = 0;
    int64_t bytes = 0;
    int64_t disk_bytes = 0;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct admin_partition *partition = &topic->partitions[i];
        int32_t position = partition_set_find(&view->partitions, partition);
        const struct offset_range range = range_at(view, position);
        replicas = MIN(replicas, partition->replicas.count);
        leaderless += partition->leader < 0;
        under_replicated += is_under_replicated(partition);
        add_known(&records, range.end >= 0 ? range.end - range.start : -1);
        add_known(&bytes, size_at(view, position).bytes);
        add_known(&disk_bytes, size_at(view, position).disk_bytes);
    }
    return json_pack("{so si si si si so so so}", "name", tool_json_text(topic->name), "partitions",
                     topic->partition_count, "replication_factor", replicas,
                     "leaderless_partitions", leaderless, "under_replicated_partitions",
                     under_replicated, "records", tool_json_number(records), "bytes",
                     tool_json_number(bytes), "disk_bytes", tool_json_number(disk_bytes));
}

static double weigh_topic(const json_t *row)
{
    return (double)member_number(row, "disk_bytes");
}

static enum colour internal_colour(const json_t *row)
{
    return member_is_true(row, "internal") ? COLOUR_DIM : COLOUR_NONE;
}

static struct table_cell state_cell(const json_t *row)
{
    long long leaderless = member_number(row, "leaderless_partitions");
    long long under_replicated = member_number(row, "under_replicated_partitions");
    if (leaderless > 0) {
        return table_cell(COLOUR_RED, "%lld WITHOUT LEADER", leaderless);
    }
    return under_replicated > 0
               ? table_cell(COLOUR_YELLOW, "%lld under-replicated", under_replicated)
               : table_cell(COLOUR_GREEN, "ok");
}

static const struct table_column topic_columns[] = {
    {"TOPIC", .text = "name", .colour = internal_colour},
    {">PARTITIONS", .number = "partitions"},
    {">REPLICAS", .number = "replication_factor"},
    {">RECORDS", .count = "records"},
    {">SIZE", .size = "bytes"},
    {">ON DISK", .size = "disk_bytes"},
    {"STATE", .cell = state_cell},
    {0}};

static void print_list_lines(const json_t *rows, bool is_quiet)
{
    FOR_EACH_ITEM (row, rows) {
        long long partitions = member_number(row, "partitions");
        fputs(member_text(row, "name"), stdout);
        if (!is_quiet) {
            printf("  (%lld partition%s)", partitions, text_plural(partitions));
        }
        putchar('\n');
    }
}

static int list(struct admin_client *admin)
{
    const struct tool_options *options = admin->options;
    bool is_by_size = tool_has_flag(options, "--by-size");
    bool is_quiet = tool_has_flag(options, "--quiet");
    bool is_table = !is_quiet && (options->prefers_tables || is_by_size);
    struct choice choice;
    if (!choice_take(admin, NULL, &choice)) {
        return TOOL_FAILED;
    }
    struct topic_view view = {.partitions = choice.partitions};
    if (options->json || is_table || is_by_size) {
        admin->skips_deleted = true;
        view.ranges = partitions_try_ranges(admin, &view.partitions, NULL);
        view.sizes = partitions_try_sizes(admin, &view.partitions);
    }
    json_t *by_name = json_array();
    for (int32_t i = 0; i < choice.topics.count; i++) {
        json_t *row = summarize(&view, choice.topics.items[i]);
        if (!options->json) {
            json_object_set_new(row, "internal", json_boolean(choice.topics.items[i]->is_internal));
        }
        json_array_append_new(by_name, row);
    }
    json_t *rows = is_by_size ? document_sort_rows(by_name, weigh_topic) : json_incref(by_name);
    if (options->json) {
        tool_print_json(json_pack("{sO}", "topics", rows));
    } else if (is_table) {
        table_print(rows, topic_columns);
    } else {
        print_list_lines(rows, is_quiet);
    }
    json_decref(rows);
    json_decref(by_name);
    return TOOL_DONE;
}

static int run_topic_list(const struct tool_options *options)
{
    if (!choice_check(options, NULL)) {
        return TOOL_USAGE;
    }
    return admin_connect(options->admin) ? list(options->admin) : TOOL_FAILED;
}

/* ---- describe ---- */

json_t *topic_view_partitions(const struct topic_view *view, const struct admin_topic *topic)
{
    json_t *rows = json_array();
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct admin_partition *at = &topic->partitions[i];
        int32_t position = partition_set_find(&view->partitions, at);
        if (position >= 0) {
            const struct offset_range range = range_at(view, position);
            const struct partition_size size = size_at(view, position);
            json_t *row = json_pack(
                "{si si so so so so so so}", "partition", at->index, "leader", at->leader,
                "replicas", tool_json_ids(at->replicas.ids, at->replicas.count), "in_sync",
                tool_json_ids(at->in_sync.ids, at->in_sync.count), "start_offset",
                tool_json_number(range.start), "end_offset", tool_json_number(range.end), "bytes",
                tool_json_number(size.bytes), "disk_bytes", tool_json_number(size.disk_bytes));
            if (size.holder != NULL) {
                json_object_set_new(row, "held_by", tool_json_text(size.holder));
                json_object_set_new(row, "held_offset", tool_json_number(size.held_offset));
            }
            json_array_append_new(rows, row);
        }
    }
    return rows;
}

static bool is_tiered(const json_t *configs)
{
    const json_t *config = json_object_get(configs, "remote.storage.enable");
    return config != NULL && strcasecmp(member_text(config, "value"), "true") == 0;
}

/* Returns the same rows; those of a tiered topic also have local_start_offset. */
static json_t *described_partitions(const struct topic_view *view, const struct admin_topic *topic,
                                    const json_t *configs)
{
    json_t *rows = topic_view_partitions(view, topic);
    size_t next = 0;
    for (int32_t i = 0; is_tiered(configs) && i < topic->partition_count; i++) {
        int32_t position = partition_set_find(&view->partitions, &topic->partitions[i]);
        if (position >= 0) {
            json_object_set_new(json_array_get(rows, next++), "local_start_offset",
                                tool_json_number(view->local_starts[position]));
        }
    }
    return rows;
}

static void print_partition(const json_t *row)
{
    printf("  partition %lld  leader %lld  replicas %s  in sync %s  offsets ",
           member_number(row, "partition"), member_number(row, "leader"),
           member_list(row, "replicas"), member_list(row, "in_sync"));
    if (member_number(row, "end_offset") < 0) {
        puts("unknown");
        return;
    }
    printf("%lld..%lld", member_number(row, "start_offset"), member_number(row, "end_offset"));
    if (json_is_integer(json_object_get(row, "local_start_offset"))) {
        printf("  local from %lld", member_number(row, "local_start_offset"));
    }
    putchar('\n');
}

static struct table_cell leader_cell(const json_t *row)
{
    long long leader = member_number(row, "leader");
    return leader >= 0 ? table_cell(COLOUR_NONE, "%lld", leader) : table_cell(COLOUR_RED, "NONE");
}

static enum colour in_sync_colour(const json_t *row)
{
    bool is_whole = member_number(row, "leader") >= 0 &&
                    member_length(row, "in_sync") >= member_length(row, "replicas");
    return is_whole ? COLOUR_NONE : COLOUR_YELLOW;
}

static const struct table_column partition_columns[] = {
    {">PARTITION", .number = "partition"},
    {">LEADER", .cell = leader_cell},
    {"REPLICAS", .list = "replicas"},
    {"IN SYNC", .list = "in_sync", .colour = in_sync_colour},
    {">START", .number = "start_offset"},
    {">END", .number = "end_offset"},
    {">SIZE", .size = "bytes"},
    {0}};

static const struct table_column tiered_columns[] = {
    {">PARTITION", .number = "partition"},
    {">LEADER", .cell = leader_cell},
    {"REPLICAS", .list = "replicas"},
    {"IN SYNC", .list = "in_sync", .colour = in_sync_colour},
    {">START", .number = "start_offset"},
    {">LOCAL START", .number = "local_start_offset"},
    {">END", .number = "end_offset"},
    {">LOCAL SIZE", .size = "bytes"},
    {0}};

static void print_holds(const json_t *rows)
{
    FOR_EACH_ITEM (row, rows) {
        if (json_object_get(row, "held_by") != NULL) {
            printf("  partition %lld is held by %s from offset %lld\n",
                   member_number(row, "partition"), member_text(row, "held_by"),
                   member_number(row, "held_offset"));
        }
    }
}

static void print_topic(const struct tool_options *options, const struct topic_view *view,
                        const struct admin_topic *topic, json_t *configs)
{
    json_t *rows = described_partitions(view, topic, configs);
    const char *name;
    json_t *config;
    printf("%s: %d partition%s\n", tool_shown(topic->name), topic->partition_count,
           text_plural(topic->partition_count));
    if (options->prefers_tables) {
        table_print(rows, is_tiered(configs) ? tiered_columns : partition_columns);
        print_holds(rows);
    } else {
        FOR_EACH_ITEM (row, rows) {
            print_partition(row);
        }
    }
    json_decref(rows);
    json_object_foreach(configs, name, config)
    {
        const char *source = member_text(config, "source");
        if (strcmp(source, "default") != 0 || tool_has_flag(options, "--all-configs")) {
            printf("  %s=%s  (%s)\n", tool_shown(name), member_text(config, "value"), source);
        }
    }
}

static int describe_topic(struct admin_client *admin, struct topic_view *view,
                          const struct admin_topic *topic)
{
    json_t *configs = configs_of_topic(admin, topic->name);
    if (configs == NULL) {
        return tool_fail("%s: the broker did not send the configs: %s", topic->name, admin->error);
    }
    if (json_is_null(configs)) {
        tool_fail("%s: the configs are left out, as they need the right describe-configs",
                  topic->name);
    }
    if (is_tiered(configs) && view->local_starts == NULL) {
        view->local_starts = partitions_try_local_starts(admin, &view->partitions);
    }
    json_t *backlog = view->wants_backlogs
                          ? topic_backlog_get(admin, topic->name, configs, &view->backlogs)
                          : json_object();
    if (admin->options->json) {
        json_t *document =
            json_pack("{so so sO}", "topic", tool_json_text(topic->name), "partitions",
                      described_partitions(view, topic, configs), "configs", configs);
        json_object_update(document, backlog);
        tool_print_json(document);
    } else {
        print_topic(admin->options, view, topic, configs);
        topic_backlog_print(backlog);
    }
    json_decref(backlog);
    json_decref(configs);
    return TOOL_DONE;
}

static int describe(struct admin_client *admin)
{
    const struct tool_options *options = admin->options;
    bool wants_short = tool_has_flag(options, "--under-replicated");
    bool wants_leaderless = tool_has_flag(options, "--leaderless");
    struct topic_view view = {0};
    int status = TOOL_DONE;
    struct choice choice;
    if (!choice_take(admin, NULL, &choice)) {
        return TOOL_FAILED;
    }
    for (int32_t i = 0; i < choice.partitions.count; i++) {
        const struct admin_partition *at = choice.partitions.items[i];
        if (wants_short ? is_under_replicated(at) : !wants_leaderless || at->leader < 0) {
            partition_set_add(admin, &view.partitions, at);
        }
    }
    view.ranges = partitions_try_ranges(admin, &view.partitions, NULL);
    if (options->json || options->prefers_tables) {
        view.wants_backlogs = !wants_short && !wants_leaderless;
        view.sizes = partitions_try_sizes(admin, &view.partitions);
    }
    for (int32_t i = 0; status == TOOL_DONE && i < view.partitions.count; i++) {
        if (partition_set_begins_topic(&view.partitions, i)) {
            fputs(i > 0 && options->prefers_tables ? "\n" : "", stdout);
            status = describe_topic(admin, &view, view.partitions.items[i]->topic);
        }
    }
    json_decref(view.backlogs);
    if (view.partitions.count == 0) {
        fprintf(stderr, "no partition is %s\n",
                wants_short ? "under-replicated" : "without a leader");
    }
    return status;
}

static int run_topic_describe(const struct tool_options *options)
{
    if (tool_positional(options, 0) == NULL && !tool_has_flag(options, "--under-replicated") &&
        !tool_has_flag(options, "--leaderless")) {
        return tool_usage("topic describe needs a name");
    }
    if (!choice_check(options, NULL)) {
        return TOOL_USAGE;
    }
    return admin_connect(options->admin) ? describe(options->admin) : TOOL_FAILED;
}

const struct tool_command command_topic_list = {
    .group = "topic",
    .name = "list",
    .alias = "ls",
    .usage = "[NAME...]",
    .text = "Lists topics with their replicas, records and sizes.",
    .details = "SIZE is one copy, ON DISK all copies on running brokers.  RECORDS counts\n"
               "offsets, so a compacted topic or a delay topic has fewer.  In a pipe, add\n"
               "-o table for these columns.",
    .options = TOOL_OPTIONS(CHOICE_REGEX_OPTION,
                            {"--by-size", 'S', NULL, "sort by the size on disk, largest first"},
                            {"--quiet", 'q', NULL, "print only the names"}, TOOL_WATCH_OPTION),
    .examples = TOOL_EXAMPLES("flotilla topic list", "flotilla topic list -r 'logs.*' --by-size"),
    .positionals_max = TOOL_ANY_COUNT,
    .run = run_topic_list,
};

const struct tool_command command_topic_describe = {
    .group = "topic",
    .name = "describe",
    .usage = "NAME...",
    .text = "Shows partitions, leaders, replicas, offsets and configs.",
    .details = "The admin port adds the lag of queues, and what waits in a delay topic.  In a\n"
               "pipe, add -o table for these lines.",
    .options = TOOL_OPTIONS(
        CHOICE_REGEX_OPTION, CHOICE_PARTITION_OPTION,
        {"--all-configs", 'a', NULL, "also the configs that have their default"},
        {"--under-replicated", 'u', NULL, "only partitions that lack a replica; needs no NAME"},
        {"--leaderless", 0, NULL, "only partitions without a leader; needs no NAME"},
        TOOL_WATCH_OPTION),
    .examples = TOOL_EXAMPLES("flotilla topic describe orders",
                              "flotilla topic describe --under-replicated"),
    .positionals_max = TOOL_ANY_COUNT,
    .run = run_topic_describe,
};
