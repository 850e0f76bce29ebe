/* SPDX-License-Identifier: Apache-2.0
 *
 * disk_costs.c -- estimates a disk's bandwidth and its time for a sync from windows in which it is
 * saturated.
 *
 * The time of a single flush tells little: a capped volume is fast until the cap is reached, and
 * then all requests wait alike.  A saturated window shows one of the two limits.  The settings
 * drift towards the other one meanwhile, so that a later window corrects its estimate.
 */
#include "log/disk_costs.h"

#include "base/min_max.h"
#include "base/time_units.h"

#define WINDOW_NS (500 * NS_PER_MS)
#define SLOW_FLUSH_NS (8 * NS_PER_MS)
#define SLOW_FLUSH_FACTOR 4 /* times the shortest flush */
#define CONGESTION_STEP 4
#define CONGESTION_MAX (LOG_CONGESTION_LASTING + 120)
#define LINGER_NS_MIN (6 * NS_PER_MS)
#define LINGER_NS_MAX (32 * NS_PER_MS)
#define FIRST_PAUSE_NS (10000 * NS_PER_MS)
#define BETWEEN_PAUSES_NS (59000 * NS_PER_MS)
#define BYTES_PER_MS_MIN 50000 /* a lower rate shows a light load, and not the bandwidth */
#define BYTES_PER_MS_FIRST (1u << 20)
/* Steps of one window.  A trial of the bandwidth writes all bytes twice, so it is rare.  It can
 * also end the recycling of a log for a whole segment. */
#define BANDWIDTH_STEP_DIVISOR 512
#define RECYCLING_STEP_DIVISOR 8192
#define SHORTEST_STEP_DIVISOR 256
#define THRESHOLD_STEP_DIVISOR 8
#define THRESHOLD_TRIAL_DIVISOR 32 /* where the estimates promise a loss */

struct window {
    uint64_t sums[LOG_DISK_SUMS];
    uint64_t begin_ns;
    uint64_t length_ns;
    uint64_t bytes; /* with second copies */
    uint64_t syncs;
    bool is_mostly_wal;
    uint64_t bytes_per_ms; /* at least that of the last window of its kind */
    bool has_stall;        /* its own rate is much lower than that, and changes no estimate */
};

struct estimate {
    uint64_t bytes_per_ms;
    uint64_t sync_ns;
    uint64_t threshold_bytes;
    uint64_t period_ns;
};

enum limit { LIMIT_NONE, LIMIT_BANDWIDTH, LIMIT_SYNCS };

/* A steady load keeps any disk busy, but its flushes do not wait for each other. */
static bool is_congested(const struct window *window)
{
    return window->sums[LOG_DISK_SLOW_FLUSH_NS] > window->sums[LOG_DISK_FLUSH_NS] / 3;
}

static bool is_busy_and_congested(const struct window *window)
{
    return is_congested(window) && window->sums[LOG_DISK_IDLE_NS] <= window->length_ns / 2;
}

/* A period leaves the disk idle on purpose. */
static bool is_saturated(const struct estimate *estimate, const struct window *window)
{
    bool is_paced = estimate->period_ns > 0 && is_congested(window);
    return window->sums[LOG_DISK_IDLE_NS] <= window->length_ns / (is_paced ? 2 : 10) &&
           window->bytes / window->syncs >= LOG_WAL_THRESHOLD_MIN;
}

static void measure_bandwidth(struct estimate *estimate, const struct window *window)
{
    if (window->is_mostly_wal || window->bytes / window->syncs >= LOG_WAL_THRESHOLD_MAX ||
        window->bytes_per_ms > estimate->bytes_per_ms) {
        estimate->bytes_per_ms = max_u64(window->bytes_per_ms, BYTES_PER_MS_MIN);
    } else if (estimate->bytes_per_ms < BYTES_PER_MS_FIRST) {
        bool is_recycling = window->sums[LOG_DISK_RECYCLED_BYTES] > window->bytes / 2;
        uint64_t divisor = is_recycling ? RECYCLING_STEP_DIVISOR : BANDWIDTH_STEP_DIVISOR;
        estimate->bytes_per_ms += estimate->bytes_per_ms / divisor + 1;
    }
}

static enum limit measure(struct estimate *estimate, const struct window *window)
{
    if (!is_saturated(estimate, window)) {
        return LIMIT_NONE;
    }
    if (!window->has_stall) {
        measure_bandwidth(estimate, window);
    }
    if (window->bytes_per_ms >= estimate->bytes_per_ms / 4 * 3) {
        return LIMIT_BANDWIDTH;
    }
    if (window->is_mostly_wal) {
        return LIMIT_NONE;
    }
    if (!window->has_stall) {
        estimate->sync_ns = (window->length_ns - window->sums[LOG_DISK_IDLE_NS]) / window->syncs;
    }
    return LIMIT_SYNCS;
}

static uint64_t step_towards(uint64_t bytes, uint64_t goal, uint64_t step)
{
    return bytes > goal ? max_u64(bytes - step, goal) : min_u64(bytes + step, goal);
}

static uint64_t next_threshold(const struct estimate *estimate, const struct window *window,
                               enum limit limit)
{
    /* The disk writes so many bytes twice in the time of one sync. */
    uint64_t break_even = estimate->bytes_per_ms * estimate->sync_ns / NS_PER_MS / 2;
    if (limit == LIMIT_SYNCS) {
        return max_u64(min_u64(break_even, LOG_WAL_THRESHOLD_MAX), estimate->threshold_bytes);
    }
    uint64_t bytes =
        min_u64(estimate->threshold_bytes, max_u64(break_even, LOG_WAL_THRESHOLD_DEFAULT));
    if (limit == LIMIT_NONE || !is_congested(window)) {
        return step_towards(bytes, LOG_WAL_THRESHOLD_DEFAULT, bytes / THRESHOLD_STEP_DIVISOR);
    }
    bool is_trial = bytes < break_even / 3 * 2;
    return step_towards(bytes, LOG_WAL_THRESHOLD_MIN,
                        bytes / (is_trial ? THRESHOLD_TRIAL_DIVISOR : THRESHOLD_STEP_DIVISOR));
}

/* A capped volume takes many small flushes quickly, and then makes all wait.  The period moves that
 * wait in front of the flushes, where it makes them larger.  A disk that is always slow needs none.
 */
static uint64_t next_period(const struct estimate *estimate, const struct window *window,
                            enum limit limit)
{
    uint64_t count = window->sums[LOG_DISK_OWN_FLUSHES];
    uint64_t usual_ns = window->sums[LOG_DISK_OWN_NS] / max_u64(count, 1);
    bool is_needed = limit != LIMIT_NONE && is_congested(window) &&
                     window->sums[LOG_DISK_SLOW_FLUSHES] < window->syncs / 2 &&
                     window->sums[LOG_DISK_OWN_BYTES] < count * LOG_WAL_THRESHOLD_MAX;
    uint64_t period_ns =
        min_u64(usual_ns - usual_ns / 16,
                is_needed ? 2 * estimate->period_ns + SLOW_FLUSH_NS : estimate->period_ns / 8 * 7);
    return period_ns < NS_PER_MS ? 0 : min_u64(period_ns, LOG_FLUSH_PERIOD_NS_MAX);
}

/* A load that fills a record in the shortest linger is heavy.  The linger has a millisecond for
 * each busy shard, so that the shards together start one record in a millisecond. */
static uint64_t next_linger(const struct window *window)
{
    if (window->sums[LOG_DISK_WAL_BYTES] / LOG_LINGER_BYTES < window->length_ns / LINGER_NS_MIN) {
        return 0;
    }
    uint64_t shards =
        (window->sums[LOG_DISK_WAL_BUSY_NS] + window->length_ns / 2) / window->length_ns;
    return min_u64(max_u64(shards * NS_PER_MS, LINGER_NS_MIN), LINGER_NS_MAX);
}

/* Returns a count of windows, less those that pass in this time. */
static uint32_t counted_down(uint32_t windows, uint64_t passed_ns)
{
    return windows - (uint32_t)min_u64(windows, passed_ns / WINDOW_NS);
}

/* The linger can hide the congestion as well as cause it, so only a pause ends both. */
static uint32_t next_congestion(const struct log_disk_costs *costs, const struct window *window)
{
    uint32_t congestion = atomic_load(&costs->congestion);
    if (is_busy_and_congested(window)) {
        return (uint32_t)min_u64(congestion + CONGESTION_STEP, CONGESTION_MAX);
    }
    /* The first term carries the fraction of a window that the last count left over. */
    congestion = counted_down(congestion, window->begin_ns % WINDOW_NS + window->length_ns);
    if (atomic_load(&costs->pause) == LOG_PAUSE_JUDGING) {
        return (uint32_t)min_u64(congestion, LOG_CONGESTION_LASTING - 1);
    }
    bool is_lingering = log_disk_is_congested(costs) && atomic_load(&costs->linger_ns) > 0 &&
                        next_linger(window) > 0;
    return is_lingering ? (uint32_t)max_u64(congestion, LOG_CONGESTION_LASTING) : congestion;
}

/* A write-back can span two windows, so the second one gets what exceeds the first one's records.
 */
static struct window take_window(struct log_disk_costs *costs, uint64_t begin_ns,
                                 uint64_t length_ns)
{
    struct window window = {.begin_ns = begin_ns, .length_ns = length_ns};
    uint64_t *sums = window.sums;
    for (int sum = 0; sum < LOG_DISK_SUMS; sum++) {
        sums[sum] = atomic_exchange(&costs->sums[sum], 0);
    }
    uint64_t copied_bytes = min_u64(sums[LOG_DISK_WRITTEN_BACK_BYTES], sums[LOG_DISK_WAL_BYTES]);
    log_disk_costs_note_write_back(
        costs, min_u64(sums[LOG_DISK_WRITTEN_BACK_BYTES] - copied_bytes, 3 * copied_bytes));
    window.bytes = sums[LOG_DISK_OWN_BYTES] + sums[LOG_DISK_WAL_BYTES] + copied_bytes;
    window.syncs = max_u64(sums[LOG_DISK_OWN_FLUSHES] + sums[LOG_DISK_WAL_FLUSHES], 1);
    window.is_mostly_wal = sums[LOG_DISK_WAL_BYTES] > sums[LOG_DISK_OWN_BYTES];
    uint64_t rate = max_u64(window.bytes / (length_ns / NS_PER_MS), 1);
    _Atomic uint64_t *last_rate =
        window.is_mostly_wal ? &costs->last_wal_bytes_per_ms : &costs->last_own_bytes_per_ms;
    window.bytes_per_ms = max_u64(rate, atomic_exchange(last_rate, rate));
    window.has_stall = rate < window.bytes_per_ms / 4 * 3;
    return window;
}

static void adapt_flushes(struct log_disk_costs *costs, const struct window *window)
{
    uint64_t bytes_per_ms = atomic_load(&costs->bytes_per_ms);
    struct estimate estimate = {.bytes_per_ms =
                                    bytes_per_ms != 0 ? bytes_per_ms : BYTES_PER_MS_FIRST,
                                .sync_ns = atomic_load(&costs->sync_ns),
                                .threshold_bytes = log_wal_threshold(costs),
                                .period_ns = log_flush_period_ns(costs)};
    enum limit limit = measure(&estimate, window);
    atomic_store(&costs->bytes_per_ms, estimate.bytes_per_ms);
    atomic_store(&costs->sync_ns, estimate.sync_ns);
    atomic_store(&costs->threshold_bytes, (uint32_t)next_threshold(&estimate, window, limit));
    atomic_store(&costs->period_ns, (uint32_t)next_period(&estimate, window, limit));
}

/* Records that start together queue in the disk, which looks like congestion.  The linger therefore
 * pauses for two windows: in the first the queue drains, and the second judges the disk. */
static void adapt_linger(struct log_disk_costs *costs, const struct window *window)
{
    uint64_t now_ns = window->begin_ns + window->length_ns;
    uint64_t linger_ns = next_linger(window);
    enum log_linger_pause pause = atomic_load(&costs->pause);
    if (!log_disk_is_congested(costs)) {
        pause = LOG_PAUSE_NONE;
        atomic_store(&costs->pause_due_ns, now_ns + FIRST_PAUSE_NS);
    } else if (pause == LOG_PAUSE_JUDGING) {
        pause = LOG_PAUSE_NONE;
        atomic_store(&costs->pause_due_ns, now_ns + BETWEEN_PAUSES_NS);
    } else if (pause == LOG_PAUSE_DRAINING) {
        pause = LOG_PAUSE_JUDGING;
    } else if (linger_ns > 0 && now_ns >= atomic_load(&costs->pause_due_ns)) {
        pause = LOG_PAUSE_DRAINING;
    }
    atomic_store(&costs->pause, pause);
    atomic_store(&costs->linger_ns, (uint32_t)linger_ns);
}

static void end_window(struct log_disk_costs *costs, uint64_t begin_ns, uint64_t length_ns)
{
    const struct window window = take_window(costs, begin_ns, length_ns);
    atomic_fetch_add(&costs->shortest_ns, atomic_load(&costs->shortest_ns) / SHORTEST_STEP_DIVISOR);
    atomic_store(&costs->congestion, next_congestion(costs, &window));
    if (costs->fixed_threshold_bytes == 0) {
        adapt_flushes(costs, &window);
        adapt_linger(costs, &window);
    }
}

static void add(struct log_disk_costs *costs, enum log_disk_sum sum, uint64_t amount)
{
    if (amount > 0) {
        atomic_fetch_add_explicit(&costs->sums[sum], amount, memory_order_relaxed);
    }
}

void log_disk_costs_begin_flush(struct log_disk_costs *costs, uint64_t now_ns)
{
    if (atomic_fetch_add(&costs->running, 1) == 0) {
        add(costs, LOG_DISK_IDLE_NS, now_ns - min_u64(atomic_load(&costs->idle_since_ns), now_ns));
    }
}

void log_disk_costs_end_flush(struct log_disk_costs *costs, struct log_disk_work work,
                              uint64_t now_ns)
{
    atomic_store(&costs->idle_since_ns, now_ns);
    atomic_fetch_sub(&costs->running, 1);
    add(costs, LOG_DISK_FLUSH_NS, work.duration_ns);
    uint64_t shortest_ns = atomic_load(&costs->shortest_ns);
    if (work.bytes > 0 && (shortest_ns == 0 || work.duration_ns < shortest_ns)) {
        shortest_ns = work.duration_ns;
        atomic_store(&costs->shortest_ns, shortest_ns);
    }
    bool is_slow = work.duration_ns >= max_u64(SLOW_FLUSH_NS, SLOW_FLUSH_FACTOR * shortest_ns);
    add(costs, LOG_DISK_SLOW_FLUSHES, is_slow);
    add(costs, LOG_DISK_SLOW_FLUSH_NS, is_slow ? work.duration_ns : 0);
    add(costs, work.is_wal ? LOG_DISK_WAL_FLUSHES : LOG_DISK_OWN_FLUSHES, work.bytes > 0);
    add(costs, work.is_wal ? LOG_DISK_WAL_BYTES : LOG_DISK_OWN_BYTES, work.bytes);
    add(costs, LOG_DISK_RECYCLED_BYTES, work.is_recycled ? work.bytes : 0);
    add(costs, LOG_DISK_OWN_NS, work.is_wal ? 0 : work.queued_ns + work.duration_ns);
    uint64_t begin_ns = atomic_load(&costs->window_ns);
    if (now_ns >= begin_ns + WINDOW_NS &&
        atomic_compare_exchange_strong(&costs->window_ns, &begin_ns, now_ns)) {
        end_window(costs, begin_ns, now_ns - begin_ns);
    }
}

bool log_disk_is_congested_at(const struct log_disk_costs *costs, uint64_t now_ns)
{
    uint64_t idle_ns = atomic_load(&costs->sums[LOG_DISK_IDLE_NS]);
    if (atomic_load(&costs->running) == 0) {
        idle_ns += now_ns - min_u64(atomic_load(&costs->idle_since_ns), now_ns);
    }
    return counted_down(atomic_load(&costs->congestion), idle_ns) >= LOG_CONGESTION_LASTING;
}

void log_disk_costs_note_write_back(struct log_disk_costs *costs, uint64_t bytes)
{
    add(costs, LOG_DISK_WRITTEN_BACK_BYTES, bytes);
}

/* A shard is busy for one linger after each record. */
void log_disk_costs_note_wal_gap(struct log_disk_costs *costs, uint64_t gap_ns)
{
    uint64_t linger_ns = atomic_load_explicit(&costs->linger_ns, memory_order_relaxed);
    add(costs, LOG_DISK_WAL_BUSY_NS, min_u64(gap_ns, max_u64(linger_ns, LINGER_NS_MIN)));
}
