/* SPDX-License-Identifier: Apache-2.0
 *
 * check_rest.h -- the rule rest: under the probe's writes no leader changes, no replica moves, and
 * the network is quiet.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_LASTING_CHECK_REST_H
#define TESTS_SIM_CLUSTER_SIM_LASTING_CHECK_REST_H

#include "cluster_sim/lasting/fleet.h"

#define REST_SECONDS 10 /* two intervals of the balancer */

/* Lets REST_SECONDS pass, and returns whether leaders and replicas have stayed in place. */
bool fleet_is_idle(struct fleet *fleet);
/* Lets the fleet settle, and then demands rest.  was_idle is the result of a fleet_is_idle() that
 * has just ended.  Returns false when any rule is broken. */
bool fleet_check_rest(struct fleet *fleet, bool was_idle);

#endif
