/* SPDX-License-Identifier: Apache-2.0
 *
 * txn_message.h -- serves TellTransactions, which carries calls to leaders (leader_call.h):
 * verifications to coordinators, markers to partitions, and the responses to both.
 *
 * Locality: any shard, which passes the message on to the other shards that it concerns.
 */
#ifndef BROKER_COORDINATOR_TXN_MESSAGE_H
#define BROKER_COORDINATOR_TXN_MESSAGE_H

#include "base/buf.h"

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;

#define TXN_MESSAGE_VERSION 0

/* Takes references to the body as needed.  Returns false and does nothing when it is invalid. */
bool txn_message_serve(struct broker_shard *shard, uint32_t from_broker_id, struct buf_slice body);

#endif
