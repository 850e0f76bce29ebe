/* SPDX-License-Identifier: Apache-2.0
 *
 * own_profile.c -- see own_profile.h.
 */
#include "broker/controller/own_profile.h"

#include "base/assert.h"
#include "broker/config/listener_rules.h"
#include "broker/controller/controller.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_process.h"

#include <stdio.h>

static void describe_admin(const struct broker_config *config, struct peer_profile *profile)
{
    const struct listener_config *admin = broker_config_admin_listener(config);
    if (admin->port == 0) {
        return;
    }
    snprintf(profile->admin_host, sizeof profile->admin_host, "%s",
             listener_host_is_wildcard(admin->host) ? config->peer_advertised_host : admin->host);
    profile->admin_port = admin->port;
    profile->admin_has_tls = listener_has_tls(admin);
}

int16_t own_founding_level(const struct broker_config *config, enum cluster_feature feature)
{
    const struct cluster_feature_row *row = &cluster_feature_table[feature];
    if (feature == CLUSTER_FEATURE_TRANSACTION) {
        return (int16_t)config->founding_transaction_version;
    }
    int16_t wanted = (int16_t)config->founding_level;
    if (feature != CLUSTER_FEATURE_FLOTILLA || wanted == 0 || wanted > row->level_max) {
        return row->level_max;
    }
    return (int16_t)(wanted < row->level_min ? row->level_min : wanted);
}

/* A broker ends when a profile shows a level beyond its build.  So the profile names the recorded
 * level, and not the floor: one converted broker must not end all the others of an old cluster. */
static void describe_features(const struct broker_shard *shard, struct peer_profile *profile)
{
    for (enum cluster_feature feature = 0; feature < CLUSTER_FEATURES; feature++) {
        const struct cluster_feature_row *row = &cluster_feature_table[feature];
        profile->features[feature] = (struct peer_feature){
            .level_min = row->level_min,
            .level_max = row->level_max,
            .level = cluster_feature_recorded_level(shard->metadata, feature),
            .founding_level = own_founding_level(shard->config, feature),
        };
    }
    /* After a start, a format above the floor shows the level before the metadata does. */
    struct peer_feature *formats = &profile->features[CLUSTER_FEATURE_FLOTILLA];
    if (shard->data_format > DATA_FORMAT_FLOOR && shard->data_format > (uint32_t)formats->level) {
        formats->level = (int16_t)shard->data_format;
    }
}

static void describe_requests(const struct broker_shard *shard, struct peer_profile *profile)
{
    for (int16_t type = 0; type < REQUEST_TYPES_END; type++) {
        const struct request_configuration *row = shard->hooks->find_request(type);
        if (row != NULL) {
            ensure(profile->request_count < PEER_PROFILE_REQUESTS_MAX);
            profile->requests[profile->request_count++] =
                (struct peer_request_versions){type, row->version_min, row->version_max};
        }
    }
}

void peer_profile_own(const struct broker_shard *shard, struct peer_profile *profile)
{
    *profile = (struct peer_profile){.incarnation = shard->broker->incarnation,
                                     .origin = peer_origin_own(shard),
                                     .is_sole_controller = controller_is_alone(shard)};
    snprintf(profile->build, sizeof profile->build, "%s", version_text());
    describe_admin(shard->config, profile);
    describe_features(shard, profile);
    describe_requests(shard, profile);
}
