/* SPDX-License-Identifier: Apache-2.0
 *
 * remote_read.h -- reads the offsets of a tiered partition that have left the local log.
 *
 * All of them are committed, and lie below the last stable offset.
 *
 * Locality: the shard of the partition.
 *
 * Private: other folders use partition/partition_reader.h.
 */
#ifndef BROKER_TIER_REMOTE_READ_H
#define BROKER_TIER_REMOTE_READ_H

#include "broker/partition/partition_reader.h"

extern const struct remote_reader tier_reader;

#endif
