/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_view.c -- flotilla topic list and describe.
 */
#include "cli/command/topic_view.h"

#include "cli/client/configs.h"
#include "cli/client/partitions.h"
#include "cli/command/choice.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/table.h"
#include "cli/tool/units.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

static bool is_under_replicated(const struct admin_partition *partition)
{
    return partition->leader < 0 || partition->in_sync.count < partition->replicas.count;
}

static int64_t count_records(const struct admin_partition *partition)
{
    const int64_t *offsets = partition->offsets;
    return offsets[OFFSET_END] >= 0 ? offsets[OFFSET_END] - offsets[OFFSET_START] : -1;
}

/* ---- list ---- */

struct summary {
    const struct admin_topic *topic;
    int32_t replicas;
    int32_t leaderless;
    int32_t under_replicated;
    int64_t records;
    int64_t bytes;
    int64_t disk_bytes;
};

/* A sum is unknown when one of its parts is. */
static void add_known(int64_t *sum, int64_t part)
{
    *sum = *sum >= 0 && part >= 0 ? *sum + part : -1;
}

static struct summary sum_up(const struct admin_topic *topic)
{
    struct summary sum = {.topic = topic};
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct admin_partition *partition = &topic->partitions[i];
        sum.replicas =
            i == 0 ? partition->replicas.count : MIN(sum.replicas, partition->replicas.count);
        sum.leaderless += partition->leader < 0;
        sum.under_replicated += is_under_replicated(partition);
        add_known(&sum.records, count_records(partition));
        add_known(&sum.bytes, partition->bytes);
        add_known(&sum.disk_bytes, partition->disk_bytes);
    }
    return sum;
}

static int compare_sizes(const void *left, const void *right)
{
    const struct summary *first = left;
    const struct summary *second = right;
    if (first->disk_bytes == second->disk_bytes) {
        return strcmp(first->topic->name, second->topic->name);
    }
    return first->disk_bytes > second->disk_bytes ? -1 : 1;
}

static void print_list_json(const struct summary *sums, size_t count)
{
    json_t *rows = json_array();
    for (const struct summary *sum = sums; sum < sums + count; sum++) {
        json_array_append_new(
            rows, json_pack("{so si si si si so so so}", "name", tool_json_text(sum->topic->name),
                            "partitions", sum->topic->partition_count, "replication_factor",
                            sum->replicas, "leaderless_partitions", sum->leaderless,
                            "under_replicated_partitions", sum->under_replicated, "records",
                            tool_json_number(sum->records), "bytes", tool_json_number(sum->bytes),
                            "disk_bytes", tool_json_number(sum->disk_bytes)));
    }
    tool_print_json(json_pack("{so}", "topics", rows));
}

static void print_list_table(const struct summary *sums, size_t count)
{
    struct table *table = table_new("TOPIC|>PARTITIONS|>REPLICAS|>RECORDS|>SIZE|>ON DISK|STATE");
    for (const struct summary *sum = sums; sum < sums + count; sum++) {
        table_add(table, "%s", sum->topic->name);
        table_colour(table, sum->topic->is_internal ? COLOUR_DIM : COLOUR_NONE);
        table_add(table, "%d", sum->topic->partition_count);
        table_add(table, "%d", sum->replicas);
        table_add(table, "%s", units_count(sum->records).text);
        table_add(table, "%s", units_size(sum->bytes).text);
        table_add(table, "%s", units_size(sum->disk_bytes).text);
        if (sum->leaderless > 0) {
            table_add(table, "%d WITHOUT LEADER", sum->leaderless);
            table_colour(table, COLOUR_RED);
        } else if (sum->under_replicated > 0) {
            table_add(table, "%d under-replicated", sum->under_replicated);
            table_colour(table, COLOUR_YELLOW);
        } else {
            table_add(table, "ok");
            table_colour(table, COLOUR_GREEN);
        }
    }
    table_print(table);
}

static void print_list_lines(const struct summary *sums, size_t count, bool is_quiet)
{
    for (const struct summary *sum = sums; sum < sums + count; sum++) {
        int32_t partitions = sum->topic->partition_count;
        fputs(tool_shown(sum->topic->name), stdout);
        if (!is_quiet) {
            printf("  (%d partition%s)", partitions, partitions == 1 ? "" : "s");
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
    struct summary *sums = admin_allocate(admin, (size_t)admin->topic_count, sizeof *sums);
    size_t count = 0;
    if (!choice_take(admin, NULL)) {
        return TOOL_FAILED;
    }
    if (options->json || is_table || is_by_size) {
        partitions_try_offsets(admin);
        partitions_describe_sizes(admin);
    }
    for (int32_t i = 0; i < admin->topic_count; i++) {
        if (admin->topics[i].is_chosen) {
            sums[count++] = sum_up(&admin->topics[i]);
        }
    }
    if (is_by_size) {
        qsort(sums, count, sizeof *sums, compare_sizes);
    }
    if (options->json) {
        print_list_json(sums, count);
    } else if (is_table) {
        print_list_table(sums, count);
    } else {
        print_list_lines(sums, count, is_quiet);
    }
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

static json_t *ids_json(struct admin_ids brokers)
{
    json_t *array = json_array();
    for (int32_t i = 0; i < brokers.count; i++) {
        json_array_append_new(array, json_integer(brokers.ids[i]));
    }
    return array;
}

json_t *topic_view_partitions(const struct admin_topic *topic)
{
    json_t *rows = json_array();
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct admin_partition *at = &topic->partitions[i];
        if (at->is_chosen) {
            json_array_append_new(
                rows,
                json_pack("{si si so so so so so so}", "partition", at->index, "leader", at->leader,
                          "replicas", ids_json(at->replicas), "in_sync", ids_json(at->in_sync),
                          "start_offset", tool_json_number(at->offsets[OFFSET_START]), "end_offset",
                          tool_json_number(at->offsets[OFFSET_END]), "bytes",
                          tool_json_number(at->bytes), "disk_bytes",
                          tool_json_number(at->disk_bytes)));
        }
    }
    return rows;
}

struct ids_text {
    char text[400];
};

static struct ids_text ids_text(struct admin_ids brokers)
{
    struct ids_text result = {""};
    for (int32_t i = 0; i < brokers.count; i++) {
        size_t used = strlen(result.text);
        snprintf(result.text + used, sizeof result.text - used, "%s%d", i > 0 ? "," : "",
                 brokers.ids[i]);
    }
    return result;
}

static void print_partition(const struct admin_partition *partition)
{
    printf("  partition %d  leader %d  replicas %s  in sync %s  offsets ", partition->index,
           partition->leader, ids_text(partition->replicas).text,
           ids_text(partition->in_sync).text);
    if (partition->offsets[OFFSET_END] < 0) {
        puts("unknown");
    } else {
        printf("%lld..%lld\n", (long long)partition->offsets[OFFSET_START],
               (long long)partition->offsets[OFFSET_END]);
    }
}

static void add_partition(struct table *table, const struct admin_partition *partition)
{
    table_add(table, "%d", partition->index);
    if (partition->leader >= 0) {
        table_add(table, "%d", partition->leader);
    } else {
        table_add(table, "NONE");
        table_colour(table, COLOUR_RED);
    }
    table_add(table, "%s", ids_text(partition->replicas).text);
    table_add(table, "%s", ids_text(partition->in_sync).text);
    table_colour(table, is_under_replicated(partition) ? COLOUR_YELLOW : COLOUR_NONE);
    table_add_number(table, partition->offsets[OFFSET_START]);
    table_add_number(table, partition->offsets[OFFSET_END]);
    table_add(table, "%s", units_size(partition->bytes).text);
}

static void print_topic(const struct admin_topic *topic, json_t *configs, bool is_table)
{
    struct table *table =
        is_table ? table_new(">PARTITION|>LEADER|REPLICAS|IN SYNC|>START|>END|>SIZE") : NULL;
    const char *name;
    json_t *config;
    printf("%s: %d partition%s\n", tool_shown(topic->name), topic->partition_count,
           topic->partition_count == 1 ? "" : "s");
    for (int32_t i = 0; i < topic->partition_count; i++) {
        if (topic->partitions[i].is_chosen && is_table) {
            add_partition(table, &topic->partitions[i]);
        } else if (topic->partitions[i].is_chosen) {
            print_partition(&topic->partitions[i]);
        }
    }
    if (is_table) {
        table_print(table);
    }
    json_object_foreach(configs, name, config)
    {
        const char *source = tool_shown_member(config, "source");
        if (strcmp(source, "default") != 0) {
            printf("  %s=%s  (%s)\n", tool_shown(name), tool_shown_member(config, "value"), source);
        }
    }
}

static int describe_topic(struct admin_client *admin, const struct admin_topic *topic)
{
    json_t *configs = configs_of_topic(admin, topic->name);
    if (configs == NULL) {
        return tool_fail("%s: the broker did not send the configs: %s", topic->name, admin->error);
    }
    if (json_is_null(configs)) {
        tool_fail("%s: the configs are left out, as they need the right describe-configs",
                  topic->name);
    }
    if (admin->options->json) {
        tool_print_json(json_pack("{so so sO}", "topic", tool_json_text(topic->name), "partitions",
                                  topic_view_partitions(topic), "configs", configs));
    } else {
        print_topic(topic, configs, admin->options->prefers_tables);
    }
    json_decref(configs);
    return TOOL_DONE;
}

static int describe(struct admin_client *admin)
{
    const struct tool_options *options = admin->options;
    bool wants_short = tool_has_flag(options, "--under-replicated");
    bool wants_leaderless = tool_has_flag(options, "--leaderless");
    const struct admin_topic *shown = NULL;
    int status = TOOL_DONE;
    if (!choice_take(admin, NULL)) {
        return TOOL_FAILED;
    }
    for (struct admin_partition *at = NULL; (at = choice_next(admin, at)) != NULL;) {
        at->is_chosen = wants_short ? is_under_replicated(at) : !wants_leaderless || at->leader < 0;
    }
    partitions_try_offsets(admin);
    if (options->json || options->prefers_tables) {
        partitions_describe_sizes(admin);
    }
    for (struct admin_partition *at = NULL;
         status == TOOL_DONE && (at = choice_next(admin, at)) != NULL;) {
        if (at->topic != shown) {
            fputs(shown != NULL && options->prefers_tables ? "\n" : "", stdout);
            shown = at->topic;
            status = describe_topic(admin, shown);
        }
    }
    if (shown == NULL) {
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
               "offsets, so a compacted topic has fewer.  In a pipe, add -o table for these\n"
               "columns.",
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
    .options = TOOL_OPTIONS(
        CHOICE_REGEX_OPTION, CHOICE_PARTITION_OPTION,
        {"--under-replicated", 'u', NULL, "only partitions that lack a replica; needs no NAME"},
        {"--leaderless", 0, NULL, "only partitions without a leader; needs no NAME"},
        TOOL_WATCH_OPTION),
    .examples = TOOL_EXAMPLES("flotilla topic describe orders",
                              "flotilla topic describe --under-replicated"),
    .positionals_max = TOOL_ANY_COUNT,
    .run = run_topic_describe,
};
