/* SPDX-License-Identifier: Apache-2.0
 *
 * status.c -- flotilla cluster status and flotilla raft status: join the reports of all
 * brokers.
 *
 * A broker that does not answer is named, and the reports of the others are shown.
 */
#include "cli/client/addresses.h"
#include "cli/client/admin_http.h"
#include "cli/command/cluster_health.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/table.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Short, because a broker answers at once or not at all. */
#define STATUS_TIMEOUT_MS 5000

struct gathering {
    struct tool_options options;
    const char *path;
    json_t *answers;     /* array of documents */
    json_t *unreachable; /* array of sentences */
    bool is_explained;   /* a message names the cause, so the address is not in doubt */
};

static void gather_one(const char *address, void *context)
{
    struct gathering *gathering = context;
    struct admin_http_error error;
    json_t *document = admin_http_get(&gathering->options, address, gathering->path, &error);
    if (document != NULL) {
        json_array_append_new(gathering->answers, document);
    } else {
        json_array_append_new(gathering->unreachable, tool_json_text(error.text));
        gathering->is_explained = gathering->is_explained || error.is_refusal;
    }
}

static struct gathering gather(const struct tool_options *options, const char *path)
{
    struct gathering gathering = {*options, path, json_array(), json_array(), false};
    if (gathering.options.timeout_ms > STATUS_TIMEOUT_MS) {
        gathering.options.timeout_ms = STATUS_TIMEOUT_MS;
    }
    struct admin_http_error error;
    if (addresses_of_admin(options, &error) == NULL) {
        tool_fail("%s", error.text);
        gathering.is_explained = true;
        return gathering;
    }
    if (*error.text != 0) {
        json_array_append_new(gathering.unreachable, tool_json_text(error.text));
    }
    admin_http_each(options, gather_one, &gathering);
    return gathering;
}

static void release(struct gathering *gathering)
{
    json_decref(gathering->answers);
    json_decref(gathering->unreachable);
}

static long long number(const json_t *object, const char *key)
{
    return (long long)json_integer_value(json_object_get(object, key));
}

static const char *text(const json_t *object, const char *key)
{
    return tool_shown_member(object, key);
}

static int report_unreachable(const struct gathering *gathering)
{
    size_t position;
    json_t *sentence;
    json_array_foreach(gathering->unreachable, position, sentence)
    {
        fprintf(stderr, "no answer from %s\n", tool_shown(json_string_value(sentence)));
    }
    if (json_array_size(gathering->answers) > 0) {
        return TOOL_DONE;
    }
    return gathering->is_explained ? TOOL_FAILED
                                   : tool_fail("no broker answered; is --admin right?");
}

/* Returns whether a running broker lacks votes.  A broker without metadata (null) has no votes at
 * all. */
static bool lacks_votes(const json_t *broker)
{
    const json_t *without = json_object_get(broker, "replicas_without_vote");
    return json_is_true(json_object_get(broker, "live")) && without != NULL &&
           (json_is_null(without) || json_integer_value(without) > 0);
}

static void print_broker(const json_t *broker)
{
    printf("  broker %lld  kafka %s  peers %s  %s%s  %s  replicas %lld  leaders %lld",
           number(broker, "id"), text(broker, "kafka"), text(broker, "peer"),
           json_is_true(json_object_get(broker, "live")) ? "live" : "DOWN",
           json_is_true(json_object_get(broker, "leaving")) ? " LEAVING" : "",
           json_is_true(json_object_get(broker, "controller_voter")) ? "controller" : "observer",
           number(broker, "replicas"), number(broker, "leaders"));
    if (lacks_votes(broker) && number(broker, "replicas_without_vote") > 0) {
        printf("  WITHOUT VOTE %lld", number(broker, "replicas_without_vote"));
    } else if (lacks_votes(broker)) {
        printf("  WITHOUT VOTES");
    }
    printf("\n");
}

/* Tells the operator what to do, and what to avoid, while votes are missing. */
static void print_advice(const json_t *cluster)
{
    bool is_one_without = false;
    size_t position;
    json_t *broker;
    json_array_foreach(json_object_get(cluster, "brokers"), position, broker)
    {
        is_one_without = is_one_without || lacks_votes(broker);
    }
    if (number(cluster, "controller") == 0 || number(cluster, "leaderless_partitions") > 0) {
        printf("A partition has a leader when a majority of its replicas runs and has votes.  "
               "Start every broker that\n"
               "still has its data.  If most copies are lost for good, flotilla cluster recover "
               "brings back the rest.\n");
    } else if (is_one_without) {
        printf("Replicas without a vote are being filled.  Stop no other broker and replace no "
               "disk before /readyz of\n"
               "these brokers answers 200.\n");
    }
}

static void print_broker_table(const json_t *brokers)
{
    struct table *table = table_new(">BROKER|STATE|KAFKA|PEERS|ROLE|>REPLICAS|>LEADERS|VERSION");
    size_t position;
    json_t *broker;
    json_array_foreach(brokers, position, broker)
    {
        bool is_live = json_is_true(json_object_get(broker, "live"));
        bool is_leaving = json_is_true(json_object_get(broker, "leaving"));
        enum colour colour = is_leaving || lacks_votes(broker) ? COLOUR_YELLOW : COLOUR_GREEN;
        table_add_number(table, number(broker, "id"));
        table_add(table, "%s%s%s", is_live ? "live" : "DOWN", is_leaving ? " LEAVING" : "",
                  lacks_votes(broker) ? " WITHOUT VOTES" : "");
        table_colour(table, is_live ? colour : COLOUR_RED);
        table_add(table, "%s", text(broker, "kafka"));
        table_add(table, "%s", text(broker, "peer"));
        table_add(table, "%s",
                  json_is_true(json_object_get(broker, "controller_voter")) ? "controller"
                                                                            : "observer");
        table_add_number(table, number(broker, "replicas"));
        table_add_number(table, number(broker, "leaders"));
        table_add(table, "%s", text(broker, "version"));
    }
    table_print(table);
}

/* A cluster can stay at a lower level unnoticed: after new builds, or when a founder was away. */
static void print_upgrade_advice(const struct tool_options *options, const json_t *cluster)
{
    long long supported = 0;
    size_t position;
    json_t *broker;
    json_array_foreach(json_object_get(cluster, "brokers"), position, broker)
    {
        long long level_max = number(broker, "level_max");
        supported = position == 0 || level_max < supported ? level_max : supported;
    }
    if (supported > number(cluster, "feature_level")) {
        fprintf(options->prefers_tables ? stdout : stderr,
                "The cluster is at feature level %lld, and these brokers support level %lld.\n"
                "flotilla cluster upgrade raises the level; older builds cannot run afterwards.\n",
                number(cluster, "feature_level"), supported);
    }
}

/* Brokers of an older release have no verdict. */
static void print_problems(const struct tool_options *options)
{
    struct admin_http_error error;
    json_t *health = cluster_health_get(options, &error);
    cluster_health_print_problems(health, options->prefers_tables ? stdout : stderr);
    json_decref(health);
}

static void print_cluster(const struct tool_options *options, const json_t *cluster)
{
    printf("cluster %s (%s)\ncontroller leader: ", text(cluster, "cluster"),
           text(cluster, "cluster_id"));
    if (number(cluster, "controller") == 0) {
        printf("none\n");
    } else {
        printf("broker %lld\n", number(cluster, "controller"));
    }
    printf("topics %lld, partitions %lld, without leader %lld\n", number(cluster, "topics"),
           number(cluster, "partitions"), number(cluster, "leaderless_partitions"));
    const json_t *brokers = json_object_get(cluster, "brokers");
    if (options->prefers_tables) {
        if (number(cluster, "feature_level") != 0) {
            printf("feature level %lld\n", number(cluster, "feature_level"));
        }
        print_broker_table(brokers);
    } else {
        for (size_t i = 0; i < json_array_size(brokers); i++) {
            print_broker(json_array_get(brokers, i));
        }
    }
    print_advice(cluster);
    if (tool_output_is_good()) {
        print_upgrade_advice(options, cluster);
        print_problems(options);
    }
}

/* Returns the controller leader's answer, or else the answer of a broker that knows the leader. */
static const json_t *best_view(const json_t *answers)
{
    const json_t *best = NULL;
    size_t position;
    json_t *answer;
    json_array_foreach(answers, position, answer)
    {
        if (number(answer, "controller") != 0 &&
            number(answer, "controller") == number(answer, "broker")) {
            return answer;
        }
        if (best == NULL ||
            (number(best, "controller") == 0 && number(answer, "controller") != 0)) {
            best = answer;
        }
    }
    return best;
}

static int run_cluster_status(const struct tool_options *options)
{
    struct gathering gathering = gather(options, "/v1/cluster");
    int status = report_unreachable(&gathering);
    if (status == TOOL_DONE) {
        const json_t *view = best_view(gathering.answers);
        if (options->json) {
            tool_print_json(json_deep_copy(view));
        } else {
            print_cluster(&gathering.options, view);
        }
    }
    release(&gathering);
    return status;
}

/* Returns the reports of the replicas by group id. */
static json_t *by_group(const json_t *answers)
{
    json_t *groups = json_object();
    size_t i;
    json_t *answer;
    json_array_foreach(answers, i, answer)
    {
        size_t j;
        json_t *report;
        json_array_foreach(json_object_get(answer, "groups"), j, report)
        {
            char key[24];
            snprintf(key, sizeof key, "%020lld", number(report, "group"));
            json_t *replicas = json_object_get(groups, key);
            if (replicas == NULL) {
                replicas = json_array();
                json_object_set_new(groups, key, replicas);
            }
            json_object_set_new(report, "broker", json_integer(number(answer, "broker")));
            json_array_append(replicas, report);
        }
    }
    return groups;
}

/* Returns the report of the leader with the highest term, or NULL. */
static const json_t *leader_report(const json_t *replicas)
{
    const json_t *leader = NULL;
    size_t position;
    json_t *report;
    json_array_foreach(replicas, position, report)
    {
        if (strcmp(text(report, "role"), "leader") == 0 &&
            (leader == NULL || number(report, "term") > number(leader, "term"))) {
            leader = report;
        }
    }
    return leader;
}

/* Returns how far a replica is behind, as the leader knows it, or -1 when the leader does not know.
 * A learner that has less than the leader believes has lost its disk a moment ago. */
static long long lag_of(const json_t *leader, const json_t *replica)
{
    bool is_learner = strcmp(text(replica, "role"), "learner") == 0;
    size_t position;
    json_t *member;
    json_array_foreach(json_object_get(leader, "members"), position, member)
    {
        if (number(member, "broker") != number(replica, "broker")) {
            continue;
        }
        if (is_learner && number(member, "match_index") > number(replica, "last_index")) {
            return number(leader, "last_index") - number(replica, "last_index");
        }
        return number(member, "lag");
    }
    return -1;
}

static json_t *describe_group(const json_t *replicas)
{
    const json_t *leader = leader_report(replicas);
    const json_t *any = leader != NULL ? leader : json_array_get(replicas, 0);
    json_t *group = json_pack(
        "{sI ss sI sI sI sI}", "group", (json_int_t)number(any, "group"), "kind", text(any, "kind"),
        "leader", (json_int_t)(leader != NULL ? number(leader, "broker") : 0), "term",
        (json_int_t)number(any, "term"), "commit_index", (json_int_t)number(any, "commit_index"),
        "last_index", (json_int_t)number(any, "last_index"));
    if (*text(any, "topic") != 0) {
        json_object_set_new(group, "topic", json_string(text(any, "topic")));
        json_object_set_new(group, "partition", json_integer(number(any, "partition")));
    }
    json_t *rows = json_array();
    size_t position;
    json_t *report;
    json_array_foreach(replicas, position, report)
    {
        long long lag = leader == NULL ? -1 : lag_of(leader, report);
        json_t *row =
            json_pack("{sI ss sI sI sI sI}", "broker", (json_int_t)number(report, "broker"), "role",
                      text(report, "role"), "term", (json_int_t)number(report, "term"),
                      "commit_index", (json_int_t)number(report, "commit_index"), "last_index",
                      (json_int_t)number(report, "last_index"), "saved_index",
                      (json_int_t)number(report, "saved_index"));
        json_object_set_new(row, "lag", lag < 0 ? json_null() : json_integer(lag));
        json_array_append_new(rows, row);
    }
    json_object_set_new(group, "replicas", rows);
    return group;
}

static void print_group(const json_t *group)
{
    printf("group %lld", number(group, "group"));
    if (*text(group, "topic") != 0) {
        printf("  %s-%lld", text(group, "topic"), number(group, "partition"));
    } else {
        printf("  %s", text(group, "kind"));
    }
    if (number(group, "leader") == 0) {
        printf("  NO LEADER  term %lld\n", number(group, "term"));
    } else {
        printf("  leader %lld  term %lld  commit %lld  last %lld\n", number(group, "leader"),
               number(group, "term"), number(group, "commit_index"), number(group, "last_index"));
    }
    size_t position;
    json_t *row;
    json_array_foreach(json_object_get(group, "replicas"), position, row)
    {
        printf("    broker %lld  %-13s  last %lld  flushed %lld  commit %lld",
               number(row, "broker"), text(row, "role"), number(row, "last_index"),
               number(row, "saved_index"), number(row, "commit_index"));
        if (json_is_null(json_object_get(row, "lag"))) {
            printf("\n");
        } else {
            printf("  lag %lld\n", number(row, "lag"));
        }
    }
}

static void add_replica(struct table *table, const json_t *group, const json_t *row)
{
    bool is_led = number(group, "leader") != 0;
    table_add_number(table, number(group, "group"));
    if (*text(group, "topic") != 0) {
        table_add(table, "%s-%lld", text(group, "topic"), number(group, "partition"));
    } else {
        table_add(table, "%s", text(group, "kind"));
    }
    table_add_number(table, number(row, "broker"));
    table_add(table, "%s%s", text(row, "role"), is_led ? "" : ", NO LEADER");
    table_colour(table, is_led ? COLOUR_NONE : COLOUR_RED);
    table_add_number(table, number(row, "term"));
    table_add_number(table, number(row, "last_index"));
    table_add_number(table, number(row, "saved_index"));
    table_add_number(table, number(row, "commit_index"));
    table_add_number(table, tool_number_member(row, "lag"));
}

static void print_group_table(const json_t *groups)
{
    struct table *table = table_new(">GROUP|OF|>BROKER|ROLE|>TERM|>LAST|>FLUSHED|>COMMIT|>LAG");
    for (size_t i = 0; i < json_array_size(groups); i++) {
        const json_t *group = json_array_get(groups, i);
        const json_t *replicas = json_object_get(group, "replicas");
        for (size_t j = 0; j < json_array_size(replicas); j++) {
            add_replica(table, group, json_array_get(replicas, j));
        }
    }
    table_print(table);
}

/* Describes all groups in ascending order, or only one. */
static json_t *describe_groups(json_t *groups, int64_t only)
{
    json_t *rows = json_array();
    json_t *sorted = tool_json_sorted_values(groups);
    for (size_t i = 0; i < json_array_size(sorted); i++) {
        const json_t *replicas = json_array_get(sorted, i);
        if (only == 0 || number(json_array_get(replicas, 0), "group") == only) {
            json_array_append_new(rows, describe_group(replicas));
        }
    }
    json_decref(sorted);
    return rows;
}

static int run_raft_status(const struct tool_options *options)
{
    const char *only_text = tool_take_option(options, "--group");
    int64_t only = 0;
    if (only_text != NULL && !tool_parse_number("--group", only_text, 1, INT64_MAX, &only)) {
        return TOOL_USAGE;
    }
    struct gathering gathering = gather(options, "/v1/raft");
    int status = report_unreachable(&gathering);
    if (status == TOOL_DONE) {
        json_t *groups = by_group(gathering.answers);
        json_t *rows = describe_groups(groups, only);
        size_t position;
        json_t *group;
        json_array_foreach(rows, position, group)
        {
            if (!options->json && !options->prefers_tables) {
                print_group(group);
            }
        }
        if (options->prefers_tables) {
            print_group_table(rows);
        }
        if (only != 0 && json_array_size(rows) == 0) {
            status = tool_fail("no broker has a replica of group %lld", (long long)only);
        }
        if (options->json) {
            tool_print_json(json_pack("{so so}", "groups", rows, "unreachable",
                                      json_deep_copy(gathering.unreachable)));
        } else {
            json_decref(rows);
        }
        json_decref(groups);
    }
    release(&gathering);
    return status;
}

const struct tool_command command_cluster_status = {
    .group = "cluster",
    .name = "status",
    .usage = "",
    .text = "Shows the brokers, the controller, and what is wrong.",
    .details = "The exit status is 0 whenever a broker answers; scripts ask cluster health.",
    .options = TOOL_OPTIONS(TOOL_WATCH_OPTION),
    .examples = TOOL_EXAMPLES("flotilla cluster status -b kafka1:9092"),
    .run = run_cluster_status,
};

const struct tool_command command_raft_status = {
    .group = "raft",
    .name = "status",
    .usage = "",
    .text = "Shows every Raft group: leader, term, indexes, lag.",
    .options = TOOL_OPTIONS({"--group", 'g', "ID", "only this group; 1 is the controller"},
                            TOOL_WATCH_OPTION),
    .examples = TOOL_EXAMPLES("flotilla raft status --group 1"),
    .run = run_raft_status,
};
