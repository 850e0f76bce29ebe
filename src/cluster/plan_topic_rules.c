/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_topic_rules.c -- decides whether a topic or the brokers may get these configs.
 *
 * A request answers only for the conflicts that it adds (topic_rules.h).  A copy adds none: its
 * configs have existed together in the source.  So every topic can be altered, restored and
 * mirrored, whatever has become of the defaults.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/internal_topic.h"
#include "cluster/metadata.h"
#include "cluster/plan.h"

#include <string.h>

struct change {
    const struct cluster_metadata *metadata;
    struct wire_string name;
    const struct cluster_topic *topic; /* NULL: a new one */
    const struct topic_config *before;
    const struct topic_config *after;
    struct topic_rules rules; /* afterwards */
};

static bool alters(const struct change *change, const char *name)
{
    return plan_values_differ(topic_config_override(change->before, name),
                              topic_config_override(change->after, name));
}

/* Returns true when the change makes a mirror topic, or alters only what a mirror copies. */
static bool is_copy(const struct change *change)
{
    if (!change->rules.is_mirror) {
        return false;
    }
    for (size_t i = 0; change->topic != NULL && i < topic_config_row_count(); i++) {
        const struct topic_config_row *row = topic_config_row(i);
        if (topic_config_traits_of(row).is_local && alters(change, row->name)) {
            return false;
        }
    }
    return true;
}

/* ---- Objections: each function returns the reason to refuse the change, or NULL ---- */

static const char *conflict_objection(const struct change *change)
{
    uint32_t present = change->topic != NULL ? change->topic->rules.conflicts : 0;
    uint32_t added = change->rules.conflicts & ~present;
    if (change->topic != NULL && !change->topic->rules.compacts && change->rules.compacts) {
        added |= topic_conflict_exclusions(change->rules.conflicts); /* was harmless so far */
    }
    if (is_copy(change)) { /* but an existing topic may have a feature that its source lacks */
        added = change->topic != NULL ? topic_conflict_exclusions(added) : 0;
    }
    return topic_conflict_text(added);
}

/* A topic has mirror.source from its creation or never, and loses it for good.  So any copy of the
 * metadata that has the topic without the config proves that the topic takes producers. */
static const char *mirror_objection(const struct change *change)
{
    const char *source = topic_config_override(change->after, "mirror.source");
    if (source == NULL) {
        return topic_config_override(change->after, "mirror.error") != NULL
                   ? "only a mirror topic can have a mirror.error; a promotion deletes both configs"
                   : NULL;
    }
    if (change->topic != NULL && alters(change, "mirror.source")) {
        return "only a new topic can get a mirror.source, or two histories would mix";
    }
    return *source == '\0' ? "mirror.source must name the source" : NULL;
}

static bool is_named_as_delay_target(const struct change *change)
{
    const struct cluster_topic *each;
    for (size_t position = 0; (each = cluster_topic_next(change->metadata, &position)) != NULL;) {
        if (each->rules.delays &&
            wire_string_equal(change->name, topic_config_text(&each->config, "delay.target"))) {
            return true;
        }
    }
    return false;
}

/* A record is checked at its append, against the rules and rights of the targets of that moment.
 * So an existing topic never gets a further target: neither in its own config, nor through a new
 * delay topic in the place of its missing target.
 *
 * The target is a name, and need not exist.  So every loop is closed by a change that comes here.
 * Two changes at the same moment can still close one together, so the forwarder looks again. */
static const char *delay_objection(const struct change *change)
{
    const char *target = topic_config_text(change->after, "delay.target");
    if (*target == '\0') {
        return topic_config_number(change->after, "delay.ms") > 0 ? "delay.ms needs a delay.target"
                                                                  : NULL;
    }
    if (cluster_topic_name_error(target, strlen(target)) != NULL) {
        return "delay.target is no valid name of a topic";
    }
    if (!alters(change, "delay.target") ||
        (is_copy(change) && !wire_string_equal(change->name, target))) {
        return NULL;
    }
    if (change->topic != NULL) {
        return "only a new topic can get a delay.target, because the records of this one were not "
               "checked for that target: create a delay topic, or pause one with delay.paused=true";
    }
    if (internal_topic_has_name(change->metadata, wire_string_from(target))) {
        return "an internal topic cannot be a delay.target";
    }
    if (metadata_delay_leads_to(change->metadata, change->name, target)) {
        return "delay.target leads back to this topic, so records would go round for ever";
    }
    return is_named_as_delay_target(change)
               ? "a delay topic forwards to this name, and its records were not checked for a "
                 "further delay.target: create a chain from its end"
               : NULL;
}

/* Judges only a change of remote.storage.enable.  A topic may have the config although the brokers
 * have no archive, and its other configs must remain changeable. */
static const char *tier_objection(const struct change *change)
{
    bool is_enabled = topic_config_boolean(change->after, "remote.storage.enable");
    bool ends_tier = change->topic != NULL && change->topic->rules.tiers &&
                     !change->rules.tier.is_enabled; /* also one from topic_defaults */
    if (is_enabled == topic_config_boolean(change->before, "remote.storage.enable") && !ends_tier) {
        return NULL;
    }
    if (is_enabled) {
        return change->metadata->owner.has_archive
                   ? NULL
                   : "remote.storage.enable needs an archive: set archive_url on all brokers";
    }
    return topic_config_boolean(change->after, "remote.log.delete.on.disable")
               ? NULL
               : "switching remote.storage.enable off deletes the records in the archive, and "
                 "needs "
                 "remote.log.delete.on.disable=true; remote.log.copy.disable=true keeps them";
}

/* No default may decide whether schemas are kept. */
static const char *registry_objection(const struct change *change)
{
    const struct topic_facts alone = {.own = change->after, .defaults = &(struct topic_config){0}};
    return change->topic != NULL && internal_topic_is_schemas(change->topic) &&
                   topic_rules_resolve(&alone).deletes_old
               ? "the topic holds the schema registry, and needs cleanup.policy=compact"
               : NULL;
}

/* ---- The checks ---- */

static bool passes(const char *objection, struct cluster_problem *problem)
{
    if (objection != NULL) {
        plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG, "%s", objection);
    }
    return objection == NULL;
}

/* Brokers of the release before could not apply a record with the name of a newer config. */
static bool check_levels(const struct cluster_metadata *metadata, const struct topic_config *config,
                         struct cluster_problem *problem)
{
    for (size_t i = 0; i < config->count; i++) {
        const struct topic_config_row *row = config->overrides[i].row;
        int level = topic_config_traits_of(row).level;
        if (cluster_feature_level(metadata, CLUSTER_FEATURE_FLOTILLA) < level) {
            plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG,
                        "%s needs flotilla.version %d: run `flotilla cluster upgrade`", row->name,
                        level);
            return false;
        }
    }
    return true;
}

bool plan_check_topic_rules(const struct cluster_metadata *metadata, struct wire_string name,
                            const struct topic_config *config, struct cluster_problem *problem)
{
    static const struct topic_config none;
    const struct cluster_topic *topic =
        cluster_topic_find(metadata, name.data, (size_t)name.length);
    const struct change change = {
        .metadata = metadata,
        .name = name,
        .topic = topic,
        .before = topic != NULL ? &topic->config : &none,
        .after = config,
        .rules = cluster_rules_of(metadata, config, internal_topic_has_name(metadata, name)),
    };
    return check_levels(metadata, config, problem) && passes(tier_objection(&change), problem) &&
           passes(mirror_objection(&change), problem) &&
           passes(delay_objection(&change), problem) &&
           passes(conflict_objection(&change), problem) &&
           passes(registry_objection(&change), problem);
}

bool plan_check_defaults(const struct cluster_metadata *metadata, const struct topic_config *config,
                         struct cluster_problem *problem)
{
    return passes(topic_conflict_text(cluster_rules_of(metadata, config, false).conflicts),
                  problem);
}
