/* SPDX-License-Identifier: Apache-2.0
 *
 * rest_input.c -- see rest_input.h.
 */
#include "admin/registry/rest_input.h"

#include "base/text.h"

#include <microhttpd.h>
#include <stdlib.h>

#define DEFAULT_CONTEXT ":.:"
#define SEGMENT_BYTES_MAX (3 * (sizeof DEFAULT_CONTEXT + REGISTRY_NAME_BYTES_MAX))
#define BODY_VALUES_MAX 2000 /* jansson needs up to a hundred times the bytes of a small value */

/* ---- Paths ---- */

static bool is_variable(const char *segment)
{
    return segment[0] >= 'A' && segment[0] <= 'Z';
}

bool rest_path_matches(const char *target, const char *pattern)
{
    while (*pattern == '/' && *target == '/') {
        size_t length = strcspn(++target, "/?");
        size_t pattern_length = strcspn(++pattern, "/");
        if (is_variable(pattern)
                ? length == 0
                : length != pattern_length || memcmp(target, pattern, length) != 0) {
            return false;
        }
        target += length;
        pattern += pattern_length;
    }
    target += *target == '/' ? 1 : 0;
    return *pattern == '\0' && (*target == '\0' || *target == '?');
}

const char *rest_subject_read(const char *subject, struct schema_failure *failure)
{
    subject += text_begins_with(subject, DEFAULT_CONTEXT) ? strlen(DEFAULT_CONTEXT) : 0;
    if (text_begins_with(subject, ":.")) {
        schema_failure_set(
            failure, REGISTRY_INVALID_SUBJECT,
            "This registry has only the default context, so no subject begins with \":.\".");
        return NULL;
    }
    if (strlen(subject) > REGISTRY_NAME_BYTES_MAX) {
        schema_failure_set(failure, REGISTRY_INVALID_SUBJECT, "A subject has at most %d bytes.",
                           REGISTRY_NAME_BYTES_MAX);
        return NULL;
    }
    return subject;
}

/* Returns 0 unless the text is a positive number of 32 bits. */
static int32_t read_number(const char *text)
{
    unsigned long long number =
        text[strspn(text, "0123456789")] == '\0' ? strtoull(text, NULL, 10) : 0;
    return number <= INT32_MAX ? (int32_t)number : 0;
}

static bool read_variable(struct rest_path *path, char variable, const char *text,
                          struct schema_failure *failure)
{
    if (variable == 'S') {
        const char *subject = rest_subject_read(text, failure);
        if (subject != NULL) {
            memcpy(path->subject, subject, strlen(subject) + 1);
        }
        return subject != NULL;
    }
    if (variable == 'V') {
        bool is_latest = strcmp(text, "latest") == 0 || strcmp(text, "-1") == 0;
        path->version = is_latest ? REGISTRY_LATEST : read_number(text);
        return path->version != 0 ||
               schema_failure_set(failure, REGISTRY_INVALID_VERSION,
                                  "A version is a number from 1 to 2147483647, or \"latest\".");
    }
    path->key.id = variable == 'N' ? read_number(text) : 0;
    return path->key.id != 0 || (variable == 'G' && uuid_parse_hex(&path->key.guid, text)) ||
           schema_failure_set(failure, REGISTRY_UNKNOWN_SCHEMA, "Schema %.40s not found.", text);
}

bool rest_path_read(struct rest_path *path, const char *target, const char *pattern,
                    struct schema_failure *failure)
{
    *path = (struct rest_path){0};
    while (*pattern == '/') {
        size_t length = strcspn(++target, "/?");
        if (is_variable(++pattern)) {
            char text[SEGMENT_BYTES_MAX + 1] = "";
            memcpy(text, target, length < SEGMENT_BYTES_MAX ? length : SEGMENT_BYTES_MAX);
            size_t decoded_length = MHD_http_unescape(text);
            if (decoded_length != strlen(text)) {
                return schema_failure_set(failure, REGISTRY_INVALID_SUBJECT,
                                          "The path holds %%00.");
            }
            if (!read_variable(path, *pattern, text, failure)) {
                return false;
            }
        }
        target += length;
        pattern += strcspn(pattern, "/");
    }
    return true;
}

/* ---- Bodies ---- */

static size_t count_values(const char *body, size_t length)
{
    size_t count = 0;
    bool is_in_string = false;
    for (size_t i = 0; i < length; i++) {
        is_in_string ^= body[i] == '"';
        count += !is_in_string && (body[i] == ',' || body[i] == '[' || body[i] == '{') ? 1 : 0;
        i += body[i] == '\\' ? 1 : 0;
    }
    return count;
}

json_t *rest_body_read(const char *body, size_t length, struct schema_failure *failure)
{
    if (count_values(body, length) > BODY_VALUES_MAX) {
        schema_failure_set(failure, REGISTRY_TOO_LARGE, "The body has more than %d JSON values.",
                           BODY_VALUES_MAX);
        return NULL;
    }
    json_error_t error;
    json_t *object = json_loadb(length > 0 ? body : "", length, JSON_REJECT_DUPLICATES, &error);
    if (!json_is_object(object)) {
        schema_failure_set(failure, MHD_HTTP_BAD_REQUEST, "The body must be a JSON object: %s.",
                           object == NULL ? error.text : "found an array");
        json_decref(object);
        return NULL;
    }
    return object;
}

bool rest_body_is_blank(json_t *member)
{
    for (void *place = json_object_iter(member); place != NULL;
         place = json_object_iter_next(member, place)) {
        if (!rest_body_is_blank(json_object_iter_value(place))) {
            return false;
        }
    }
    return !json_is_true(member) && !json_is_number(member) && json_array_size(member) == 0 &&
           json_string_length(member) == 0;
}

/* Clients write a missing id or version as 0 or -1 too. */
static bool is_number_or_missing(const json_t *member)
{
    return member == NULL || json_is_null(member) ||
           (json_is_integer(member) && json_integer_value(member) >= -1 &&
            json_integer_value(member) <= INT32_MAX);
}

static bool check_reference(json_t *reference, struct schema_failure *failure)
{
    const char *name;
    const char *subject;
    json_t *version;
    if (json_unpack(reference, "{ss ss so}", "name", &name, "subject", &subject, "version",
                    &version) != 0 ||
        *name == '\0' || strlen(name) > REGISTRY_NAME_BYTES_MAX || !is_number_or_missing(version) ||
        json_integer_value(version) == 0) {
        return schema_failure_set(
            failure, REGISTRY_INVALID_SCHEMA,
            "A reference needs a name of at most %d bytes, a subject and a version.",
            REGISTRY_NAME_BYTES_MAX);
    }
    subject = rest_subject_read(subject, failure);
    return subject != NULL && json_object_set_new(reference, "subject", json_string(subject)) == 0;
}

static bool are_strings(const json_t *array)
{
    size_t count = 0;
    while (json_is_string(json_array_get(array, count))) {
        count++;
    }
    return json_is_array(array) && count == json_array_size(array);
}

static bool is_part_of_metadata(const char *name, json_t *part)
{
    bool is_tags = strcmp(name, "tags") == 0;
    if (!is_tags && strcmp(name, "properties") != 0) {
        return strcmp(name, "sensitive") == 0 && are_strings(part);
    }
    for (void *at = json_object_iter(part); at != NULL; at = json_object_iter_next(part, at)) {
        const json_t *value = json_object_iter_value(at);
        if (is_tags ? !are_strings(value) : !json_is_string(value)) {
            return false;
        }
    }
    return json_is_object(part);
}

/* Removes the empty parts.  Clients could not read a schema with metadata of another form. */
static bool check_metadata(json_t *metadata, struct schema_failure *failure)
{
    bool is_valid = json_is_object(metadata) || rest_body_is_blank(metadata);
    for (void *at = json_object_iter(metadata); at != NULL && is_valid;) {
        const char *name = json_object_iter_key(at);
        json_t *part = json_object_iter_value(at);
        at = json_object_iter_next(metadata, at);
        if (json_object_size(part) == 0 && rest_body_is_blank(part)) {
            json_object_del(metadata, name);
        } else {
            is_valid = is_part_of_metadata(name, part);
        }
    }
    if (!is_valid) {
        return schema_failure_set(
            failure, REGISTRY_INVALID_SCHEMA,
            "Metadata may have tags as an object of string arrays, properties as an object of "
            "strings, and sensitive as a string array.");
    }
    return json_dumpb(metadata, NULL, 0, JSON_COMPACT) <= REGISTRY_METADATA_BYTES_MAX ||
           schema_failure_set(failure, REGISTRY_TOO_LARGE, "Metadata has at most %d bytes.",
                              REGISTRY_METADATA_BYTES_MAX);
}

bool rest_body_check_schema(json_t *body, struct schema_failure *failure)
{
    static const char *const unsupported[] = {"ruleSet", "schemaTagsToAdd", "schemaTagsToRemove"};
    for (size_t i = 0; i < sizeof unsupported / sizeof unsupported[0]; i++) {
        if (!rest_body_is_blank(json_object_get(body, unsupported[i]))) {
            return schema_failure_set(failure, REGISTRY_INVALID_SCHEMA,
                                      "This registry does not store %s: remove it from the schema.",
                                      unsupported[i]);
        }
    }
    if (rest_body_is_blank(json_object_get(body, "schemaType"))) {
        json_object_set_new(body, "schemaType", json_string(schema_type_name(SCHEMA_AVRO)));
    }
    json_t *references = json_object_get(body, "references");
    if (!json_is_string(json_object_get(body, "schema")) ||
        !json_is_string(json_object_get(body, "schemaType")) ||
        !(references == NULL || json_is_null(references) || json_is_array(references)) ||
        !is_number_or_missing(json_object_get(body, "id")) ||
        !is_number_or_missing(json_object_get(body, "version"))) {
        return schema_failure_set(failure, REGISTRY_INVALID_SCHEMA,
                                  "The body needs schema as a string. It may have schemaType as a "
                                  "string, references as an array, and id and version as numbers.");
    }
    if (json_array_size(references) > REGISTRY_REFERENCES_MAX) {
        return schema_failure_set(failure, REGISTRY_TOO_LARGE,
                                  "A schema has at most %d references.", REGISTRY_REFERENCES_MAX);
    }
    for (size_t i = 0; i < json_array_size(references); i++) {
        if (!check_reference(json_array_get(references, i), failure)) {
            return false;
        }
    }
    return check_metadata(json_object_get(body, "metadata"), failure);
}
