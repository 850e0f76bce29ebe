/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_room.c -- see wal_room.h.
 */
#include "log/wal_room.h"

#include <errno.h>

#define GROWTH_FACTOR 4
#define FREE_SPACE_SHARE 64 /* the room grows up to this fraction of the free space */

static uint64_t smaller(uint64_t left, uint64_t right)
{
    return left < right ? left : right;
}

void wal_room_plan_nothing(struct wal_room *room)
{
    room->plan = WAL_ROOM_STAYS;
    room->planned_bytes = 0;
}

void wal_room_plan_growth(struct wal_room *room, uint64_t free_bytes)
{
    uint64_t bytes = smaller(room->held_bytes * GROWTH_FACTOR,
                             smaller(WAL_ROOM_BYTES_MAX, free_bytes / FREE_SPACE_SHARE));
    bytes = bytes > WAL_ROOM_BYTES_MIN ? bytes : WAL_ROOM_BYTES_MIN;
    room->plan = WAL_ROOM_GROWS;
    room->planned_bytes = bytes > room->held_bytes ? bytes : 0;
}

void wal_room_plan_reset(struct wal_room *room, bool holds_minimum)
{
    *room = (struct wal_room){.plan = WAL_ROOM_IS_RESET,
                              .planned_bytes = holds_minimum ? WAL_ROOM_BYTES_MIN : 0};
}

void wal_room_resize(struct wal_room *room, const struct wal_files *files)
{
    if (room->plan == WAL_ROOM_IS_RESET) {
        (void)wal_files_free_room(files);
    }
    int result = room->planned_bytes > 0 ? wal_files_hold_room(files, room->planned_bytes) : 0;
    if (result < 0) {
        room->planned_bytes = result == -EOPNOTSUPP ? UINT64_MAX : 0;
    }
}

void wal_room_resized(struct wal_room *room)
{
    room->held_bytes = room->planned_bytes > 0 ? room->planned_bytes : room->held_bytes;
    room->is_stuck = room->plan == WAL_ROOM_GROWS && room->planned_bytes == 0;
    room->is_short = false;
}
