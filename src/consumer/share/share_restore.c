/* SPDX-License-Identifier: Apache-2.0
 *
 * share_restore.c -- makes a live share group from its kept records, for a new coordinator.
 *
 * Sessions begin anew.  A member with an invalid record is left out, and its client joins again.
 *
 * Locality: the shard of the partition.
 */
#include "consumer/share/share_private.h"
#include "wire/modern_target.h"
#include "wire/share_group_current.h"
#include "wire/share_group_epoch.h"
#include "wire/share_group_member.h"
#include "wire/share_group_topics.h"

#define PARTITIONS_MAX (1 << 21) /* of all topics of a group; bounds the memory of a bad record */

static const struct wire_string nameless;

static bool restore_member(struct modern_decoder *decoder, struct wire_string id)
{
    struct modern_group *modern = decoder->modern;
    struct share_group_member_record stored;
    struct modern_target_record target;
    struct share_group_current_record current;
    if (!share_group_member_record_decode(&stored, MODERN_RECORD_VERSION,
                                          modern_value_open(decoder, SHARE_RECORD_MEMBER, id)) ||
        !modern_target_record_decode(&target, MODERN_RECORD_VERSION,
                                     modern_value_open(decoder, SHARE_RECORD_TARGET, id)) ||
        !share_group_current_record_decode(&current, MODERN_RECORD_VERSION,
                                           modern_value_open(decoder, SHARE_RECORD_CURRENT, id)) ||
        id.length == 0) {
        return false;
    }
    const struct wire_string none = wire_string_from(NULL);
    const struct modern_profile profile = {
        .id = id,
        .instance_id = none,
        .rack = stored.rack_id,
        .client_id = stored.client_id,
        .client_host = stored.client_host,
        .assignor = none,
        .topics = stored.subscribed_topic_names,
        .topic_count = stored.subscribed_topic_names_count,
        .pattern = none,
        .session_timeout_ms = modern_settings_of(modern->group).session_timeout_ms,
    };
    struct modern_member *member = modern_member_admit(modern, id, none);
    (void)modern_member_update(modern, member, &profile);
    member->epoch = current.member_epoch;
    member->previous_epoch = current.previous_member_epoch;
    for (int32_t i = 0; i < current.assigned_partitions_count; i++) {
        const struct share_group_current_record_topic_partitions *topic =
            &current.assigned_partitions[i];
        modern_partitions_add_topic(&member->assigned, &topic->topic_id, topic->partitions,
                                    topic->partitions_count);
    }
    modern_partitions_sort(&member->assigned);
    modern_restore_target(member, &target);
    return true;
}

static bool restore_partitions(struct consumer_group *group, int32_t *partitions_left,
                               const struct share_group_topics_record_topic_partitions *rows,
                               int32_t row_count, enum share_readiness readiness)
{
    for (int32_t i = 0; i < row_count; i++) {
        int32_t count = 0;
        for (int32_t j = 0; j < rows[i].partitions_count; j++) {
            if (rows[i].partitions[j] < 0 || rows[i].partitions[j] >= *partitions_left) {
                return false;
            }
            count = rows[i].partitions[j] >= count ? rows[i].partitions[j] + 1 : count;
        }
        *partitions_left -= count;
        struct share_topic *topic =
            share_topic_make(group, &rows[i].topic_id, rows[i].topic_name, count);
        for (int32_t j = 0; j < rows[i].partitions_count; j++) {
            topic->partitions[rows[i].partitions[j]] = (uint8_t)readiness;
        }
    }
    return true;
}

static bool restore_topics(struct modern_decoder *decoder)
{
    struct consumer_group *group = decoder->modern->group;
    int32_t partitions_left = PARTITIONS_MAX;
    struct share_group_topics_record record;
    if (!share_group_topics_record_decode(
            &record, MODERN_RECORD_VERSION,
            modern_value_open(decoder, SHARE_RECORD_TOPICS, nameless))) {
        return false;
    }
    for (int32_t i = 0; i < record.deleting_topics_count; i++) {
        const struct share_group_topics_record_topic *row = &record.deleting_topics[i];
        share_topic_make(group, &row->topic_id, row->topic_name, 0)->is_deleting = true;
    }
    return restore_partitions(group, &partitions_left, record.initializing_topics,
                              record.initializing_topics_count, SHARE_PARTITION_CLAIMED) &&
           restore_partitions(group, &partitions_left, record.initialized_topics,
                              record.initialized_topics_count, SHARE_PARTITION_READY);
}

static bool restore_epochs(struct modern_decoder *decoder)
{
    struct share_group_epoch_record epoch;
    return share_group_epoch_record_decode(
               &epoch, MODERN_RECORD_VERSION,
               modern_value_open(decoder, SHARE_RECORD_EPOCH, nameless)) &&
           modern_restore_epochs(decoder, epoch.epoch, epoch.metadata_hash,
                                 SHARE_RECORD_TARGET_EPOCH);
}

bool share_group_restore(struct consumer_group *group)
{
    if (group->table->share_host.start_task == NULL) {
        return true;
    }
    struct modern_decoder decoder = {.modern = share_group_new(group)};
    arena_init(&decoder.arena, MODERN_DECODED_BYTES_MAX);
    bool is_whole = restore_topics(&decoder);
    is_whole &= restore_epochs(&decoder) &&
                modern_restore_members(&decoder, SHARE_RECORD_MEMBER, restore_member);
    arena_free(&decoder.arena);
    modern_group_end_restore(group, is_whole);
    group->share->has_work = true;
    group->share->has_unwritten_topics = !is_whole;
    return is_whole;
}
