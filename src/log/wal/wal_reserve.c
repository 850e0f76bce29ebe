/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_reserve.c -- see wal_reserve.h.
 */
#include "log/wal/wal_reserve.h"

#include "base/min_max.h"

#include <errno.h>

#define GROWTH_FACTOR 4
#define FREE_SPACE_DIVISOR 64 /* the reserve grows up to this fraction of the free space */

void wal_reserve_plan_nothing(struct wal_reserve *reserve)
{
    reserve->plan = WAL_RESERVE_STAYS;
    reserve->planned_bytes = 0;
}

void wal_reserve_plan_growth(struct wal_reserve *reserve, uint64_t free_bytes)
{
    uint64_t bytes = min_u64(reserve->held_bytes * GROWTH_FACTOR,
                             min_u64(WAL_RESERVE_BYTES_MAX, free_bytes / FREE_SPACE_DIVISOR));
    bytes = bytes > WAL_RESERVE_BYTES_MIN ? bytes : WAL_RESERVE_BYTES_MIN;
    reserve->plan = WAL_RESERVE_GROWS;
    reserve->planned_bytes = bytes > reserve->held_bytes ? bytes : 0;
}

void wal_reserve_plan_reset(struct wal_reserve *reserve, bool holds_minimum)
{
    *reserve = (struct wal_reserve){.plan = WAL_RESERVE_IS_RESET,
                                    .planned_bytes = holds_minimum ? WAL_RESERVE_BYTES_MIN : 0};
}

void wal_reserve_resize(struct wal_reserve *reserve, const struct wal_files *files)
{
    if (reserve->plan == WAL_RESERVE_IS_RESET) {
        (void)wal_files_free_reserve(files);
    }
    int result =
        reserve->planned_bytes > 0 ? wal_files_hold_reserve(files, reserve->planned_bytes) : 0;
    if (result < 0) {
        reserve->planned_bytes = result == -EOPNOTSUPP ? UINT64_MAX : 0;
    }
}

void wal_reserve_resized(struct wal_reserve *reserve)
{
    reserve->held_bytes = reserve->planned_bytes > 0 ? reserve->planned_bytes : reserve->held_bytes;
    reserve->is_stuck = reserve->plan == WAL_RESERVE_GROWS && reserve->planned_bytes == 0;
    reserve->is_short = false;
}
