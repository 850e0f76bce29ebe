/* SPDX-License-Identifier: Apache-2.0
 *
 * upgrader.h -- an operator who raises the cluster's feature levels while faults strike.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_UPGRADER_H
#define TESTS_SIM_CLUSTER_SIM_UPGRADER_H

#include "cluster_sim/client.h"

struct sim_upgrader {
    struct client *client; /* NULL: not started */
    struct io_timer timer;
    uint32_t feature; /* the next one to raise */
    uint32_t feature_count;
    uint64_t delay_ms;
    bool is_stopped;
};

/* Raises the first features to their highest levels.  Asks for each after delay_ms, and again until
 * the cluster agrees. */
void sim_upgrader_start(struct sim_upgrader *upgrader, struct client *client,
                        uint32_t feature_count, uint64_t delay_ms);
void sim_upgrader_stop(struct sim_upgrader *upgrader);

#endif
