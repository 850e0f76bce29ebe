/* SPDX-License-Identifier: Apache-2.0
 *
 * generation_keeper.h -- raises the generations of this broker's data directory
 * (identity/own_generations.h), and stores them with those of the other brokers
 * (identity/generations.h).
 *
 * Generations rise only while other brokers are connected, so a single broker writes nothing.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_PEER_GENERATION_KEEPER_H
#define BROKER_PEER_GENERATION_KEEPER_H

#include "broker/identity/own_generations.h"
#include "broker/state/shard_service.h"

#include <stdint.h>

/* Notes a ping from shard 0 of another broker, which has thus accepted this directory.  The ping
 * tells that broker's generation too, because this one may be unable to dial it. */
void generation_keeper_pinged(struct broker_shard *shard, const struct witness *caller,
                              int64_t generation);

extern const struct shard_service generation_keeper_service;

#endif
