/* SPDX-License-Identifier: Apache-2.0
 *
 * coordinator.h -- the coordinator runtime: joins a state machine (state_machine.h) to a partition
 * of its internal topic.
 *
 * The runtime proposes records, holds writes until their commit, confirms the leadership and keeps
 * the timer.  coordinator_kind.h finds the partition of a key.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_COORDINATOR_COORDINATOR_H
#define BROKER_COORDINATOR_COORDINATOR_H

#include "cluster/internal_topic.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct broker_shard;
struct coordinator;
struct partition;

/* Gives each partition of an internal topic its coordinator. */
extern const struct partition_feature coordinator_feature;

/* Returns NULL unless a replica of the Raft group runs on this shard and belongs to the topic. */
struct coordinator *coordinator_find(struct broker_shard *shard, enum internal_topic_id id,
                                     uint64_t raft_group_id);
/* Walks the topic's coordinators that lead on this shard, from position 0; returns NULL at the end.
 * Sets *is_loading when it passes a partition whose new leader here is not ready. */
struct coordinator *coordinator_next(struct broker_shard *shard, enum internal_topic_id id,
                                     size_t *position, bool *is_loading);
bool coordinator_leads(const struct coordinator *coordinator);
/* Returns true while this broker is elected, but has not applied all records of earlier leaders. */
bool coordinator_is_loading(const struct coordinator *coordinator);

/* Returns the state machine's table, set to the time of this turn.  A caller that changes the table
 * calls coordinator_leave() afterwards, which sets the timer. */
void *coordinator_enter(struct coordinator *coordinator);
void coordinator_leave(struct coordinator *coordinator);

/* Confirms that this broker still coordinated after this call.  A leader that was replaced without
 * noticing may lack data that the next leader has acknowledged.  Calls done once, perhaps from
 * inside this call.  Accepts NULL, which confirms nothing. */
void coordinator_confirm(struct coordinator *coordinator,
                         void (*done)(void *context, bool is_confirmed), void *context);

#endif
