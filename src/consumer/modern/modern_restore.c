/* SPDX-License-Identifier: Apache-2.0
 *
 * modern_restore.c -- makes a live modern group from its kept records, for a new coordinator.
 *
 * Sessions and rebalance timeouts begin anew.  A member with an invalid record is left out: its
 * client joins again, and the group gets a new target.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "consumer/modern/modern_private.h"
#include "wire/modern_current.h"
#include "wire/modern_epoch.h"
#include "wire/modern_member.h"
#include "wire/modern_pattern.h"
#include "wire/modern_target.h"
#include "wire/modern_target_epoch.h"

struct wire_cursor *modern_value_open(struct modern_decoder *decoder, int16_t type,
                                      struct wire_string name)
{
    kept_record_open(decoder->modern->group, type, name, &decoder->arena, &decoder->value);
    return &decoder->value;
}

/* ---- Members ---- */

static void restore_profile(struct modern_group *modern, struct modern_member *member,
                            const struct modern_member_record *record)
{
    const struct modern_member_record_classic_member_metadata *classic =
        &record->classic_member_metadata;
    int32_t count = classic->supported_protocols_count;
    struct consumer_protocol *protocols = memory_allocate((size_t)count * sizeof protocols[0]);
    for (int32_t i = 0; i < count; i++) {
        protocols[i].name = classic->supported_protocols[i].name;
        protocols[i].metadata = classic->supported_protocols[i].metadata;
    }
    const struct modern_profile profile = {
        .id = consumer_text_view(&member->id),
        .instance_id = record->instance_id,
        .rack = record->rack_id,
        .client_id = record->client_id,
        .client_host = record->client_host,
        .assignor = record->server_assignor,
        .topics = record->subscribed_topic_names,
        .topic_count = record->subscribed_topic_names_count,
        .pattern = record->subscribed_topic_regex,
        .rebalance_timeout_ms = record->rebalance_timeout_ms,
        .session_timeout_ms = count > 0 ? classic->session_timeout_ms
                                        : modern_settings_of(modern->group).session_timeout_ms,
        .protocols = protocols,
        .protocol_count = count,
    };
    (void)modern_member_update(modern, member, &profile);
    memory_free(protocols);
}

static struct modern_partitions
read_held(const struct modern_current_record_topic_partitions *topics, int32_t count,
          int32_t member_epoch)
{
    struct modern_partitions set = {0};
    for (int32_t i = 0; i < count; i++) {
        const struct modern_current_record_topic_partitions *topic = &topics[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            int32_t epoch =
                j < topic->assignment_epochs_count ? topic->assignment_epochs[j] : member_epoch;
            modern_partitions_add(
                &set, (struct modern_partition){topic->topic_id, topic->partitions[j], epoch});
        }
    }
    modern_partitions_sort(&set);
    return set;
}

static void restore_current(struct modern_group *modern, struct modern_member *member,
                            const struct modern_current_record *record)
{
    member->epoch = record->member_epoch;
    member->previous_epoch = record->previous_member_epoch;
    modern_member_hold(
        modern, member,
        read_held(record->assigned_partitions, record->assigned_partitions_count, member->epoch),
        read_held(record->partitions_pending_revocation,
                  record->partitions_pending_revocation_count, member->epoch));
    if (member->state == MODERN_MEMBER_UNREVOKED) {
        modern_member_expect(modern, member);
    } else if (record->state != MODERN_MEMBER_STABLE) {
        member->state = MODERN_MEMBER_UNRELEASED;
    }
}

void modern_restore_target(struct modern_member *member, const struct modern_target_record *target)
{
    for (int32_t i = 0; i < target->topic_partitions_count; i++) {
        const struct modern_target_record_topic_partition *topic = &target->topic_partitions[i];
        modern_partitions_add_topic(&member->target, &topic->topic_id, topic->partitions,
                                    topic->partitions_count);
    }
    modern_partitions_sort(&member->target);
    list_remove(&member->unwritten_node);
    member->unwritten_types = 0;
}

static bool restore_member(struct modern_decoder *decoder, struct wire_string id)
{
    struct modern_group *modern = decoder->modern;
    struct modern_member_record profile;
    struct modern_target_record target;
    struct modern_current_record current;
    if (!modern_member_record_decode(&profile, MODERN_RECORD_VERSION,
                                     modern_value_open(decoder, MODERN_RECORD_MEMBER, id)) ||
        !modern_target_record_decode(&target, MODERN_RECORD_VERSION,
                                     modern_value_open(decoder, MODERN_RECORD_TARGET, id)) ||
        !modern_current_record_decode(&current, MODERN_RECORD_VERSION,
                                      modern_value_open(decoder, MODERN_RECORD_CURRENT, id)) ||
        id.length == 0 || modern_member_static(modern, profile.instance_id) != NULL) {
        return false;
    }
    struct modern_member *member = modern_member_admit(modern, id, profile.instance_id);
    restore_profile(modern, member, &profile);
    restore_current(modern, member, &current);
    modern_restore_target(member, &target);
    return true;
}

/* ---- The group ---- */

static bool restore_pattern(struct modern_decoder *decoder, struct modern_pattern *pattern)
{
    struct modern_pattern_record record;
    arena_reset(&decoder->arena);
    if (!modern_pattern_record_decode(&record, MODERN_RECORD_VERSION,
                                      modern_value_open(decoder, MODERN_RECORD_PATTERN,
                                                        consumer_text_view(&pattern->text)))) {
        return false;
    }
    (void)modern_names_set(decoder->modern, &pattern->topics, record.topics, record.topics_count);
    pattern->is_unwritten = false;
    return true;
}

bool modern_restore_epochs(struct modern_decoder *decoder, int32_t epoch, int64_t metadata_hash,
                           int16_t target_type)
{
    struct modern_group *modern = decoder->modern;
    struct modern_target_epoch_record target;
    if (!modern_target_epoch_record_decode(
            &target, MODERN_RECORD_VERSION,
            modern_value_open(decoder, target_type, wire_string_from(""))) ||
        epoch < MODERN_EPOCH_FIRST || target.assignment_epoch < MODERN_EPOCH_FIRST ||
        target.assignment_timestamp < 0) {
        return false;
    }
    modern->epoch = epoch;
    modern->metadata_hash = (uint64_t)metadata_hash;
    modern->target_epoch = target.assignment_epoch;
    modern->target_ms = target.assignment_timestamp;
    modern->group->state_since_ms = target.assignment_timestamp;
    return true;
}

bool modern_restore_members(struct modern_decoder *decoder, int16_t type,
                            bool (*restore)(struct modern_decoder *decoder, struct wire_string id))
{
    bool is_whole = true;
    size_t position = 0;
    const struct kept_record *kept;
    while ((kept = map_next(&decoder->modern->group->kept_records, &position)) != NULL) {
        if (kept->type == type) {
            arena_reset(&decoder->arena);
            is_whole &= restore(decoder, kept->name);
        }
    }
    return is_whole;
}

static bool restore_all(struct modern_decoder *decoder)
{
    struct modern_epoch_record epoch;
    if (!modern_epoch_record_decode(
            &epoch, MODERN_RECORD_VERSION,
            modern_value_open(decoder, MODERN_RECORD_EPOCH, wire_string_from(""))) ||
        !modern_restore_epochs(decoder, epoch.epoch, epoch.metadata_hash,
                               MODERN_RECORD_TARGET_EPOCH)) {
        return false;
    }
    bool is_whole = modern_restore_members(decoder, MODERN_RECORD_MEMBER, restore_member);
    size_t position = 0;
    struct modern_pattern *pattern;
    while ((pattern = map_next(&decoder->modern->patterns, &position)) != NULL) {
        is_whole &= restore_pattern(decoder, pattern);
    }
    return is_whole;
}

void modern_group_end_restore(struct consumer_group *group, bool is_whole)
{
    group->modern->is_outdated = !is_whole;
    group->journal.has_changes = false;
    group->journal.has_removals = !is_whole;
    group->journal.was_classic = false;
    consumer_group_wake_at(group,
                           group->table->now_ms); /* the metadata may differ, or be missing */
}

bool modern_group_restore(struct consumer_group *group)
{
    struct modern_decoder decoder = {.modern = modern_group_new(group, &modern_kind)};
    arena_init(&decoder.arena, MODERN_DECODED_BYTES_MAX);
    bool is_whole = restore_all(&decoder);
    arena_free(&decoder.arena);
    modern_group_end_restore(group, is_whole);
    return is_whole;
}
