/* SPDX-License-Identifier: Apache-2.0
 *
 * write_ahead.h -- the write-ahead streams of a data directory's groups (log/wal.h).
 */
#ifndef REPLICA_WRITE_AHEAD_H
#define REPLICA_WRITE_AHEAD_H

#include "replica/replica.h"

/* Replays the streams that a crash left, however many shards wrote them.  Call it before any
 * manager is made.  With may_salvage, a damaged stream puts all replicas in doubt instead of
 * failing.  Blocks.  Returns false with a message in error. */
bool replica_replay_write_ahead(const char *data_directory, bool may_salvage, char *error,
                                size_t error_size);
/* Lets the manager's groups use a write-ahead stream from now on.  salt is unpredictable;
 * keeps_notes is that of log_wal_options. */
void replica_manager_begin_write_ahead(struct replica_manager *manager, uint64_t salt,
                                       bool keeps_notes);

#endif
