/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_presence.h -- the brokers that are connected to this one, and the time at which each was
 * last heard from.
 *
 * A broker id belongs to one process at a time.  While this process is connected and heard from, a
 * second process with the same id is refused.
 *
 * Locality: shard 0, where brokers connect.
 */
#ifndef BROKER_PEER_PEER_PRESENCE_H
#define BROKER_PEER_PEER_PRESENCE_H

#include "broker/peer/peer_identity.h"
#include "broker/state/shard_service.h"

#include <stdbool.h>
#include <stdint.h>

/* A broker heard from within this time counts as running. */
#define PEER_PRESENCE_HEARD_NS 2000000000ull

struct peer_presence;

extern const struct shard_service peer_presence_service;

struct peer_presence *peer_presence_new(void);
void peer_presence_free(struct peer_presence *presence);

/* Takes the first Raft frame of a connection.  Returns false when another process has the broker
 * id. */
bool peer_presence_enter(struct peer_presence *presence, const struct peer_identity *peer,
                         uint64_t now_ns);
void peer_presence_left(struct peer_presence *presence, const struct peer_identity *peer);
/* Returns true when there is a connection over which the process with this id has sent Raft frames.
 * Unlike peer_presence_is_live(), this does not ask how long ago. */
bool peer_presence_is_connected(const struct peer_presence *presence, uint32_t broker_id);
void peer_presence_heard(struct peer_presence *presence, uint32_t broker_id, uint64_t now_ns);
bool peer_presence_is_live(const struct peer_presence *presence, uint32_t broker_id,
                           uint64_t now_ns);

#endif
