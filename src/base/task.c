/* SPDX-License-Identifier: Apache-2.0
 *
 * task.c -- see task.h.
 */
#include "base/task.h"

#include <stddef.h>

static _Thread_local struct task_meter *thread_meter;

static struct task_time *time_of(struct task_meter *meter, struct task task)
{
    struct task_time *shortest = &meter->times[0];
    for (uint32_t i = 0; i < meter->count; i++) {
        struct task_time *each = &meter->times[i];
        if (each->task.name == task.name && each->task.function == task.function) {
            return each;
        }
        shortest = each->spent_ns < shortest->spent_ns ? each : shortest;
    }
    struct task_time *added =
        meter->count < TASK_METER_TASKS ? &meter->times[meter->count++] : shortest;
    *added = (struct task_time){.task = task};
    return added;
}

static void charge_running(struct task_meter *meter)
{
    uint64_t now_ns = meter->clock_ns();
    if (now_ns != meter->since_ns) {
        time_of(meter, meter->running)->spent_ns += now_ns - meter->since_ns;
        meter->since_ns = now_ns;
    }
}

struct task task_switch(struct task next)
{
    struct task_meter *meter = thread_meter;
    if (meter == NULL) {
        return next;
    }
    charge_running(meter);
    struct task ended = meter->running;
    meter->running = next;
    return ended;
}

void task_meter_install(struct task_meter *meter)
{
    thread_meter = meter;
}

void task_meter_restart(struct task_meter *meter, const char *name)
{
    meter->running = (struct task){.name = name};
    meter->since_ns = meter->clock_ns();
    meter->count = 0;
}

struct task_time task_meter_longest(struct task_meter *meter)
{
    charge_running(meter);
    struct task_time longest = {.task = meter->running};
    for (uint32_t i = 0; i < meter->count; i++) {
        if (meter->times[i].spent_ns > longest.spent_ns) {
            longest = meter->times[i];
        }
    }
    return longest;
}
