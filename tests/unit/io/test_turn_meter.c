/* SPDX-License-Identifier: Apache-2.0
 *
 * test_turn_meter.c -- the task that a long turn is charged to, and the limit on its log lines.
 * The test moves both clocks.
 */
#include "io/turn_meter.h"

#include "base/trace.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

static struct io_turn_meter meter;
static uint64_t now_ms;
static long user_ms;
static uint32_t system_calls;
static char line[512];

int getrusage(int who, struct rusage *usage)
{
    (void)who;
    system_calls++;
    *usage = (struct rusage){.ru_utime = {user_ms / 1000, user_ms % 1000 * 1000}};
    return 0;
}

static uint64_t clock_ns(void)
{
    return now_ms * NS_PER_MS;
}

static void keep_line(enum trace_level level, const char *text, void *context)
{
    (void)level;
    (void)context;
    snprintf(line, sizeof line, "%s", text);
}

static int set_up(void **state)
{
    (void)state;
    meter = (struct io_turn_meter){0};
    io_turn_meter_start(&meter);
    meter.tasks.clock_ns = clock_ns;
    system_calls = 0;
    return 0;
}

static void run_task(struct task task, uint64_t length_ms)
{
    struct task outer = task_switch(task);
    now_ms += length_ms;
    task_switch(outer);
}

/* Returns the turn's log line, or "". */
static const char *turn(uint64_t length_ms, long computed_ms)
{
    uint64_t begin_ns = clock_ns();
    line[0] = 0;
    task_meter_restart(&meter.tasks, "receiving");
    run_task((struct task){.name = "Fetch"}, length_ms);
    user_ms += computed_ms;
    io_turn_meter_record(&meter, begin_ns, clock_ns());
    return line;
}

static void test_short_runs_of_a_task_add_up_among_many_other_tasks(void **state)
{
    (void)state;
    task_meter_restart(&meter.tasks, "receiving");
    run_task((struct task){.name = "retention"}, 150);
    for (uintptr_t i = 1; i <= 100; i++) {
        run_task((struct task){.name = "Produce"}, 4);
        run_task((struct task){"timer", i}, 5);
    }
    struct task_time longest = task_meter_longest(&meter.tasks);
    assert_string_equal(longest.task.name, "Produce");
    assert_int_equal(longest.spent_ns, 400 * NS_PER_MS);
    now_ms += 401;
    assert_string_equal(task_meter_longest(&meter.tasks).task.name, "receiving");
}

static void test_short_turns_are_cheap_and_not_charged_to_a_long_one(void **state)
{
    (void)state;
    for (int i = 0; i < 1000; i++) {
        assert_string_equal(turn(1, 1), "");
        now_ms += 9;
    }
    assert_int_equal(system_calls, NS_PER_SECOND / IO_TURN_USAGE_PERIOD_NS);
    assert_int_equal(counter_read(&meter.stats.busy_ns), NS_PER_SECOND);
    assert_int_equal(counter_read(&meter.stats.length_us.buckets[10]), 1000);
    assert_string_equal(turn(900, 3),
                        "level=info msg=\"a long turn has held up the shard\" turn_ms=900 "
                        "user_ms=3 system_ms=0 task=Fetch task_ms=900 suppressed=0");
}

static void test_the_limit_on_lines_never_hides_the_worst_turn(void **state)
{
    (void)state;
    assert_non_null(strstr(turn(5000, 0), "level=info"));
    assert_string_equal(turn(6000, 100), "");
    assert_non_null(strstr(turn(300, 300), "level=warn"));
    assert_string_equal(turn(300, 300), "");
    assert_string_equal(turn(900, 250), "");
    assert_non_null(strstr(turn(301, 301), "suppressed=2"));
    assert_non_null(strstr(turn(3000, 3000), "level=warn"));
    assert_non_null(strstr(turn(1000, 1000), "level=warn"));
    now_ms += IO_TURN_LINE_PAUSE_NS / NS_PER_MS;
    assert_non_null(strstr(turn(200, 0), "task_ms=200 suppressed=0"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_short_runs_of_a_task_add_up_among_many_other_tasks, set_up),
        cmocka_unit_test_setup(test_short_turns_are_cheap_and_not_charged_to_a_long_one, set_up),
        cmocka_unit_test_setup(test_the_limit_on_lines_never_hides_the_worst_turn, set_up),
    };
    trace_install(keep_line, NULL, TRACE_INFO);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
