/* SPDX-License-Identifier: Apache-2.0
 *
 * inspection.h -- looks into the brokers of a world between its events, as their admin ports would.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_LASTING_INSPECTION_H
#define TESTS_SIM_CLUSTER_SIM_LASTING_INSPECTION_H

#include "broker/state/fitness.h"
#include "world/world.h"

#define INSPECTION_TEXT_BYTES 16384

/* Writes the problems of /v1/health at this host as JSON.  Takes a moment of simulated time. */
void inspect_health(struct sim_world *world, uint32_t host, char text[INSPECTION_TEXT_BYTES]);

struct inspected_metadata {
    uint64_t changes;    /* grows with every election and reassignment */
    uint32_t controller; /* 0: none */
    uint32_t moving;
    uint32_t held;      /* replicas on the subject */
    bool subject_votes; /* in the controller group */
};

struct inspected_metadata inspect_metadata(struct sim_host *host, uint32_t subject);
enum fitness inspect_fitness(struct sim_host *host);
/* Returns true when the broker runs and says that it has caught up. */
bool inspect_is_ready(struct sim_host *host);
/* Returns the end of the host's replica; INT64_MAX: the metadata gives it none. */
int64_t inspect_end_offset(struct sim_host *host, const char *topic_name, uint32_t partition);
/* Returns the size of the largest running replica of a partition in the host's metadata. */
int64_t inspect_size_bytes(struct sim_world *world, uint32_t host, const char *topic_name,
                           uint32_t partition);
/* Returns by how many bytes the unflushed ones exceed their limit, or a negative number. */
int64_t inspect_unflushed_excess(struct sim_host *host);

#endif
