/* SPDX-License-Identifier: Apache-2.0
 *
 * admin.h -- the client that creates the topics of the simulation, and lets some come and go.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_ADMIN_H
#define TESTS_SIM_CLUSTER_SIM_ADMIN_H

#include "cluster_sim/client.h"
#include "cluster_sim/swarm.h"

struct sim_admin;

/* Creates the swarm's topics at once.  client and swarm outlive the admin. */
struct sim_admin *sim_admin_new(struct client *client, const struct swarm *swarm);
void sim_admin_free(struct sim_admin *admin);
/* Returns whether all topics of the swarm exist. */
bool sim_admin_is_ready(const struct sim_admin *admin);
/* Starts or stops to create and delete other topics. */
void sim_admin_churn(struct sim_admin *admin, bool on);
/* Returns whether no request is on its way. */
bool sim_admin_is_idle(const struct sim_admin *admin);

#endif
