/* SPDX-License-Identifier: Apache-2.0
 *
 * shard_query.h -- runs a function on a shard and waits for it, but not for ever.
 *
 * Locality: the admin thread.
 */
#ifndef ADMIN_CALL_SHARD_QUERY_H
#define ADMIN_CALL_SHARD_QUERY_H

#include "broker/state/broker_shard.h"

struct shard_query {
    void (*run)(struct broker_shard *shard, void *data); /* in a turn of the shard's loop */
    void (*discard)(void *data); /* if the caller has given up, also without run */
    void *data;
};

/* Returns false when the shard did not answer within wait_ms.  The data then belongs to the shard.
 */
bool shard_query(struct broker_shard *shard, struct shard_query call, uint32_t wait_ms);
/* Frees the queries that have come after the end of the shards.  No thread may ask any more. */
void shard_query_discard_late(struct broker *broker);

#endif
