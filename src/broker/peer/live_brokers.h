/* SPDX-License-Identifier: Apache-2.0
 *
 * live_brokers.h -- which brokers run, as far as this broker knows.
 *
 * Locality: the owner of the shard.
 */
#ifndef BROKER_PEER_LIVE_BROKERS_H
#define BROKER_PEER_LIVE_BROKERS_H

#include "broker/state/fitness.h"

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;

/* Returns true for a registered broker that is this one, or that responds to this one
 * (peer_link.h).
 */
bool broker_is_live(const struct broker_shard *shard, uint32_t broker_id);

/* Returns true for a live broker, and for one that only other brokers reach. */
bool broker_is_running(const struct broker_shard *shard, uint32_t broker_id);
/* Returns true when this broker is cut off, and the other one may well be serving clients.  A proxy
 * or firewall can make a process seem gone. */
bool broker_may_be_running(const struct broker_shard *shard, uint32_t broker_id);
/* Returns true when this broker is cut off, and at least half of the brokers that may run are out
 * of its reach. */
bool broker_is_isolated(const struct broker_shard *shard);
/* Shard 0: returns true when nobody has reached the broker for dead_broker_ms. */
bool broker_is_long_down(const struct broker_shard *shard, uint32_t broker_id);

/* Returns this broker's verdict on itself, without the marks of the metadata. */
enum fitness broker_own_fitness(const struct broker_shard *shard);
/* Returns any broker's verdict on itself, as this shard knows it. */
enum fitness broker_reported_fitness(const struct broker_shard *shard, uint32_t broker_id);
/* Returns the worse of that verdict and the broker's marks in the metadata. */
enum fitness broker_fitness(const struct broker_shard *shard, uint32_t broker_id);

#endif
