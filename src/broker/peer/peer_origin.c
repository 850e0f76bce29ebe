/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_origin.c -- see peer_origin.h.
 */
#include "broker/peer/peer_origin.h"

#include "broker/state/broker_process.h"

struct peer_origin peer_origin_own(const struct broker_shard *shard)
{
    const struct broker *broker = shard->broker;
    if (!atomic_load(&broker->knows_origin)) {
        return (struct peer_origin){.founding = PEER_FOUNDING_PENDING};
    }
    struct uuid applied = cluster_metadata_id(shard->metadata);
    return (struct peer_origin){
        .founding = broker->is_founder ? PEER_FOUNDING_FOUNDER : PEER_FOUNDING_JOINED,
        .founding_id = broker->founding_id,
        .metadata_id = uuid_is_zero(&applied) ? broker->logged_cluster_id : applied,
        .is_id_chosen = !uuid_is_zero(&shard->config->founding_cluster_id),
    };
}

static bool differ(const struct uuid *one, const struct uuid *other)
{
    return !uuid_is_zero(one) && !uuid_is_zero(other) && !uuid_equal(one, other);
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
    if (!one->is_id_chosen && !other->is_id_chosen && !uuid_is_zero(&one->metadata_id) &&
        uuid_equal(&one->metadata_id, &other->metadata_id)) {
        return PEER_ORIGIN_COMPATIBLE;
    }
    /* Without a founder the lists prove nothing: a sole controller replaces a lost list. */
    bool has_founder =
        one->founding == PEER_FOUNDING_FOUNDER || other->founding == PEER_FOUNDING_FOUNDER;
    bool is_foreign = differ(&one->metadata_id, &other->metadata_id) ||
                      (has_founder && differ(&one->founding_id, &other->founding_id));
    return is_foreign ? PEER_ORIGIN_FOREIGN : PEER_ORIGIN_COMPATIBLE;
}
