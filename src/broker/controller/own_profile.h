/* SPDX-License-Identifier: Apache-2.0
 *
 * own_profile.h -- describes this broker to the others (broker/peer/peer_profile.h).
 *
 * Locality: any shard.
 */
#ifndef BROKER_CONTROLLER_OWN_PROFILE_H
#define BROKER_CONTROLLER_OWN_PROFILE_H

#include "broker/peer/peer_profile.h"

struct broker_config;
struct broker_shard;

void peer_profile_own(const struct broker_shard *shard, struct peer_profile *profile);
/* Returns the level that this broker gives a new cluster when it is the first controller leader. */
int16_t own_founding_level(const struct broker_config *config, enum cluster_feature feature);

#endif
