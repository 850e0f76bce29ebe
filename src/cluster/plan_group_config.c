/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_group_config.c -- checks alterations of a group's configs and writes their record.
 *
 * The record names only the altered configs, so two requests at once do not undo each other.
 */
#include "base/memory.h"
#include "base/text.h"
#include "cluster/metadata.h"
#include "cluster/plan.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define CLOCK_TOLERANCE_MS 60000

struct altered {
    struct group_config config;
    int16_t level;
    bool is_named[GROUP_CONFIG_KEYS];
    char texts[GROUP_CONFIG_KEYS - GROUP_CONFIG_FIRST_TEXT][GROUP_CONFIG_TEXT_BYTES_MAX];
};

static bool take_text(struct altered *altered, enum group_config_key key, struct wire_string text,
                      struct cluster_problem *problem)
{
    const char *error = group_config_text_error(key, text);
    if (error != NULL) {
        plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG, "config %s: %s",
                    group_config_rows[key].name, error);
        return false;
    }
    size_t place = key - GROUP_CONFIG_FIRST_TEXT;
    memcpy(altered->texts[place], text.data, wire_string_bytes(text));
    altered->config.texts[place] = (struct wire_string){altered->texts[place], text.length};
    return true;
}

/* Adds the broker's key to the refusal of a number beyond its bound.  The bounds of share.a.b are
 * group_share_min_a_b and group_share_max_a_b. */
static void name_bound(const struct topic_config_row *row, const struct topic_config_entry *entry,
                       struct cluster_problem *problem)
{
    char *text = topic_config_trimmed(row, entry->value, (size_t)entry->value_length);
    char *end;
    long long number = strtoll(text, &end, 10);
    bool is_possible = end != text && *end == '\0' && number >= 0 && number <= INT32_MAX;
    memory_free(text);
    if (!is_possible || (number >= row->min && number <= row->max)) {
        return;
    }
    int kind_length = (int)strcspn(row->name, ".");
    const char *rest = row->name + kind_length + 1;
    rest += text_begins_with(rest, "num.") ? strlen("num.") : 0;
    size_t used = strlen(problem->message);
    snprintf(problem->message + used, sizeof problem->message - used,
             "; the broker's key group_%.*s_%s_%s sets this bound", kind_length, row->name,
             number < row->min ? "min" : "max", rest);
    for (char *dot = problem->message + used; (dot = strchr(dot, '.')) != NULL;) {
        *dot = '_';
    }
}

static bool take_value(struct altered *altered, enum group_config_key key,
                       const struct topic_config_entry *entry,
                       const struct group_config_bounds *bounds, struct cluster_problem *problem)
{
    struct topic_config_row row = group_config_rows[key];
    bool is_text = (int)key >= GROUP_CONFIG_FIRST_TEXT;
    if (!is_text) {
        row.min = bounds->of[key].min;
        row.max = bounds->of[key].max;
    }
    if (entry->value_length < 0) {
        plan_refuse(problem, WIRE_ERROR_INVALID_REQUEST, "config %s has no value", row.name);
        return false;
    }
    if (!plan_check_value(&row, entry, problem)) {
        if (!is_text && (row.broker_name[0] != '\0' || key == GROUP_CONFIG_SHARE_GRACE)) {
            name_bound(&row, entry, problem);
        }
        return false;
    }
    char *text = topic_config_trimmed(&row, entry->value, (size_t)entry->value_length);
    bool is_good = !is_text || take_text(altered, key, wire_string_from(text), problem);
    if (!is_text) {
        altered->config.numbers[key] = row.type == TOPIC_CONFIG_BOOLEAN
                                           ? strcasecmp(text, "true") == 0
                                           : (int32_t)strtol(text, NULL, 10);
    }
    memory_free(text);
    return is_good;
}

static bool alter(struct altered *altered, const struct cluster_config_alteration *alteration,
                  const struct group_config_bounds *bounds, struct cluster_problem *problem)
{
    const struct topic_config_entry *entry = &alteration->entry;
    enum group_config_key key =
        group_config_key_of((struct wire_string){entry->name, entry->name_length});
    bool deletes = alteration->operation == CLUSTER_CONFIG_DELETE;
    bool is_storable = key != GROUP_CONFIG_KEYS && group_config_level(key) <= altered->level;
    if (!is_storable && deletes) {
        return true;
    }
    char name[PLAN_QUOTE_BYTES];
    (void)plan_quote(name, entry->name, (size_t)entry->name_length);
    if (key == GROUP_CONFIG_KEYS) {
        plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG, "there is no group config %s", name);
        return false;
    }
    if (!is_storable) {
        plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG,
                    "config %s needs flotilla.version %d: run flotilla cluster upgrade", name,
                    group_config_level(key));
        return false;
    }
    if (altered->is_named[key]) {
        plan_refuse(problem, WIRE_ERROR_INVALID_REQUEST, "config %s is given twice", name);
        return false;
    }
    if (!deletes && alteration->operation != CLUSTER_CONFIG_SET) {
        plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG, "config %s can only be set or deleted",
                    name);
        return false;
    }
    altered->is_named[key] = true;
    altered->config.is_set[key] = !deletes;
    return deletes || take_value(altered, key, entry, bounds, problem);
}

static bool check_heartbeat(const struct group_config *config, enum group_config_key heartbeat,
                            enum group_config_key session, const struct group_config_bounds *bounds,
                            struct cluster_problem *problem)
{
    if (group_config_number(config, heartbeat, bounds) <
        group_config_number(config, session, bounds)) {
        return true;
    }
    plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG, "%s must be below %s",
                group_config_rows[heartbeat].name, group_config_rows[session].name);
    return false;
}

static bool starts_by_timestamp(const struct group_config *config)
{
    int64_t time_ms = 0;
    return group_config_offset_reset(config, &time_ms) == GROUP_OFFSET_RESET_BY_TIMESTAMP;
}

/* Partitions note only the latest start time (queue_starts.h), so one in the future would also
 * stand for all queues that are configured before it comes. */
static bool starts_in_future(const struct group_config *config, int64_t wall_ms)
{
    int64_t time_ms = 0;
    return group_config_offset_reset(config, &time_ms) == GROUP_OFFSET_RESET_BY_TIMESTAMP &&
           time_ms - CLOCK_TOLERANCE_MS > wall_ms;
}

/* Returns true when a config besides share.auto.offset.reset shows the group to be a queue. */
static bool has_queue_configs(const struct group_config *config)
{
    for (enum group_config_key key = 0; key < GROUP_CONFIG_KEYS; key++) {
        const char *name = group_config_rows[key].name;
        if (config->is_set[key] && key != GROUP_CONFIG_SHARE_OFFSET_RESET &&
            (text_begins_with(name, "share.") || text_begins_with(name, "errors."))) {
            return true;
        }
    }
    return false;
}

/* A queue begins where it was configured, so it gets the jobs that are written before its first
 * worker starts.  The time is an ordinary value of share.auto.offset.reset, which operators see and
 * back-ups carry.  It comes with the queue's first config, and stays until a request names it. */
static void settle_start(struct altered *altered, const struct group_config *before,
                         int64_t wall_ms)
{
    const enum group_config_key key = GROUP_CONFIG_SHARE_OFFSET_RESET;
    struct group_config *config = &altered->config;
    if (!config->is_set[key] && starts_by_timestamp(before)) {
        altered->is_named[key] = false; /* AlterConfigs replaces all configs, but keeps this one */
        config->is_set[key] = true;
    } else if (!config->is_set[key] && has_queue_configs(config)) {
        char *text = altered->texts[key - GROUP_CONFIG_FIRST_TEXT];
        snprintf(text, GROUP_CONFIG_TEXT_BYTES_MAX, GROUP_OFFSET_RESET_TIMESTAMP_PREFIX "%" PRId64,
                 wall_ms);
        config->texts[key - GROUP_CONFIG_FIRST_TEXT] = wire_string_from(text);
        altered->is_named[key] = true;
        config->is_set[key] = true;
    }
}

/* A client becomes the author of dead letters when it decides where jobs go: it changes the
 * dead-letter topic, or turns copies on.  By naming the present topic again it takes over only if
 * it may write there, so that an AlterConfigs which repeats all configs does not stop the letters.
 *
 * A record that names the topic also names the author.  Otherwise two requests at once could
 * combine the topic of one client with the rights of another. */
static void settle_author(struct altered *altered, const struct group_config *before,
                          const struct group_config_request *request)
{
    const enum group_config_key key = GROUP_CONFIG_DEAD_LETTER_AUTHOR;
    const enum group_config_key name = GROUP_CONFIG_DEAD_LETTER_TOPIC;
    const enum group_config_key copy = GROUP_CONFIG_DEAD_LETTER_COPY;
    struct group_config *config = &altered->config;
    struct wire_string topic = group_config_text(config, name);
    bool takes_over = wire_string_compare(topic, group_config_text(before, name)) != 0 ||
                      (altered->is_named[name] && request->may_write_letters) ||
                      group_config_number(config, copy, request->bounds) >
                          group_config_number(before, copy, request->bounds);
    struct wire_string author = takes_over ? request->client : group_config_text(before, key);
    altered->is_named[key] = takes_over || altered->is_named[name];
    config->is_set[key] = topic.length > 0 && author.length > 0;
    config->texts[key - GROUP_CONFIG_FIRST_TEXT] = author;
}

static bool check_author(const struct altered *altered, const struct group_config *before,
                         const struct group_config_request *request,
                         struct cluster_problem *problem)
{
    const enum group_config_key key = GROUP_CONFIG_DEAD_LETTER_AUTHOR;
    if (request->may_name_author || !altered->config.is_set[key] ||
        wire_string_compare(group_config_text(&altered->config, key),
                            group_config_text(before, key)) == 0) {
        return true;
    }
    plan_refuse(problem, WIRE_ERROR_CLUSTER_AUTHORIZATION_FAILED,
                "%s needs the right Alter on the cluster; to become the author, set %s",
                group_config_rows[key].name,
                group_config_rows[GROUP_CONFIG_DEAD_LETTER_TOPIC].name);
    return false;
}

static bool alter_all(struct altered *altered, const struct group_config *before,
                      const struct group_config_request *request, struct cluster_problem *problem)
{
    for (size_t i = 0; i < request->alteration_count; i++) {
        if (!alter(altered, &request->alterations[i], request->bounds, problem)) {
            return false;
        }
    }
    if (!check_author(altered, before, request, problem)) {
        return false;
    }
    bool names_author =
        request->may_name_author && altered->is_named[GROUP_CONFIG_DEAD_LETTER_AUTHOR];
    bool names_start = altered->is_named[GROUP_CONFIG_SHARE_OFFSET_RESET];
    if (altered->level < CLUSTER_LEVEL_SAFE_DEFAULTS && starts_by_timestamp(&altered->config)) {
        plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG,
                    GROUP_OFFSET_RESET_TIMESTAMP_PREFIX
                    " needs flotilla.version %d: run flotilla cluster upgrade",
                    CLUSTER_LEVEL_SAFE_DEFAULTS);
        return false;
    }
    if (names_start && starts_in_future(&altered->config, request->wall_ms)) {
        plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG,
                    "the time of " GROUP_OFFSET_RESET_TIMESTAMP_PREFIX " lies in the future");
        return false;
    }
    for (enum group_config_key key = 0; key < GROUP_CONFIG_KEYS; key++) {
        if (request->replaces && !altered->is_named[key] &&
            group_config_level(key) <= altered->level) {
            altered->is_named[key] = true;
            altered->config.is_set[key] = false;
        }
    }
    if (!names_start && altered->level >= CLUSTER_LEVEL_SAFE_DEFAULTS) {
        settle_start(altered, before, request->wall_ms);
    }
    if (!names_author && altered->level >= CLUSTER_LEVEL_SAFE_DEFAULTS) {
        settle_author(altered, before, request);
    }
    return check_heartbeat(&altered->config, GROUP_CONFIG_HEARTBEAT_INTERVAL,
                           GROUP_CONFIG_SESSION_TIMEOUT, request->bounds, problem) &&
           check_heartbeat(&altered->config, GROUP_CONFIG_SHARE_HEARTBEAT_INTERVAL,
                           GROUP_CONFIG_SHARE_SESSION_TIMEOUT, request->bounds, problem) &&
           check_heartbeat(&altered->config, GROUP_CONFIG_STREAMS_HEARTBEAT_INTERVAL,
                           GROUP_CONFIG_STREAMS_SESSION_TIMEOUT, request->bounds, problem);
}

void cluster_plan_alter_group_config(const struct cluster_metadata *metadata,
                                     const struct group_config_request *request,
                                     struct wire_writer *record, struct cluster_problem *problem)
{
    int16_t level = cluster_feature_level(metadata, CLUSTER_FEATURE_FLOTILLA);
    if (request->group_id.length < 1 || request->group_id.length > GROUP_CONFIG_ID_BYTES_MAX) {
        plan_refuse(problem, WIRE_ERROR_INVALID_REQUEST,
                    "a group with configs needs an id of 1 to %d bytes", GROUP_CONFIG_ID_BYTES_MAX);
        return;
    }
    const struct group_config *before = cluster_group_config(metadata, request->group_id);
    struct altered altered = {.config = *before, .level = level};
    altered.config.group_id = request->group_id;
    if (!alter_all(&altered, before, request, problem)) {
        return;
    }
    if (!group_configs_can_add(metadata, &altered.config)) {
        plan_refuse(problem, WIRE_ERROR_POLICY_VIOLATION,
                    "%d groups have configs, and no more may: delete those of unused groups",
                    GROUP_CONFIG_GROUPS_MAX);
        return;
    }
    group_config_write(record, &altered.config, altered.is_named);
    plan_accept(problem);
}
