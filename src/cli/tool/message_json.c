/* SPDX-License-Identifier: Apache-2.0
 *
 * message_json.c -- see message_json.h.
 */
#include "cli/tool/message_json.h"

#include "cli/tool/json_stream.h"

#include <stdio.h>
#include <string.h>

#define PLACEHOLDER "(not UTF-8)"

struct field {
    const char *name;
    const char *base64_name;
    const char *id_name;
    const char *message_name;
    const char *guid_name;
};

static const struct field key_field = {"key", "key_base64", "key_schema_id", "key_message",
                                       "key_schema_guid"};
static const struct field value_field = {"value", "value_base64", "value_schema_id",
                                         "value_message", "value_schema_guid"};

/* ---- Writing ---- */

static void set_bytes(json_t *row, struct field field, struct message_bytes bytes,
                      struct arena *arena)
{
    json_t *text = bytes.data != NULL ? json_stringn(bytes.data, bytes.length) : json_null();
    json_object_set_new(row, field.name, text != NULL ? text : json_string(PLACEHOLDER));
    if (text == NULL) {
        bytes = message_encode(bytes, ENCODING_BASE64, arena);
        json_object_set_new(row, field.base64_name, json_stringn_nocheck(bytes.data, bytes.length));
    }
}

json_t *message_to_json(const struct message *message, struct arena *arena)
{
    json_t *row = json_pack("{si sI}", "partition", message->partition, "offset",
                            (json_int_t)message->offset);
    json_t *headers = json_array();
    set_bytes(row, key_field, message->key, arena);
    set_bytes(row, value_field, message->value, arena);
    for (size_t i = 0; i < message->header_count; i++) {
        json_t *header = json_object();
        set_bytes(header, key_field, message->headers[i].key, arena);
        set_bytes(header, value_field, message->headers[i].value, arena);
        json_array_append_new(headers, header);
    }
    json_object_set_new(row, "topic", json_string(message->topic));
    json_object_set_new(row, "timestamp", json_integer(message->timestamp_ms));
    json_object_set_new(row, "headers", headers);
    return row;
}

/* ---- Reading ---- */

struct reading {
    struct line text;
    struct arena *arena;
    char *error;
};

static bool refuse(const struct reading *reading, const char *field, const char *problem)
{
    snprintf(reading->error, MESSAGE_ERROR_BYTES, "\"%.60s\" %s", field, problem);
    return false;
}

static bool has_field(const json_t *row, struct field field)
{
    return json_object_get(row, field.name) != NULL ||
           json_object_get(row, field.base64_name) != NULL;
}

/* The functions below remove each field that they read, so that mistyped ones remain. */
static bool take_text(const struct reading *reading, json_t *row, const char *name,
                      struct message_bytes *bytes)
{
    const json_t *text = json_object_get(row, name);
    *bytes = (struct message_bytes){NULL, json_string_length(text)};
    if (json_is_string(text)) {
        bytes->data = memcpy(arena_allocate(reading->arena, bytes->length + 1),
                             json_string_value(text), bytes->length);
    } else if (text != NULL && !json_is_null(text)) {
        return refuse(reading, name, "must be a string or null");
    }
    json_object_del(row, name);
    return true;
}

static bool take_bytes(const struct reading *reading, json_t *row, struct field field,
                       struct message_bytes *bytes)
{
    struct message_bytes encoded;
    if (!take_text(reading, row, field.name, bytes) ||
        !take_text(reading, row, field.base64_name, &encoded)) {
        return false;
    }
    if (encoded.data == NULL) {
        return true;
    }
    if (bytes->data != NULL && strcmp(bytes->data, PLACEHOLDER) != 0) {
        return refuse(reading, field.name, "stands as text and as base64; keep one");
    }
    *bytes = encoded;
    return message_decode(bytes, ENCODING_BASE64, reading->arena) ||
           refuse(reading, field.base64_name, "is not base64");
}

/* The key and the value of a record may also be documents, which are sent as their text. */
static bool take_content(const struct reading *reading, json_t *row, struct field field,
                         struct message_bytes *bytes, struct message_schema *schema)
{
    if (json_object_del(row, field.id_name) == 0) {
        struct message_bytes name;
        struct message_bytes guid;
        if (!take_text(reading, row, field.message_name, &name) ||
            !take_text(reading, row, field.guid_name, &guid)) {
            return false;
        }
        *schema = (struct message_schema){
            json_stream_member(reading->text, field.id_name, reading->arena).data, name.data,
            guid.data};
    }
    const json_t *given = json_object_get(row, field.name);
    struct line text = schema->id != NULL || json_is_object(given) || json_is_array(given)
                           ? json_stream_member(reading->text, field.name, reading->arena)
                           : (struct line){0};
    if (text.data != NULL) {
        json_object_set_new(row, field.name, json_stringn_nocheck(text.data, text.length));
    }
    return take_bytes(reading, row, field, bytes);
}

static bool take_number(const struct reading *reading, json_t *row, const char *name,
                        int64_t *number)
{
    const json_t *value = json_object_get(row, name);
    if (json_is_integer(value)) {
        *number = json_integer_value(value);
    } else if (value != NULL && !json_is_null(value)) {
        return refuse(reading, name, "must be a whole number");
    }
    json_object_del(row, name);
    return true;
}

static bool check_all_taken(const struct reading *reading, json_t *row)
{
    return json_object_size(row) == 0 ||
           refuse(reading, json_object_iter_key(json_object_iter(row)), "is no field of a record");
}

static bool take_headers(const struct reading *reading, json_t *row, struct message *message)
{
    static const char form[] = "must be a list such as [{\"key\": \"a\", \"value\": \"b\"}]";
    const json_t *headers = json_object_get(row, "headers");
    if (headers != NULL && !json_is_null(headers) && !json_is_array(headers)) {
        return refuse(reading, "headers", form);
    }
    message->header_count = json_array_size(headers);
    message->headers =
        arena_allocate_array(reading->arena, message->header_count, sizeof *message->headers);
    for (size_t i = 0; i < message->header_count; i++) {
        json_t *header = json_array_get(headers, i);
        if (!take_bytes(reading, header, key_field, &message->headers[i].key) ||
            !take_bytes(reading, header, value_field, &message->headers[i].value) ||
            !check_all_taken(reading, header)) {
            return false;
        }
        if (message->headers[i].key.data == NULL) {
            return refuse(reading, "headers", form);
        }
    }
    json_object_del(row, "headers");
    return true;
}

static bool take_message(const struct reading *reading, json_t *row, struct message *message)
{
    struct message_bytes topic;
    int64_t partition = MESSAGE_ANY_PARTITION;
    *message = (struct message){.timestamp_ms = MESSAGE_NOW};
    if (!has_field(row, value_field)) {
        return refuse(reading, "value", "is missing; a tombstone has the value null");
    }
    if (!take_text(reading, row, "topic", &topic) ||
        !take_number(reading, row, "partition", &partition) ||
        !take_number(reading, row, "offset", &message->offset) ||
        !take_number(reading, row, "timestamp", &message->timestamp_ms)) {
        return false;
    }
    if (partition < MESSAGE_ANY_PARTITION || partition >= INT32_MAX) {
        return refuse(reading, "partition", "is out of range");
    }
    if (topic.data != NULL && strlen(topic.data) != topic.length) {
        return refuse(reading, "topic", "is no name of a topic");
    }
    message->topic = topic.data;
    message->partition = (int32_t)partition;
    return take_content(reading, row, key_field, &message->key, &message->key_schema) &&
           take_content(reading, row, value_field, &message->value, &message->value_schema) &&
           take_headers(reading, row, message) && check_all_taken(reading, row);
}

/* A document may have integers beyond 64 bits.  All numbers then become reals, and the record's own
 * are read again. */
static json_t *load_record(struct line line, struct arena *arena, json_error_t *problem)
{
    static const char *const numbers[] = {"partition", "offset", "timestamp"};
    const size_t flags = JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES;
    json_t *row = json_loadb(line.data, line.length, flags, problem);
    if (row != NULL || json_error_code(problem) != json_error_numeric_overflow) {
        return row;
    }
    row = json_loadb(line.data, line.length, flags | JSON_DECODE_INT_AS_REAL, problem);
    for (size_t i = 0; json_is_object(row) && i < sizeof numbers / sizeof *numbers; i++) {
        struct line text = json_stream_member(line, numbers[i], arena);
        if (text.data != NULL) {
            json_object_set_new(row, numbers[i],
                                json_loadb(text.data, text.length, JSON_DECODE_ANY, NULL));
        }
    }
    return row;
}

bool message_from_json(struct message *message, struct line line, struct arena *arena,
                       char error[MESSAGE_ERROR_BYTES])
{
    json_error_t problem;
    json_t *row = load_record(line, arena, &problem);
    bool is_good = json_is_object(row);
    if (is_good) {
        is_good = take_message(&(struct reading){line, arena, error}, row, message);
    } else {
        snprintf(error, MESSAGE_ERROR_BYTES, "each record must be a JSON object: %s",
                 row == NULL ? problem.text : "this is a list");
    }
    json_decref(row);
    return is_good;
}

bool message_json_is_exported(struct line line)
{
    static const char start[] = "{\"partition\":";
    json_t *row = json_loadb(line.data, line.length, JSON_ALLOW_NUL, NULL);
    if (row == NULL) {
        return line_is_utf16(line) ||
               (line.length >= strlen(start) && memcmp(line.data, start, strlen(start)) == 0);
    }
    bool has_place =
        json_object_get(row, "partition") != NULL && json_object_get(row, "offset") != NULL;
    bool has_rest = json_object_get(row, "topic") != NULL &&
                    json_object_get(row, "timestamp") != NULL &&
                    json_is_array(json_object_get(row, "headers"));
    bool is_exported =
        (has_place || has_rest) && has_field(row, key_field) && has_field(row, value_field);
    json_decref(row);
    return is_exported;
}

static bool is_placeholder(struct message_bytes bytes)
{
    return bytes.length == strlen(PLACEHOLDER) &&
           memcmp(bytes.data, PLACEHOLDER, bytes.length) == 0;
}

bool message_json_lacks_bytes(const struct message *message)
{
    return message->timestamp_ms == MESSAGE_NOW &&
           (is_placeholder(message->key) || is_placeholder(message->value));
}
