/* SPDX-License-Identifier: Apache-2.0
 *
 * json_text.h -- reads JSON under the limits of schema.h, and writes it as Java's Jackson does.
 *
 * Locality: any thread; an output has one owner.
 */
#ifndef SCHEMA_JSON_TEXT_H
#define SCHEMA_JSON_TEXT_H

#include "schema/schema.h"

#include <jansson.h>

enum { SCHEMA_JSON_VALUES_MAX = 1000000 };

/* Bytes that grow; all zero at first.  The owner hands bytes on, or frees bytes.data. */
struct schema_output {
    struct schema_bytes bytes;
    size_t capacity;
};

void schema_output_add(struct schema_output *output, const void *bytes, size_t length);
void schema_output_text(struct schema_output *output, const char *text);

/* Parses any JSON value, after a check of its nesting and size.  A string may hold the character 0;
 * the last of two equal keys counts.  Returns NULL and fills *error when the text is invalid. */
json_t *json_text_parse(const char *text, size_t length, struct schema_error *error);

/* Returns the keys of an object, and NULL behind them.  The caller frees the array. */
const char **json_text_keys(const json_t *object, bool sorted);

/* Appends the value without white space.  sorted: objects list their keys in order. */
void json_text_value(struct schema_output *output, const json_t *value, bool sorted);
/* Appends valid UTF-8 in quotes. */
void json_text_string(struct schema_output *output, const char *text, size_t length);
void json_text_integer(struct schema_output *output, int64_t value);
/* Appends the fewest digits that read back as the same double, or as the same float: 0.1, 1.0E7.
 * NaN and the infinities become strings. */
void json_text_real(struct schema_output *output, double value, bool is_float);

#endif
