/* SPDX-License-Identifier: Apache-2.0
 *
 * feature_levels.h -- finds out from the brokers' profiles which feature levels the cluster can
 * have.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_CONTROLLER_FEATURE_LEVELS_H
#define BROKER_CONTROLLER_FEATURE_LEVELS_H

#include "cluster/feature.h"

struct broker_shard;

/* Returns true when this registration belongs to the founding of a cluster without levels: it is
 * the first of all, or the first of a founder. */
bool feature_levels_are_open(const struct broker_shard *shard, const struct cluster_broker *joiner);

/* Finds the levels of a new cluster: the highest that all founders and registered brokers offer.  A
 * broker that cannot be reached offers none.  Returns false while the controller leader still waits
 * for such a founder.
 */
bool feature_levels_of_founders(struct broker_shard *shard, uint32_t joiner_id,
                                int16_t levels[CLUSTER_FEATURES]);

/* Returns the support of the registered brokers and founders that respond now.  The caller frees it
 * with memory_free(). */
struct cluster_feature_support *feature_levels_supported(const struct broker_shard *shard,
                                                         size_t *count);

#endif
