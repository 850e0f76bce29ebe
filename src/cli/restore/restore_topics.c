/* SPDX-License-Identifier: Apache-2.0
 *
 * restore_topics.c -- chooses, creates and promotes the topics of a restore; see restore.h.
 */
#include "cli/client/partitions.h"
#include "cli/client/topics.h"
#include "cli/restore/restore.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SOURCE_PREFIX "backup:"
#define POLICY_CONFIG "cleanup.policy"
/* A promoted topic looks like any other.  So the topic that is promoted last gets this note before
 * the first, and tells a second run that nothing else is left to do. */
#define PROMOTING_NOTE "the restore has only the promotion left; run it again"

bool restore_is_done(const struct restore *restore, const char *subject, int16_t error)
{
    return error == WIRE_ERROR_NONE ||
           tool_fail("%s: %s", subject, restore->admin->error) == TOOL_DONE;
}

static const struct admin_topic *find(const struct restore *restore,
                                      const struct restored_topic *topic)
{
    return admin_find_topic(restore->admin, wire_string_from(topic->name));
}

/* Returns the topic that gets this name, or NULL.  Only a single topic can get a new name. */
static const struct restored_topic *find_restored(const struct restore *restore, const char *name)
{
    if (restore->is_whole) {
        return map_get_bytes(&restore->topics_by_old_name, name, strlen(name));
    }
    return strcmp(restore->topics->name, name) == 0 ? restore->topics : NULL;
}

/* Returns the configs of the restored topics that exist, or NULL after a message. */
static const struct config_values *read_configs(struct restore *restore)
{
    struct admin_client *admin = restore->admin;
    struct topic_list topics = admin_new_topic_list(admin);
    for (int32_t i = 0; i < admin->topic_count; i++) {
        if (find_restored(restore, admin->topics[i].name) != NULL) {
            topics.items[topics.count++] = &admin->topics[i];
        }
    }
    const struct config_values *configs = configs_of_topics(admin, &topics);
    for (int32_t i = 0; configs != NULL && i < topics.count; i++) {
        int16_t error = configs[topics.items[i] - admin->topics].error;
        if (error != WIRE_ERROR_NONE) {
            tool_fail("%s: %s", topics.items[i]->name, admin_error_text(error));
            return NULL;
        }
    }
    if (configs == NULL) {
        admin_report(admin);
    }
    return configs;
}

static bool has_value(const struct config_values *configs, const char *name, const char *value)
{
    return config_value(configs, name) != NULL && strcmp(config_value(configs, name), value) == 0;
}

/* ---- The choice ---- */

static bool add_topic(struct restore *restore, const struct cluster_topic *old, const char *name)
{
    uint32_t listed = 0;
    char id[UUID_TEXT_LENGTH + 1];
    for (uint32_t i = 0; i < old->partition_count; i++) {
        listed += manifest_find(restore->manifest, old->partitions[i].raft_group_id) != NULL;
    }
    if (listed < old->partition_count) {
        return listed == 0 ||
               tool_fail("the back-up lacks partitions of topic %s", old->name) == TOOL_DONE;
    }
    struct restored_topic *topic = &restore->topics[restore->topic_count++];
    *topic = (struct restored_topic){.old = old, .name = name};
    snprintf(topic->source, sizeof topic->source, SOURCE_PREFIX "%.*s/%s",
             restore->manifest->name.length, restore->manifest->name.data,
             uuid_format(&old->id, id));
    map_put_bytes(&restore->topics_by_old_name, old->name, old->name_length, topic);
    return true;
}

static bool refuse_topic(const struct restore *restore, const char *name, const char *source)
{
    if (source != NULL && strncmp(source, SOURCE_PREFIX, strlen(SOURCE_PREFIX)) == 0) {
        source += strlen(SOURCE_PREFIX);
        tool_fail("topic %s belongs to another, unfinished restore from back-up %.*s: repeat that "
                  "one, or delete its topics",
                  name, (int)strcspn(source, "/"), source);
    } else if (restore->is_whole) {
        tool_fail("the cluster is not empty: it has topic %s; nothing was changed", name);
    } else {
        tool_fail("topic %s exists already: choose another name with --as", name);
    }
    return false;
}

static bool check_cluster(struct restore *restore, const struct config_values *configs)
{
    struct admin_client *admin = restore->admin;
    for (int32_t i = 0; i < restore->topic_count; i++) {
        struct restored_topic *topic = &restore->topics[i];
        const struct admin_topic *found = find(restore, topic);
        const struct config_values *own = found != NULL ? &configs[found - admin->topics] : NULL;
        topic->exists = own != NULL && has_value(own, MIRROR_SOURCE_CONFIG, topic->source);
        restore->is_promoting =
            topic->exists && has_value(own, MIRROR_ERROR_CONFIG, PROMOTING_NOTE);
    }
    for (int32_t i = 0; !restore->is_promoting && i < admin->topic_count; i++) {
        const struct admin_topic *topic = &admin->topics[i];
        const struct restored_topic *restored = find_restored(restore, topic->name);
        if (restored != NULL ? !restored->exists : restore->is_whole && !topic->is_internal) {
            return refuse_topic(restore, topic->name,
                                config_value(&configs[i], MIRROR_SOURCE_CONFIG));
        }
    }
    return true;
}

bool restore_choose_topics(struct restore *restore, const char *name, const char *new_name)
{
    size_t position = 0;
    for (const struct cluster_topic *old;
         (old = cluster_topic_next(restore->old, &position)) != NULL;) {
        if (!old->is_internal && (name == NULL || strcmp(old->name, name) == 0) &&
            !add_topic(restore, old, new_name != NULL ? new_name : old->name)) {
            return false;
        }
    }
    if (name != NULL && restore->topic_count == 0) {
        return tool_fail("the back-up has no topic %s", name) == TOOL_DONE;
    }
    const struct config_values *configs = read_configs(restore);
    return configs != NULL && check_cluster(restore, configs);
}

/* ---- Creation ---- */

static bool is_carried(const struct restored_topic *topic, const struct topic_config_row *row,
                       const struct config_change *changes, int32_t change_count)
{
    const struct topic_config_traits traits = topic_config_traits_of(row);
    bool is_carried =
        !traits.marks_copy && (!traits.needs_name || strcmp(topic->name, topic->old->name) == 0);
    for (int32_t i = 0; i < change_count; i++) {
        is_carried = is_carried && strcmp(changes[i].name, row->name) != 0;
    }
    return is_carried;
}

static struct topic_settings settings_of(struct restore *restore,
                                         const struct restored_topic *topic,
                                         const struct config_change *changes, int32_t change_count)
{
    const struct cluster_topic *old = topic->old;
    struct config_change *configs =
        admin_allocate(restore->admin, old->config.count + (size_t)change_count, sizeof *configs);
    int32_t count = 0;
    for (size_t i = 0; i < old->config.count; i++) {
        const struct topic_config_override *set = &old->config.overrides[i];
        if (is_carried(topic, set->row, changes, change_count)) {
            configs[count++] = (struct config_change){set->row->name, set->value};
        }
    }
    for (int32_t i = 0; i < change_count; i++) {
        configs[count++] = changes[i];
    }
    return (struct topic_settings){
        .partition_count = 1, .replication_factor = 1, .configs = configs, .config_count = count};
}

static int16_t validate(struct admin_client *admin, const char *name,
                        struct topic_settings settings)
{
    const struct topic_result *result =
        topics_create(admin, &admin->bootstrap, &name, 1, &settings, true);
    return (int16_t)(result == NULL ? WIRE_ERROR_NETWORK_EXCEPTION
                                    : admin_take_error(admin, result->error, result->message));
}

static uint32_t exclusions_of(struct topic_settings settings)
{
    struct config_values own = {0};
    for (int32_t i = 0; i < settings.config_count; i++) {
        config_put(&own, wire_string_from(settings.configs[i].name), settings.configs[i].value,
                   true);
    }
    return topic_conflict_exclusions(config_rules(&own).conflicts);
}

/* Brokers excuse the conflicts of a mirror topic, so an ordinary topic tests --config. */
static bool check_changes(struct restore *restore, const struct restored_topic *topic,
                          struct topic_settings changed)
{
    const struct topic_settings original = settings_of(restore, topic, NULL, 0);
    bool is_excused = (exclusions_of(changed) & ~exclusions_of(original)) == 0 &&
                      validate(restore->admin, topic->name, original) == WIRE_ERROR_INVALID_CONFIG;
    return is_excused ||
           restore_is_done(restore, topic->name, validate(restore->admin, topic->name, changed));
}

static bool create(struct restore *restore, const struct restored_topic *topic,
                   int16_t replication_factor, const struct config_change *changes,
                   int32_t change_count)
{
    const struct cluster_topic *old = topic->old;
    const struct topic_settings settings = settings_of(restore, topic, changes, change_count);
    if (change_count > 0 && !check_changes(restore, topic, settings)) {
        return false;
    }
    if (replication_factor == 0) {
        replication_factor = (int16_t)cluster_partition_replication_factor(old->partitions);
    }
    int16_t error = mirror_topic_create(restore->admin, topic->name, topic->source,
                                        (int32_t)old->partition_count, replication_factor,
                                        settings.configs, settings.config_count);
    if (error == WIRE_ERROR_INVALID_REPLICATION_FACTOR || error == WIRE_ERROR_INVALID_CONFIG) {
        admin_fail(restore->admin, "%s (%s sets another)", restore->admin->error,
                   error == WIRE_ERROR_INVALID_CONFIG ? "--config" : "--replication-factor");
    }
    return restore_is_done(restore, topic->name, error);
}

/* A broker may hear of a new topic late. */
static bool await_topics(struct restore *restore)
{
    struct admin_client *admin = restore->admin;
    int64_t deadline_ms = units_monotonic_ms() + admin->options->timeout_ms;
    int32_t known = 0;
    while (admin_connect(admin)) {
        for (known = 0;
             known < restore->topic_count && find(restore, &restore->topics[known]) != NULL;) {
            known++;
        }
        if (known == restore->topic_count) {
            return true;
        }
        if (!admin_refresh(admin, deadline_ms)) {
            return tool_fail("the cluster does not show topic %s", restore->topics[known].name) ==
                   TOOL_DONE;
        }
    }
    return false;
}

/* The answer reflects remote segments and config files too.  In the back-up of an older release it
 * can be that of an earlier back-up. */
static bool was_compacted(const struct restore *restore, const struct cluster_topic *old)
{
    bool is_compacted = true;
    for (uint32_t i = 0; i < old->partition_count; i++) {
        is_compacted &=
            manifest_find(restore->manifest, old->partitions[i].raft_group_id)->is_compacted;
    }
    return is_compacted;
}

/* Returns the copy's cleanup.policy without the parts that its source lacked, or NULL if it has
 * none.  No part is ever added, because it would delete by the limits of the target. */
static const char *narrowed_policy(const struct restore *restore, const struct cluster_topic *old,
                                   const struct topic_rules *copy)
{
    const struct topic_facts facts = {.own = &old->config,
                                      .defaults = cluster_broker_config(restore->old, 0),
                                      .has_archive = true};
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
static bool narrow_policies(struct restore *restore, const struct config_change *changes,
                            int32_t change_count)
{
    const struct topic_config_row *row = topic_config_find(POLICY_CONFIG, strlen(POLICY_CONFIG));
    const struct config_values *all = read_configs(restore);
    for (int32_t i = 0; all != NULL && i < restore->topic_count; i++) {
        const struct restored_topic *topic = &restore->topics[i];
        const struct config_values *copy = &all[find(restore, topic) - restore->admin->topics];
        const struct topic_rules rules = config_rules(copy);
        const char *old_value = topic_config_override_of(&topic->old->config, row);
        bool is_unchanged = old_value != NULL
                                ? has_value(copy, POLICY_CONFIG, old_value)
                                : (copy->overrides >> (row - topic_config_row(0)) & 1) == 0;
        const struct config_change policy = {POLICY_CONFIG,
                                             narrowed_policy(restore, topic->old, &rules)};
        if (policy.value == NULL || !is_unchanged ||
            !is_carried(topic, row, changes, change_count)) {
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

bool restore_create_topics(struct restore *restore, int16_t replication_factor,
                           const struct config_change *changes, int32_t change_count)
{
    for (int32_t i = 0; i < restore->topic_count; i++) {
        progress_show("creating topic %d of %d", i + 1, restore->topic_count);
        if (!restore->topics[i].exists &&
            !create(restore, &restore->topics[i], replication_factor, changes, change_count)) {
            return false;
        }
    }
    return await_topics(restore) && narrow_policies(restore, changes, change_count);
}

/* ---- Retention ---- */

/* Sets *is_exceeded when a partition begins with a record that is older than the limit. */
static bool check_age(struct admin_client *admin, const struct admin_topic *topic, int64_t limit_ms,
                      bool *is_exceeded)
{
    struct partition_set partitions = {0};
    struct offset_range *ranges;
    int64_t *firsts;
    int64_t *first_kept;
    partition_set_add_topic(admin, &partitions, topic);
    if (!partitions_list_ranges(admin, &partitions, &ranges) ||
        !partitions_search_time(admin, &partitions, ranges, 0, &firsts) ||
        !partitions_search_time(admin, &partitions, ranges, units_now_ms() - limit_ms,
                                &first_kept)) {
        return false;
    }
    for (int32_t i = 0; i < partitions.count; i++) {
        *is_exceeded = *is_exceeded || first_kept[i] > firsts[i];
    }
    return true;
}

static bool exceeds_size(const struct restore *restore, const struct cluster_topic *old,
                         int64_t limit_bytes)
{
    bool is_exceeded = false;
    for (uint32_t i = 0; limit_bytes >= 0 && i < old->partition_count; i++) {
        const manifest_partition *partition =
            manifest_find(restore->manifest, old->partitions[i].raft_group_id);
        int64_t bytes = 0;
        for (size_t k = 0; k < manifest_object_count(partition); k++) {
            bytes += manifest_object_at(partition, k).batch_bytes;
        }
        is_exceeded = is_exceeded || bytes > limit_bytes;
    }
    return is_exceeded;
}

/* Tells what becomes of the records beyond one limit of a topic. */
static bool announce(struct restore *restore, const char *topic, const char *config, int64_t limit,
                     enum restore_expiry expiry)
{
    static const char *const outcomes[] = {
        [RESTORE_EXPIRY_STOPS] = "would delete restored records at once",
        [RESTORE_EXPIRY_KEEPS] = "would delete restored records, and is now -1",
        [RESTORE_EXPIRY_DELETES] = "deletes restored records from now on"};
    if (expiry == RESTORE_EXPIRY_KEEPS &&
        !restore_is_done(restore, topic,
                         configs_change_topic(restore->admin, topic,
                                              &(struct config_change){config, "-1"}, 1))) {
        return false;
    }
    (void)tool_fail("%s: %s=%lld %s", topic, config, (long long)limit, outcomes[expiry]);
    return true;
}

bool restore_check_retention(struct restore *restore, enum restore_expiry expiry)
{
    struct admin_client *admin = restore->admin;
    const struct config_values *all = await_topics(restore) ? read_configs(restore) : NULL;
    bool is_any = false;
    for (int32_t i = 0; all != NULL && i < restore->topic_count; i++) {
        const struct admin_topic *topic = find(restore, &restore->topics[i]);
        const struct topic_limits limits = config_rules(&all[topic - admin->topics]).retention;
        int64_t limit_ms = limits.ms;
        int64_t limit_bytes = limits.bytes;
        bool is_old = false;
        bool is_large = exceeds_size(restore, restore->topics[i].old, limit_bytes);
        if ((limit_ms >= 0 && limit_ms < units_now_ms() &&
             !check_age(admin, topic, limit_ms, &is_old)) ||
            (is_old && !announce(restore, topic->name, "retention.ms", limit_ms, expiry)) ||
            (is_large && !announce(restore, topic->name, "retention.bytes", limit_bytes, expiry))) {
            return false;
        }
        is_any = is_any || is_old || is_large;
    }
    if (is_any && expiry == RESTORE_EXPIRY_STOPS) {
        return tool_fail("add --expired keep to lift these limits, or --expired delete to let "
                         "retention run") == TOOL_DONE;
    }
    return all != NULL;
}

/* ---- Promotion ---- */

bool restore_promote(struct restore *restore)
{
    const struct config_change note = {MIRROR_ERROR_CONFIG, PROMOTING_NOTE};
    if (restore->topic_count > 1) {
        const char *last = restore->topics[restore->topic_count - 1].name;
        if (!restore_is_done(restore, last, configs_change_topic(restore->admin, last, &note, 1))) {
            return false;
        }
    }
    for (int32_t i = 0; i < restore->topic_count; i++) {
        const struct restored_topic *topic = &restore->topics[i];
        progress_show("promoting topic %d of %d", i + 1, restore->topic_count);
        if ((topic->exists || !restore->is_promoting) &&
            !restore_is_done(restore, topic->name,
                             mirror_topic_promote(restore->admin, topic->name))) {
            return false;
        }
    }
    return true;
}
