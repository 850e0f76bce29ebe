/* SPDX-License-Identifier: Apache-2.0
 *
 * scratch.h -- judges the transactions in the topic that is deleted and made anew.
 *
 * - marker-missing: each transaction writes one batch to this topic.  So an open transaction with
 *   two batches shows that the first one got no marker, and will share the fate of the second.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_PIPELINE_SCRATCH_H
#define TESTS_SIM_CLUSTER_SIM_PIPELINE_SCRATCH_H

#include <stdint.h>

#define SCRATCH_TOPIC "scratch"

struct cluster_sim;

/* Call this when a batch of the producer is acknowledged. */
void scratch_check(struct cluster_sim *sim, int64_t producer_id);

#endif
