/* SPDX-License-Identifier: Apache-2.0
 *
 * test_pattern_job.c -- tests the slices, the order and the time limit of matches against many
 * names.
 */
#include "broker/coordinator/pattern_job.h"
#include "broker/state/broker_shard.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { NAMES = 10000, NAME_BYTES = 40 };

static struct broker_shard shard;
static struct io_work *submitted;
static uint64_t clock_ns;
static uint64_t slice_ns; /* time that each slice takes */
static int done_count;

uint64_t io_clock_ns(const struct io_loop *loop)
{
    (void)loop;
    return clock_ns += slice_ns;
}

void io_compute_submit(struct io_loop *loop, struct io_work *work)
{
    (void)loop;
    assert_null(submitted);
    submitted = work;
}

static void done(struct pattern_job *job)
{
    (void)job;
    done_count++;
}

static void start(struct pattern_job *job, const char *expression, struct wire_string *names,
                  size_t count)
{
    static char texts[NAMES][NAME_BYTES + 1];
    for (size_t i = 0; i < count; i++) {
        snprintf(texts[i], sizeof texts[i], "%040zu", i);
        names[i] = (struct wire_string){texts[i], NAME_BYTES};
    }
    *job = (struct pattern_job){.expression = wire_string_from(expression),
                                .items = names,
                                .item_bytes = sizeof *names,
                                .count = count,
                                .done = done};
    pattern_job_start(&shard, job);
}

/* Runs the slices until one job is done, and returns their number.  Slice 3 takes third_ns. */
static int run(uint64_t each_ns, uint64_t third_ns)
{
    int slices = 0;
    for (done_count = 0; done_count == 0;) {
        struct io_work *work = submitted;
        submitted = NULL;
        slice_ns = ++slices == 3 ? third_ns : each_ns;
        work->run(work);
        work->done(work);
    }
    return slices;
}

static struct wire_string names[NAMES];

static void a_slow_expression_is_refused_soon(void **state)
{
    (void)state;
    struct pattern_job job;
    start(&job, ".{1,100}", names, NAMES);
    assert_true(run(15000000, 15000000) < 20); /* 300 ms */
    assert_non_null(job.problem);
}

static void a_pause_of_the_machine_refuses_nothing(void **state)
{
    (void)state;
    struct pattern_job job;
    start(&job, ".{1,100}[^0]", names, NAMES);
    assert_true(run(20000, 60000000000) > 20);
    assert_null(job.problem);
    assert_int_equal(job.count, NAMES - NAMES / 10);
    assert_int_equal(names[9].data[NAME_BYTES - 2], '1');
}

static void jobs_run_one_after_another_and_end_with_the_shard(void **state)
{
    (void)state;
    struct pattern_job jobs[3];
    start(&jobs[0], "(", names, 0);
    start(&jobs[1], ".*7", names, 100);
    start(&jobs[2], ".*", names, 0);
    (void)run(0, 0);
    assert_non_null(jobs[0].problem);
    shard.is_closing = true;
    (void)run(0, 0);
    assert_int_equal(jobs[1].count, 10);
    (void)run(0, 0);
    assert_non_null(jobs[2].problem);
    assert_null(shard.last_pattern_job);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_expression_is_refused_soon),
        cmocka_unit_test(a_pause_of_the_machine_refuses_nothing),
        cmocka_unit_test(jobs_run_one_after_another_and_end_with_the_shard),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
