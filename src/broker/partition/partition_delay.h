/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_delay.h -- the functions that the files of a delay topic's partition call in each
 * other.  docs/design/delay.md explains the whole.
 *
 * Locality: the shard of the partition.
 *
 * Private: for this folder alone.
 */
#ifndef BROKER_PARTITION_PARTITION_DELAY_H
#define BROKER_PARTITION_PARTITION_DELAY_H

#include "broker/partition/partition_state.h"
#include "delay/progress.h"

/* ---- partition_delay.c ---- */

/* Stamps the item's batch with its times (delay/due.h) and checks its records.  Returns NONE, or
 * the refusal with a static message. */
enum wire_error partition_delay_admit(struct partition *partition, struct produce_item *item,
                                      enum topic_writer writer, const char **message);
/* Takes a committed control batch, or the part of a snapshot behind the producers. */
void partition_delay_apply(struct partition *partition, const struct wire_batch *batch);
bool partition_delay_restore(struct partition *partition, const uint8_t *content, size_t length);
void partition_delay_reset(struct partition *partition);
/* Drops the producer and the target of a progress from another cluster.  The records of an open
 * round are then forwarded anew. */
void partition_delay_forget_route(struct partition *partition);

/* ---- delay_forwarder.c ---- */

/* Starts or ends the forwarder.  Call this when the leadership or the rules have changed. */
void delay_forwarder_follow(struct partition *partition);
/* Call this when the high watermark or the log's start has moved.  Both accept NULL. */
void delay_forwarder_wake(struct delay_forwarder *forwarder);
void delay_forwarder_end(struct delay_forwarder *forwarder);

#endif
