/* SPDX-License-Identifier: Apache-2.0
 *
 * streams_restore.c -- makes a live streams group from its kept records, for a new coordinator.
 *
 * Sessions and rebalance timeouts begin anew.  A member with an invalid record is left out, and all
 * are when the topology is invalid.  Their clients join again.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "consumer/streams/streams_private.h"
#include "wire/streams_current.h"
#include "wire/streams_epoch.h"
#include "wire/streams_member.h"
#include "wire/streams_target.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- Members ---- */

static void restore_profile(struct modern_group *modern, struct modern_member *member,
                            const struct streams_member_record *record)
{
    const struct modern_profile profile = {
        .id = consumer_text_view(&member->id),
        .instance_id = record->instance_id,
        .rack = record->rack_id,
        .client_id = record->client_id,
        .client_host = record->client_host,
        .assignor = wire_string_from(NULL),
        .pattern = wire_string_from(NULL),
        .rebalance_timeout_ms = record->rebalance_timeout_ms,
        .session_timeout_ms = modern_settings_of(modern->group).session_timeout_ms,
    };
    (void)modern_member_update(modern, member, &profile);
    struct streams_group_heartbeat_request join;
    streams_group_heartbeat_request_init(&join);
    join.topology.epoch = record->topology_epoch;
    join.process_id = record->process_id;
    join.user_endpoint_present = record->user_endpoint_present;
    join.user_endpoint.host = record->user_endpoint.host;
    join.user_endpoint.port = record->user_endpoint.port;
    join.client_tags_count = record->client_tags_count;
    join.client_tags = memory_allocate((size_t)join.client_tags_count * sizeof *join.client_tags);
    for (int32_t i = 0; i < join.client_tags_count; i++) {
        join.client_tags[i].key = record->client_tags[i].key;
        join.client_tags[i].value = record->client_tags[i].value;
    }
    streams_member_update(modern, member, &join);
    memory_free(join.client_tags);
}

/* Leaves out the tasks of unknown subtopologies. */
static void read_held(struct modern_partitions *set, const struct modern_group *modern,
                      const struct modern_member *member, enum streams_role role,
                      const struct streams_current_record_task_ids *tasks, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        uint32_t next = set->count;
        (void)streams_tasks_add(set, modern->streams->topology, member, role,
                                tasks[i].subtopology_id, tasks[i].partitions,
                                tasks[i].partitions_count);
        for (int32_t j = 0; next < set->count; j++) {
            set->items[next++].epoch = j < tasks[i].assignment_epochs_count
                                           ? tasks[i].assignment_epochs[j]
                                           : member->epoch;
        }
    }
    modern_partitions_sort(set);
}

static void restore_current(struct modern_group *modern, struct modern_member *member,
                            const struct streams_current_record *record)
{
    struct modern_partitions assigned = {0};
    struct modern_partitions revoking = {0};
    member->epoch = record->member_epoch;
    member->previous_epoch = record->previous_member_epoch;
    read_held(&assigned, modern, member, STREAMS_ACTIVE, record->active_tasks,
              record->active_tasks_count);
    read_held(&assigned, modern, member, STREAMS_STANDBY, record->standby_tasks,
              record->standby_tasks_count);
    read_held(&revoking, modern, member, STREAMS_ACTIVE, record->active_tasks_pending_revocation,
              record->active_tasks_pending_revocation_count);
    read_held(&revoking, modern, member, STREAMS_STANDBY, record->standby_tasks_pending_revocation,
              record->standby_tasks_pending_revocation_count);
    modern_member_hold(modern, member, assigned, revoking);
    if (member->state == MODERN_MEMBER_UNREVOKED) {
        modern_member_expect(modern, member);
    } else if (record->state != MODERN_MEMBER_STABLE + STREAMS_STATE_FIRST) {
        member->state = MODERN_MEMBER_UNRELEASED;
    }
}

static void read_target(const struct modern_group *modern, struct modern_member *member,
                        enum streams_role role, const struct streams_target_record_task_ids *tasks,
                        int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        (void)streams_tasks_add(&member->target, modern->streams->topology, member, role,
                                tasks[i].subtopology_id, tasks[i].partitions,
                                tasks[i].partitions_count);
    }
    modern_partitions_sort(&member->target);
}

static bool restore_member(struct modern_decoder *decoder, struct wire_string id)
{
    struct modern_group *modern = decoder->modern;
    struct streams_member_record profile;
    struct streams_target_record target;
    struct streams_current_record current;
    if (!streams_member_record_decode(&profile, MODERN_RECORD_VERSION,
                                      modern_value_open(decoder, STREAMS_RECORD_MEMBER, id)) ||
        !streams_target_record_decode(&target, MODERN_RECORD_VERSION,
                                      modern_value_open(decoder, STREAMS_RECORD_TARGET, id)) ||
        !streams_current_record_decode(&current, MODERN_RECORD_VERSION,
                                       modern_value_open(decoder, STREAMS_RECORD_CURRENT, id)) ||
        id.length == 0 || modern_member_static(modern, profile.instance_id) != NULL) {
        return false;
    }
    struct modern_member *member = modern_member_admit(modern, id, profile.instance_id);
    restore_profile(modern, member, &profile);
    restore_current(modern, member, &current);
    read_target(modern, member, STREAMS_ACTIVE, target.active_tasks, target.active_tasks_count);
    read_target(modern, member, STREAMS_STANDBY, target.standby_tasks, target.standby_tasks_count);
    list_remove(&member->unwritten_node);
    member->unwritten_types = 0;
    return true;
}

/* ---- The group ---- */

static int32_t read_standby_count(const struct streams_epoch_record *record)
{
    char text[8] = "0";
    for (int32_t i = 0; i < record->last_assignment_configs_count; i++) {
        struct wire_string value = record->last_assignment_configs[i].value;
        if (wire_string_equal(record->last_assignment_configs[i].key, STREAMS_STANDBY_CONFIG)) {
            snprintf(text, sizeof text, "%.*s", value.length, value.data);
        }
    }
    return (int32_t)strtol(text, NULL, 10);
}

static bool restore_epochs(struct modern_decoder *decoder)
{
    struct streams_epoch_record epoch;
    if (!streams_epoch_record_decode(
            &epoch, MODERN_RECORD_VERSION,
            modern_value_open(decoder, STREAMS_RECORD_EPOCH, wire_string_from(""))) ||
        !modern_restore_epochs(decoder, epoch.epoch, epoch.metadata_hash,
                               STREAMS_RECORD_TARGET_EPOCH)) {
        return false;
    }
    decoder->modern->streams->validated_epoch = epoch.validated_topology_epoch;
    decoder->modern->streams->standby_count = read_standby_count(&epoch);
    return true;
}

bool streams_restore(struct consumer_group *group)
{
    static const struct streams_group_heartbeat_request_topology empty;
    const struct kept_record *kept =
        kept_record_find(group, STREAMS_RECORD_TOPOLOGY, wire_string_from(""));
    const char *flaw = NULL;
    struct streams_topology *topology =
        kept != NULL ? streams_topology_from_record(kept->value, &flaw) : NULL;
    struct modern_decoder decoder = {.modern = modern_group_new(group, &streams_kind)};
    streams_set_topology(
        decoder.modern, topology != NULL ? topology : streams_topology_from_request(&empty, &flaw));
    arena_init(&decoder.arena, MODERN_DECODED_BYTES_MAX);
    bool is_whole = restore_epochs(&decoder) && topology != NULL &&
                    modern_restore_members(&decoder, STREAMS_RECORD_MEMBER, restore_member);
    arena_free(&decoder.arena);
    modern_group_end_restore(group, is_whole);
    return is_whole;
}
