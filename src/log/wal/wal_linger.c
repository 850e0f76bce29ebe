/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_linger.c -- see wal_linger.h.
 */
#include "log/wal/wal_linger.h"

#define WINDOW_NS 200000000ull
#define SHORT_RECORDS_MAX 8
#define SUSPENSION_NS 10000000000ull

uint64_t wal_linger_due_ns(const struct wal_linger *linger, uint64_t bytes)
{
    return linger->is_on && bytes < WAL_LINGER_BYTES ? linger->record_ns + WAL_LINGER_NS : 0;
}

void wal_linger_note_record(struct wal_linger *linger, uint64_t bytes, bool is_disk_congested,
                            uint64_t now_ns)
{
    linger->short_count = wal_linger_due_ns(linger, bytes) != 0 ? linger->short_count + 1 : 0;
    if (linger->short_count == SHORT_RECORDS_MAX) {
        linger->suspended_until_ns = now_ns + SUSPENSION_NS;
        linger->is_on = false;
    }
    linger->record_ns = now_ns;
    linger->window_bytes += bytes;
    if (now_ns - linger->window_ns >= WINDOW_NS) {
        bool fills_in_time =
            linger->window_bytes / WAL_LINGER_BYTES >= (now_ns - linger->window_ns) / WAL_LINGER_NS;
        linger->is_on = is_disk_congested && fills_in_time && now_ns >= linger->suspended_until_ns;
        linger->window_ns = now_ns;
        linger->window_bytes = 0;
    }
}
