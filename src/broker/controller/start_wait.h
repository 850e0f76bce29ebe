/* SPDX-License-Identifier: Apache-2.0
 *
 * start_wait.h -- the time after a start in which requests of clients wait, because the broker does
 * not know its cluster yet.
 *
 * Clients keep the features of their first response, and some take an error of a starting broker as
 * final.  Kafka serves no client before it has caught up.  Here the wait is limited, so that tools
 * still get responses from a broker whose cluster has no majority.
 *
 * Locality: any shard.
 */
#ifndef BROKER_CONTROLLER_START_WAIT_H
#define BROKER_CONTROLLER_START_WAIT_H

#include "broker/state/shard_service.h"

/* Sets shard->is_starting until the shard has loaded the metadata and has heard of the other
 * brokers and the leaders; for four seconds at most.  Starts before any other delayed operation, so
 * that all waiting requests see the end in the same turn and keep their order. */
extern const struct shard_service start_wait_service;

#endif
