/* SPDX-License-Identifier: Apache-2.0
 *
 * tier_feature.h -- tiered storage on every replica: the applied list of objects, and the hold on
 * records that are not archived yet (docs/internals/design/archive.md).
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_TIER_TIER_FEATURE_H
#define BROKER_TIER_TIER_FEATURE_H

#include "broker/partition/partition_feature.h"

extern const struct partition_feature tier_feature;

#endif
