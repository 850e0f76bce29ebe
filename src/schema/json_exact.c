/* SPDX-License-Identifier: Apache-2.0
 *
 * json_exact.c -- see json_exact.h.  A string that begins with the character 0 gets a second one.
 */
#include "schema/json_exact.h"

#include "base/memory.h"
#include "base/text.h"
#include "schema/format.h"

#include <stdlib.h>
#include <string.h>

#define NUMBER_BYTES_MAX 400 /* the largest double has 309 digits */
#define EXPONENT_MIN (-1000000000L)
#define DIVISOR_DIGITS_MAX 18
#define MARK "\"\\u0000"

/* ---- Numbers ---- */

/* The number sign * 0.digits * 10^exponent. */
struct decimal {
    int sign;
    long count; /* of digits; neither the first nor the last is 0 */
    long exponent;
    char digits[NUMBER_BYTES_MAX + 1];
};

static void decimal_read(struct decimal *number, const char *text)
{
    bool is_negative = text[0] == '-';
    text += is_negative;
    number->count = 0;
    number->exponent = (long)strspn(text, "0123456789");
    for (; *text != '\0' && *text != 'e' && *text != 'E'; text++) {
        if (*text == '0' && number->count == 0) {
            number->exponent--;
        } else if (*text != '.') {
            number->digits[number->count++] = *text;
        }
    }
    while (number->count > 0 && number->digits[number->count - 1] == '0') {
        number->count--;
    }
    number->digits[number->count] = '\0';
    number->sign = number->count == 0 ? 0 : is_negative ? -1 : 1;
    long power = *text != '\0' ? strtol(text + 1, NULL, 10) : 0; /* jansson refused a high one */
    number->exponent =
        number->sign == 0 ? 0 : number->exponent + (power < EXPONENT_MIN ? EXPONENT_MIN : power);
}

int json_number_compare(const char *left, const char *right)
{
    struct decimal a;
    struct decimal b;
    decimal_read(&a, left);
    decimal_read(&b, right);
    if (a.sign != b.sign) {
        return a.sign < b.sign ? -1 : 1;
    }
    long order = a.exponent != b.exponent ? a.exponent - b.exponent : strcmp(a.digits, b.digits);
    return a.sign * ((order > 0) - (order < 0));
}

bool json_number_is_multiple(const char *number, const char *divisor)
{
    struct decimal a;
    struct decimal b;
    decimal_read(&a, number);
    decimal_read(&b, divisor);
    long zeros = (a.exponent - a.count) - (b.exponent - b.count);
    if (a.sign == 0 || b.sign == 0 || zeros < 0 || b.count > DIVISOR_DIGITS_MAX) {
        return a.sign == 0 || json_number_compare(number, divisor) == 0;
    }
    uint64_t modulus = strtoull(b.digits, NULL, 10);
    uint64_t rest = 0;
    /* The modulus has fewer than 64 factors 2 or 5, so further zeros change nothing. */
    for (long i = 0; i < a.count + (zeros < 64 ? zeros : 64); i++) {
        rest = (10 * rest + (i < a.count ? (uint64_t)(a.digits[i] - '0') : 0)) % modulus;
    }
    return rest == 0;
}

bool json_number_to_whole(const char *number, int64_t scale, char *text, size_t size)
{
    struct decimal value;
    decimal_read(&value, number);
    int64_t count = value.sign != 0 ? value.exponent + scale : 1;
    if (count < value.count || (size_t)count + 2 > size) {
        return false;
    }
    text[0] = value.sign < 0 ? '-' : '+';
    memset(text + 1, '0', (size_t)count);
    memcpy(text + 1, value.digits, (size_t)value.count);
    text[count + 1] = '\0';
    return true;
}

/* ---- Values ---- */

unsigned json_exact_type(const json_t *value)
{
    if (!json_is_string(value)) {
        return json_is_object(value)    ? TYPE_OBJECT
               : json_is_array(value)   ? TYPE_ARRAY
               : json_is_boolean(value) ? TYPE_BOOLEAN
               : json_is_null(value)    ? TYPE_NULL
                                        : 0;
    }
    const char *text = json_string_value(value);
    if (json_string_length(value) < 2 || text[0] != '\0' || text[1] == '\0') {
        return TYPE_STRING;
    }
    struct decimal number;
    decimal_read(&number, text + 1);
    return number.exponent >= number.count ? TYPE_INTEGER : TYPE_FRACTION;
}

const char *json_exact_text(const json_t *value, size_t *length)
{
    bool is_marked = json_string_length(value) > 0 && json_string_value(value)[0] == '\0';
    if (length != NULL) {
        *length = json_string_length(value) - is_marked;
    }
    return json_string_value(value) + is_marked;
}

/* Returns the length of the string or number at the text's start, or else 1. */
static size_t token_length(const char *text, size_t length, bool is_number)
{
    size_t end = 1;
    while (is_number && end < length && text[end] != '\0' && strchr("0123456789+-.eE", text[end])) {
        end++;
    }
    for (bool is_open = text[0] == '"'; is_open && end < length; end++) {
        is_open = text[end] != '"';
        end += text[end] == '\\' && end + 1 < length;
    }
    return end;
}

json_t *json_exact_parse(const char *text, size_t length, struct schema_error *error)
{
    struct schema_output marked = {0};
    schema_output_text(&marked, " ");
    for (size_t at = 0, size; at < length; at += size) {
        bool is_number = text[at] == '-' || (text[at] >= '0' && text[at] <= '9');
        size = token_length(text + at, length - at, is_number);
        bool has_zero = size > strlen(MARK) && memcmp(text + at, MARK, strlen(MARK)) == 0;
        if (is_number && size > NUMBER_BYTES_MAX) {
            memory_free(marked.bytes.data);
            schema_fail_limit(error, "the length of a number", NUMBER_BYTES_MAX);
            return NULL;
        }
        schema_output_text(&marked, is_number || has_zero ? MARK : "");
        schema_output_add(&marked, text + at + has_zero, size - has_zero);
        schema_output_text(&marked, is_number ? "\"" : "");
    }
    json_t *value = json_text_parse(marked.bytes.data, marked.bytes.length, error);
    memory_free(marked.bytes.data);
    if (error->too_large) {
        return NULL;
    }
    /* The original text shows wrong numbers, and the true place of any mistake. */
    json_error_t mistake;
    json_t *original =
        json_loadb(length > 0 ? text : "", length,
                   JSON_DECODE_ANY | JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, &mistake);
    if (original == NULL) {
        error->message[0] = '\0';
        schema_fail(error, "invalid JSON in line %d, column %d: %s", mistake.line, mistake.column,
                    mistake.text);
        json_decref(value);
        return NULL;
    }
    json_decref(original);
    return value;
}

/* ---- Printing ---- */

static void print(struct schema_output *output, const json_t *value, enum json_exact_style style);

static void print_object(struct schema_output *output, json_t *object, enum json_exact_style style)
{
    const char **keys = memory_allocate(json_object_size(object) * sizeof *keys);
    size_t count = 0;
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        keys[count++] = json_object_iter_key(at);
    }
    if (style != JSON_AS_WRITTEN) {
        qsort(keys, count, sizeof *keys, text_compare_first);
    }
    schema_output_text(output, "{");
    for (size_t i = 0; i < count; i++) {
        schema_output_text(output, i > 0 ? "," : "");
        json_text_string(output, keys[i], strlen(keys[i]));
        schema_output_text(output, ":");
        print(output, json_object_get(object, keys[i]), style);
    }
    schema_output_text(output, "}");
    memory_free(keys);
}

static void print_canonical_number(struct schema_output *output, const char *spelling)
{
    struct decimal number;
    char text[NUMBER_BYTES_MAX + 32];
    decimal_read(&number, spelling);
    (void)snprintf(text, sizeof text, "%s.%se%ld", number.sign < 0 ? "-" : "", number.digits,
                   number.exponent);
    schema_output_text(output, text);
}

static void print(struct schema_output *output, const json_t *value, enum json_exact_style style)
{
    unsigned type = json_exact_type(value);
    if (type == TYPE_OBJECT) {
        print_object(output, (json_t *)value, style);
    } else if (type == TYPE_ARRAY) {
        schema_output_text(output, "[");
        for (size_t i = 0; i < json_array_size(value); i++) {
            schema_output_text(output, i > 0 ? "," : "");
            print(output, json_array_get(value, i), style);
        }
        schema_output_text(output, "]");
    } else if (type == TYPE_STRING) {
        size_t length;
        const char *text = json_exact_text(value, &length);
        json_text_string(output, text, length);
    } else if ((type & TYPE_NUMBER) == 0) {
        json_text_value(output, value, false);
    } else if (style == JSON_CANONICAL) {
        print_canonical_number(output, json_exact_text(value, NULL));
    } else {
        schema_output_text(output, json_exact_text(value, NULL));
    }
}

struct schema_bytes json_exact_print(const json_t *value, enum json_exact_style style)
{
    struct schema_output output = {0};
    print(&output, value, style);
    return output.bytes;
}
