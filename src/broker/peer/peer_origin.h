/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_origin.h -- tells apart clusters that have the same name, but were founded separately.
 *
 * Their logs have equal terms and indexes with different entries, which Raft would take for one
 * history.  A broker founds such a second cluster when it gets a new disk and --init, and its
 * controllers name no other broker (docs/internals/design/identity.md).
 *
 * Locality: any shard.
 */
#ifndef BROKER_PEER_PEER_ORIGIN_H
#define BROKER_PEER_PEER_ORIGIN_H

#include "base/uuid.h"

#include <stdbool.h>

struct broker_shard;

/* The values travel in BrokerProfile. */
enum peer_founding {
    /* The broker looks for the founders, reads its log, or founds alone. */
    PEER_FOUNDING_PENDING = 1,
    PEER_FOUNDING_JOINED,
    PEER_FOUNDING_FOUNDER, /* its log began with this list of founders */
};

/* A zero id is unknown. */
struct peer_origin {
    enum peer_founding founding;
    struct uuid founder_directory_id; /* of the first founder */
    struct uuid founding_id;          /* cluster_founding_id() */
};

enum peer_origin_verdict {
    PEER_ORIGIN_COMPATIBLE,
    PEER_ORIGIN_UNDECIDED, /* a broker does not know its origin yet */
    PEER_ORIGIN_FOREIGN,
};

/* Returns the founding id of the shard's metadata, or fallback while that has no broker.  In a
 * cluster that stores no id, it follows from the name. */
struct uuid peer_origin_founding_id(const struct broker_shard *shard, const struct uuid *fallback);
struct peer_origin peer_origin_own(const struct broker_shard *shard);
enum peer_origin_verdict peer_origin_compare(const struct peer_origin *one,
                                             const struct peer_origin *other);

#endif
