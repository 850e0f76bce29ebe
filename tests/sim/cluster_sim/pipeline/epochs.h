/* SPDX-License-Identifier: Apache-2.0
 *
 * epochs.h -- brings a transactional id close to the last epoch of its producer id.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_PIPELINE_EPOCHS_H
#define TESTS_SIM_CLUSTER_SIM_PIPELINE_EPOCHS_H

#include <stdint.h>

#define EPOCHS_GRANTED_MAX (INT16_MAX - 1)
#define EPOCHS_SPENT_MIN (EPOCHS_GRANTED_MAX - 8)

struct cluster_sim;

/* Raises the epoch of an idle id in its coordinator, as if thousands of producers had come and
 * gone. This fences the id's producers.  The next InitProducerId stores the epoch. */
void epochs_spend(struct cluster_sim *sim, const char *transactional_id, int16_t epoch);

#endif
