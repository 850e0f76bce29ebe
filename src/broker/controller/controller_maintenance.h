/* SPDX-License-Identifier: Apache-2.0
 *
 * controller_maintenance.h -- does the periodic work of the controller leader, several times a
 * second.
 *
 * The leader keeps the members of the controller group in line with the registered brokers, moves
 * replicas off leaving brokers, and unregisters those that hold none any more.  All of this follows
 * from the committed metadata, so a new leader continues where the last one stopped.
 *
 * Every other broker asks the leader for its vote if it has lost its disk.  All brokers look for
 * lost brokers (lost_brokers.h) and for groups without a majority (missing_votes.h).
 *
 * Locality: shard 0.
 */
#ifndef BROKER_CONTROLLER_CONTROLLER_MAINTENANCE_H
#define BROKER_CONTROLLER_CONTROLLER_MAINTENANCE_H

#include "broker/state/shard_service.h"

#include <stdbool.h>
#include <stdint.h>

struct controller_maintenance;

extern const struct shard_service controller_maintenance_service;

/* A broker with an empty replica of the controller group asks for its vote. */
void controller_maintenance_note_lost(struct controller_maintenance *maintenance,
                                      uint32_t broker_id);
/* A broker asks to be removed from the controller group, because its replica is damaged
 * (broker/reconcile/repair.h).  Returns true when this broker leads the group and has committed a
 * membership without the other. */
bool controller_maintenance_withdraw(struct controller_maintenance *maintenance,
                                     uint32_t broker_id);

#endif
