/* SPDX-License-Identifier: Apache-2.0
 *
 * leader_drain.h -- transfers the leaderships of an unfit broker to fitter ones, and keeps it from
 * winning elections (state/fitness.h).
 *
 * A group stays where it is when no fitter voter has caught up.
 *
 * Locality: one for each shard.
 */
#ifndef BROKER_FITNESS_LEADER_DRAIN_H
#define BROKER_FITNESS_LEADER_DRAIN_H

#include "broker/state/shard_service.h"

extern const struct shard_service leader_drain_service;

#endif
