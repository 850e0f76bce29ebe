/* SPDX-License-Identifier: Apache-2.0
 *
 * feature_levels.c -- see feature_levels.h.
 */
#include "broker/controller/feature_levels.h"

#include "base/memory.h"
#include "base/trace.h"
#include "broker/controller/controller_applier.h"
#include "broker/controller/founding.h"
#include "broker/controller/own_profile.h"
#include "broker/peer/peer_link.h"
#include "broker/state/broker_shard.h"

#include <inttypes.h>
#include <string.h>

#define FOUNDER_WAIT_NS 3000000000ull

static bool has_waited_for_founder(struct broker_shard *shard, uint32_t broker_id)
{
    struct controller *controller = shard->controller;
    uint64_t now_ns = io_now_ns(shard->loop);
    if (controller->founders_due_ns == 0) {
        controller->founders_due_ns = now_ns + FOUNDER_WAIT_NS;
    }
    if (now_ns < controller->founders_due_ns) {
        return false;
    }
    trace_warn("the new cluster begins at the lowest feature level, because broker %" PRIu32
               " cannot be reached: the level rises when the last founder joins",
               broker_id);
    return true;
}

/* Lowers the levels to the offer of another broker.  Returns false when its offer is unknown. */
static bool lower_to_offer(const struct broker_shard *shard, uint32_t broker_id,
                           int16_t levels[CLUSTER_FEATURES])
{
    if (broker_id == shard->broker_id) {
        return true;
    }
    const struct peer_profile *profile = peer_link_profile(shard->links, broker_id);
    if (profile == NULL) {
        memset(levels, 0, CLUSTER_FEATURES * sizeof levels[0]);
        return false;
    }
    for (enum cluster_feature feature = 0; feature < CLUSTER_FEATURES; feature++) {
        if (profile->features[feature].founding_level < levels[feature]) {
            levels[feature] = profile->features[feature].founding_level;
        }
    }
    return true;
}

bool feature_levels_are_open(const struct broker_shard *shard, const struct cluster_broker *joiner)
{
    if (cluster_features_epoch(shard->metadata) > 0 ||
        cluster_broker_find(shard->metadata, joiner->id) != NULL) {
        return false;
    }
    const struct data_directory_founder *founders = NULL;
    uint32_t count = founding_founders(shard->founding, &founders);
    for (uint32_t i = 0; i < count; i++) {
        if (founders[i].broker_id == joiner->id &&
            uuid_equal(&founders[i].directory_id, &joiner->directory.id)) {
            return true;
        }
    }
    return cluster_broker_count(shard->metadata) == 0;
}

bool feature_levels_of_founders(struct broker_shard *shard, uint32_t joiner_id,
                                int16_t levels[CLUSTER_FEATURES])
{
    const struct data_directory_founder *founders = NULL;
    uint32_t count = founding_founders(shard->founding, &founders);
    uint32_t missing_id = 0;
    struct peer_profile own;
    peer_profile_own(shard, &own);
    for (enum cluster_feature feature = 0; feature < CLUSTER_FEATURES; feature++) {
        levels[feature] = own.features[feature].founding_level;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (!lower_to_offer(shard, founders[i].broker_id, levels)) {
            missing_id = missing_id == joiner_id ? missing_id : founders[i].broker_id;
        }
    }
    const struct cluster_broker *broker = NULL;
    size_t position = 0;
    while ((broker = cluster_broker_next(shard->metadata, &position)) != NULL) {
        (void)lower_to_offer(shard, broker->id, levels);
    }
    /* The registration of a founder may be the last occasion, so it waits for that founder's offer.
     */
    return missing_id == 0 ||
           (missing_id != joiner_id && has_waited_for_founder(shard, missing_id));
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
