/* SPDX-License-Identifier: Apache-2.0
 *
 * topic.c -- flotilla topic create and delete.
 */
#include "cli/command/topic.h"
#include "cli/command/choice.h"
#include "cli/command/command_table.h"
#include "cli/tool/names.h"
#include "cli/tool/output.h"
#include "cli/tool/units.h"
#include "wire/create_topics.h"
#include "wire/delete_topics.h"

#include <string.h>

typedef struct create_topics_request_creatable_topic new_topic;

static void report(const struct tool_options *options, const char *name, const char *done)
{
    tool_report(options, json_pack("{so ss}", "topic", tool_json_text(name), "result", done),
                "%s %s\n", done, tool_shown(name));
}

/* The controller's result for one topic. */
struct result {
    struct wire_string name;
    int16_t error;
    struct wire_string message;
};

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

/* Prints the results in the order of the names, which Kafka's responses do not keep.  done NULL:
 * only errors. */
static int report_results(struct admin_client *admin, const struct names *names,
                          struct result *results, int32_t count, const char *done)
{
    int status = TOOL_DONE;
    struct map by_name;
    map_init(&by_name);
    for (int32_t i = 0; i < count; i++) {
        const char *name = admin_copy_string(admin, results[i].name);
        map_put_bytes(&by_name, name, strlen(name) + 1, &results[i]);
    }
    for (size_t i = 0; i < names->count; i++) {
        const char *name = names->items[i];
        const struct result *result = map_get_bytes(&by_name, name, strlen(name) + 1);
        if (result == NULL) {
            status = tool_fail("%s: " KAFKA_RESPONSE_UNREADABLE, name);
        } else if (accepted_as(admin->options, result->error) != NULL) {
            report(admin->options, name, accepted_as(admin->options, result->error));
        } else if (result->error != WIRE_ERROR_NONE) {
            status = admin_check_error(name, result->error, result->message);
        } else if (done != NULL) {
            report(admin->options, name, done);
        }
    }
    map_free(&by_name);
    return status;
}

/* ---- create ---- */

/* Adds the configs of "key=value,key=value".  A value may hold commas, so a part without '='
 * belongs to the value before.  Returns false after a message. */
static bool add_configs(struct admin_client *admin, new_topic *topic, const char *text)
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
            tool_usage("--config: '%s' is not KEY=VALUE", pair);
            return false;
        }
        const char *end = next != NULL ? next : pair + strlen(pair);
        const char *value =
            admin_copy_string(admin, (struct wire_string){equals + 1, (int32_t)(end - equals - 1)});
        struct units_text *number = admin_allocate(admin, 1, sizeof *number);
        topic->configs[topic->configs_count++] =
            (struct create_topics_request_creatable_topic_config){
                .name = {pair, (int32_t)(equals - pair)},
                .value = wire_string_from(
                    units_config_value(pair, (size_t)(equals - pair), value, number))};
        pair = next;
    }
    return true;
}

/* Reads all but the name of a new topic.  Returns false after a message. */
static bool read_new_topic(const struct tool_options *options, new_topic *topic)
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
    *topic =
        (new_topic){.num_partitions = (int32_t)partitions,
                    .replication_factor = (int16_t)factor,
                    .configs = admin_allocate(options->admin, configs_max, sizeof *topic->configs)};
    for (int cursor = 0; (text = tool_next_value(options, "--config", &cursor)) != NULL;) {
        if (!add_configs(options->admin, topic, text)) {
            return false;
        }
    }
    return true;
}

/* Creates a topic like the model for each name. */
static int create(struct admin_client *admin, const struct names *names, new_topic model,
                  const char *done)
{
    const struct create_topics_request request = {
        .topics = admin_allocate(admin, names->count, sizeof model),
        .topics_count = (int32_t)names->count,
        .timeout_ms = admin->options->timeout_ms,
        .validate_only = tool_has_flag(admin->options, "--dry-run")};
    struct create_topics_response response;
    for (size_t i = 0; i < names->count; i++) {
        request.topics[i] = model;
        request.topics[i].name = wire_string_from(names->items[i]);
    }
    struct admin_broker *controller = admin_reach_controller(admin);
    if (controller == NULL || !ADMIN_CALL(admin, controller, create_topics, &request, &response)) {
        return admin_report(admin);
    }
    struct result *results = admin_allocate(admin, (size_t)response.topics_count, sizeof *results);
    for (int32_t i = 0; i < response.topics_count; i++) {
        results[i] = (struct result){response.topics[i].name, response.topics[i].error_code,
                                     response.topics[i].error_message};
    }
    return report_results(admin, names, results, response.topics_count, done);
}

bool topic_create_quietly(struct admin_client *admin, char *name, int partitions, int replicas)
{
    const new_topic model = {.num_partitions = partitions, .replication_factor = (int16_t)replicas};
    return create(admin, &(struct names){.items = &name, .count = 1}, model, NULL) == TOOL_DONE;
}

static int run_topic_create(const struct tool_options *options)
{
    struct names names = {0};
    new_topic model;
    if (tool_positional(options, 0) == NULL) {
        return tool_usage("topic create needs a name");
    }
    if (!read_new_topic(options, &model)) {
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
        status = create(options->admin, &names, model,
                        tool_has_flag(options, "--dry-run") ? "would create" : "created");
    }
    names_free(&names);
    return status;
}

/* ---- delete ---- */

static int delete_named(struct admin_client *admin, const struct names *names, const char *done)
{
    const struct delete_topics_request request = {
        .topic_names = admin_allocate(admin, names->count, sizeof *request.topic_names),
        .topic_names_count = (int32_t)names->count,
        .timeout_ms = admin->options->timeout_ms};
    struct delete_topics_response response;
    for (size_t i = 0; i < names->count; i++) {
        request.topic_names[i] = wire_string_from(names->items[i]);
    }
    struct admin_broker *controller = admin_reach_controller(admin);
    if (controller == NULL || !ADMIN_CALL(admin, controller, delete_topics, &request, &response)) {
        return admin_report(admin);
    }
    struct result *results =
        admin_allocate(admin, (size_t)response.responses_count, sizeof *results);
    for (int32_t i = 0; i < response.responses_count; i++) {
        results[i] = (struct result){response.responses[i].name, response.responses[i].error_code,
                                     response.responses[i].error_message};
    }
    return report_results(admin, names, results, response.responses_count, done);
}

bool topic_delete_quietly(struct admin_client *admin, char *name)
{
    return delete_named(admin, &(struct names){.items = &name, .count = 1}, NULL) == TOOL_DONE;
}

/* Adds the existing topics that the command line names or matches. */
static int find_names(struct admin_client *admin, struct names *names)
{
    if (!admin_connect(admin) || !choice_take(admin, NULL)) {
        return TOOL_FAILED;
    }
    for (int32_t i = 0; i < admin->topic_count; i++) {
        if (admin->topics[i].is_chosen) {
            names_add_list(names, admin->topics[i].name);
        }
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
    .name_stand_ins = "",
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
    .name_stand_ins = "",
    .run = run_topic_delete,
};
