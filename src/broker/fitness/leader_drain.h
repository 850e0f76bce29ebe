/* SPDX-License-Identifier: Apache-2.0
 *
 * leader_drain.h -- transfers the leaderships of an unfit broker to fitter ones, and keeps it from
 * winning elections (state/fitness.h).
 *
 * For example, the disk of broker 1 is full.  Broker 1 hands each group that it leads to the
 * fittest voter that has caught up, and campaigns later than others in elections.  A group without
 * such a voter keeps its leader.
 *
 * Locality: one for each shard.
 */
#ifndef BROKER_FITNESS_LEADER_DRAIN_H
#define BROKER_FITNESS_LEADER_DRAIN_H

#include "broker/state/shard_service.h"

extern const struct shard_service leader_drain_service;

#endif
