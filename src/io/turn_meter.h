/* SPDX-License-Identifier: Apache-2.0
 *
 * turn_meter.h -- measures the turns of a loop, and logs a long turn with its longest task
 * (base/task.h).
 *
 * A turn that has computed for long is a warning.  A turn that has only waited, for a processor or
 * in the kernel, is logged as information.  For a minute after a line, the meter logs only a turn
 * that has computed for even longer, or for a second.  So the log holds the worst turn and every
 * stall.
 *
 * Locality: the loop's own thread; any thread may read the stats.
 */
#ifndef IO_TURN_METER_H
#define IO_TURN_METER_H

#include "base/counter.h"
#include "base/task.h"
#include "io/loop.h"

#include <stdint.h>

#define IO_TURN_LONG_NS (200 * NS_PER_MS)
#define IO_TURN_STALL_NS NS_PER_SECOND
#define IO_TURN_LINE_PAUSE_NS (60 * NS_PER_SECOND)
/* Reading the processor time is a system call, so the meter does it only after this much time in
 * turns.  The processor time of a long turn may thus include as much of the turns before. */
#define IO_TURN_USAGE_PERIOD_NS (20 * NS_PER_MS)

struct io_turn_stats {
    struct histogram length_us;
    struct counter busy_ns; /* the sum of all turns, many of which take about a microsecond */
};

const struct io_turn_stats *io_loop_turn_stats(const struct io_loop *loop);

/* The processor time of a thread. */
struct io_usage {
    uint64_t user_ns;
    uint64_t system_ns;
};

struct io_turn_meter {
    struct io_turn_stats stats;
    struct task_meter tasks;
    struct io_usage usage;   /* at the last reading */
    uint64_t usage_age_ns;   /* time in turns since that reading */
    uint64_t quiet_until_ns; /* the end of the pause after the last line */
    uint64_t logged_user_ns; /* of the turn in the last line */
    uint64_t suppressed;     /* long turns since the last line */
};

/* Between start and stop, the tasks of the calling thread count in the meter, which begins zeroed.
 */
void io_turn_meter_start(struct io_turn_meter *meter);
void io_turn_meter_stop(void);
/* Counts a turn that has begun with task_meter_restart(). */
void io_turn_meter_record(struct io_turn_meter *meter, uint64_t begin_ns, uint64_t end_ns);

#endif
