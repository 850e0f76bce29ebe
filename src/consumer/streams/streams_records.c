/* SPDX-License-Identifier: Apache-2.0
 *
 * streams_records.c -- encodes a streams group as records of __consumer_offsets, in Kafka's
 * formats.
 *
 * Locality: the shard of the partition.
 */
#include "consumer/streams/streams_private.h"
#include "wire/streams_current.h"
#include "wire/streams_epoch.h"
#include "wire/streams_member.h"
#include "wire/streams_target.h"

#include <stdio.h>

/* ---- Members ---- */

static void write_profile(struct modern_encoder *encoder, const struct modern_member *member)
{
    const struct streams_member *own = member->streams;
    struct streams_output output = {.arena = &encoder->arena};
    struct streams_member_record record = {
        .instance_id = consumer_text_view(&member->instance_id),
        .rack_id = consumer_text_view(&member->rack),
        .client_id = consumer_text_view(&member->client_id),
        .client_host = consumer_text_view(&member->client_host),
        .rebalance_timeout_ms = member->rebalance_timeout_ms,
        .topology_epoch = own->topology_epoch,
        .process_id = consumer_text_view(&own->process_id),
        .user_endpoint = {consumer_text_view(&own->host), own->port},
        .user_endpoint_present = own->host.length >= 0,
    };
    STREAMS_OUTPUT_ARRAY(&output, record.client_tags, own->tag_count);
    for (size_t i = 0; i < (size_t)own->tag_count; i++) {
        record.client_tags[i].key = consumer_text_view(&own->tags[2 * i]);
        record.client_tags[i].value = consumer_text_view(&own->tags[2 * i + 1]);
    }
    streams_member_record_encode(&record, MODERN_RECORD_VERSION, modern_value_begin(encoder));
    modern_value_add(encoder, STREAMS_RECORD_MEMBER, &member->id);
}

static void write_target(struct modern_encoder *encoder, const struct modern_member *member)
{
    const struct streams_topology *topology = encoder->modern->streams->topology;
    struct streams_output output = {.arena = &encoder->arena};
    struct streams_target_record record = {0};
    STREAMS_OUTPUT_TASKS(&output, record.active_tasks, topology, &member->target, STREAMS_ACTIVE);
    STREAMS_OUTPUT_TASKS(&output, record.standby_tasks, topology, &member->target, STREAMS_STANDBY);
    streams_target_record_encode(&record, MODERN_RECORD_VERSION, modern_value_begin(encoder));
    modern_value_add(encoder, STREAMS_RECORD_TARGET, &member->id);
}

/* Only active tasks have epochs.  They stand first in a set. */
static struct streams_current_record_task_ids *list_held(struct modern_encoder *encoder,
                                                         const struct modern_partitions *set,
                                                         enum streams_role role, int32_t *count)
{
    struct streams_output output = {.arena = &encoder->arena};
    struct streams_current_record_task_ids *held;
    int32_t held_count;
    STREAMS_OUTPUT_TASKS(&output, held, encoder->modern->streams->topology, set, role);
    const struct modern_partition *next = set->items;
    for (int32_t i = 0; i < held_count; i++) {
        held[i].assignment_epochs_count = -1;
        if (role == STREAMS_ACTIVE) {
            STREAMS_OUTPUT_ARRAY(&output, held[i].assignment_epochs, held[i].partitions_count);
        }
        for (int32_t j = 0; j < held[i].assignment_epochs_count; j++) {
            held[i].assignment_epochs[j] = next++->epoch;
        }
    }
    *count = held_count;
    return held;
}

static void write_current(struct modern_encoder *encoder, const struct modern_member *member)
{
    struct streams_current_record record = {.member_epoch = member->epoch,
                                            .previous_member_epoch = member->previous_epoch,
                                            .state = (int8_t)(member->state + STREAMS_STATE_FIRST)};
    record.active_tasks =
        list_held(encoder, &member->assigned, STREAMS_ACTIVE, &record.active_tasks_count);
    record.standby_tasks =
        list_held(encoder, &member->assigned, STREAMS_STANDBY, &record.standby_tasks_count);
    record.active_tasks_pending_revocation = list_held(
        encoder, &member->revoking, STREAMS_ACTIVE, &record.active_tasks_pending_revocation_count);
    record.standby_tasks_pending_revocation =
        list_held(encoder, &member->revoking, STREAMS_STANDBY,
                  &record.standby_tasks_pending_revocation_count);
    streams_current_record_encode(&record, MODERN_RECORD_VERSION, modern_value_begin(encoder));
    modern_value_add(encoder, STREAMS_RECORD_CURRENT, &member->id);
}

/* ---- The group ---- */

static void write_group(struct modern_encoder *encoder)
{
    const struct modern_group *modern = encoder->modern;
    if (modern->group->journal.has_removals) { /* after a new topology, and after a failed write */
        const struct consumer_text *topology = &modern->streams->topology->value;
        wire_writer_init(&encoder->value, (size_t)topology->length);
        wire_write_raw(&encoder->value, topology->data, (size_t)topology->length);
        modern_value_add(encoder, STREAMS_RECORD_TOPOLOGY, NULL);
    }
    char count[16];
    snprintf(count, sizeof count, "%d", modern->streams->standby_count);
    struct streams_epoch_record_last_assignment_config config = {
        wire_string_from(STREAMS_STANDBY_CONFIG), wire_string_from(count)};
    const struct streams_epoch_record epoch = {modern->epoch, (int64_t)modern->metadata_hash,
                                               modern->streams->validated_epoch, &config, 1};
    streams_epoch_record_encode(&epoch, MODERN_RECORD_VERSION, modern_value_begin(encoder));
    modern_value_add(encoder, STREAMS_RECORD_EPOCH, NULL);
    modern_write_target_epoch(encoder, STREAMS_RECORD_TARGET_EPOCH);
}

void streams_write_changes(struct consumer_group *group, struct wire_batch_writer *batch)
{
    static const struct modern_writers writers = {write_group, write_profile, write_target,
                                                  write_current};
    modern_write_changes_with(group->modern, &writers, batch);
}
