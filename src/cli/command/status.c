/* SPDX-License-Identifier: Apache-2.0
 *
 * status.c -- flotilla cluster status and flotilla raft status: join the reports of all
 * brokers.
 *
 * A broker that does not respond is named, and the reports of the others are shown.
 */
#include "cli/client/addresses.h"
#include "cli/client/admin_http.h"
#include "cli/command/cluster_health.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/table.h"
#include "cluster/feature.h"

#include <stdio.h>
#include <sys/param.h>

/* Short, because a broker responds at once or not at all. */
#define STATUS_TIMEOUT_MS 5000

struct gathering {
    struct tool_options options;
    const char *path;
    json_t *responses;   /* array of documents */
    json_t *unreachable; /* array of sentences */
    bool is_explained;   /* a message names the cause, so the address is not in doubt */
};

static void gather_one(const char *address, void *context)
{
    struct gathering *gathering = context;
    struct admin_http_error error;
    json_t *document = admin_http_get(&gathering->options, address, gathering->path, &error);
    if (document != NULL) {
        json_array_append_new(gathering->responses, document);
    } else {
        json_array_append_new(gathering->unreachable, tool_json_text(error.text));
        gathering->is_explained = gathering->is_explained || error.is_refusal;
    }
}

static struct gathering gather(const struct tool_options *options, const char *path)
{
    struct gathering gathering = {*options, path, json_array(), json_array(), false};
    gathering.options.timeout_ms = MIN(options->timeout_ms, STATUS_TIMEOUT_MS);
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
    json_decref(gathering->responses);
    json_decref(gathering->unreachable);
}

static int report_unreachable(const struct gathering *gathering)
{
    FOR_EACH_ITEM (sentence, gathering->unreachable) {
        fprintf(stderr, "no answer from %s\n", tool_shown(json_string_value(sentence)));
    }
    if (json_array_size(gathering->responses) > 0) {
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
    return member_is_true(broker, "live") && without != NULL &&
           (json_is_null(without) || json_integer_value(without) > 0);
}

/* Other words tell of a broker that is down or leaving, and a start soon ends. */
static bool is_unfit(const json_t *broker)
{
    return json_object_get(broker, "fitness") != NULL && !member_is(broker, "fitness", "fit") &&
           !member_is(broker, "fitness", "down") && !member_is(broker, "fitness", "leaving") &&
           !member_is(broker, "fitness", "starting");
}

static void print_broker(const json_t *broker)
{
    printf("  broker %lld  kafka %s  peers %s  %s%s  %s  replicas %lld  leaders %lld",
           member_or_zero(broker, "id"), member_text(broker, "kafka"), member_text(broker, "peer"),
           member_is_true(broker, "live") ? "live" : "DOWN",
           member_is_true(broker, "leaving") ? " LEAVING" : "",
           member_is_true(broker, "controller_voter") ? "controller" : "observer",
           member_or_zero(broker, "replicas"), member_or_zero(broker, "leaders"));
    if (lacks_votes(broker) && member_or_zero(broker, "replicas_without_vote") > 0) {
        printf("  WITHOUT VOTE %lld", member_or_zero(broker, "replicas_without_vote"));
    } else if (lacks_votes(broker)) {
        printf("  WITHOUT VOTES");
    }
    if (json_string_length(json_object_get(broker, "rack")) > 0) {
        printf("  rack %s", member_text(broker, "rack"));
    }
    if (is_unfit(broker)) {
        printf("  UNFIT %s", member_text(broker, "fitness"));
    }
    printf("\n");
}

/* Tells the operator what to do, and what to avoid, while votes are missing. */
static void print_advice(const json_t *cluster)
{
    bool is_one_without = false;
    FOR_EACH_ITEM (broker, json_object_get(cluster, "brokers")) {
        is_one_without = is_one_without || lacks_votes(broker);
    }
    if (member_or_zero(cluster, "controller") == 0 ||
        member_or_zero(cluster, "leaderless_partitions") > 0) {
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

static struct table_cell state_cell(const json_t *broker)
{
    bool is_live = member_is_true(broker, "live");
    bool is_leaving = member_is_true(broker, "leaving");
    enum colour colour =
        is_leaving || lacks_votes(broker) || is_unfit(broker) ? COLOUR_YELLOW : COLOUR_GREEN;
    return table_cell(is_live ? colour : COLOUR_RED, "%s%s%s%s%s", is_live ? "live" : "DOWN",
                      is_leaving ? " LEAVING" : "", lacks_votes(broker) ? " WITHOUT VOTES" : "",
                      is_unfit(broker) ? " " : "",
                      is_unfit(broker) ? member_text(broker, "fitness") : "");
}

static struct table_cell role_cell(const json_t *broker)
{
    return table_cell(COLOUR_NONE, "%s",
                      member_is_true(broker, "controller_voter") ? "controller" : "observer");
}

static const struct table_column broker_columns[] = {
    {">BROKER", .number = "id"},       {"STATE", .cell = state_cell},
    {"KAFKA", .text = "kafka"},        {"PEERS", .text = "peer"},
    {"ROLE", .cell = role_cell},       {">REPLICAS", .number = "replicas"},
    {">LEADERS", .number = "leaders"}, {"VERSION", .text = "version"},
    {"RACK", .text = "rack"},          {0}};

/* Names Kafka's features that are below their newest level.  New programs leave them as they are,
 * so an old cluster would go without queues and the new group protocols unnoticed. */
static void print_feature_advice(FILE *stream, const json_t *features)
{
    for (enum cluster_feature feature = 0; feature < CLUSTER_FEATURES; feature++) {
        const struct cluster_feature_row *row = &cluster_feature_table[feature];
        const json_t *level = json_object_get(features, row->name);
        if (feature != CLUSTER_FEATURE_FLOTILLA && level != NULL &&
            json_integer_value(level) < row->level_max) {
            fprintf(stream, "%s is at level %lld; flotilla cluster upgrade raises it to %d.\n",
                    row->name, json_integer_value(level), row->level_max);
        }
    }
}

static void print_upgrade_advice(const struct tool_options *options, const json_t *cluster)
{
    FILE *stream = options->prefers_tables ? stdout : stderr;
    long long supported = -1;
    FOR_EACH_ITEM (broker, json_object_get(cluster, "brokers")) {
        long long level_max = member_or_zero(broker, "level_max");
        supported = supported < 0 || level_max < supported ? level_max : supported;
    }
    if (supported > member_or_zero(cluster, "feature_level")) {
        fprintf(stream,
                "The cluster is at feature level %lld, and these brokers support level %lld.\n"
                "flotilla cluster upgrade raises the level; older builds cannot run afterwards.\n",
                member_or_zero(cluster, "feature_level"), supported);
    }
    print_feature_advice(stream, json_object_get(cluster, "features"));
}

static void print_problems(const struct tool_options *options)
{
    struct admin_http_error error;
    json_t *health = cluster_health_get(options, &error);
    cluster_health_print_problems(health, options->prefers_tables ? stdout : stderr);
    json_decref(health);
}

static void print_cluster(const struct tool_options *options, const json_t *cluster)
{
    printf("cluster %s (%s)\ncontroller leader: ", member_text(cluster, "cluster"),
           member_is(cluster, "cluster_id", "") ? "unknown" : member_text(cluster, "cluster_id"));
    if (member_or_zero(cluster, "controller") == 0) {
        printf("none\n");
    } else {
        printf("broker %lld\n", member_or_zero(cluster, "controller"));
    }
    printf("topics %lld, partitions %lld, without leader %lld\n", member_or_zero(cluster, "topics"),
           member_or_zero(cluster, "partitions"), member_or_zero(cluster, "leaderless_partitions"));
    const json_t *brokers = json_object_get(cluster, "brokers");
    if (options->prefers_tables) {
        printf("feature level %lld\n", member_or_zero(cluster, "feature_level"));
        table_print(brokers, broker_columns);
    } else {
        FOR_EACH_ITEM (broker, brokers) {
            print_broker(broker);
        }
    }
    print_advice(cluster);
    if (tool_output_is_good()) {
        print_upgrade_advice(options, cluster);
        print_problems(options);
    }
}

/* Returns the controller leader's response, or else that of a broker that knows the leader. */
static const json_t *best_view(const json_t *responses)
{
    const json_t *best = NULL;
    FOR_EACH_ITEM (response, responses) {
        if (member_or_zero(response, "controller") != 0 &&
            member_or_zero(response, "controller") == member_or_zero(response, "broker")) {
            return response;
        }
        if (best == NULL || (member_or_zero(best, "controller") == 0 &&
                             member_or_zero(response, "controller") != 0)) {
            best = response;
        }
    }
    return best;
}

static int run_cluster_status(const struct tool_options *options)
{
    struct gathering gathering = gather(options, "/v1/cluster");
    int status = report_unreachable(&gathering);
    if (status == TOOL_DONE) {
        const json_t *view = best_view(gathering.responses);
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
static json_t *by_group(const json_t *responses)
{
    json_t *groups = json_object();
    FOR_EACH_ITEM (response, responses) {
        FOR_EACH_ITEM (report, json_object_get(response, "groups")) {
            char key[24];
            snprintf(key, sizeof key, "%020lld", member_or_zero(report, "group"));
            json_t *replicas = json_object_get(groups, key);
            if (replicas == NULL) {
                replicas = json_array();
                json_object_set_new(groups, key, replicas);
            }
            json_object_set_new(report, "broker", json_integer(member_or_zero(response, "broker")));
            json_array_append(replicas, report);
        }
    }
    return groups;
}

/* Returns the report of the leader with the highest term, or NULL. */
static const json_t *leader_report(const json_t *replicas)
{
    const json_t *leader = NULL;
    FOR_EACH_ITEM (report, replicas) {
        if (member_is(report, "role", "leader") &&
            (leader == NULL || member_or_zero(report, "term") > member_or_zero(leader, "term"))) {
            leader = report;
        }
    }
    return leader;
}

/* Returns how far a replica is behind, as the leader knows it, or -1 when the leader does not know.
 * A learner that has less than the leader believes has lost its disk a moment ago. */
static long long lag_of(const json_t *leader, const json_t *replica)
{
    bool is_learner = member_is(replica, "role", "learner");
    FOR_EACH_ITEM (member, json_object_get(leader, "members")) {
        if (member_or_zero(member, "broker") != member_or_zero(replica, "broker")) {
            continue;
        }
        if (is_learner &&
            member_or_zero(member, "match_index") > member_or_zero(replica, "last_index")) {
            return member_or_zero(leader, "last_index") - member_or_zero(replica, "last_index");
        }
        return member_or_zero(member, "lag");
    }
    return -1;
}

static json_t *describe_group(const json_t *replicas)
{
    const json_t *leader = leader_report(replicas);
    const json_t *any = leader != NULL ? leader : json_array_get(replicas, 0);
    json_t *group =
        json_pack("{sI ss sI sI sI sI}", "group", member_or_zero(any, "group"), "kind",
                  member_text(any, "kind"), "leader",
                  (json_int_t)(leader != NULL ? member_or_zero(leader, "broker") : 0), "term",
                  member_or_zero(any, "term"), "commit_index", member_or_zero(any, "commit_index"),
                  "last_index", member_or_zero(any, "last_index"));
    if (*member_text(any, "topic") != 0) {
        json_object_set_new(group, "topic", json_string(member_text(any, "topic")));
        json_object_set_new(group, "partition", json_integer(member_or_zero(any, "partition")));
    }
    json_t *rows = json_array();
    FOR_EACH_ITEM (report, replicas) {
        long long lag = leader == NULL ? -1 : lag_of(leader, report);
        json_t *row =
            json_pack("{sI ss sI sI sI sI}", "broker", member_or_zero(report, "broker"), "role",
                      member_text(report, "role"), "term", member_or_zero(report, "term"),
                      "commit_index", member_or_zero(report, "commit_index"), "last_index",
                      member_or_zero(report, "last_index"), "saved_index",
                      member_or_zero(report, "saved_index"));
        json_object_set_new(row, "lag", tool_json_number(lag));
        json_array_append_new(rows, row);
    }
    json_object_set_new(group, "replicas", rows);
    return group;
}

static void print_group(const json_t *group)
{
    printf("group %lld", member_or_zero(group, "group"));
    if (*member_text(group, "topic") != 0) {
        printf("  %s-%lld", member_text(group, "topic"), member_or_zero(group, "partition"));
    } else {
        printf("  %s", member_text(group, "kind"));
    }
    if (member_or_zero(group, "leader") == 0) {
        printf("  NO LEADER  term %lld\n", member_or_zero(group, "term"));
    } else {
        printf("  leader %lld  term %lld  commit %lld  last %lld\n",
               member_or_zero(group, "leader"), member_or_zero(group, "term"),
               member_or_zero(group, "commit_index"), member_or_zero(group, "last_index"));
    }
    FOR_EACH_ITEM (row, json_object_get(group, "replicas")) {
        printf("    broker %lld  %-13s  last %lld  flushed %lld  commit %lld",
               member_or_zero(row, "broker"), member_text(row, "role"),
               member_or_zero(row, "last_index"), member_or_zero(row, "saved_index"),
               member_or_zero(row, "commit_index"));
        if (json_is_null(json_object_get(row, "lag"))) {
            printf("\n");
        } else {
            printf("  lag %lld\n", member_or_zero(row, "lag"));
        }
    }
}

static struct table_cell owner_cell(const json_t *row)
{
    const char *topic = member_text(row, "topic");
    return *topic != 0 ? table_cell(COLOUR_NONE, "%s-%lld", topic, member_number(row, "partition"))
                       : table_cell(COLOUR_NONE, "%s", member_text(row, "kind"));
}

static struct table_cell replica_role_cell(const json_t *row)
{
    bool is_led = member_number(row, "leader") != 0;
    return table_cell(is_led ? COLOUR_NONE : COLOUR_RED, "%s%s", member_text(row, "role"),
                      is_led ? "" : ", NO LEADER");
}

/* Each replica has a row, which also holds the members of its group. */
static void print_group_table(const json_t *groups)
{
    static const struct table_column columns[] = {{">GROUP", .number = "group"},
                                                  {"OF", .cell = owner_cell},
                                                  {">BROKER", .number = "broker"},
                                                  {"ROLE", .cell = replica_role_cell},
                                                  {">TERM", .number = "term"},
                                                  {">LAST", .number = "last_index"},
                                                  {">FLUSHED", .number = "saved_index"},
                                                  {">COMMIT", .number = "commit_index"},
                                                  {">LAG", .number = "lag"},
                                                  {0}};
    json_t *rows = json_array();
    FOR_EACH_ITEM (group, groups) {
        FOR_EACH_ITEM (replica, json_object_get(group, "replicas")) {
            json_t *row = json_copy(replica);
            json_object_update_missing(row, group);
            json_array_append_new(rows, row);
        }
    }
    table_print(rows, columns);
    json_decref(rows);
}

/* Describes all groups in ascending order, or only one. */
static json_t *describe_groups(json_t *groups, int64_t only)
{
    json_t *rows = json_array();
    json_t *sorted = document_sort_values(groups);
    FOR_EACH_ITEM (replicas, sorted) {
        if (only == 0 || member_or_zero(json_array_get(replicas, 0), "group") == only) {
            json_array_append_new(rows, describe_group(replicas));
        }
    }
    json_decref(sorted);
    return rows;
}

static int run_raft_status(const struct tool_options *options)
{
    int64_t only = 0;
    if (!tool_take_number(options, "--group", 1, INT64_MAX, &only)) {
        return TOOL_USAGE;
    }
    struct gathering gathering = gather(options, "/v1/raft");
    int status = report_unreachable(&gathering);
    if (status == TOOL_DONE) {
        json_t *groups = by_group(gathering.responses);
        json_t *rows = describe_groups(groups, only);
        FOR_EACH_ITEM (group, rows) {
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
