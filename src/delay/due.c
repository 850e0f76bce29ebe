/* SPDX-License-Identifier: Apache-2.0
 *
 * due.c -- see due.h.
 */
#include "delay/due.h"

#include <string.h>

#define STEP_BACK_MS_MAX 5000
#define DIGITS_MAX 15
/* Numbers from 2001 in seconds to 1973 in milliseconds are surely meant as seconds. */
#define SECONDS_MIN INT64_C(1000000000)
#define SECONDS_END INT64_C(100000000000)

static int64_t larger(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static int64_t clamped(int64_t time_ms)
{
    return time_ms < DELAY_DUE_MS_MAX ? larger(time_ms, 0) : DELAY_DUE_MS_MAX;
}

/* ---- Text ---- */

static bool take_word(struct wire_bytes *text, const char *word)
{
    int32_t length = (int32_t)strlen(word);
    if (text->length < length || memcmp(text->data, word, (size_t)length) != 0) {
        return false;
    }
    *text = (struct wire_bytes){text->data + length, text->length - length};
    return true;
}

static bool is_word(struct wire_bytes text, const char *word)
{
    return take_word(&text, word) && text.length == 0;
}

/* Returns how many digits it has taken. */
static int take_digits(struct wire_bytes *text, int count_max, int64_t *number)
{
    int count = 0;
    for (*number = 0;
         count < count_max && text->length > 0 && *text->data >= '0' && *text->data <= '9';
         count++, text->length--) {
        *number = *number * 10 + (*text->data++ - '0');
    }
    return count;
}

static bool take_field(struct wire_bytes *text, int digits, int64_t max, int64_t *field)
{
    return take_digits(text, digits, field) == digits && *field <= max;
}

/* ---- RFC 3339 ---- */

static bool take_date(struct wire_bytes *text, int64_t *days)
{
    static const int64_t days_before[] = {0,   31,  59,  90,  120, 151, 181,
                                          212, 243, 273, 304, 334, 365};
    int64_t year, month, day;
    if (!take_field(text, 4, 9999, &year) || !take_word(text, "-") ||
        !take_field(text, 2, 12, &month) || !take_word(text, "-") ||
        !take_field(text, 2, 31, &day) || year == 0 || month == 0 || day == 0) {
        return false;
    }
    bool is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    int64_t leap_days = (year - 1) / 4 - (year - 1) / 100 + (year - 1) / 400;
    const int64_t leap_days_before_1970 = 477;
    *days = (year - 1970) * 365 + leap_days - leap_days_before_1970 + days_before[month - 1] +
            (is_leap && month > 2) + day - 1;
    return day <= days_before[month] - days_before[month - 1] + (is_leap && month == 2);
}

static bool take_hours_and_minutes(struct wire_bytes *text, int64_t *minutes)
{
    int64_t hours;
    if (!take_field(text, 2, 23, &hours) || !take_word(text, ":") ||
        !take_field(text, 2, 59, minutes)) {
        return false;
    }
    *minutes += hours * 60;
    return true;
}

static bool take_fraction(struct wire_bytes *text, int64_t *fraction_ms)
{
    *fraction_ms = 0;
    if (!take_word(text, ".")) {
        return true;
    }
    int digits = take_digits(text, 3, fraction_ms);
    *fraction_ms *= digits == 1 ? 100 : digits == 2 ? 10 : 1;
    int64_t rest;
    (void)take_digits(text, DIGITS_MAX, &rest);
    *fraction_ms += rest > 0;
    return digits > 0;
}

static bool take_zone(struct wire_bytes *text, int64_t *east_minutes)
{
    *east_minutes = 0;
    if (take_word(text, "Z") || take_word(text, "z")) {
        return true;
    }
    bool is_west = take_word(text, "-");
    if ((!is_west && !take_word(text, "+")) || !take_hours_and_minutes(text, east_minutes)) {
        return false;
    }
    *east_minutes *= is_west ? -1 : 1;
    return true;
}

bool delay_parse_time(struct wire_bytes text, int64_t *time_ms)
{
    struct wire_bytes rest = text;
    if (take_digits(&rest, DIGITS_MAX, time_ms) > 0 && rest.length == 0) {
        return true;
    }
    int64_t days, minutes, seconds, fraction_ms, east_minutes;
    if (!take_date(&text, &days) ||
        !(take_word(&text, "T") || take_word(&text, "t") || take_word(&text, " ")) ||
        !take_hours_and_minutes(&text, &minutes) || !take_word(&text, ":") ||
        !take_field(&text, 2, 60, &seconds) || !take_fraction(&text, &fraction_ms) ||
        !take_zone(&text, &east_minutes)) {
        return false;
    }
    *time_ms = ((days * 1440 + minutes - east_minutes) * 60 + seconds) * 1000 + fraction_ms;
    return text.length == 0;
}

/* ---- Durations ---- */

/* Returns the unit's milliseconds, or 0 without one. */
static int64_t take_unit(struct wire_bytes *text)
{
    static const struct {
        const char *name;
        int64_t ms;
    } units[] = {{"ms", 1},      {"s", 1000},     {"m", 60000},
                 {"h", 3600000}, {"d", 86400000}, {"w", 604800000}};
    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        if (take_word(text, units[i].name)) {
            return units[i].ms;
        }
    }
    return 0;
}

bool delay_parse_duration(struct wire_bytes text, int64_t *duration_ms)
{
    *duration_ms = 0;
    do {
        int64_t count;
        int64_t unit_ms = take_digits(&text, DIGITS_MAX, &count) > 0 ? take_unit(&text) : 0;
        if (unit_ms == 0) {
            return false;
        }
        *duration_ms = count < DELAY_DUE_MS_MAX / unit_ms ? clamped(*duration_ms + count * unit_ms)
                                                          : DELAY_DUE_MS_MAX;
    } while (text.length > 0);
    return true;
}

/* ---- Records ---- */

/* Raises *due_ms to the time that the header names.  Returns NULL, or what is wrong. */
static const char *follow_header(const struct wire_header *header, int64_t appended_ms,
                                 int64_t *due_ms)
{
    int64_t ms = 0;
    if (is_word(header->key, DELAY_HEADER_AFTER)) {
        if (!delay_parse_duration(header->value, &ms)) {
            return "The header deliver-after is no duration such as 30s, 2h or 1h30m.";
        }
        *due_ms = larger(*due_ms, clamped(appended_ms + ms));
    } else if (is_word(header->key, DELAY_HEADER_AT)) {
        if (!delay_parse_time(header->value, &ms)) {
            return "The header deliver-at is neither milliseconds since 1970 as text, nor a time "
                   "such as 2030-01-31T08:00:00Z.";
        }
        if (ms >= SECONDS_MIN && ms < SECONDS_END) {
            return "The header deliver-at seems to count seconds: send milliseconds since 1970.";
        }
        *due_ms = larger(*due_ms, clamped(ms));
    }
    return NULL;
}

const char *delay_record_due(const struct wire_batch *batch, const struct wire_record *record,
                             int64_t *due_ms)
{
    int64_t appended_ms = clamped(batch->max_timestamp);
    const char *problem = NULL;
    struct wire_bytes headers = record->headers;
    struct wire_header header;
    *due_ms = -1;
    while (wire_header_take(&headers, &header)) {
        const char *found = follow_header(&header, appended_ms, due_ms);
        problem = problem != NULL ? problem : found;
    }
    if (*due_ms < 0) {
        *due_ms = larger(appended_ms, clamped(batch->base_timestamp));
    }
    if (problem == NULL && *due_ms - appended_ms > DELAY_MS_MAX) {
        problem = "The record is due in more than 366 days, which is the longest delay.";
    }
    return problem;
}

int64_t delay_next_stamp(int64_t previous_ms, int64_t now_ms)
{
    return previous_ms > now_ms && previous_ms <= now_ms + STEP_BACK_MS_MAX ? previous_ms : now_ms;
}
