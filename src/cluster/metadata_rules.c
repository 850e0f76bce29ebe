/* SPDX-License-Identifier: Apache-2.0
 *
 * metadata_rules.c -- keeps the rules of all topics up to date, and follows chains of delay topics.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/metadata.h"

#include <string.h>

struct topic_config cluster_topic_defaults(const struct cluster_metadata *metadata)
{
    const struct cluster_owner *owner = &metadata->owner;
    struct topic_config defaults;
    topic_config_copy(&defaults, &owner->defaults);
    topic_config_add(&defaults, cluster_broker_config(metadata, 0));
    topic_config_add(&defaults, cluster_broker_config(metadata, owner->broker_id));
    return defaults;
}

struct topic_rules cluster_rules_of(const struct cluster_metadata *metadata,
                                    const struct topic_config *own, bool is_internal)
{
    struct topic_config defaults = cluster_topic_defaults(metadata);
    const struct topic_facts facts = {own, &defaults, is_internal, metadata->owner.has_archive};
    struct topic_rules rules = topic_rules_resolve(&facts);
    topic_config_clear(&defaults);
    return rules;
}

static void resolve(const struct cluster_metadata *metadata, struct cluster_topic *topic)
{
    topic->rules = cluster_rules_of(metadata, &topic->config, topic->is_internal);
}

void metadata_resolve_rules(struct cluster_metadata *metadata, const struct cluster_topic *topic)
{
    if (topic != NULL) {
        resolve(metadata, &metadata_find_id(metadata, &topic->id)->topic);
        return;
    }
    for (size_t i = 0; i < metadata->topic_count; i++) {
        resolve(metadata, &metadata->topics[i]->topic);
    }
}

void cluster_set_owner(struct cluster_metadata *metadata, const struct cluster_owner *owner)
{
    metadata->owner = *owner;
    metadata_resolve_rules(metadata, NULL);
}

const char *cluster_mirror_source(const struct cluster_topic *topic)
{
    return topic_config_override(&topic->config, "mirror.source");
}

/* ---- Chains of delay topics: the number of topics ends a walk through a loop ---- */

bool metadata_delay_leads_to(const struct cluster_metadata *metadata, struct wire_string name,
                             const char *target)
{
    for (size_t left = cluster_topic_count(metadata); !wire_string_equal(name, target); left--) {
        const struct cluster_topic *next = cluster_topic_find(metadata, target, strlen(target));
        if (next == NULL || left == 0) {
            return false;
        }
        target = topic_config_text(&next->config, "delay.target");
    }
    return true;
}

const struct cluster_topic *cluster_delay_target(const struct cluster_metadata *metadata,
                                                 const struct uuid *topic_id)
{
    const struct cluster_topic *topic = cluster_topic_find_id(metadata, topic_id);
    const char *target = topic != NULL ? topic_config_text(&topic->config, "delay.target") : "";
    return *target == '\0' ||
                   metadata_delay_leads_to(metadata, wire_string_from(topic->name), target)
               ? NULL
               : cluster_topic_find(metadata, target, strlen(target));
}

bool cluster_delay_walk_next(const struct cluster_metadata *metadata,
                             struct cluster_delay_walk *walk)
{
    if (walk->topic == NULL || !walk->topic->rules.delays ||
        walk->count++ == metadata->topic_count) {
        return false;
    }
    walk->name = topic_config_text(&walk->topic->config, "delay.target");
    walk->topic = cluster_topic_find(metadata, walk->name, strlen(walk->name));
    return true;
}

struct cluster_delay_limits cluster_delay_limits(const struct cluster_metadata *metadata,
                                                 const struct uuid *topic_id)
{
    struct cluster_delay_limits limits = {.message_bytes_max = INT64_MAX};
    struct cluster_delay_walk walk = {.topic = cluster_topic_find_id(metadata, topic_id)};
    while (cluster_delay_walk_next(metadata, &walk)) {
        const struct topic_rules rules =
            walk.topic != NULL ? walk.topic->rules
                               : cluster_rules_of(metadata, &(struct topic_config){0}, false);
        limits.needs_key = limits.needs_key || rules.needs_keys;
        if (rules.message_bytes_max < limits.message_bytes_max) {
            limits.message_bytes_max = rules.message_bytes_max;
        }
    }
    return limits;
}
