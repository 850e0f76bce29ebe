/* SPDX-License-Identifier: Apache-2.0
 *
 * migration_bytes.c -- reads and writes the subscriptions and assignments of classic consumers.
 *
 * A classic group passes these bytes on unread.  A modern group must understand them, because its
 * coordinator takes the part of the group's leader.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "base/crc32c.h"
#include "base/escape.h"
#include "consumer/modern/modern_private.h"
#include "wire/classic_assignment.h"
#include "wire/classic_subscription.h"

#include <string.h>

/* Reads the version.  Later versions only add fields, so they count as the newest known one. */
static int16_t open_bytes(struct wire_cursor *cursor, struct wire_bytes bytes, struct arena *arena)
{
    wire_cursor_init(cursor, bytes.data, bytes.length > 0 ? (size_t)bytes.length : 0, arena);
    int16_t version = wire_read_int16(cursor);
    return (int16_t)(version < CLASSIC_SUBSCRIPTION_VERSION_MAX ? version
                                                                : CLASSIC_SUBSCRIPTION_VERSION_MAX);
}

struct uuid migration_stand_in(struct wire_string topic)
{
    uint32_t hash = crc32c(0, topic.data, (size_t)topic.length);
    return (struct uuid){
        {(uint8_t)(hash >> 24), (uint8_t)(hash >> 16), (uint8_t)(hash >> 8), (uint8_t)hash}};
}

static void add_topic(const struct modern_host *host, struct wire_string name,
                      const int32_t *indexes, int32_t count, struct modern_partitions *set)
{
    struct modern_topic topic;
    if (!host->topic_by_name(host->owner, name, &topic)) {
        topic.id = migration_stand_in(name);
    }
    modern_partitions_add_topic(set, &topic.id, indexes, count);
}

/* Makes a name valid UTF-8, because ConsumerGroupDescribe shows it to other clients.  Returns false
 * when the arena is full. */
static bool mend_name(struct wire_string *name, struct arena *arena)
{
    int32_t ascii = 0;
    while (ascii < name->length && (unsigned char)name->data[ascii] < 0x80) {
        ascii++;
    }
    if (ascii >= name->length) {
        return true;
    }
    char *copy = arena_allocate(arena, (size_t)name->length + 1);
    if (copy == NULL) {
        return false;
    }
    name->data = memcpy(copy, name->data, (size_t)name->length);
    for (char *part = copy; part < copy + name->length; part += strlen(part) + 1) {
        escape_mend_utf8(part, strlen(part));
    }
    return true;
}

bool migration_read_subscription(const struct modern_host *host, struct wire_bytes bytes,
                                 struct arena *arena, struct modern_profile *profile,
                                 struct modern_partitions *owned)
{
    struct wire_cursor cursor;
    struct classic_subscription_record record;
    int16_t version = open_bytes(&cursor, bytes, arena);
    bool is_usable = classic_subscription_record_decode(&record, version, &cursor) &&
                     mend_name(&record.rack_id, arena);
    for (int32_t i = 0; is_usable && i < record.topics_count; i++) {
        is_usable = mend_name(&record.topics[i], arena);
    }
    if (!is_usable) {
        return false;
    }
    profile->topics = record.topics;
    profile->topic_count = record.topics_count;
    profile->rack = record.rack_id.length > 0 ? record.rack_id : wire_string_from(NULL);
    for (int32_t i = 0; i < record.owned_partitions_count; i++) {
        const struct classic_subscription_record_topic_partition *each =
            &record.owned_partitions[i];
        add_topic(host, each->topic, each->partitions, each->partitions_count, owned);
    }
    modern_partitions_sort(owned);
    return true;
}

/* User data is unusable: it comes from a custom assignor, which the coordinator cannot replace. */
bool migration_read_assignment(const struct modern_host *host, struct wire_bytes bytes,
                               struct modern_partitions *assigned)
{
    if (bytes.length <= 0) {
        return true;
    }
    struct arena arena;
    struct wire_cursor cursor;
    struct classic_assignment_record record;
    arena_init(&arena, MODERN_DECODED_BYTES_MAX);
    int16_t version = open_bytes(&cursor, bytes, &arena);
    bool is_usable =
        classic_assignment_record_decode(&record, version, &cursor) && record.user_data.length <= 0;
    for (int32_t i = 0; is_usable && i < record.assigned_partitions_count; i++) {
        const struct classic_assignment_record_topic_partition *each =
            &record.assigned_partitions[i];
        add_topic(host, each->topic, each->partitions, each->partitions_count, assigned);
    }
    modern_partitions_sort(assigned);
    arena_free(&arena);
    return is_usable;
}

/* Frees the writer and the arena. */
static struct consumer_text finish(struct wire_writer *writer, struct arena *arena)
{
    struct consumer_text text =
        consumer_text_copy(writer->buf->data, (int32_t)wire_writer_length(writer));
    wire_writer_free(writer);
    arena_free(arena);
    return text;
}

struct consumer_text migration_write_subscription(const struct modern_member *member)
{
    struct arena arena;
    struct wire_writer writer;
    struct classic_subscription_record record;
    arena_init(&arena, SIZE_MAX);
    classic_subscription_record_init(&record);
    record.topics = modern_names_list(&member->topics, &arena);
    record.topics_count = member->topics.count;
    wire_writer_init(&writer, 128);
    wire_write_int16(&writer, 0);
    classic_subscription_record_encode(&record, 0, &writer);
    return finish(&writer, &arena);
}

/* A classic member gets its assignment in the version of its subscription. */
static int16_t version_for(const struct modern_member *member)
{
    if (!modern_member_is_classic(member)) {
        return 0;
    }
    struct wire_cursor cursor;
    int16_t version =
        open_bytes(&cursor, consumer_text_bytes(&member->protocols[0].metadata), NULL);
    return (int16_t)(version > 0 ? version : 0);
}

struct consumer_text migration_write_assignment(const struct modern_host *host,
                                                const struct modern_member *member)
{
    struct arena arena;
    struct modern_assignment listed;
    arena_init(&arena, SIZE_MAX);
    bool fits = modern_partitions_list_named(&member->assigned, host, &arena, &listed);
    ensure(fits);
    struct classic_assignment_record_topic_partition *topics =
        arena_allocate_array(&arena, (size_t)listed.topic_count, sizeof topics[0]);
    for (int32_t i = 0; i < listed.topic_count; i++) {
        topics[i].topic = listed.topics[i].topic;
        topics[i].partitions = listed.topics[i].partitions;
        topics[i].partitions_count = listed.topics[i].partition_count;
    }
    const struct classic_assignment_record record = {topics, listed.topic_count, {NULL, -1}};
    int16_t version = version_for(member);
    struct wire_writer writer;
    wire_writer_init(&writer, 128);
    wire_write_int16(&writer, version);
    classic_assignment_record_encode(&record, version, &writer);
    return finish(&writer, &arena);
}
