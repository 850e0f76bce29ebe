/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_linger.c -- see wal_linger.h.
 */
#include "log/wal/wal_linger.h"

#define VAIN_RECORDS_MAX 8
#define SUSPENSION_NS 10000000000ull

uint64_t wal_linger_due_ns(const struct wal_linger *linger, uint64_t bytes)
{
    return bytes < LOG_LINGER_BYTES ? linger->due_ns : 0;
}

void wal_linger_note_append(struct wal_linger *linger, uint64_t now_ns)
{
    linger->append_ns = now_ns;
}

/* A record has waited in vain if it did not grow in the second half of its time. */
static bool has_waited_in_vain(const struct wal_linger *linger, uint64_t now_ns)
{
    return linger->due_ns != 0 && now_ns >= linger->due_ns &&
           now_ns - linger->append_ns > (now_ns - linger->record_ns) / 2;
}

/* The intervals of all shards end together, so that the disk can join their cache flushes. */
void wal_linger_note_record(struct wal_linger *linger, struct log_disk_costs *costs,
                            uint64_t now_ns)
{
    linger->vain_count = has_waited_in_vain(linger, now_ns) ? linger->vain_count + 1 : 0;
    if (linger->vain_count == VAIN_RECORDS_MAX) {
        linger->suspended_until_ns = now_ns + SUSPENSION_NS;
    }
    log_disk_costs_note_wal_gap(costs, now_ns - linger->record_ns);
    uint64_t interval_ns = now_ns >= linger->suspended_until_ns ? log_linger_ns(costs) : 0;
    linger->record_ns = now_ns;
    linger->due_ns =
        interval_ns == 0 ? 0 : ((now_ns + interval_ns / 2) / interval_ns + 1) * interval_ns;
}
