/* SPDX-License-Identifier: Apache-2.0
 *
 * feature_levels.c -- see feature_levels.h.
 */
#include "broker/controller/feature_levels.h"

#include "base/memory.h"
#include "broker/controller/founding.h"
#include "broker/controller/own_profile.h"
#include "broker/peer/peer_link.h"
#include "broker/state/broker_shard.h"

bool feature_levels_write_first(const struct broker_shard *shard, struct wire_writer *record)
{
    const struct cluster_metadata *metadata = shard->metadata;
    bool is_new = cluster_features_epoch(metadata) == 0 && cluster_broker_count(metadata) == 0;
    int16_t levels[CLUSTER_FEATURES] = {[CLUSTER_FEATURE_FLOTILLA] = CLUSTER_LEVEL_FLOOR};
    for (enum cluster_feature feature = 0; is_new && feature < CLUSTER_FEATURES; feature++) {
        levels[feature] = own_founding_level(shard->config, feature);
    }
    return cluster_features_write_raise(metadata, levels, record);
}

/* Appends nothing for a broker that is down: it may come back with any build. */
static void append_support(const struct broker_shard *shard, uint32_t broker_id,
                           struct cluster_feature_support *supports, size_t *count)
{
    struct peer_profile own;
    const struct peer_profile *profile = &own;
    if (broker_id == shard->broker_id) {
        peer_profile_own(shard, &own);
    } else if (peer_link_responds(shard->links, broker_id)) {
        profile = peer_link_profile(shard->links, broker_id);
    } else {
        return;
    }
    struct cluster_feature_support *support = &supports[(*count)++];
    support->broker_id = broker_id;
    support->incarnation = profile->incarnation;
    for (enum cluster_feature feature = 0; feature < CLUSTER_FEATURES; feature++) {
        support->level_max[feature] = profile->features[feature].level_max;
    }
}

struct cluster_feature_support *feature_levels_supported(const struct broker_shard *shard,
                                                         size_t *count)
{
    const struct data_directory_founder *founders = NULL;
    uint32_t founder_count = founding_founders(shard->founding, &founders);
    struct cluster_feature_support *supports =
        memory_allocate((cluster_broker_count(shard->metadata) + founder_count) * sizeof *supports);
    const struct cluster_broker *broker = NULL;
    size_t position = 0;
    *count = 0;
    while ((broker = cluster_broker_next(shard->metadata, &position)) != NULL) {
        append_support(shard, broker->id, supports, count);
    }
    for (uint32_t i = 0; i < founder_count; i++) { /* founders vote before they register */
        if (cluster_broker_find(shard->metadata, founders[i].broker_id) == NULL) {
            append_support(shard, founders[i].broker_id, supports, count);
        }
    }
    return supports;
}
