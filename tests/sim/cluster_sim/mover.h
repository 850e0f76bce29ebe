/* SPDX-License-Identifier: Apache-2.0
 *
 * mover.h -- the operator who moves replicas and leaders while the cluster is under load.  The
 * mover asks for reassignments, replaces or cancels some of them, and has leaders elected.
 *
 * The mover knows the promised replicas of a partition: the last acknowledged ones, unless a
 * request without an answer could still replace them.
 *
 * Not here: checks of the result (check_places.c), and brokers that come and go (crew.h).
 */
#ifndef TESTS_SIM_CLUSTER_SIM_MOVER_H
#define TESTS_SIM_CLUSTER_SIM_MOVER_H

#include "cluster_sim/client.h"

#define MOVER_REPLICAS_MAX 7

struct sim_mover;

/* client outlives the mover. */
struct sim_mover *sim_mover_new(struct client *client, uint32_t broker_count);
void sim_mover_free(struct sim_mover *mover);
/* Starts or stops the moves. */
void sim_mover_move(struct sim_mover *mover, bool on);
/* Returns whether no request is on its way.  Brokers may still carry out earlier ones. */
bool sim_mover_is_idle(const struct sim_mover *mover);

/* Returns the promised replicas of a partition in their order; 0: none are promised. */
uint32_t sim_mover_promised(const struct sim_mover *mover, uint32_t topic, uint32_t partition,
                            uint32_t replicas[MOVER_REPLICAS_MAX]);

#endif
