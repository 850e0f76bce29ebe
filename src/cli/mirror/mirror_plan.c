/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_plan.c -- gives each chosen topic of the source a mirror topic with the same partitions
 * and configs.
 */
#include "base/text.h"
#include "cli/mirror/mirror_steps.h"

#include "base/memory.h"
#include "cli/client/topics.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

/* ---- Topics and partitions ---- */

int16_t mirror_replication_factor(struct mirror *mirror, const struct admin_topic *from)
{
    if (mirror->replication_factor > 0) {
        return (int16_t)mirror->replication_factor;
    }
    int32_t factor = INT16_MAX; /* a partition has more replicas while it moves */
    for (int32_t i = 0; i < from->partition_count; i++) {
        factor = MIN(factor, from->partitions[i].replicas.count);
    }
    int16_t usual = topics_default_replication_factor(mirror->target, from->name);
    int32_t possible =
        MIN(topics_safe_replication_factor(mirror->target, factor), mirror->target->broker_count);
    if (MAX(possible, usual) < factor) {
        mirror_note(mirror,
                    "%s has %d replicas in the source and gets %d, because no more brokers run in "
                    "the target",
                    from->name, factor, MAX(possible, usual));
    }
    return (int16_t)(possible > MAX(usual, 1) ? possible : usual);
}

/* Creates the topic, or its missing partitions.  Returns whether the target has changed. */
static bool grow(struct mirror *mirror, const struct mirror_topic *topic)
{
    const struct admin_topic *from = topic->from;
    if (mirror->mode == MIRROR_VERIFIES) {
        mirror_fail(mirror, "%s: the number of partitions is %d in the target and %d in the source",
                    from->name, topic->to != NULL ? topic->to->partition_count : 0,
                    from->partition_count);
    }
    if (!mirror_writes(mirror)) {
        return false;
    }
    int16_t error =
        topic->to != NULL
            ? topics_add_partitions(mirror->target, from->name, from->partition_count, false)
            : mirror_topic_create(mirror->target, from->name, topic->origin, from->partition_count,
                                  mirror_replication_factor(mirror, from), NULL, 0);
    if (error != WIRE_ERROR_NONE) {
        mirror_take_error(mirror, mirror->target, from->name, error, mirror->target->error);
    } else if (!mirror->target->options->json) {
        progress_end();
        printf("mirroring %s with %d partition%s\n", tool_shown(from->name), from->partition_count,
               text_plural(from->partition_count));
        fflush(stdout);
    }
    return error == WIRE_ERROR_NONE;
}

static bool is_of_source(const struct mirror *mirror, const char *origin)
{
    return origin != NULL && text_begins_with(origin, mirror->source.cluster_id) &&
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
    } else if (origin == NULL) {
        mirror_origins_take(topic, config_value(to, MIRROR_PROMOTED_CONFIG));
        topic->is_owed = false;
        topic->is_ordinary = true; /* mirror_check() judges it */
    } else if (!is_of_source(mirror, origin)) {
        topic->is_owed = false;
        mirror_fail(mirror,
                    "%s is left out, because the target's topic of that name mirrors another "
                    "source: add --exclude %s",
                    name, name);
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
                       const struct config_values *targets, bool may_grow)
{
    const struct config_values *from = topic->configs;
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
        mirror_wait(mirror,
                    "%s has no id or no partitions in the source; Kafka gives ids from "
                    "inter.broker.protocol.version 2.8 on",
                    name);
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
    topic->is_copied = mirror_copy_configs(mirror, topic, to);
    return false;
}

static void wait_for(struct mirror *mirror, const struct admin_client *side)
{
    mirror_wait(mirror, "the %s: %s", side == mirror->target ? "target" : "source", side->error);
}

bool mirror_reload(struct mirror *mirror, struct admin_client *side)
{
    mirror->topic_count = mirror->partition_count = mirror->promoted_count = 0;
    mirror->source_partitions = mirror->target_partitions = (struct partition_set){0};
    side->is_refused = false; /* certificates and passwords may be renewed while the mirror runs */
    bool is_loaded = admin_reload(side) || admin_load_metadata(side);
    if (!is_loaded) {
        wait_for(mirror, side);
    }
    return is_loaded;
}

/* Loads the metadata of one side, and the configs of its chosen topics.  Returns NULL after a
 * failure. */
static const struct config_values *load(struct mirror *mirror, struct admin_client *side)
{
    if (!mirror_reload(mirror, side)) {
        return NULL;
    }
    struct topic_list topics = admin_new_topic_list(side);
    for (int32_t i = 0; i < side->topic_count; i++) {
        /* A promotion has to know the delay topics outside its choice. */
        if (mirror->mode == MIRROR_PROMOTES ||
            mirror_choice_has(&mirror->choice, &side->topics[i])) {
            topics.items[topics.count++] = &side->topics[i];
        }
    }
    const struct config_values *configs = configs_of_topics(side, &topics);
    if (configs == NULL) {
        wait_for(mirror, side);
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
        struct mirror_topic *topic = &mirror->topics[i];
        *topic = (struct mirror_topic){
            .from = &source->topics[i], .origin = origin, .configs = &sources[i]};
        topic->is_owed = mirror_choice_has(&mirror->choice, topic->from) &&
                         !mirror_leaves_out_registry(mirror, topic->from);
        has_grown |= topic->is_owed && pair_topic(mirror, topic, targets, may_grow);
    }
    return has_grown;
}

static bool is_missing(const struct mirror *mirror, const char *name)
{
    const struct admin_topic *found = admin_find_topic(&mirror->source, wire_string_from(name));
    return found == NULL || found->is_internal;
}

/* The target keeps such a topic.  The source may only be hiding it, so the topic is not stopped. */
static void report_missing(struct mirror *mirror, const struct config_values *targets)
{
    const struct names *names = &mirror->choice.names;
    for (size_t i = 0; i < names->count; i++) {
        if (is_missing(mirror, names->items[i])) {
            mirror_fail(
                mirror,
                "%s is left out, because the source has no such topic, or keeps it to itself",
                names->items[i]);
        }
    }
    for (int32_t i = 0; names->count == 0 && i < mirror->target->topic_count; i++) {
        const struct admin_topic *topic = &mirror->target->topics[i];
        if (is_of_source(mirror, config_value(&targets[i], MIRROR_SOURCE_CONFIG)) &&
            mirror_choice_has(&mirror->choice, topic) && is_missing(mirror, topic->name)) {
            (mirror->mode == MIRROR_PROMOTES ? mirror_note : mirror_fail)(
                mirror,
                "%s is left out, because the source has no such topic, or keeps it to itself; the "
                "copy stays a mirror topic",
                topic->name);
        }
    }
}

/* ---- The partitions of a round ---- */

struct mirror_memory *mirror_memory_of(struct mirror *mirror, const struct admin_partition *from)
{
    const struct mirror_key key = {from->topic->id, from->index};
    struct mirror_memory *memory = map_get_bytes(&mirror->memories, &key, sizeof key);
    if (memory == NULL) {
        memory = memory_allocate(sizeof *memory);
        *memory = (struct mirror_memory){.key = key};
        map_put_bytes(&mirror->memories, &memory->key, sizeof key, memory);
    }
    return memory;
}

/* The held cut may have offsets of a deleted topic, which must not reach a new one of that name. */
static void forget_deleted(struct mirror *mirror)
{
    struct map kept = {0};
    for (int32_t i = 0; i < mirror->source.partition_count; i++) {
        const struct admin_partition *from = &mirror->source.partitions[i];
        const struct mirror_key key = {from->topic->id, from->index};
        struct mirror_memory *memory = map_take_bytes(&mirror->memories, &key, sizeof key);
        if (memory != NULL) {
            map_put_bytes(&kept, &memory->key, sizeof key, memory);
        }
    }
    if (mirror->memories.count > 0) {
        mirror_cut_free(mirror->held);
        mirror->held = NULL;
    }
    map_free_with_values(&mirror->memories);
    mirror->memories = kept;
}

struct mirror_partition *mirror_partition_of(const struct mirror *mirror,
                                             const struct group_offset *offset)
{
    int32_t position = partition_set_find(
        &mirror->source_partitions,
        admin_find_partition(&mirror->source, wire_string_from(offset->topic), offset->partition));
    return position >= 0 && mirror->partitions[position].topic->is_copied
               ? &mirror->partitions[position]
               : NULL;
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
            mirror->partitions[mirror->partition_count++] = (struct mirror_partition){
                .topic = topic,
                .from = &topic->from->partitions[j],
                .to = &topic->to->partitions[j],
                .memory = mirror_memory_of(mirror, &topic->from->partitions[j]),
                .limit_offset = INT64_MAX};
            partition_set_add(source, &mirror->source_partitions, &topic->from->partitions[j]);
            partition_set_add(mirror->target, &mirror->target_partitions,
                              &topic->to->partitions[j]);
        }
    }
}

bool mirror_plan(struct mirror *mirror)
{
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
    forget_deleted(mirror);
    pair_partitions(mirror);
    mirror_link_delays(mirror);
    return true;
}
