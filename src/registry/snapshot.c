/* SPDX-License-Identifier: Apache-2.0
 *
 * snapshot.c -- writes the registry's table as bytes, and restores it.
 *
 * The bytes are the version of the format, the count of ids, each id with its content and its
 * versions, the count of subjects, and each subject with its settings.  Version 0 is still read; it
 * lacks the reserved id, metadata, owners and options.
 */
#include "registry/table_private.h"

#define SNAPSHOT_VERSION 1

static void write_string(struct wire_writer *writer, struct wire_string string)
{
    wire_write_int32(writer, string.length);
    wire_write_raw(writer, string.data, wire_string_bytes(string));
}

static void write_content(struct wire_writer *writer, const registry_content *content)
{
    write_string(writer, (struct wire_string){(const char *)content->metadata.data,
                                              content->metadata.length});
    write_string(writer,
                 (struct wire_string){(const char *)content->text.data, content->text.length});
    wire_write_int32(writer, content->references_count);
    for (int32_t i = 0; i < content->references_count; i++) {
        write_string(writer, content->references[i].name);
        write_string(writer, content->references[i].subject);
        wire_write_int32(writer, content->references[i].version);
    }
}

struct buf *registry_snapshot_write(const struct registry_table *table)
{
    struct wire_writer writer;
    wire_writer_init(&writer, 4096);
    wire_write_int16(&writer, SNAPSHOT_VERSION);
    wire_write_int32(&writer, table->reserved_id);
    wire_write_int32(&writer, (int32_t)table->indexes[INDEX_IDS].count);
    const struct registry_place start = {0};
    const struct registry_entry *use = registry_seek(table, INDEX_USES, start);
    for (const struct registry_entry *id = registry_seek(table, INDEX_IDS, start); id != NULL;
         id = registry_next(table, INDEX_IDS, id)) {
        const struct registry_schema *schema = id->schema;
        wire_write_int32(&writer, id->place.id);
        wire_write_uuid(&writer, &schema->guid);
        write_string(&writer, wire_string_from(schema->type));
        wire_write_uint32(&writer, schema->version_count);
        if (schema->content != NULL) {
            write_content(&writer, schema->content);
        }
        for (; use != NULL && use->schema == schema; use = registry_next(table, INDEX_USES, use)) {
            write_string(&writer, use->place.name);
            wire_write_int32(&writer, use->place.version);
            bool are_all_live = schema->live_count == schema->version_count;
            wire_write_bool(&writer, are_all_live || registry_is_live(table, use));
            write_string(&writer, registry_owner_of(registry_version_find(
                                      table, INDEX_VERSIONS, use->place.name, use->place.version)));
        }
    }
    wire_write_int32(&writer, (int32_t)table->indexes[INDEX_SUBJECTS].count);
    for (const struct registry_entry *entry = registry_seek(table, INDEX_SUBJECTS, start);
         entry != NULL; entry = registry_next(table, INDEX_SUBJECTS, entry)) {
        write_string(&writer, entry->place.name);
        for (int i = 0; i < REGISTRY_OPTIONS; i++) {
            const char *option = ((const struct registry_subject *)entry)->options[i];
            write_string(&writer, wire_string_or_empty(wire_string_from(option)));
        }
        for (int i = 0; i < REGISTRY_SETTINGS; i++) {
            const char *setting = ((const struct registry_subject *)entry)->settings[i];
            write_string(&writer, wire_string_or_empty(wire_string_from(setting)));
        }
    }
    return wire_writer_take(&writer);
}

/* Returns the empty string after an error. */
static struct wire_string read_string(struct wire_cursor *cursor)
{
    uint32_t length = wire_read_uint32(cursor);
    const char *data = (const char *)wire_read_raw(cursor, length);
    return cursor->error == NULL ? (struct wire_string){data, (int32_t)length}
                                 : wire_string_from("");
}

static bool read_content(struct wire_cursor *cursor, registry_content *content, bool is_extended)
{
    if (is_extended) {
        struct wire_string metadata = read_string(cursor);
        content->metadata = (struct wire_bytes){(const uint8_t *)metadata.data, metadata.length};
    }
    struct wire_string text = read_string(cursor);
    content->text = (struct wire_bytes){(const uint8_t *)text.data, text.length};
    content->references_count = wire_read_int32(cursor);
    for (int32_t i = 0; i < content->references_count && i < REGISTRY_REFERENCES_MAX; i++) {
        content->references[i].name = read_string(cursor);
        content->references[i].subject = read_string(cursor);
        content->references[i].version = wire_read_int32(cursor);
    }
    return registry_content_is_valid(content);
}

static bool restore_id(struct registry_table *table, struct wire_cursor *cursor, bool is_extended)
{
    registry_reference references[REGISTRY_REFERENCES_MAX];
    struct registry_record record = {.kind = REGISTRY_RECORD_USED_ID,
                                     .content.references = references};
    record.id = wire_read_int32(cursor);
    record.guid = wire_read_uuid(cursor);
    record.content.type = read_string(cursor);
    uint32_t version_count = wire_read_uint32(cursor);
    if (record.id <= 0 || registry_type_find(record.content.type) == NULL ||
        (version_count > 0 && !read_content(cursor, &record.content, is_extended))) {
        return false;
    }
    registry_take(table, &record);
    record.kind = REGISTRY_RECORD_SCHEMA;
    for (uint32_t i = 0; i < version_count; i++) {
        record.subject = read_string(cursor);
        record.version = wire_read_int32(cursor);
        record.is_deleted = !wire_read_bool(cursor);
        record.owner = is_extended ? read_string(cursor) : wire_string_from("");
        if (!registry_name_is_valid(record.subject) || record.version <= 0 ||
            (record.owner.length > 0 && !registry_name_is_valid(record.owner))) {
            return false;
        }
        registry_take(table, &record);
    }
    return true;
}

static bool restore_settings(struct registry_table *table, struct wire_cursor *cursor,
                             bool is_extended)
{
    struct registry_record record = {.subject = read_string(cursor)};
    bool is_valid = record.subject.length == 0 || registry_name_is_valid(record.subject);
    for (enum registry_option i = 0; is_valid && is_extended && i < REGISTRY_OPTIONS; i++) {
        struct wire_string name = read_string(cursor);
        record.options[i] = registry_option_find(i, name);
        is_valid = record.options[i] != NULL || name.length == 0;
    }
    for (; is_valid && record.kind < REGISTRY_SETTINGS; record.kind++) {
        struct wire_string name = read_string(cursor);
        record.setting = registry_setting_find(record.kind, name);
        is_valid = record.setting != NULL || name.length == 0;
        registry_take(table, &record);
    }
    return is_valid && cursor->error == NULL;
}

bool registry_snapshot_restore(struct registry_table *table, const uint8_t *content, size_t length)
{
    registry_table_clear(table);
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, content, length, NULL);
    int16_t version = wire_read_int16(&cursor);
    bool is_extended = version == SNAPSHOT_VERSION;
    table->reserved_id = is_extended ? wire_read_int32(&cursor) : 0;
    bool is_valid = (is_extended || version == 0) && table->reserved_id >= 0;
    for (uint32_t count = wire_read_uint32(&cursor); is_valid && count > 0; count--) {
        is_valid = restore_id(table, &cursor, is_extended);
    }
    for (uint32_t count = wire_read_uint32(&cursor); is_valid && count > 0; count--) {
        is_valid = restore_settings(table, &cursor, is_extended);
    }
    if (!is_valid || !wire_expect_end(&cursor)) {
        registry_table_clear(table);
        return false;
    }
    return true;
}
