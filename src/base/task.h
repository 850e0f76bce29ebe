/* SPDX-License-Identifier: Apache-2.0
 *
 * task.h -- divides the time of a thread among its tasks, so that a log line can name the cause of
 * a long turn.
 *
 * The loop begins a task for each callback.  The callback may give its task a better name, such as
 * the API of a request.  A switch of tasks reads a coarse clock, and does more only when that clock
 * has moved.  The times are thus samples: many short runs of one task add up like one long run.
 *
 * On a thread without a meter, as in the simulation, tasks have no effect.
 *
 * Locality: a meter belongs to the thread that has installed it.
 */
#ifndef BASE_TASK_H
#define BASE_TASK_H

#include <stdint.h>

#define TASK_METER_TASKS 16

struct task {
    const char *name;   /* a constant; tasks are told apart by its address */
    uintptr_t function; /* the address of the callback; 0: the name says enough */
};

struct task_time {
    struct task task;
    uint64_t spent_ns;
};

struct task_meter {
    uint64_t (*clock_ns)(void);
    /* Private: */
    struct task running;
    uint64_t since_ns;
    uint32_t count;
    struct task_time times[TASK_METER_TASKS]; /* when full, a new task replaces the shortest */
};

/* Ends the running task and begins another.  Returns the ended task, to which code in the middle of
 * a callback must switch back. */
struct task task_switch(struct task next);

static inline struct task task_begin(const char *name)
{
    return task_switch((struct task){.name = name});
}

/* Makes the meter that of the calling thread; NULL: none. */
void task_meter_install(struct task_meter *meter);
/* Forgets all times, and begins the first task. */
void task_meter_restart(struct task_meter *meter, const char *name);
/* Returns the task with the most time since the restart, the running one included. */
struct task_time task_meter_longest(struct task_meter *meter);

#endif
