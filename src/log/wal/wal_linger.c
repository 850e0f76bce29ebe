/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_linger.c -- see wal_linger.h.
 */
#include "log/wal/wal_linger.h"

#include <sys/param.h>

#define NS_PER_MS 1000000ull
#define FULL_BYTES (48u << 10) /* a record of this size does not wait */
#define PERIOD_MS_MIN 6u
#define HEAVY_BYTES_PER_MS (FULL_BYTES / PERIOD_MS_MIN) /* of all shards */
#define SHARDS_MAX 32u
#define BUSY_BYTES_PER_MS (HEAVY_BYTES_PER_MS / SHARDS_MAX)
#define WINDOW_NS (200 * NS_PER_MS)
#define SHORT_RECORDS_MAX 8
#define SUSPENSION_NS (10000 * NS_PER_MS)

uint64_t wal_linger_due_ns(const struct wal_linger *linger, uint64_t bytes)
{
    return bytes < FULL_BYTES ? linger->due_ns : 0;
}

static void measure_load(struct wal_linger *linger, struct log_disk_costs *costs, uint64_t bytes,
                         uint64_t now_ns)
{
    linger->window_bytes += bytes;
    if (now_ns - linger->window_ns >= WINDOW_NS) {
        linger->bytes_per_ms = linger->window_bytes / ((now_ns - linger->window_ns) / NS_PER_MS);
        linger->window_ns = now_ns;
        linger->window_bytes = 0;
    }
    if (linger->bytes_per_ms >= BUSY_BYTES_PER_MS) {
        log_disk_costs_note_busy_stream(costs, MIN(now_ns - linger->record_ns, WINDOW_NS));
    }
    linger->record_ns = now_ns;
}

/* The period has a millisecond for each busy shard, so more shards do not write more records.  All
 * periods end together, so that the disk can join the cache flushes. */
void wal_linger_note_record(struct wal_linger *linger, struct log_disk_costs *costs, uint64_t bytes,
                            uint64_t now_ns)
{
    uint64_t shards = MIN(MAX(log_disk_busy_streams(costs), 1), SHARDS_MAX);
    uint64_t period_ms = MAX(shards, PERIOD_MS_MIN);
    uint64_t share_bytes_per_ms = HEAVY_BYTES_PER_MS / shards;
    bool is_short = linger->due_ns != 0 && bytes < share_bytes_per_ms * period_ms;
    linger->short_count = is_short ? linger->short_count + 1 : 0;
    if (linger->short_count == SHORT_RECORDS_MAX) {
        linger->suspended_until_ns = now_ns + SUSPENSION_NS;
    }
    measure_load(linger, costs, bytes, now_ns);
    bool is_on = log_disk_is_congested(costs) && linger->bytes_per_ms >= share_bytes_per_ms &&
                 now_ns >= linger->suspended_until_ns;
    uint64_t period_ns = period_ms * NS_PER_MS;
    linger->due_ns = is_on ? ((now_ns + period_ns / 2) / period_ns + 1) * period_ns : 0;
}
