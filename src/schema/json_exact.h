/* SPDX-License-Identifier: Apache-2.0
 *
 * json_exact.h -- JSON whose numbers keep their spelling, and exact arithmetic on these numbers.
 *
 * jansson rounds fractions and refuses integers beyond 64 bits.  So a number becomes a string that
 * begins with the character 0, and only these functions tell it from other strings.
 *
 * Private: for this folder alone.
 */
#ifndef SCHEMA_JSON_EXACT_H
#define SCHEMA_JSON_EXACT_H

#include "schema/json_text.h"

/* The types of JSON Schema as bits of a set. */
enum {
    TYPE_NULL = 1,
    TYPE_BOOLEAN = 2,
    TYPE_INTEGER = 4,
    TYPE_FRACTION = 8,
    TYPE_STRING = 16,
    TYPE_ARRAY = 32,
    TYPE_OBJECT = 64,
    TYPE_NUMBER = TYPE_INTEGER | TYPE_FRACTION,
    TYPE_ANY = 127,
};

enum json_exact_style {
    JSON_AS_WRITTEN,
    JSON_SORTED,   /* objects list their keys in order */
    JSON_CANONICAL /* sorted, and equal numbers have one spelling */
};

/* Parses as json_text_parse() does. */
json_t *json_exact_parse(const char *text, size_t length, struct schema_error *error);
struct schema_bytes json_exact_print(const json_t *value, enum json_exact_style style);

/* Returns one bit, or 0 for NULL. */
unsigned json_exact_type(const json_t *value);
/* Returns the characters of a string, or the spelling of a number.  length may be NULL. */
const char *json_exact_text(const json_t *value, size_t *length);

/* Both take spellings.  The comparison returns -1, 0 or 1. */
int json_number_compare(const char *left, const char *right);
/* Also returns false when the divisor has more than 18 significant digits and another value. */
bool json_number_is_multiple(const char *number, const char *divisor);
/* Writes number * 10^scale as a sign and digits.  Returns false when that is a fraction, or too
 * long. */
bool json_number_to_whole(const char *number, int64_t scale, char *text, size_t size);

#endif
