/* SPDX-License-Identifier: Apache-2.0
 *
 * replication_factor.h -- the number of replicas that a topic gets when nobody names one.
 *
 * Locality: the shard that is passed.
 */
#ifndef BROKER_STATE_REPLICATION_FACTOR_H
#define BROKER_STATE_REPLICATION_FACTOR_H

#include <stdint.h>

struct broker_shard;

/* The fewest replicas of which a majority is left when one broker stops. */
#define REPLICATION_FACTOR_SAFE 3

/* Returns the wanted number, or the number of brokers if that is lower.  A broker that is leaving
 * does not count.  A founder in `controllers` counts even before its first registration, or a topic
 * of a cluster that is still forming would keep too few replicas. */
uint32_t replication_factor_possible(const struct broker_shard *shard, uint32_t wanted);
/* Returns default_replication_factor, or without that key REPLICATION_FACTOR_SAFE if possible. */
uint32_t replication_factor_default(const struct broker_shard *shard);

#endif
