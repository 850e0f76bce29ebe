/* SPDX-License-Identifier: Apache-2.0
 *
 * state_machine_table.c -- the state machine of each internal topic
 * (cluster/internal_topic_table.h).
 */
#include "broker/coordinator/state_machine.h"

#define INTERNAL_TOPIC(id, name, type, machine, ...) extern const struct state_machine machine;
#include "cluster/internal_topic_table.h"
#undef INTERNAL_TOPIC

const struct state_machine *const state_machines[] = {
#define INTERNAL_TOPIC(id, name, type, machine, ...) &(machine),
#include "cluster/internal_topic_table.h"
#undef INTERNAL_TOPIC
};
