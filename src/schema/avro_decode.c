/* SPDX-License-Identifier: Apache-2.0
 *
 * avro_decode.c -- converts Avro's binary encoding to its JSON encoding.
 *
 * A few bytes can announce billions of empty values, so the limits count values and output.
 */
#include "schema/avro.h"

#include "base/memory.h"

#include <string.h>

struct decoder {
    const uint8_t *next;
    const uint8_t *end;
    struct schema_output output;
    struct schema_error *error;
    const char *field; /* the latest one, for errors; NULL: none */
    size_t steps;
    bool is_readable;
};

static bool refuse(struct decoder *decoder, const char *problem)
{
    return decoder->field == NULL ? schema_fail(decoder->error, "the record %s", problem)
                                  : schema_fail(decoder->error, "the record %s, at field '%.100s'",
                                                problem, decoder->field);
}

static void put(struct decoder *decoder, const char *text)
{
    schema_output_text(&decoder->output, text);
}

static bool output_fits(struct decoder *decoder, size_t more_bytes)
{
    return decoder->output.bytes.length + more_bytes <= SCHEMA_RECORD_BYTES_MAX ||
           schema_fail_limit(decoder->error, "the size of the record as JSON",
                             SCHEMA_RECORD_BYTES_MAX);
}

static const uint8_t *take(struct decoder *decoder, uint64_t count)
{
    if (count > (uint64_t)(decoder->end - decoder->next)) {
        refuse(decoder, "ends too early");
        return NULL;
    }
    decoder->next += count;
    return decoder->next - count;
}

static bool take_long(struct decoder *decoder, int64_t *value)
{
    uint64_t bits = 0;
    for (unsigned shift = 0;; shift += 7) {
        const uint8_t *byte = take(decoder, 1);
        if (byte == NULL || (shift == 63 && *byte > 1)) {
            return refuse(decoder, "has a number of more than 64 bits");
        }
        bits |= (uint64_t)(*byte & 0x7f) << shift;
        if (*byte < 0x80) {
            *value = (int64_t)(bits >> 1 ^ (0 - (bits & 1)));
            return true;
        }
    }
}

/* Bytes become the characters U+0000 to U+00FF. */
static bool decode_text(struct decoder *decoder, uint64_t length, bool is_utf8)
{
    const uint8_t *bytes = take(decoder, length);
    if (bytes == NULL) {
        return false;
    }
    size_t escapes = 0;
    for (size_t i = 0; i < length; i++) {
        escapes += bytes[i] < ' ';
    }
    if (!output_fits(decoder, length + 5 * escapes)) {
        return false;
    }
    if (is_utf8) {
        json_t *valid = json_stringn((const char *)bytes, length);
        bool is_valid = valid != NULL;
        json_decref(valid);
        json_text_string(&decoder->output, (const char *)bytes, length);
        return is_valid || refuse(decoder, "has a string that is not UTF-8");
    }
    char *text = memory_allocate(2 * length);
    size_t count = 0;
    for (size_t i = 0; i < length; i++) {
        if (bytes[i] >= 0x80) {
            text[count++] = (char)(0xc0 | bytes[i] >> 6);
        }
        text[count++] = (char)(bytes[i] >= 0x80 ? bytes[i] & 0xbf : bytes[i]);
    }
    json_text_string(&decoder->output, text, count);
    memory_free(text);
    return true;
}

static bool decode_bytes(struct decoder *decoder, const struct avro_type *type, uint64_t length)
{
    const uint8_t *bytes = take(decoder, length);
    if (bytes == NULL) {
        return false;
    }
    if (decoder->is_readable && type->logical.meaning != AVRO_PLAIN &&
        length <= AVRO_DECIMAL_BYTES_MAX) {
        decoder->steps += length * length / 64;
        if (avro_show_bytes(&type->logical, bytes, length, &decoder->output)) {
            return true;
        }
    }
    if (type->logical.meaning != AVRO_DECIMAL || !avro_looks_like_text(bytes, length)) {
        decoder->next = bytes;
        return decode_text(decoder, length, false);
    }
    put(decoder, "\"");
    for (size_t i = 0; i < length; i++) {
        char escape[8];
        (void)snprintf(escape, sizeof escape, "\\u%04X", bytes[i]);
        put(decoder, escape);
    }
    put(decoder, "\"");
    return true;
}

static bool decode_real(struct decoder *decoder, bool is_float)
{
    const uint8_t *bytes = take(decoder, is_float ? 4 : 8);
    if (bytes == NULL) {
        return false;
    }
    union {
        float as_float;
        double as_double;
    } real = {0};
    memcpy(&real, bytes, is_float ? 4 : 8);
    json_text_real(&decoder->output, is_float ? real.as_float : real.as_double, is_float);
    decoder->steps += 3; /* the search for the digits is slow */
    return true;
}

static bool decode(struct decoder *decoder, const struct avro_type *type, int depth);

/* count: of the first block.  A negative count announces the block's size in bytes. */
static bool decode_blocks(struct decoder *decoder, const struct avro_type *type, int64_t count,
                          int depth)
{
    bool is_map = type->kind == AVRO_MAP;
    const char *separator = "";
    put(decoder, is_map ? "{" : "[");
    while (count != 0) {
        int64_t length;
        if (count < 0 && !take_long(decoder, &length)) {
            return false;
        }
        for (; count != 0; count += count < 0 ? 1 : -1, separator = ",") {
            put(decoder, separator);
            if (is_map &&
                !(take_long(decoder, &length) && decode_text(decoder, (uint64_t)length, true))) {
                return false;
            }
            put(decoder, is_map ? ":" : "");
            if (!decode(decoder, type->items, depth + 1)) {
                return false;
            }
        }
        if (!take_long(decoder, &count)) {
            return false;
        }
    }
    put(decoder, is_map ? "}" : "]");
    return true;
}

/* Writes the fields of a record, or the one branch of a union, as an object. */
static bool decode_members(struct decoder *decoder, const struct avro_member *members, size_t count,
                           bool are_fields, int depth)
{
    put(decoder, "{");
    for (size_t i = 0; i < count; i++) {
        decoder->field = are_fields ? members[i].name : decoder->field;
        put(decoder, i > 0 ? "," : "");
        json_text_string(&decoder->output, members[i].name, strlen(members[i].name));
        put(decoder, ":");
        if (!decode(decoder, members[i].type, depth + 1)) {
            return false;
        }
    }
    put(decoder, "}");
    return true;
}

/* Decodes a value that begins with a variable-length number. */
static bool decode_numbered(struct decoder *decoder, const struct avro_type *type, int depth)
{
    int64_t number = 0;
    if (!take_long(decoder, &number)) {
        return false;
    }
    if (type->kind <= AVRO_LONG) {
        if (!decoder->is_readable || type->logical.meaning == AVRO_PLAIN ||
            !avro_show_time(&type->logical, number, &decoder->output)) {
            json_text_integer(&decoder->output, number);
        }
        return type->kind == AVRO_LONG || number == (int32_t)number ||
               refuse(decoder, "has an int of more than 32 bits");
    }
    if (type->kind <= AVRO_STRING) {
        return type->kind == AVRO_STRING ? decode_text(decoder, (uint64_t)number, true)
                                         : decode_bytes(decoder, type, (uint64_t)number);
    }
    if (type->items != NULL) {
        return decode_blocks(decoder, type, number, depth);
    }
    if ((uint64_t)number >= type->member_count) {
        return refuse(decoder, "names a symbol or a branch that the schema lacks");
    }
    const struct avro_member *member = &type->members[number];
    if (type->kind == AVRO_ENUM) {
        json_text_string(&decoder->output, member->name, strlen(member->name));
        return true;
    }
    return member->type->kind == AVRO_NULL ? decode(decoder, member->type, depth)
                                           : decode_members(decoder, member, 1, false, depth);
}

static bool decode(struct decoder *decoder, const struct avro_type *type, int depth)
{
    if (!avro_record_fits(++decoder->steps, depth, decoder->error) || !output_fits(decoder, 0)) {
        return false;
    }
    if (type->kind == AVRO_NULL) {
        put(decoder, "null");
        return true;
    }
    if (type->kind == AVRO_BOOLEAN) {
        const uint8_t *byte = take(decoder, 1);
        put(decoder, byte != NULL && *byte == 1 ? "true" : "false");
        return (byte != NULL && *byte <= 1) || refuse(decoder, "has a boolean other than 0 and 1");
    }
    return avro_is_real(type)         ? decode_real(decoder, type->kind == AVRO_FLOAT)
           : type->kind == AVRO_FIXED ? decode_bytes(decoder, type, type->size_bytes)
           : type->kind == AVRO_RECORD
               ? decode_members(decoder, type->members, type->member_count, true, depth)
               : decode_numbered(decoder, type, depth);
}

static bool decode_root(const void *parsed, bool is_readable, const uint8_t *payload, size_t length,
                        struct schema_bytes *json, struct schema_error *error)
{
    const struct avro_type *root = ((const struct avro_schema *)parsed)->root;
    struct decoder decoder = {
        .next = payload, .end = payload + length, .error = error, .is_readable = is_readable};
    /* Serializers write a record of the schema "bytes" without its length. */
    if ((root->kind == AVRO_BYTES ? decode_bytes(&decoder, root, length)
                                  : decode(&decoder, root, 0)) &&
        (decoder.next == decoder.end ||
         schema_fail(error, "the record has bytes behind its end"))) {
        *json = decoder.output.bytes;
        return true;
    }
    memory_free(decoder.output.bytes.data);
    return false;
}

bool avro_decode(const void *parsed, const uint8_t *payload, size_t length,
                 struct schema_bytes *json, struct schema_error *error)
{
    return decode_root(parsed, false, payload, length, json, error);
}

bool avro_decode_readable(const void *parsed, const uint8_t *payload, size_t length,
                          struct schema_bytes *json, struct schema_error *error)
{
    return decode_root(parsed, true, payload, length, json, error);
}
