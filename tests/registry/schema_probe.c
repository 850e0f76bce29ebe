/* SPDX-License-Identifier: Apache-2.0
 *
 * schema_probe.c -- offers schema/schema.h to the judges: one JSON object per line in, one out.
 *
 * A request has "type", "schema" and optionally "references": [{"name", "schema"}].  The response
 * has "error", or "plain", "normalized" and "serialized".  Further keys of a request: "writer":
 * {"schema", "references"}   gives "reasons", or "writer_error" "decode": a payload in hex gives
 * "json", or "decode_error" "encode": JSON text, and "message"   gives "payload" in hex, or
 * "encode_error"
 */
#include "base/memory.h"
#include "schema/protobuf/loader.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

static struct schema_text text_of(const json_t *object)
{
    const json_t *text = json_object_get(object, "schema");
    return (struct schema_text){json_string_value(json_object_get(object, "name")),
                                json_string_value(text), json_string_length(text)};
}

static struct schema *parse(enum schema_type type, const json_t *request, json_t *response,
                            const char *error_key)
{
    const json_t *list = json_object_get(request, "references");
    struct schema_text *references = memory_allocate(json_array_size(list) * sizeof *references);
    for (size_t i = 0; i < json_array_size(list); i++) {
        references[i] = text_of(json_array_get(list, i));
    }
    struct schema_error error;
    struct schema *schema =
        schema_parse(type, text_of(request), references, json_array_size(list), &error);
    memory_free(references);
    if (schema != NULL && schema_warns(schema, &error)) { /* as at a registration */
        schema_free(schema);
        schema = NULL;
    }
    if (schema == NULL) {
        json_object_set_new(response, error_key, json_string(error.message));
    }
    return schema;
}

static void set_text(json_t *response, const char *key, struct schema_bytes bytes)
{
    json_object_set_new(response, key, json_stringn(bytes.data, bytes.length));
    memory_free(bytes.data);
}

static void compare(const struct schema *reader, const json_t *request, json_t *response)
{
    struct schema *writer = parse(schema_type_of(reader), request, response, "writer_error");
    if (writer != NULL) {
        struct schema_reasons reasons;
        json_t *list = json_array();
        schema_reads(reader, writer, &reasons);
        for (size_t i = 0; i < reasons.count; i++) {
            json_array_append_new(list, json_string(reasons.messages[i]));
        }
        json_object_set_new(response, "reasons", list);
    }
    schema_free(writer);
}

static void decode(const struct schema *schema, const json_t *hex, json_t *response)
{
    size_t length = json_string_length(hex) / 2;
    uint8_t *payload = memory_allocate(length);
    for (size_t i = 0; i < length; i++) {
        const char *digits = json_string_value(hex) + 2 * i;
        payload[i] = (uint8_t)strtoul((char[]){digits[0], digits[1], '\0'}, NULL, 16);
    }
    struct schema_bytes json;
    struct schema_error error;
    if (schema_decode(schema, payload, length, &json, &error)) {
        set_text(response, "json", json);
    } else {
        json_object_set_new(response, "decode_error", json_string(error.message));
    }
    memory_free(payload);
}

static void encode(const struct schema *schema, const json_t *request, json_t *response)
{
    const json_t *json = json_object_get(request, "encode");
    struct schema_bytes payload;
    struct schema_error error;
    if (!schema_encode(schema, json_string_value(json_object_get(request, "message")),
                       json_string_value(json), json_string_length(json), &payload, &error)) {
        json_object_set_new(response, "encode_error", json_string(error.message));
        return;
    }
    struct schema_bytes hex = {memory_allocate(2 * payload.length + 1), 2 * payload.length};
    for (size_t i = 0; i < payload.length; i++) {
        (void)snprintf(hex.data + 2 * i, 3, "%02x", (uint8_t)payload.data[i]);
    }
    set_text(response, "payload", hex);
    memory_free(payload.data);
}

static void answer(enum schema_type type, const json_t *request, json_t *response)
{
    struct schema *schema = parse(type, request, response, "error");
    if (schema == NULL) {
        return;
    }
    set_text(response, "plain", schema_print(schema, SCHEMA_PLAIN));
    set_text(response, "normalized", schema_print(schema, SCHEMA_NORMALIZED));
    set_text(response, "serialized", schema_print(schema, SCHEMA_SERIALIZED));
    if (json_object_get(request, "writer") != NULL) {
        compare(schema, json_object_get(request, "writer"), response);
    }
    if (json_object_get(request, "decode") != NULL) {
        decode(schema, json_object_get(request, "decode"), response);
    }
    if (json_object_get(request, "encode") != NULL) {
        encode(schema, request, response);
    }
    schema_free(schema);
}

int main(void)
{
    schema_format_install(SCHEMA_PROTOBUF, &schema_protobuf_format);
    json_t *request;
    while ((request = json_loadf(stdin, JSON_DISABLE_EOF_CHECK | JSON_ALLOW_NUL, NULL)) != NULL) {
        const char *name = json_string_value(json_object_get(request, "type"));
        enum schema_type type;
        if (name == NULL || !schema_type_from_name(name, &type)) {
            (void)fputs("schema_probe: a request lacks a valid type\n", stderr);
            return 1;
        }
        json_t *response = json_object();
        answer(type, request, response);
        json_dumpf(response, stdout, JSON_ENSURE_ASCII);
        (void)putchar('\n');
        json_decref(response);
        json_decref(request);
    }
    return 0;
}
