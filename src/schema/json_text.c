/* SPDX-License-Identifier: Apache-2.0
 *
 * json_text.c -- reads JSON under the limits of schema.h, and writes it as Java's Jackson does.
 */
#include "schema/json_text.h"

#include "base/array.h"
#include "base/text.h"
#include "schema/format.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

void schema_output_add(struct schema_output *output, const void *bytes, size_t length)
{
    array_reserve(output->bytes.data, output->capacity, output->bytes.length + length + 1);
    if (length > 0) {
        memcpy(output->bytes.data + output->bytes.length, bytes, length);
    }
    output->bytes.length += length;
    output->bytes.data[output->bytes.length] = '\0';
}

void schema_output_text(struct schema_output *output, const char *text)
{
    schema_output_add(output, text, strlen(text));
}

/* Counts before jansson reads, because each value takes up to 200 bytes of memory there. */
static bool shape_fits(const char *text, size_t length, struct schema_error *error)
{
    size_t values = 0;
    int depth = 0;
    bool in_string = false;
    for (size_t i = 0; i < length && depth <= SCHEMA_JSON_NESTING_MAX; i++) {
        if (text[i] == '"') {
            in_string = !in_string;
        } else if (in_string) {
            i += text[i] == '\\';
        } else {
            values += text[i] == ',' || text[i] == '[' || text[i] == '{';
            depth += (text[i] == '[' || text[i] == '{') - (text[i] == ']' || text[i] == '}');
        }
    }
    return (depth <= SCHEMA_JSON_NESTING_MAX ||
            schema_fail_limit(error, "the nesting of the JSON text", SCHEMA_JSON_NESTING_MAX)) &&
           (values <= SCHEMA_JSON_VALUES_MAX ||
            schema_fail_limit(error, "the number of values in the JSON text",
                              SCHEMA_JSON_VALUES_MAX));
}

json_t *json_text_parse(const char *text, size_t length, struct schema_error *error)
{
    if (!shape_fits(text, length, error)) {
        return NULL;
    }
    json_error_t problem;
    json_t *value =
        json_loadb(length > 0 ? text : "", length, JSON_DECODE_ANY | JSON_ALLOW_NUL, &problem);
    if (value == NULL) {
        schema_fail(error, "invalid JSON in line %d, column %d: %s", problem.line, problem.column,
                    problem.text);
    }
    return value;
}

void json_text_string(struct schema_output *output, const char *text, size_t length)
{
    static const char special[] = "\"\\\b\t\n\f\r";
    size_t start = 0;
    schema_output_text(output, "\"");
    for (size_t i = 0; i < length; i++) {
        unsigned char byte = (unsigned char)text[i];
        if (byte >= ' ' && byte != '"' && byte != '\\') {
            continue;
        }
        const char *known = memchr(special, byte, sizeof special - 1);
        char escaped[8] = "\\";
        if (known != NULL) {
            escaped[1] = "\"\\btnfr"[known - special];
        } else {
            (void)snprintf(escaped, sizeof escaped, "\\u%04X", byte);
        }
        schema_output_add(output, text + start, i - start);
        schema_output_text(output, escaped);
        start = i + 1;
    }
    schema_output_add(output, text + start, length - start);
    schema_output_text(output, "\"");
}

/* Finds the digits of a finite value that is not negative, without final zeros.  Returns the power
 * of ten of the first digit. */
static int shortest_digits(double value, bool is_float, char digits[32])
{
    /* Begins with as many digits as always survive; a subnormal number has fewer of them. */
    int count = is_float ? FLT_DIG : DBL_DIG;
    for (double bound = is_float ? FLT_MIN : DBL_MIN; value < bound && count > 2; bound /= 10) {
        count--;
    }
    for (;; count++) {
        (void)snprintf(digits, 32, "%.*e", (count - 1) & 31, value);
        if ((is_float ? strtof(digits, NULL) : strtod(digits, NULL)) == value) {
            break;
        }
    }
    int exponent = (int)strtol(digits + count + 2, NULL, 10);
    memmove(digits + 1, digits + 2, (size_t)count - 1);
    while (count > 1 && digits[count - 1] == '0') {
        count--;
    }
    digits[count] = '\0';
    return exponent;
}

void json_text_real(struct schema_output *output, double value, bool is_float)
{
    if (!isfinite(value)) {
        schema_output_text(output, isnan(value) ? "\"NaN\""
                                   : value > 0  ? "\"Infinity\""
                                                : "\"-Infinity\"");
        return;
    }
    char digits[32];
    char text[64];
    int exponent = shortest_digits(fabs(value), is_float, digits);
    int count = (int)strlen(digits);
    if (exponent < -3 || exponent >= 7) {
        (void)snprintf(text, sizeof text, "%c.%sE%d", digits[0], count > 1 ? digits + 1 : "0",
                       exponent);
    } else if (exponent < 0) {
        (void)snprintf(text, sizeof text, "0.%.*s%s", -exponent - 1, "00", digits);
    } else if (count > exponent + 1) {
        (void)snprintf(text, sizeof text, "%.*s.%s", exponent + 1, digits, digits + exponent + 1);
    } else {
        (void)snprintf(text, sizeof text, "%s%.*s.0", digits, exponent + 1 - count, "000000");
    }
    schema_output_text(output, signbit(value) ? "-" : "");
    schema_output_text(output, text);
}

const char **json_text_keys(const json_t *object, bool sorted)
{
    const char **keys = memory_allocate((json_object_size(object) + 1) * sizeof *keys);
    size_t count = 0;
    const char *key;
    json_t *member;
    json_object_foreach((json_t *)object, key, member)
    {
        keys[count++] = key;
    }
    keys[count] = NULL;
    if (sorted) {
        qsort(keys, count, sizeof *keys, text_compare_first);
    }
    return keys;
}

static void write_object(struct schema_output *output, const json_t *object, bool sorted)
{
    const char **keys = json_text_keys(object, sorted);
    schema_output_text(output, "{");
    for (size_t i = 0; keys[i] != NULL; i++) {
        schema_output_text(output, i > 0 ? "," : "");
        json_text_string(output, keys[i], strlen(keys[i]));
        schema_output_text(output, ":");
        json_text_value(output, json_object_get(object, keys[i]), sorted);
    }
    schema_output_text(output, "}");
    memory_free(keys);
}

void json_text_integer(struct schema_output *output, int64_t value)
{
    char text[24];
    (void)snprintf(text, sizeof text, "%lld", (long long)value);
    schema_output_text(output, text);
}

void json_text_value(struct schema_output *output, const json_t *value, bool sorted)
{
    if (json_is_object(value)) {
        write_object(output, value, sorted);
    } else if (json_is_array(value)) {
        schema_output_text(output, "[");
        for (size_t i = 0; i < json_array_size(value); i++) {
            schema_output_text(output, i > 0 ? "," : "");
            json_text_value(output, json_array_get(value, i), sorted);
        }
        schema_output_text(output, "]");
    } else if (json_is_string(value)) {
        json_text_string(output, json_string_value(value), json_string_length(value));
    } else if (json_is_integer(value)) {
        json_text_integer(output, json_integer_value(value));
    } else if (json_is_real(value)) {
        json_text_real(output, json_real_value(value), false);
    } else {
        schema_output_text(output, json_is_true(value)    ? "true"
                                   : json_is_false(value) ? "false"
                                                          : "null");
    }
}
