/* SPDX-License-Identifier: Apache-2.0
 *
 * producer_ids.h -- producer ids that the cluster never uses again.
 *
 * Each shard takes ids from a block that the controller has committed for it.  Requests that find
 * the block empty wait for the next one.  A stopped broker does not use the rest of its block.
 *
 * Locality: the shard of the request.
 */
#ifndef BROKER_API_TXN_PRODUCER_IDS_H
#define BROKER_API_TXN_PRODUCER_IDS_H

#include "broker/state/broker_hooks.h"
#include "broker/state/shard_service.h"

extern const struct shard_service producer_id_service;

void producer_ids_take(struct broker_shard *shard, struct producer_id_wait *wait);
/* Takes the id from the next block that arrives, and asks for a block unless one is on its way. */
void producer_ids_await_block(struct broker_shard *shard, struct producer_id_wait *wait);
/* Replaces a block that lies before the metadata's next id.  Records that were lost, or the source
 * of a restore, may have given out the same ids. */
void producer_ids_follow_skip(struct broker_shard *shard);

#endif
