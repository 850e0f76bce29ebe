/* SPDX-License-Identifier: Apache-2.0
 *
 * leader_balance.h -- transfers leadership to the preferred leaders, so that leaders are spread as
 * evenly after a restart as before.
 *
 * The preferred leader of a partition is its first replica that is to stay.  This broker transfers
 * the leadership when that replica votes, has every committed entry, does not leave the cluster,
 * and has been connected for leader_balance_delay_ms.  A shard transfers a few partitions a second,
 * and each partition at most once in that time.
 *
 * A transfer stops the partition's writes for three flushes.  So a shard transfers nothing while
 * its flushes take longer than a second and than an election timeout.
 *
 * Locality: one a shard, for the groups it hosts.
 *
 * Private: for this folder alone.
 */
#ifndef BROKER_RECONCILE_LEADER_BALANCE_H
#define BROKER_RECONCILE_LEADER_BALANCE_H

#include "broker/state/shard_service.h"

/* Does nothing when leader_balance is off in the config. */
extern const struct shard_service leader_balance_service;

#endif
