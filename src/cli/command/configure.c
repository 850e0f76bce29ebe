/* SPDX-License-Identifier: Apache-2.0
 *
 * configure.c -- flotilla topic, queue and cluster configure: set configs or return them to
 * their defaults, and keep the others.
 */
#include "base/memory.h"
#include "cli/client/configs.h"
#include "cli/command/command_table.h"
#include "cli/tool/names.h"
#include "cli/tool/output.h"
#include "cli/tool/units.h"
#include "wire/incremental_alter_configs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define OPERATION_SET 0
#define OPERATION_DELETE 1

typedef struct incremental_alter_configs_request_alterable_config alterable_config;
typedef struct incremental_alter_configs_response_alter_configs_resource_response resource_result;

struct configuration {
    enum config_resource type;
    const char *name;          /* of the resource; "" for all brokers */
    const char *subject;       /* the same for people */
    alterable_config *configs; /* point into texts and the command line */
    int32_t count;
    struct names deletions;
    struct units_text *numbers; /* for each argument: its value without a unit */
    bool is_dry_run;
};

static const char *noun_of(const struct configuration *configuration, const char *of_brokers)
{
    if (configuration->type == CONFIG_RESOURCE_BROKER) {
        return of_brokers;
    }
    return configuration->type == CONFIG_RESOURCE_TOPIC ? "topic" : "queue";
}

static alterable_config *add_config(struct configuration *configuration, const char *name,
                                    size_t length, int8_t operation)
{
    configuration->configs = realloc(configuration->configs, (size_t)(configuration->count + 1) *
                                                                 sizeof(*configuration->configs));
    if (configuration->configs == NULL) {
        abort();
    }
    alterable_config *config = &configuration->configs[configuration->count++];
    incremental_alter_configs_request_alterable_config_init(config);
    config->name = (struct wire_string){name, (int32_t)length};
    config->config_operation = operation;
    config->value = (struct wire_string){NULL, -1};
    return config;
}

/* Reads the command line.  Returns false after a message. */
static bool read_arguments(const struct tool_options *options, struct configuration *configuration)
{
    const char *pair;
    int cursor = 0;
    configuration->is_dry_run = tool_has_flag(options, "--dry-run");
    if (configuration->type != CONFIG_RESOURCE_BROKER) {
        tool_next_value(options, NULL, &cursor); /* the name */
    }
    while ((pair = tool_next_value(options, NULL, &cursor)) != NULL) {
        const char *equals = strchr(pair, '=');
        if (equals == NULL || equals == pair) {
            tool_usage("'%s' is not KEY=VALUE", pair);
            return false;
        }
        alterable_config *config =
            add_config(configuration, pair, (size_t)(equals - pair), OPERATION_SET);
        config->value = wire_string_from(units_config_value(
            pair, (size_t)(equals - pair), equals + 1, &configuration->numbers[cursor - 1]));
    }
    for (cursor = 0; (pair = tool_next_value(options, "--delete", &cursor)) != NULL;) {
        names_add_list(&configuration->deletions, pair);
    }
    for (size_t i = 0; i < configuration->deletions.count; i++) {
        const char *name = configuration->deletions.items[i];
        add_config(configuration, name, strlen(name), OPERATION_DELETE);
    }
    if (configuration->count == 0) {
        tool_usage("%s configure needs KEY=VALUE or --delete KEY",
                   noun_of(configuration, "cluster"));
        return false;
    }
    return true;
}

static int report(const struct tool_options *options, const struct configuration *configuration,
                  const resource_result *result)
{
    const char *done = configuration->is_dry_run ? "would configure" : "configured";
    if (result->error_code != WIRE_ERROR_NONE) {
        return admin_check_error(configuration->subject, result->error_code, result->error_message);
    }
    return tool_report(options,
                       json_pack("{so ss}", noun_of(configuration, "subject"),
                                 tool_json_text(configuration->subject), "result", done),
                       "%s %s\n", done, tool_shown(configuration->subject));
}

static int alter(struct admin_client *admin, const struct configuration *configuration)
{
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = (int8_t)configuration->type,
        .resource_name = wire_string_from(configuration->name),
        .configs = configuration->configs,
        .configs_count = configuration->count};
    const struct incremental_alter_configs_request request = {
        .resources = &resource, .resources_count = 1, .validate_only = configuration->is_dry_run};
    struct incremental_alter_configs_response response;
    if (!ADMIN_CALL_ANY(admin, incremental_alter_configs, &request, &response) ||
        !admin_expect(admin, response.responses_count == 1)) {
        return admin_report(admin);
    }
    return report(admin->options, configuration, response.responses);
}

static int configure(const struct tool_options *options, enum config_resource type,
                     const char *name, const char *subject)
{
    struct configuration configuration = {
        .type = type,
        .name = name,
        .subject = subject,
        .numbers = memory_allocate((size_t)options->argument_count * sizeof(struct units_text))};
    int status = read_arguments(options, &configuration) ? alter(options->admin, &configuration)
                                                         : TOOL_USAGE;
    names_free(&configuration.deletions);
    memory_free(configuration.numbers);
    free(configuration.configs);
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
    .name_stand_ins = "",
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
