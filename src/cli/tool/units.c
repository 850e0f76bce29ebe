/* SPDX-License-Identifier: Apache-2.0
 *
 * units.c -- see units.h.
 */
#include "cli/tool/units.h"

#include "delay/time_text.h"
#include "io/clock.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#define DATE_LENGTH 10 /* 2026-03-01 */

/* ---- Reading ---- */

static bool parse_with_zone(const char *text, int64_t *time_ms)
{
    return delay_parse_printed_time(
        (struct wire_bytes){(const uint8_t *)text, (int32_t)strlen(text)}, time_ms);
}

/* Returns the time at which local clocks show what a clock in UTC shows at utc_ms. */
static int64_t same_local_time_ms(int64_t utc_ms)
{
    int64_t fraction_ms = (utc_ms % 1000 + 1000) % 1000;
    time_t utc_s = (utc_ms - fraction_ms) / 1000;
    struct tm fields;
    gmtime_r(&utc_s, &fields);
    fields.tm_isdst = -1;
    return (int64_t)mktime(&fields) * 1000 + fraction_ms;
}

/* The grammar of delay headers demands a time of day and a zone, so this function adds what is
 * missing.  The grammar also takes a bare number, which the tool could not tell from an offset. */
static bool parse_date(const char *text, int64_t *time_ms)
{
    char full[128];
    if (strlen(text) < DATE_LENGTH || strlen(text) > sizeof full - sizeof "T00:00Z" ||
        text[4] != '-') {
        return false;
    }
    const char *rest = text + DATE_LENGTH;
    const char *midnight = *rest == 'T' || *rest == ' ' ? "" : "T00:00";
    int length = snprintf(full, sizeof full, "%.*s%s%s", DATE_LENGTH, text, midnight, rest);
    if (!parse_with_zone(full, time_ms)) {
        memcpy(full + length, "Z", sizeof "Z");
        if (!parse_with_zone(full, time_ms)) {
            return false;
        }
        *time_ms = same_local_time_ms(*time_ms);
    }
    return *time_ms >= 0;
}

bool units_parse_time(const char *text, int64_t now_ms, int64_t *time_ms)
{
    int64_t ago_ms = 0;
    if (*text == '@') {
        return units_parse_number(text + 1, time_ms);
    }
    if (strcmp(text, "now") == 0 || units_parse_duration(text + (*text == '-'), &ago_ms)) {
        *time_ms = ago_ms < now_ms ? now_ms - ago_ms : 0;
        return true;
    }
    return parse_date(text, time_ms);
}

/* ---- Writing ---- */

struct units_text units_count(int64_t count)
{
    struct units_text result = {"-"};
    char digits[24];
    int length = count >= 0 ? snprintf(digits, sizeof digits, "%lld", (long long)count) : 0;
    for (int i = 0, used = 0; i < length; i++) {
        if (i > 0 && (length - i) % 3 == 0) {
            result.text[used++] = ',';
        }
        result.text[used++] = digits[i];
    }
    return result;
}

struct units_text units_time(int64_t time_ms)
{
    struct units_text result = {"-"};
    time_t time_s = time_ms / 1000;
    struct tm fields;
    if (time_ms >= 0 && gmtime_r(&time_s, &fields) != NULL) {
        size_t used = strftime(result.text, sizeof result.text, "%Y-%m-%dT%H:%M:%S", &fields);
        snprintf(result.text + used, sizeof result.text - used, ".%03dZ", (int)(time_ms % 1000));
    }
    return result;
}

int64_t units_now_ms(void)
{
    return io_realtime_ms();
}

int64_t units_monotonic_ms(void)
{
    return io_monotonic_ms();
}
