/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_avro.c -- reads the first two lines of the input as Avro schemas, and the rest as a record
 * of the first, in binary and as JSON.
 */
#include "fuzz/fuzz.h"

#include "base/assert.h"
#include "base/memory.h"
#include "schema/schema.h"

#include <string.h>

static struct schema_text take_line(struct schema_text *rest)
{
    const char *end = rest->length > 0 ? memchr(rest->text, '\n', rest->length) : NULL;
    struct schema_text line = {"line", rest->text,
                               end != NULL ? (size_t)(end - rest->text) : rest->length};
    rest->text += line.length + (end != NULL);
    rest->length -= line.length + (end != NULL);
    return line;
}

static struct schema *parse(struct schema_text text, const struct schema_text *reference)
{
    struct schema_error error;
    struct schema *schema = schema_parse(SCHEMA_AVRO, text, reference, reference != NULL, &error);
    ensure((schema == NULL) == (error.message[0] != '\0'));
    for (enum schema_form form = SCHEMA_PLAIN; schema != NULL && form <= SCHEMA_NORMALIZED;
         form++) {
        struct schema_bytes printed = schema_print(schema, form);
        struct schema *again =
            schema_parse(SCHEMA_AVRO, (struct schema_text){NULL, printed.data, printed.length},
                         reference, reference != NULL, &error);
        ensure(again != NULL || error.too_large);
        schema_free(again);
        memory_free(printed.data);
    }
    return schema;
}

/* The decoder takes every payload that the encoder makes. */
static void encode(const struct schema *schema, const char *text, size_t length)
{
    struct schema_bytes payload;
    struct schema_bytes json;
    struct schema_error error;
    if (schema_encode(schema, NULL, text, length, &payload, &error)) {
        ensure(schema_decode(schema, payload.data, payload.length, &json, &error) ||
               error.too_large);
        memory_free(json.data);
        memory_free(payload.data);
    } else {
        ensure(error.message[0] != '\0');
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    struct schema_text rest = {NULL, length > 0 ? (const char *)data : "", length};
    struct schema_text first = take_line(&rest);
    struct schema_text second = take_line(&rest);
    struct schema *reader = parse(first, NULL);
    struct schema *writer = parse(second, NULL);
    if (writer == NULL) {
        writer = parse(second, &first);
    }
    struct schema_reasons reasons;
    if (reader != NULL && writer != NULL) {
        schema_reads(reader, writer, &reasons);
        schema_reads(writer, reader, &reasons);
    }
    if (reader != NULL) {
        struct schema_bytes json;
        struct schema_error error;
        if (schema_decode(reader, rest.text, rest.length, &json, &error)) {
            encode(reader, json.data, json.length);
            memory_free(json.data);
        }
        if (schema_decode_readable(reader, rest.text, rest.length, &json, &error)) {
            encode(reader, json.data, json.length);
            memory_free(json.data);
        }
        encode(reader, rest.text, rest.length);
    }
    schema_free(reader);
    schema_free(writer);
    return 0;
}
