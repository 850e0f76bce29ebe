/* SPDX-License-Identifier: Apache-2.0
 *
 * learner_rate.h -- limits the rate at which a broker sends backlog to learners.
 *
 * All shards draw on one rate.  Each byte that a group takes from producers earns its learners one
 * byte of credit beyond the rate.  So a backlog shrinks at the configured rate, however busy its
 * partition is.
 *
 * Locality: the shard.
 *
 * Private: for this folder alone.
 */
#ifndef REPLICA_LEARNER_RATE_H
#define REPLICA_LEARNER_RATE_H

#include "replica/manager.h"

/* Returns true when the rate limits the group's sends to this broker. */
bool learner_rate_applies(const struct replica_group *group, uint32_t broker_id);
/* Returns the bytes that the send may carry on credit; 0: it has to wait for the rate. */
uint64_t learner_rate_credit(struct replica_group *group, struct replica_peer *peer,
                             const struct raft_send *send);
/* Moves the manager's learner_due_ns by the time that these bytes cost. */
void learner_rate_charge(struct replica_manager *manager, uint64_t bytes);

#endif
