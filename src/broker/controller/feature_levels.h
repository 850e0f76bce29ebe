/* SPDX-License-Identifier: Apache-2.0
 *
 * feature_levels.h -- chooses the feature levels of a new cluster, and finds out from the brokers'
 * profiles how far they can rise.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_CONTROLLER_FEATURE_LEVELS_H
#define BROKER_CONTROLLER_FEATURE_LEVELS_H

#include "cluster/feature.h"

struct broker_shard;

/* Writes the levels that must be committed before a registration: the founding levels of this
 * broker in a new cluster, and CLUSTER_LEVEL_FLOOR in an old one.  Returns false and writes nothing
 * when they are recorded. */
bool feature_levels_write_first(const struct broker_shard *shard, struct wire_writer *record);

/* Returns the support of the registered brokers and founders that respond now.  The caller frees it
 * with memory_free(). */
struct cluster_feature_support *feature_levels_supported(const struct broker_shard *shard,
                                                         size_t *count);

#endif
