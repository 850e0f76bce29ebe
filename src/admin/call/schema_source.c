/* SPDX-License-Identifier: Apache-2.0
 *
 * schema_source.c -- see schema_source.h.
 */
#include "admin/call/schema_source.h"

#include "base/memory.h"
#include "io/clock.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CACHE_BYTES_MAX ((size_t)32 << 20)

struct schema_source {
    struct broker *broker;
    struct schema_cache *cache;
};

bool schema_failure_set(struct schema_failure *failure, int code, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    failure->code = code;
    vsnprintf(failure->message, sizeof failure->message, format, arguments);
    va_end(arguments);
    return false;
}

struct schema_source *schema_source_new(struct broker *broker)
{
    struct schema_source *source = memory_allocate(sizeof *source);
    *source = (struct schema_source){broker, schema_cache_new(CACHE_BYTES_MAX)};
    return source;
}

void schema_source_free(struct schema_source *source)
{
    if (source != NULL) {
        schema_cache_free(source->cache);
        memory_free(source);
    }
}

bool schema_source_ask(struct schema_source *source, const struct call_registry_request *request,
                       struct registry_answer *answer, struct schema_failure *failure)
{
    enum registry_code code = registry_ask(source->broker, request, answer);
    /* A deletion without an answer may have happened too. */
    if (request->is_permanent && (code == REGISTRY_OK || code >= REGISTRY_STORE_FAILED)) {
        schema_cache_clear(source->cache, io_monotonic_ns());
    }
    struct wire_string message = wire_string_or_empty(answer->response.message);
    return code == REGISTRY_OK ||
           schema_failure_set(failure, (int)code, "%.*s", message.length, message.data);
}

/* ---- Descriptions ---- */

static json_t *text_of(const void *data, int32_t length)
{
    return json_stringn(length > 0 ? data : "", length > 0 ? (size_t)length : 0);
}

static json_t *describe(const struct call_registry_response_entry *entry,
                        struct schema_failure *failure)
{
    const struct call_registry_response_content *content = &entry->schema;
    json_t *references = content->references_count > 0 ? json_array() : NULL;
    for (int32_t i = 0; i < content->references_count; i++) {
        const struct call_registry_response_reference *reference = &content->references[i];
        json_array_append_new(
            references,
            json_pack("{so so si}", "name", text_of(reference->name.data, reference->name.length),
                      "subject", text_of(reference->subject.data, reference->subject.length),
                      "version", reference->version));
    }
    char guid[UUID_HEX_LENGTH + 1];
    json_t *description =
        json_pack("{si ss so so* so}", "id", entry->id, "guid", uuid_format_hex(&entry->guid, guid),
                  "schemaType", text_of(content->type.data, content->type.length), "references",
                  references, "schema", text_of(content->text.data, content->text.length));
    if (description == NULL) {
        schema_failure_set(failure, REGISTRY_STORE_FAILED, "Schema %d is not UTF-8.", entry->id);
    } else if (content->metadata.length > 0) {
        json_object_set_new(description, "metadata",
                            json_loadb((const char *)content->metadata.data,
                                       (size_t)content->metadata.length, JSON_ALLOW_NUL, NULL));
    }
    return description;
}

json_t *schema_source_describe(struct schema_source *source,
                               const struct call_registry_response_entry *entry,
                               enum schema_form form, struct schema_failure *failure)
{
    json_t *description = describe(entry, failure);
    bool serializes = form == SCHEMA_SERIALIZED &&
                      wire_string_equal(entry->schema.type, schema_type_name(SCHEMA_PROTOBUF));
    bool resolves = form == SCHEMA_RESOLVED && entry->schema.references_count > 0 &&
                    wire_string_equal(entry->schema.type, schema_type_name(SCHEMA_AVRO));
    if (description == NULL || !(serializes || resolves)) {
        return description;
    }
    struct schema *schema = schema_source_parse(source, description, failure);
    if (schema == NULL) {
        json_decref(description);
        return NULL;
    }
    struct schema_bytes text = schema_print(schema, form);
    json_object_set_new(description, "schema", json_stringn(text.data, text.length));
    if (resolves) {
        /* A schema that is too deep to resolve is printed plainly. */
        struct schema_bytes plain = schema_print(schema, SCHEMA_PLAIN);
        if (strcmp(plain.data, text.data) != 0) {
            json_object_del(description, "references");
        }
        memory_free(plain.data);
    }
    memory_free(text.data);
    schema_free(schema);
    return description;
}

char *schema_source_peek(struct schema_source *source, struct schema_key key)
{
    return schema_cache_get(source->cache, &key, io_monotonic_ns(), NULL);
}

char *schema_source_get(struct schema_source *source, struct schema_key key,
                        struct schema_failure *failure)
{
    bool is_due;
    uint64_t read_ns = io_monotonic_ns();
    char *text = schema_cache_get(source->cache, &key, read_ns, &is_due);
    if (!is_due) {
        return text;
    }
    const struct call_registry_request request = {
        .action = REGISTRY_GET_SCHEMA, .id = key.id, .guid = key.guid};
    struct registry_answer answer;
    json_t *description = schema_source_ask(source, &request, &answer, failure)
                              ? schema_source_describe(source, answer.response.entries,
                                                       (enum schema_form)key.form, failure)
                              : NULL;
    registry_answer_free(&answer);
    /* Without a leader, the old copy keeps consumers running. */
    if (description != NULL || failure->code < REGISTRY_STORE_FAILED) {
        free(text);
        text = description != NULL ? json_dumps(description, JSON_COMPACT) : NULL;
        schema_cache_put(source->cache, &key, text, read_ns);
    }
    json_decref(description);
    return text;
}

/* ---- Parsing ---- */

struct resolution {
    struct schema_source *source;
    struct schema_failure *failure;
    json_t *descriptions; /* by the name of their reference */
    size_t bytes;
    size_t count;
    struct schema_text texts[SCHEMA_REFERENCES_MAX];
};

static const char *member_text(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

static struct schema_text schema_text_of(const json_t *description, const char *name)
{
    const json_t *text = json_object_get(description, "schema");
    return (struct schema_text){name, json_string_value(text), json_string_length(text)};
}

static json_t *read_reference(struct resolution *resolution, const json_t *reference)
{
    const struct call_registry_request request = {
        .action = REGISTRY_GET_VERSION,
        .subject = wire_string_from(member_text(reference, "subject")),
        .version = (int32_t)json_integer_value(json_object_get(reference, "version")),
        .filter = REGISTRY_LIVE_OR_DELETED,
    };
    struct registry_answer answer;
    json_t *description =
        schema_source_ask(resolution->source, &request, &answer, resolution->failure)
            ? describe(answer.response.entries, resolution->failure)
            : NULL;
    registry_answer_free(&answer);
    if (description == NULL && resolution->failure->code < REGISTRY_INVALID_SCHEMA) {
        resolution->failure->code =
            REGISTRY_INVALID_SCHEMA; /* 404 would deny the referring schema */
    }
    return description;
}

/* Gathers the references depth first.  The first reference with a name counts. */
static bool resolve(struct resolution *resolution, const json_t *description)
{
    const json_t *references = json_object_get(description, "references");
    for (size_t i = 0; i < json_array_size(references); i++) {
        const json_t *reference = json_array_get(references, i);
        const char *name = member_text(reference, "name");
        if (json_object_get(resolution->descriptions, name) != NULL) {
            continue;
        }
        if (json_object_size(resolution->descriptions) == SCHEMA_REFERENCES_MAX ||
            resolution->bytes > SCHEMA_TOTAL_BYTES_MAX) {
            return schema_failure_set(
                resolution->failure, REGISTRY_TOO_LARGE,
                "The references, with the indirect ones, exceed %d schemas or %d MiB.",
                SCHEMA_REFERENCES_MAX, SCHEMA_TOTAL_BYTES_MAX >> 20);
        }
        json_t *referenced = read_reference(resolution, reference);
        if (json_object_set_new(resolution->descriptions, name, referenced) != 0) {
            return false;
        }
        if (!json_equal(json_object_get(referenced, "schemaType"),
                        json_object_get(description, "schemaType"))) {
            return schema_failure_set(resolution->failure, REGISTRY_INVALID_SCHEMA,
                                      "The reference %s names a schema of another type.", name);
        }
        struct schema_text text = schema_text_of(referenced, name);
        resolution->bytes += text.length;
        if (!resolve(resolution, referenced)) {
            return false;
        }
        resolution->texts[resolution->count++] = text;
    }
    return true;
}

struct schema *schema_source_parse(struct schema_source *source, const json_t *description,
                                   struct schema_failure *failure)
{
    enum schema_type type;
    if (!schema_type_from_name(member_text(description, "schemaType"), &type)) {
        schema_failure_set(failure, REGISTRY_INVALID_SCHEMA,
                           "schemaType must be AVRO, JSON or PROTOBUF.");
        return NULL;
    }
    struct resolution resolution = {
        .source = source, .failure = failure, .descriptions = json_object()};
    struct schema *schema = NULL;
    if (resolve(&resolution, description)) {
        struct schema_error error;
        schema = schema_parse(type, schema_text_of(description, NULL), resolution.texts,
                              resolution.count, &error);
        if (schema == NULL) {
            schema_failure_set(failure,
                               error.too_large ? REGISTRY_TOO_LARGE : REGISTRY_INVALID_SCHEMA,
                               "Invalid %s schema: %s", schema_type_name(type), error.message);
        }
    }
    json_decref(resolution.descriptions);
    return schema;
}

struct schema *schema_source_load(struct schema_source *source, struct schema_key key,
                                  struct schema_failure *failure)
{
    char *text = schema_source_get(source, key, failure);
    json_t *description = text != NULL ? json_loads(text, JSON_ALLOW_NUL, NULL) : NULL;
    struct schema *schema =
        description != NULL ? schema_source_parse(source, description, failure) : NULL;
    json_decref(description);
    free(text);
    return schema;
}
