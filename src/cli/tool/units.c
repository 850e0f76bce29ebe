/* SPDX-License-Identifier: Apache-2.0
 *
 * units.c -- see units.h.
 */
#include "cli/tool/units.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

/* ---- Reading ---- */

static bool skip(const char **at, char wanted)
{
    bool is_there = **at == wanted;
    *at += is_there;
    return is_there;
}

/* Reads exactly so many digits. */
static bool take_field(const char **at, int digits, int max, int *field)
{
    for (*field = 0; digits > 0 && isdigit((unsigned char)**at); digits--) {
        *field = *field * 10 + *(*at)++ - '0';
    }
    return digits == 0 && *field <= max;
}

static bool take_clock(const char **at, struct tm *fields, int *fraction_ms)
{
    if (!take_field(at, 2, 23, &fields->tm_hour) || !skip(at, ':') ||
        !take_field(at, 2, 59, &fields->tm_min)) {
        return false;
    }
    if (!skip(at, ':')) {
        return true;
    }
    if (!take_field(at, 2, 59, &fields->tm_sec)) {
        return false;
    }
    if (skip(at, '.')) {
        for (int weight = 100; isdigit((unsigned char)**at); weight /= 10) {
            *fraction_ms += weight * (*(*at)++ - '0');
        }
    }
    return true;
}

static bool parse_zone(const char *text, int *east_s)
{
    int sign = *text == '-' ? -1 : 1;
    int hours = 0;
    int minutes = 0;
    if (!skip(&text, '+') && !skip(&text, '-')) {
        return strcmp(text, "Z") == 0;
    }
    if (!take_field(&text, 2, 23, &hours)) {
        return false;
    }
    if ((skip(&text, ':') || *text != 0) && !take_field(&text, 2, 59, &minutes)) {
        return false;
    }
    *east_s = sign * (hours * 3600 + minutes * 60);
    return *text == 0;
}

static bool parse_date(const char *text, int64_t *time_ms)
{
    struct tm fields = {.tm_isdst = -1};
    int fraction_ms = 0;
    int east_s = 0;
    if (!take_field(&text, 4, 9999, &fields.tm_year) || !skip(&text, '-') ||
        !take_field(&text, 2, 12, &fields.tm_mon) || !skip(&text, '-') ||
        !take_field(&text, 2, 31, &fields.tm_mday)) {
        return false;
    }
    if ((skip(&text, 'T') || skip(&text, ' ')) && !take_clock(&text, &fields, &fraction_ms)) {
        return false;
    }
    if (*text != 0 && !parse_zone(text, &east_s)) {
        return false;
    }
    fields.tm_year -= 1900;
    int month = --fields.tm_mon;
    int64_t time_s = *text != 0 ? timegm(&fields) - east_s : mktime(&fields);
    *time_ms = time_s * 1000 + fraction_ms;
    return time_s >= 0 && fields.tm_mon == month; /* the 30th of February has become March */
}

bool units_parse_time(const char *text, int64_t now_ms, int64_t *time_ms)
{
    int64_t ago_ms = 0;
    if (skip(&text, '@')) {
        return units_parse_number(text, time_ms);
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

static int64_t read_clock_ms(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

int64_t units_now_ms(void)
{
    return read_clock_ms(CLOCK_REALTIME);
}

int64_t units_monotonic_ms(void)
{
    return read_clock_ms(CLOCK_MONOTONIC);
}
