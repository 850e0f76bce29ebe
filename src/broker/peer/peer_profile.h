/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_profile.h -- the build of a broker, and the levels and versions of requests that it
 * supports.
 *
 * Every connection between brokers learns the profile of the called broker in its hello.  The
 * caller then sends only versions that the profile lists (docs/internals/design/formats.md).
 *
 * Locality: plain data.
 */
#ifndef BROKER_PEER_PEER_PROFILE_H
#define BROKER_PEER_PEER_PROFILE_H

#include "base/version.h"
#include "broker/peer/peer_origin.h"
#include "cluster/feature.h"

/* The client id of every PeerHello.  The release before sends its profile only to such a caller. */
#define PEER_PROFILE_CLIENT_ID "profile"
/* The oldest PeerPing that is answered.  Profiles list the versions from 0 on nevertheless, because
 * the release before opens no link otherwise. */
#define PEER_PING_VERSION_FLOOR 5
#define PEER_PROFILE_REQUESTS_MAX 256
#define PEER_FEATURE_NAME_BYTES_MAX 63

struct peer_feature {
    int16_t level_min;
    int16_t level_max;
    int16_t level;          /* recorded at the time of the hello, as far as the broker knew */
    int16_t founding_level; /* at which the broker would found a cluster */
};

struct peer_request_versions {
    int16_t type;
    int16_t min;
    int16_t max;
};

struct peer_profile {
    struct uuid incarnation;
    char build[VERSION_BYTES_MAX];
    char admin_host[CLUSTER_HOST_BYTES_MAX + 1];
    uint16_t admin_port; /* 0: none, or unknown */
    bool admin_has_tls;
    struct peer_feature features[CLUSTER_FEATURES]; /* zero: the broker does not know the feature */
    /* A feature that is in force there at a level beyond this build; level 0: none. */
    char unsupported_feature[PEER_FEATURE_NAME_BYTES_MAX + 1];
    int16_t unsupported_level;
    /* The generation of its data directory for the caller, and the highest that it has heard of the
     * caller's. */
    int64_t generation;
    int64_t caller_generation;
    struct peer_origin origin;
    bool is_sole_controller; /* its controllers name no other broker */
    uint32_t request_count;
    struct peer_request_versions requests[PEER_PROFILE_REQUESTS_MAX];
};

void peer_profile_write(const struct peer_profile *profile, struct wire_writer *writer);
/* Reads all but the incarnation; the cursor needs an arena.  Texts become printable ASCII.  Returns
 * false when the bytes are invalid. */
bool peer_profile_read(struct peer_profile *profile, struct wire_cursor *cursor);

/* Returns true when the broker takes this version of a request, directly or inside Forward. */
bool peer_profile_serves(const struct peer_profile *profile, int16_t type, int16_t version);

/* Returns the highest version up to version_max that the broker takes, or else 0. */
int16_t peer_profile_highest(const struct peer_profile *profile, int16_t type, int16_t version_max);

#endif
