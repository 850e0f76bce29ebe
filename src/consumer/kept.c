/* SPDX-License-Identifier: Apache-2.0
 *
 * kept.c -- the kept layer of all but classic groups: the newest record of each key, as
 * bytes.
 *
 * Only a new coordinator decodes the values.  So the order of the records does not matter, and a
 * compacted log gives the same groups as the whole one.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "consumer/consumer_private.h"
#include "wire/batch.h"
#include "wire/modern_group_key.h"
#include "wire/modern_named_key.h"

#include <string.h>

static bool has_group_key(const struct consumer_table *table, int type)
{
    const struct group_kind *kind = group_kind_of_record(table, type);
    return kind != NULL && (kind->group_keys >> type & 1) != 0;
}

static bool has_named_key(const struct consumer_table *table, int type)
{
    return group_kind_of_record(table, type) != NULL && !has_group_key(table, type);
}

void kept_record_write_key(const struct consumer_group *group, int16_t type,
                           struct wire_string name, struct wire_writer *key)
{
    struct wire_string id = consumer_text_view(&group->id);
    wire_writer_init(key, 128);
    wire_write_int16(key, type);
    if (has_group_key(group->table, type)) {
        modern_group_key_record_encode(&(struct modern_group_key_record){id}, 0, key);
    } else {
        modern_named_key_record_encode(&(struct modern_named_key_record){id, name}, 0, key);
    }
}

static bool read_key(const struct consumer_table *table, int16_t type, struct wire_cursor *cursor,
                     struct modern_named_key_record *key)
{
    struct modern_group_key_record plain;
    if (has_group_key(table, type) && modern_group_key_record_decode(&plain, 0, cursor)) {
        *key = (struct modern_named_key_record){.group_id = plain.group_id};
    } else if (!has_named_key(table, type) || !modern_named_key_record_decode(key, 0, cursor)) {
        return false;
    }
    return key->group_id.length > 0 && wire_expect_end(cursor);
}

static void keep(struct consumer_group *group, int16_t type, int32_t name_length,
                 const struct wire_record *record)
{
    size_t key_length = (size_t)record->key.length;
    size_t value_length = (size_t)record->value.length;
    struct kept_record *kept = memory_allocate(sizeof *kept + key_length + value_length);
    uint8_t *value = kept->bytes + key_length;
    kept->type = type;
    kept->name = (struct wire_string){(const char *)value - name_length, name_length};
    kept->value = (struct wire_bytes){value, record->value.length};
    kept->key_length = record->key.length;
    memcpy(kept->bytes, record->key.data, key_length);
    memcpy(value, record->value.data, value_length);
    map_put_bytes(&group->kept_records, kept->bytes, key_length, kept);
}

bool kept_record_apply(struct consumer_table *table, int16_t type, struct wire_cursor *key,
                       const struct wire_record *record)
{
    struct modern_named_key_record named;
    if (!read_key(table, type, key, &named) || record->value.length == 0) {
        return false;
    }
    struct consumer_group *group = consumer_group_find(table, named.group_id);
    if (group == NULL) {
        group = consumer_group_make(table, named.group_id);
    }
    memory_free(map_take_bytes(&group->kept_records, record->key.data, (size_t)record->key.length));
    if (record->value.length > 0) {
        keep(group, type, named.name.length, record);
    }
    (void)consumer_group_drop_if_idle(group);
    return true;
}

const struct kept_record *kept_record_find(const struct consumer_group *group, int16_t type,
                                           struct wire_string name)
{
    struct wire_writer key;
    kept_record_write_key(group, type, name, &key);
    const struct kept_record *kept =
        map_get_bytes(&group->kept_records, key.buf->data, wire_writer_length(&key));
    wire_writer_free(&key);
    return kept;
}

void kept_record_open(const struct consumer_group *group, int16_t type, struct wire_string name,
                      struct arena *arena, struct wire_cursor *cursor)
{
    const struct kept_record *kept = kept_record_find(group, type, name);
    struct wire_bytes value =
        kept != NULL ? kept->value : (struct wire_bytes){(const uint8_t *)"", 0};
    wire_cursor_init(cursor, value.data, (size_t)value.length, arena);
    if (wire_read_int16(cursor) != MODERN_RECORD_VERSION) {
        wire_fail(cursor, "a version that is not known");
    }
}

void kept_records_clear(struct consumer_group *group)
{
    map_free_with_values(&group->kept_records);
}

/* ---- Writing the difference to the live layer ---- */

/* The journal drops a batch beyond the limit, so further records would only take memory. */
static bool is_too_large(const struct consumer_group *group, const struct wire_batch_writer *batch)
{
    return wire_writer_length(&batch->writer) > group->table->limits.record_bytes_max;
}

void kept_record_write(const struct consumer_group *group, int16_t type, struct wire_string name,
                       struct wire_writer *value, struct wire_batch_writer *batch)
{
    if (is_too_large(group, batch)) {
        wire_writer_free(value);
        return;
    }
    size_t length = wire_writer_length(value);
    struct wire_writer key;
    kept_record_write_key(group, type, name, &key);
    size_t key_length = wire_writer_length(&key);
    const struct kept_record *kept = map_get_bytes(&group->kept_records, key.buf->data, key_length);
    if (kept == NULL || (size_t)kept->value.length != length ||
        memcmp(kept->value.data, value->buf->data, length) != 0) {
        wire_batch_writer_add(batch, key.buf->data, (int32_t)key_length, value->buf->data,
                              (int32_t)length);
    }
    wire_writer_free(&key);
    wire_writer_free(value);
}

static void delete_unless_live(const struct consumer_group *group, const struct kept_record *kept,
                               struct wire_batch_writer *batch)
{
    bool is_live =
        group_kind_has_record(group->kind, kept->type) && group->kind->is_live(group, kept);
    if (!is_live && !is_too_large(group, batch)) {
        wire_batch_writer_add(batch, kept->bytes, kept->key_length, NULL, -1);
    }
}

void kept_records_write_tombstones(const struct consumer_group *group,
                                   struct wire_batch_writer *batch)
{
    size_t position = 0;
    const struct kept_record *kept;
    while ((kept = map_next(&group->kept_records, &position)) != NULL) {
        delete_unless_live(group, kept, batch);
    }
}

void kept_records_write_tombstones_of(const struct consumer_group *group, struct wire_string name,
                                      struct wire_batch_writer *batch)
{
    int16_t type = 0;
    for (uint32_t types = group->kind->named_keys; types != 0; types >>= 1, type++) {
        const struct kept_record *kept =
            (types & 1) != 0 ? kept_record_find(group, type, name) : NULL;
        if (kept != NULL) {
            delete_unless_live(group, kept, batch);
        }
    }
}
