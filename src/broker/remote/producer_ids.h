/* SPDX-License-Identifier: Apache-2.0
 *
 * producer_ids.h -- producer ids that the cluster never uses again.
 *
 * Each shard takes ids from a block that the controller has committed for it.  Requests that find
 * the block empty wait for the next one.  A stopped broker does not use the rest of its block.
 *
 * Locality: any shard.
 */
#ifndef BROKER_REMOTE_PRODUCER_IDS_H
#define BROKER_REMOTE_PRODUCER_IDS_H

#include "base/list.h"
#include "broker/state/shard_service.h"

/* Embedded in its owner, which may end the wait by removing the node from its list. */
struct producer_id_wait {
    struct list_node node;
    /* Called once, perhaps at once.  producer_id -1: the controller has not answered. */
    void (*done)(struct producer_id_wait *wait, int64_t producer_id);
};

extern const struct shard_service producer_id_service;

void producer_ids_take(struct broker_shard *shard, struct producer_id_wait *wait);
/* Takes the id from the next block that arrives, and asks for a block unless one is on its way. */
void producer_ids_await_block(struct broker_shard *shard, struct producer_id_wait *wait);
/* Replaces a block that lies before the metadata's next id.  Records that were lost, or the source
 * of a restore, may have given out the same ids. */
void producer_ids_follow_skip(struct broker_shard *shard);

#endif
