/* SPDX-License-Identifier: Apache-2.0
 *
 * rest.h -- looks between events whether the cluster, or one broker, has reached its wanted state.
 *
 * The functions use the views that each module offers.  Not here: states that must never occur
 * (check_raft.c).
 */
#ifndef TESTS_SIM_CLUSTER_SIM_REST_H
#define TESTS_SIM_CLUSTER_SIM_REST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct broker;
struct cluster_metadata;
struct cluster_sim;
struct replica_group;
struct replica_group_view;

/* Returns the group if it runs on the broker, or NULL. */
struct replica_group *rest_find_group(struct broker *broker, uint64_t raft_group_id);

/* Returns the host that leads a group in the newest term, with its view, or 0. */
uint32_t rest_find_leader(struct cluster_sim *sim, uint64_t raft_group_id,
                          struct replica_group_view *view);

/* Returns the metadata of the controller's leader, or NULL while the leader has not applied all of
 * it. */
const struct cluster_metadata *rest_metadata(struct cluster_sim *sim);

/* Returns whether every group has a leader on a running broker, that has committed an entry of
 * its term.  A busy writer may keep the end of the log uncommitted for ever.  Partitions from
 * group_id_end on do not count. */
bool rest_all_are_led(struct cluster_sim *sim, uint64_t group_id_end);

/* Returns whether every group that the metadata assigns to the host runs there, votes, and has the
 * entries that its leader committed. */
bool rest_host_is_whole(struct cluster_sim *sim, uint32_t host);

/* Returns whether the host runs and knows everything that the controller group has committed. */
bool rest_host_knows_the_metadata(struct cluster_sim *sim, uint32_t host);

/* Returns whether the controller group lacks a vote that this broker could have: the broker lost it
 * with a damaged or lost replica, or did not get it yet.  False where no leader can tell. */
bool rest_vote_is_missing(struct cluster_sim *sim, uint32_t host);

/* Returns whether the host needs a restart by an operator (design/replica.md): a disk fault kept a
 * group from being opened. */
bool rest_host_awaits_restart(struct cluster_sim *sim, uint32_t host);

/* Returns whether the whole cluster is at rest, except hosts that stay down.  All brokers know the
 * same metadata and the same leader of every group, all replicas have the same committed end, no
 * replica moves, and no unknown group runs.  If not, why (may be NULL) receives the reason. */
bool rest_cluster_is_at_rest(struct cluster_sim *sim, char *why, size_t why_size);

#endif
