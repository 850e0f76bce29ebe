/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_mirror.c -- checks the config mirror.source.
 *
 * A topic has this config from its creation or never, and loses it for good.  So any copy of the
 * metadata that has the topic without the config proves that the topic takes producers.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/feature.h"
#include "cluster/internal_topic.h"
#include "cluster/plan.h"

#include <string.h>

const char *cluster_mirror_source(const struct cluster_topic *topic)
{
    return topic->config.count > 0 ? topic_config_override(&topic->config, "mirror.source") : NULL;
}

static const char *objection(const struct cluster_metadata *metadata, struct wire_string name,
                             const char *source)
{
    const struct cluster_topic *topic =
        cluster_topic_find(metadata, name.data, (size_t)name.length);
    if (topic != NULL) {
        const char *present = cluster_mirror_source(topic);
        return present != NULL && strcmp(present, source) == 0
                   ? NULL
                   : "only a new topic can get a mirror.source, or two histories would mix";
    }
    if (cluster_feature_level(metadata, CLUSTER_FEATURE_FLOTILLA) < CLUSTER_LEVEL_ARCHIVE) {
        return "mirror.source needs flotilla.version 5: run `flotilla cluster upgrade`";
    }
    if (internal_topic_find(name) != NULL) {
        return "an internal topic cannot have a mirror.source";
    }
    return *source == '\0' ? "mirror.source must name the source" : NULL;
}

bool plan_check_mirror(const struct cluster_metadata *metadata, struct wire_string name,
                       const struct topic_config *config, struct cluster_problem *problem)
{
    const char *source = topic_config_override(config, "mirror.source");
    const char *reason = source != NULL ? objection(metadata, name, source) : NULL;
    if (source == NULL && topic_config_override(config, "mirror.error") != NULL) {
        reason = "only a mirror topic can have a mirror.error; a promotion deletes both configs";
    }
    if (reason != NULL) {
        plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG, "%s", reason);
    }
    return reason == NULL;
}

void plan_keep_mirror(const struct cluster_topic *topic, struct topic_config *config)
{
    const char *source = cluster_mirror_source(topic);
    if (source != NULL) {
        topic_config_set(config, topic_config_find("mirror.source", strlen("mirror.source")),
                         source, strlen(source));
    }
}
