/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_delay.c -- checks the configs of a delay topic against the other topics.
 *
 * The target is a name, and need not exist.  So every loop is closed by a change that this file
 * sees.  Two changes that are planned at the same moment can still close one together, so the
 * forwarder looks again.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/feature.h"
#include "cluster/internal_topic.h"
#include "cluster/plan.h"

#include <string.h>

static bool leads_back(const struct cluster_metadata *metadata, struct wire_string name,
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
    return *target == '\0' || leads_back(metadata, wire_string_from(topic->name), target)
               ? NULL
               : cluster_topic_find(metadata, target, strlen(target));
}

static const char *objection(const struct cluster_metadata *metadata, struct wire_string name,
                             const struct topic_config *config)
{
    const char *target = topic_config_text(config, "delay.target");
    if (cluster_feature_level(metadata, CLUSTER_FEATURE_FLOTILLA) < CLUSTER_LEVEL_QUEUES) {
        return "delay.target and delay.ms need flotilla.version 4: run `flotilla cluster upgrade`";
    }
    if (*target == '\0') {
        return topic_config_number(config, "delay.ms") > 0 ? "delay.ms needs a delay.target" : NULL;
    }
    if (cluster_topic_name_error(target, strlen(target)) != NULL) {
        return "delay.target is no valid name of a topic";
    }
    if (internal_topic_has_name(metadata, name) ||
        internal_topic_has_name(metadata, wire_string_from(target))) {
        return "an internal topic can neither have a delay.target nor be one";
    }
    if (strstr(topic_config_text(config, "cleanup.policy"), "compact") != NULL) {
        return "a topic with a delay.target cannot be compacted: waiting records would be lost";
    }
    return leads_back(metadata, name, target)
               ? "delay.target leads back to this topic, so records would go round for ever"
               : NULL;
}

bool plan_check_delay(const struct cluster_metadata *metadata, struct wire_string name,
                      const struct topic_config *config, struct cluster_problem *problem)
{
    bool is_named = topic_config_override(config, "delay.target") != NULL ||
                    topic_config_override(config, "delay.ms") != NULL;
    const char *reason = is_named ? objection(metadata, name, config) : NULL;
    if (reason != NULL) {
        plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG, "%s", reason);
    }
    return reason == NULL;
}
