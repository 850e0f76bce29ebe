/* SPDX-License-Identifier: Apache-2.0
 *
 * tier_config.c -- see tier_config.h.
 */
#include "broker/api/tier_config.h"

#include "cluster/feature.h"
#include "cluster/internal_topic.h"
#include "cluster/plan.h"

#include <string.h>

#define AS_TOTAL_RETENTION (-2)

/* The configs that limit ages, or sizes. */
struct limit_names {
    const char *total;
    const char *local;
    const char *lag;
};

static bool check_limits(const struct topic_config *config, const struct limit_names *names,
                         struct cluster_problem *problem)
{
    int64_t total = topic_config_number(config, names->total);
    int64_t local = topic_config_number(config, names->local);
    local = local == AS_TOTAL_RETENTION ? total : local;
    if (total >= 0 && (local < 0 || local > total)) {
        plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG, "%s must not be more than %s", names->local,
                    names->total);
    } else if (local != total && topic_config_boolean(config, "remote.log.copy.disable")) {
        plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG,
                    "with remote.log.copy.disable, %s must be -2 or equal to %s", names->local,
                    names->total);
    } else if (local >= 0 && topic_config_number(config, names->lag) > local) {
        plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG, "%s must not be more than %s", names->lag,
                    names->local);
    } else {
        return true;
    }
    return false;
}

/* Returns NULL when this cluster can tier the topic. */
static const char *objection(const struct broker_shard *shard, struct wire_string name,
                             const struct topic_config *config)
{
    if (cluster_feature_level(shard->metadata, CLUSTER_FEATURE_FLOTILLA) < CLUSTER_LEVEL_ARCHIVE) {
        return "remote.storage.enable needs flotilla.version 5: run `flotilla cluster upgrade`";
    }
    if (shard->store == NULL) {
        return "remote.storage.enable needs an archive: set archive_url on all brokers";
    }
    if (internal_topic_has_name(shard->metadata, name)) {
        return "an internal topic cannot have remote.storage.enable";
    }
    if (strstr(topic_config_text(config, "cleanup.policy"), "compact") != NULL) {
        return "a topic with remote.storage.enable cannot be compacted";
    }
    return *topic_config_text(config, "delay.target") != '\0'
               ? "a topic with a delay.target cannot have remote.storage.enable"
               : NULL;
}

/* Releases without tiered storage have accepted the config, and have ignored it.  Such a topic can
 * be altered as before, as long as the config has no effect. */
static bool is_without_effect(const struct broker_shard *shard, bool is_enabled)
{
    return cluster_feature_level(shard->metadata, CLUSTER_FEATURE_FLOTILLA) <
               CLUSTER_LEVEL_ARCHIVE ||
           (is_enabled && shard->store == NULL);
}

static bool check(const struct broker_shard *shard, struct wire_string name, bool was_enabled,
                  const struct topic_config *own, struct cluster_problem *problem)
{
    static const struct limit_names ages = {"retention.ms", "local.retention.ms",
                                            "remote.copy.lag.ms"};
    static const struct limit_names sizes = {"retention.bytes", "local.retention.bytes",
                                             "remote.copy.lag.bytes"};
    bool is_enabled = topic_config_boolean(own, "remote.storage.enable");
    if (was_enabled ? is_without_effect(shard, is_enabled) : !is_enabled) {
        return true;
    }
    struct topic_config config;
    effective_config_merge(shard, own, &config);
    const char *reason = NULL;
    if (is_enabled) {
        reason = objection(shard, name, &config);
    } else if (!topic_config_boolean(own, "remote.log.delete.on.disable")) {
        reason =
            "switching remote.storage.enable off deletes the records in the archive, and needs "
            "remote.log.delete.on.disable=true; remote.log.copy.disable=true keeps them";
    }
    if (reason != NULL) {
        plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG, "%s", reason);
    }
    bool is_good = reason == NULL && (!is_enabled || (check_limits(&config, &ages, problem) &&
                                                      check_limits(&config, &sizes, problem)));
    topic_config_clear(&config);
    return is_good;
}

bool tier_config_check_new(const struct broker_shard *shard, struct wire_string name,
                           const struct topic_config_entry *entries, size_t count,
                           struct cluster_problem *problem)
{
    struct cluster_problem ignored;
    struct topic_config own = {0};
    bool is_good = !plan_take_configs(entries, count, &own, &ignored) ||
                   check(shard, name, false, &own, problem);
    topic_config_clear(&own);
    return is_good;
}

bool tier_config_check_altered(const struct broker_shard *shard, const struct cluster_topic *topic,
                               const struct cluster_config_alteration *alterations, size_t count,
                               bool replace, struct cluster_problem *problem)
{
    struct cluster_problem ignored;
    struct topic_config own = {0};
    bool was_enabled = topic_config_boolean(&topic->config, "remote.storage.enable");
    bool is_good = !plan_alter_configs(topic, alterations, count, replace, &own, &ignored) ||
                   check(shard, wire_string_from(topic->name), was_enabled, &own, problem);
    topic_config_clear(&own);
    return is_good;
}
