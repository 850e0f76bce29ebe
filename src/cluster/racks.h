/* SPDX-License-Identifier: Apache-2.0
 *
 * racks.h -- tells whether a Raft group survives the loss of any one rack, and whether it could.
 *
 * Locality: the shard that owns the copy of the metadata.
 */
#ifndef CLUSTER_RACKS_H
#define CLUSTER_RACKS_H

#include "cluster/cluster.h"

/* Returns the number of these brokers in the rack of broker_id.  An unregistered broker is in a
 * rack of its own. */
uint32_t cluster_count_in_rack(const struct cluster_metadata *metadata, const uint32_t *broker_ids,
                               uint32_t count, uint32_t broker_id);
/* Returns a rack without which these voters have no majority, or NULL. */
const char *cluster_vital_rack(const struct cluster_metadata *metadata, const uint32_t *voters,
                               uint32_t count);
/* Returns true when the brokers that stay all have racks, and can hold so many voters without a
 * vital rack. */
bool cluster_racks_can_spread(const struct cluster_metadata *metadata, uint32_t voter_count);

#endif
