/* SPDX-License-Identifier: Apache-2.0
 *
 * units.c -- see units.h.
 */
#include "base/units.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

struct unit {
    const char *name;
    int64_t factor;
};

static const struct unit durations[] = {{"w", 604800000}, {"d", 86400000}, {"h", 3600000},
                                        {"m", 60000},     {"s", 1000},     {"ms", 1},
                                        {"min", 60000},   {NULL, 0}};
static const struct unit sizes[] = {{"TiB", 1LL << 40}, {"GiB", 1 << 30},
                                    {"MiB", 1 << 20},   {"KiB", 1 << 10},
                                    {"B", 1},           {"TB", 1000000000000},
                                    {"GB", 1000000000}, {"MB", 1000000},
                                    {"kB", 1000},       {"", 1},
                                    {NULL, 0}};

/* ---- Reading ---- */

static bool skip(const char **at, char wanted)
{
    bool is_there = **at == wanted;
    *at += is_there;
    return is_there;
}

/* Appends the next digits to a number.  Returns their count, or 0 on overflow. */
static int take_digits(const char **at, int64_t *number)
{
    int count = 0;
    for (; isdigit((unsigned char)**at); (*at)++, count++) {
        if (__builtin_mul_overflow(*number, 10, number) ||
            __builtin_add_overflow(*number, **at - '0', number)) {
            return 0;
        }
    }
    return count;
}

/* Durations are compared with their case, because 1M could mean a month. */
static const struct unit *take_unit(const char **at, const struct unit *units)
{
    const char *name = *at;
    while (isalpha((unsigned char)**at)) {
        (*at)++;
    }
    size_t length = (size_t)(*at - name);
    for (const struct unit *unit = units; unit->name != NULL; unit++) {
        if (strlen(unit->name) == length &&
            (units == sizes ? strncasecmp : strncmp)(unit->name, name, length) == 0) {
            return unit;
        }
    }
    return NULL;
}

static bool take_amount(const char **at, const struct unit *units, int64_t *amount)
{
    int decimals = 0;
    *amount = 0;
    if (take_digits(at, amount) == 0) {
        return false;
    }
    if (skip(at, '.')) {
        decimals = take_digits(at, amount);
        if (decimals == 0) {
            return false;
        }
    }
    skip(at, ' ');
    const struct unit *unit = take_unit(at, units);
    /* "1.000" bytes is a thousand to many people. */
    if (unit == NULL || (decimals > 0 && unit->factor == 1) ||
        __builtin_mul_overflow(*amount, unit->factor, amount)) {
        return false;
    }
    for (; decimals > 0 && *amount % 10 == 0; decimals--) {
        *amount /= 10;
    }
    return decimals == 0;
}

bool units_parse_duration(const char *text, int64_t *duration_ms)
{
    *duration_ms = 0;
    do {
        int64_t part_ms;
        if (!take_amount(&text, durations, &part_ms) ||
            __builtin_add_overflow(*duration_ms, part_ms, duration_ms)) {
            return false;
        }
    } while (*text != 0);
    return true;
}

bool units_parse_size(const char *text, int64_t *bytes)
{
    return take_amount(&text, sizes, bytes) && *text == 0;
}

bool units_parse_number(const char *text, int64_t *number)
{
    *number = 0;
    return take_digits(&text, number) > 0 && *text == 0;
}

static bool ends_with(const char *text, size_t length, const char *end)
{
    return length >= strlen(end) && memcmp(text + length - strlen(end), end, strlen(end)) == 0;
}

const char *units_config_value(const char *key, size_t key_length, const char *value,
                               struct units_text *buffer)
{
    int64_t number;
    if ((ends_with(key, key_length, ".ms") && units_parse_duration(value, &number)) ||
        ((ends_with(key, key_length, ".bytes") || ends_with(key, key_length, ".throttled.rate")) &&
         units_parse_size(value, &number))) {
        snprintf(buffer->text, sizeof buffer->text, "%lld", (long long)number);
        return buffer->text;
    }
    return value;
}

/* ---- Writing ---- */

static const struct unit *largest_unit(const struct unit *unit, int64_t amount)
{
    while (unit->factor > 1 && amount < unit->factor) {
        unit++;
    }
    return unit;
}

struct units_text units_size(int64_t bytes)
{
    struct units_text result = {"-"};
    const struct unit *unit = largest_unit(sizes, bytes);
    if (bytes >= 0) {
        snprintf(result.text, sizeof result.text, "%.*f %s", unit->factor > 1 ? 1 : 0,
                 (double)bytes / (double)unit->factor, unit->name);
    }
    return result;
}

struct units_text units_duration(int64_t duration_ms)
{
    struct units_text result = {"-"};
    const struct unit *unit = largest_unit(&durations[1], duration_ms); /* days, not weeks */
    long long whole = duration_ms / unit->factor;
    int rest = unit->factor > 1000 ? (int)(duration_ms % unit->factor / unit[1].factor) : 0;
    if (rest > 0) {
        snprintf(result.text, sizeof result.text, "%lld%s%d%s", whole, unit->name, rest,
                 unit[1].name);
    } else if (duration_ms >= 0) {
        snprintf(result.text, sizeof result.text, "%lld%s", whole, unit->name);
    }
    return result;
}
