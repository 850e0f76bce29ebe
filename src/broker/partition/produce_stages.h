/* SPDX-License-Identifier: Apache-2.0
 *
 * produce_stages.h -- measures where a client's batch waits between socket and acknowledgement.
 *
 * The stages follow each other without a gap, so their sum is the batch's time in the leader.
 * The followers work during all of them; the last stage is only what they take longer.
 *
 * Locality: the shard of the group.
 *
 * Private: for this folder alone.
 */
#ifndef BROKER_PARTITION_PRODUCE_STAGES_H
#define BROKER_PARTITION_PRODUCE_STAGES_H

#include "broker/partition/partition_state.h"

/* Gives the times of the newest flush to the waiting batches from partition->saved_offset up to
 * saved_offset, which that flush has made durable. */
void produce_stages_note_saved(struct partition *partition, uint64_t saved_offset);
/* Counts a batch that is acknowledged now. */
void produce_stages_count(const struct partition *partition, const struct produce_item *item);

#endif
