/* SPDX-License-Identifier: Apache-2.0
 *
 * mirrorer.h -- a client that fills mirror topics from logs that it has drawn, promotes them,
 * writes to them as a producer with an id of the source, and reads them with read_committed.
 *
 * - mirror-differs: a reader misses a committed record, or sees another one or another offset.
 * - mirror-mixed: a mirror takes a producer's batch, or a promoted topic one of the source.
 * - mirror-refused: a request gets an error that no repeat mends.
 * - mirror-stuck: a topic is not promoted and read, though the faults have ended.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_MIRRORER_H
#define TESTS_SIM_CLUSTER_SIM_MIRRORER_H

#include <stdbool.h>

struct cluster_sim;
struct sim_mirrorer;

/* Makes the topics, and works on one after the other from the safety phase on. */
struct sim_mirrorer *sim_mirrorer_new(struct cluster_sim *sim);
/* The simulation frees the mirrorer's client afterwards. */
void sim_mirrorer_free(struct sim_mirrorer *mirrorer);

bool sim_mirrorer_has_topics(const struct sim_mirrorer *mirrorer);
/* Returns true when every topic that was begun is promoted and read. */
bool sim_mirrorer_is_done(const struct sim_mirrorer *mirrorer);

#endif
