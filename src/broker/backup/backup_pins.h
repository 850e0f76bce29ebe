/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_pins.h -- serves the calls of a back-up at the leaders of partitions: pins their logs,
 * holds transaction coordinators, notes the cut, and uploads up to it.
 *
 * A pin belongs to one cut and one term of its leader.  Only the pinned replica uploads, so all
 * objects of a round come from one state of compaction.  The pins of a shard end with a later cut,
 * or when the controller leader stops renewing them.
 *
 * Locality: one set for each shard.
 */
#ifndef BROKER_BACKUP_BACKUP_PINS_H
#define BROKER_BACKUP_BACKUP_PINS_H

#include "backup/plan.h"
#include "broker/state/shard_service.h"

extern const struct shard_service backup_pins_service;

/* Answers at once or later.  The call is borrowed, and may be a repetition. */
void backup_pins_serve(struct broker_shard *shard, uint32_t from_broker_id,
                       const struct tell_backup_request *call);

#endif
