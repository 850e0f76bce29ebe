/* SPDX-License-Identifier: Apache-2.0
 *
 * restore_configs.c -- decides the configs of a restored topic; see restore.h.
 *
 * A topic keeps the values that were in force in its source.  An inherited value becomes an
 * override only where the target's default differs.
 */
#include "cli/restore/restore.h"
#include "cli/tool/output.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define POLICY_CONFIG "cleanup.policy"
#define INSYNC_CONFIG "min.insync.replicas"
#define TIER_CONFIG "remote.storage.enable"

static bool knows_defaults(const struct restore *restore)
{
    return restore->manifest->topic_defaults_count > 0;
}

static bool has_config(const struct config_change *configs, int32_t count, const char *name)
{
    bool has = false;
    for (int32_t i = 0; i < count; i++) {
        has |= strcmp(configs[i].name, name) == 0;
    }
    return has;
}

/* Returns false when the settings have the config already. */
static bool add_config(struct topic_settings *settings, const char *name, const char *value)
{
    bool is_new = !has_config(settings->configs, settings->config_count, name);
    if (is_new) {
        settings->configs[settings->config_count++] = (struct config_change){name, value};
    }
    return is_new;
}

static const char *number_text(const struct restore *restore, int64_t number)
{
    char text[24];
    snprintf(text, sizeof text, "%lld", (long long)number);
    return admin_copy_string(restore->admin, wire_string_from(text));
}

/* Counts the partitions that their leaders have called compacted, which also reflects the leaders'
 * own defaults.  In an old incremental backup, that flag may date from an earlier backup. */
static uint32_t count_compacted(const struct restore *restore, const struct cluster_topic *old)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < old->partition_count; i++) {
        count += restore_old_partition(restore, old, i)->is_compacted;
    }
    return count;
}

static bool was_compacted(const struct restore *restore, const struct cluster_topic *old)
{
    return count_compacted(restore, old) == old->partition_count;
}

/* ---- The target ---- */

bool restore_read_defaults(struct restore *restore, const char *new_name)
{
    struct config_change tiered[] = {
        {POLICY_CONFIG, "delete"}, {TIER_CONFIG, "true"}, {MIRROR_SOURCE_CONFIG, new_name}};
    const struct topic_settings settings = {1, 1, tiered, sizeof tiered / sizeof *tiered};
    int16_t error = topics_create_one(restore->admin, new_name, &settings, true);
    restore->target_has_archive = error == WIRE_ERROR_NONE;
    if (error == WIRE_ERROR_NONE || error == WIRE_ERROR_INVALID_CONFIG) {
        error = topics_default_configs(restore->admin, new_name, &restore->target_defaults);
    }
    if (restore->is_whole && restore->wishes->is_dry_run) { /* a run has set these by now */
        const struct topic_config *dynamic = cluster_broker_config(restore->old, 0);
        for (size_t i = 0; i < dynamic->count; i++) {
            config_put(&restore->target_defaults, wire_string_from(dynamic->overrides[i].row->name),
                       dynamic->overrides[i].value, false);
        }
    }
    return restore_is_done(restore, new_name, error);
}

/* ---- Values in force ---- */

/* Returns the source's rules without the removals that some leader did not make. */
static struct topic_rules rules_in_force(const struct restore *restore,
                                         const struct cluster_topic *old)
{
    struct topic_rules rules = topic_rules_resolve(&(struct topic_facts){
        .own = &old->config, .defaults = &restore->backup->defaults, .has_archive = true});
    bool is_own = topic_config_override(&old->config, POLICY_CONFIG) != NULL;
    if (!is_own && !rules.compacts && count_compacted(restore, old) > 0) {
        rules.expires = false;
    }
    if (!is_own || rules.tier.is_enabled) {
        rules.compacts &= was_compacted(restore, old);
    }
    rules.tiers = rules.tier.is_enabled && !rules.compacts && !rules.delays;
    return rules;
}

/* Returns the override that gives the topic the source's policy, or NULL if it needs none. */
static const char *policy_override(const struct restore *restore, const struct topic_rules *source,
                                   const char *own)
{
    const char *policy = own != NULL ? own : config_value(&restore->target_defaults, POLICY_CONFIG);
    bool is_equal = policy != NULL && (strstr(policy, "compact") != NULL) == source->compacts &&
                    (strstr(policy, "delete") != NULL) == source->expires;
    return is_equal ? own : topic_policy_text(source->compacts, source->expires);
}

static bool is_idle_tier_config(const struct restore *restore, const struct topic_rules *source,
                                const struct topic_config_row *row)
{
    bool is_of_tier = topic_config_traits_of(row).is_local && strcmp(row->name, INSYNC_CONFIG) != 0;
    bool keeps_tier_off = strcmp(row->name, TIER_CONFIG) == 0 && !source->tier.is_enabled;
    return is_of_tier && !(restore->target_has_archive && (source->tiers || keeps_tier_off));
}

/* Returns NULL where the topic follows the target's default. */
static const char *override_of(const struct restore *restore, const struct cluster_topic *old,
                               const struct topic_rules *source, const struct topic_config_row *row)
{
    const char *own = topic_config_override_of(&old->config, row);
    const char *inherited = topic_config_override_of(&restore->backup->defaults, row);
    if (strcmp(row->name, POLICY_CONFIG) == 0) {
        return knows_defaults(restore) ? policy_override(restore, source, own) : own;
    }
    int64_t factor = restore->wishes->replication_factor;
    const char **value = own != NULL ? &own : &inherited;
    if (strcmp(row->name, INSYNC_CONFIG) == 0 && *value != NULL && factor > 0 &&
        factor < strtol(*value, NULL, 10)) {
        *value = number_text(restore, factor); /* it must not exceed the new replication factor */
    }
    if (own != NULL || inherited == NULL) {
        return own;
    }
    return is_idle_tier_config(restore, source, row) ||
                   config_has_value(&restore->target_defaults, row->name, inherited)
               ? NULL
               : inherited;
}

/* Tells of each config once, because all topics have the same defaults. */
static void announce(struct restore *restore, const char *topic, size_t position, const char *value,
                     const char *own)
{
    if ((restore->announced_configs >> position & 1) == 0) {
        restore->announced_configs |= UINT64_C(1) << position;
        (void)tool_fail("%s gets the override %s=\"%s\", because %s \"%s\" would change how it "
                        "works; further topics are not named",
                        topic, topic_config_row(position)->name, value,
                        own != NULL ? "here its own" : "this cluster's default",
                        tool_shown(own != NULL ? own : restore->target_defaults.values[position]));
    }
}

struct topic_settings restore_wished_configs(const struct restore *restore,
                                             const struct restored_topic *topic)
{
    const struct restore_wishes *wishes = restore->wishes;
    const struct topic_rules source = rules_in_force(restore, topic->old);
    struct topic_settings settings = {
        .configs = admin_allocate(restore->admin,
                                  topic_config_row_count() + (size_t)wishes->config_count + 1,
                                  sizeof *settings.configs)};
    for (; settings.config_count < wishes->config_count; settings.config_count++) {
        settings.configs[settings.config_count] = wishes->configs[settings.config_count];
    }
    bool is_small = source.retention.bytes >= 0 && source.retention.bytes <= wishes->tier_bytes;
    if (wishes->tier_bytes > 0 && !is_small && !source.compacts && !source.delays &&
        source.tier.copies && count_compacted(restore, topic->old) == 0) {
        add_config(&settings, TIER_CONFIG, "true");
        add_config(&settings, "local.retention.bytes", number_text(restore, wishes->tier_bytes));
    }
    return settings;
}

struct topic_settings restore_settings(struct restore *restore, const struct restored_topic *topic)
{
    const struct cluster_topic *old = topic->old;
    const struct topic_rules source = rules_in_force(restore, old);
    struct topic_settings settings = restore_wished_configs(restore, topic);
    for (size_t i = 0; i < topic_config_row_count(); i++) {
        const struct topic_config_row *row = topic_config_row(i);
        const struct topic_config_traits traits = topic_config_traits_of(row);
        const char *own = topic_config_override_of(&old->config, row);
        const char *value = override_of(restore, old, &source, row);
        bool is_carried =
            !traits.marks_copy && (!traits.needs_name || strcmp(topic->name, old->name) == 0);
        if (value != NULL && is_carried && add_config(&settings, row->name, value) &&
            value != own) {
            announce(restore, topic->name, i, value, own);
        }
    }
    int64_t factor = restore->wishes->replication_factor;
    settings.partition_count = (int32_t)old->partition_count;
    settings.replication_factor =
        (int16_t)(factor > 0 ? factor
                             : topics_safe_replication_factor(
                                   restore->admin,
                                   (int32_t)cluster_partition_replication_factor(old->partitions)));
    return settings;
}

/* ---- A manifest without defaults ---- */

/* Returns the copy's cleanup.policy without the parts that its source lacked, or NULL if it has
 * none.  No part is ever added, because it would delete by the limits of the target. */
static const char *narrowed_policy(const struct restore *restore, const struct cluster_topic *old,
                                   const struct topic_rules *copy)
{
    const struct topic_facts facts = {
        .own = &old->config, .defaults = &restore->backup->defaults, .has_archive = true};
    const struct topic_rules source = topic_rules_resolve(&facts);
    bool is_own = topic_config_override(facts.own, POLICY_CONFIG) != NULL;
    bool is_recorded = is_own || topic_config_override(facts.defaults, POLICY_CONFIG) != NULL;
    bool compacts = copy->needs_keys && was_compacted(restore, old) &&
                    (is_recorded ? source.compacts : !source.tier.is_enabled && !source.delays);
    /* A size limit that counts on compaction would delete more without it. */
    bool expires = copy->expires && (compacts == copy->needs_keys || copy->retention.bytes < 0);
    if (is_own && !copy->tier.is_enabled) {
        return NULL;
    }
    if (is_recorded) {
        expires &= source.expires;
    } else {
        /* A target that compacts too presumably has the config file of the source. */
        expires &= copy->needs_keys || copy->delays || !was_compacted(restore, old);
    }
    return compacts == copy->needs_keys && expires == copy->expires
               ? NULL
               : topic_policy_text(compacts, expires);
}

/* A policy from --config stays, also when an earlier run has set it. */
bool restore_narrow_policies(struct restore *restore)
{
    if (knows_defaults(restore)) {
        return true;
    }
    const struct topic_config_row *row = topic_config_find(POLICY_CONFIG, strlen(POLICY_CONFIG));
    const struct config_values *all = restore_read_configs(restore);
    for (int32_t i = 0; all != NULL && i < restore->topic_count; i++) {
        const struct restored_topic *topic = &restore->topics[i];
        const struct config_values *copy =
            &all[restore_find(restore, topic) - restore->admin->topics];
        const struct topic_rules rules = config_rules(copy);
        const char *old_value = topic_config_override_of(&topic->old->config, row);
        bool is_unchanged = old_value != NULL
                                ? config_has_value(copy, POLICY_CONFIG, old_value)
                                : (copy->overrides >> (row - topic_config_row(0)) & 1) == 0;
        const struct config_change policy = {POLICY_CONFIG,
                                             narrowed_policy(restore, topic->old, &rules)};
        if (policy.value == NULL || !is_unchanged ||
            has_config(restore->wishes->configs, restore->wishes->config_count, POLICY_CONFIG)) {
            continue;
        }
        if (!restore_is_done(restore, topic->name,
                             configs_change_topic(restore->admin, topic->name, &policy, 1))) {
            return false;
        }
        (void)tool_fail("%s: %s is now \"%s\", because \"%s\" may delete records that the source "
                        "kept: set the policy that you want",
                        topic->name, POLICY_CONFIG, policy.value,
                        topic_policy_text(rules.needs_keys, rules.expires));
    }
    return all != NULL;
}
