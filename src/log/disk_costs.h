/* SPDX-License-Identifier: Apache-2.0
 *
 * disk_costs.h -- measures whether bandwidth or syncs limit a broker's disk, and derives the
 * settings of the flushes (docs/internals/design/flush.md).
 *
 * Locality: all shards, without a lock.  A race only blurs a measurement.
 */
#ifndef LOG_DISK_COSTS_H
#define LOG_DISK_COSTS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define LOG_WAL_THRESHOLD_MIN (8u << 10)
#define LOG_WAL_THRESHOLD_DEFAULT (32u << 10)
#define LOG_WAL_THRESHOLD_MAX (128u << 10)
#define LOG_LINGER_BYTES (48u << 10) /* a WAL record of this size does not wait */
#define LOG_CONGESTION_LASTING 16
#define LOG_FLUSH_PERIOD_NS_MAX 100000000u

/* A finished flush. */
struct log_disk_work {
    bool is_wal;
    bool is_recycled; /* it wrote to a recycled segment */
    uint64_t bytes;
    uint64_t queued_ns;
    uint64_t duration_ns;
};

enum log_disk_sum {
    LOG_DISK_IDLE_NS,
    LOG_DISK_FLUSH_NS,
    LOG_DISK_SLOW_FLUSH_NS,
    LOG_DISK_WAL_FLUSHES,
    LOG_DISK_WAL_BYTES,
    LOG_DISK_WAL_BUSY_NS, /* of all shards */
    LOG_DISK_WRITTEN_BACK_BYTES,
    LOG_DISK_OWN_FLUSHES, /* of single logs, which sync their own files */
    LOG_DISK_OWN_BYTES,
    LOG_DISK_RECYCLED_BYTES, /* a part of LOG_DISK_OWN_BYTES */
    LOG_DISK_OWN_NS,         /* with the time in the queue */
    LOG_DISK_SLOW_FLUSHES,
    LOG_DISK_SUMS,
};

/* A pause of the linger has two windows. */
enum log_linger_pause { LOG_PAUSE_NONE, LOG_PAUSE_DRAINING, LOG_PAUSE_JUDGING };

/* Zeroed: nothing is measured yet. */
struct log_disk_costs {
    uint32_t fixed_threshold_bytes; /* set before the first flush; 0: the settings are measured */
    _Atomic uint32_t running;       /* flushes */
    _Atomic uint32_t large_shards;  /* number of shards with a large flush */
    _Atomic uint64_t idle_since_ns;
    _Atomic uint64_t window_ns; /* start of the time that the sums describe */
    _Atomic uint64_t sums[LOG_DISK_SUMS];
    _Atomic uint64_t shortest_ns; /* of the flushes of the last minutes */
    _Atomic uint32_t congestion;  /* rises with congested windows, and falls with others */
    _Atomic uint64_t last_wal_bytes_per_ms; /* of the last window with mostly WAL records */
    _Atomic uint64_t last_own_bytes_per_ms; /* of the last other window */
    _Atomic uint64_t bytes_per_ms;
    _Atomic uint64_t sync_ns;
    _Atomic uint32_t threshold_bytes;
    _Atomic uint32_t period_ns;
    _Atomic uint32_t linger_ns;
    _Atomic enum log_linger_pause pause;
    _Atomic uint64_t pause_due_ns;
};

void log_disk_costs_begin_flush(struct log_disk_costs *costs, uint64_t now_ns);
void log_disk_costs_end_flush(struct log_disk_costs *costs, struct log_disk_work work,
                              uint64_t now_ns);
/* Counts the second copy of a WAL generation. */
void log_disk_costs_note_write_back(struct log_disk_costs *costs, uint64_t bytes);
/* Takes the time between two WAL records of one shard. */
void log_disk_costs_note_wal_gap(struct log_disk_costs *costs, uint64_t gap_ns);

/* Returns the size above which an append is cheaper with a sync of its own than with a second copy.
 */
static inline uint32_t log_wal_threshold(const struct log_disk_costs *costs)
{
    if (costs->fixed_threshold_bytes != 0) {
        return costs->fixed_threshold_bytes;
    }
    uint32_t bytes = atomic_load_explicit(&costs->threshold_bytes, memory_order_relaxed);
    return bytes != 0 ? bytes : LOG_WAL_THRESHOLD_DEFAULT;
}

/* Returns whether the disk counts as congested: after two seconds of congestion, and for up to a
 * minute after its end. */
static inline bool log_disk_is_congested(const struct log_disk_costs *costs)
{
    return atomic_load_explicit(&costs->congestion, memory_order_relaxed) >= LOG_CONGESTION_LASTING;
}

/* Also counts the idle time of the window that has not ended yet. */
bool log_disk_is_congested_at(const struct log_disk_costs *costs, uint64_t now_ns);

/* Returns the number of shards that divide the large flushes among them. */
static inline uint32_t log_dividing_shards(const struct log_disk_costs *costs)
{
    return costs->fixed_threshold_bytes == 0 && log_disk_is_congested(costs)
               ? atomic_load(&costs->large_shards)
               : 1;
}

/* Returns the interval at which WAL records that are not full start; 0: they start at once. */
static inline uint32_t log_linger_ns(const struct log_disk_costs *costs)
{
    return log_disk_is_congested(costs) &&
                   atomic_load_explicit(&costs->pause, memory_order_relaxed) == LOG_PAUSE_NONE
               ? atomic_load_explicit(&costs->linger_ns, memory_order_relaxed)
               : 0;
}

/* Returns the period at which large flushes start; 0: they start at once. */
static inline uint32_t log_flush_period_ns(const struct log_disk_costs *costs)
{
    return atomic_load_explicit(&costs->period_ns, memory_order_relaxed);
}

#endif
