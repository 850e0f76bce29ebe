/* SPDX-License-Identifier: Apache-2.0
 *
 * generation_keeper.h -- raises the generations of this broker's data directory
 * (state/own_generations.h), and stores them with those of the other brokers (state/generations.h).
 *
 * Generations rise only while other brokers are connected, so a single broker writes nothing.
 *
 * Locality: shard 0; generation_to_announce() on every shard.
 */
#ifndef BROKER_PEER_GENERATION_KEEPER_H
#define BROKER_PEER_GENERATION_KEEPER_H

#include "broker/state/shard_service.h"

#include <stdint.h>

struct broker;

/* Returns the generation that another broker may remember.  It lags one step, so that copies of all
 * brokers from about the same moment fit together.  It is 0 until this process has synced one,
 * because the records that the start has read may be only in the page cache. */
uint64_t generation_to_announce(const struct broker *broker, uint32_t broker_id);
/* Notes a ping from shard 0 of another broker, which has thus accepted this directory. */
void generation_keeper_pinged(struct broker_shard *shard, uint32_t broker_id);

extern const struct shard_service generation_keeper_service;

#endif
