/* SPDX-License-Identifier: Apache-2.0
 *
 * topic.c -- flotilla topic create and delete.
 */
#include "cli/command/topic.h"
#include "base/memory.h"
#include "cli/client/kafka_client.h"
#include "cli/command/choice.h"
#include "cli/command/command_table.h"
#include "cli/tool/names.h"
#include "cli/tool/output.h"
#include "cli/tool/units.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void report(const struct tool_options *options, const char *name, const char *done)
{
    if (options->json) {
        tool_print_json(json_pack("{so ss}", "topic", tool_json_text(name), "result", done));
    } else {
        printf("%s %s\n", done, tool_shown(name));
    }
}

/* Waits for the results of an operation, and prints one for each topic.  done NULL: only errors. */
static int finish_topic_operation(rd_kafka_t *client, rd_kafka_queue_t *queue,
                                  const struct tool_options *options, bool is_creation,
                                  const char *done)
{
    rd_kafka_event_t *event = tool_wait_for_result(client, queue, options);
    if (event == NULL) {
        return tool_fail("no answer from the cluster (%s)", options->brokers);
    }
    int status = TOOL_DONE;
    size_t count = 0;
    if (rd_kafka_event_error(event) != RD_KAFKA_RESP_ERR_NO_ERROR) {
        status = tool_fail("%s", rd_kafka_event_error_string(event));
    } else {
        const rd_kafka_topic_result_t **results =
            is_creation
                ? rd_kafka_CreateTopics_result_topics(rd_kafka_event_CreateTopics_result(event),
                                                      &count)
                : rd_kafka_DeleteTopics_result_topics(rd_kafka_event_DeleteTopics_result(event),
                                                      &count);
        for (size_t i = 0; i < count; i++) {
            const char *name = rd_kafka_topic_result_name(results[i]);
            rd_kafka_resp_err_t error = rd_kafka_topic_result_error(results[i]);
            if (error != RD_KAFKA_RESP_ERR_NO_ERROR) {
                const char *text = rd_kafka_topic_result_error_string(results[i]);
                bool is_brokers = text != NULL && strcmp(text, rd_kafka_err2str(error)) != 0;
                status = tool_fail("%s: %s", name, is_brokers ? text : tool_error_text(error));
            } else if (done != NULL) {
                report(options, name, done);
            }
        }
    }
    rd_kafka_event_destroy(event);
    return status;
}

/* "key=value,key=value"; a value may hold commas, so what has no '=' belongs to the value before.
 * False after a message. */
static bool set_configs(rd_kafka_NewTopic_t *topic, const char *text)
{
    char *copy = strdup(text);
    char *pair = copy;
    bool good = true;
    while (pair != NULL && good) {
        pair += strspn(pair, TOOL_LIST_SEPARATORS);
        char *equals = strchr(pair, '=');
        char *next = equals != NULL ? strchr(equals + 1, '=') : NULL;
        while (next != NULL && next > equals && *next != ',') {
            next--; /* to the comma before the next key */
        }
        if (equals == NULL || equals == pair ||
            memchr(pair, ',', (size_t)(equals - pair)) != NULL || next == equals) {
            tool_usage("--config: '%s' is not KEY=VALUE", pair);
            good = false;
        } else {
            *equals = 0;
            if (next != NULL) {
                *next++ = 0;
            }
            struct units_text number;
            rd_kafka_NewTopic_set_config(
                topic, pair, units_config_value(pair, strlen(pair), equals + 1, &number));
            pair = next;
        }
    }
    free(copy);
    return good;
}

/* Describes a new topic, which the caller destroys unless it is NULL.  Returns a tool status. */
static int plan_topic(const struct tool_options *options, const char *name,
                      rd_kafka_NewTopic_t **topic)
{
    int64_t partitions = -1;
    int64_t factor = -1;
    const char *config;
    char error[512];
    if (!tool_take_number(options, "--partitions", 1, 100000, &partitions) ||
        !tool_take_number(options, "--replication-factor", 1, 15, &factor)) {
        return TOOL_USAGE;
    }
    *topic = rd_kafka_NewTopic_new(name, (int)partitions, (int)factor, error, sizeof error);
    if (*topic == NULL) {
        return tool_fail("%s", error);
    }
    for (int cursor = 0; (config = tool_next_value(options, "--config", &cursor)) != NULL;) {
        if (!set_configs(*topic, config)) {
            return TOOL_USAGE;
        }
    }
    return TOOL_DONE;
}

static int create(const struct tool_options *options, rd_kafka_NewTopic_t **topics, size_t count,
                  const char *done)
{
    bool is_dry_run = tool_has_flag(options, "--dry-run");
    char error[256];
    rd_kafka_t *client = tool_client(options, RD_KAFKA_PRODUCER, NULL, NULL);
    if (client == NULL) {
        return TOOL_FAILED;
    }
    rd_kafka_queue_t *queue = rd_kafka_queue_new(client);
    rd_kafka_AdminOptions_t *admin =
        tool_admin_options(client, RD_KAFKA_ADMIN_OP_CREATETOPICS, options);
    rd_kafka_AdminOptions_set_validate_only(admin, is_dry_run, error, sizeof error);
    rd_kafka_CreateTopics(client, topics, count, admin, queue);
    int status = finish_topic_operation(client, queue, options, true, done);
    rd_kafka_AdminOptions_destroy(admin);
    rd_kafka_queue_destroy(queue);
    rd_kafka_destroy(client);
    return status;
}

bool topic_create_quietly(const struct tool_options *options, const char *name, int partitions,
                          int replicas)
{
    char error[512];
    rd_kafka_NewTopic_t *topic =
        rd_kafka_NewTopic_new(name, partitions, replicas, error, sizeof error);
    if (topic == NULL) {
        tool_fail("%s", error);
        return false;
    }
    int status = create(options, &topic, 1, NULL);
    rd_kafka_NewTopic_destroy(topic);
    return status == TOOL_DONE;
}

static int run_topic_create(const struct tool_options *options)
{
    struct names names = {0};
    names_add_arguments(&names, options, NULL);
    names_drop_repeated(&names);
    rd_kafka_NewTopic_t **topics =
        memory_allocate_zeroed(names.count * sizeof(rd_kafka_NewTopic_t *));
    int status = names.count > 0 ? TOOL_DONE : tool_usage("topic create needs a name");
    for (size_t i = 0; i < names.count && status == TOOL_DONE; i++) {
        bool is_config = i > 0 && strchr(names.items[i], '=') != NULL;
        status = is_config ? tool_usage("write --config before '%s'", names.items[i])
                           : plan_topic(options, names.items[i], &topics[i]);
    }
    if (status == TOOL_DONE) {
        status = create(options, topics, names.count,
                        tool_has_flag(options, "--dry-run") ? "would create" : "created");
    }
    for (size_t i = 0; i < names.count && topics[i] != NULL; i++) {
        rd_kafka_NewTopic_destroy(topics[i]);
    }
    memory_free(topics);
    names_free(&names);
    return status;
}

static int delete_named(const struct tool_options *options, const struct names *names,
                        const char *done)
{
    rd_kafka_t *client = tool_client(options, RD_KAFKA_PRODUCER, NULL, NULL);
    if (client == NULL) {
        return TOOL_FAILED;
    }
    rd_kafka_DeleteTopic_t **topics =
        memory_allocate(names->count * sizeof(rd_kafka_DeleteTopic_t *));
    for (size_t i = 0; i < names->count; i++) {
        topics[i] = rd_kafka_DeleteTopic_new(names->items[i]);
    }
    rd_kafka_queue_t *queue = rd_kafka_queue_new(client);
    rd_kafka_AdminOptions_t *admin =
        tool_admin_options(client, RD_KAFKA_ADMIN_OP_DELETETOPICS, options);
    rd_kafka_DeleteTopics(client, topics, names->count, admin, queue);
    int status = finish_topic_operation(client, queue, options, false, done);
    rd_kafka_AdminOptions_destroy(admin);
    rd_kafka_queue_destroy(queue);
    rd_kafka_DeleteTopic_destroy_array(topics, names->count);
    memory_free(topics);
    rd_kafka_destroy(client);
    return status;
}

bool topic_delete_quietly(const struct tool_options *options, const char *name)
{
    struct names names = {0};
    names_add_list(&names, name);
    int status = delete_named(options, &names, NULL);
    names_free(&names);
    return status == TOOL_DONE;
}

static int find_names(struct admin_client *admin, void *names)
{
    if (!choice_take(admin, NULL)) {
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
    if (has_patterns || is_dry_run || tool_positional(options, 1) != NULL ||
        strchr(tool_positional(options, 0), ',') != NULL) {
        status = choice_check(options, NULL) ? admin_run(options, find_names, &names) : TOOL_USAGE;
    } else {
        names_add_arguments(&names, options, NULL);
    }
    if (status == TOOL_DONE && (is_dry_run || (has_patterns && !tool_has_flag(options, "--yes")))) {
        for (size_t i = 0; i < names.count; i++) {
            report(options, names.items[i], "would delete");
        }
        status = is_dry_run ? TOOL_DONE
                            : tool_usage("nothing was deleted: add --yes to delete by a pattern");
    } else if (status == TOOL_DONE) {
        status = delete_named(options, &names, "deleted");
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
                     {"--dry-run", 0, NULL, "show what would happen, and change nothing"}),
    .examples =
        TOOL_EXAMPLES("flotilla topic delete orders", "flotilla topic delete -r 'test-.*' --yes"),
    .positionals_max = TOOL_ANY_COUNT,
    .run = run_topic_delete,
};
