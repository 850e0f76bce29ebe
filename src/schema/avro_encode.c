/* SPDX-License-Identifier: Apache-2.0
 *
 * avro_encode.c -- converts Avro's JSON encoding to its binary encoding.  The value of a union may
 * also stand without the name of its branch, and a missing field gets its default.
 */
#include "schema/avro.h"

#include "base/assert.h"
#include "base/memory.h"

#include <math.h>
#include <string.h>

struct encoder {
    const struct avro_type *root;
    struct schema_output output;
    struct schema_error *error;
    const char *field; /* the innermost one, for errors; NULL: none */
    bool in_default;   /* a default names no branches, and may have unknown fields */
    size_t steps;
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

/* Takes the characters U+0000 to U+00FF as bytes. */
static bool put_bytes(struct encoder *encoder, const struct avro_type *type, const json_t *value,
                      bool with_length)
{
    const uint8_t *text = (const uint8_t *)json_string_value(value);
    char *bytes = memory_allocate(json_string_length(value));
    size_t count = 0;
    bool fits = text != NULL;
    for (size_t i = 0; fits && i < json_string_length(value); i += text[i] < 0x80 ? 1 : 2) {
        fits = text[i] <= 0xc3;
        bytes[count++] = (char)(text[i] < 0x80 ? text[i] : text[i] << 6 | (text[i + 1] & 0x3f));
    }
    if (with_length) {
        put_long(encoder, (int64_t)count);
    }
    schema_output_add(&encoder->output, bytes, count);
    memory_free(bytes);
    return fits && (type->kind == AVRO_BYTES || count == type->size_bytes);
}

static bool put_real(struct encoder *encoder, const json_t *value, bool is_float)
{
    double number;
    if (!avro_real(value, &number) || (is_float && isfinite(number) && isinf((float)number))) {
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
 * "wrong type", which is that of a record or a collection. */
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
    if (encoder->error->too_large || (is_inside && best->message[0] == '\0')) {
        *best = *encoder->error;
    }
    *encoder->error = (struct schema_error){0};
    return false;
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
    /* A bare number takes a double, and then a float, only when no exact branch fits. */
    for (int round = 0; round < 3; round++) {
        for (size_t i = 0; i < type->member_count && !best.too_large; i++, encoder->steps++) {
            enum avro_kind kind = type->members[i].type->kind;
            if (round == (kind == AVRO_FLOAT    ? 2
                          : kind == AVRO_DOUBLE ? 1
                                                : 0) &&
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
        put_long(encoder, json_integer_value(value));
        return avro_is_integer(value, type->kind);
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        return put_real(encoder, value, type->kind == AVRO_FLOAT);
    case AVRO_BYTES: /* serializers write a record of the schema "bytes" without its length */
        return put_bytes(encoder, type, value, type != encoder->root);
    case AVRO_FIXED:
        return put_bytes(encoder, type, value, false);
    case AVRO_STRING:
        put_string(encoder, json_string_value(value), json_string_length(value));
        return json_is_string(value);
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
           (put_value(encoder, type, value, depth) ||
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
    json_t *value = json_text_parse(json, length, error);
    bool fits = value != NULL && encode(&encoder, encoder.root, value, 0);
    json_decref(value);
    if (fits) {
        *payload = encoder.output.bytes;
    } else {
        memory_free(encoder.output.bytes.data);
    }
    return fits;
}
