/* SPDX-License-Identifier: Apache-2.0
 *
 * deleted_names.h -- keeps the name of a deleted topic reserved until no broker can still take it
 * for the old topic.
 *
 * Most offset commits name their topic, and the coordinator stores them under the id that its
 * broker knows.  A coordinator that had missed the deletion would acknowledge a commit for the new
 * topic, and drop it later with the old one.  So the name is free only when each broker has applied
 * the deletion or is down.  A broker that is down loses its leaderships, and after a restart it
 * takes no commits until it has caught up.
 *
 * Every broker notes the names, because it may become the controller leader.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_CONTROLLER_DELETED_NAMES_H
#define BROKER_CONTROLLER_DELETED_NAMES_H

#include "broker/state/shard_service.h"
#include "wire/cursor.h"

extern const struct shard_service deleted_names_service;

/* Notes a deletion that this shard has applied.  Does nothing on the other shards. */
void deleted_names_add(struct broker_shard *shard, struct wire_string name);
/* Returns true while no new topic may get this name. */
bool deleted_name_is_reserved(const struct broker_shard *shard, struct wire_string name);

#endif
