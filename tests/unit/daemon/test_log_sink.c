/* SPDX-License-Identifier: Apache-2.0
 *
 * test_log_sink.c -- a log reader that stands still delays no thread; dropped lines are counted,
 * written ones are complete.
 */
#define _GNU_SOURCE
#include "base/trace.h"
#include "daemon/log_sink.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#define LINES 20000 /* more than the queue and the pipe can hold */

static struct log_sink *sink;
static int reader;
static int writer;
static int standard_error; /* the original one */

static int begin(void **state)
{
    (void)state;
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return -1;
    }
    reader = ends[0];
    writer = ends[1];
    standard_error = dup(STDERR_FILENO);
    sink = log_sink_start("info");
    return sink != NULL ? 0 : -1;
}

static int log_into_the_pipe(void **state)
{
    (void)state;
    return dup2(writer, STDERR_FILENO) >= 0 ? 0 : -1;
}

/* Restores standard error also after a failure, which cmocka could not report into a full pipe. */
static int log_as_before(void **state)
{
    (void)state;
    return dup2(standard_error, STDERR_FILENO) >= 0 ? 0 : -1;
}

static double seconds(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static unsigned long number_behind(const char *text, const char *mark)
{
    const char *found = strstr(text, mark);
    return found != NULL ? strtoul(found + strlen(mark), NULL, 10) : 0;
}

static void test_an_error_line_is_out_when_its_call_returns(void **state)
{
    (void)state;
    char text[256] = "";
    trace_info("first");
    trace_error("last words");
    fcntl(reader, F_SETFL, O_NONBLOCK);
    assert_true(read(reader, text, sizeof text - 1) > 0);
    fcntl(reader, F_SETFL, 0);
    assert_true(strstr(text, "msg=\"first\"\n") != NULL);
    assert_true(strstr(text, "msg=\"last words\"\n") != NULL);
}

static void test_who_logs_does_not_wait_for_a_reader_that_stands_still(void **state)
{
    (void)state;
    double begun = seconds();
    for (uint32_t i = 1; i <= LINES; i++) {
        trace_info("line %u of a length that fills the queue: %0100d", i, 0);
    }
    for (uint32_t i = 0; i < 100; i++) {
        trace_error("an error");
    }
    log_sink_drain(sink);
    assert_true(seconds() - begun < 5);

    /* Reads the lines in order, then the number of missing ones. */
    FILE *log = fdopen(reader, "r");
    char line[4200];
    unsigned long expected = 1;
    unsigned long errors = 0; /* a short line may fit where a longer one did not */
    unsigned long dropped = 0;
    while (dropped == 0 && fgets(line, sizeof line, log) != NULL) {
        unsigned long number = number_behind(line, "msg=\"line ");
        if (number != 0) {
            assert_int_equal(number, expected);
            expected++;
        } else if (strstr(line, "msg=\"an error\"") != NULL) {
            errors++;
        } else if (strstr(line, "log lines were dropped here") != NULL) {
            dropped = number_behind(line, "level=warn msg=\"");
        }
    }
    assert_true(expected > 1000 && expected <= LINES);
    assert_int_equal(expected - 1 + errors + dropped, LINES + 100);
    trace_info("it goes on");
    assert_true(fgets(line, sizeof line, log) != NULL);
    assert_true(strstr(line, "it goes on") != NULL);
    fclose(log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_an_error_line_is_out_when_its_call_returns,
                                        log_into_the_pipe, log_as_before),
        cmocka_unit_test_setup_teardown(test_who_logs_does_not_wait_for_a_reader_that_stands_still,
                                        log_into_the_pipe, log_as_before),
    };
    return cmocka_run_group_tests(tests, begin, NULL);
}
