/* SPDX-License-Identifier: Apache-2.0
 *
 * share_coordinator.h -- the state machine of __share_group_state, whose table (share/table.h) the
 * leaders of share-partitions call.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_COORDINATOR_SHARE_COORDINATOR_H
#define BROKER_COORDINATOR_SHARE_COORDINATOR_H

#include "wire/cursor.h"

struct broker_shard;
struct share_message;

/* Serves a store, and answers when its record is committed. */
void share_coordinator_store(struct broker_shard *shard, const struct share_message *message);
/* Visits the share-partitions whose states the shard's leading coordinators hold.  A group id is
 * valid until the table changes. */
void share_coordinators_walk(struct broker_shard *shard,
                             void (*visit)(struct wire_string group_id, uint64_t raft_group_id,
                                           void *context),
                             void *context);

#endif
