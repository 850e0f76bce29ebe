/* SPDX-License-Identifier: Apache-2.0
 *
 * courier.h -- delivers requests late, as a connection does that its client has given up.  The
 * courier ignores the answers.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_PIPELINE_COURIER_H
#define TESTS_SIM_CLUSTER_SIM_PIPELINE_COURIER_H

#include "base/list.h"
#include "cluster_sim/pipeline/actor.h"

struct courier {
    struct client *client;
    struct list delayed; /* requests that wait or have no answer yet */
};

/* Takes a copy of the request that the sender has encoded into writer. */
void courier_take(struct courier *courier, struct actor *sender, uint32_t broker,
                  const struct wire_writer *writer);
void courier_stop(struct courier *courier);

#endif
