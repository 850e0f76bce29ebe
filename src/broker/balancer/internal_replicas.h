/* SPDX-License-Identifier: Apache-2.0
 *
 * internal_replicas.h -- lets the number of replicas of internal topics follow the cluster's size.
 *
 * A single broker creates __consumer_offsets and _schemas with one replica.  After the cluster has
 * grown, one lost disk would still take committed offsets and schemas with it.  So the controller
 * leader adds replicas up to the configured number, such as offsets_topic_replication_factor.  It
 * takes them away only when brokers leave, and too few stay to hold them.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_BALANCER_INTERNAL_REPLICAS_H
#define BROKER_BALANCER_INTERNAL_REPLICAS_H

#include "wire/error.h"

#include <stdint.h>

struct broker_shard;
struct cluster_change;

/* Proposes at most records_max reassignments, and returns their number.  recorded is called for
 * each, with the shard as its context.  Call this on the controller leader. */
uint32_t internal_replicas_adjust(struct broker_shard *shard, uint32_t records_max,
                                  void (*recorded)(void *shard, enum wire_error error,
                                                   const struct cluster_change *change));

#endif
