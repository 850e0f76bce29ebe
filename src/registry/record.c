/* SPDX-License-Identifier: Apache-2.0
 *
 * record.c -- see record.h.  Compaction compares keys by their bytes, so the members of a key keep
 * their order.
 */
#include "registry/record.h"

#include "base/assert.h"
#include "base/big_endian.h"
#include "base/escape.h"
#include "base/memory.h"

#include <jansson.h>
#define OPENSSL_SUPPRESS_DEPRECATED /* a GUID protects nothing, and needs MD5 under FIPS too */
#include <openssl/md5.h>

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

/* By kind.  Confluent's registry skips a NOOP, whatever its value is. */
static const char *const key_types[] = {"CONFIG",         "MODE", "SCHEMA",
                                        "DELETE_SUBJECT", "NOOP", "NOOP"};
static const char *const setting_members[] = {"compatibilityLevel", "mode"};

/* ---- Values ---- */

static const char *const *find(const char *const *names, size_t count, struct wire_string name)
{
    for (size_t i = 0; i < count; i++) {
        if (wire_string_equal(name, names[i])) {
            return &names[i];
        }
    }
    return NULL;
}

const char *registry_setting_find(enum registry_record_kind kind, struct wire_string name)
{
    static const char *const levels[] = {
        "NONE", "BACKWARD",       "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE",
        "FULL", "FULL_TRANSITIVE"};
    static const char *const modes[] = {"READWRITE", "READONLY", "IMPORT"};
    const char *const *found = kind == REGISTRY_RECORD_MODE ? find(modes, COUNT(modes), name)
                                                            : find(levels, COUNT(levels), name);
    return found != NULL ? *found : NULL;
}

const char *registry_option_find(enum registry_option option, struct wire_string name)
{
    static const char *const values[REGISTRY_OPTIONS][2] = {{"true", "false"},
                                                            {"STRICT", "LENIENT"}};
    const char *const *found = find(values[option], COUNT(values[option]), name);
    return found != NULL ? *found : NULL;
}

const char *registry_type_find(struct wire_string name)
{
    static const char *const types[] = {"AVRO", "JSON", "PROTOBUF"};
    const char *const *found = find(types, COUNT(types), name);
    return found != NULL ? *found : NULL;
}

bool registry_name_is_valid(struct wire_string name)
{
    size_t step = name.length > 0 && name.length <= REGISTRY_NAME_BYTES_MAX;
    for (size_t at = 0; step > 0 && at < (size_t)name.length; at += step) {
        step = escape_plain_bytes(name.data + at, (size_t)name.length - at);
    }
    return step > 0;
}

static json_t *parse(struct wire_bytes bytes)
{
    return bytes.length > 0
               ? json_loadb((const char *)bytes.data, (size_t)bytes.length, JSON_ALLOW_NUL, NULL)
               : NULL;
}

/* The caller frees the text.  Returns NULL for no metadata. */
static char *print_metadata(const json_t *metadata)
{
    if (json_object_size(metadata) == 0) {
        return NULL;
    }
    size_t length = json_dumpb(metadata, NULL, 0, JSON_COMPACT);
    char *text = memory_allocate_zeroed(length + 1);
    (void)json_dumpb(metadata, text, length, JSON_COMPACT | JSON_SORT_KEYS);
    return text;
}

/* Metadata must come back from a record with the same bytes. */
static bool is_valid_metadata(struct wire_bytes bytes)
{
    json_t *metadata = bytes.length <= REGISTRY_METADATA_BYTES_MAX ? parse(bytes) : NULL;
    char *text = print_metadata(metadata);
    bool is_valid =
        bytes.length == 0 ||
        (text != NULL &&
         wire_string_equal((struct wire_string){(const char *)bytes.data, bytes.length}, text));
    memory_free(text);
    json_decref(metadata);
    return is_valid;
}

bool registry_content_is_valid(const registry_content *content)
{
    bool is_valid = registry_type_find(content->type) != NULL && content->text.length >= 0 &&
                    content->text.length <= REGISTRY_TEXT_BYTES_MAX &&
                    content->references_count >= 0 &&
                    content->references_count <= REGISTRY_REFERENCES_MAX;
    for (int32_t i = 0; is_valid && i < content->references_count; i++) {
        const registry_reference *reference = &content->references[i];
        is_valid = registry_name_is_valid(reference->name) &&
                   registry_name_is_valid(reference->subject) && reference->version > 0;
    }
    return is_valid && is_valid_metadata(content->metadata);
}

/* Takes a string, or an array of strings. */
static void hash_strings(MD5_CTX *md5, const json_t *value)
{
    for (size_t i = 0; i < (json_is_array(value) ? json_array_size(value) : 1); i++) {
        const json_t *string = json_is_array(value) ? json_array_get(value, i) : value;
        MD5_Update(md5, json_string_value(string), json_string_length(string));
    }
}

static void hash_metadata(MD5_CTX *md5, struct wire_bytes bytes)
{
    static const char *const maps[] = {"tags", "properties"};
    json_t *metadata = parse(bytes);
    MD5_Update(md5, "\1", 1);
    for (size_t i = 0; i < COUNT(maps); i++) {
        json_t *map = json_object_get(metadata, maps[i]);
        for (void *at = json_object_iter(map); at != NULL; at = json_object_iter_next(map, at)) {
            MD5_Update(md5, json_object_iter_key(at), json_object_iter_key_len(at));
            hash_strings(md5, json_object_iter_value(at));
        }
    }
    hash_strings(md5, json_object_get(metadata, "sensitive"));
    json_decref(metadata);
}

struct uuid registry_guid_of(const registry_content *content)
{
    MD5_CTX md5;
    MD5_Init(&md5);
    MD5_Update(&md5, content->text.data, (size_t)content->text.length);
    for (int32_t i = 0; i < content->references_count; i++) {
        const registry_reference *reference = &content->references[i];
        uint8_t version[4];
        big_endian_put(version, (uint32_t)reference->version, sizeof version);
        MD5_Update(&md5, reference->name.data, (size_t)reference->name.length);
        MD5_Update(&md5, reference->subject.data, (size_t)reference->subject.length);
        MD5_Update(&md5, version, sizeof version);
    }
    if (content->metadata.length > 0) {
        hash_metadata(&md5, content->metadata);
    }
    struct uuid guid;
    MD5_Final(guid.bytes, &md5);
    return guid;
}

struct uuid registry_bare_guid_of(const registry_content *content)
{
    registry_content bare = *content;
    bare.metadata.length = 0;
    return registry_guid_of(&bare);
}

/* ---- Writing ---- */

static json_t *string_or_null(struct wire_string text)
{
    return text.length > 0 ? json_stringn(text.data, (size_t)text.length) : json_null();
}

static json_t *key_of(const struct registry_record *record)
{
    const char *type = key_types[record->kind];
    if (record->kind == REGISTRY_RECORD_USED_ID) {
        return json_pack("{ss so si}", "keytype", type, "subject",
                         json_sprintf(":.flotilla:%d", record->id), "magic", 0);
    }
    if (record->kind == REGISTRY_RECORD_RESERVATION) {
        return json_pack("{ss so si}", "keytype", type, "subject",
                         json_sprintf(":.flotilla:1-%d", record->id), "magic", 0);
    }
    json_t *subject = string_or_null(record->subject);
    return record->kind == REGISTRY_RECORD_SCHEMA
               ? json_pack("{ss so si si}", "keytype", type, "subject", subject, "version",
                           record->version, "magic", 1)
               : json_pack("{ss so si}", "keytype", type, "subject", subject, "magic", 0);
}

static json_t *schema_value_of(const struct registry_record *record)
{
    const registry_content *content = &record->content;
    json_t *references = content->references_count > 0 ? json_array() : NULL;
    for (int32_t i = 0; i < content->references_count; i++) {
        const registry_reference *reference = &content->references[i];
        json_array_append_new(references,
                              json_pack("{so so si}", "name", string_or_null(reference->name),
                                        "subject", string_or_null(reference->subject), "version",
                                        reference->version));
    }
    const char *type = registry_type_find(content->type);
    return json_pack("{so si si ss* so* so* ss% sb so*}", "subject",
                     string_or_null(record->subject), "version", record->version, "id", record->id,
                     "schemaType", strcmp(type, "AVRO") != 0 ? type : NULL, "references",
                     references, "metadata", parse(content->metadata), "schema",
                     content->text.length > 0 ? (const char *)content->text.data : "",
                     (size_t)content->text.length, "deleted", record->is_deleted, "owner",
                     record->owner.length > 0 ? string_or_null(record->owner) : NULL);
}

static json_t *setting_value_of(const struct registry_record *record)
{
    const char *normalize = record->options[REGISTRY_NORMALIZE];
    return json_pack("{ss* so* ss*}", setting_members[record->kind], record->setting, "normalize",
                     normalize != NULL ? json_boolean(strcmp(normalize, "true") == 0) : NULL,
                     "compatibilityPolicy", record->options[REGISTRY_POLICY]);
}

static json_t *value_of(const struct registry_record *record)
{
    char guid[UUID_TEXT_LENGTH + 1];
    switch (record->kind) {
    case REGISTRY_RECORD_SCHEMA:
        return schema_value_of(record);
    case REGISTRY_RECORD_DELETE_SUBJECT:
        return json_pack("{so si}", "subject", string_or_null(record->subject), "version",
                         record->version);
    case REGISTRY_RECORD_USED_ID:
        return json_pack("{si ss ss}", "id", record->id, "schemaType",
                         registry_type_find(record->content.type), "md5",
                         uuid_format(&record->guid, guid));
    case REGISTRY_RECORD_RESERVATION:
        return json_pack("{si}", "maxId", record->id);
    case REGISTRY_RECORD_CONFIG:
    case REGISTRY_RECORD_MODE:
    default:
        return setting_value_of(record);
    }
}

static int append(const char *text, size_t length, void *writer)
{
    wire_write_raw(writer, text, length);
    return 0;
}

/* Takes over the JSON.  Returns the length of its text, or -1 for NULL. */
static int32_t print(json_t *json, struct wire_writer *writer)
{
    size_t start = wire_writer_length(writer);
    bool is_printed = json != NULL && json_dump_callback(json, append, writer, JSON_COMPACT) == 0;
    json_decref(json);
    return is_printed ? (int32_t)(wire_writer_length(writer) - start) : -1;
}

bool registry_record_write(const struct registry_record *record, struct wire_batch_writer *batch)
{
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    int32_t key_length = print(key_of(record), &writer);
    int32_t value_length = print(record->is_tombstone ? NULL : value_of(record), &writer);
    bool is_written = record->is_tombstone || value_length > 0;
    ensure(key_length > 0 && (is_written || record->kind == REGISTRY_RECORD_SCHEMA));
    if (is_written) {
        const uint8_t *key = writer.buf->data;
        wire_batch_writer_add(batch, key, key_length, value_length > 0 ? key + key_length : NULL,
                              value_length);
    }
    wire_writer_free(&writer);
    return is_written;
}

/* ---- Reading ---- */

/* Returns the null string unless the member is a string. */
static struct wire_string string_at(const json_t *object, const char *name)
{
    const json_t *member = json_object_get(object, name);
    return (struct wire_string){json_string_value(member),
                                json_is_string(member) ? (int32_t)json_string_length(member) : -1};
}

/* Returns 0 unless the member is a positive int32. */
static int32_t number_at(const json_t *object, const char *name)
{
    json_int_t number = json_integer_value(json_object_get(object, name));
    return number > 0 && number <= INT32_MAX ? (int32_t)number : 0;
}

static bool read_schema(struct registry_record *record, const json_t *value)
{
    registry_content *content = &record->content;
    const json_t *references = json_object_get(value, "references");
    size_t count = json_array_size(references);
    if (count > REGISTRY_REFERENCES_MAX) {
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        const json_t *reference = json_array_get(references, i);
        content->references[content->references_count++] =
            (registry_reference){string_at(reference, "name"), string_at(reference, "subject"),
                                 number_at(reference, "version")};
    }
    struct wire_string text = string_at(value, "schema");
    content->text = (struct wire_bytes){(const uint8_t *)text.data, text.length};
    record->is_deleted = json_is_true(json_object_get(value, "deleted"));
    if (registry_name_is_valid(string_at(value, "owner"))) {
        record->owner = string_at(value, "owner");
    }
    if (record->id == 0 || !registry_content_is_valid(content)) {
        return false;
    }
    record->guid = registry_guid_of(content);
    return true;
}

static bool read_setting(struct registry_record *record, const json_t *value)
{
    record->setting =
        registry_setting_find(record->kind, string_at(value, setting_members[record->kind]));
    if (record->kind == REGISTRY_RECORD_CONFIG) {
        const json_t *normalize = json_object_get(value, "normalize");
        if (json_is_boolean(normalize)) {
            record->options[REGISTRY_NORMALIZE] = registry_option_find(
                REGISTRY_NORMALIZE, wire_string_from(json_is_true(normalize) ? "true" : "false"));
        }
        record->options[REGISTRY_POLICY] =
            registry_option_find(REGISTRY_POLICY, string_at(value, "compatibilityPolicy"));
    }
    return record->setting != NULL || registry_has_options(record->options);
}

static bool read_record(struct registry_record *record, const json_t *key, const json_t *value)
{
    struct wire_string type = string_at(value, "schemaType");
    struct wire_string md5 = string_at(value, "md5");
    record->subject = wire_string_or_empty(string_at(key, "subject"));
    record->id = number_at(value, "id");
    record->content.type = type.length >= 0 ? type : wire_string_from("AVRO");
    bool has_subject = registry_name_is_valid(record->subject);
    switch (record->kind) {
    case REGISTRY_RECORD_SCHEMA:
        record->version = number_at(key, "version");
        return has_subject && record->version > 0 &&
               (record->is_tombstone || read_schema(record, value));
    case REGISTRY_RECORD_DELETE_SUBJECT:
        record->version = number_at(value, "version");
        return has_subject && (record->is_tombstone || record->version > 0);
    case REGISTRY_RECORD_USED_ID:
    case REGISTRY_RECORD_RESERVATION:
        if (record->id == 0) {
            record->kind = REGISTRY_RECORD_RESERVATION;
            record->id = number_at(value, "maxId");
            return record->id > 0;
        }
        return registry_type_find(type) != NULL &&
               uuid_parse(&record->guid, md5.data, wire_string_bytes(md5));
    case REGISTRY_RECORD_CONFIG:
    case REGISTRY_RECORD_MODE:
    default:
        return (has_subject || record->subject.length == 0) &&
               (record->is_tombstone || read_setting(record, value));
    }
}

bool registry_record_read(struct wire_bytes key, struct wire_bytes value,
                          void (*take)(void *context, const struct registry_record *record),
                          void *context)
{
    json_t *key_json = parse(key);
    json_t *value_json = parse(value);
    const char *const *type = find(key_types, COUNT(key_types), string_at(key_json, "keytype"));
    registry_reference references[REGISTRY_REFERENCES_MAX];
    char *metadata = print_metadata(json_object_get(value_json, "metadata"));
    struct registry_record record = {
        .kind = type != NULL ? (enum registry_record_kind)(type - key_types) : 0,
        .is_tombstone = value.length < 0,
        .content.references = references,
        .content.metadata = {(const uint8_t *)metadata,
                             metadata != NULL ? (int32_t)strlen(metadata) : 0},
    };
    bool is_valid = type != NULL && read_record(&record, key_json, value_json);
    if (is_valid) {
        take(context, &record);
    }
    memory_free(metadata);
    json_decref(key_json);
    json_decref(value_json);
    return is_valid;
}
