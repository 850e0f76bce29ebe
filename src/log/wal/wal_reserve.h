/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_reserve.h -- the disk space that a write-ahead stream occupies for its deferred appends.
 *
 * Deferred appends are acknowledged before they take their space, and another program may fill the
 * disk meanwhile.  The replay could then not write them, and the broker could not start.  A stream
 * therefore defers only what its reserve file makes up for.  The file begins small, grows while it
 * limits the deferring, and is small again after an idle pause.
 *
 * Locality: the shard plans before a job and takes the result after it; wal_reserve_resize() runs
 * on the job's thread.
 */
#ifndef LOG_WAL_WAL_RESERVE_H
#define LOG_WAL_WAL_RESERVE_H

#include "log/wal/wal_files.h"

#define WAL_RESERVE_BYTES_MIN (1ull << 20)
#define WAL_RESERVE_BYTES_MAX (48ull << 20) /* the batches in memory, and their last blocks */

struct wal_reserve {
    uint64_t held_bytes; /* UINT64_MAX: the file system cannot hold space, so nothing is limited */
    bool is_short;       /* a record has met the limit */
    bool is_stuck;       /* the last growth gave nothing; the next generation may try again */
    /* These fields belong to the running job. */
    enum { WAL_RESERVE_STAYS, WAL_RESERVE_GROWS, WAL_RESERVE_IS_RESET } plan;
    uint64_t planned_bytes; /* after the job: the size that it reached, or 0 */
};

static inline bool wal_reserve_should_grow(const struct wal_reserve *reserve)
{
    return reserve->is_short && !reserve->is_stuck;
}

/* Each job begins with one of these plans.  Nothing may be deferred during a reset. */
void wal_reserve_plan_nothing(struct wal_reserve *reserve);
void wal_reserve_plan_growth(struct wal_reserve *reserve, uint64_t free_bytes);
void wal_reserve_plan_reset(struct wal_reserve *reserve, bool holds_minimum);
/* Carries out the plan.  A failure only leaves less reserve.  May block. */
void wal_reserve_resize(struct wal_reserve *reserve, const struct wal_files *files);
void wal_reserve_resized(struct wal_reserve *reserve);

#endif
