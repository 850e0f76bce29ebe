/* SPDX-License-Identifier: Apache-2.0
 *
 * crew.h -- the operator who adds brokers to the cluster under load and decommissions them, one at
 * a time.
 *
 * A broker that has left comes back under its id with an empty disk, as a new one.  At least three
 * brokers stay, and one of the founders, because every config names the founders.
 *
 * - protocol: every answer can be decoded and has an error code that belongs to the request.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_CREW_H
#define TESTS_SIM_CLUSTER_SIM_CREW_H

#include "cluster_sim/client.h"

struct cluster_sim;
struct sim_crew;

/* client and sim outlive the crew. */
struct sim_crew *sim_crew_new(struct client *client, struct cluster_sim *sim);
void sim_crew_free(struct sim_crew *crew);
/* Starts or stops changes.  A broker that is leaving still leaves. */
void sim_crew_work(struct sim_crew *crew, bool on);
/* Returns whether no broker is leaving. */
bool sim_crew_is_idle(const struct sim_crew *crew);
/* Returns whether the cluster may have refused the host's process, because the broker has left. */
bool sim_crew_excuses(const struct sim_crew *crew, uint32_t host);
/* Returns whether the simulation must not start the host, because its broker has left or may have.
 */
bool sim_crew_keeps_down(struct sim_crew *crew, uint32_t host);
uint64_t sim_crew_joined(const struct sim_crew *crew);
uint64_t sim_crew_left(const struct sim_crew *crew);

#endif
