/* SPDX-License-Identifier: Apache-2.0
 *
 * schema.c -- checks the limits that all formats share, calls the format, and makes its messages
 * and its JSON safe to print.
 */
#include "schema/schema.h"

#include "base/escape.h"
#include "base/memory.h"
#include "schema/format.h"
#include "schema/json_text.h"

#include <stdatomic.h>
#include <string.h>

struct schema {
    enum schema_type type;
    const struct schema_format *format;
    void *parsed;
};

static const char *const type_names[SCHEMA_TYPE_COUNT] = {"AVRO", "JSON", "PROTOBUF"};
static const struct schema_format *const formats[SCHEMA_TYPE_COUNT] = {
    [SCHEMA_AVRO] = &schema_avro_format,

    [SCHEMA_JSON] = &schema_json_format,
};
static const struct schema_format *_Atomic installed_formats[SCHEMA_TYPE_COUNT];

void schema_format_install(enum schema_type type, const struct schema_format *format)
{
    atomic_store(&installed_formats[type], format);
}

const char *schema_type_name(enum schema_type type)
{
    return type_names[type];
}

bool schema_type_from_name(const char *name, enum schema_type *type)
{
    for (enum schema_type each = 0; each < SCHEMA_TYPE_COUNT; each++) {
        if (strcmp(name, type_names[each]) == 0) {
            *type = each;
            return true;
        }
    }
    return false;
}

/* Replaces control characters, and the rest of a character that was cut off. */
static void make_plain(char *message)
{
    for (size_t i = 0, length = strlen(message); i < length;) {
        size_t plain_bytes = escape_plain_bytes(message + i, length - i);
        if (plain_bytes == 0) {
            message[i++] = '?';
        }
        i += plain_bytes;
    }
}

/* Moves the result of an installed format to the heap that the program counts. */
static struct schema_bytes adopt(const struct schema *schema, struct schema_bytes bytes)
{
    if (schema->format->release_bytes == NULL) {
        return bytes;
    }
    struct schema_output copy = {0};
    schema_output_add(&copy, bytes.data, bytes.length);
    schema->format->release_bytes(bytes);
    return copy.bytes;
}

static bool texts_fit(struct schema_text text, const struct schema_text *references, size_t count,
                      struct schema_error *error)
{
    if (count > SCHEMA_REFERENCES_MAX) {
        return schema_fail_limit(error, "the number of references", SCHEMA_REFERENCES_MAX);
    }
    size_t total_bytes = 0;
    for (size_t i = 0; i <= count; i++) {
        size_t length = i < count ? references[i].length : text.length;
        if (length > SCHEMA_TEXT_BYTES_MAX) {
            return schema_fail_limit(error, "the size of a schema in bytes", SCHEMA_TEXT_BYTES_MAX);
        }
        total_bytes += length;
    }
    return total_bytes <= SCHEMA_TOTAL_BYTES_MAX ||
           schema_fail_limit(error, "the size of a schema and its references in bytes",
                             SCHEMA_TOTAL_BYTES_MAX);
}

struct schema *schema_parse(enum schema_type type, struct schema_text text,
                            const struct schema_text *references, size_t reference_count,
                            struct schema_error *error)
{
    *error = (struct schema_error){0};
    const struct schema_format *format =
        formats[type] != NULL ? formats[type] : atomic_load(&installed_formats[type]);
    if (format == NULL) {
        schema_fail(error, "this program has not loaded its support for %s", type_names[type]);
        return NULL;
    }
    if (!texts_fit(text, references, reference_count, error)) {
        return NULL;
    }
    void *parsed = format->parse(text, references, reference_count, error);
    if (parsed == NULL) {
        make_plain(error->message);
        return NULL;
    }
    struct schema *schema = memory_allocate(sizeof *schema);
    *schema = (struct schema){.type = type, .format = format, .parsed = parsed};
    return schema;
}

void schema_free(struct schema *schema)
{
    if (schema != NULL) {
        schema->format->release(schema->parsed);
        memory_free(schema);
    }
}

enum schema_type schema_type_of(const struct schema *schema)
{
    return schema->type;
}

bool schema_warns(const struct schema *schema, struct schema_error *warning)
{
    *warning = schema->format->warning != NULL ? *schema->format->warning(schema->parsed)
                                               : (struct schema_error){0};
    make_plain(warning->message);
    return warning->message[0] != '\0';
}

struct schema_bytes schema_print(const struct schema *schema, enum schema_form form)
{
    if (form == SCHEMA_NORMALIZED_BY_CLIENT && schema->type != SCHEMA_PROTOBUF) {
        form = SCHEMA_NORMALIZED;
    }
    return adopt(schema, schema->format->print(schema->parsed, form));
}

bool schema_reads(const struct schema *reader, const struct schema *writer,
                  struct schema_reasons *reasons)
{
    reasons->count = 0;
    if (reader->type != writer->type) {
        schema_reason_add(reasons, "the reader's schema type is %s, but the writer's is %s",
                          type_names[reader->type], type_names[writer->type]);
    } else {
        reader->format->reads(reader->parsed, writer->parsed, reasons);
    }
    for (size_t i = 0; i < reasons->count; i++) {
        make_plain(reasons->messages[i]);
    }
    return reasons->count == 0;
}

bool schema_reads_leniently(const struct schema *reader, const struct schema *writer,
                            struct schema_reasons *reasons)
{
    if (!schema_reads(reader, writer, reasons) && reader->type == SCHEMA_JSON &&
        writer->type == SCHEMA_JSON) {
        reasons->count = 0;
        json_schema_reads_leniently(reader->parsed, writer->parsed, reasons);
        make_plain(reasons->messages[0]);
    }
    return reasons->count == 0;
}

/* Escapes the characters that JSON allows in a string, but that would steer a terminal. */
static struct schema_bytes escape_for_terminals(struct schema_bytes json)
{
    struct schema_output output = {0};
    const uint8_t *text = (const uint8_t *)json.data;
    size_t start = 0;
    for (size_t i = 0; i < json.length;) {
        size_t plain_bytes = text[i] < 0x7f ? 1 : escape_plain_bytes(text + i, json.length - i);
        if (plain_bytes > 0) {
            i += plain_bytes;
            continue;
        }
        /* In valid UTF-8, these are U+007F to U+009F and some of U+2028 to U+2069. */
        size_t count = text[i] == 0x7f ? 1 : text[i] == 0xc2 ? 2 : 3;
        count = count < json.length - i ? count : json.length - i;
        unsigned last = text[i + count - 1];
        char escaped[8];
        (void)snprintf(escaped, sizeof escaped, "\\u%04X",
                       count < 3 ? last : 0x2000 | (text[i + 1] & 0x3fu) << 6 | (last & 0x3f));
        schema_output_add(&output, text + start, i - start);
        schema_output_text(&output, escaped);
        start = i += count;
    }
    if (start == 0) {
        return json;
    }
    schema_output_add(&output, text + start, json.length - start);
    memory_free(json.data);
    return output.bytes;
}

static bool record_fits(size_t length, struct schema_bytes *result, struct schema_error *error)
{
    *result = (struct schema_bytes){0};
    *error = (struct schema_error){0};
    return length <= SCHEMA_RECORD_BYTES_MAX ||
           schema_fail_limit(error, "the size of the record in bytes", SCHEMA_RECORD_BYTES_MAX);
}

static bool decode(const struct schema *schema, bool is_readable, const void *payload,
                   size_t length, struct schema_bytes *json, struct schema_error *error)
{
    if (!record_fits(length, json, error) ||
        !(is_readable ? schema->format->decode_readable : schema->format->decode)(
            schema->parsed, length > 0 ? payload : "", length, json, error)) {
        make_plain(error->message);
        return false;
    }
    *json = escape_for_terminals(adopt(schema, *json));
    return true;
}

bool schema_decode(const struct schema *schema, const void *payload, size_t length,
                   struct schema_bytes *json, struct schema_error *error)
{
    return decode(schema, false, payload, length, json, error);
}

bool schema_decode_readable(const struct schema *schema, const void *payload, size_t length,
                            struct schema_bytes *json, struct schema_error *error)
{
    return decode(schema, schema->format->decode_readable != NULL, payload, length, json, error);
}

const char *schema_message_of(const struct schema *schema, const void *payload, size_t length)
{
    return schema->format->message_of != NULL
               ? schema->format->message_of(schema->parsed, payload, length)
               : NULL;
}

bool schema_encode(const struct schema *schema, const char *message, const char *json,
                   size_t length, struct schema_bytes *payload, struct schema_error *error)
{
    if (!record_fits(length, payload, error) ||
        !schema->format->encode(schema->parsed, message, json, length, payload, error)) {
        make_plain(error->message);
        return false;
    }
    *payload = adopt(schema, *payload);
    return true;
}
