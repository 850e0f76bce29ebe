/* SPDX-License-Identifier: Apache-2.0
 *
 * share_holds.h -- the feature of a partition that keeps retention from the unfinished records of
 * its share groups.  share/hold.h has the rules.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_SHARE_SHARE_HOLDS_H
#define BROKER_SHARE_SHARE_HOLDS_H

#include "broker/partition/partition_feature.h"

extern const struct partition_feature queue_feature;

#endif
