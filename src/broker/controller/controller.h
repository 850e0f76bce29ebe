/* SPDX-License-Identifier: Apache-2.0
 *
 * controller.h -- gives access to the controller group: who leads it, proposals of metadata
 * records, and the requests by which its leader starts and stops partition groups on all brokers.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_CONTROLLER_CONTROLLER_H
#define BROKER_CONTROLLER_CONTROLLER_H

#include "cluster/cluster.h"
#include "replica/replica.h"
#include "wire/error.h"
#include "wire/writer.h"

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;

/* Returns true when this broker is the controller leader and has applied every entry that was
 * committed before its term. */
bool controller_is_leader(const struct broker_shard *shard);
/* Returns true when this broker is the only controller, so that no other could fill its replica. */
bool controller_is_alone(const struct broker_shard *shard);
/* Returns true when this broker is the controller leader and does not stop.  A stopping leader only
 * finishes the requests that it has begun. */
bool controller_takes_requests(const struct broker_shard *shard);
/* Returns the broker id of the controller leader, or 0 when the leader is unknown. */
uint32_t controller_leader(const struct broker_shard *shard);

/* Fills in the leader's view of the controller group.  Returns false when this broker does not lead
 * the group. */
bool controller_view(const struct broker_shard *shard, struct replica_group_view *view);

/* Fills in the leader's view of a broker that follows the log without being a member.  Returns
 * false when it is none. */
bool controller_view_observer(const struct broker_shard *shard, uint32_t broker_id,
                              struct replica_member_view *observer);

/* Commits a record that was planned on this shard's metadata, and takes over the writer's content.
 * Calls done once: with the change, and NONE or change->error, after the record was applied here;
 * with NOT_CONTROLLER when this broker does not lead, or transfers the leadership; with
 * REQUEST_TIMED_OUT when it lost the leadership and the outcome is unknown. */
void controller_propose(struct broker_shard *shard, struct wire_writer *record,
                        void (*done)(void *context, enum wire_error error,
                                     const struct cluster_change *change),
                        void *context);

/* Asks a majority whether this broker leads the controller group (Raft thesis, 6.4).  Calls done
 * once, maybe at once.  is_leader: this broker led at some moment after the call. */
void controller_confirm_leadership(struct broker_shard *shard,
                                   void (*done)(void *context, bool is_leader), void *context);

/* Sends StartPartitionRaftGroup (1003) for the topic's partitions from first_partition on to all
 * brokers that hold their replicas, in parallel.  Calls done when every partition has a leader or
 * too few live brokers to elect one, or with REQUEST_TIMED_OUT at the deadline (monotonic ns). */
void controller_start_groups(struct broker_shard *shard, const struct cluster_topic *topic,
                             uint32_t first_partition, uint64_t deadline_ns,
                             void (*done)(void *context, enum wire_error error), void *context);
/* Sends StopPartitionRaftGroup (1004) for all partitions of the topic, which is copied.  Calls done
 * when every broker has responded or failed, or with REQUEST_TIMED_OUT at the deadline. */
void controller_stop_groups(struct broker_shard *shard, const struct cluster_topic *topic,
                            uint64_t deadline_ns,
                            void (*done)(void *context, enum wire_error error), void *context);

/* Writes the ids of the brokers that may get replicas now, ascending: those registered and live.
 * Returns how many ids were written. */
size_t controller_live_brokers(const struct broker_shard *shard, uint32_t *broker_ids,
                               size_t capacity);

struct cluster_placement_hints controller_placement_hints(const struct broker_shard *shard);

/* Moves this broker's damaged replica of the controller group aside and puts an empty one in its
 * place, as replica_group_quarantine() does. */
void controller_quarantine(struct broker_shard *shard,
                           void (*done)(void *context, enum replica_result result), void *context);
/* Starts the replica again after controller_quarantine(). */
void controller_start_again(struct broker_shard *shard);

#endif
