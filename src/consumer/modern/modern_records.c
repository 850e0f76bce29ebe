/* SPDX-License-Identifier: Apache-2.0
 *
 * modern_records.c -- encodes a modern group as records of __consumer_offsets, in Kafka's formats.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "consumer/modern/modern_private.h"
#include "wire/batch.h"
#include "wire/modern_current.h"
#include "wire/modern_epoch.h"
#include "wire/modern_member.h"
#include "wire/modern_pattern.h"
#include "wire/modern_target.h"
#include "wire/modern_target_epoch.h"

struct wire_writer *modern_value_begin(struct modern_encoder *encoder)
{
    wire_writer_init(&encoder->value, 128);
    wire_write_int16(&encoder->value, MODERN_RECORD_VERSION);
    return &encoder->value;
}

void modern_value_add(struct modern_encoder *encoder, int16_t type,
                      const struct consumer_text *name)
{
    kept_record_write(encoder->modern->group, type,
                      name != NULL ? consumer_text_view(name) : wire_string_from(""),
                      &encoder->value, encoder->batch);
    arena_reset(&encoder->arena);
}

/* ---- Members ---- */

static void write_profile(struct modern_encoder *encoder, const struct modern_member *member)
{
    struct modern_member_record_classic_protocol *protocols =
        arena_allocate_array(&encoder->arena, (size_t)member->protocol_count, sizeof protocols[0]);
    for (int32_t i = 0; i < member->protocol_count; i++) {
        protocols[i].name = consumer_text_view(&member->protocols[i].name);
        protocols[i].metadata = consumer_text_bytes(&member->protocols[i].metadata);
    }
    const struct modern_member_record record = {
        .instance_id = consumer_text_view(&member->instance_id),
        .rack_id = consumer_text_view(&member->rack),
        .client_id = consumer_text_view(&member->client_id),
        .client_host = consumer_text_view(&member->client_host),
        .subscribed_topic_names = modern_names_list(&member->topics, &encoder->arena),
        .subscribed_topic_names_count = member->topics.count,
        .subscribed_topic_regex = member->pattern != NULL
                                      ? consumer_text_view(&member->pattern->text)
                                      : wire_string_from(""),
        .rebalance_timeout_ms = member->rebalance_timeout_ms,
        .server_assignor = consumer_text_view(&member->assignor),
        .classic_member_metadata = {member->session_timeout_ms, protocols, member->protocol_count},
        .classic_member_metadata_present = modern_member_is_classic(member),
    };
    modern_member_record_encode(&record, MODERN_RECORD_VERSION, modern_value_begin(encoder));
    modern_value_add(encoder, MODERN_RECORD_MEMBER, &member->id);
}

static struct modern_assignment list(struct arena *arena, const struct modern_partitions *set)
{
    struct modern_assignment listed;
    bool fits = modern_partitions_list(set, arena, &listed);
    ensure(fits);
    return listed;
}

void modern_write_target(struct modern_encoder *encoder, int16_t type,
                         const struct modern_member *member)
{
    struct modern_assignment listed = list(&encoder->arena, &member->target);
    struct modern_target_record_topic_partition *topics =
        arena_allocate_array(&encoder->arena, (size_t)listed.topic_count, sizeof topics[0]);
    for (int32_t i = 0; i < listed.topic_count; i++) {
        topics[i].topic_id = listed.topics[i].topic_id;
        topics[i].partitions = listed.topics[i].partitions;
        topics[i].partitions_count = listed.topics[i].partition_count;
    }
    const struct modern_target_record record = {topics, listed.topic_count};
    modern_target_record_encode(&record, MODERN_RECORD_VERSION, modern_value_begin(encoder));
    modern_value_add(encoder, type, &member->id);
}

static void write_target(struct modern_encoder *encoder, const struct modern_member *member)
{
    modern_write_target(encoder, MODERN_RECORD_TARGET, member);
}

static struct modern_current_record_topic_partitions *
list_with_epochs(struct modern_encoder *encoder, const struct modern_partitions *set,
                 int32_t *count)
{
    struct modern_assignment listed = list(&encoder->arena, set);
    struct modern_current_record_topic_partitions *topics =
        arena_allocate_array(&encoder->arena, (size_t)listed.topic_count, sizeof topics[0]);
    int32_t *epochs = arena_allocate_array(&encoder->arena, set->count, sizeof epochs[0]);
    for (uint32_t i = 0; i < set->count; i++) {
        epochs[i] = set->items[i].epoch;
    }
    for (int32_t i = 0; i < listed.topic_count; i++) {
        topics[i].topic_id = listed.topics[i].topic_id;
        topics[i].partitions = listed.topics[i].partitions;
        topics[i].partitions_count = listed.topics[i].partition_count;
        topics[i].assignment_epochs = epochs;
        topics[i].assignment_epochs_count = listed.topics[i].partition_count;
        epochs += listed.topics[i].partition_count;
    }
    *count = listed.topic_count;
    return topics;
}

static void write_current(struct modern_encoder *encoder, const struct modern_member *member)
{
    struct modern_current_record record = {.member_epoch = member->epoch,
                                           .previous_member_epoch = member->previous_epoch,
                                           .state = (int8_t)member->state};
    record.assigned_partitions =
        list_with_epochs(encoder, &member->assigned, &record.assigned_partitions_count);
    record.partitions_pending_revocation =
        list_with_epochs(encoder, &member->revoking, &record.partitions_pending_revocation_count);
    modern_current_record_encode(&record, MODERN_RECORD_VERSION, modern_value_begin(encoder));
    modern_value_add(encoder, MODERN_RECORD_CURRENT, &member->id);
}

/* ---- The group ---- */

static void write_pattern(struct modern_encoder *encoder, const struct modern_pattern *pattern)
{
    const struct modern_pattern_record record = {
        .topics = modern_names_list(&pattern->topics, &encoder->arena),
        .topics_count = pattern->topics.count,
        .version = (int64_t)pattern->metadata_version,
        .timestamp = encoder->modern->group->table->wall_ms,
    };
    modern_pattern_record_encode(&record, MODERN_RECORD_VERSION, modern_value_begin(encoder));
    modern_value_add(encoder, MODERN_RECORD_PATTERN, &pattern->text);
}

void modern_write_target_epoch(struct modern_encoder *encoder, int16_t type)
{
    const struct modern_group *modern = encoder->modern;
    const struct modern_target_epoch_record target = {modern->target_epoch, modern->target_ms};
    modern_target_epoch_record_encode(&target, MODERN_RECORD_VERSION, modern_value_begin(encoder));
    modern_value_add(encoder, type, NULL);
}

static void write_group(struct modern_encoder *encoder)
{
    const struct modern_group *modern = encoder->modern;
    const struct modern_epoch_record epoch = {modern->epoch, (int64_t)modern->metadata_hash};
    modern_epoch_record_encode(&epoch, MODERN_RECORD_VERSION, modern_value_begin(encoder));
    modern_value_add(encoder, MODERN_RECORD_EPOCH, NULL);
    modern_write_target_epoch(encoder, MODERN_RECORD_TARGET_EPOCH);
    size_t position = 0;
    struct modern_pattern *pattern;
    while ((pattern = map_next(&modern->patterns, &position)) != NULL) {
        if (pattern->is_unwritten) {
            write_pattern(encoder, pattern);
            pattern->is_unwritten = false;
        }
    }
}

static void write_departures(struct modern_group *modern, struct wire_batch_writer *batch)
{
    list_for_each(&modern->departed, node)
    {
        const struct modern_departure *gone = container_of(node, struct modern_departure, node);
        if (!modern->group->journal.has_removals) { /* otherwise the batch has all tombstones */
            kept_records_write_tombstones_of(modern->group, consumer_text_view(&gone->id), batch);
        }
    }
    modern_journal_forget_departures(modern);
}

void modern_write_changes_with(struct modern_group *modern, const struct modern_writers *writers,
                               struct wire_batch_writer *batch)
{
    struct modern_encoder encoder = {.modern = modern, .batch = batch};
    arena_init(&encoder.arena, SIZE_MAX);
    write_departures(modern, batch);
    writers->group(&encoder);
    struct list_node *node;
    while ((node = list_take_first(&modern->unwritten)) != NULL) {
        struct modern_member *member = container_of(node, struct modern_member, unwritten_node);
        if ((member->unwritten_types & 1u << MODERN_RECORD_MEMBER) != 0) {
            writers->profile(&encoder, member);
        }
        if ((member->unwritten_types & 1u << MODERN_RECORD_TARGET) != 0) {
            writers->target(&encoder, member);
        }
        if ((member->unwritten_types & 1u << MODERN_RECORD_CURRENT) != 0) {
            writers->current(&encoder, member);
        }
        member->unwritten_types = 0;
    }
    arena_free(&encoder.arena);
}

void modern_write_changes(struct consumer_group *group, struct wire_batch_writer *batch)
{
    static const struct modern_writers writers = {write_group, write_profile, write_target,
                                                  write_current};
    modern_write_changes_with(group->modern, &writers, batch);
}

bool modern_is_live(const struct consumer_group *group, const struct kept_record *kept)
{
    if ((group->kind->group_keys >> kept->type & 1) != 0) {
        return true;
    }
    return kept->type == MODERN_RECORD_PATTERN
               ? modern_pattern_find(group->modern, kept->name) != NULL
               : modern_member_find(group->modern, kept->name) != NULL;
}
