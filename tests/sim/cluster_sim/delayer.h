/* SPDX-License-Identifier: Apache-2.0
 *
 * delayer.h -- a client that sends records to a delay topic, and reads them from its target.
 *
 * - delayed-early: a record is in the target before it is due by the true time.  In these worlds
 *   only the clock of the first host is ever wrong.
 * - delayed-stamp: after a step of all clocks, a delay begins before the later of the two times.
 *   Either may prove right, so the record could come early.
 * - delayed-twice: a record of the delay topic is in the target twice.
 * - delayed-astray: a record has changed, or is not in the partition of its key.
 * - delayed-lost: an acknowledged record does not arrive, though the faults have ended.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_DELAYER_H
#define TESTS_SIM_CLUSTER_SIM_DELAYER_H

#include <stdbool.h>
#include <stdint.h>

struct cluster_sim;
struct sim_delayer;

/* Makes the two topics, and sends records during the safety phase. */
struct sim_delayer *sim_delayer_new(struct cluster_sim *sim);
/* The simulation frees the delayer's client afterwards. */
void sim_delayer_free(struct sim_delayer *delayer);

/* May step all clocks for a few seconds, and send records meanwhile.  Call this after the faults.
 */
void sim_delayer_step_clocks(struct sim_delayer *delayer);

bool sim_delayer_has_topics(const struct sim_delayer *delayer);
/* Returns true when every acknowledged record has arrived, and no leader holds another. */
bool sim_delayer_is_done(const struct sim_delayer *delayer);
uint64_t sim_delayer_arrived(const struct sim_delayer *delayer);

#endif
