/* SPDX-License-Identifier: Apache-2.0
 *
 * fitness_watch.h -- judges twice a second whether this broker can serve clients (state/fitness.h).
 *
 * Raft keeps a leader that still sends heartbeats, however slow that leader is.  So each broker
 * checks itself, and its pings carry the verdict.  For example, this broker's flushes keep taking
 * 400 ms while two peers report 5 ms.  The verdict becomes FITNESS_SLOW_DISK, and leader_drain.h
 * hands the leaderships over.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_FITNESS_FITNESS_WATCH_H
#define BROKER_FITNESS_FITNESS_WATCH_H

#include "broker/state/shard_service.h"

extern const struct shard_service fitness_watch_service;

/* Returns a bit for each enum memory_use that has made senders wait throughout the last seconds. */
uint32_t fitness_watch_full_memory(const struct broker_shard *shard);

#endif
