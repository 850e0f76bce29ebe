/* SPDX-License-Identifier: Apache-2.0
 *
 * units.h -- durations and sizes as people write and read them, in the tool and in the config.
 *
 * The parsers return false for any other text, and for a result that is negative, not whole or too
 * large.
 *
 * Locality: any; pure.
 */
#ifndef BASE_UNITS_H
#define BASE_UNITS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Reads "500ms", "90s", "1.5h", "1h30m", "7d" or "2w".  A unit is required. */
bool units_parse_duration(const char *text, int64_t *duration_ms);
/* Reads "100", "4kB", "1.5 GB" or "1MiB".  kB to TB count in 1000, KiB to TiB in 1024. */
bool units_parse_size(const char *text, int64_t *bytes);
/* Reads digits without a unit. */
bool units_parse_number(const char *text, int64_t *number);

/* Returned by value, so that units_size(bytes).text can be an argument of printf(). */
struct units_text {
    char text[40];
};

/* Returns the value of a config as brokers take it: "7d" for retention.ms and "1GB" for
 * retention.bytes become a number in the buffer.  Any other value is returned as it is. */
const char *units_config_value(const char *key, size_t key_length, const char *value,
                               struct units_text *buffer);

/* Each gives "-" for a negative number, which stands for an unknown one. */
struct units_text units_size(int64_t bytes);           /* "1.5 MiB" */
struct units_text units_duration(int64_t duration_ms); /* "250ms", "3m20s" */

#endif
