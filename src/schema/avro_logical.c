/* SPDX-License-Identifier: Apache-2.0
 *
 * avro_logical.c -- reads and shows Avro's decimals, dates, times and UUIDs as people write them.
 * Nothing is rounded.  An invalid logical type counts as none, as the specification demands.
 */
#include "base/time_units.h"
#include "schema/avro.h"

#include "base/uuid.h"
#include "schema/json_exact.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define DIGITS_MAX 300 /* a longer decimal stays bytes; parsers of JSON end at 10^308 */
#define MEAN_MONTH_SECONDS 2629746
#define DAYS_TO_1970 865565 /* from March of the year -400 */
#define YEAR_0_SECONDS (-62167219200LL)
#define YEAR_10000_SECONDS 253402300800LL

struct avro_logical avro_logical_of(enum avro_kind kind, const json_t *source)
{
    static const struct {
        const char *name;
        enum avro_kind kind;
        enum avro_meaning meaning;
        int scale;
    } known[] = {
        {"decimal", AVRO_BYTES, AVRO_DECIMAL, 0},
        {"decimal", AVRO_FIXED, AVRO_DECIMAL, 0},
        {"uuid", AVRO_STRING, AVRO_UUID, 0},
        {"uuid", AVRO_FIXED, AVRO_UUID, 0},
        {"date", AVRO_INT, AVRO_DATE, 0},
        {"time-millis", AVRO_INT, AVRO_TIME, 3},
        {"time-micros", AVRO_LONG, AVRO_TIME, 6},
        {"timestamp-millis", AVRO_LONG, AVRO_TIMESTAMP, 3},
        {"timestamp-micros", AVRO_LONG, AVRO_TIMESTAMP, 6},
        {"timestamp-nanos", AVRO_LONG, AVRO_TIMESTAMP, 9},
        {"local-timestamp-millis", AVRO_LONG, AVRO_LOCAL_TIMESTAMP, 3},
        {"local-timestamp-micros", AVRO_LONG, AVRO_LOCAL_TIMESTAMP, 6},
        {"local-timestamp-nanos", AVRO_LONG, AVRO_LOCAL_TIMESTAMP, 9},
    };
    const char *name = avro_text(json_object_get(source, "logicalType"));
    struct avro_logical logical = {0};
    for (size_t i = 0; name != NULL && i < sizeof known / sizeof *known; i++) {
        if (known[i].kind == kind && strcmp(known[i].name, name) == 0) {
            logical = (struct avro_logical){known[i].meaning, known[i].name, known[i].scale, 0};
        }
    }
    bool is_valid = true;
    if (logical.meaning == AVRO_DECIMAL) {
        const json_t *scale = json_object_get(source, "scale");
        logical.scale = json_integer_value(scale);
        logical.precision = json_integer_value(json_object_get(source, "precision"));
        is_valid = (scale == NULL || json_is_integer(scale)) && logical.precision > 0 &&
                   logical.scale >= 0 && logical.scale <= logical.precision &&
                   logical.scale <= DIGITS_MAX;
    } else if (kind == AVRO_FIXED) {
        is_valid = json_integer_value(json_object_get(source, "size")) == sizeof(struct uuid);
    }
    return is_valid ? logical : (struct avro_logical){0};
}

/* Passes a text of this shape, in which 9 stands for a digit. */
static bool take_shape(const char **text, const char *shape)
{
    size_t i = 0;
    for (; shape[i] != '\0'; i++) {
        if (shape[i] == '9' ? !isdigit((unsigned char)(*text)[i]) : (*text)[i] != shape[i]) {
            return false;
        }
    }
    *text += i;
    return true;
}

/* ---- Decimals and UUIDs ---- */

bool avro_looks_like_text(const uint8_t *bytes, size_t length)
{
    bool has_digit = false;
    bool needs_digit = false;
    for (size_t i = 0; i < length; i++) {
        uint8_t byte = bytes[i];
        if ((byte >= '\t' && byte <= '\r') || (byte >= 0xa0 && byte <= 0xa5)) {
            needs_digit = true; /* white space and currency signs */
        } else if (byte < ' ' || byte > '~') {
            return false;
        }
        has_digit |= byte >= '0' && byte <= '9';
    }
    return has_digit || (length > 2 && !needs_digit) || (length == 1 && bytes[0] == '-') ||
           (length == 2 && memcmp(bytes, "NA", 2) == 0);
}

bool avro_looks_like_number(const char *text, size_t length)
{
    size_t digits = 0;
    size_t points = 0;
    for (size_t i = 0; i < length; i++) {
        digits += text[i] >= '0' && text[i] <= '9';
        points += text[i] == '.';
    }
    return digits > 0 && length <= DIGITS_MAX && points <= 1 &&
           digits + points + (text[0] == '-') == length;
}

static void negate(uint8_t *bytes, size_t length)
{
    for (unsigned carry = 1; length-- > 0; carry >>= 8) {
        carry += bytes[length] ^ 0xffu;
        bytes[length] = (uint8_t)carry;
    }
}

/* Writes the digits of a two's complement, the last one first.  Returns their count, which stops
 * behind DIGITS_MAX. */
static int digits_of(const uint8_t *bytes, size_t length, char digits[DIGITS_MAX + 1])
{
    uint8_t rest[AVRO_DECIMAL_BYTES_MAX];
    if (length == 0 || length > sizeof rest) {
        return DIGITS_MAX + 1;
    }
    memcpy(rest, bytes, length);
    negate(rest, bytes[0] >= 0x80 ? length : 0);
    int count = 0;
    for (bool has_more = true; has_more && count <= DIGITS_MAX;) {
        unsigned carry = 0;
        has_more = false;
        for (size_t i = 0; i < length; i++, carry %= 10) {
            carry = carry << 8 | rest[i];
            rest[i] = (uint8_t)(carry / 10);
            has_more |= rest[i] != 0;
        }
        digits[count++] = (char)('0' + carry);
    }
    return count;
}

bool avro_decimal_fits(const struct avro_type *type, const uint8_t *bytes, size_t length)
{
    char digits[DIGITS_MAX + 1];
    return (type->kind == AVRO_BYTES || length == type->size_bytes) &&
           digits_of(bytes, length, digits) <= type->logical.precision;
}

size_t avro_decimal_read(const struct avro_type *type, const char *number,
                         uint8_t bytes[AVRO_DECIMAL_BYTES_MAX])
{
    char text[DIGITS_MAX + 2];
    if (!json_number_to_whole(number, type->logical.scale, text, sizeof text) ||
        (int64_t)strlen(text + 1) > type->logical.precision) {
        return 0;
    }
    size_t length = type->kind == AVRO_FIXED ? type->size_bytes : strlen(text) * 5 / 12 + 2;
    if (length == 0 || length > AVRO_DECIMAL_BYTES_MAX) {
        return 0;
    }
    memset(bytes, 0, length);
    for (const char *digit = text + 1; *digit != '\0'; digit++) {
        unsigned carry = (unsigned)(*digit - '0');
        for (size_t i = length; i-- > 0; carry >>= 8) {
            carry += bytes[i] * 10u;
            bytes[i] = (uint8_t)carry;
        }
        if (carry != 0 || bytes[0] >= 0x80) {
            return 0;
        }
    }
    negate(bytes, text[0] == '-' ? length : 0);
    /* Equal keys need equal bytes, and Java writes the fewest. */
    while (type->kind == AVRO_BYTES && length > 1 && bytes[0] == (bytes[1] >= 0x80 ? 0xff : 0)) {
        memmove(bytes, bytes + 1, --length);
    }
    return length;
}

bool avro_uuid_read(const char *text, size_t length, struct uuid *uuid)
{
    return length == UUID_HEX_LENGTH && uuid_parse_hex(uuid, text);
}

bool avro_show_bytes(const struct avro_logical *logical, const uint8_t *bytes, size_t length,
                     struct schema_output *output)
{
    char text[DIGITS_MAX + 1];
    if (logical->meaning == AVRO_UUID) {
        struct uuid uuid;
        memcpy(uuid.bytes, bytes, sizeof uuid.bytes);
        json_text_string(output, uuid_format_hex(&uuid, text), UUID_HEX_LENGTH);
        return true;
    }
    int count = digits_of(bytes, length, text);
    if (count > DIGITS_MAX) {
        return false;
    }
    schema_output_text(output, bytes[0] >= 0x80 ? "-" : "");
    for (int64_t i = count > logical->scale ? count - 1 : logical->scale; i >= 0; i--) {
        schema_output_add(output, i < count ? &text[i] : "0", 1);
        schema_output_text(output, i == logical->scale && i > 0 ? "." : "");
    }
    return true;
}

/* ---- Dates and times ---- */

static int64_t units_per_second(const struct avro_logical *logical)
{
    return logical->scale == 3 ? 1000 : logical->scale == 6 ? 1000000 : 1000000000;
}

static bool is_in_range(const struct avro_logical *logical, int64_t number)
{
    return logical->meaning != AVRO_TIME ||
           (number >= 0 && number < SECONDS_PER_DAY * units_per_second(logical));
}

static int two_digits(const char *text)
{
    return (text[0] - '0') * 10 + text[1] - '0';
}

/* Returns the days from 1970 to the first of a month, which counts from January of the year 0. */
static int64_t days_before(int64_t month)
{
    int64_t from_march = month + 4798; /* of the year -400, so that leap days end their years */
    int64_t years = from_march / 12;
    return 365 * years + years / 4 - years / 100 + years / 400 + (from_march % 12 * 153 + 2) / 5 -
           DAYS_TO_1970;
}

static bool take_date(const char **text, int64_t *seconds)
{
    const char *date = *text;
    if (!take_shape(text, "9999-99-99")) {
        return false;
    }
    int of_year = two_digits(date + 5) - 1;
    int month = (two_digits(date) * 100 + two_digits(date + 2)) * 12 + of_year;
    int64_t day = days_before(month) + two_digits(date + 8) - 1;
    *seconds = day * SECONDS_PER_DAY;
    return of_year >= 0 && of_year < 12 && day >= days_before(month) &&
           day < days_before(month + 1);
}

/* Adds hours and minutes to the seconds, or subtracts them. */
static bool take_minutes(const char **text, int64_t sign, int64_t *seconds)
{
    const char *start = *text;
    if (!take_shape(text, "99:99")) {
        return false;
    }
    *seconds += sign * (two_digits(start) * 3600 + two_digits(start + 3) * 60);
    return two_digits(start) < 24 && two_digits(start + 3) < 60;
}

static bool take_clock(const char **text, int64_t units, int64_t *seconds, int64_t *fraction)
{
    bool is_valid = take_minutes(text, 1, seconds);
    if (is_valid && take_shape(text, ":99")) {
        *seconds += two_digits(*text - 2);
        is_valid = two_digits(*text - 2) < 60;
        for (const char *shape = ".9"; is_valid && take_shape(text, shape); shape = "9") {
            units /= 10;
            *fraction += units * ((*text)[-1] - '0');
            is_valid = units > 0 || (*text)[-1] == '0';
        }
    }
    return is_valid;
}

static bool take_zone(const char **text, int64_t *seconds)
{
    return take_shape(text, "+")   ? take_minutes(text, -1, seconds)
           : take_shape(text, "-") ? take_minutes(text, 1, seconds)
                                   : take_shape(text, "Z");
}

static bool read_time(const struct avro_logical *logical, const char *text, int64_t *number)
{
    int64_t units = units_per_second(logical);
    int64_t seconds = 0;
    int64_t fraction = 0;
    if (logical->meaning != AVRO_TIME && !take_date(&text, &seconds)) {
        return false;
    }
    if (logical->meaning == AVRO_DATE) {
        *number = seconds / SECONDS_PER_DAY;
        return *text == '\0';
    }
    if (!(logical->meaning == AVRO_TIME || take_shape(&text, "T") || take_shape(&text, " ")) ||
        !take_clock(&text, units, &seconds, &fraction) ||
        (logical->meaning == AVRO_TIMESTAMP && !take_zone(&text, &seconds))) {
        return false;
    }
    if (seconds < 0) { /* the lowest whole second alone would overflow */
        seconds++;
        fraction -= units;
    }
    return *text == '\0' && !__builtin_mul_overflow(seconds, units, number) &&
           !__builtin_add_overflow(*number, fraction, number);
}

bool avro_integer_read(const struct avro_type *type, const json_t *value, int64_t *number)
{
    char text[24];
    if (json_exact_type(value) != TYPE_INTEGER) {
        return type->logical.meaning != AVRO_PLAIN && avro_text(value) != NULL &&
               read_time(&type->logical, avro_text(value), number);
    }
    if (!json_number_to_whole(json_exact_text(value, NULL), 0, text, sizeof text)) {
        return false;
    }
    errno = 0;
    *number = strtoll(text, NULL, 10);
    return errno == 0 && (type->kind == AVRO_LONG || *number == (int32_t)*number) &&
           is_in_range(&type->logical, *number);
}

bool avro_show_time(const struct avro_logical *logical, int64_t number,
                    struct schema_output *output)
{
    int64_t units = units_per_second(logical);
    int64_t seconds = logical->meaning == AVRO_DATE ? (int64_t)(int32_t)number * SECONDS_PER_DAY
                                                    : number / units - (number % units < 0);
    if (!is_in_range(logical, number) || seconds < YEAR_0_SECONDS ||
        seconds >= YEAR_10000_SECONDS) {
        return false;
    }
    int clock = (int)((seconds - YEAR_0_SECONDS) % SECONDS_PER_DAY);
    int64_t day = (seconds - clock) / SECONDS_PER_DAY;
    int month = (int)((seconds - YEAR_0_SECONDS) / MEAN_MONTH_SECONDS) + 1;
    while (days_before(month) > day) {
        month--;
    }
    char text[128];
    (void)snprintf(text, sizeof text, "%04d-%02d-%02dT%02d:%02d:%02d.%0*lld%s", month / 12,
                   month % 12 + 1, (int)(day - days_before(month)) + 1, clock / 3600,
                   clock / 60 % 60, clock % 60, (int)(logical->scale & 15),
                   (long long)((number % units + units) % units),
                   logical->meaning == AVRO_TIMESTAMP ? "Z" : "");
    size_t date_bytes = strcspn(text, "T");
    const char *start = logical->meaning == AVRO_TIME ? text + date_bytes + 1 : text;
    json_text_string(output, start, logical->meaning == AVRO_DATE ? date_bytes : strlen(start));
    return true;
}
