/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_protobuf.c -- Protobuf schemas, as text and as descriptors, and their records.
 *
 * Lines of "==" cut an input into a schema, a second schema and a record.  The first may import the
 * second as dep.proto.  A schema that begins with a line feed is a FileDescriptorProto.  The record
 * is tried as a payload and as JSON.
 */
#define _GNU_SOURCE
#include "auth/base64.h"
#include "base/memory.h"
#include "fuzz/fuzz.h"
#include "schema/protobuf/loader.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#define SEPARATOR "\n==\n"

static struct schema_error error;

static void demand(bool holds, const char *rule)
{
    if (!holds) {
        fprintf(stderr, "broken: %s (%s)\n", rule, error.message);
        abort();
    }
}

/* The caller frees the text. */
static struct schema_bytes next_schema(const uint8_t **data, size_t *rest)
{
    const uint8_t *end = memmem(*data, *rest, SEPARATOR, strlen(SEPARATOR));
    size_t length = end != NULL ? (size_t)(end - *data) : *rest;
    struct schema_bytes text = {memory_allocate(BASE64_TEXT_SIZE(length)), length};
    if (length > 0 && **data == '\n') {
        text.length = strlen(base64_encode(*data, length, text.data));
    } else {
        memcpy(text.data, *data, length);
    }
    length += end != NULL ? strlen(SEPARATOR) : 0;
    *data += length;
    *rest -= length;
    return text;
}

static struct schema *parse(struct schema_bytes text, struct schema_bytes dependency)
{
    struct schema_text reference = {"dep.proto", dependency.data, dependency.length};
    return schema_parse(SCHEMA_PROTOBUF, (struct schema_text){NULL, text.data, text.length},
                        &reference, 1, &error);
}

static void check_form(const struct schema *schema, struct schema_bytes dependency,
                       enum schema_form form, enum schema_form compared_form)
{
    struct schema_bytes printed = schema_print(schema, form);
    struct schema *again = parse(printed, dependency);
    demand(again != NULL || error.too_large || printed.length > SCHEMA_TEXT_BYTES_MAX,
           "a printed form parses");
    if (again != NULL) {
        struct schema_reasons reasons;
        struct schema_bytes first = schema_print(schema, compared_form);
        struct schema_bytes second = schema_print(again, compared_form);
        json_t *string = json_stringn(first.data, first.length);
        demand(string != NULL, "a printed form is UTF-8");
        demand(strcmp(first.data, second.data) == 0, "a printed form prints the same");
        demand(schema_reads(schema, again, &reasons) && schema_reads(again, schema, &reasons),
               "a schema and its printed form are compatible");
        json_decref(string);
        memory_free(first.data);
        memory_free(second.data);
    }
    schema_free(again);
    memory_free(printed.data);
}

static void check_payload(const struct schema *schema, const void *payload, size_t length)
{
    struct schema_bytes json;
    if (schema_decode(schema, payload, length, &json, &error)) {
        json_error_t fault;
        json_t *value =
            json_loadb(json.data, json.length, JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, &fault);
        demand(value != NULL || json_error_code(&fault) == json_error_null_byte_in_key,
               "a record becomes JSON");
        json_decref(value);
        memory_free(json.data);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    schema_format_install(SCHEMA_PROTOBUF, &schema_protobuf_format);
    struct schema_bytes text = next_schema(&data, &length);
    struct schema_bytes dependency = next_schema(&data, &length);
    struct schema *schema = parse(text, dependency);
    if (schema != NULL) {
        check_form(schema, dependency, SCHEMA_PLAIN, SCHEMA_PLAIN);
        check_form(schema, dependency, SCHEMA_SERIALIZED, SCHEMA_SERIALIZED);
        memory_free(schema_print(schema, SCHEMA_NORMALIZED_BY_CLIENT).data);
        check_form(schema, dependency, SCHEMA_COUNTED, SCHEMA_COUNTED);
        check_form(schema, dependency, SCHEMA_NORMALIZED, SCHEMA_NORMALIZED);
        struct schema *other = parse(dependency, dependency);
        if (other != NULL) {
            struct schema_reasons reasons;
            (void)schema_reads(schema, other, &reasons);
            (void)schema_reads(other, schema, &reasons);
        }
        schema_free(other);
        check_payload(schema, data, length);
        struct schema_bytes payload;
        if (schema_encode(schema, NULL, (const char *)data, length, &payload, &error)) {
            check_payload(schema, payload.data, payload.length);
            memory_free(payload.data);
        }
    }
    schema_free(schema);
    memory_free(text.data);
    memory_free(dependency.data);
    return 0;
}
