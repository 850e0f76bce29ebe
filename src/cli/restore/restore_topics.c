/* SPDX-License-Identifier: Apache-2.0
 *
 * restore_topics.c -- chooses, creates and promotes the topics of a restore; see restore.h.
 */
#include "cli/restore/restore.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* A promoted topic looks like any other.  So the topic that is promoted last gets this note before
 * the first, and tells a second run that nothing else is left to do. */
#define PROMOTING_NOTE "the restore has only the promotion left; run it again"
#define DELAY_TARGET_CONFIG "delay.target"

bool restore_is_done(const struct restore *restore, const char *subject, int16_t error)
{
    return error == WIRE_ERROR_NONE || tool_refuse("%s: %s", subject, restore->admin->error);
}

const struct admin_topic *restore_find(const struct restore *restore,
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

const struct config_values *restore_read_configs(struct restore *restore)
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

/* ---- The choice ---- */

/* Returns NULL unless the mirror.source is that of a restore. */
static const char *backup_name_of(struct admin_client *admin, const char *source)
{
    if (source == NULL ||
        strncmp(source, TOPIC_RESTORE_PREFIX, strlen(TOPIC_RESTORE_PREFIX)) != 0) {
        return NULL;
    }
    source += strlen(TOPIC_RESTORE_PREFIX);
    return admin_copy_string(admin, (struct wire_string){source, (int32_t)strcspn(source, "/")});
}

bool restore_find_unfinished(struct admin_client *admin, const char *topic, const char **name)
{
    struct topic_list topics = admin_new_topic_list(admin);
    for (int32_t i = 0; i < admin->topic_count; i++) {
        if (topic == NULL || strcmp(topic, admin->topics[i].name) == 0) {
            topics.items[topics.count++] = &admin->topics[i];
        }
    }
    const struct config_values *configs = configs_of_topics(admin, &topics);
    for (int32_t i = 0; configs != NULL && *name == NULL && i < admin->topic_count; i++) {
        *name = backup_name_of(admin, config_value(&configs[i], MIRROR_SOURCE_CONFIG));
    }
    return configs != NULL || admin_report(admin) == TOOL_DONE;
}

static bool add_topic(struct restore *restore, const struct cluster_topic *old, const char *name)
{
    uint32_t listed = 0;
    char id[UUID_TEXT_LENGTH + 1];
    for (uint32_t i = 0; i < old->partition_count; i++) {
        listed += restore_old_partition(restore, old, i) != NULL;
    }
    if (listed < old->partition_count) {
        return listed == 0 || tool_refuse("the backup lacks partitions of topic %s", old->name);
    }
    struct restored_topic *topic = &restore->topics[restore->topic_count++];
    *topic = (struct restored_topic){.old = old, .name = name};
    snprintf(topic->source, sizeof topic->source, TOPIC_RESTORE_PREFIX "%.*s/%s",
             restore->manifest->name.length, restore->manifest->name.data,
             uuid_format(&old->id, id));
    map_put_bytes(&restore->topics_by_old_name, old->name, old->name_length, topic);
    return true;
}

static bool refuse_topic(const struct restore *restore, const char *name, const char *source)
{
    const char *backup = backup_name_of(restore->admin, source);
    if (backup != NULL) {
        tool_fail("topic %s belongs to another, unfinished restore from backup %s: repeat that "
                  "one, or delete its topics",
                  name, backup);
    } else if (restore->is_whole) {
        tool_fail("the cluster is not empty: it has topic %s; nothing was changed", name);
    } else {
        tool_fail("topic %s exists already: choose another name with --as", name);
    }
    return false;
}

/* The target has probably received the records that waited at the time of the back-up. */
static bool check_delay_target(const struct restore *restore, const struct restored_topic *topic)
{
    const char *target = topic_config_text(&topic->old->config, DELAY_TARGET_CONFIG);
    bool is_confirmed = false;
    for (int32_t i = 0; i < restore->wishes->config_count; i++) {
        is_confirmed |= strcmp(restore->wishes->configs[i].name, DELAY_TARGET_CONFIG) == 0;
    }
    if (is_confirmed || topic->exists || strcmp(topic->name, topic->old->name) != 0 ||
        admin_find_topic(restore->admin, wire_string_from(target)) == NULL) {
        return true;
    }
    return tool_refuse(
        "%s would forward all messages that waited at the time of the backup, and %s "
        "may have them already: confirm that with --config delay.target=%s, or "
        "restore a copy that forwards nothing with --as",
        topic->name, target, target);
}

static bool check_cluster(struct restore *restore, const struct config_values *configs)
{
    struct admin_client *admin = restore->admin;
    for (int32_t i = 0; i < restore->topic_count; i++) {
        struct restored_topic *topic = &restore->topics[i];
        const struct admin_topic *found = restore_find(restore, topic);
        const struct config_values *own = found != NULL ? &configs[found - admin->topics] : NULL;
        topic->exists = own != NULL && config_has_value(own, MIRROR_SOURCE_CONFIG, topic->source);
        topic->is_tiered = topic->exists && config_rules(own).tier.is_enabled;
        restore->is_promoting =
            topic->exists && config_has_value(own, MIRROR_ERROR_CONFIG, PROMOTING_NOTE);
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
        return tool_refuse("the backup has no topic %s", name);
    }
    const struct config_values *configs = restore_read_configs(restore);
    return configs != NULL && check_cluster(restore, configs) &&
           (restore->is_whole || check_delay_target(restore, restore->topics));
}

/* ---- Creation ---- */

static uint32_t exclusions_of(struct topic_settings settings)
{
    struct config_values own = {0};
    for (int32_t i = 0; i < settings.config_count; i++) {
        config_put(&own, wire_string_from(settings.configs[i].name), settings.configs[i].value,
                   true);
    }
    return topic_conflict_exclusions(config_rules(&own).conflicts);
}

/* Brokers excuse the conflicts of a mirror topic, so an ordinary topic tests --config.  It lacks
 * the inherited configs of a tier, which yield to --config as they did as defaults. */
static int16_t check_changes(const struct restore *restore, const struct restored_topic *topic)
{
    struct restore trial = *restore;
    trial.target_has_archive = false;
    trial.announced_configs = UINT64_MAX;
    const struct topic_settings changed = restore_settings(&trial, topic);
    trial.wishes = &(struct restore_wishes){.replication_factor = changed.replication_factor};
    const struct topic_settings original = restore_settings(&trial, topic);
    bool is_excused = (exclusions_of(changed) & ~exclusions_of(original)) == 0 &&
                      topics_create_one(restore->admin, topic->name, &original, true) ==
                          WIRE_ERROR_INVALID_CONFIG;
    return (int16_t)(is_excused ? WIRE_ERROR_NONE
                                : topics_create_one(restore->admin, topic->name, &changed, true));
}

/* Applies the options of this run to the topic of an earlier one. */
static bool adjust(struct restore *restore, const struct restored_topic *topic)
{
    int64_t wanted = restore->wishes->replication_factor;
    int32_t replicas = restore_find(restore, topic)->partitions->replicas.count;
    if (wanted > 0 && wanted != replicas) {
        return tool_refuse("%s: an earlier run has given it the replication factor %d: delete the "
                           "topic, or leave --replication-factor out",
                           topic->name, replicas);
    }
    const struct topic_settings wished = restore_wished_configs(restore, topic);
    for (int32_t i = 0; topic->is_tiered && i < wished.config_count; i++) {
        if (strcmp(wished.configs[i].name, "remote.storage.enable") == 0 &&
            strcasecmp(wished.configs[i].value, "true") != 0) {
            return tool_refuse("%s: an earlier run has tiered it, and its remote records would be "
                               "lost: delete the topic first",
                               topic->name);
        }
    }
    return wished.config_count == 0 ||
           restore_change_configs(restore, topic->name, CONFIG_RESOURCE_TOPIC,
                                  wire_string_from(topic->name), wished.configs,
                                  wished.config_count);
}

static bool create(struct restore *restore, struct restored_topic *topic)
{
    struct topic_settings settings = topic->settings = restore_settings(restore, topic);
    int16_t error = WIRE_ERROR_NONE;
    if (restore->wishes->config_count > 0) {
        error = check_changes(restore, topic);
    }
    if (error == WIRE_ERROR_NONE) {
        settings.configs[settings.config_count++] =
            (struct config_change){MIRROR_SOURCE_CONFIG, topic->source};
        error =
            topics_create_one(restore->admin, topic->name, &settings, restore->wishes->is_dry_run);
    }
    if (error == WIRE_ERROR_INVALID_REPLICATION_FACTOR || error == WIRE_ERROR_INVALID_CONFIG) {
        admin_fail(restore->admin, "%s (%s sets another)", restore->admin->error,
                   error == WIRE_ERROR_INVALID_CONFIG ? "--config" : "--replication-factor");
    }
    return restore_is_done(restore, topic->name, error);
}

bool restore_await_topics(struct restore *restore)
{
    struct admin_client *admin = restore->admin;
    int64_t deadline_ms = units_monotonic_ms() + admin->options->timeout_ms;
    int32_t known = 0;
    while (admin_connect(admin)) {
        for (known = 0; known < restore->topic_count &&
                        restore_find(restore, &restore->topics[known]) != NULL;) {
            known++;
        }
        if (known == restore->topic_count) {
            return true;
        }
        if (!admin_refresh(admin, deadline_ms)) {
            return tool_refuse("the cluster does not show topic %s", restore->topics[known].name);
        }
    }
    return false;
}

bool restore_create_topics(struct restore *restore)
{
    bool has_defaults = false;
    for (int32_t i = 0; i < restore->topic_count; i++) {
        struct restored_topic *topic = &restore->topics[i];
        progress_show("creating topic %d of %d", i + 1, restore->topic_count);
        if (!topic->exists && !has_defaults && !restore_read_defaults(restore, topic->name)) {
            return false;
        }
        has_defaults |= !topic->exists;
        if (!(topic->exists ? adjust(restore, topic) : create(restore, topic))) {
            return false;
        }
    }
    return restore->wishes->is_dry_run ||
           (restore_await_topics(restore) && restore_narrow_policies(restore));
}

/* ---- Promotion ---- */

static bool needs_promotion(const struct restore *restore, const struct restored_topic *topic)
{
    return topic->exists || !restore->is_promoting;
}

bool restore_promote(struct restore *restore)
{
    struct admin_client *admin = restore->admin;
    struct partition_set partitions = {0};
    for (int32_t i = 0; i < admin->topic_count; i++) {
        const struct restored_topic *topic = find_restored(restore, admin->topics[i].name);
        if (topic != NULL && needs_promotion(restore, topic)) {
            partition_set_add_topic(admin, &partitions, &admin->topics[i]);
        }
    }
    const struct offset_range *ranges = partitions_try_ranges(admin, &partitions, NULL);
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
        if (needs_promotion(restore, topic) &&
            !restore_is_done(restore, topic->name,
                             mirror_topic_promote(restore->admin, topic->name))) {
            return false;
        }
    }
    mirror_topics_await_aborts(admin, &partitions, ranges);
    return true;
}
