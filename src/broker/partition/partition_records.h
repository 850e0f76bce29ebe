/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_records.h -- reads the records of a batch before the leader appends it, and judges them
 * by the topic's rules.
 *
 * Locality: the shard of the partition.
 *
 * Private: for this folder alone.
 */
#ifndef BROKER_PARTITION_PARTITION_RECORDS_H
#define BROKER_PARTITION_PARTITION_RECORDS_H

#include "wire/error.h"

struct partition;
struct produce_item;

/* Call this once, when the batch arrives.  Completes item->summary, writes the true largest
 * timestamp into the batch's header, and applies the topic's compression.type.  After recompression
 * item->data and item->batch are the new batch, which item->recompressed holds.  With an error, the
 * batch must not be appended, and *message may say why. */
enum wire_error partition_read_records(const struct partition *partition, struct produce_item *item,
                                       const char **message);

/* Checks size, timestamps and keys of a batch that has been read.  Call this before each attempt to
 * append, because the rules may change while the batch waits. */
enum wire_error partition_check_records(const struct partition *partition,
                                        struct produce_item *item, const char **message);

#endif
