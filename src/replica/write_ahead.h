/* SPDX-License-Identifier: Apache-2.0
 *
 * write_ahead.h -- the write-ahead streams of a data directory's groups (log/wal/wal.h).
 */
#ifndef REPLICA_WRITE_AHEAD_H
#define REPLICA_WRITE_AHEAD_H

#include "replica/replica.h"

/* Replays the streams that a crash left, however many shards wrote them.  Call it before any
 * manager is made.  A damaged stream puts all replicas in doubt instead of failing, if other
 * brokers may refill all of them or the operator has accepted the loss.  Only the operator can give
 * up a missing `groups` or a file of a partition's only replica, because these may come back.
 * Blocks.  Returns false with a message in error. */
bool replica_replay_write_ahead(const char *data_directory, bool may_be_refilled,
                                bool is_loss_accepted, char *error, size_t error_size);
/* Lets the manager's groups use a write-ahead stream from now on.  salt is unpredictable. */
void replica_manager_begin_write_ahead(struct replica_manager *manager, uint64_t salt);

#endif
