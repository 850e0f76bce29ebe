/* SPDX-License-Identifier: Apache-2.0
 *
 * curator.h -- the operator who changes configs of topics and deletes records while the cluster is
 * under load.
 *
 * The curator knows the promised value of a config: the last acknowledged one, unless a request
 * without an answer could still replace it.  The history holds the deletions.
 *
 * Not here: checks of the result (check_configs.c, check_reads.c, check_replicas.c).
 */
#ifndef TESTS_SIM_CLUSTER_SIM_CURATOR_H
#define TESTS_SIM_CLUSTER_SIM_CURATOR_H

#include "cluster_sim/client.h"

struct sim_curator;

/* client outlives the curator. */
struct sim_curator *sim_curator_new(struct client *client);
void sim_curator_free(struct sim_curator *curator);
/* Starts or stops to change configs or to delete records. */
void sim_curator_alter(struct sim_curator *curator, bool on);
void sim_curator_trim(struct sim_curator *curator, bool on);
/* Returns whether no request is on its way. */
bool sim_curator_is_idle(const struct sim_curator *curator);
uint64_t sim_curator_altered(const struct sim_curator *curator);
uint64_t sim_curator_trimmed(const struct sim_curator *curator);

/* Calls told for each promised config of a topic; value NULL: its default. */
void sim_curator_promises(const struct sim_curator *curator, uint32_t topic,
                          void (*told)(void *context, const char *name, const char *value),
                          void *context);

#endif
