/* SPDX-License-Identifier: Apache-2.0
 *
 * topic.c -- flotilla topic create and delete.
 */
#include "cli/command/topic.h"
#include "cli/client/topics.h"
#include "cli/command/choice.h"
#include "cli/command/command_table.h"
#include "cli/command/topic_backlog.h"
#include "cli/tool/names.h"
#include "cli/tool/output.h"
#include "cli/tool/units.h"

#include <string.h>

static void report(const struct tool_options *options, const char *name, const char *done)
{
    tool_report(options, json_pack("{so ss}", "topic", tool_json_text(name), "result", done),
                "%s %s\n", done, tool_shown(name));
}

/* Returns the result of an error that the command line accepts, or NULL. */
static const char *accepted_as(const struct tool_options *options, int16_t error)
{
    if (error == WIRE_ERROR_TOPIC_ALREADY_EXISTS && tool_has_flag(options, "--if-not-exists")) {
        return "kept";
    }
    return error == WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION && tool_has_flag(options, "--if-exists")
               ? "skipped"
               : NULL;
}

/* results NULL: the request has failed.  done NULL: prints only errors. */
static int report_results(const struct admin_client *admin, const struct names *names,
                          const struct topic_result *results, const char *done)
{
    int status = TOOL_DONE;
    if (results == NULL) {
        return admin_report(admin);
    }
    for (size_t i = 0; i < names->count; i++) {
        const char *name = names->items[i];
        const struct topic_result *result = &results[i];
        if (accepted_as(admin->options, result->error) != NULL) {
            report(admin->options, name, accepted_as(admin->options, result->error));
        } else if (result->error != WIRE_ERROR_NONE) {
            status = admin_check_error(name, result->error, result->message);
        } else if (done != NULL) {
            report(admin->options, name, done);
        }
    }
    return status;
}

/* ---- create ---- */

/* Adds the configs of "key=value,key=value".  A value may hold commas, so a part without '='
 * belongs to the value before.  Returns false after a message. */
static bool add_configs(struct admin_client *admin, struct topic_settings *topic, const char *text)
{
    for (const char *pair = text; pair != NULL;) {
        pair += strspn(pair, TOOL_LIST_SEPARATORS);
        const char *equals = strchr(pair, '=');
        const char *next = equals != NULL ? strchr(equals + 1, '=') : NULL;
        while (next != NULL && next > equals && *next != ',') {
            next--; /* to the comma before the next key */
        }
        if (equals == NULL || equals == pair ||
            memchr(pair, ',', (size_t)(equals - pair)) != NULL || next == equals) {
            return tool_refuse("--config: '%s' is not KEY=VALUE", pair);
        }
        const char *end = next != NULL ? next : pair + strlen(pair);
        const char *value =
            admin_copy_string(admin, (struct wire_string){equals + 1, (int32_t)(end - equals - 1)});
        struct units_text *number = admin_allocate(admin, 1, sizeof *number);
        const char *name =
            admin_copy_string(admin, (struct wire_string){pair, (int32_t)(equals - pair)});
        topic->configs[topic->config_count++] =
            (struct config_change){name, units_config_value(name, strlen(name), value, number)};
        pair = next;
    }
    return true;
}

/* Reads all but the name of a new topic.  Returns false after a message. */
static bool read_new_topic(const struct tool_options *options, struct topic_settings *topic)
{
    int64_t partitions = -1;
    int64_t factor = -1;
    size_t configs_max = 0;
    const char *text;
    if (!tool_take_number(options, "--partitions", 1, 100000, &partitions) ||
        !tool_take_number(options, "--replication-factor", 1, 15, &factor)) {
        return false;
    }
    for (int cursor = 0; (text = tool_next_value(options, "--config", &cursor)) != NULL;) {
        configs_max += strlen(text);
    }
    *topic = (struct topic_settings){
        .partition_count = (int32_t)partitions,
        .replication_factor = (int16_t)factor,
        .configs = admin_allocate(options->admin, configs_max, sizeof *topic->configs)};
    for (int cursor = 0; (text = tool_next_value(options, "--config", &cursor)) != NULL;) {
        if (!add_configs(options->admin, topic, text)) {
            return false;
        }
    }
    return true;
}

static int create(struct admin_client *admin, const struct names *names,
                  const struct topic_settings *settings, const char *done)
{
    struct admin_broker *controller = admin_reach_controller(admin);
    if (controller == NULL) {
        return admin_report(admin);
    }
    const struct topic_result *results =
        topics_create(admin, controller, (const char *const *)names->items, names->count, settings,
                      tool_has_flag(admin->options, "--dry-run"));
    return report_results(admin, names, results, done);
}

bool topic_create_quietly(struct admin_client *admin, char *name, int partitions, int replicas)
{
    const struct topic_settings settings = {.partition_count = partitions,
                                            .replication_factor = (int16_t)replicas};
    return create(admin, &(struct names){.items = &name, .count = 1}, &settings, NULL) == TOOL_DONE;
}

static int run_topic_create(const struct tool_options *options)
{
    struct names names = {0};
    struct topic_settings settings;
    if (tool_positional(options, 0) == NULL) {
        return tool_usage("topic create needs a name");
    }
    if (!read_new_topic(options, &settings)) {
        return TOOL_USAGE;
    }
    int status = TOOL_DONE;
    names_add_arguments(&names, options, NULL);
    names_drop_repeated(&names);
    for (size_t i = 1; i < names.count && status == TOOL_DONE; i++) {
        if (strchr(names.items[i], '=') != NULL) {
            status = tool_usage("write --config before '%s'", names.items[i]);
        }
    }
    if (status == TOOL_DONE) {
        status = create(options->admin, &names, &settings,
                        tool_has_flag(options, "--dry-run") ? "would create" : "created");
    }
    if (status == TOOL_DONE) {
        topic_backlog_check_target(options, settings.configs, (size_t)settings.config_count);
    }
    names_free(&names);
    return status;
}

/* ---- delete ---- */

static int delete_named(struct admin_client *admin, const struct names *names, const char *done)
{
    struct admin_broker *controller = admin_reach_controller(admin);
    if (controller == NULL) {
        return admin_report(admin);
    }
    const struct topic_result *results =
        topics_delete(admin, controller, (const char *const *)names->items, names->count);
    return report_results(admin, names, results, done);
}

bool topic_delete_quietly(struct admin_client *admin, char *name)
{
    return delete_named(admin, &(struct names){.items = &name, .count = 1}, NULL) == TOOL_DONE;
}

/* Adds the existing topics that the command line names or matches. */
static int find_names(struct admin_client *admin, struct names *names)
{
    struct choice choice;
    if (!admin_connect(admin) || !choice_take(admin, NULL, &choice)) {
        return TOOL_FAILED;
    }
    for (int32_t i = 0; i < choice.topics.count; i++) {
        names_add_list(names, choice.topics.items[i]->name);
    }
    return TOOL_DONE;
}

static int run_topic_delete(const struct tool_options *options)
{
    bool has_patterns = tool_has_flag(options, "--regex");
    bool is_dry_run = tool_has_flag(options, "--dry-run");
    struct names names = {0};
    int status = TOOL_DONE;
    if (tool_positional(options, 0) == NULL) {
        return tool_usage("topic delete needs a name");
    }
    /* All of several names must exist, since one of them may be a mistyped --dry-run. */
    bool has_several =
        tool_positional(options, 1) != NULL || strchr(tool_positional(options, 0), ',') != NULL;
    if (has_patterns || is_dry_run || (has_several && !tool_has_flag(options, "--if-exists"))) {
        status = choice_check(options, NULL) ? find_names(options->admin, &names) : TOOL_USAGE;
    } else {
        names_add_arguments(&names, options, NULL);
        names_drop_repeated(&names);
    }
    if (status == TOOL_DONE && (is_dry_run || (has_patterns && !tool_has_flag(options, "--yes")))) {
        for (size_t i = 0; i < names.count; i++) {
            report(options, names.items[i], "would delete");
        }
        status = is_dry_run ? TOOL_DONE
                            : tool_usage("nothing was deleted: add --yes to delete by a pattern");
    } else if (status == TOOL_DONE && names.count > 0) {
        status = delete_named(options->admin, &names, "deleted");
    }
    names_free(&names);
    return status;
}

const struct tool_command command_topic_create = {
    .group = "topic",
    .name = "create",
    .usage = "NAME...",
    .text = "Creates topics and waits until their partitions have leaders.",
    .options = TOOL_OPTIONS(
        {"--partitions", 'p', "N", "number of partitions (default: the broker's)"},
        {"--replication-factor", 'r', "N", "replicas of each partition (default: the broker's)"},
        {"--config", 'c', "KEY=VALUE", "a topic config; repeat it, or join several by commas"},
        {"--if-not-exists", 0, NULL, "keep a topic that exists as it is, and succeed"},
        {"--dry-run", 0, NULL, "show what would happen, and change nothing"}),
    .examples = TOOL_EXAMPLES("flotilla topic create orders -p 3 -r 3 -c retention.ms=7d",
                              "flotilla topic create logs.web logs.mail"),
    .positionals_max = TOOL_ANY_COUNT,
    .run = run_topic_create,
};

const struct tool_command command_topic_delete = {
    .group = "topic",
    .name = "delete",
    .alias = "rm",
    .usage = "NAME...",
    .text = "Deletes topics and their data.",
    .options =
        TOOL_OPTIONS(CHOICE_REGEX_OPTION, {"--yes", 0, NULL, "confirm a deletion by --regex"},
                     {"--if-exists", 0, NULL, "skip a topic that does not exist, and succeed"},
                     {"--dry-run", 0, NULL, "show what would happen, and change nothing"}),
    .examples =
        TOOL_EXAMPLES("flotilla topic delete orders", "flotilla topic delete -r 'test-.*' --yes"),
    .positionals_max = TOOL_ANY_COUNT,
    .run = run_topic_delete,
};
