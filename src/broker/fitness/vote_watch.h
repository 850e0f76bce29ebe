/* SPDX-License-Identifier: Apache-2.0
 *
 * vote_watch.h -- tells operators and other brokers which replicas of this broker lack their vote.
 *
 * The broker counts them (vote_census.h), sends the number to the other brokers with PeerPing, and
 * logs it while votes are missing.  Meanwhile the groups depend on the other brokers, and an
 * operator who replaces the next disk may lose them.  missing_votes.h says what to do in groups
 * that have already lost their majority.
 *
 * For example, broker 3 refills 100 replicas after a new disk.  From ten seconds on, every broker
 * logs "Replicas without a vote: broker 3 (100 replicas)" once a minute, and at the end a line that
 * the next broker can be replaced.
 *
 * Locality: one on each shard, which counts its own replicas; shard 0 logs the sum.
 */
#ifndef BROKER_FITNESS_VOTE_WATCH_H
#define BROKER_FITNESS_VOTE_WATCH_H

#include "broker/fitness/vote_census.h"
#include "broker/state/shard_service.h"

extern const struct shard_service vote_watch_service;

/* Adds this shard's replicas to the census.  Returns false when its metadata is not loaded. */
bool vote_watch_count(struct broker_shard *shard, struct vote_census *census);

#define VOTES_UNKNOWN (-1) /* the broker's metadata is not loaded */

/* Returns how many replicas of this broker had no vote at the last count, over all shards, or
 * VOTES_UNKNOWN.  Any thread. */
int32_t vote_watch_without(const struct broker_shard *shard);
/* Returns true when all replicas of this broker have been in sync since its start. */
bool vote_watch_has_caught_up(const struct broker_shard *shard);

#endif
