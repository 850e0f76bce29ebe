/* SPDX-License-Identifier: Apache-2.0
 *
 * headers.c -- see headers.h.
 */
#include "delay/headers.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define AT_ONCE_END 2 /* programs send a deliver-at of 0 or 1 for "now" */
#define TWELVE_DIGITS_END (10 * DELAY_SECONDS_END) /* September 2001 */
#define NAME_BYTES_MAX 24
#define VALUE_BYTES 24

static struct wire_bytes bytes_of(const char *text)
{
    return (struct wire_bytes){(const uint8_t *)text, (int32_t)strlen(text)};
}

static struct wire_bytes written(const struct wire_writer *scratch)
{
    return (struct wire_bytes){scratch->buf->data, (int32_t)scratch->buf->length_bytes};
}

/* ---- Entering ---- */

static bool resembles_time_header(struct wire_bytes name)
{
    static const char *const names[] = {"deliverat", "deliverafter", "deliverattime", "deliverin",
                                        "delay",     "delayms",      "delayseconds"};
    char letters[NAME_BYTES_MAX + 1] = "";
    if (name.length > NAME_BYTES_MAX) {
        return false;
    }
    for (int32_t i = 0, count = 0; i < name.length; i++) {
        if (isalnum(name.data[i])) {
            letters[count++] = (char)tolower(name.data[i]);
        }
    }
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (strcmp(letters + (letters[0] == 'x'), names[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* Nobody schedules a record for January 1970, or for a year before 2002 by its number.  Such a
 * number is a date, a duration or in another unit, and the record would be due at once. */
static const char *mistake_in_number(int64_t ms)
{
    if (ms >= AT_ONCE_END && ms < DELAY_SECONDS_MIN) {
        return "The header deliver-at is too small for milliseconds since 1970: send a date as "
               "2030-01-31T08:00:00Z, and a duration as deliver-after.";
    }
    if (ms >= DELAY_SECONDS_END && ms < TWELVE_DIGITS_END) {
        return "The header deliver-at has twelve digits, which is a time before 2002: send "
               "milliseconds since 1970, or a date as 2030-01-31T08:00:00Z.";
    }
    return NULL;
}

/* Both leave the value empty when the text stays. */
static void normalize_time(struct wire_bytes text, char value[VALUE_BYTES], const char **mistake)
{
    int64_t ms;
    bool is_stored = delay_parse_time(text, &ms);
    if (!is_stored && !delay_parse_printed_time(text, &ms)) {
        return;
    }
    if (*mistake == NULL && memchr(text.data, ':', (size_t)text.length) == NULL) {
        *mistake = mistake_in_number(ms);
    }
    if (!is_stored) {
        snprintf(value, VALUE_BYTES, "%" PRId64, delay_clamp(ms));
    }
}

static void normalize_duration(struct wire_bytes text, char value[VALUE_BYTES])
{
    int64_t ms;
    if (!delay_parse_duration(text, &ms) && delay_parse_printed_duration(text, &ms)) {
        snprintf(value, VALUE_BYTES, "%" PRId64 "ms", ms);
    }
}

struct delay_normalized delay_headers_normalize(struct wire_record *record,
                                                struct wire_writer *scratch)
{
    struct delay_normalized result = {0};
    struct wire_header header;
    bool has_time = false;
    bool has_similar = false;
    scratch->buf->length_bytes = 0;
    while (wire_header_take(&record->headers, &header)) {
        char value[VALUE_BYTES] = "";
        if (delay_header_is(&header, DELAY_HEADER_AT)) {
            has_time = true;
            normalize_time(header.value, value, &result.mistake);
        } else if (delay_header_is(&header, DELAY_HEADER_AFTER)) {
            has_time = true;
            normalize_duration(header.value, value);
        } else {
            has_similar |= resembles_time_header(header.key);
        }
        if (*value != '\0') {
            header.value = bytes_of(value);
            result.has_changed = true;
        }
        wire_header_write(&header, scratch);
    }
    record->headers = written(scratch);
    if (has_similar && !has_time) {
        result.mistake = "A header such as Deliver-After or x-delay has no effect: name it "
                         "deliver-after or deliver-at.";
    }
    return result;
}

/* ---- Leaving ---- */

void delay_headers_spend(struct wire_record *record, bool keeps_after, struct wire_writer *scratch)
{
    struct wire_header header;
    bool spends_at = false;
    bool spends_after = false;
    for (struct wire_bytes rest = record->headers; wire_header_take(&rest, &header);) {
        spends_at |= delay_header_is(&header, DELAY_HEADER_AT);
        spends_after |= !keeps_after && delay_header_is(&header, DELAY_HEADER_AFTER);
    }
    scratch->buf->length_bytes = 0;
    while (wire_header_take(&record->headers, &header)) {
        if (delay_header_is(&header, DELAY_HEADER_ORIGIN) ||
            (spends_at && delay_header_is(&header, DELAY_HEADER_SPENT_AT)) ||
            (spends_after && delay_header_is(&header, DELAY_HEADER_SPENT_AFTER))) {
            record->header_count--;
            continue;
        }
        if (delay_header_is(&header, DELAY_HEADER_AT)) {
            header.key = bytes_of(DELAY_HEADER_SPENT_AT);
        } else if (spends_after && delay_header_is(&header, DELAY_HEADER_AFTER)) {
            header.key = bytes_of(DELAY_HEADER_SPENT_AFTER);
        }
        wire_header_write(&header, scratch);
    }
    record->headers = written(scratch);
}
