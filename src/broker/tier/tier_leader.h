/* SPDX-License-Identifier: Apache-2.0
 *
 * tier_leader.h -- the work of a tiered partition's leader: it uploads the log, moves the start
 * by retention, and deletes the objects that do not count (docs/internals/design/archive.md).
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_TIER_TIER_LEADER_H
#define BROKER_TIER_TIER_LEADER_H

#include "archive/list.h"
#include "broker/state/shard_service.h"
#include "log/log.h"

struct partition;
struct tier_leader;

extern const struct shard_service tier_service;

/* Begins the work that is due, if this broker leads the running partition and it is or was tiered.
 * total: the retention for both tiers. */
void tier_leader_look(struct partition *partition, const struct log_retention *total,
                      int64_t now_ms);
/* Call this when the list has taken a note.  Accepts NULL. */
void tier_leader_applied(struct tier_leader *leader, const struct archive_note *note);
/* Call this when the leadership is lost.  Accepts NULL. */
void tier_leader_end(struct tier_leader *leader);

#endif
