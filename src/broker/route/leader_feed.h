/* SPDX-License-Identifier: Apache-2.0
 *
 * leader_feed.h -- announces changes of leaders.  Changes are collected during a turn.  At its end
 * they leave as one message to every other shard and, for groups that this broker now leads, as one
 * AnnounceLeaders to every broker.
 *
 * A leader also announces the replicas that are in sync, again after each change.  The shard checks
 * this four times a second, and only for groups in which something has happened.
 *
 * Locality: one for each shard.
 */
#ifndef BROKER_ROUTE_LEADER_FEED_H
#define BROKER_ROUTE_LEADER_FEED_H

#include "broker/route/leader_table.h"
#include "broker/state/shard_service.h"

#include <stdint.h>

struct io_stream;
struct leader_feed;

extern const struct shard_service leader_feed_service;

/* Announces all groups that this shard leads to a broker that has just connected. */
void leader_feed_announce(struct leader_feed *feed, uint32_t broker_id);

/* Returns true when this broker does not lead a group of this shard, and knows no other leader. */
bool leader_feed_lacks_leader(const struct broker_shard *shard, uint64_t raft_group_id);
/* Tells all brokers so for the partitions that are assigned here.  A broker without a replica
 * would otherwise name the last leader for as long as no other one is elected. */
void leader_feed_announce_leaderless(struct broker_shard *shard);

struct leader_news {
    uint64_t raft_group_id;
    uint64_t term;
    uint32_t leader;
    struct leader_in_sync in_sync; /* count 0: not announced */
};

/* Takes a change into this shard's table, and wakes requests on this shard that wait for leaders.
 */
void leader_feed_take(struct broker_shard *shard, const struct leader_news *news);
/* Passes changes that another broker has announced to all shards.  Shard 0 only. */
void leader_feed_spread(struct broker_shard *shard, const struct leader_news *news, uint32_t count);

#endif
