/* SPDX-License-Identifier: Apache-2.0
 *
 * listener.h -- the listeners of a broker: for clients (each has a socket on every shard) and
 * for brokers (on shard 0).
 *
 * Locality: the main thread opens them before the shards run; afterwards the shard owns them.
 */
#ifndef BROKER_CONNECTION_LISTENER_H
#define BROKER_CONNECTION_LISTENER_H

#include "broker/connection/connection.h"
#include "broker/peer/peer_guard.h"
#include "io/stream.h"

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;

/* Opens the listeners of this shard. port 0: any free port; all shards use the port that the first
 * one got. */
bool listener_open_all(struct broker_shard *shard, char *error, size_t error_size);
void listener_close_all(struct broker_shard *shard);

/* Makes the first check of the guard.  The word "controllers" in peer_allow admits every broker
 * that this one connects to.  A new broker finds one of them in its own config and learns of the
 * others from it. */
enum peer_guard_verdict listener_judge_address(struct broker_shard *shard,
                                               const struct io_address *peer);

/* Counts a refused broker connection and writes the log line for operators (line_limit.h limits how
 * many). check: the check of the guard that failed; detail: more about it, or "". */
void listener_report_unauthorized(struct broker_shard *shard, const struct io_address *peer,
                                  const char *check, const char *detail);

/* For connection.c: releases the slot that a connection held; a broker's connection is gone. */
void listener_release_slot(struct broker_shard *shard, uint32_t slot);
void listener_peer_gone(struct broker_shard *shard, const struct peer_identity *peer);

#endif
