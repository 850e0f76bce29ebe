/* SPDX-License-Identifier: Apache-2.0
 *
 * fault.c -- flotilla fault: makes brokers with fault_injection fail on command.
 *
 * A broker knows only its own rules, clock and replicas, so their commands go to every admin
 * address.  The other commands need one broker.
 */
#include "broker/config/identity.h"
#include "broker/fault/spared_client.h"
#include "cli/client/addresses.h"
#include "cli/client/kafka_exchange.h"
#include "cli/command/command_table.h"
#include "cli/tool/names.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/table.h"
#include "cli/tool/units.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FAULTS "/v1/faults"
#define POLL_MS 50

/* ---- Requests ---- */

enum reach { TO_EVERY_BROKER, TO_ONE_BROKER };

/* Returns the array of the responses, or NULL after a message.  Takes over the body. */
static json_t *call(const struct tool_options *options, enum reach reach, const char *method,
                    const char *path, json_t *body)
{
    struct admin_http_error left_out;
    struct admin_http_error error = {.text = "--admin names no broker"};
    struct names addresses = {0};
    kafka_exchange_use_client_id(FAULT_SPARED_CLIENT_ID);
    const char *list = addresses_of_admin(options, &left_out);
    names_add_list(&addresses, list != NULL ? list : "");
    json_t *responses = json_array();
    for (size_t i = 0; i < addresses.count; i++) {
        json_t *response = admin_http_send(options, addresses.items[i], method, path, body, &error);
        json_array_append_new(responses, response);
        if (reach == TO_ONE_BROKER && (response != NULL || error.is_refusal)) {
            break;
        }
        if (response == NULL && left_out.text[0] == '\0') {
            left_out = error;
        }
    }
    size_t count = json_array_size(responses);
    if (count == 0 || (reach == TO_EVERY_BROKER && left_out.text[0] != '\0')) {
        tool_fail("%s%s", list != NULL && count == 0 ? error.text : left_out.text,
                  count > 0 && strcmp(method, "GET") != 0 ? "; other brokers have obeyed" : "");
        json_decref(responses);
        responses = NULL;
    }
    names_free(&addresses);
    json_decref(body);
    return responses;
}

/* Sends a POST, and returns the first response, or NULL after a message. */
static json_t *post(const struct tool_options *options, enum reach reach, const char *path,
                    json_t *body)
{
    json_t *responses = call(options, reach, "POST", path, body);
    json_t *first = json_incref(json_array_get(responses, 0));
    json_decref(responses);
    return first;
}

static void set_text(json_t *body, const char *key, const char *text)
{
    if (text != NULL) {
        json_object_set_new(body, key, tool_json_text(text));
    }
}

static void set_number(json_t *body, const char *key, int64_t number)
{
    if (number >= 0) {
        json_object_set_new(body, key, json_integer(number));
    }
}

/* ---- Rules ---- */

static int run_add(const struct tool_options *options)
{
    static const char *const texts[][2] = {
        {"--name", "name"},   {"--api", "api"},     {"--client-id", "client_id"},
        {"--group", "group"}, {"--topic", "topic"}, {"--transactional-id", "transactional_id"},
        {"--error", "error"},
    };
    int64_t partition = -1;
    int64_t count = -1;
    int64_t delay_ms = -1;
    if (!tool_check_once(options, "--name --api --client-id --group --topic --transactional-id "
                                  "--partition --count --error --delay") ||
        !tool_check_exclusive(options, "--error --delay --close --lose-response") ||
        !tool_take_number(options, "--partition", 0, INT32_MAX, &partition) ||
        !tool_take_number(options, "--count", 1, INT64_MAX, &count) ||
        !tool_take_duration(options, "--delay", 0, 600000, &delay_ms)) {
        return TOOL_USAGE;
    }
    bool closes = tool_has_flag(options, "--close");
    bool loses = tool_has_flag(options, "--lose-response");
    if (!closes && !loses && delay_ms < 0 && !tool_has_flag(options, "--error")) {
        return tool_usage("fault add needs --error, --delay, --close or --lose-response");
    }
    char name[64]; /* the same for all brokers */
    snprintf(name, sizeof name, "rule-%llx-%x", (long long)units_now_ms(), (int)getpid());
    json_t *rule = json_pack("{ss so* so*}", "name", name, "close", closes ? json_true() : NULL,
                             "lose_response", loses ? json_true() : NULL);
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        set_text(rule, texts[i][1], tool_take_option(options, texts[i][0]));
    }
    set_number(rule, "partition", partition);
    set_number(rule, "count", count);
    set_number(rule, "delay_ms", delay_ms);
    json_t *added = post(options, TO_EVERY_BROKER, FAULTS, rule);
    return added != NULL ? tool_report(options, added, "%s\n", member_text(added, "name"))
                         : TOOL_FAILED;
}

/* Returns the rules of all brokers, each with its broker, or NULL after a message. */
static json_t *gather_rules(const struct tool_options *options)
{
    json_t *responses = call(options, TO_EVERY_BROKER, "GET", FAULTS, NULL);
    json_t *rows = responses != NULL ? json_array() : NULL;
    FOR_EACH_ITEM (response, responses) {
        FOR_EACH_ITEM (rule, json_object_get(response, "rules")) {
            json_object_set(rule, "broker", json_object_get(response, "broker"));
            json_array_append(rows, rule);
        }
    }
    json_decref(responses);
    return rows;
}

static struct table_cell rule_cell(const json_t *row)
{
    json_t *rule = json_deep_copy(row);
    json_object_del(rule, "name");
    json_object_del(rule, "broker");
    json_object_del(rule, "hits");
    char *text = json_dumps(rule, JSON_COMPACT);
    struct table_cell cell = table_cell(COLOUR_NONE, "%s", text != NULL ? text : "");
    free(text);
    json_decref(rule);
    return cell;
}

static void print_rules(const json_t *rows)
{
    table_print(rows, (const struct table_column[]){{"NAME", .text = "name"},
                                                    {">BROKER", .number = "broker"},
                                                    {">HITS", .number = "hits"},
                                                    {"RULE", .cell = rule_cell},
                                                    {0}});
}

static int run_list(const struct tool_options *options)
{
    json_t *rows = gather_rules(options);
    if (rows == NULL) {
        return TOOL_FAILED;
    }
    tool_print(options, rows, print_rules);
    return TOOL_DONE;
}

/* Returns the hits on all brokers together, or -1 after a message. */
static long long count_hits(const struct tool_options *options, const char *name)
{
    json_t *rows = gather_rules(options);
    long long hits = 0;
    bool exists = false;
    FOR_EACH_ITEM (row, rows) {
        exists = exists || member_is(row, "name", name);
        hits += member_is(row, "name", name) ? member_or_zero(row, "hits") : 0;
    }
    if (rows != NULL && !exists) {
        tool_fail("%s: there is no such rule", name);
    }
    json_decref(rows);
    return exists ? hits : -1;
}

static int run_wait(const struct tool_options *options)
{
    const char *name = tool_positional(options, 0);
    int64_t wanted = 1;
    if (name == NULL) {
        return tool_usage("fault wait needs the name of a rule");
    }
    if (!tool_take_number(options, "--hits", 1, INT64_MAX, &wanted)) {
        return TOOL_USAGE;
    }
    int64_t deadline_ms = units_monotonic_ms() + options->timeout_ms;
    long long hits;
    while ((hits = count_hits(options, name)) >= 0 && hits < wanted) {
        if (units_monotonic_ms() >= deadline_ms || !progress_pause(POLL_MS)) {
            return tool_fail("%s has had %lld of %lld hits", name, hits, (long long)wanted);
        }
    }
    return hits < 0
               ? TOOL_FAILED
               : tool_report(options, json_pack("{ss sI}", "name", name, "hits", (json_int_t)hits),
                             "hits of %s: %lld\n", tool_shown(name), hits);
}

static int run_clear(const struct tool_options *options)
{
    const char *name = tool_positional(options, 0);
    char path[128] = FAULTS;
    /* Rules and clusters have names of the same letters, which need no escapes. */
    if (name != NULL && !cluster_name_is_good(name)) {
        return tool_fail("%s: there is no such rule", name);
    }
    if (name != NULL) {
        snprintf(path, sizeof path, FAULTS "?name=%s", name);
    }
    json_t *responses = call(options, TO_EVERY_BROKER, "DELETE", path, NULL);
    if (responses == NULL) {
        return TOOL_FAILED;
    }
    long long removed = 0;
    FOR_EACH_ITEM (response, responses) {
        removed += member_or_zero(response, "removed");
    }
    json_decref(responses);
    if (name != NULL && removed == 0) {
        return tool_fail("%s: there is no such rule", name);
    }
    return tool_report(options, json_pack("{sI}", "removed", (json_int_t)removed),
                       "rules removed: %lld\n", removed);
}

/* ---- Events ---- */

static int run_move_leader(const struct tool_options *options)
{
    const char *topic = tool_positional(options, 0);
    int64_t partition = 0;
    int64_t to = -1;
    if (topic == NULL) {
        return tool_usage("fault move-leader needs the name of a topic");
    }
    if (!tool_take_number(options, "--partition", 0, INT32_MAX, &partition) ||
        !tool_take_number(options, "--to", 1, INT32_MAX, &to)) {
        return TOOL_USAGE;
    }
    json_t *body = json_pack("{so}", "topic", tool_json_text(topic));
    set_number(body, "partition", partition);
    set_number(body, "to", to);
    json_t *moved = post(options, TO_ONE_BROKER, FAULTS "/leader", body);
    return moved != NULL ? tool_report(options, moved, "broker %lld leads %s-%lld\n",
                                       member_number(moved, "leader"), tool_shown(topic),
                                       (long long)partition)
                         : TOOL_FAILED;
}

static int run_expire_member(const struct tool_options *options)
{
    const char *group = tool_positional(options, 0);
    const char *member = tool_positional(options, 1);
    if (member == NULL) {
        return tool_usage("fault expire-member needs a group and a member id");
    }
    json_t *done = post(
        options, TO_ONE_BROKER, FAULTS "/member",
        json_pack("{so so}", "group", tool_json_text(group), "member", tool_json_text(member)));
    return done != NULL ? tool_report(options, done, "expired %s\n", tool_shown(member))
                        : TOOL_FAILED;
}

static int run_abort_transaction(const struct tool_options *options)
{
    const char *id = tool_positional(options, 0);
    if (id == NULL) {
        return tool_usage("fault abort-transaction needs a transactional id");
    }
    json_t *done = post(options, TO_ONE_BROKER, FAULTS "/transaction",
                        json_pack("{so}", "transactional_id", tool_json_text(id)));
    return done != NULL
               ? tool_report(options, done, "aborted the transaction of %s\n", tool_shown(id))
               : TOOL_FAILED;
}

static int run_clean(const struct tool_options *options)
{
    const char *topic = tool_positional(options, 0);
    if (topic == NULL) {
        return tool_usage("fault clean needs the name of a topic");
    }
    json_t *done = post(options, TO_EVERY_BROKER, FAULTS "/clean",
                        json_pack("{so}", "topic", tool_json_text(topic)));
    return done != NULL ? tool_report(options, done, "cleaned %s\n", tool_shown(topic))
                        : TOOL_FAILED;
}

static int run_advance_clock(const struct tool_options *options)
{
    int64_t advance_ms = -1;
    if (!tool_take_duration(options, "--by", 0, INT64_MAX, &advance_ms)) {
        return TOOL_USAGE;
    }
    if (advance_ms < 0) {
        return tool_usage("fault advance-clock needs --by");
    }
    json_t *clock = post(options, TO_EVERY_BROKER, FAULTS "/clock",
                         json_pack("{sI}", "advance_ms", (json_int_t)advance_ms));
    return clock != NULL ? tool_report(options, clock, "the clock of ages is %s ahead\n",
                                       units_duration(member_number(clock, "clock_ahead_ms")).text)
                         : TOOL_FAILED;
}

/* ---- The commands ---- */

const struct tool_command command_fault_add = {
    .group = "fault",
    .name = "add",
    .usage = "",
    .text = "Makes requests fail, on brokers with fault_injection.",
    .details = "Prints the name of the rule.  Every broker gets the rule and counts for itself;\n"
               "--admin chooses some.  A rule has one of the last four options.",
    .options = TOOL_OPTIONS({"--name", 0, "NAME", "the rule's name; replaces a rule of this name"},
                            {"--api", 0, "API", "only requests of this API, such as Produce"},
                            {"--client-id", 0, "ID", "only requests of this client"},
                            {"--transactional-id", 0, "ID", "only this transactional id"},
                            {"--group", 'g', "GROUP", "only this consumer group"},
                            {"--topic", 't', "NAME", "only this topic"},
                            {"--partition", 'p', "N", "only this partition of the topic"},
                            {"--count", 'n', "N", "strike so many requests (default: all)"},
                            {"--error", 0, "ERROR", "do nothing, and respond with this error"},
                            {"--delay", 0, "DURATION", "do it, and respond late"},
                            {"--close", 0, NULL, "do nothing, and close the connection"},
                            {"--lose-response", 0, NULL, "do it, and close the connection"}),
    .examples = TOOL_EXAMPLES("flotilla fault add --api Produce -n 1 --error NOT_ENOUGH_REPLICAS",
                              "flotilla fault add --api EndTxn -n 1 --lose-response"),
    .run = run_add,
};

const struct tool_command command_fault_list = {
    .group = "fault",
    .name = "list",
    .alias = "ls",
    .usage = "",
    .text = "Lists the rules of each broker, with their hits.",
    .options = TOOL_OPTIONS(TOOL_WATCH_OPTION),
    .examples = TOOL_EXAMPLES("flotilla fault list"),
    .run = run_list,
};

const struct tool_command command_fault_wait = {
    .group = "fault",
    .name = "wait",
    .usage = "NAME",
    .text = "Waits until a rule has struck.",
    .details = "The hits of all brokers count together.  The wait fails after --timeout-ms.",
    .options = TOOL_OPTIONS({"--hits", 0, "N", "so many times (default 1)"}),
    .examples = TOOL_EXAMPLES("flotilla fault wait lost-commit --hits 2"),
    .positionals_max = 1,
    .run = run_wait,
};

const struct tool_command command_fault_clear = {
    .group = "fault",
    .name = "clear",
    .usage = "[NAME]",
    .text = "Removes a rule, or all of them.",
    .details = "Without NAME, the command also sets the clock of ages back.",
    .examples = TOOL_EXAMPLES("flotilla fault clear"),
    .positionals_max = 1,
    .run = run_clear,
};

const struct tool_command command_fault_move_leader = {
    .group = "fault",
    .name = "move-leader",
    .usage = "TOPIC",
    .text = "Makes another broker the leader of a partition.",
    .options = TOOL_OPTIONS({"--partition", 'p', "N", "the partition (default 0)"},
                            {"--to", 0, "ID", "the new leader (default: the next replica)"}),
    .examples = TOOL_EXAMPLES("flotilla fault move-leader orders -p 2"),
    .positionals_max = 1,
    .run = run_move_leader,
};

const struct tool_command command_fault_expire_member = {
    .group = "fault",
    .name = "expire-member",
    .usage = "GROUP MEMBER",
    .text = "Removes a member of a group, as if its session had ended.",
    .details = "flotilla group describe shows the ids of the members.",
    .examples = TOOL_EXAMPLES("flotilla fault expire-member billing consumer-1-5f2c"),
    .positionals_max = 2,
    .run = run_expire_member,
};

const struct tool_command command_fault_abort_transaction = {
    .group = "fault",
    .name = "abort-transaction",
    .usage = "ID",
    .text = "Aborts an open transaction, and fences its producer.",
    .examples = TOOL_EXAMPLES("flotilla fault abort-transaction billing-1"),
    .positionals_max = 1,
    .run = run_abort_transaction,
};

const struct tool_command command_fault_clean = {
    .group = "fault",
    .name = "clean",
    .usage = "TOPIC",
    .text = "Runs retention and compaction on a topic now.",
    .details = "Compaction ignores min.cleanable.dirty.ratio, but never takes the newest segment.",
    .examples = TOOL_EXAMPLES("flotilla fault clean orders"),
    .positionals_max = 1,
    .run = run_clean,
};

const struct tool_command command_fault_advance_clock = {
    .group = "fault",
    .name = "advance-clock",
    .usage = "--by DURATION",
    .text = "Makes all data older, so that it expires.",
    .details =
        "Delayed messages fall due too. Sessions, timeouts and elections keep their own clock.",
    .options = TOOL_OPTIONS({"--by", 0, "DURATION", "so much older, such as 8d"}),
    .examples = TOOL_EXAMPLES("flotilla fault advance-clock --by 8d"),
    .run = run_advance_clock,
};
