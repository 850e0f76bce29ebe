/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_validation.c -- checks the configs with which a topic demands schema ids.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/feature.h"
#include "cluster/internal_topic.h"
#include "cluster/plan.h"

#include <string.h>

bool plan_check_validation(const struct cluster_metadata *metadata, struct wire_string name,
                           const struct topic_config *config, struct cluster_problem *problem)
{
    for (size_t i = 0; i < config->count; i++) {
        const char *key = config->overrides[i].row->name;
        if (strncmp(key, "confluent.", strlen("confluent.")) != 0) {
            continue;
        }
        if (cluster_feature_level(metadata, CLUSTER_FEATURE_FLOTILLA) < CLUSTER_LEVEL_REGISTRY) {
            plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG,
                        "%s needs flotilla.version 6: run `flotilla cluster upgrade`", key);
            return false;
        }
        if (internal_topic_has_name(metadata, name)) {
            plan_refuse(problem, WIRE_ERROR_INVALID_CONFIG, "an internal topic cannot have %s",
                        key);
            return false;
        }
    }
    return true;
}
