/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_time.h -- the time by the clocks of most brokers, for delayed records.
 *
 * Each answer to a ping tells the time of its broker (clock/steady_clock.h).  The median of these
 * times and the own is right as long as fewer than half of the clocks are wrong.
 *
 * Locality: any shard, by its own links.
 */
#ifndef BROKER_PEER_CLUSTER_TIME_H
#define BROKER_PEER_CLUSTER_TIME_H

#include "broker/clock/steady_clock.h"

struct broker_shard;

/* Returns false in the first moments after a start, while the other brokers may still answer. */
bool cluster_time(struct broker_shard *shard, struct time_range *time);

#endif
