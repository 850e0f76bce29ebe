/* SPDX-License-Identifier: Apache-2.0
 *
 * units.h -- times and counts as people write and read them.  base/units.h has sizes and durations.
 */
#ifndef CLI_TOOL_UNITS_H
#define CLI_TOOL_UNITS_H

#include "base/units.h"

#include <stdbool.h>
#include <stdint.h>

/* Reads "now", a duration before now, "@" with milliseconds since 1970, or
 * "2026-03-01[T14:30[:00[.250]]][Z|+01:00]".  A time without a zone is local. */
bool units_parse_time(const char *text, int64_t now_ms, int64_t *time_ms);

/* Each gives "-" for a negative number, which stands for an unknown one. */
struct units_text units_count(int64_t count);  /* "1,234,567" */
struct units_text units_time(int64_t time_ms); /* "2026-03-01T14:30:00.250Z" */

int64_t units_now_ms(void); /* since 1970 */
int64_t units_monotonic_ms(void);

#endif
