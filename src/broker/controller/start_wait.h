/* SPDX-License-Identifier: Apache-2.0
 *
 * start_wait.h -- the time after a start in which requests of clients wait, because the broker does
 * not know its cluster yet.
 *
 * Clients keep the features of their first answer, and some take an error of a starting broker as
 * final.  Kafka serves no client before it has caught up.  Here the wait is limited, so that tools
 * still get answers from a broker whose cluster has no majority.
 *
 * Locality: any shard.
 */
#ifndef BROKER_CONTROLLER_START_WAIT_H
#define BROKER_CONTROLLER_START_WAIT_H

struct broker_shard;

/* Sets upkeep->is_starting until the shard has loaded the metadata and has heard of the other
 * brokers and the leaders; for four seconds at most.  Call this before any other upkeep_wait(), so
 * that all waiting requests see the end in the same turn and keep their order. */
void start_wait_begin(struct broker_shard *shard);

#endif
