/* SPDX-License-Identifier: Apache-2.0
 *
 * schema_codec.c -- see schema_codec.h.
 */
#include "cli/client/schema_codec.h"

#include "base/big_endian.h"
#include "base/memory.h"
#include "base/uuid.h"
#include "cli/tool/document.h"
#include "schema/protobuf/loader.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ID_BYTES 5
#define GUID_BYTES 17
#define READERS_MAX 1000 /* binary records without a schema seem to have ever new ids */

static const char *const part_names[SCHEMA_PARTS] = {"key", "value"};

struct reader {
    char prefix[GUID_BYTES];
    char name[40];                  /* the id or GUID as text */
    char guid[UUID_HEX_LENGTH + 1]; /* of an id; "": the registry names none */
    struct schema *schema;          /* NULL: unknown to the registry, or not understood */
    bool has_failed;
};

/* ---- Schemas ---- */

/* The schemas that another needs, each behind those that it needs itself. */
struct references {
    struct schema_text texts[SCHEMA_REFERENCES_MAX];
    size_t count;
    json_t *by_name; /* owns the texts */
};

static struct schema_text text_of(const char *name, const json_t *document)
{
    const json_t *text = json_object_get(document, "schema");
    return (struct schema_text){name, json_is_string(text) ? json_string_value(text) : "",
                                json_string_length(text)};
}

/* NOLINTNEXTLINE(misc-no-recursion): SCHEMA_REFERENCES_MAX limits the depth. */
static bool gather(struct registry_http *registry, const json_t *document, struct references *all)
{
    FOR_EACH_ITEM (reference, json_object_get(document, "references")) {
        const char *name = json_string_value(json_object_get(reference, "name"));
        const char *subject = json_string_value(json_object_get(reference, "subject"));
        if (name == NULL || subject == NULL || json_object_get(all->by_name, name) != NULL) {
            continue;
        }
        if (json_object_size(all->by_name) == SCHEMA_REFERENCES_MAX) {
            snprintf(registry->error, sizeof registry->error,
                     "the schema has more than %d references", SCHEMA_REFERENCES_MAX);
            return false;
        }
        json_t *needed =
            registry_http_ask(registry, "GET", NULL, "/subjects/%s/versions/%lld?deleted=true",
                              registry_segment(subject).text, member_number(reference, "version"));
        if (json_object_set_new(all->by_name, name, needed) != 0 ||
            !gather(registry, needed, all)) {
            return false;
        }
        all->texts[all->count++] = text_of(name, needed);
    }
    return true;
}

/* Parses a schema of the registry.  Returns NULL with the registry's error. */
static struct schema *parse(struct registry_http *registry, const json_t *document)
{
    struct references references = {.by_name = json_object()};
    struct schema_error error;
    struct schema *schema = NULL;
    enum schema_type type;
    if (!schema_type_from_name(registry_type_of(document), &type)) {
        snprintf(registry->error, sizeof registry->error, "the type %s is not supported",
                 registry_type_of(document));
    } else if (type == SCHEMA_PROTOBUF && !schema_protobuf_load("flotilla", &error)) {
        snprintf(registry->error, sizeof registry->error, "%s", error.message);
    } else if (gather(registry, document, &references)) {
        schema =
            schema_parse(type, text_of(NULL, document), references.texts, references.count, &error);
        if (schema == NULL) {
            snprintf(registry->error, sizeof registry->error, "%s", error.message);
        }
    }
    json_decref(references.by_name);
    return schema;
}

static void free_readers(struct schema_codec *codec)
{
    struct reader *reader;
    for (size_t position = 0; (reader = map_next(&codec->readers, &position)) != NULL;) {
        schema_free(reader->schema);
    }
    map_free_with_values(&codec->readers);
}

void schema_codec_free(struct schema_codec *codec)
{
    free_readers(codec);
    schema_free(codec->writers[SCHEMA_KEY].schema);
    schema_free(codec->writers[SCHEMA_VALUE].schema);
    registry_http_close(&codec->registry);
}

static struct message_bytes join(struct message_bytes first, struct message_bytes second,
                                 struct arena *arena)
{
    char *data = arena_allocate(arena, first.length + second.length + 1);
    memcpy(mempcpy(data, first.data, first.length), second.data, second.length);
    return (struct message_bytes){data, first.length + second.length};
}

/* ---- Decoding ---- */

static bool is_id_header(const struct message_header *header, enum schema_part part)
{
    const char *name = part == SCHEMA_KEY ? "__key_schema_id" : "__value_schema_id";
    return header->key.length == strlen(name) &&
           memcmp(header->key.data, name, strlen(name)) == 0 && header->value.data != NULL;
}

static struct message_schema *origin_of(struct message *message, enum schema_part part)
{
    return part == SCHEMA_KEY ? &message->key_schema : &message->value_schema;
}

/* Puts the id of a header before the part, where older serializers write it. */
static struct message_bytes with_id(const struct message *message, enum schema_part part,
                                    struct arena *arena)
{
    const struct message_bytes bytes = part == SCHEMA_KEY ? message->key : message->value;
    for (size_t i = message->header_count; i > 0 && bytes.data != NULL; i--) {
        const struct message_header *header = &message->headers[i - 1];
        if (is_id_header(header, part)) {
            return join(header->value, bytes, arena);
        }
    }
    return bytes;
}

static int32_t read_id(const char *prefix)
{
    return (int32_t)big_endian_get((const uint8_t *)prefix + 1, ID_BYTES - 1);
}

/* Returns 0 for bytes that begin with no id.  No schema has the id 0, but small numbers seem to. */
static size_t id_length(struct message_bytes bytes)
{
    if (bytes.length >= ID_BYTES && bytes.data[0] == 0) {
        return read_id(bytes.data) > 0 ? ID_BYTES : 0;
    }
    return bytes.length >= GUID_BYTES && bytes.data[0] == 1 ? GUID_BYTES : 0;
}

static struct reader *add_reader(struct schema_codec *codec, const char *prefix, size_t length)
{
    struct reader *reader = memory_allocate_zeroed(sizeof *reader);
    if (codec->readers.count == READERS_MAX) {
        free_readers(codec);
    }
    if (length == ID_BYTES) {
        snprintf(reader->name, sizeof reader->name, "%d", read_id(prefix));
    } else {
        struct uuid named;
        memcpy(named.bytes, prefix + 1, sizeof named.bytes);
        uuid_format_hex(&named, reader->name);
    }
    json_t *document = registry_http_ask(&codec->registry, "GET", NULL, "/schemas/%s/%s",
                                         length == ID_BYTES ? "ids" : "guids", reader->name);
    const char *guid = json_string_value(json_object_get(document, "guid"));
    if (length == ID_BYTES && guid != NULL &&
        strspn(guid, "0123456789abcdef-") == UUID_HEX_LENGTH) {
        memcpy(reader->guid, guid, UUID_HEX_LENGTH);
    }
    reader->schema = document != NULL ? parse(&codec->registry, document) : NULL;
    json_decref(document);
    map_put_bytes(&codec->readers, memcpy(reader->prefix, prefix, length), length, reader);
    return reader;
}

/* Returns NULL for an empty or missing name. */
static const char *copy_name(const char *name, struct arena *arena)
{
    return name != NULL && *name != 0 ? arena_copy_text(arena, name) : NULL;
}

bool schema_codec_decode(struct schema_codec *codec, struct message *message, enum schema_part part,
                         char id[SCHEMA_ID_BYTES], struct arena *arena)
{
    const struct message_bytes bytes = with_id(message, part, arena);
    size_t length = id_length(bytes);
    if (length == 0) {
        return true;
    }
    struct reader *reader = map_get_bytes(&codec->readers, bytes.data, length);
    if (reader == NULL) {
        reader = add_reader(codec, bytes.data, length);
    }
    struct schema_bytes json;
    struct schema_error error;
    if (reader->schema != NULL &&
        (codec->is_readable ? schema_decode_readable : schema_decode)(
            reader->schema, bytes.data + length, bytes.length - length, &json, &error)) {
        *(part == SCHEMA_KEY ? &message->key : &message->value) = join(
            (struct message_bytes){"", 0}, (struct message_bytes){json.data, json.length}, arena);
        snprintf(id, SCHEMA_ID_BYTES, length == ID_BYTES ? "%s" : "\"%s\"", reader->name);
        const char *name =
            schema_message_of(reader->schema, bytes.data + length, bytes.length - length);
        *origin_of(message, part) =
            (struct message_schema){id, copy_name(name, arena), copy_name(reader->guid, arena)};
        memory_free(json.data);
        return true;
    }
    if (reader->has_failed) {
        codec->failure_count++;
        return true;
    }
    tool_fail("%s-%d: the %s at offset %lld cannot be decoded with schema %s: %s", message->topic,
              message->partition, part_names[part], (long long)message->offset, reader->name,
              reader->schema != NULL ? error.message : codec->registry.error);
    reader->has_failed = true;
    bool goes_on = reader->schema != NULL || codec->registry.status == 200 ||
                   codec->registry.code / 100 == 404;
    codec->failure_count += goes_on;
    return goes_on;
}

/* ---- Encoding ---- */

bool schema_codec_choose(struct schema_codec *codec, enum schema_part part, const char *name,
                         const char *message)
{
    struct schema_writer *writer = &codec->writers[part];
    char subject[REGISTRY_NAME_BYTES_MAX + 32];
    snprintf(subject, sizeof subject, "%s", name);
    const char *version = registry_cut_version(subject);
    bool is_id = name[strspn(name, "0123456789")] == 0;
    json_t *document =
        is_id ? registry_http_ask(&codec->registry, "GET", NULL, "/schemas/ids/%s", name)
              : registry_http_ask(&codec->registry, "GET", NULL, "/subjects/%s/versions/%s",
                                  registry_segment(subject).text, version);
    writer->id = (uint32_t)(is_id ? strtoll(name, NULL, 10) : member_number(document, "id"));
    writer->schema = document != NULL ? parse(&codec->registry, document) : NULL;
    writer->message = message;
    json_decref(document);
    if (writer->schema == NULL) {
        tool_fail("schema %s: %s", name, codec->registry.error);
    }
    return writer->schema != NULL;
}

/* Returns the bytes with which a record names the schema, or none for a malformed id. */
static struct message_bytes prefix_of(const char *id, struct arena *arena)
{
    char hex[2 * GUID_BYTES + 1] = "01";
    char *end;
    long long number = strtoll(id, &end, 10);
    if (*end == 0 && number > 0 && number <= INT32_MAX) {
        snprintf(hex, sizeof hex, "00%08llx", number);
    } else if (strlen(id) == UUID_HEX_LENGTH + 2 && id[0] == '"') {
        snprintf(hex, sizeof hex, "01%.8s%.4s%.4s%.4s%.12s", id + 1, id + 10, id + 15, id + 20,
                 id + 25);
    }
    struct message_bytes prefix = {hex, strlen(hex)};
    return message_decode(&prefix, ENCODING_HEX, arena) && id_length(prefix) > 0
               ? prefix
               : (struct message_bytes){0};
}

/* Readers would prefer the header to the id in the first bytes. */
static void drop_id_headers(struct message *message, enum schema_part part)
{
    size_t kept = 0;
    for (size_t i = 0; i < message->header_count; i++) {
        if (!is_id_header(&message->headers[i], part)) {
            message->headers[kept++] = message->headers[i];
        }
    }
    message->header_count = kept;
}

static const char *encode_part(struct schema_codec *codec, struct message *message,
                               enum schema_part part, struct arena *arena)
{
    const struct schema_writer *writer = &codec->writers[part];
    const struct message_schema *origin = origin_of(message, part);
    struct message_bytes *bytes = part == SCHEMA_KEY ? &message->key : &message->value;
    const struct schema *schema = writer->schema;
    if (bytes->data == NULL || (schema == NULL && origin->id == NULL)) {
        return NULL;
    }
    char chosen[SCHEMA_ID_BYTES];
    snprintf(chosen, sizeof chosen, "%u", writer->id);
    const char *id = schema != NULL ? chosen : origin->id;
    const struct message_bytes prefix = prefix_of(id, arena);
    if (prefix.data == NULL) {
        return "the id of a schema must be a positive number or a GUID";
    }
    if (schema == NULL) {
        const struct reader *known = map_get_bytes(&codec->readers, prefix.data, prefix.length);
        known = known != NULL ? known : add_reader(codec, prefix.data, prefix.length);
        schema = known->schema;
        if (schema != NULL && origin->guid != NULL && strcmp(origin->guid, known->guid) != 0) {
            snprintf(codec->problem, sizeof codec->problem,
                     "schema %.40s of this registry does not have the GUID of the %s's schema; "
                     "name the right one with %s",
                     id, part_names[part], part == SCHEMA_KEY ? "--key-schema" : "--schema");
            return codec->problem;
        }
    }
    struct schema_bytes payload;
    struct schema_error error;
    if (schema == NULL ||
        !schema_encode(schema, writer->message != NULL ? writer->message : origin->message,
                       bytes->data, bytes->length, &payload, &error)) {
        snprintf(codec->problem, sizeof codec->problem, "the %s does not fit schema %.40s: %.400s",
                 part_names[part], id, schema != NULL ? error.message : codec->registry.error);
        return codec->problem;
    }
    *bytes = join(prefix, (struct message_bytes){payload.data, payload.length}, arena);
    memory_free(payload.data);
    if (origin->id != NULL) {
        drop_id_headers(message, part);
    }
    return NULL;
}

const char *schema_codec_encode(struct schema_codec *codec, struct message *message,
                                struct arena *arena)
{
    const char *problem = encode_part(codec, message, SCHEMA_KEY, arena);
    return problem != NULL ? problem : encode_part(codec, message, SCHEMA_VALUE, arena);
}
