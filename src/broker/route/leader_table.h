/* SPDX-License-Identifier: Apache-2.0
 *
 * leader_table.h -- the leaders of Raft groups, as far as this broker knows.  It learns them from
 * its own replicas, and for other groups from the leaders' announcements.  The highest term wins.
 *
 * Only terms with a leader count.  A candidate's term may vanish with its replica while the leader
 * of an earlier term goes on, and Kafka's clients ignore leaders below an epoch that they have
 * seen.
 *
 * Leaders also announce the replicas that are in sync (replica/in_sync.h).  This list is valid
 * until the next leader announces its own.
 *
 * Each shard keeps a copy; changes reach all shards by message.
 *
 * Locality: the shard that owns the copy.
 */
#ifndef BROKER_ROUTE_LEADER_TABLE_H
#define BROKER_ROUTE_LEADER_TABLE_H

#include "raft/membership.h"

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;
struct cluster_metadata;
struct leader_table;

/* The voters that have caught up with the leader, and the leader; ascending ids. */
struct leader_in_sync {
    uint32_t count;
    uint32_t broker_ids[RAFT_MEMBERS_MAX];
};

struct leader_table *leader_table_new(void);
void leader_table_free(struct leader_table *table);

/* Gets the leader, and 0 when the group has no known leader; term is the newest one with a leader.
 * Returns false when nothing is known about the group. */
bool leader_table_get(const struct leader_table *table, uint64_t raft_group_id, uint32_t *leader,
                      uint64_t *term);
/* Returns the leader of that term, even if a replica here has lost the connection
 * to it; 0: none was known. */
uint32_t leader_table_last(const struct leader_table *table, uint64_t raft_group_id,
                           uint64_t *term);
/* Takes a change of leader; older terms are ignored.  Returns true when something changed. */
bool leader_table_put(struct leader_table *table, uint64_t raft_group_id, uint32_t leader,
                      uint64_t term);
/* Takes the replicas in sync as the leader of that term has announced them; older terms are
 * ignored.  Returns true when something changed. */
bool leader_table_put_in_sync(struct leader_table *table, uint64_t raft_group_id, uint64_t term,
                              const struct leader_in_sync *in_sync);
/* Returns the replicas in sync; count 0: no leader has announced them yet. */
struct leader_in_sync leader_table_in_sync(const struct leader_table *table,
                                           uint64_t raft_group_id);
/* Returns the time of the first of these calls since the table last took a leader of the group.  So
 * a caller that finds no leader learns for how long callers have found none. */
uint64_t leader_table_missed_since_ns(struct leader_table *table, uint64_t raft_group_id,
                                      uint64_t now_ns);
void leader_table_remove(struct leader_table *table, uint64_t raft_group_id);
/* Removes the partitions of all deleted topics, after a snapshot of the metadata. */
void leader_table_remove_deleted(struct leader_table *table,
                                 const struct cluster_metadata *metadata);

/* Takes a change of leader that a replica of this shard has noticed.  Updates this copy and those
 * of the other shards, and tells the other brokers when this broker is the new leader. */
void leader_table_publish(struct broker_shard *shard, uint64_t raft_group_id, uint32_t leader,
                          uint64_t term);
/* Call this when a replica of this shard has stopped or was removed.  Its lost connection to the
 * leader no longer counts, and the leader known before does again. */
void leader_table_withdraw(struct broker_shard *shard, uint64_t raft_group_id);

#endif
