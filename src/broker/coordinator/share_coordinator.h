/* SPDX-License-Identifier: Apache-2.0
 *
 * share_coordinator.h -- the state machine of __share_group_state, whose table (share/table.h) the
 * leaders of share-partitions call.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_COORDINATOR_SHARE_COORDINATOR_H
#define BROKER_COORDINATOR_SHARE_COORDINATOR_H

struct broker_shard;
struct share_message;

/* Serves a store, and answers when its record is committed. */
void share_coordinator_store(struct broker_shard *shard, const struct share_message *message);

#endif
