/* SPDX-License-Identifier: Apache-2.0
 *
 * tiering.h -- the controller's knowledge of tiered storage: which tiered topics were deleted, and
 * how new a copy's configs of tiered topics are.
 *
 * Both follow from the records of topics.  Only snapshots have a record for them.
 *
 * Locality: the shard that owns the copy.
 */
#ifndef CLUSTER_TIERING_H
#define CLUSTER_TIERING_H

#include "cluster/cluster.h"

/* The metadata forgets older deletions. */
#define CLUSTER_DELETED_TIERED_TOPICS_MAX 4096

/* Returns a number that grows with every change of a tiered topic's configs. */
uint64_t cluster_tier_config_version(const struct cluster_metadata *metadata);
/* Returns true when the metadata proves that this cluster had the topic, and has deleted it.  An
 * unknown topic may be newer than this copy, or belong to another cluster of the same name. */
bool cluster_tiered_topic_is_deleted(const struct cluster_metadata *metadata,
                                     const struct uuid *id);
/* Returns zero when no tiered topic was ever deleted. */
struct uuid cluster_last_deleted_tiered_topic(const struct cluster_metadata *metadata);

#endif
