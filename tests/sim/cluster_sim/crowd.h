/* SPDX-License-Identifier: Apache-2.0
 *
 * crowd.h -- a topic with so many partitions that saving a vote of each takes a long flush.
 *
 * No client writes to the topic; its groups only need leaders.  All rules over replicas apply to
 * them, and they must become quiet with all others.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_CROWD_H
#define TESTS_SIM_CLUSTER_SIM_CROWD_H

#include "cluster_sim/client.h"

struct sim_crowd;

/* Creates the topic; client outlives the crowd. */
struct sim_crowd *sim_crowd_new(struct client *client, uint32_t partitions, uint32_t replicas);
void sim_crowd_free(struct sim_crowd *crowd);
/* Returns whether the topic's creation was acknowledged. */
bool sim_crowd_is_made(const struct sim_crowd *crowd);

#endif
