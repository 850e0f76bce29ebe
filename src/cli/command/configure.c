/* SPDX-License-Identifier: Apache-2.0
 *
 * configure.c -- flotilla topic, queue and cluster configure: set configs or return them to
 * their defaults, and keep the others.
 */
#include "base/array.h"
#include "base/text.h"
#include "cli/client/configs.h"
#include "cli/command/command_table.h"
#include "cli/command/topic_backlog.h"
#include "cli/tool/names.h"
#include "cli/tool/output.h"
#include "cli/tool/units.h"
#include "redrive/names.h"

#include <stdio.h>
#include <string.h>

struct configuration {
    enum config_resource type;
    const char *name;    /* of the resource; "" for all brokers */
    const char *subject; /* the same for people */
    struct config_change *changes;
    size_t count;
    size_t capacity;
    struct names deletions;
};

static const char *noun_of(const struct configuration *configuration, const char *of_brokers)
{
    if (configuration->type == CONFIG_RESOURCE_BROKER) {
        return of_brokers;
    }
    return configuration->type == CONFIG_RESOURCE_TOPIC ? "topic" : "queue";
}

static void add_change(struct configuration *configuration, const char *name, const char *value)
{
    array_reserve(configuration->changes, configuration->capacity, configuration->count + 1);
    configuration->changes[configuration->count++] = (struct config_change){name, value};
}

/* Reads the command line.  Returns false after a message. */
static bool read_arguments(const struct tool_options *options, struct configuration *configuration)
{
    const char *pair;
    int cursor = 0;
    if (configuration->type != CONFIG_RESOURCE_BROKER) {
        tool_next_value(options, NULL, &cursor); /* the name */
    }
    while ((pair = tool_next_value(options, NULL, &cursor)) != NULL) {
        const char *equals = strchr(pair, '=');
        if (equals == NULL || equals == pair) {
            return tool_refuse("'%s' is not KEY=VALUE", pair);
        }
        const char *name =
            admin_copy_string(options->admin, (struct wire_string){pair, (int32_t)(equals - pair)});
        struct units_text *number = admin_allocate(options->admin, 1, sizeof *number);
        add_change(configuration, name, units_config_value(name, strlen(name), equals + 1, number));
    }
    for (cursor = 0; (pair = tool_next_value(options, "--delete", &cursor)) != NULL;) {
        names_add_list(&configuration->deletions, pair);
    }
    for (size_t i = 0; i < configuration->deletions.count; i++) {
        add_change(configuration, configuration->deletions.items[i], NULL);
    }
    if (configuration->count == 0) {
        return tool_refuse("%s configure needs KEY=VALUE or --delete KEY",
                           noun_of(configuration, "cluster"));
    }
    return true;
}

/* Brokers accept any name, as Kafka's do.  The queue then keeps the jobs that it gives up. */
static void warn_of_letter_topic(struct admin_client *admin, const char *topic)
{
    if (!text_begins_with(topic, LETTER_TOPIC_PREFIX)) {
        tool_fail("warning: %s can take no dead letters: choose a name that begins "
                  "with " LETTER_TOPIC_PREFIX,
                  topic);
        return;
    }
    if (!admin_load_metadata(admin)) {
        return;
    }
    if (admin_find_topic(admin, wire_string_from(topic)) == NULL) {
        tool_fail("warning: dead letters will wait for their topic: flotilla topic create %s "
                  "-c " LETTER_TOPIC_CONSENT "=true",
                  topic);
        return;
    }
    json_t *configs = configs_of_topic(admin, topic);
    if (member_is(json_object_get(configs, LETTER_TOPIC_CONSENT), "value", "false")) {
        tool_fail("warning: dead letters will wait for their topic: flotilla topic configure "
                  "%s " LETTER_TOPIC_CONSENT "=true",
                  topic);
    }
    if (strstr(member_text(json_object_get(configs, "cleanup.policy"), "value"), "compact") !=
        NULL) {
        tool_fail("warning: %s is compacted, so it takes only copies of jobs with a key", topic);
    }
    json_decref(configs);
}

static int alter(struct admin_client *admin, const struct configuration *configuration)
{
    bool is_dry_run = tool_has_flag(admin->options, "--dry-run");
    const char *done = is_dry_run ? "would configure" : "configured";
    int16_t error =
        configs_alter(admin, configuration->type, wire_string_from(configuration->name),
                      configuration->changes, (int32_t)configuration->count, is_dry_run);
    if (error != WIRE_ERROR_NONE) {
        return admin_check_result(admin, configuration->subject, error);
    }
    for (size_t i = 0; configuration->type == CONFIG_RESOURCE_GROUP && i < configuration->count;
         i++) {
        const struct config_change *change = &configuration->changes[i];
        if (strcmp(change->name, REDRIVE_TOPIC_CONFIG) == 0 && change->value != NULL &&
            *change->value != 0) {
            warn_of_letter_topic(admin, change->value);
        }
    }
    return tool_report(admin->options,
                       json_pack("{so ss}", noun_of(configuration, "subject"),
                                 tool_json_text(configuration->subject), "result", done),
                       "%s %s\n", done, tool_shown(configuration->subject));
}

static int configure(const struct tool_options *options, enum config_resource type,
                     const char *name, const char *subject)
{
    struct configuration configuration = {.type = type, .name = name, .subject = subject};
    int status = read_arguments(options, &configuration) ? alter(options->admin, &configuration)
                                                         : TOOL_USAGE;
    if (status == TOOL_DONE && type == CONFIG_RESOURCE_TOPIC) {
        topic_backlog_check_target(options, configuration.changes, configuration.count);
    }
    names_free(&configuration.deletions);
    memory_free(configuration.changes);
    return status;
}

static int run_topic_configure(const struct tool_options *options)
{
    const char *name = tool_positional(options, 0);
    return name != NULL ? configure(options, CONFIG_RESOURCE_TOPIC, name, name)
                        : tool_usage("topic configure needs a name");
}

static int run_queue_configure(const struct tool_options *options)
{
    const char *name = tool_positional(options, 0);
    return name != NULL ? configure(options, CONFIG_RESOURCE_GROUP, name, name)
                        : tool_usage("queue configure needs a name");
}

static int run_cluster_configure(const struct tool_options *options)
{
    int64_t id = 0;
    char subject[32];
    if (!tool_take_number(options, "--id", 1, INT32_MAX, &id)) {
        return TOOL_USAGE;
    }
    snprintf(subject, sizeof subject, "broker %lld", (long long)id);
    return id != 0
               ? configure(options, CONFIG_RESOURCE_BROKER, subject + strlen("broker "), subject)
               : configure(options, CONFIG_RESOURCE_BROKER, "", "all brokers");
}

const struct tool_command command_topic_configure = {
    .group = "topic",
    .name = "configure",
    .alias = "alter",
    .usage = "NAME [KEY=VALUE...]",
    .text = "Sets configs of a topic; the others stay.",
    .options =
        TOOL_OPTIONS({"--delete", 'd', "KEY[,KEY...]", "return these configs to their defaults"},
                     {"--dry-run", 0, NULL, "show what would happen, and change nothing"}),
    .examples = TOOL_EXAMPLES("flotilla topic configure orders retention.ms=7d retention.bytes=1GB",
                              "flotilla topic configure orders --delete retention.ms"),
    .positionals_max = TOOL_ANY_COUNT,
    .run = run_topic_configure,
};

const struct tool_command command_queue_configure = {
    .group = "queue",
    .name = "configure",
    .alias = "alter",
    .usage = "QUEUE [KEY=VALUE...]",
    .text = "Sets configs of a share group, also before it exists; the others stay.",
    .options =
        TOOL_OPTIONS({"--delete", 'd', "KEY[,KEY...]", "return these configs to their defaults"},
                     {"--dry-run", 0, NULL, "show what would happen, and change nothing"}),
    .examples = TOOL_EXAMPLES("flotilla queue configure workers share.auto.offset.reset=earliest",
                              "flotilla queue configure workers share.retry.backoff.ms=1s"),
    .positionals_max = TOOL_ANY_COUNT,
    .run = run_queue_configure,
};

const struct tool_command command_cluster_configure = {
    .group = "cluster",
    .name = "configure",
    .usage = "[KEY=VALUE...]",
    .text = "Sets configs of brokers while they run.",
    .options =
        TOOL_OPTIONS({"--id", 0, "BROKER", "only on this broker"},
                     {"--delete", 'd', "KEY[,KEY...]", "return these configs to their defaults"},
                     {"--dry-run", 0, NULL, "show what would happen, and change nothing"}),
    .examples = TOOL_EXAMPLES("flotilla cluster configure log.retention.ms=3d"),
    .positionals_max = TOOL_ANY_COUNT,
    .run = run_cluster_configure,
};
