/* SPDX-License-Identifier: Apache-2.0
 *
 * signals.h -- the signals that an operator waits for between the replacement of two disks.
 *
 * Unlike rest.h these are the cluster's own reports, right or wrong.  If the cluster reports too
 * early, the next disk goes too early, and the rules find the loss.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_SIGNALS_H
#define TESTS_SIM_CLUSTER_SIM_SIGNALS_H

#include <stdbool.h>
#include <stdint.h>

struct cluster_sim;

/* Returns whether all brokers have started and one of them lists every replica of every partition
 * as in sync.  Metadata does not cover the controller group. */
bool signals_all_in_sync(struct cluster_sim *sim, uint32_t told_by);

/* Returns whether /readyz of every broker answers 200. */
bool signals_all_ready(struct cluster_sim *sim);

/* Returns whether fewer than three brokers run, and their clocks leave one in doubt by a minute. */
bool signals_doubt_time(struct cluster_sim *sim);

#endif
