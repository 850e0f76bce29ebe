/* SPDX-License-Identifier: Apache-2.0
 *
 * verification_queue.h -- lets a transaction begin in a partition only when its coordinator knows
 * of that partition.  No marker would ever end any other transaction.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_PARTITION_VERIFICATION_QUEUE_H
#define BROKER_PARTITION_VERIFICATION_QUEUE_H

#include "base/list.h"
#include "wire/batch.h"

#include <stdbool.h>
#include <stdint.h>

struct partition;

/* A write that waits to become part of a transaction. */
struct pending_write {
    struct wire_string transactional_id; /* borrowed until done */
    int64_t producer_id;
    int16_t producer_epoch;
    bool adds_partition; /* transactions v2: the coordinator adds the partition */
    /* With NONE the write may be proposed inside this call, and no later.  Other errors:
     * NOT_LEADER_OR_FOLLOWER, POLICY_VIOLATION at the limits of producer/transactions.h, or those
     * of txn_verify.h. */
    void (*done)(struct pending_write *write, enum wire_error error);
    /* The partition's own: */
    struct list_node node;
    bool is_being_verified; /* the running verification is this write's */
};

/* Calls done once, at once when the transaction is open here.  The writes of a producer are
 * answered in the order of their arrival. */
void partition_enter_transaction(struct partition *partition, struct pending_write *write);
/* Withdraws a write that waits, without calling done. */
static inline void pending_write_withdraw(struct pending_write *write)
{
    list_remove(&write->node);
}

#endif
