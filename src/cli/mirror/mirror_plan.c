/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_plan.c -- gives each chosen topic of the source a mirror topic with the same partitions
 * and configs.
 */
#include "cli/mirror/mirror.h"

#include "cli/client/partitions.h"
#include "cli/client/topics.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"

#include <stdio.h>
#include <string.h>

/* ---- Configs ---- */

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* A topic also gets the value that it has from the source's brokers, where the target's differs.
 * Otherwise a longer default retention would be lost.  A compaction that has no effect in the
 * source is not copied. */
static int32_t find_changes(const struct mirror_topic *topic, const struct config_values *from,
                            const struct config_values *to,
                            struct config_change changes[TOPIC_CONFIG_ROWS_MAX])
{
    int32_t count = 0;
    for (size_t i = 0; i < topic_config_row_count(); i++) {
        const struct topic_config_row *row = topic_config_row(i);
        const char *value = from->values[i];
        if (value != NULL && !topic->is_compacted && strcmp(row->name, "cleanup.policy") == 0) {
            value = topic_policy_text(false, config_rules(from).expires);
        }
        bool is_override = (from->overrides >> i & 1) != 0;
        bool is_set = (to->overrides >> i & 1) != 0;
        bool differs =
            value != NULL && (to->values[i] == NULL || strcmp(value, to->values[i]) != 0);
        const struct topic_config_traits traits = topic_config_traits_of(row);
        bool is_removed = value == NULL && is_set && traits.is_extension;
        if (!traits.is_local &&
            (is_removed ||
             (is_override ? differs || !is_set : differs && (row->honoured || is_set)))) {
            changes[count++] = (struct config_change){row->name, value};
        }
    }
    return count;
}

/* Remote segments hold compaction up, whatever the configs say.  Returns false when the source
 * cannot tell now. */
static bool learn_compaction(struct mirror *mirror, struct mirror_topic *topic,
                             const struct config_values *from)
{
    const struct topic_rules rules = config_rules(from);
    bool has_remote = false;
    if (rules.compacts && rules.tier.is_enabled) {
        struct partition_set partitions = {0};
        partition_set_add_topic(&mirror->source, &partitions, topic->from);
        if (!partitions_try_has_remote(&mirror->source, &partitions, &has_remote)) {
            mirror_wait(mirror, "%s: the source does not list its tiered offsets",
                        topic->from->name);
            return false;
        }
    }
    topic->is_compacted = rules.compacts && !has_remote;
    return true;
}

static void copy_configs(struct mirror *mirror, const struct mirror_topic *topic,
                         const struct config_values *from, const struct config_values *to)
{
    struct config_change changes[TOPIC_CONFIG_ROWS_MAX];
    const char *name = topic->from->name;
    int32_t count = find_changes(topic, from, to, changes);
    if (count > 0 && mirror->only_reads) {
        mirror_fail(mirror, "%s: the config %s is not that of the source", name, changes->name);
    } else if (count > 0) {
        int16_t error = configs_change_topic(mirror->target, name, changes, count);
        if (error != WIRE_ERROR_NONE) {
            mirror_take_error(mirror, mirror->target, name, error, mirror->target->error);
        }
    }
}

/* ---- Topics and partitions ---- */

/* Creates the topic, or its missing partitions.  Returns whether the target has changed. */
static bool grow(struct mirror *mirror, const struct mirror_topic *topic)
{
    const struct admin_topic *from = topic->from;
    if (mirror->only_reads) {
        mirror_fail(mirror, "%s: the number of partitions is %d in the target and %d in the source",
                    from->name, topic->to != NULL ? topic->to->partition_count : 0,
                    from->partition_count);
        return false;
    }
    int16_t error =
        topic->to != NULL
            ? topics_add_partitions(mirror->target, from->name, from->partition_count, false)
            : mirror_topic_create(mirror->target, from->name, topic->origin, from->partition_count,
                                  (int16_t)mirror->replication_factor, NULL, 0);
    if (error != WIRE_ERROR_NONE) {
        mirror_take_error(mirror, mirror->target, from->name, error, mirror->target->error);
    } else if (!mirror->target->options->json) {
        progress_end();
        printf("mirroring %s with %d partition%s\n", tool_shown(from->name), from->partition_count,
               from->partition_count == 1 ? "" : "s");
        fflush(stdout);
    }
    return error == WIRE_ERROR_NONE;
}

static bool is_of_source(const struct mirror *mirror, const char *origin)
{
    return origin != NULL && begins_with(origin, mirror->source.cluster_id) &&
           origin[strlen(mirror->source.cluster_id)] == '/';
}

/* Returns whether the target's topic of the same name is the mirror of this one, and goes on. */
static bool is_mirror_of(struct mirror *mirror, struct mirror_topic *topic,
                         const struct config_values *to)
{
    const char *name = topic->from->name;
    const char *origin = config_value(to, MIRROR_SOURCE_CONFIG);
    if (to->error != WIRE_ERROR_NONE) {
        mirror_take_error(mirror, mirror->target, name, to->error, admin_error_text(to->error));
    } else if (!is_of_source(mirror, origin)) {
        mirror_fail(mirror,
                    "%s is left out, because the target's topic of that name %s: delete that "
                    "topic, or add --exclude %s",
                    name,
                    origin != NULL ? "mirrors another source" : "is promoted or was never a mirror",
                    name);
    } else if (config_value(to, MIRROR_ERROR_CONFIG) != NULL) {
        mirror_report_stop(mirror, name, config_value(to, MIRROR_ERROR_CONFIG));
    } else if (strcmp(origin, topic->origin) != 0) {
        mirror_stop(mirror, topic,
                    "the source has deleted the topic and made another with its name");
    } else {
        return true;
    }
    return false;
}

/* Returns whether the target has changed. */
static bool pair_topic(struct mirror *mirror, struct mirror_topic *topic,
                       const struct config_values *from, const struct config_values *targets,
                       bool may_grow)
{
    const char *name = topic->from->name;
    topic->to = admin_find_topic(mirror->target, wire_string_from(name));
    const struct config_values *to =
        topic->to != NULL ? &targets[topic->to - mirror->target->topics] : NULL;
    if (from->error != WIRE_ERROR_NONE) {
        mirror_take_error(mirror, &mirror->source, name, from->error,
                          admin_error_text(from->error));
        return false;
    }
    if (uuid_is_zero(&topic->from->id) || topic->from->partition_count == 0) {
        mirror_wait(mirror, "%s has no id or no partitions in the source", name);
        return false;
    }
    if (to != NULL && !is_mirror_of(mirror, topic, to)) {
        return false;
    }
    if (to == NULL || topic->to->partition_count < topic->from->partition_count) {
        if (!may_grow) {
            mirror_wait(mirror, "%s lacks partitions in the target", name);
        }
        return may_grow && grow(mirror, topic);
    }
    topic->is_copied = learn_compaction(mirror, topic, from);
    if (topic->is_copied) {
        copy_configs(mirror, topic, from, to);
    }
    return false;
}

/* Loads the metadata of one side, and the configs of its chosen topics.  Returns NULL after a
 * failure. */
static const struct config_values *load(struct mirror *mirror, struct admin_client *side)
{
    side->is_refused = false; /* certificates and passwords may be renewed while the mirror runs */
    const struct config_values *configs = NULL;
    if (admin_reload(side) || admin_load_metadata(side)) {
        const struct topic_list chosen = mirror_choice_list(&mirror->choice, side);
        configs = configs_of_topics(side, &chosen);
    }
    if (configs == NULL) {
        mirror_wait(mirror, "the %s: %s", side == mirror->target ? "target" : "source",
                    side->error);
    }
    return configs;
}

/* Returns whether the target has changed. */
static bool pair_topics(struct mirror *mirror, const struct config_values *sources,
                        const struct config_values *targets, bool may_grow)
{
    struct admin_client *source = &mirror->source;
    size_t origin_bytes = strlen(source->cluster_id) + sizeof "/" + UUID_TEXT_LENGTH;
    bool has_grown = false;
    mirror->topics = admin_allocate(source, (size_t)source->topic_count, sizeof *mirror->topics);
    for (int32_t i = 0; i < source->topic_count && !progress_is_interrupted(); i++) {
        char id[UUID_TEXT_LENGTH + 1];
        char *origin = admin_allocate(source, origin_bytes, 1);
        snprintf(origin, origin_bytes, "%s/%s", source->cluster_id,
                 uuid_format(&source->topics[i].id, id));
        mirror->topics[i] = (struct mirror_topic){.from = &source->topics[i], .origin = origin};
        if (mirror_choice_has(&mirror->choice, &source->topics[i])) {
            has_grown |= pair_topic(mirror, &mirror->topics[i], &sources[i], targets, may_grow);
        }
    }
    return has_grown;
}

/* The target keeps such a topic.  The source may only be hiding it, so the topic is not stopped. */
static void report_missing(struct mirror *mirror, const struct config_values *targets)
{
    const struct admin_client *target = mirror->target;
    const struct names *names = &mirror->choice.names;
    for (size_t i = 0; i < names->count + (size_t)target->topic_count; i++) {
        size_t position = i - names->count;
        const char *name = i < names->count ? names->items[i] : target->topics[position].name;
        const struct admin_topic *found = admin_find_topic(&mirror->source, wire_string_from(name));
        if ((i < names->count ||
             is_of_source(mirror, config_value(&targets[position], MIRROR_SOURCE_CONFIG))) &&
            (found == NULL || found->is_internal)) {
            mirror_fail(
                mirror,
                "%s is left out, because the source has no such topic, or keeps it to itself",
                name);
        }
    }
}

/* Both clients sort their topics by name, so a pair has the same position in both sets. */
static void pair_partitions(struct mirror *mirror)
{
    struct admin_client *source = &mirror->source;
    mirror->partitions =
        admin_allocate(source, (size_t)source->partition_count, sizeof *mirror->partitions);
    for (int32_t i = 0; i < source->topic_count; i++) {
        struct mirror_topic *topic = &mirror->topics[i];
        topic->partitions = &mirror->partitions[mirror->partition_count];
        mirror->topic_count += topic->is_copied;
        for (int32_t j = 0; topic->is_copied && j < topic->from->partition_count; j++) {
            mirror->partitions[mirror->partition_count++] =
                (struct mirror_partition){.topic = topic,
                                          .from = &topic->from->partitions[j],
                                          .to = &topic->to->partitions[j]};
            partition_set_add(source, &mirror->source_partitions, &topic->from->partitions[j]);
            partition_set_add(mirror->target, &mirror->target_partitions,
                              &topic->to->partitions[j]);
        }
    }
}

bool mirror_plan(struct mirror *mirror)
{
    mirror->topic_count = mirror->partition_count = 0;
    mirror->source_partitions = mirror->target_partitions = (struct partition_set){0};
    const struct config_values *sources = load(mirror, &mirror->source);
    const struct config_values *targets = sources != NULL ? load(mirror, mirror->target) : NULL;
    if (targets != NULL && pair_topics(mirror, sources, targets, true)) {
        targets = load(mirror, mirror->target);
        if (targets != NULL) {
            pair_topics(mirror, sources, targets, false);
        }
    }
    if (targets == NULL || progress_is_interrupted()) {
        mirror_wait(mirror, "interrupted");
        return false;
    }
    report_missing(mirror, targets);
    pair_partitions(mirror);
    return true;
}
