/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_config.c -- flotilla cluster config: shows the configs in force on the running brokers.
 */
#include "cli/client/configs.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/table.h"

#include <string.h>

static bool is_wanted(const struct tool_options *options, const char *name, const json_t *config)
{
    const char *part = tool_positional(options, 0);
    if (part != NULL) {
        return strstr(name, part) != NULL;
    }
    return tool_has_flag(options, "--all") || !member_is(config, "source", "default");
}

/* Brokers with the same value from the same source share a row. */
static void add_rows(const struct tool_options *options, json_t *rows, int32_t broker_id,
                     json_t *configs)
{
    const char *name;
    json_t *config;
    json_object_foreach(configs, name, config)
    {
        if (!is_wanted(options, name, config)) {
            continue;
        }
        json_t *key = json_sprintf("%s\n%s\n%s", name, member_text(config, "value"),
                                   member_text(config, "source"));
        json_t *row = json_object_get(rows, json_string_value(key));
        if (row == NULL) {
            row = json_pack("{ss s[]}", "name", name, "brokers");
            json_object_update(row, config);
            json_object_set_new(rows, json_string_value(key), row);
        }
        json_array_append_new(json_object_get(row, "brokers"), json_integer(broker_id));
        json_decref(key);
    }
}

static void print_table(const json_t *rows)
{
    static const struct table_column columns[] = {{"CONFIG", .text = "name"},
                                                  {"BROKERS", .list = "brokers"},
                                                  {"SOURCE", .text = "source"},
                                                  {"VALUE", .text = "value"},
                                                  {0}};
    table_print(rows, columns);
}

static int show(struct admin_client *admin, int32_t only)
{
    int status = TOOL_DONE;
    if (only != 0 && admin_find_broker(admin, only) == NULL) {
        return tool_fail("broker %d does not run, or is not in the cluster", only);
    }
    json_t *rows = json_object();
    for (int32_t i = 0; i < admin->broker_count; i++) {
        struct admin_broker *broker = &admin->brokers[i];
        if (only == 0 || only == broker->id) {
            json_t *configs = configs_of_broker(admin, broker, NULL);
            if (!json_is_object(configs)) {
                status = tool_fail("broker %d: %s", broker->id, admin->error);
            }
            add_rows(admin->options, rows, broker->id, configs);
            json_decref(configs);
        }
    }
    if (json_object_size(rows) > 0) {
        tool_print(admin->options, document_sort_values(rows), print_table);
    } else if (status == TOOL_DONE) {
        status =
            tool_fail("no config matches; --all lists them, by Kafka's names where Kafka has one");
    }
    json_decref(rows);
    return status;
}

static int run_cluster_config(const struct tool_options *options)
{
    int64_t only = 0;
    if (!tool_take_number(options, "--id", 1, INT32_MAX, &only)) {
        return TOOL_USAGE;
    }
    return admin_connect(options->admin) ? show(options->admin, (int32_t)only) : TOOL_FAILED;
}

const struct tool_command command_cluster_config = {
    .group = "cluster",
    .name = "config",
    .usage = "[TEXT]",
    .text = "Shows the configs of the brokers that are not defaults.",
    .details = "TEXT shows every config that has it in its name.",
    .options = TOOL_OPTIONS({"--id", 0, "BROKER", "only this broker"},
                            {"--all", 'a', NULL, "defaults too"}),
    .examples = TOOL_EXAMPLES("flotilla cluster config", "flotilla cluster config retention"),
    .positionals_max = 1,
    .run = run_cluster_config,
};
