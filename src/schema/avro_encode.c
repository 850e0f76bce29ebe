/* SPDX-License-Identifier: Apache-2.0
 *
 * avro_encode.c -- converts Avro's JSON encoding to its binary encoding.  The value of a union may
 * also stand without the name of its branch, and a missing field gets its default.  Logical types
 * may have their readable form.
 *
 * The values of a record are those of json_exact.h; defaults are plain ones.
 */
#include "schema/avro.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/uuid.h"
#include "schema/json_exact.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

struct encoder {
    const struct avro_type *root;
    struct schema_output output;
    struct schema_error *error;
    const char *field; /* the innermost one, for errors; NULL: none */
    bool in_default;   /* a default names no branches, and may have unknown fields */
    size_t steps;
    json_t *escaped; /* as keys: the strings that the record writes as escapes of digits */
};

static bool refuse(struct encoder *encoder, const char *problem, const char *name)
{
    return encoder->field == NULL
               ? schema_fail(encoder->error, "the value %s '%.100s'", problem, name)
               : schema_fail(encoder->error, "the value of field '%.100s' %s '%.100s'",
                             encoder->field, problem, name);
}

static void put_long(struct encoder *encoder, int64_t value)
{
    uint64_t bits = (uint64_t)value << 1 ^ (value < 0 ? UINT64_MAX : 0);
    do {
        uint8_t byte = (uint8_t)(bits > 0x7f ? bits | 0x80 : bits);
        schema_output_add(&encoder->output, &byte, 1);
        bits >>= 7;
    } while (bits > 0);
}

static void put_string(struct encoder *encoder, const char *text, size_t length)
{
    put_long(encoder, (int64_t)length);
    schema_output_add(&encoder->output, text, length);
}

/* Refuses a value, and tells what its logical type takes. */
static bool refuse_logical(struct encoder *encoder, const struct avro_type *type)
{
    static const char *const examples[] = {
        [AVRO_UUID] = "123e4567-e89b-12d3-a456-426614174000",
        [AVRO_DATE] = "2026-03-01",
        [AVRO_TIME] = "14:30:00.250",
        [AVRO_TIMESTAMP] = "2026-03-01T14:30:00.250Z",
        [AVRO_LOCAL_TIMESTAMP] = "2026-03-01T14:30:00.250",
    };
    const struct avro_logical *logical = &type->logical;
    char text[80];
    if (logical->meaning == AVRO_PLAIN) {
        return false;
    }
    if (logical->meaning == AVRO_DECIMAL) {
        (void)snprintf(text, sizeof text, "decimal(%lld,%lld)", (long long)logical->precision,
                       (long long)logical->scale);
        return refuse(encoder, "must be a number without quotes that fits", text);
    }
    (void)snprintf(text, sizeof text, "must be a %s such as", logical->name);
    return refuse(encoder, text, examples[logical->meaning]);
}

/* Returns the spelling of a number in the record, or NULL. */
static const char *number_of(const struct encoder *encoder, const json_t *value)
{
    return !encoder->in_default && (json_exact_type(value) & TYPE_NUMBER)
               ? json_exact_text(value, NULL)
               : NULL;
}

/* Returns NULL for anything but a string. */
static const char *string_of(const struct encoder *encoder, const json_t *value, size_t *length)
{
    *length = json_string_length(value);
    return encoder->in_default                     ? json_string_value(value)
           : json_exact_type(value) == TYPE_STRING ? json_exact_text(value, length)
                                                   : NULL;
}

/* Lists the strings that consist of the escapes U+0001 to U+00FF. */
static json_t *find_escaped(const char *json, size_t length)
{
    json_t *found = json_object();
    for (size_t start = 0; start < length; start++) {
        size_t end = start + 1;
        while (json[start] == '"' && end + 6 < length && memcmp(json + end, "\\u00", 4) == 0 &&
               memcmp(json + end + 4, "00", 2) != 0) {
            end += 6;
        }
        if (end > start + 1 && json[end] == '"') {
            json_t *text = json_loadb(json + start, end + 1 - start, JSON_DECODE_ANY, NULL);
            json_object_set_new(found, json_string_value(text), json_null());
            json_decref(text);
        }
    }
    return found;
}

static bool put_raw(struct encoder *encoder, const struct avro_type *type, const uint8_t *bytes,
                    size_t count)
{
    /* Serializers write a record of the schema "bytes" without its length. */
    if (type->kind == AVRO_BYTES && type != encoder->root) {
        put_long(encoder, (int64_t)count);
    }
    schema_output_add(&encoder->output, bytes, count);
    if (type->logical.meaning == AVRO_DECIMAL && !encoder->in_default) {
        encoder->steps += count <= AVRO_DECIMAL_BYTES_MAX ? count * count / 64 : 0;
        return avro_decimal_fits(type, bytes, count);
    }
    return type->kind == AVRO_BYTES || count == type->size_bytes;
}

static bool put_decimal(struct encoder *encoder, const struct avro_type *type, const char *number)
{
    uint8_t bytes[AVRO_DECIMAL_BYTES_MAX];
    size_t count = avro_decimal_read(type, number, bytes);
    return count > 0 && put_raw(encoder, type, bytes, count);
}

/* Takes the characters U+0000 to U+00FF as bytes, unless they are text in place of a decimal. */
static bool put_characters(struct encoder *encoder, const struct avro_type *type,
                           const uint8_t *text, size_t length)
{
    uint8_t *bytes = memory_allocate(length);
    size_t count = 0;
    bool fits = true;
    for (size_t i = 0; fits && i < length; i += text[i] < 0x80 ? 1 : 2) {
        fits = text[i] <= 0xc3;
        bytes[count++] = (uint8_t)(text[i] < 0x80 ? text[i] : text[i] << 6 | (text[i + 1] & 0x3f));
    }
    const char *amount = (const char *)text;
    if (fits && type->logical.meaning == AVRO_DECIMAL && !encoder->in_default &&
        avro_looks_like_text(bytes, count) && json_object_get(encoder->escaped, amount) == NULL) {
        /* A number whose characters fit as bytes could mean two amounts. */
        fits = avro_looks_like_number(amount, length) && !avro_decimal_fits(type, bytes, count) &&
               put_decimal(encoder, type, amount);
    } else {
        fits = fits && put_raw(encoder, type, bytes, count);
    }
    memory_free(bytes);
    return fits;
}

static bool put_bytes(struct encoder *encoder, const struct avro_type *type, const json_t *value)
{
    enum avro_meaning meaning = encoder->in_default ? AVRO_PLAIN : type->logical.meaning;
    struct uuid uuid;
    size_t length;
    const char *text = string_of(encoder, value, &length);
    const char *number = number_of(encoder, value);
    if (meaning == AVRO_DECIMAL && number != NULL) {
        return put_decimal(encoder, type, number);
    }
    if (meaning == AVRO_UUID && text != NULL && avro_uuid_read(text, length, &uuid)) {
        return put_raw(encoder, type, uuid.bytes, type->size_bytes);
    }
    return text != NULL && put_characters(encoder, type, (const uint8_t *)text, length);
}

static bool put_text(struct encoder *encoder, const struct avro_type *type, const json_t *value)
{
    size_t length;
    struct uuid uuid;
    const char *text = string_of(encoder, value, &length);
    if (text == NULL) {
        return false;
    }
    put_string(encoder, text, length);
    return type->logical.meaning != AVRO_UUID || encoder->in_default ||
           avro_uuid_read(text, length, &uuid);
}

static bool put_integer(struct encoder *encoder, const struct avro_type *type, const json_t *value)
{
    int64_t number = json_integer_value(value);
    bool fits = encoder->in_default ? avro_is_integer(value, type->kind)
                                    : avro_integer_read(type, value, &number);
    put_long(encoder, number);
    return fits;
}

static bool put_real(struct encoder *encoder, const json_t *value, bool is_float)
{
    const char *spelling = number_of(encoder, value);
    double number = spelling != NULL ? strtod(spelling, NULL) : 0;
    if ((spelling == NULL && !avro_real(value, &number)) ||
        (is_float && isfinite(number) && isinf((float)number))) {
        return false;
    }
    schema_output_add(&encoder->output, is_float ? (void *)&(float){(float)number} : &number,
                      is_float ? 4 : 8);
    return true;
}

static bool encode(struct encoder *encoder, const struct avro_type *type, json_t *value, int depth);

static bool put_block(struct encoder *encoder, const struct avro_type *type, json_t *value,
                      int depth)
{
    size_t count = json_array_size(value) + json_object_size(value);
    bool fits = type->kind == AVRO_MAP ? json_is_object(value) : json_is_array(value);
    void *entry = json_object_iter(value);
    if (count > 0) {
        put_long(encoder, (int64_t)count);
    }
    for (size_t i = 0; fits && i < count; i++) {
        json_t *item = json_array_get(value, i);
        if (entry != NULL) {
            put_string(encoder, json_object_iter_key(entry), json_object_iter_key_len(entry));
            encoder->steps += json_object_iter_key_len(entry) / 64;
            item = json_object_iter_value(entry);
            entry = json_object_iter_next(value, entry);
        }
        fits = encode(encoder, type->items, item, depth + 1);
    }
    put_long(encoder, 0);
    return fits;
}

/* Returns the member that the key of an object's entry names, or NULL. */
static const struct avro_member *member_of_entry(const struct avro_type *type, void *entry)
{
    return json_object_iter_key_len(entry) <= AVRO_NAME_BYTES_MAX
               ? avro_member_named(type, json_object_iter_key(entry))
               : NULL;
}

static bool put_record(struct encoder *encoder, const struct avro_type *type, json_t *value,
                       int depth)
{
    const char *outer_field = encoder->field;
    bool in_default = encoder->in_default;
    bool fits = json_is_object(value);
    for (void *entry = json_object_iter(value); fits && !in_default && entry != NULL;
         entry = json_object_iter_next(value, entry), encoder->steps++) {
        fits = member_of_entry(type, entry) != NULL ||
               refuse(encoder, "has the unknown field", json_object_iter_key(entry));
    }
    for (size_t i = 0; fits && i < type->member_count; i++) {
        const struct avro_member *field = &type->members[i];
        json_t *given = json_object_get(value, field->name);
        if (given == NULL && field->default_value == NULL) {
            return refuse(encoder, "lacks the field", field->name);
        }
        encoder->field = field->name;
        encoder->in_default = in_default || given == NULL;
        fits = encode(encoder, field->type, given != NULL ? given : (json_t *)field->default_value,
                      depth + 1);
        encoder->field = outer_field;
        encoder->in_default = in_default;
    }
    return fits;
}

/* Leaves no output when the value does not fit.  *best gets the first error that says more than
 * "wrong type", which is that of a record, a collection or a logical type. */
static bool try_branch(struct encoder *encoder, const struct avro_type *type,
                       const struct avro_member *branch, json_t *value, int depth,
                       struct schema_error *best)
{
    size_t start = encoder->output.bytes.length;
    put_long(encoder, branch - type->members);
    if (encode(encoder, branch->type, value, depth)) {
        return true;
    }
    encoder->output.bytes.length = start;
    encoder->steps += 4; /* for the message */
    bool is_inside = branch->type->kind == AVRO_ARRAY
                         ? json_is_array(value)
                         : json_is_object(value) && (branch->type->kind == AVRO_MAP ||
                                                     branch->type->kind == AVRO_RECORD);
    is_inside |= branch->type->logical.meaning != AVRO_PLAIN;
    if (encoder->error->too_large || (is_inside && best->message[0] == '\0')) {
        *best = *encoder->error;
    }
    *encoder->error = (struct schema_error){0};
    return false;
}

/* A bare value tries the exact branches, then a double, then a float, and then conversions. */
static int round_of(enum avro_kind kind, const char *number, bool is_default)
{
    if (kind == AVRO_INT || kind == AVRO_LONG) {
        return is_default || (number != NULL && strpbrk(number, ".eE") == NULL) ? 0 : 3;
    }
    if (kind == AVRO_BYTES || kind == AVRO_FIXED) {
        return number == NULL ? 0 : 3;
    }
    return kind == AVRO_FLOAT ? 2 : kind == AVRO_DOUBLE ? 1 : 0;
}

static bool put_union(struct encoder *encoder, const struct avro_type *type, json_t *value,
                      int depth)
{
    struct schema_error best = {0};
    void *entry =
        json_object_size(value) == 1 && !encoder->in_default ? json_object_iter(value) : NULL;
    const struct avro_member *named = entry != NULL ? member_of_entry(type, entry) : NULL;
    if (named != NULL &&
        try_branch(encoder, type, named, json_object_iter_value(entry), depth + 1, &best)) {
        return true;
    }
    const char *number = number_of(encoder, value);
    for (int round = 0; round < 4; round++) {
        for (size_t i = 0; i < type->member_count && !best.too_large; i++, encoder->steps++) {
            enum avro_kind kind = type->members[i].type->kind;
            if (round == round_of(kind, number, encoder->in_default) &&
                try_branch(encoder, type, &type->members[i], value, depth, &best)) {
                return true;
            }
        }
    }
    *encoder->error = best;
    return false;
}

static bool put_value(struct encoder *encoder, const struct avro_type *type, json_t *value,
                      int depth)
{
    const struct avro_member *symbol;
    switch (type->kind) {
    case AVRO_NULL:
        return json_is_null(value);
    case AVRO_BOOLEAN:
        schema_output_add(&encoder->output, json_is_true(value) ? "\1" : "", 1);
        return json_is_boolean(value);
    case AVRO_INT:
    case AVRO_LONG:
        return put_integer(encoder, type, value);
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        return put_real(encoder, value, type->kind == AVRO_FLOAT);
    case AVRO_BYTES:
    case AVRO_FIXED:
        return put_bytes(encoder, type, value);
    case AVRO_STRING:
        return put_text(encoder, type, value);
    case AVRO_ARRAY:
    case AVRO_MAP:
        return put_block(encoder, type, value, depth);
    case AVRO_UNION:
        return put_union(encoder, type, value, depth);
    case AVRO_RECORD:
        return put_record(encoder, type, value, depth);
    case AVRO_ENUM:
        symbol = avro_member_named(type, avro_text(value));
        put_long(encoder, symbol != NULL ? symbol - type->members : 0);
        return symbol != NULL;
    case AVRO_KIND_COUNT:
        break;
    }
    unreachable_code();
}

static bool encode(struct encoder *encoder, const struct avro_type *type, json_t *value, int depth)
{
    encoder->steps += 1 + json_string_length(value) / 64;
    return avro_record_fits(encoder->steps, depth, encoder->error) &&
           (put_value(encoder, type, value, depth) || refuse_logical(encoder, type) ||
            refuse(encoder, "does not fit the type", type->name)) &&
           (encoder->output.bytes.length <= SCHEMA_RECORD_BYTES_MAX ||
            schema_fail_limit(encoder->error, "the size of the record in bytes",
                              SCHEMA_RECORD_BYTES_MAX));
}

bool avro_encode(const void *parsed, const char *message, const char *json, size_t length,
                 struct schema_bytes *payload, struct schema_error *error)
{
    (void)message;
    struct encoder encoder = {.root = ((const struct avro_schema *)parsed)->root, .error = error};
    schema_output_text(&encoder.output, "");
    json_t *value = json_exact_parse(json, length, error);
    encoder.escaped = value != NULL ? find_escaped(json, length) : NULL;
    bool fits = value != NULL && encode(&encoder, encoder.root, value, 0);
    json_decref(encoder.escaped);
    json_decref(value);
    if (fits) {
        *payload = encoder.output.bytes;
    } else {
        memory_free(encoder.output.bytes.data);
    }
    return fits;
}
