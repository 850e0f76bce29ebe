/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_group_config.c -- checks alterations of a consumer group's configs and writes their record.
 *
 * The record names only the altered configs, so two requests at once do not undo each other.
 */
#include "base/memory.h"
#include "cluster/metadata.h"
#include "cluster/plan.h"

#include <stdlib.h>

struct altered {
    struct group_config config;
    bool is_named[GROUP_CONFIG_KEYS];
};

static bool read_value(const struct topic_config_entry *entry, struct topic_config_row row,
                       const struct group_config_bound *bound, int32_t *value_ms,
                       struct cluster_problem *problem)
{
    row.min = bound->min_ms;
    row.max = bound->max_ms;
    if (entry->value_length < 0) {
        plan_refuse(problem, WIRE_ERROR_INVALID_REQUEST, "config %s has no value", row.name);
        return false;
    }
    if (!plan_check_value(&row, entry, problem)) {
        return false;
    }
    char *text = topic_config_trimmed(&row, entry->value, (size_t)entry->value_length);
    *value_ms = (int32_t)strtol(text, NULL, 10);
    memory_free(text);
    return true;
}

static bool alter(struct altered *altered, const struct cluster_config_alteration *alteration,
                  const struct group_config_bounds *bounds, struct cluster_problem *problem)
{
    const struct topic_config_entry *entry = &alteration->entry;
    enum group_config_key key =
        group_config_key_of((struct wire_string){entry->name, entry->name_length});
    bool deletes = alteration->operation == CLUSTER_CONFIG_DELETE;
    if (key == GROUP_CONFIG_KEYS && deletes) {
        return true;
    }
    char name[PLAN_QUOTE_BYTES];
    (void)plan_quote(name, entry->name, (size_t)entry->name_length);
    if (key == GROUP_CONFIG_KEYS) {
        plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG, "there is no group config %s", name);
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
    altered->config.values_ms[key] = GROUP_CONFIG_UNSET;
    return deletes || read_value(entry, group_config_rows[key], &bounds->of[key],
                                 &altered->config.values_ms[key], problem);
}

static bool alter_all(struct altered *altered, const struct group_config_request *request,
                      struct cluster_problem *problem)
{
    for (size_t i = 0; i < request->alteration_count; i++) {
        if (!alter(altered, &request->alterations[i], &request->bounds, problem)) {
            return false;
        }
    }
    for (enum group_config_key key = 0; key < GROUP_CONFIG_KEYS; key++) {
        if (request->replaces && !altered->is_named[key]) {
            altered->is_named[key] = true;
            altered->config.values_ms[key] = GROUP_CONFIG_UNSET;
        }
    }
    if (group_config_value_ms(&altered->config, GROUP_CONFIG_HEARTBEAT_INTERVAL,
                              &request->bounds) >=
        group_config_value_ms(&altered->config, GROUP_CONFIG_SESSION_TIMEOUT, &request->bounds)) {
        plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG,
                    "consumer.heartbeat.interval.ms must be below consumer.session.timeout.ms");
        return false;
    }
    return true;
}

void cluster_plan_alter_group_config(const struct cluster_metadata *metadata,
                                     const struct group_config_request *request,
                                     struct wire_writer *record, struct cluster_problem *problem)
{
    if (cluster_feature_level(metadata, CLUSTER_FEATURE_FLOTILLA) < CLUSTER_LEVEL_TRANSACTIONS) {
        plan_refuse(problem, WIRE_ERROR_INVALID_REQUEST,
                    "configs of groups need a higher feature level: run flotilla cluster upgrade");
        return;
    }
    if (request->group_id.length < 1 || request->group_id.length > GROUP_CONFIG_ID_BYTES_MAX) {
        plan_refuse(problem, WIRE_ERROR_INVALID_REQUEST,
                    "a group with configs needs an id of 1 to %d bytes", GROUP_CONFIG_ID_BYTES_MAX);
        return;
    }
    struct altered altered = {.config = *cluster_group_config(metadata, request->group_id)};
    altered.config.group_id = request->group_id;
    if (!alter_all(&altered, request, problem)) {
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
