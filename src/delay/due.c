/* SPDX-License-Identifier: Apache-2.0
 *
 * due.c -- see due.h.
 */
#include "delay/due.h"

#include "base/min_max.h"

#define STEP_BACK_MS_MAX 5000

/* Raises *due_ms to the time that the header names.  Returns NULL, or what is wrong. */
static const char *follow_header(const struct wire_header *header, int64_t appended_ms,
                                 int64_t *due_ms)
{
    int64_t ms = 0;
    if (delay_header_is(header, DELAY_HEADER_AFTER)) {
        if (!delay_parse_duration(header->value, &ms)) {
            return "The header deliver-after is no duration such as 30s, 2h or 1h30m.";
        }
        *due_ms = max_i64(*due_ms, delay_clamp(appended_ms + ms));
    } else if (delay_header_is(header, DELAY_HEADER_AT)) {
        if (!delay_parse_time(header->value, &ms)) {
            return "The header deliver-at is neither milliseconds since 1970 as text, nor a time "
                   "with a zone, such as 2030-01-31T08:00:00Z.";
        }
        if (ms >= DELAY_SECONDS_MIN && ms < DELAY_SECONDS_END) {
            return "The header deliver-at seems to count seconds: send milliseconds since 1970.";
        }
        *due_ms = max_i64(*due_ms, delay_clamp(ms));
    }
    return NULL;
}

const char *delay_record_due(const struct wire_batch *batch, const struct wire_record *record,
                             int64_t *due_ms)
{
    int64_t appended_ms = delay_clamp(batch->max_timestamp);
    const char *problem = NULL;
    struct wire_bytes headers = record->headers;
    struct wire_header header;
    *due_ms = -1;
    while (wire_header_take(&headers, &header)) {
        const char *found = follow_header(&header, appended_ms, due_ms);
        problem = problem != NULL ? problem : found;
    }
    if (*due_ms < 0) {
        *due_ms = max_i64(appended_ms, delay_clamp(batch->base_timestamp));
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
