/* SPDX-License-Identifier: Apache-2.0
 *
 * modern_kept.c -- the kept layer of modern groups: the newest record of each key, as bytes.
 *
 * Only a new coordinator decodes the values.  So the order of the records does not matter, and a
 * compacted log gives the same groups as the whole one.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "consumer/modern_private.h"
#include "wire/batch.h"
#include "wire/modern_group_key.h"
#include "wire/modern_named_key.h"

#include <string.h>

static bool has_group_key(int type)
{
    return type == MODERN_RECORD_EPOCH || type == MODERN_RECORD_TARGET_EPOCH;
}

static bool has_named_key(int type)
{
    return type == MODERN_RECORD_MEMBER || type == MODERN_RECORD_TARGET ||
           type == MODERN_RECORD_CURRENT || type == MODERN_RECORD_PATTERN;
}

void modern_write_key(const struct consumer_group *group, enum modern_record_type type,
                      struct wire_string name, struct wire_writer *key)
{
    struct wire_string id = consumer_text_view(&group->id);
    wire_writer_init(key, 128);
    wire_write_int16(key, (int16_t)type);
    if (has_group_key((int)type)) {
        modern_group_key_record_encode(&(struct modern_group_key_record){id}, 0, key);
    } else {
        modern_named_key_record_encode(&(struct modern_named_key_record){id, name}, 0, key);
    }
}

static bool read_key(int16_t type, struct wire_cursor *cursor, struct modern_named_key_record *key)
{
    struct modern_group_key_record plain;
    if (has_group_key(type) && modern_group_key_record_decode(&plain, 0, cursor)) {
        *key = (struct modern_named_key_record){.group_id = plain.group_id};
    } else if (!has_named_key(type) || !modern_named_key_record_decode(key, 0, cursor)) {
        return false;
    }
    return wire_expect_end(cursor);
}

static void keep(struct consumer_group *group, int16_t type, int32_t name_length,
                 const struct wire_record *record)
{
    size_t key_length = (size_t)record->key.length;
    size_t value_length = (size_t)record->value.length;
    struct modern_kept *kept = memory_allocate(sizeof *kept + key_length + value_length);
    uint8_t *value = kept->bytes + key_length;
    kept->type = (enum modern_record_type)type;
    kept->name = (struct wire_string){(const char *)value - name_length, name_length};
    kept->value = (struct wire_bytes){value, record->value.length};
    kept->key_length = record->key.length;
    memcpy(kept->bytes, record->key.data, key_length);
    memcpy(value, record->value.data, value_length);
    map_put_bytes(&group->modern_kept, kept->bytes, key_length, kept);
}

bool modern_kept_apply(struct consumer_table *table, int16_t type, struct wire_cursor *key,
                       const struct wire_record *record)
{
    struct modern_named_key_record named;
    if (!read_key(type, key, &named) || record->value.length == 0) {
        return false;
    }
    struct consumer_group *group = consumer_group_find(table, named.group_id);
    if (group == NULL) {
        group = consumer_group_make(table, named.group_id);
    }
    memory_free(map_take_bytes(&group->modern_kept, record->key.data, (size_t)record->key.length));
    if (record->value.length > 0) {
        keep(group, type, named.name.length, record);
    }
    (void)consumer_group_drop_if_idle(group);
    return true;
}

const struct modern_kept *modern_kept_find(const struct consumer_group *group,
                                           enum modern_record_type type, struct wire_string name)
{
    struct wire_writer key;
    modern_write_key(group, type, name, &key);
    const struct modern_kept *kept =
        map_get_bytes(&group->modern_kept, key.buf->data, wire_writer_length(&key));
    wire_writer_free(&key);
    return kept;
}

void modern_kept_clear(struct consumer_group *group)
{
    map_free_with_values(&group->modern_kept);
}
