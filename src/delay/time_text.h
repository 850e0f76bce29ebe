/* SPDX-License-Identifier: Apache-2.0
 *
 * time_text.h -- reads times and durations, and rounds them up to a millisecond.
 *
 * The stored forms decide when a stored record is due, so they must never change.  The printed
 * forms include them, and may grow: a leader turns them into stored forms before it appends
 * (headers.h).
 *
 * Locality: any.
 */
#ifndef DELAY_TIME_TEXT_H
#define DELAY_TIME_TEXT_H

#include "wire/cursor.h"

#define DELAY_DUE_BITS 44 /* until the year 2527 */
#define DELAY_DUE_MS_MAX ((INT64_C(1) << DELAY_DUE_BITS) - 1)

static inline int64_t delay_clamp(int64_t ms)
{
    return ms < 0 ? 0 : ms < DELAY_DUE_MS_MAX ? ms : DELAY_DUE_MS_MAX;
}

/* ---- Stored forms ---- */

/* Reads milliseconds since 1970, or a time of RFC 3339. */
bool delay_parse_time(struct wire_bytes text, int64_t *time_ms);
/* Reads whole numbers with the units ms, s, m, h, d and w, such as "30s" or "1h30m". */
bool delay_parse_duration(struct wire_bytes text, int64_t *duration_ms);

/* ---- Printed forms: as the standard libraries of Java, Go, Python and JavaScript write ---- */

/* Returns false for a time without a zone, or with only an abbreviation such as CST. */
bool delay_parse_printed_time(struct wire_bytes text, int64_t *time_ms);
/* A negative duration gives 0. */
bool delay_parse_printed_duration(struct wire_bytes text, int64_t *duration_ms);

#endif
