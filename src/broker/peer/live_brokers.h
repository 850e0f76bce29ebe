/* SPDX-License-Identifier: Apache-2.0
 *
 * live_brokers.h -- which brokers run, as far as this broker knows.
 *
 * Locality: the owner of the shard.
 */
#ifndef BROKER_PEER_LIVE_BROKERS_H
#define BROKER_PEER_LIVE_BROKERS_H

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;

/* Returns true for a registered broker that is this one, or that responds to this one
 * (peer_link.h).
 */
bool broker_is_live(const struct broker_shard *shard, uint32_t broker_id);

#endif
