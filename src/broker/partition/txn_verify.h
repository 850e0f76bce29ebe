/* SPDX-License-Identifier: Apache-2.0
 *
 * txn_verify.h -- asks a transaction's coordinator whether a partition belongs to the transaction,
 * or lets it add the partition.  A leader does so before it appends the transaction's first batch.
 *
 * The response NONE means: at some moment after the start, the transaction was open with this
 * partition, durably.  A marker will therefore come.  The marker may overtake the response, so the
 * caller must discard the response if a marker of this producer was appended meanwhile.
 *
 * Locality: any shard; done runs on the shard that has started the verification.
 */
#ifndef BROKER_PARTITION_TXN_VERIFY_H
#define BROKER_PARTITION_TXN_VERIFY_H

#include "wire/cursor.h"
#include "wire/error.h"

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;
struct leader_call;

struct txn_verify {
    struct wire_string transactional_id; /* borrowed for txn_verify_start(), as is topic */
    int64_t producer_id;
    int16_t producer_epoch;
    struct wire_string topic;
    int32_t partition;
    uint64_t raft_group_id; /* the partition's Raft group: a topic of this name may be made anew */
    bool adds; /* transactions v2: the coordinator adds the partition if it is missing */
    /* Called once, within five seconds, and never from inside txn_verify_start().  The errors:
     *   NONE
     *   INVALID_PRODUCER_ID_MAPPING  the transactional id is unknown or has another producer id
     *   INVALID_PRODUCER_EPOCH       the producer is fenced, or its transaction has ended
     *   TRANSACTION_ABORTABLE        the partition is in no open transaction, or cannot be added;
     *                                clients that do not know this code need INVALID_TXN_STATE
     *   CONCURRENT_TRANSACTIONS      the markers of the transaction before take long; retriable
     *   COORDINATOR_NOT_AVAILABLE    no coordinator has responded; retriable */
    void (*done)(struct txn_verify *verify, enum wire_error error);
    struct leader_call *call; /* private; NULL while no verification runs */
};

/* Starts a verification.  verify stays in place until done or txn_verify_cancel(). */
void txn_verify_start(struct broker_shard *shard, struct txn_verify *verify);
/* Ends a verification without calling done.  Does nothing when none runs. */
void txn_verify_cancel(struct txn_verify *verify);

#endif
