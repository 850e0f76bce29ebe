/* SPDX-License-Identifier: Apache-2.0
 *
 * keeper.h -- a consumer that chooses its partitions itself, among topics that come and go, and
 * commits offsets with a group without members.
 *
 * The metadata of each commit names the topic for which it was made.
 *
 * - outlived-commit: no coordinator reports an offset that was committed for an earlier topic of
 *   the same name, or for a deleted topic.
 *
 * Not here: commits of group members (member.h).
 */
#ifndef TESTS_SIM_CLUSTER_SIM_KEEPER_H
#define TESTS_SIM_CLUSTER_SIM_KEEPER_H

#include "cluster_sim/client.h"

struct cluster_sim;
struct sim_keeper;

/* client and sim outlive the keeper. */
struct sim_keeper *sim_keeper_new(struct client *client, struct cluster_sim *sim);
void sim_keeper_free(struct sim_keeper *keeper);
/* Returns the number of judged answers: those of coordinators that knew all topics before the
 * request. */
uint64_t sim_keeper_judged(const struct sim_keeper *keeper);

#endif
