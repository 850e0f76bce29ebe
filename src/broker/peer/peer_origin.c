/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_origin.c -- see peer_origin.h.
 */
#include "broker/peer/peer_origin.h"

#include "broker/state/broker_process.h"

struct uuid peer_origin_founding_id(const struct broker_shard *shard, const struct uuid *fallback)
{
    if (cluster_broker_count(shard->metadata) == 0) {
        return *fallback;
    }
    struct uuid id = cluster_founding_id(shard->metadata);
    return uuid_is_zero(&id) ? shard->cluster_id : id;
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
    };
}

static bool differ(const struct uuid *one, const struct uuid *other)
{
    return !uuid_is_zero(one) && !uuid_is_zero(other) && !uuid_equal(one, other);
}

enum peer_origin_verdict peer_origin_compare(const struct peer_origin *one,
                                             const struct peer_origin *other)
{
    if (one->founding == PEER_FOUNDING_PENDING || other->founding == PEER_FOUNDING_PENDING) {
        return PEER_ORIGIN_UNDECIDED;
    }
    bool has_both_ids = !uuid_is_zero(&one->founding_id) && !uuid_is_zero(&other->founding_id);
    bool is_foreign = has_both_ids
                          ? !uuid_equal(&one->founding_id, &other->founding_id)
                          : differ(&one->founder_directory_id, &other->founder_directory_id);
    return is_foreign ? PEER_ORIGIN_FOREIGN : PEER_ORIGIN_COMPATIBLE;
}
