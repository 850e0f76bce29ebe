/* SPDX-License-Identifier: Apache-2.0
 *
 * turn_meter.c -- see turn_meter.h.
 */
#define _GNU_SOURCE
#include "io/turn_meter.h"

#include "base/assert.h"
#include "base/trace.h"
#include "io/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/resource.h>
#include <time.h>

/* The linker puts this symbol at the program's first byte. */
extern const char program_start[] __asm__("__executable_start");

/* This clock moves every 1 to 10 ms.  It needs no system call, whatever the clock source is. */
static uint64_t coarse_clock_ns(void)
{
    return io_read_clock_ns(CLOCK_MONOTONIC_COARSE);
}

static uint64_t ns_of(struct timeval time)
{
    return (uint64_t)time.tv_sec * NS_PER_SECOND + (uint64_t)time.tv_usec * 1000;
}

/* Returns the processor time since the last call. */
static struct io_usage take_usage(struct io_turn_meter *meter)
{
    struct io_usage before = meter->usage;
    struct rusage usage;
    if (getrusage(RUSAGE_THREAD, &usage) == 0) {
        meter->usage = (struct io_usage){ns_of(usage.ru_utime), ns_of(usage.ru_stime)};
    }
    meter->usage_age_ns = 0;
    return (struct io_usage){meter->usage.user_ns - before.user_ns,
                             meter->usage.system_ns - before.system_ns};
}

void io_turn_meter_start(struct io_turn_meter *meter)
{
    meter->tasks.clock_ns = coarse_clock_ns;
    task_meter_install(&meter->tasks);
    take_usage(meter);
}

void io_turn_meter_stop(void)
{
    task_meter_install(NULL);
}

/* The parts of a turn are measured less exactly than its length, and could exceed it. */
static uint64_t part_ms(uint64_t part_ns, uint64_t length_ns)
{
    return (part_ns < length_ns ? part_ns : length_ns) / NS_PER_MS;
}

static void log_turn(struct io_turn_meter *meter, enum trace_level level, uint64_t length_ns,
                     struct io_usage used)
{
    struct task_time longest = task_meter_longest(&meter->tasks);
    char function[32] = ""; /* an address that `addr2line -fe flotillad` resolves */
    if (longest.task.function != 0) {
        snprintf(function, sizeof function, " function=0x%" PRIxPTR,
                 longest.task.function - (uintptr_t)program_start);
    }
    trace_write_fields(level, "a long turn has held up the shard",
                       "turn_ms=%" PRIu64 " user_ms=%" PRIu64 " system_ms=%" PRIu64
                       " task=%s%s task_ms=%" PRIu64 " suppressed=%" PRIu64,
                       (uint64_t)(length_ns / NS_PER_MS), part_ms(used.user_ns, length_ns),
                       part_ms(used.system_ns, length_ns), longest.task.name, function,
                       part_ms(longest.spent_ns, length_ns), meter->suppressed);
}

static void note_long_turn(struct io_turn_meter *meter, uint64_t length_ns, uint64_t end_ns)
{
    struct io_usage used = take_usage(meter);
    bool has_computed = used.user_ns >= IO_TURN_LONG_NS;
    bool is_worst = has_computed && used.user_ns > meter->logged_user_ns;
    if (end_ns < meter->quiet_until_ns && !is_worst && used.user_ns < IO_TURN_STALL_NS) {
        meter->suppressed++;
        return;
    }
    log_turn(meter, has_computed ? TRACE_WARN : TRACE_INFO, length_ns, used);
    meter->quiet_until_ns = end_ns + IO_TURN_LINE_PAUSE_NS;
    meter->logged_user_ns = used.user_ns;
    meter->suppressed = 0;
}

void io_turn_meter_record(struct io_turn_meter *meter, uint64_t begin_ns, uint64_t end_ns)
{
    uint64_t length_ns = end_ns - begin_ns;
    histogram_record(&meter->stats.length_us, length_ns / 1000);
    counter_add(&meter->stats.busy_ns, length_ns);
    meter->usage_age_ns += length_ns;
    if (length_ns >= IO_TURN_LONG_NS) {
        note_long_turn(meter, length_ns, end_ns);
    } else if (meter->usage_age_ns >= IO_TURN_USAGE_PERIOD_NS) {
        take_usage(meter);
    }
}
