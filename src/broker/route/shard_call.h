/* SPDX-License-Identifier: Apache-2.0
 *
 * shard_call.h -- runs a function on another shard: a call that returns to its origin, or a
 * notification that does not.
 *
 * A call is embedded in its owner, so it costs no allocation.  From shard_call_send() until
 * returned is called, the call and all that perform changes belong to the performing shard.  On
 * the origin's own shard both ways are plain function calls, so the call may have returned when
 * shard_call_send() ends.
 *
 * Locality: perform and shard_call_return() on the performing shard, all else on the origin.
 */
#ifndef BROKER_ROUTE_SHARD_CALL_H
#define BROKER_ROUTE_SHARD_CALL_H

#include "broker/stats/quota_state.h"
#include "io/shard.h"

#include <stddef.h>
#include <stdint.h>

struct broker_shard;
struct request;
struct shard_call;

typedef void (*shard_call_function)(struct shard_call *call);

struct shard_call {
    struct broker_shard *origin;
    struct broker_shard *shard; /* the performing shard, from perform on */
    /* Private: */
    struct shard_message message;
    shard_call_function perform;
    shard_call_function returned;
    struct quota_meter time;
};

/* Returns the id of the shard that hosts the Raft group on this broker. */
uint32_t shard_of_raft_group(const struct broker_shard *shard, uint64_t raft_group_id);

/* Makes a call for a request, whose quota of request time pays for perform. */
void shard_call_init(struct shard_call *call, const struct request *request,
                     shard_call_function returned);
/* Makes a call for the broker's own work, which no quota limits. */
void shard_call_init_internal(struct shard_call *call, struct broker_shard *origin,
                              shard_call_function returned);
/* perform ends with shard_call_return(), at once or in a later turn.  A call that has returned may
 * be sent again. */
void shard_call_send(struct shard_call *call, uint32_t to_shard_id, shard_call_function perform);
/* Gives the call back to its origin.  The performing shard must not touch the call afterwards. */
void shard_call_return(struct shard_call *call);

/* Calls handle on the shard with a copy of the data, which lives until handle returns.  handle
 * never runs inside this function, not even on the sender's own shard. */
void shard_notify(struct broker_shard *from, uint32_t to_shard_id,
                  void (*handle)(struct broker_shard *shard, const void *data), const void *data,
                  size_t data_bytes);

#endif
