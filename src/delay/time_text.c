/* SPDX-License-Identifier: Apache-2.0
 *
 * time_text.c -- see time_text.h.
 */
#include "delay/time_text.h"

#include "base/time_units.h"

#include <ctype.h>
#include <string.h>

#define DIGITS_MAX 15
#define MS_NS ((int64_t)NS_PER_MS)
#define SECOND_NS ((int64_t)NS_PER_SECOND)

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

/* ---- Stored times ---- */

static bool count_days(int64_t year, int64_t month, int64_t day, int64_t *days)
{
    static const int64_t days_before[] = {0,   31,  59,  90,  120, 151, 181,
                                          212, 243, 273, 304, 334, 365};
    if (year < 1 || year > 9999 || month < 1 || month > 12 || day < 1) {
        return false;
    }
    bool is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    int64_t leap_days = (year - 1) / 4 - (year - 1) / 100 + (year - 1) / 400;
    const int64_t leap_days_before_1970 = 477;
    *days = (year - 1970) * 365 + leap_days - leap_days_before_1970 + days_before[month - 1] +
            (is_leap && month > 2) + day - 1;
    return day <= days_before[month] - days_before[month - 1] + (is_leap && month == 2);
}

static bool take_date(struct wire_bytes *text, int64_t *days)
{
    int64_t year, month, day;
    return take_field(text, 4, 9999, &year) && take_word(text, "-") &&
           take_field(text, 2, 12, &month) && take_word(text, "-") &&
           take_field(text, 2, 31, &day) && count_days(year, month, day, days);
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

/* ---- Stored durations ---- */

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
        *duration_ms = count < DELAY_DUE_MS_MAX / unit_ms
                           ? delay_clamp(*duration_ms + count * unit_ms)
                           : DELAY_DUE_MS_MAX;
    } while (text.length > 0);
    return true;
}

/* ---- Printed times ---- */

struct printed_time {
    int64_t days;
    int64_t clock_ms;
    int64_t east_minutes;
};

/* Java leaves out the seconds of a full minute. */
static bool take_clock(struct wire_bytes *text, int64_t *clock_ms)
{
    int64_t minutes, seconds = 0, fraction_ms = 0;
    if (!take_hours_and_minutes(text, &minutes) ||
        (take_word(text, ":") &&
         !(take_field(text, 2, 60, &seconds) && take_fraction(text, &fraction_ms)))) {
        return false;
    }
    *clock_ms = (minutes * 60 + seconds) * 1000 + fraction_ms;
    return true;
}

/* Takes +01, +0100 or +01:00. */
static bool take_offset(struct wire_bytes *text, int64_t *east_minutes)
{
    int64_t hours, minutes;
    bool is_west = take_word(text, "-");
    if ((!is_west && !take_word(text, "+")) || !take_field(text, 2, 23, &hours)) {
        return false;
    }
    bool has_colon = take_word(text, ":");
    int digits = take_digits(text, 2, &minutes);
    *east_minutes = (hours * 60 + minutes) * (is_west ? -1 : 1);
    return minutes < 60 && (digits == 2 || (digits == 0 && !has_colon));
}

static bool is_enclosed(struct wire_bytes text, const char *opening, uint8_t closing)
{
    return take_word(&text, opening) && text.length > 0 && text.data[text.length - 1] == closing;
}

static bool take_token(struct wire_bytes *text)
{
    int32_t length = text->length;
    while (text->length > 0 && isgraph(*text->data)) {
        *text = (struct wire_bytes){text->data + 1, text->length - 1};
    }
    return text->length < length;
}

/* Reads the zone at the end of a time.  The offset decides, and a name behind it adds nothing. */
static bool read_zone(struct wire_bytes text, int64_t *east_minutes)
{
    bool is_apart = take_word(&text, " ");
    *east_minutes = 0;
    if (is_word(text, "GMT") || is_word(text, "UTC")) {
        return true;
    }
    (void)take_word(&text, "GMT");
    if (!take_word(&text, "Z") && !take_word(&text, "z") && !take_offset(&text, east_minutes)) {
        return false;
    }
    if (text.length == 0 || is_enclosed(text, "[", ']') || is_enclosed(text, " (", ')')) {
        return true;
    }
    /* Go adds an abbreviation, and the reading of its monotonic clock. */
    return is_apart && take_word(&text, " ") && take_token(&text) &&
           (!take_word(&text, " m=") || take_token(&text)) && text.length == 0;
}

static bool read_iso_time(struct wire_bytes text, struct printed_time *time)
{
    return take_date(&text, &time->days) &&
           (take_word(&text, "T") || take_word(&text, "t") || take_word(&text, " ")) &&
           take_clock(&text, &time->clock_ms) && read_zone(text, &time->east_minutes);
}

/* Takes one of several names of three letters, and counts them from 1. */
static bool take_name(struct wire_bytes *text, const char *names, int64_t *number)
{
    for (*number = 1; *names != '\0'; names += 3, ++*number) {
        if (take_word(text, (const char[]){names[0], names[1], names[2], '\0'})) {
            return true;
        }
    }
    return false;
}

static bool take_month(struct wire_bytes *text, int64_t *month)
{
    return take_name(text, "JanFebMarAprMayJunJulAugSepOctNovDec", month) && take_word(text, " ");
}

static bool take_day(struct wire_bytes *text, int64_t *day)
{
    (void)take_word(text, " ");
    return take_digits(text, 2, day) > 0 && take_word(text, " ");
}

/* Reads "Sun, 6 Jan 2030 08:00:00 GMT", "Sun Jan 06 2030 09:00:00 GMT+0100" or
 * "Sun Jan 06 08:00:00 UTC 2030". */
static bool read_english_time(struct wire_bytes text, struct printed_time *time)
{
    int64_t weekday, year, month, day;
    if (!take_name(&text, "MonTueWedThuFriSatSun", &weekday) ||
        !(take_word(&text, ", ")
              ? take_day(&text, &day) && take_month(&text, &month)
              : take_word(&text, " ") && take_month(&text, &month) && take_day(&text, &day))) {
        return false;
    }
    struct wire_bytes rest = text;
    time->east_minutes = 0;
    bool is_read = take_field(&rest, 4, 9999, &year)
                       ? take_word(&rest, " ") && take_clock(&rest, &time->clock_ms) &&
                             read_zone(rest, &time->east_minutes)
                       : take_clock(&text, &time->clock_ms) && take_word(&text, " UTC ") &&
                             take_field(&text, 4, 9999, &year) && text.length == 0;
    return is_read && count_days(year, month, day, &time->days);
}

bool delay_parse_printed_time(struct wire_bytes text, int64_t *time_ms)
{
    if (is_enclosed(text, "\"", '"')) { /* JSON */
        text = (struct wire_bytes){text.data + 1, text.length - 2};
    }
    struct wire_bytes rest = text;
    int64_t fraction;
    if (take_digits(&rest, DIGITS_MAX, time_ms) > 0 && take_fraction(&rest, &fraction) &&
        rest.length == 0) {
        *time_ms += fraction > 0;
        return true;
    }
    struct printed_time time;
    if (!read_iso_time(text, &time) && !read_english_time(text, &time)) {
        return false;
    }
    *time_ms = time.days * MS_PER_DAY + time.clock_ms - time.east_minutes * 60000;
    return true;
}

/* ---- Printed durations ---- */

/* A list ends with a row without a name. */
struct unit {
    const char *name;
    int64_t ns;
};

/* Takes a decimal number with one of the units.  Takes nothing when it returns false. */
static bool take_amount(struct wire_bytes *text, const struct unit *unit, int64_t *ms)
{
    struct wire_bytes rest = *text;
    int64_t whole, billionths = 0, beyond = 0;
    if (take_digits(&rest, DIGITS_MAX, &whole) == 0) {
        return false;
    }
    if (take_word(&rest, ".")) {
        for (int digits = take_digits(&rest, 9, &billionths); digits < 9; digits++) {
            billionths *= 10;
        }
        (void)take_digits(&rest, DIGITS_MAX, &beyond);
        billionths += beyond > 0;
    }
    while (unit->name != NULL && !take_word(&rest, unit->name)) {
        unit++;
    }
    if (unit->name == NULL) {
        return false;
    }
    int64_t unit_ms = unit->ns / MS_NS;
    *ms = unit_ms == 0 ? ((whole + (billionths > 0)) * unit->ns + MS_NS - 1) / MS_NS
          : whole < DELAY_DUE_MS_MAX / unit_ms
              ? whole * unit_ms + (billionths * unit_ms + SECOND_NS - 1) / SECOND_NS
              : DELAY_DUE_MS_MAX;
    *text = rest;
    return true;
}

/* Adds amounts to *sum_ms, each of which begins with the sign.  Returns false when none is there.
 */
static bool take_amounts(struct wire_bytes *text, const char *sign, const struct unit *units,
                         int64_t *sum_ms)
{
    int32_t length = text->length;
    int64_t ms;
    for (struct wire_bytes rest = *text;
         take_word(&rest, sign) && take_amount(&rest, units, &ms);) {
        *sum_ms = delay_clamp(*sum_ms + ms);
        *text = rest;
    }
    return text->length < length;
}

static bool read_go_duration(struct wire_bytes text, int64_t *ms)
{
    static const struct unit units[] = {{"ns", 1},
                                        {"us", 1000},
                                        {"\xc2\xb5s", 1000},
                                        {"ms", MS_NS},
                                        {"s", SECOND_NS},
                                        {"m", 60 * SECOND_NS},
                                        {"h", 3600 * SECOND_NS},
                                        {"d", 86400 * SECOND_NS},
                                        {"w", 604800 * SECOND_NS},
                                        {NULL, 0}};
    *ms = 0;
    return is_word(text, "0") || (take_amounts(&text, "", units, ms) && text.length == 0);
}

/* Reads ISO 8601 without months and years, which have no fixed length. */
static bool read_iso_duration(struct wire_bytes text, const char *sign, int64_t *ms)
{
    static const struct unit days[] = {
        {"W", 604800 * SECOND_NS}, {"D", 86400 * SECOND_NS}, {NULL, 0}};
    static const struct unit times[] = {
        {"H", 3600 * SECOND_NS}, {"M", 60 * SECOND_NS}, {"S", SECOND_NS}, {NULL, 0}};
    *ms = 0;
    if (!take_word(&text, "P")) {
        return false;
    }
    bool has_days = take_amounts(&text, sign, days, ms);
    return (take_word(&text, "T") ? take_amounts(&text, sign, times, ms) : has_days) &&
           text.length == 0;
}

/* Reads "1:30:00" or "2 days, 0:00:00.500000". */
static bool read_python_duration(struct wire_bytes text, int64_t *ms)
{
    static const struct unit days[] = {
        {" day, ", 86400 * SECOND_NS}, {" days, ", 86400 * SECOND_NS}, {NULL, 0}};
    int64_t days_ms = 0, hours, minutes, seconds, fraction_ms;
    (void)take_amount(&text, days, &days_ms);
    if (take_digits(&text, 2, &hours) == 0 || !take_word(&text, ":") ||
        !take_field(&text, 2, 59, &minutes) || !take_word(&text, ":") ||
        !take_field(&text, 2, 59, &seconds) || !take_fraction(&text, &fraction_ms)) {
        return false;
    }
    *ms = delay_clamp(days_ms + ((hours * 60 + minutes) * 60 + seconds) * 1000 + fraction_ms);
    return text.length == 0;
}

bool delay_parse_printed_duration(struct wire_bytes text, int64_t *duration_ms)
{
    int64_t ms;
    *duration_ms = 0;
    if (read_iso_duration(text, "-", &ms)) { /* Java signs each part: PT-1M-30S */
        return true;
    }
    bool is_negative = take_word(&text, "-");
    if (!read_go_duration(text, &ms) && !read_iso_duration(text, "", &ms) &&
        !read_python_duration(text, &ms)) {
        return false;
    }
    *duration_ms = is_negative ? 0 : ms;
    return true;
}
