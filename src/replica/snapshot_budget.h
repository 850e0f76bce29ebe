/* SPDX-License-Identifier: Apache-2.0
 *
 * snapshot_budget.h -- bounds what all groups of a shard apply again after a crash.
 *
 * While the entries behind their snapshots exceed the budget, the group with the most takes a
 * snapshot.  Snapshots cost syncs, so a busy shard pauses between them, and may exceed the budget.
 *
 * Locality: one shard.
 *
 * Private: for this folder alone.
 */
#ifndef REPLICA_SNAPSHOT_BUDGET_H
#define REPLICA_SNAPSHOT_BUDGET_H

#include "io/loop.h"

/* A start reads these bytes up to three times: it saves, checks and applies them. */
#define REPLICA_SNAPSHOT_BUDGET_BYTES (32ull << 20)

struct replica_manager;

struct replica_snapshot_budget {
    uint64_t counted_bytes; /* behind the snapshots, at the last look */
    uint64_t applied_bytes; /* since that look */
    uint32_t running;       /* snapshots that are being written, for whatever reason */
    struct io_timer timer;
};

/* Plans a look if the budget may be exceeded.  Call it after entries were applied, and after a
 * snapshot has ended. */
void replica_snapshot_budget_check(struct replica_manager *manager);
void replica_snapshot_budget_begin(struct replica_manager *manager);
void replica_snapshot_budget_end(struct replica_manager *manager);

#endif
