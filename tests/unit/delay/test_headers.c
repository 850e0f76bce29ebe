/* SPDX-License-Identifier: Apache-2.0
 *
 * test_headers.c -- tests the headers of a record that enters or leaves a delay topic.  The values
 * under the name of a language are the output of its runtime.
 */
#include "delay/headers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define WINTER "1893916800000"
#define SUMMER "1910000001250"

enum change { ENTERS, IS_MISTAKE, LEAVES, LEAVES_FOR_CHAIN };

/* Headers are written as "name=value;". */
static void check(enum change change, const char *before, const char *after)
{
    struct wire_writer input, scratch;
    struct wire_record record = {0};
    struct wire_header header;
    wire_writer_init(&input, 1);
    wire_writer_init(&scratch, 1);
    for (; *before != '\0'; before = strchr(before, ';') + 1, record.header_count++) {
        const char *value = strchr(before, '=') + 1;
        header = (struct wire_header){{(const uint8_t *)before, (int32_t)strcspn(before, "=")},
                                      {(const uint8_t *)value, (int32_t)strcspn(value, ";")}};
        wire_header_write(&header, &input);
    }
    record.headers = (struct wire_bytes){input.buf->data, (int32_t)input.buf->length_bytes};
    if (change >= LEAVES) {
        delay_headers_spend(&record, change == LEAVES_FOR_CHAIN, &scratch);
    } else {
        assert_int_equal(delay_headers_normalize(&record, &scratch).mistake != NULL,
                         change == IS_MISTAKE);
    }
    char text[256] = "";
    for (; wire_header_take(&record.headers, &header); record.header_count--) {
        snprintf(text + strlen(text), sizeof text - strlen(text), "%.*s=%.*s;", header.key.length,
                 header.key.data, header.value.length, header.value.data);
    }
    assert_string_equal(text, after);
    assert_int_equal(record.header_count, 0);
    wire_writer_free(&input);
    wire_writer_free(&scratch);
}

/* stored: NULL when the value stays. */
static void check_value(const char *name, const char *printed, const char *stored)
{
    char before[128], after[128];
    snprintf(before, sizeof before, "%s=%s;", name, printed);
    snprintf(after, sizeof after, "%s=%s;", name, stored != NULL ? stored : printed);
    check(ENTERS, before, after);
}

static void printed_times_become_milliseconds(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        /* Java */
        {"2030-01-06T08:00:00Z", NULL},
        {"2030-01-06T09:00+01:00[Europe/Paris]", WINTER},
        {"2030-01-06T09:00+01:00", WINTER},
        {"2030-01-06T08:00Z[UTC]", WINTER},
        {"2030-07-11T13:33:21.250+02:00[Europe/Paris]", SUMMER},
        {"Sun, 6 Jan 2030 09:00:00 +0100", WINTER},
        {"Sun Jan 06 08:00:00 UTC 2030", WINTER},
        /* Go */
        {"2030-01-06 08:00:00 +0000 UTC", WINTER},
        {"2030-01-06 05:00:00 -0300 -03", WINTER},
        {"2030-01-06 09:00:00 +0100 CET m=+95231005.798963047", WINTER},
        {"2030-07-11 13:33:21.25 +0200 CEST", SUMMER},
        {"Sun, 06 Jan 2030 08:00:00 UTC", WINTER},
        {"Sun Jan  6 08:00:00 UTC 2030", WINTER},
        /* JavaScript */
        {"2030-07-11T11:33:21.250Z", NULL},
        {"Sun Jan 06 2030 09:00:00 GMT+0100 (Central European Standard Time)", WINTER},
        {"Sun, 06 Jan 2030 08:00:00 GMT", WINTER},
        {"\"2030-07-11T11:33:21.250Z\"", SUMMER},
        /* Python */
        {"2030-07-11 13:33:21.250000+02:00", NULL},
        {"2030-07-11T13:33:21+0200", "1910000001000"},
        {"1910000001250.0", SUMMER},
        /* Further forms */
        {"2030-01-06 08:00:00+00", WINTER},
        {"1910000001249.01", SUMMER},
        {"0001-01-01T00:00Z", "0"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        int64_t ms;
        const struct wire_bytes text = {(const uint8_t *)rows[i][0], (int32_t)strlen(rows[i][0])};
        check_value(DELAY_HEADER_AT, rows[i][0], rows[i][1]);
        assert_int_equal(delay_parse_time(text, &ms), rows[i][1] == NULL);
    }
}

static void printed_durations_become_milliseconds(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        /* Java */
        {"PT0S", "0ms"},
        {"PT1H30M", "5400000ms"},
        {"PT48H0.5S", "172800500ms"},
        {"PT-0.5S", "0ms"},
        {"PT-1M-30.5S", "0ms"},
        {"P3D", "259200000ms"},
        /* Go */
        {"0s", NULL},
        {"12ns", "1ms"},
        {"1.5\xc2\xb5s", "1ms"},
        {"1.5ms", "2ms"},
        {"59m59.999876s", "3600000ms"},
        {"-1m30.5s", "0ms"},
        /* Python */
        {"0:00:00", "0ms"},
        {"1:30:00", "5400000ms"},
        {"1 day, 0:00:00", "86400000ms"},
        {"2 days, 0:00:00.500000", "172800500ms"},
        {"-1 day, 23:59:59", "0ms"},
        /* Further forms */
        {"0", "0ms"},
        {"1.5h", "5400000ms"},
        {"P1WT1S", "604801000ms"},
        {"999999999999999.9w", "17592186044415ms"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        check_value(DELAY_HEADER_AFTER, rows[i][0], rows[i][1]);
    }
}

static void ambiguous_values_are_not_guessed(void **state)
{
    (void)state;
    char values[] = "2030-01-06|2030-01-06T09:00|2030-01-06 09:00:00 CST|2030-01-06T09:00+1|"
                    "2030-01-06T09:00+01:|2030-01-06T09:00+0160|2030-01-06T09:00+01 30|"
                    "2030-01-06T09:00Z[|Sun Jan 06 09:00:00 CET 2030|Sun Jan 06 2030|"
                    "Sun, 30 Feb 2030 08:00:00 GMT|Sun, 6 Foo 2030 08:00:00 GMT|\"|-|1|1:30|1M|"
                    "1min|1h30|P|PT|P1M|P1Y|P1DT|PT1H-1M|PT-1H1M|1 day";
    for (char *text = strtok(values, "|"); text != NULL; text = strtok(NULL, "|")) {
        check_value(DELAY_HEADER_AT, text, NULL);
        check_value(DELAY_HEADER_AFTER, text, NULL);
    }
}

static void headers_that_would_deliver_early_are_mistakes(void **state)
{
    (void)state;
    static const char *const mistakes[] = {"Deliver-After=1h;",
                                           "deliver_at=1;",
                                           "deliverAfter=1h;",
                                           "x-delay=5000;",
                                           "deliver-at=30;",
                                           "deliver-at=3600000;",
                                           "deliver-at=20300102;",
                                           "deliver-at=203001310800;",
                                           "deliver-at=30;deliver-at=1;"};
    for (size_t i = 0; i < sizeof mistakes / sizeof mistakes[0]; i++) {
        check(IS_MISTAKE, mistakes[i], mistakes[i]);
    }
    check(ENTERS, "x-delay=1;deliver-at=1;", "x-delay=1;deliver-at=1;");
    check_value(DELAY_HEADER_AT, "1970-01-02T00:00:00Z", NULL);
    check_value(DELAY_HEADER_SPENT_AT, "PT1S", NULL);
    check_value("a-name-that-is-longer-than-any-mistaken-one", "", NULL);
}

static void forwarding_spends_the_times_and_replaces_its_own_headers(void **state)
{
    (void)state;
    const char *again =
        "delayed-until=1;delayed-for=1s;delayed-from=a;b=c;deliver-at=2;deliver-after=2s;";
    check(LEAVES, again, "b=c;delayed-until=2;delayed-for=2s;");
    check(LEAVES_FOR_CHAIN, again, "delayed-for=1s;b=c;delayed-until=2;deliver-after=2s;");
    check(LEAVES, "delayed-until=1;delayed-from=a;", "delayed-until=1;");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(printed_times_become_milliseconds),
        cmocka_unit_test(printed_durations_become_milliseconds),
        cmocka_unit_test(ambiguous_values_are_not_guessed),
        cmocka_unit_test(headers_that_would_deliver_early_are_mistakes),
        cmocka_unit_test(forwarding_spends_the_times_and_replaces_its_own_headers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
