/* SPDX-License-Identifier: Apache-2.0
 *
 * tombstone_rounds.h -- finds the tombstone floor of each compacted partition that this shard
 * leads.  The leader asks all brokers that may hold a copy how far theirs has been compacted, and
 * tells them the proven floor (tombstone_floor.h has the rule).  TellCompacted (1016) carries this:
 * one message for each round and broker, for all partitions.
 *
 * The members of the Raft group may hold a copy, and so may the brokers that the metadata lists for
 * the partition: a listed replica that is no member may come back with its data.
 *
 * Not here: removing the tombstones (partition_compaction.h).
 *
 * Locality: one for each shard, used on that shard only unless stated otherwise.
 */
#ifndef BROKER_COMPACTION_TOMBSTONE_ROUNDS_H
#define BROKER_COMPACTION_TOMBSTONE_ROUNDS_H

#include "broker/state/shard_service.h"
#include "wire/tell_compacted.h"

#include <stdint.h>

extern const struct shard_service tombstone_rounds_service;

/* Takes a TellCompacted from a broker, on shard 0: each shard of this broker gets the part about
 * its groups.  told is borrowed for the call. */
void tombstone_rounds_spread(struct broker_shard *shard, uint32_t from,
                             const struct tell_compacted_request *body);

#endif
