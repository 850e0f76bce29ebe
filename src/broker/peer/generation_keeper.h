/* SPDX-License-Identifier: Apache-2.0
 *
 * generation_keeper.h -- raises the generation of this broker's data directory, and stores it with
 * those of the other brokers (state/generations.h).
 *
 * The generation rises only while the cluster has accepted this start and another broker is
 * connected.  So an older copy cannot catch up by itself, and a single broker writes nothing.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_PEER_GENERATION_KEEPER_H
#define BROKER_PEER_GENERATION_KEEPER_H

#include "broker/state/shard_service.h"

#include <stdbool.h>
#include <stdint.h>

struct broker;
struct generations;

/* Reads the stored generations, and sets the broker's own.  Blocks.  Returns 0 or a negative errno.
 */
int generations_load(struct broker *broker, struct generations *others);
/* Returns the generation that the other brokers may remember.  It lags one step, so that copies of
 * all brokers from about the same moment fit together.  It is 0 until this process has synced one,
 * because the records that the start has read may be only in the page cache. */
uint64_t generation_to_announce(const struct broker *broker);

extern const struct shard_service generation_keeper_service;

#endif
