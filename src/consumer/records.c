/* SPDX-License-Identifier: Apache-2.0
 *
 * records.c -- encodes groups as records of __consumer_offsets.  They have Kafka's own formats,
 * which tools that read the topic understand: keys and values begin with their version, and a null
 * value is a tombstone.
 *
 * This module writes metadata in version 3, and offsets in version 4, which has the topic's id.  It
 * reads all versions.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "consumer/consumer_private.h"
#include "consumer/pending.h"
#include "wire/batch.h"
#include "wire/group_metadata_key.h"
#include "wire/group_metadata_value.h"
#include "wire/marker.h"
#include "wire/offset_commit_key.h"
#include "wire/offset_commit_value.h"

#define METADATA_KEY_VERSION 2
#define METADATA_VALUE_VERSION 3
#define OFFSET_KEY_VERSION 1
#define OFFSET_VALUE_VERSION 4 /* the first with a topic id */
#define OFFSET_VALUE_VERSION_WITHOUT_ID 3
#define OFFSET_VALUE_VERSION_WITH_EXPIRY 1
/* Maximum memory for the members of a decoded metadata record. */
#define DECODED_BYTES_MAX (256u << 20)

/* ---- Writing ---- */

static void add(struct wire_batch_writer *batch, struct wire_writer *key, struct wire_writer *value)
{
    wire_batch_writer_add(batch, key->buf->data, (int32_t)wire_writer_length(key),
                          value != NULL ? value->buf->data : NULL,
                          value != NULL ? (int32_t)wire_writer_length(value) : -1);
    wire_writer_free(key);
    if (value != NULL) {
        wire_writer_free(value);
    }
}

static void write_metadata_key(const struct consumer_group *group, struct wire_writer *key)
{
    struct group_metadata_key_record record;
    group_metadata_key_record_init(&record);
    record.group = consumer_text_view(&group->id);
    wire_writer_init(key, 64);
    wire_write_int16(key, METADATA_KEY_VERSION);
    group_metadata_key_record_encode(&record, METADATA_KEY_VERSION, key);
}

static struct wire_bytes at_least_empty(const struct consumer_text *text)
{
    return (struct wire_bytes){(const uint8_t *)text->data, text->length > 0 ? text->length : 0};
}

static struct wire_string never_null(const struct consumer_text *text)
{
    return (struct wire_string){text->length > 0 ? text->data : "",
                                text->length > 0 ? text->length : 0};
}

static void describe_member(const struct consumer_group *group,
                            const struct consumer_member *member,
                            struct group_metadata_value_record_member_metadata *described)
{
    group_metadata_value_record_member_metadata_init(described);
    described->member_id = consumer_text_view(&member->id);
    described->group_instance_id = consumer_text_view(&member->instance_id);
    described->client_id = never_null(&member->client_id);
    described->client_host = never_null(&member->client_host);
    described->rebalance_timeout = member->rebalance_timeout_ms;
    described->session_timeout = member->session_timeout_ms;
    described->subscription = at_least_empty(consumer_member_metadata(member, &group->protocol));
    described->assignment = at_least_empty(&member->assignment);
}

static void add_metadata(struct consumer_group *group,
                         const struct group_metadata_value_record *record,
                         struct wire_batch_writer *batch)
{
    struct wire_writer key;
    struct wire_writer value;
    write_metadata_key(group, &key);
    wire_writer_init(&value, 256);
    wire_write_int16(&value, METADATA_VALUE_VERSION);
    group_metadata_value_record_encode(record, METADATA_VALUE_VERSION, &value);
    if (wire_writer_length(&value) < group->table->limits.record_bytes_max) {
        consumer_text_set(&group->sent_value, value.buf->data, (int32_t)wire_writer_length(&value));
    }
    add(batch, &key, &value);
}

void consumer_write_metadata(struct consumer_group *group, struct wire_batch_writer *batch)
{
    struct group_metadata_value_record record;
    group_metadata_value_record_init(&record);
    record.protocol_type = never_null(&group->protocol_type);
    record.generation = group->generation;
    record.protocol = consumer_text_view(&group->protocol);
    record.leader = group->leader != NULL ? consumer_text_view(&group->leader->id)
                                          : (struct wire_string){NULL, -1};
    record.current_state_timestamp = group->state_since_ms;
    record.members = memory_allocate((size_t)group->member_count * sizeof(record.members[0]));
    list_for_each(&group->members, node)
    {
        describe_member(group, container_of(node, struct consumer_member, node),
                        &record.members[record.members_count++]);
    }
    add_metadata(group, &record, batch);
    memory_free(record.members);
}

void consumer_write_kept_metadata(const struct consumer_group *group,
                                  struct wire_batch_writer *batch)
{
    struct wire_writer key;
    write_metadata_key(group, &key);
    wire_batch_writer_add(batch, key.buf->data, (int32_t)wire_writer_length(&key),
                          group->kept_value.data, group->kept_value.length);
    wire_writer_free(&key);
}

void consumer_write_metadata_tombstone(const struct consumer_group *group,
                                       struct wire_batch_writer *batch)
{
    struct wire_writer key;
    write_metadata_key(group, &key);
    add(batch, &key, NULL);
}

static void write_offset_key(const struct consumer_group *group, struct wire_string topic,
                             int32_t partition, struct wire_writer *key)
{
    struct offset_commit_key_record record;
    offset_commit_key_record_init(&record);
    record.group = consumer_text_view(&group->id);
    record.topic = topic;
    record.partition = partition;
    wire_writer_init(key, 64);
    wire_write_int16(key, OFFSET_KEY_VERSION);
    offset_commit_key_record_encode(&record, OFFSET_KEY_VERSION, key);
}

static void add_offset(struct wire_writer *key, const struct offset_commit_value_record *record,
                       int16_t version, struct wire_batch_writer *batch)
{
    struct wire_writer value;
    wire_writer_init(&value, 64);
    wire_write_int16(&value, version);
    offset_commit_value_record_encode(record, version, &value);
    add(batch, key, &value);
}

void consumer_write_offset(const struct consumer_group *group, const struct consumer_offset *offset,
                           int64_t commit_ms, struct wire_batch_writer *batch)
{
    struct offset_commit_value_record record;
    offset_commit_value_record_init(&record);
    record.offset = offset->offset;
    record.leader_epoch = offset->leader_epoch;
    record.metadata = offset->metadata.length >= 0 ? offset->metadata : (struct wire_string){"", 0};
    record.commit_timestamp = commit_ms;
    record.topic_id = offset->topic_id;
    struct wire_writer key;
    write_offset_key(group, offset->topic, offset->partition, &key);
    add_offset(&key, &record, OFFSET_VALUE_VERSION, batch);
}

static int16_t version_of(const struct kept_offset *kept, const struct uuid *topic_id)
{
    if (kept->expire_ms >= 0) {
        return OFFSET_VALUE_VERSION_WITH_EXPIRY; /* version 1 has no leader epoch and no topic id to
                                                    lose */
    }
    return uuid_is_zero(topic_id) ? OFFSET_VALUE_VERSION_WITHOUT_ID : OFFSET_VALUE_VERSION;
}

void consumer_write_kept_offset(const struct consumer_group *group, const struct kept_offset *kept,
                                const struct uuid *topic_id, struct wire_batch_writer *batch)
{
    struct offset_commit_value_record record;
    offset_commit_value_record_init(&record);
    record.offset = kept->offset;
    record.leader_epoch = kept->leader_epoch;
    record.metadata = kept_offset_metadata(kept);
    record.commit_timestamp = kept->commit_ms;
    record.expire_timestamp = kept->expire_ms;
    record.topic_id = *topic_id;
    struct wire_writer key;
    write_offset_key(group, kept_offset_topic(kept), kept->partition, &key);
    add_offset(&key, &record, version_of(kept, topic_id), batch);
}

void consumer_write_offset_tombstone(const struct consumer_group *group,
                                     const struct kept_offset *offset,
                                     struct wire_batch_writer *batch)
{
    struct wire_writer key;
    write_offset_key(group, kept_offset_topic(offset), offset->partition, &key);
    add(batch, &key, NULL);
}

/* ---- Applying ---- */

static struct consumer_group *find_or_make(struct consumer_table *table, struct wire_string id)
{
    struct consumer_group *group = consumer_group_find(table, id);
    return group != NULL ? group : consumer_group_make(table, id);
}

static bool apply_metadata(struct consumer_table *table, struct wire_cursor *key,
                           const struct wire_record *record)
{
    struct group_metadata_key_record named;
    if (!group_metadata_key_record_decode(&named, METADATA_KEY_VERSION, key) ||
        named.group.length < 0) {
        return false;
    }
    if (record->value.length >= 0) {
        struct consumer_group *group = find_or_make(table, named.group);
        consumer_text_set(&group->kept_value, record->value.data, record->value.length);
        if (consumer_text_equal(&group->sent_value, record->value.data, record->value.length)) {
            consumer_text_free(&group->sent_value);
        }
        return true;
    }
    struct consumer_group *group = consumer_group_find(table, named.group);
    if (group != NULL) {
        consumer_text_free(&group->kept_value);
        (void)consumer_group_drop_if_idle(group);
    }
    return true;
}

static bool read_offset(const struct wire_record *record, struct kept_offset *fields,
                        struct wire_string *metadata)
{
    struct offset_commit_value_record value;
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, record->value.data, (size_t)record->value.length, NULL);
    int16_t version = wire_read_int16(&cursor);
    if (version < OFFSET_COMMIT_VALUE_VERSION_MIN || version > OFFSET_COMMIT_VALUE_VERSION_MAX ||
        !offset_commit_value_record_decode(&value, version, &cursor)) {
        return false;
    }
    fields->offset = value.offset;
    fields->leader_epoch = value.leader_epoch;
    fields->commit_ms = value.commit_timestamp;
    fields->expire_ms = value.expire_timestamp;
    fields->topic_id = value.topic_id;
    *metadata = value.metadata;
    return true;
}

static bool apply_offset(struct consumer_table *table, int16_t version, struct wire_cursor *key,
                         const struct wire_batch *batch, const struct wire_record *record)
{
    struct offset_commit_key_record named;
    if (!offset_commit_key_record_decode(&named, version, key) || named.group.length < 0) {
        return false;
    }
    if (record->value.length >= 0) {
        struct kept_offset fields = {.log_order = ++table->offsets_applied};
        struct wire_string metadata;
        if (!read_offset(record, &fields, &metadata)) {
            return false;
        }
        struct kept_offset *kept = kept_offset_new(named.topic, named.partition, &fields, metadata);
        if (wire_batch_is_transactional(batch)) {
            pending_keep(find_or_make(table, named.group), batch->producer_id, kept);
        } else {
            consumer_offset_keep(find_or_make(table, named.group), kept);
        }
        return true;
    }
    struct consumer_group *group = consumer_group_find(table, named.group);
    if (group != NULL) {
        consumer_offset_forget(group, named.topic, named.partition);
        pending_forget(group, named.topic, named.partition);
        (void)consumer_group_drop_if_idle(group);
    }
    return true;
}

static bool apply_record(struct consumer_table *table, const struct wire_batch *batch,
                         const struct wire_record *record)
{
    if (record->key.length < 2) {
        return false;
    }
    struct wire_cursor key;
    wire_cursor_init(&key, record->key.data, (size_t)record->key.length, NULL);
    int16_t version = wire_read_int16(&key);
    if (version == METADATA_KEY_VERSION) {
        return apply_metadata(table, &key, record);
    }
    if (version >= OFFSET_COMMIT_KEY_VERSION_MIN && version <= OFFSET_COMMIT_KEY_VERSION_MAX) {
        return apply_offset(table, version, &key, batch, record);
    }
    return kept_record_apply(table, version, &key, record);
}

void consumer_table_apply(struct consumer_table *table, const uint8_t *data, size_t length)
{
    struct wire_batch batch;
    bool is_batch = wire_batch_read(&batch, data, length);
    require(is_batch && batch.data != NULL);
    if (wire_batch_is_control(&batch)) {
        struct wire_marker marker;
        if (wire_marker_read(&marker, &batch)) {
            pending_end_transaction(table, marker.producer_id, marker.is_commit);
        }
        return;
    }
    struct wire_record_reader *reader = wire_record_reader_open(&batch, SIZE_MAX);
    struct wire_record record;
    while (wire_record_reader_next(reader, &record)) {
        table->records_unknown += !apply_record(table, &batch, &record);
    }
    /* A client may have produced a batch that cannot be decompressed.  Every replica skips it. */
    table->records_unknown += wire_record_reader_error(reader) != NULL;
    wire_record_reader_close(reader);
}

/* ---- Correcting the stored members ---- */

static bool read_metadata(const struct consumer_text *value, struct arena *arena,
                          struct group_metadata_value_record *record)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, (const uint8_t *)value->data, (size_t)value->length, arena);
    int16_t version = wire_read_int16(&cursor);
    return version >= GROUP_METADATA_VALUE_VERSION_MIN &&
           version <= GROUP_METADATA_VALUE_VERSION_MAX &&
           group_metadata_value_record_decode(record, version, &cursor);
}

/* Returns true when a member of the record has another id by now, or is gone.  After a departure
 * the record names no leader, which makes the next coordinator begin a rebalance. */
static bool update_ids(const struct consumer_group *group,
                       struct group_metadata_value_record *record)
{
    bool has_changed = false;
    int32_t count = 0;
    for (int32_t i = 0; i < record->members_count; i++) {
        struct wire_string *id = &record->members[i].member_id;
        const struct consumer_member *holder =
            consumer_member_static(group, record->members[i].group_instance_id);
        if (holder != NULL && !wire_string_same(consumer_text_view(&holder->id), *id)) {
            bool is_leader = wire_string_same(record->leader, *id);
            *id = consumer_text_view(&holder->id);
            record->leader = is_leader ? *id : record->leader;
            has_changed = true;
        }
        if (consumer_member_find(group, *id) != NULL) {
            record->members[count++] = record->members[i];
        }
    }
    if (count == record->members_count) {
        return has_changed;
    }
    record->members_count = count;
    record->leader = wire_string_from(NULL);
    record->protocol = count > 0 ? record->protocol : wire_string_from(NULL);
    record->current_state_timestamp =
        group->table->wall_ms; /* offsets of an empty group age from it */
    return true;
}

/* Begins with the last record that was given to the log, so as not to undo it.  While that record
 * is not committed it may still fail, so this function then writes even without a change. */
bool consumer_write_present_ids(struct consumer_group *group, struct wire_batch_writer *batch)
{
    bool is_unsure = group->sent_value.length >= 0;
    const struct consumer_text *newest = is_unsure ? &group->sent_value : &group->kept_value;
    if (newest->length < 0) {
        return false;
    }
    struct arena arena;
    struct group_metadata_value_record record;
    arena_init(&arena, DECODED_BYTES_MAX);
    bool is_needed =
        read_metadata(newest, &arena, &record) && (update_ids(group, &record) || is_unsure);
    if (is_needed) {
        add_metadata(group, &record, batch);
    }
    arena_free(&arena);
    return is_needed;
}

/* ---- Restoring a group from its record ---- */

static void revive_member(struct consumer_group *group,
                          const struct group_metadata_value_record_member_metadata *kept)
{
    struct consumer_protocol protocol = {consumer_text_view(&group->protocol), kept->subscription};
    struct consumer_join join = {.instance_id = kept->group_instance_id,
                                 .client_id = kept->client_id,
                                 .client_host = kept->client_host,
                                 .protocols = &protocol,
                                 .protocol_count = 1,
                                 .session_timeout_ms = kept->session_timeout,
                                 .rebalance_timeout_ms = kept->rebalance_timeout >= 0
                                                             ? kept->rebalance_timeout
                                                             : kept->session_timeout};
    struct consumer_member *member = consumer_member_new(group, &join, kept->member_id);
    consumer_text_set(&member->assignment, kept->assignment.data,
                      kept->assignment.length > 0 ? kept->assignment.length : 0);
    member->is_new = false;
    member->has_synced = true;
}

static bool makes_sense(const struct consumer_group *group,
                        const struct group_metadata_value_record_member_metadata *kept)
{
    bool is_static = kept->group_instance_id.length > 0;
    return kept->member_id.length > 0 && consumer_member_find(group, kept->member_id) == NULL &&
           kept->group_instance_id.length != 0 && kept->session_timeout >= 0 &&
           (!is_static || consumer_member_static(group, kept->group_instance_id) == NULL);
}

static bool revive(struct consumer_group *group, const struct group_metadata_value_record *record)
{
    group->generation = record->generation;
    consumer_text_set(&group->protocol_type, record->protocol_type.data,
                      record->protocol_type.length);
    consumer_text_set(&group->protocol, record->protocol.data, record->protocol.length);
    bool is_whole = true;
    for (int32_t i = 0; i < record->members_count; i++) {
        if (record->protocol.length >= 0 && makes_sense(group, &record->members[i])) {
            revive_member(group, &record->members[i]);
        } else {
            is_whole = false;
        }
    }
    if (group->member_count > 0) {
        group->leader = consumer_member_find(group, record->leader);
        group->state = CONSUMER_GROUP_STABLE;
    }
    group->state_since_ms = record->current_state_timestamp >= 0 ? record->current_state_timestamp
                                                                 : group->table->wall_ms;
    return is_whole;
}

bool consumer_group_restore(struct consumer_group *group)
{
    require(group->state == CONSUMER_GROUP_EMPTY && group->member_count == 0);
    if (group->kept_value.length < 0) {
        return true;
    }
    struct arena arena;
    struct group_metadata_value_record record;
    arena_init(&arena, DECODED_BYTES_MAX);
    bool is_good = read_metadata(&group->kept_value, &arena, &record) && revive(group, &record);
    arena_free(&arena);
    return is_good;
}
