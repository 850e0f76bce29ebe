/* SPDX-License-Identifier: Apache-2.0
 *
 * test_due.c -- tests the headers of delayed records, and holds the calendar against the C
 * library's.
 */
#include "base/prng.h"
#include "delay/due.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#define APPENDED_MS INT64_C(1800000000000)
#define TOPIC_DELAY_MS 7000
#define INVALID INT64_MIN

static struct wire_bytes bytes_of(const char *text)
{
    return (struct wire_bytes){(const uint8_t *)text, text != NULL ? (int32_t)strlen(text) : -1};
}

static int64_t parsed(bool (*parse)(struct wire_bytes, int64_t *), const char *text)
{
    int64_t ms;
    return parse(bytes_of(text), &ms) ? ms : INVALID;
}

static void times_are_milliseconds_or_rfc_3339(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        int64_t ms;
    } rows[] = {
        {"0", 0},
        {"1800000000123", 1800000000123},
        {"1970-01-01T00:00:00Z", 0},
        {"1969-12-31t23:59:59z", -1000},
        {"1970-01-01 01:30:00+01:30", 0},
        {"1970-01-01T00:00:00-00:01", 60000},
        {"1970-01-01T00:00:60Z", 60000},
        {"1970-01-01T00:00:00.5Z", 500},
        {"1970-01-01T00:00:00.05Z", 50},
        {"1970-01-01T00:00:00.005000Z", 5},
        {"1970-01-01T00:00:00.005000001Z", 6},
        {"2000-02-29T00:00:00Z", 951782400000},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_equal(parsed(delay_parse_time, rows[i].text), rows[i].ms);
    }
    char invalid[] = "-1|1.5|1 |1e12|1234567890123456|2030-01-01|2030-01-01T00:00Z|"
                     "2030-01-01T00:00:00|2030-01-01T00:00:00.Z|2030-01-01T00:00:00Zx|"
                     "2030-01-01T00:00:00+0100|2030-01-01T24:00:00Z|2030-01-01T00:60:00Z|"
                     "2030-01-01T00:00:61Z|2100-02-29T00:00:00Z|2030-04-31T00:00:00Z|"
                     "2030-00-01T00:00:00Z|2030-13-01T00:00:00Z|2030-01-00T00:00:00Z|"
                     "0000-01-01T00:00:00Z|2030-1-01T00:00:00Z|2030/01/01T00:00:00Z";
    for (char *text = strtok(invalid, "|"); text != NULL; text = strtok(NULL, "|")) {
        assert_int_equal(parsed(delay_parse_time, text), INVALID);
    }
    assert_int_equal(parsed(delay_parse_time, ""), INVALID);
    assert_int_equal(parsed(delay_parse_time, NULL), INVALID);
}

static void the_calendar_is_that_of_the_c_library(void **state)
{
    (void)state;
    struct prng prng;
    prng_init(&prng, 1);
    for (int i = 0; i < 20000; i++) {
        time_t seconds = (time_t)prng_below(&prng, DELAY_DUE_MS_MAX / 1000);
        struct tm fields;
        char text[32];
        strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&seconds, &fields));
        assert_int_equal(parsed(delay_parse_time, text), seconds * 1000);
    }
}

static void durations_need_units(void **state)
{
    (void)state;
    assert_int_equal(parsed(delay_parse_duration, "0s"), 0);
    assert_int_equal(parsed(delay_parse_duration, "250ms"), 250);
    assert_int_equal(parsed(delay_parse_duration, "1w1d1h1m1s1ms"), 694861001);
    assert_int_equal(parsed(delay_parse_duration, "999999999999999w1s"), DELAY_DUE_MS_MAX);
    const char *invalid[] = {NULL, "", "30", "s", "-1s", "1.5h", "1M", "1 s", "1h30", "1min"};
    for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++) {
        assert_int_equal(parsed(delay_parse_duration, invalid[i]), INVALID);
    }
}

/* Returns the delay of a record with two headers; the refusal must contain the word. */
static int64_t delay_of(const char *word, const char *key, const char *value, const char *key_2,
                        const char *value_2)
{
    const struct wire_header headers[] = {{bytes_of(key), bytes_of(value)},
                                          {bytes_of(key_2), bytes_of(value_2)}};
    struct wire_batch_writer writer;
    wire_batch_writer_begin(&writer, 5);
    wire_batch_writer_add_record(&writer, &(struct wire_record){0}, headers, 2);
    struct buf *buf = wire_batch_writer_finish(&writer);
    wire_batch_set_base_time(buf->data, APPENDED_MS + TOPIC_DELAY_MS);
    wire_batch_set_append_time(buf->data, buf->length_bytes, APPENDED_MS);
    struct wire_batch batch;
    struct wire_record record;
    int64_t due_ms;
    assert_true(wire_batch_read(&batch, buf->data, buf->length_bytes));
    struct wire_record_reader *reader = wire_record_reader_open(&batch, 0);
    assert_true(wire_record_reader_next(reader, &record));
    assert_int_equal(record.timestamp_ms, APPENDED_MS);
    const char *problem = delay_record_due(&batch, &record, &due_ms);
    assert_true(word == NULL ? problem == NULL : problem != NULL && strstr(problem, word) != NULL);
    wire_record_reader_close(reader);
    buf_release(buf);
    return due_ms - APPENDED_MS;
}

static void the_latest_header_wins_over_the_topic(void **state)
{
    (void)state;
    const char *at = DELAY_HEADER_AT;
    const char *after = DELAY_HEADER_AFTER;
    assert_int_equal(delay_of(NULL, "deliver-afterwards", "x", "Deliver-At", NULL), TOPIC_DELAY_MS);
    assert_int_equal(delay_of(NULL, "a", "b", after, "1s"), 1000);
    assert_int_equal(delay_of(NULL, at, "1800000009000", after, "1s"), 9000);
    assert_int_equal(delay_of(NULL, at, "1800000009000", after, "1m"), 60000);
    assert_int_equal(delay_of(NULL, at, "1900-01-01T00:00:00Z", "", ""), -APPENDED_MS);
    assert_int_equal(delay_of(NULL, after, "366d", "", ""), DELAY_MS_MAX);
    assert_int_equal(delay_of("366 days", after, "366d1ms", "", ""), DELAY_MS_MAX + 1);
    assert_int_equal(delay_of("366 days", at, "9999-01-01T00:00:00Z", "", ""),
                     DELAY_DUE_MS_MAX - APPENDED_MS);
    assert_int_equal(delay_of("seconds", at, "1800000009", "", ""), TOPIC_DELAY_MS);
    assert_int_equal(delay_of(at, at, NULL, after, "2s"), 2000);
    assert_int_equal(delay_of(after, after, "soon", at, "later"), TOPIC_DELAY_MS);
}

static void stamps_step_back_only_to_correct_a_clock(void **state)
{
    (void)state;
    assert_int_equal(delay_next_stamp(0, APPENDED_MS), APPENDED_MS);
    assert_int_equal(delay_next_stamp(APPENDED_MS, APPENDED_MS + 1), APPENDED_MS + 1);
    assert_int_equal(delay_next_stamp(APPENDED_MS, APPENDED_MS - 1), APPENDED_MS);
    assert_int_equal(delay_next_stamp(APPENDED_MS, APPENDED_MS - 5000), APPENDED_MS);
    assert_int_equal(delay_next_stamp(APPENDED_MS, APPENDED_MS - 5001), APPENDED_MS - 5001);
    assert_int_equal(delay_next_stamp(INT64_MAX, APPENDED_MS), APPENDED_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(times_are_milliseconds_or_rfc_3339),
        cmocka_unit_test(the_calendar_is_that_of_the_c_library),
        cmocka_unit_test(durations_need_units),
        cmocka_unit_test(stamps_step_back_only_to_correct_a_clock),
        cmocka_unit_test(the_latest_header_wins_over_the_topic),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
