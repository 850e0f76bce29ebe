/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror.c -- flotilla mirror run, status, verify and promote.
 */
#include "cli/mirror/mirror.h"
#include "base/text.h"
#include "cli/client/partitions.h"
#include "cli/command/choice.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/table.h"
#include "cli/tool/units.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define INTERVAL_MS 5000
#define SILENT_MS 60000 /* as in the alert FlotillaMirrorSilent */
#define VERIFY_WAIT_MS 30000
#define REST_WAIT_MS 120000

/* clang-format off */
#define CHOICE_OPTIONS CHOICE_REGEX_OPTION, {"--exclude", 0, "TOPIC[,TOPIC...]", "leave these topics out"}
#define FACTOR_OPTION \
    {"--replication-factor", 0, "N", "of new topics (default: the source's, or the target's if higher)"}
#define SOURCE_OPTIONS \
    {"--from", 0, "LIST", "Kafka addresses of the source; one is enough"}, \
    {"--from-profile", 0, "NAME", "take addresses, TLS and login of the source from this profile"}
/* clang-format on */

static bool names_source(const struct tool_options *options)
{
    return tool_has_flag(options, "--from") || tool_has_flag(options, "--from-profile");
}

/* Opens the mirror that the command line describes, and lets act() use it. */
static int with_mirror(const struct tool_options *options, int (*act)(struct mirror *mirror))
{
    struct mirror mirror = {.interval_ms = INTERVAL_MS,
                            .replication_factor = -1,
                            .copies_acls = tool_has_flag(options, "--acls"),
                            .copies_first_records = tool_has_flag(options, "--records-first")};
    if (!names_source(options)) {
        return tool_usage(
            "the command needs the source: add --from ADDRESSES or --from-profile NAME");
    }
    if (!tool_check_once(options, "--from --from-profile") ||
        !tool_take_duration(options, "--interval", 100, SILENT_MS / 2, &mirror.interval_ms) ||
        !tool_take_number(options, "--replication-factor", 1, 15, &mirror.replication_factor) ||
        !mirror_choice_take(&mirror.choice, options)) {
        return TOOL_USAGE;
    }
    int status = mirror_open(&mirror, options);
    status = status == TOOL_DONE ? act(&mirror) : status;
    mirror_close(&mirror);
    mirror_choice_free(&mirror.choice);
    return status;
}

static void say(const struct mirror *mirror, const char *text)
{
    if (!mirror->target->options->json) {
        progress_end();
        puts(text);
        fflush(stdout);
    }
}

/* ---- run ---- */

static void print_preview(const json_t *preview)
{
    static const struct table_column topic_columns[] = {{"TOPIC", .text = "topic"},
                                                        {">PARTITIONS", .number = "partitions"},
                                                        {">REPLICAS", .number = "replicas"},
                                                        {">SIZE OF A REPLICA", .size = "bytes"},
                                                        {0}};
    static const struct table_column state_columns[] = {
        {"STATE", .text = "title"}, {"IN THE MOVE", .text = "fate"}, {0}};
    table_print(json_object_get(preview, "topics"), topic_columns);
    FOR_EACH_ITEM (topic, json_object_get(preview, "topics")) {
        FOR_EACH_ITEM (name, json_object_get(topic, "configs_left_out")) {
            printf("%s: the config %s is not copied\n", member_text(topic, "topic"),
                   tool_shown(json_string_value(name)));
        }
    }
    putchar('\n');
    table_print(json_object_get(preview, "state"), state_columns);
}

static int preview(struct mirror *mirror)
{
    tool_print(mirror->target->options, mirror_preview(mirror), print_preview);
    return mirror->has_failed ? TOOL_FAILED : TOOL_DONE;
}

static void follow(struct mirror *mirror)
{
    bool was_behind = true;
    mirror->stops_at_ends = true; /* at first, so that commits and the message come at once */
    /* All topics wait while one broker hangs, and the next round tries it again anyway. */
    mirror->source_options.timeout_ms = mirror->source_options.reach_ms;
    while (!progress_is_interrupted()) {
        bool has_ends = mirror_round(mirror) && mirror->topic_count > 0;
        mirror->stops_at_ends &= !has_ends;
        if (was_behind && has_ends && mirror->has_written_cut) {
            say(mirror, "caught up; following the source");
            was_behind = false;
        }
        if (*mirror->wait_reason != 0 ||
            !mirror_is_following(mirror)) { /* may have ended at once */
            int64_t round_ms = *mirror->wait_reason != 0 ? mirror->retry_ms : mirror->interval_ms;
            progress_pause((int)MAX(mirror->begun_ms + round_ms - units_monotonic_ms(), 0));
        }
    }
}

static int run(struct mirror *mirror)
{
    const struct tool_options *options = mirror->target->options;
    bool is_good = true;
    progress_catch_interrupts();
    if (tool_has_flag(options, "--exit")) {
        is_good = mirror_catch_up(mirror, true);
    } else {
        follow(mirror);
    }
    int64_t duration_ms = units_monotonic_ms() - mirror->started_ms;
    int64_t lag = mirror_lag(mirror);
    progress_end();
    tool_report(options,
                json_pack("{si si sI sI sI sI}", "topics", mirror->topic_count, "partitions",
                          mirror->partition_count, "offsets", (json_int_t)mirror->copied_offsets,
                          "bytes", (json_int_t)mirror->copied_bytes, "lag", (json_int_t)lag,
                          "duration_ms", (json_int_t)duration_ms),
                "copied %s offset%s, %s, in %s; the lag is %s\n",
                units_count(mirror->copied_offsets).text, text_plural(mirror->copied_offsets),
                units_size(mirror->copied_bytes).text, units_duration(duration_ms).text,
                units_count(lag).text);
    return is_good ? TOOL_DONE : TOOL_FAILED;
}

static int run_mirror_run(const struct tool_options *options)
{
    return with_mirror(options, tool_has_flag(options, "--dry-run") ? preview : run);
}

/* ---- status ---- */

/* The target's mirror topics that the command line names. */
struct mirrors {
    struct topic_list topics;
    const struct config_values *configs; /* for each topic of the client */
    bool is_incomplete;                  /* after a message */
};

static const char *origin_of(const struct admin_client *admin, const struct mirrors *mirrors,
                             const struct admin_topic *topic)
{
    return config_value(&mirrors->configs[topic - admin->topics], MIRROR_SOURCE_CONFIG);
}

/* Returns false after a message. */
static bool find_mirrors(struct admin_client *admin, const struct mirror_choice *choice,
                         struct mirrors *mirrors)
{
    const struct topic_list chosen = mirror_choice_list(choice, admin);
    *mirrors =
        (struct mirrors){admin_new_topic_list(admin), configs_of_topics(admin, &chosen), false};
    if (mirrors->configs == NULL) {
        admin_report(admin);
        return false;
    }
    for (int32_t i = 0; i < chosen.count; i++) {
        const struct admin_topic *topic = chosen.items[i];
        int16_t error = mirrors->configs[topic - admin->topics].error;
        if (origin_of(admin, mirrors, topic) != NULL) {
            mirrors->topics.items[mirrors->topics.count++] = topic;
        } else if (choice->names.count == 0 && error != WIRE_ERROR_NONE &&
                   error != WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
            tool_fail("%s is left out, because its configs cannot be read: %s", topic->name,
                      admin_error_text(error));
            mirrors->is_incomplete |= error != WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED;
        }
    }
    for (size_t i = 0; i < choice->names.count; i++) {
        const struct admin_topic *topic = choice_find_topic(admin, choice->names.items[i]);
        if (topic == NULL) {
            return false;
        }
        if (origin_of(admin, mirrors, topic) == NULL) {
            int16_t error = mirrors->configs[topic - admin->topics].error;
            return tool_refuse("%s: %s", topic->name,
                               error != 0 ? admin_error_text(error) : "this is no mirror topic");
        }
    }
    return true;
}

/* partitions: the states of the topic's partitions. */
static json_t *status_row(struct admin_client *admin, const struct admin_topic *topic,
                          const struct config_values *configs,
                          const struct mirror_state *partitions)
{
    const char *error = config_value(configs, MIRROR_ERROR_CONFIG);
    const char *state = error != NULL ? "stopped" : "copying";
    int64_t lag = 0;
    int64_t silent_ms = -1;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct mirror_state *partition = &partitions[i];
        if (partition->error.code != WIRE_ERROR_NONE && error == NULL) {
            error = partition_error_text(admin, partition->error);
            state = "unknown";
        }
        silent_ms = MAX(silent_ms, partition->silent_ms);
        if (partition->error.code != WIRE_ERROR_NONE || partition->source_end_offset < 0) {
            lag = -1;
        } else if (lag >= 0) {
            lag += MAX(partition->source_end_offset - partition->range.end, 0);
        }
    }
    if (error == NULL && (silent_ms > SILENT_MS || lag < 0)) {
        state = silent_ms > SILENT_MS ? "silent" : "waiting";
    }
    return json_pack("{so si so ss so so so}", "topic", tool_json_text(topic->name), "partitions",
                     topic->partition_count, "source",
                     tool_json_text(config_value(configs, MIRROR_SOURCE_CONFIG)), "state", state,
                     "lag", tool_json_number(lag), "silent_ms", tool_json_number(silent_ms),
                     "error", error != NULL ? tool_json_text(error) : json_null());
}

static enum colour colour_of_state(const json_t *row)
{
    if (member_is(row, "state", "waiting")) {
        return COLOUR_YELLOW;
    }
    return member_is(row, "state", "copying") ? COLOUR_GREEN : COLOUR_RED;
}

static void print_status(const json_t *rows)
{
    static const struct table_column columns[] = {
        {"TOPIC", .text = "topic"},
        {">PARTITIONS", .number = "partitions"},
        {"STATE", .text = "state", .colour = colour_of_state},
        {">LAG", .count = "lag"},
        {">SILENT FOR", .duration = "silent_ms"},
        {0}};
    if (json_array_size(rows) == 0) {
        puts("no mirror topics");
        return;
    }
    table_print(rows, columns);
    FOR_EACH_ITEM (row, rows) {
        if (*member_text(row, "error") != 0) {
            printf("%s: %s\n", member_text(row, "topic"), member_text(row, "error"));
        }
    }
}

static int show_status(struct admin_client *admin, const struct mirrors *mirrors)
{
    struct partition_set partitions = {0};
    for (int32_t i = 0; i < mirrors->topics.count; i++) {
        partition_set_add_topic(admin, &partitions, mirrors->topics.items[i]);
    }
    const char **origins = admin_allocate(admin, (size_t)partitions.count, sizeof *origins);
    for (int32_t i = 0; i < partitions.count; i++) {
        origins[i] = origin_of(admin, mirrors, partitions.items[i]->topic);
    }
    const struct mirror_state *states = mirror_query(admin, &partitions, origins);
    json_t *rows = json_array();
    bool is_well = true;
    for (int32_t i = 0; i < mirrors->topics.count; i++) {
        const struct admin_topic *topic = mirrors->topics.items[i];
        json_t *row = status_row(admin, topic, &mirrors->configs[topic - admin->topics], states);
        states += topic->partition_count;
        is_well &= colour_of_state(row) != COLOUR_RED;
        json_array_append_new(rows, row);
    }
    tool_print(admin->options, rows, print_status);
    return is_well ? TOOL_DONE : TOOL_UNWELL;
}

/* Lets act() use the target's mirror topics, without the source. */
static int with_topics(const struct tool_options *options,
                       int (*act)(struct admin_client *admin, const struct mirrors *mirrors))
{
    struct mirror_choice choice;
    if (!mirror_choice_take(&choice, options)) {
        return TOOL_USAGE;
    }
    struct mirrors mirrors;
    bool is_found =
        admin_connect(options->admin) && find_mirrors(options->admin, &choice, &mirrors);
    mirror_choice_free(&choice);
    int status = is_found ? act(options->admin, &mirrors) : TOOL_FAILED;
    return status == TOOL_DONE && mirrors.is_incomplete ? TOOL_FAILED : status;
}

static int run_mirror_status(const struct tool_options *options)
{
    return with_topics(options, show_status);
}

/* ---- verify ---- */

static void print_verified(const json_t *rows)
{
    static const struct table_column columns[] = {{"TOPIC", .text = "topic"},
                                                  {">PARTITIONS", .number = "partitions"},
                                                  {">RECORDS", .count = "records"},
                                                  {">LAG", .count = "lag"},
                                                  {"RESULT", .text = "result"},
                                                  {">GROUP OFFSETS", .count = "group_offsets"},
                                                  {0}};
    table_print(rows, columns);
}

static int verify(struct mirror *mirror)
{
    int64_t wait_ms = VERIFY_WAIT_MS;
    if (!tool_take_duration(mirror->target->options, "--wait", 0, INT32_MAX, &wait_ms)) {
        return TOOL_USAGE;
    }
    json_t *rows = mirror_verify(mirror, wait_ms);
    if (json_array_size(rows) == 0 && !mirror->has_failed) {
        mirror_fail(mirror, "the source has no topic to compare, or does not show it");
    }
    progress_end();
    tool_print(mirror->target->options, rows, print_verified);
    return mirror->has_failed ? TOOL_FAILED : TOOL_DONE;
}

static int run_mirror_verify(const struct tool_options *options)
{
    return with_mirror(options, verify);
}

/* ---- promote ---- */

static void print_promoted(const json_t *row)
{
    printf("promoted %s\n", member_text(row, "topic"));
}

static struct mirror_logs logs_of(struct admin_client *admin, const struct topic_list *topics)
{
    struct mirror_logs logs = {0};
    for (int32_t i = 0; i < topics->count; i++) {
        partition_set_add_topic(admin, &logs.partitions, topics->items[i]);
    }
    logs.ranges = partitions_try_ranges(admin, &logs.partitions, NULL);
    return logs;
}

static void copy_ranges(const struct mirror_logs *logs, const struct admin_topic *topic,
                        struct offset_range *ranges)
{
    for (int32_t i = 0; i < topic->partition_count; i++) {
        int32_t position = partition_set_find(&logs->partitions, &topic->partitions[i]);
        ranges[position] = logs->ranges[position];
    }
}

static int promote(struct admin_client *admin, const struct topic_list *topics)
{
    const struct mirrors mirrors = {.configs = configs_of_topics(admin, topics)};
    if (mirrors.configs == NULL) {
        return tool_fail("nothing was promoted: %s", admin->error);
    }
    const struct mirror_logs logs = logs_of(admin, topics);
    int status = mirror_fit_commits(admin, &logs).has_failed ? TOOL_FAILED : TOOL_DONE;
    struct offset_range *promoted =
        admin_allocate(admin, (size_t)logs.partitions.count, sizeof *promoted);
    json_t *rows = json_array();
    for (int32_t i = 0; i < topics->count; i++) {
        const char *name = topics->items[i]->name;
        const char *origin = origin_of(admin, &mirrors, topics->items[i]);
        if (mirror_origins_promote(admin, &logs, topics->items[i], origin) != WIRE_ERROR_NONE) {
            status = tool_fail("%s: %s", name, admin->error);
        } else {
            json_array_append_new(
                rows, json_pack("{so ss}", "topic", tool_json_text(name), "result", "promoted"));
            if (origin != NULL) {
                copy_ranges(&logs, topics->items[i], promoted);
            }
        }
    }
    mirror_topics_await_aborts(admin, &logs.partitions, promoted);
    if (json_array_size(rows) == 0 && status == TOOL_DONE) {
        status = tool_fail("there is no mirror topic to promote");
    }
    tool_print_rows(admin->options, rows, print_promoted, "promoted nothing");
    json_decref(rows);
    return status;
}

static int promote_by_force(struct admin_client *admin, const struct mirrors *mirrors)
{
    bool is_named =
        tool_positional(admin->options, 0) != NULL && !tool_has_flag(admin->options, "--regex");
    struct topic_list topics = admin_new_topic_list(admin);
    for (int32_t i = 0; i < mirrors->topics.count; i++) {
        const char *origin = origin_of(admin, mirrors, mirrors->topics.items[i]);
        if (is_named || !text_begins_with(origin, TOPIC_RESTORE_PREFIX)) {
            topics.items[topics.count++] = mirrors->topics.items[i];
        }
    }
    return promote(admin, &topics);
}

static int promote_at_rest(struct mirror *mirror)
{
    int64_t wait_ms = REST_WAIT_MS;
    if (!tool_take_duration(mirror->target->options, "--wait", 0, INT32_MAX, &wait_ms)) {
        return TOOL_USAGE;
    }
    return mirror_promote(mirror, wait_ms, promote);
}

static int fit_commits(struct admin_client *admin, const struct mirror_choice *choice)
{
    for (size_t i = 0; i < choice->names.count; i++) {
        if (choice_find_topic(admin, choice->names.items[i]) == NULL) {
            return TOOL_FAILED;
        }
    }
    const struct topic_list topics = mirror_choice_list(choice, admin);
    if (topics.count == 0) {
        return tool_fail("no topic is chosen");
    }
    const struct mirror_logs logs = logs_of(admin, &topics);
    const struct mirror_fitted fitted = mirror_fit_commits(admin, &logs);
    if (fitted.has_failed || fitted.lacks_rights) {
        return TOOL_FAILED;
    }
    tool_report(admin->options,
                json_pack("{si si}", "topics", topics.count, "commits", fitted.commits),
                "examined %d mirrored commit%s; none lies outside its log now\n", fitted.commits,
                text_plural(fitted.commits));
    return TOOL_DONE;
}

static int promote_commits_only(const struct tool_options *options)
{
    struct mirror_choice choice;
    if (names_source(options) || tool_has_flag(options, "--force")) {
        return tool_usage("--commits-only promotes nothing, so it takes no source and no --force");
    }
    if (!mirror_choice_take(&choice, options)) {
        return TOOL_USAGE;
    }
    int status = admin_connect(options->admin) ? fit_commits(options->admin, &choice) : TOOL_FAILED;
    mirror_choice_free(&choice);
    return status;
}

static int run_mirror_promote(const struct tool_options *options)
{
    if (tool_has_flag(options, "--commits-only")) {
        return promote_commits_only(options);
    }
    if (names_source(options) == tool_has_flag(options, "--force")) {
        return tool_usage("mirror promote needs either --from ADDRESSES, to copy the rest first, "
                          "or --force, if the source is lost");
    }
    return names_source(options) ? with_mirror(options, promote_at_rest)
                                 : with_topics(options, promote_by_force);
}

const struct tool_command command_mirror_run = {
    .group = "mirror",
    .name = "run",
    .usage = "[TOPIC...] --from LIST",
    .text = "Copies topics from Apache Kafka or Flotilla, at the same offsets.",
    .details = "Without names it copies all topics, also later ones. It also copies their\n"
               "configs, schemas and the offsets of groups. The copies refuse producers until\n"
               "they are promoted. The command keeps no state: stop it and start it anywhere.",
    .options = TOOL_OPTIONS(
        SOURCE_OPTIONS, CHOICE_OPTIONS, {"--exit", 0, NULL, "end when the mirror has caught up"},
        {"--acls", 0, NULL, "also add the source's ACLs"},
        {"--records-first", 0, NULL, "begin the copy even if the groups cannot be read"},
        {"--dry-run", 0, NULL, "show what would be copied and what not; change nothing"},
        FACTOR_OPTION,
        {"--interval", 0, "DURATION",
         "between two looks at topics, configs and commits (default 5s)"}),
    .examples = TOOL_EXAMPLES("flotilla mirror run --from kafka-1:9092",
                              "flotilla mirror run --from-profile old --acls --regex 'orders.*'"),
    .positionals_max = TOOL_ANY_COUNT,
    .run = run_mirror_run,
};

const struct tool_command command_mirror_status = {
    .group = "mirror",
    .name = "status",
    .usage = "[TOPIC...]",
    .text = "Shows the mirror topics, and how far they are behind their source.",
    .details = "Ends with status 3 when a topic is stopped, or no mirror has reported on it for\n"
               "a minute. A topic is waiting until the mirror has found its present leaders.",
    .options = TOOL_OPTIONS(CHOICE_OPTIONS, TOOL_WATCH_OPTION),
    .examples = TOOL_EXAMPLES("flotilla mirror status --watch"),
    .positionals_max = TOOL_ANY_COUNT,
    .run = run_mirror_status,
};

const struct tool_command command_mirror_verify = {
    .group = "mirror",
    .name = "verify",
    .usage = "[TOPIC...] --from LIST",
    .text = "Compares the configs, records, schemas and groups of source and mirror.",
    .details = "Waits until the mirror has copied what the source has now. Then it reads all\n"
               "records on both sides, and changes nothing. Later records count as lag.",
    .options = TOOL_OPTIONS(SOURCE_OPTIONS, CHOICE_OPTIONS,
                            {"--wait", 0, "DURATION", "longest wait for the mirror (default 30s)"}),
    .examples = TOOL_EXAMPLES("flotilla mirror verify orders --from kafka-1:9092"),
    .positionals_max = TOOL_ANY_COUNT,
    .run = run_mirror_verify,
};

const struct tool_command command_mirror_promote = {
    .group = "mirror",
    .name = "promote",
    .usage = "[TOPIC...] --from LIST",
    .text = "Turns mirror topics into ordinary ones, which take producers.",
    .details = "Copies the last records and commits first, and waits until the source has no\n"
               "producers, open transactions or group members for these topics. Without names\n"
               "it promotes all topics. A promotion cannot be undone.",
    .options = TOOL_OPTIONS(
        SOURCE_OPTIONS, CHOICE_OPTIONS,
        {"--wait", 0, "DURATION", "longest wait for the source to come to rest (default 2m)"},
        FACTOR_OPTION,
        {"--force", 0, NULL, "promote without the source; what was not copied is lost"},
        {"--commits-only", 0, NULL, "only move mirrored commits into their logs, after a failure"}),
    .examples = TOOL_EXAMPLES("flotilla mirror promote --from kafka-1:9092",
                              "flotilla mirror promote --force"),
    .positionals_max = TOOL_ANY_COUNT,
    .run = run_mirror_promote,
};
