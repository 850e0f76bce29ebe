/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_origin.c -- see peer_origin.h.
 */
#include "broker/peer/peer_origin.h"

#include "broker/state/broker_process.h"
#include "cluster/feature.h"

struct uuid peer_origin_founding_id(const struct broker_shard *shard, const struct uuid *fallback)
{
    if (cluster_broker_count(shard->metadata) == 0) {
        return *fallback;
    }
    struct uuid id = cluster_founding_id(shard->metadata);
    return uuid_is_zero(&id) ? shard->cluster_id : id;
}

static bool would_repeat(const struct broker_config *config, const struct uuid *founding_id)
{
    return config->founding_level != 0 && config->founding_level < CLUSTER_LEVEL_FOUNDING_ID &&
           uuid_equal(founding_id, &config->founding_cluster_id);
}

struct peer_origin peer_origin_own(const struct broker_shard *shard)
{
    const struct broker *broker = shard->broker;
    if (!atomic_load(&broker->knows_origin)) {
        return (struct peer_origin){.founding = PEER_FOUNDING_PENDING};
    }
    struct uuid id = peer_origin_founding_id(shard, &broker->logged_founding_id);
    return (struct peer_origin){
        .founding = broker->is_founder ? PEER_FOUNDING_FOUNDER : PEER_FOUNDING_JOINED,
        .founder_directory_id = broker->founder_directory_id,
        .founding_id = id,
        .is_id_chosen = would_repeat(shard->config, &id),
    };
}

static bool differ(const struct uuid *one, const struct uuid *other)
{
    return !uuid_is_zero(one) && !uuid_is_zero(other) && !uuid_equal(one, other);
}

static bool has_unique_id(const struct peer_origin *origin)
{
    return !uuid_is_zero(&origin->founding_id) && !origin->is_id_chosen;
}

enum peer_origin_verdict peer_origin_compare(const struct peer_origin *one,
                                             const struct peer_origin *other)
{
    if (one->founding == PEER_FOUNDING_UNTOLD || other->founding == PEER_FOUNDING_UNTOLD) {
        return PEER_ORIGIN_COMPATIBLE;
    }
    if (one->founding == PEER_FOUNDING_PENDING || other->founding == PEER_FOUNDING_PENDING) {
        return PEER_ORIGIN_UNDECIDED;
    }
    bool ids_decide = has_unique_id(one) && has_unique_id(other);
    bool is_foreign =
        differ(&one->founding_id, &other->founding_id) ||
        (!ids_decide && differ(&one->founder_directory_id, &other->founder_directory_id));
    return is_foreign ? PEER_ORIGIN_FOREIGN : PEER_ORIGIN_COMPATIBLE;
}
