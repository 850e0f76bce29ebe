/* SPDX-License-Identifier: Apache-2.0
 *
 * share_records.c -- encodes a share group as records of __consumer_offsets, in Kafka's formats.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "consumer/share/share_private.h"
#include "wire/share_group_current.h"
#include "wire/share_group_epoch.h"
#include "wire/share_group_member.h"
#include "wire/share_group_topics.h"

#include <stdlib.h>
#include <string.h>

/* ---- Members ---- */

static void write_profile(struct modern_encoder *encoder, const struct modern_member *member)
{
    const struct share_group_member_record record = {
        .rack_id = consumer_text_view(&member->rack),
        .client_id = consumer_text_view(&member->client_id),
        .client_host = consumer_text_view(&member->client_host),
        .subscribed_topic_names = modern_names_list(&member->topics, &encoder->arena),
        .subscribed_topic_names_count = member->topics.count,
    };
    share_group_member_record_encode(&record, MODERN_RECORD_VERSION, modern_value_begin(encoder));
    modern_value_add(encoder, SHARE_RECORD_MEMBER, &member->id);
}

static void write_target(struct modern_encoder *encoder, const struct modern_member *member)
{
    modern_write_target(encoder, SHARE_RECORD_TARGET, member);
}

static void write_current(struct modern_encoder *encoder, const struct modern_member *member)
{
    struct modern_assignment listed;
    bool fits = modern_partitions_list(&member->assigned, &encoder->arena, &listed);
    ensure(fits);
    struct share_group_current_record_topic_partitions *topics =
        arena_allocate_array(&encoder->arena, (size_t)listed.topic_count, sizeof topics[0]);
    for (int32_t i = 0; i < listed.topic_count; i++) {
        topics[i].topic_id = listed.topics[i].topic_id;
        topics[i].partitions = listed.topics[i].partitions;
        topics[i].partitions_count = listed.topics[i].partition_count;
    }
    const struct share_group_current_record record = {
        member->epoch, member->previous_epoch, MODERN_MEMBER_STABLE, topics, listed.topic_count};
    share_group_current_record_encode(&record, MODERN_RECORD_VERSION, modern_value_begin(encoder));
    modern_value_add(encoder, SHARE_RECORD_CURRENT, &member->id);
}

/* ---- Topics ---- */

static int compare_topics(const void *left, const void *right)
{
    return memcmp(&(*(const struct share_topic *const *)left)->id,
                  &(*(const struct share_topic *const *)right)->id, sizeof(struct uuid));
}

/* Appends the partitions of the topic that have this readiness, if there are any.  The list ends
 * before the first added partition, so the next coordinator takes the same ones for added. */
static void list_partitions(struct arena *arena, const struct share_topic *topic,
                            enum share_readiness readiness,
                            struct share_group_topics_record_topic_partitions *rows,
                            int32_t *row_count)
{
    struct share_group_topics_record_topic_partitions *row = &rows[*row_count];
    *row = (struct share_group_topics_record_topic_partitions){
        topic->id, consumer_text_view(&topic->name),
        arena_allocate_array(arena, (size_t)topic->partition_count, sizeof(int32_t)), 0};
    int32_t count = 0;
    while (count < topic->partition_count && topic->partitions[count] != SHARE_PARTITION_ADDED) {
        count++;
    }
    for (int32_t i = 0; i < count; i++) {
        if (topic->partitions[i] == readiness) {
            row->partitions[row->partitions_count++] = i;
        }
    }
    *row_count += row->partitions_count > 0 || (count == 0 && readiness == SHARE_PARTITION_CLAIMED);
}

/* The same topics give the same bytes on every coordinator. */
static void encode_topics(struct modern_encoder *encoder)
{
    struct arena *arena = &encoder->arena;
    const struct map *table = &encoder->modern->group->share->topics;
    const struct share_topic **topics =
        arena_allocate_array(arena, table->count, sizeof(struct share_topic *));
    size_t position = 0;
    for (size_t i = 0; i < table->count; i++) {
        topics[i] = map_next(table, &position);
    }
    qsort(topics, table->count, sizeof(struct share_topic *), compare_topics);
    struct share_group_topics_record record = {
        .initializing_topics =
            arena_allocate_array(arena, table->count, sizeof *record.initializing_topics),
        .initialized_topics =
            arena_allocate_array(arena, table->count, sizeof *record.initialized_topics),
        .deleting_topics =
            arena_allocate_array(arena, table->count, sizeof *record.deleting_topics),
    };
    for (size_t i = 0; i < table->count; i++) {
        if (topics[i]->is_deleting) {
            record.deleting_topics[record.deleting_topics_count++] =
                (struct share_group_topics_record_topic){topics[i]->id,
                                                         consumer_text_view(&topics[i]->name)};
            continue;
        }
        list_partitions(arena, topics[i], SHARE_PARTITION_CLAIMED, record.initializing_topics,
                        &record.initializing_topics_count);
        list_partitions(arena, topics[i], SHARE_PARTITION_READY, record.initialized_topics,
                        &record.initialized_topics_count);
    }
    share_group_topics_record_encode(&record, MODERN_RECORD_VERSION, modern_value_begin(encoder));
}

bool share_topics_are_kept(const struct consumer_group *group)
{
    const struct kept_record *kept =
        kept_record_find(group, SHARE_RECORD_TOPICS, wire_string_from(""));
    if (kept == NULL || group->share->has_unwritten_topics) {
        return false;
    }
    struct modern_encoder encoder = {.modern = group->modern};
    arena_init(&encoder.arena, SIZE_MAX);
    encode_topics(&encoder);
    bool is_same =
        (size_t)kept->value.length == wire_writer_length(&encoder.value) &&
        memcmp(kept->value.data, encoder.value.buf->data, (size_t)kept->value.length) == 0;
    wire_writer_free(&encoder.value);
    arena_free(&encoder.arena);
    return is_same;
}

/* ---- The group ---- */

static void write_group(struct modern_encoder *encoder)
{
    const struct modern_group *modern = encoder->modern;
    const struct share_group_epoch_record epoch = {modern->epoch, (int64_t)modern->metadata_hash};
    share_group_epoch_record_encode(&epoch, MODERN_RECORD_VERSION, modern_value_begin(encoder));
    modern_value_add(encoder, SHARE_RECORD_EPOCH, NULL);
    modern_write_target_epoch(encoder, SHARE_RECORD_TARGET_EPOCH);
    if (modern->group->share->has_unwritten_topics) {
        modern->group->share->has_unwritten_topics = false;
        encode_topics(encoder);
        modern_value_add(encoder, SHARE_RECORD_TOPICS, NULL);
    }
}

void share_write_changes(struct consumer_group *group, struct wire_batch_writer *batch)
{
    static const struct modern_writers writers = {write_group, write_profile, write_target,
                                                  write_current};
    modern_write_changes_with(group->modern, &writers, batch);
}
