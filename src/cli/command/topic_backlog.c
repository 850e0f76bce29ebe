/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_backlog.c -- see topic_backlog.h.
 */
#include "cli/command/topic_backlog.h"

#include "cli/client/admin_http.h"
#include "cli/tool/output.h"
#include "cli/tool/security.h"
#include "cli/tool/units.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define WAIT_MS_MAX 3000 /* the commands succeed without these responses */

static struct tool_options impatient_options(const struct tool_options *options)
{
    struct tool_options impatient = *options;
    impatient.timeout_ms = impatient.reach_ms = MIN(options->timeout_ms, WAIT_MS_MAX);
    return impatient;
}

/* ACLs may hide the topic of the queues' states from a user who has logged in. */
static bool may_have_queues(const struct admin_client *admin)
{
    const struct security *security = admin->options->security;
    return admin_find_topic(admin, wire_string_from("__share_group_state")) != NULL ||
           (admin->options->admin_addresses != NULL &&
            (security->mechanism != NULL || security->uses_tls));
}

/* Returns the rows of /v1/topics by name; none after a message. */
static json_t *fetch_topics(const struct tool_options *options)
{
    const struct tool_options impatient = impatient_options(options);
    struct admin_http_error error = {0};
    json_t *document = admin_http_get_any(&impatient, "/v1/topics", &error);
    const json_t *rows = json_object_get(document, "topics");
    json_t *topics = json_object();
    if (document == NULL) {
        tool_fail("queues and delayed messages are left out, as they need the admin port: %s",
                  error.text);
    }
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        json_object_set(topics, member_text(row, "name"), row);
    }
    json_decref(document);
    return topics;
}

json_t *topic_backlog_get(const struct admin_client *admin, const char *topic,
                          const json_t *configs, json_t **topics)
{
    json_t *target = json_object_get(json_object_get(configs, "delay.target"), "value");
    if (*topics == NULL && (json_string_length(target) > 0 || may_have_queues(admin))) {
        *topics = fetch_topics(admin->options);
    }
    const json_t *row = json_object_get(*topics, topic);
    json_t *queues = json_object_get(row, "queues");
    json_t *delay = json_incref(json_object_get(row, "delay"));
    if (delay == NULL && json_string_length(target) > 0) {
        delay = json_pack("{sO sn sn sn}", "target", target, "waiting", "next_due_ms", "obstacle");
    }
    return json_pack("{sO* so*}", "queues", json_array_size(queues) > 0 ? queues : NULL, "delay",
                     delay);
}

static void print_obstacle(const json_t *row)
{
    if (json_is_string(json_object_get(row, "obstacle"))) {
        printf("    stalled: %s\n", member_text(row, "obstacle"));
    }
}

void topic_backlog_print(const json_t *backlog)
{
    const json_t *delay = json_object_get(backlog, "delay");
    if (delay != NULL) {
        bool has_target = json_is_string(json_object_get(delay, "target"));
        printf("  delayed for %s: waiting %s, next due %s\n",
               has_target ? member_text(delay, "target") : "another topic",
               units_count(member_number(delay, "waiting")).text,
               units_time(member_number(delay, "next_due_ms")).text);
        print_obstacle(delay);
    }
    FOR_EACH_ITEM (row, json_object_get(backlog, "queues")) {
        printf("  queue %s: lag %s, held %s, workers %s\n", member_text(row, "name"),
               units_count(member_number(row, "lag")).text,
               units_count(member_number(row, "in_flight")).text,
               units_count(member_number(row, "members")).text);
        print_obstacle(row);
    }
}

static bool is_missing(const struct tool_options *options, const char *name)
{
    const struct tool_options impatient = impatient_options(options);
    struct admin_client admin;
    admin_init(&admin, &impatient);
    admin.only_topic = name;
    bool is_loaded = admin_load_metadata(&admin);
    const struct admin_topic *topic =
        is_loaded ? admin_find_topic(&admin, wire_string_from(name)) : NULL;
    bool is_unknown = topic == NULL || topic->error == WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    admin_free(&admin);
    return is_loaded && is_unknown;
}

void topic_backlog_check_target(const struct tool_options *options,
                                const struct config_change *changes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *target = changes[i].value;
        if (strcmp(changes[i].name, "delay.target") == 0 && target != NULL && target[0] != 0 &&
            is_missing(options, target)) {
            tool_fail("warning: the delay.target %s does not exist; due messages wait until you "
                      "create it",
                      target);
        }
    }
}
