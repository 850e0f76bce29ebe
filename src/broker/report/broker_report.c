/* SPDX-License-Identifier: Apache-2.0
 *
 * broker_report.c -- copies the numbers of a shard's replicas and groups.
 *
 * A long report pauses between two coordinators, so that the shard serves its clients meanwhile.
 *
 * Locality: the reporting shard.
 */
#include "broker/report/broker_report.h"

#include "archive/list.h"
#include "base/array.h"
#include "broker/controller/membership_step.h"
#include "broker/coordinator/coordinator.h"
#include "broker/mirror/partition_mirror.h"
#include "broker/partition/partition.h"
#include "broker/partition/partition_hold.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "broker/state/data_age.h"
#include "consumer/progress.h"
#include "consumer/share/share.h"
#include "log/log.h"

#include <string.h>

/* A step visits one group, member, assigned partition or committed offset. */
#define TURN_STEPS 4096
#define GROUP_STEPS_MAX 100000
#define SHARD_STEPS_MAX 400000
#define MEMBER_TEXT_BYTES_MAX 256
#define GROUPS_BYTES_MAX (32u << 20) /* of all shards */

typedef struct survey_broker_response_position position_row;

struct report {
    struct broker_shard *shard;
    struct broker_report_part *part;
    struct survey_broker_request wanted;
    uint64_t *coordinators; /* Raft groups that are left to visit */
    size_t coordinator_count, coordinator_capacity;
    struct survey_broker_response_group *groups;
    size_t group_count, group_capacity;
    uint32_t steps;
    /* The consumer group that is being visited: */
    uint32_t steps_max;
    struct survey_broker_response_group group;
    position_row *positions;
    size_t position_capacity;
    struct map places; /* Raft group id -> its index in positions, plus 1 */
};

static bool keep_text(struct report *report, struct wire_string text, struct wire_string *kept)
{
    size_t length = text.length > 0 ? (size_t)text.length : 0;
    char *copy = arena_allocate(&report->part->part.arena, length);
    if (copy != NULL && length > 0) {
        memcpy(copy, text.data, length);
    }
    *kept = (struct wire_string){copy, (int32_t)length};
    return copy != NULL;
}

/* Allocates rows whose number is bounded far below a broker's budget. */
static void *allocate_rows(struct report *report, size_t bytes)
{
    void *rows = arena_allocate(&report->part->part.arena, bytes);
    ensure(rows != NULL);
    return rows;
}

/* ---- One consumer group ---- */

/* Returns NULL when the partition does not exist. */
static position_row *position_of(struct report *report, struct wire_string name, int32_t partition)
{
    enum wire_error error = WIRE_ERROR_NONE;
    const struct cluster_topic *topic = topic_place_by_name(report->shard, name, &error);
    uint64_t raft_group_id = topic != NULL ? topic_place_group(topic, partition) : 0;
    if (raft_group_id == 0) {
        return NULL;
    }
    uintptr_t place = (uintptr_t)map_get(&report->places, raft_group_id);
    if (place == 0) {
        place = (uintptr_t)++report->group.positions_count;
        array_reserve(report->positions, report->position_capacity, place);
        report->positions[place - 1] = (position_row){.raft_group_id = (int64_t)raft_group_id,
                                                      .member = -1,
                                                      .offset = -1,
                                                      .committed_ms = -1,
                                                      .moved_ms = -1};
        map_put(&report->places, raft_group_id, (void *)place);
    }
    return &report->positions[place - 1];
}

static bool take_step(struct report *report)
{
    return ++report->steps <= report->steps_max;
}

static struct wire_string shortened(struct wire_string text)
{
    return text.length > MEMBER_TEXT_BYTES_MAX
               ? (struct wire_string){text.data, MEMBER_TEXT_BYTES_MAX}
               : text;
}

static bool visit_member(void *context, const struct consumer_reader *reader)
{
    struct report *report = context;
    struct survey_broker_response_member *row =
        &report->group.members[report->group.members_count++];
    row->heard_ms = reader->heard_ms;
    return take_step(report) && keep_text(report, shortened(reader->id), &row->id) &&
           keep_text(report, shortened(reader->client_id), &row->client_id) &&
           keep_text(report, reader->client_host, &row->host);
}

static bool visit_assigned(void *context, struct wire_string topic, int32_t partition)
{
    struct report *report = context;
    position_row *row = position_of(report, topic, partition);
    if (row != NULL) {
        row->member = report->group.members_count - 1;
    }
    return take_step(report);
}

static bool visit_committed(void *context, const struct consumer_position *position)
{
    position_row *row = position_of(context, position->topic, position->partition);
    if (row != NULL) {
        row->offset = position->offset;
        row->committed_ms = position->commit_ms;
        row->moved_ms = position->moved_ms;
    }
    return take_step(context);
}

/* Gives a share group a position in each partition in which it may have state. */
static bool walk_queue(struct report *report, const struct consumer_table *table,
                       struct wire_string id)
{
    struct modern_assignment listed;
    report->group.state_group_id =
        (int64_t)internal_topic_raft_group(report->shard->metadata, INTERNAL_TOPIC_SHARES, id);
    bool fits =
        share_list_partitions(table, id, &report->part->part.arena, &listed) == WIRE_ERROR_NONE;
    for (int32_t i = 0; fits && i < listed.topic_count; i++) {
        for (int32_t j = 0; fits && j < listed.topics[i].partition_count; j++) {
            fits = visit_assigned(report, listed.topics[i].topic, listed.topics[i].partitions[j]);
        }
    }
    return fits;
}

/* Returns false when the group does not fit. */
static bool copy_group(struct report *report, const struct consumer_table *table,
                       const struct consumer_group_view *view)
{
    static const struct consumer_progress_visitor visitor = {visit_member, visit_assigned,
                                                             visit_committed};
    struct arena *arena = &report->part->part.arena;
    struct survey_broker_response_group *group = &report->group;
    *group = (struct survey_broker_response_group){
        .state = wire_string_from(view->state),
        .has_had_members = view->protocol_type.length > 0,
        .is_queue = view->type == CONSUMER_TYPE_SHARE,
        .workers = view->member_count,
        .members = arena_allocate_array(arena, (size_t)view->member_count, sizeof *group->members),
    };
    report->steps_max = report->steps + GROUP_STEPS_MAX;
    map_init(&report->places);
    bool fits = group->members != NULL && keep_text(report, view->id, &group->name) &&
                (group->is_queue ? walk_queue(report, table, view->id)
                                 : consumer_progress_walk(table, view->id, &visitor, report));
    map_free(&report->places);
    size_t bytes = (size_t)group->positions_count * sizeof *group->positions;
    group->positions = fits ? arena_allocate(arena, bytes) : NULL;
    if (group->positions != NULL && bytes > 0) {
        memcpy(group->positions, report->positions, bytes);
    }
    return group->positions != NULL;
}

/* ---- The shard ---- */

static void copy_groups(struct report *report, uint64_t raft_group_id)
{
    struct coordinator *coordinator =
        coordinator_find(report->shard, INTERNAL_TOPIC_OFFSETS, raft_group_id);
    if (coordinator == NULL) {
        return;
    }
    const struct consumer_table *table = coordinator_enter(coordinator);
    struct consumer_group_view view;
    size_t position = 0;
    while (consumer_table_leads(table) && consumer_group_next(table, &position, &view)) {
        if (view.type == CONSUMER_TYPE_SHARE && !report->wanted.with_backlogs) {
            continue;
        }
        if (++report->steps <= SHARD_STEPS_MAX && copy_group(report, table, &view)) {
            array_reserve(report->groups, report->group_capacity, report->group_count + 1);
            report->groups[report->group_count++] = report->group;
        } else {
            report->part->response.omitted_groups++;
        }
    }
}

static void report_continue(struct broker_shard *shard, const void *data)
{
    struct report *report = *(struct report *const *)data;
    uint32_t pause_at = report->steps + TURN_STEPS;
    while (report->coordinator_count > 0) {
        if (report->steps >= pause_at) {
            shard_notify(shard, broker_shard_id(shard), report_continue, &report,
                         sizeof(struct report *));
            return;
        }
        copy_groups(report, report->coordinators[--report->coordinator_count]);
    }
    struct survey_broker_response_shard *response = &report->part->response;
    if (report->wanted.with_backlogs) {
        backlog_report_fill(report->part);
    }
    report->part->part.arena.limit_bytes = SIZE_MAX; /* the groups may have used it up */
    response->groups = allocate_rows(report, report->group_count * sizeof *response->groups);
    for (size_t i = 0; i < report->group_count; i++) {
        response->groups[response->groups_count++] = report->groups[i];
    }
    scatter_part_done(&report->part->part);
    memory_free(report->coordinators);
    memory_free(report->groups);
    memory_free(report->positions);
    memory_free(report);
}

static void list_lagging(struct report *report, const struct replica_group *group,
                         struct survey_broker_response_replica *row)
{
    struct replica_group_view view;
    replica_group_view(group, &view);
    for (uint32_t i = 0; i < view.member_count; i++) {
        if (view.members[i].node_id == view.leader ||
            member_is_caught_up(&view, &view.members[i])) {
            continue;
        }
        if (row->lagging == NULL) {
            row->lagging = allocate_rows(report, view.member_count * sizeof *row->lagging);
        }
        row->lagging[row->lagging_count++] = view.members[i].node_id;
    }
}

static void copy_replica(struct report *report, struct partition *partition,
                         const struct partition_view *replica)
{
    struct survey_broker_response_shard *response = &report->part->response;
    const struct log *log = replica_group_log(replica->group);
    const struct mirror_news news = partition_mirror_news(partition);
    const struct partition_hold hold =
        partition_held_back(partition, data_age_deletion_time_ms(report->shard));
    response->replicas[response->replicas_count++] = (struct survey_broker_response_replica){
        .raft_group_id = (int64_t)replica_group_id(replica->group),
        .start_offset = (int64_t)replica->start_offset,
        .end_offset = (int64_t)replica_high_watermark(replica->group),
        .size_bytes = (int64_t)log_size_bytes(log),
        .remote_bytes = replica->is_tiered ? (int64_t)archive_list_bytes(replica->tier) : -1,
        .source_end_offset = news.source_end_offset,
        .source_silent_ms = news.silent_ms,
        .holder = wire_string_from(hold.holder != NULL ? hold.holder : ""),
        .held_offset = hold.holder != NULL ? (int64_t)hold.offset : -1,
        .records_in = (int64_t)replica->traffic.records_in,
        .bytes_in = (int64_t)replica->traffic.bytes_in,
        .bytes_out = (int64_t)replica->traffic.bytes_out,
        .load = (int64_t)partition_load(partition),
    };
    struct applier_leadership leadership = replica_leadership(replica->group);
    if (leadership.leader == report->shard->broker_id) {
        response->stalled_partitions +=
            !leadership.is_leader &&
            replica_group_is_damaged(report->shard->replicas, replica_group_id(replica->group));
        list_lagging(report, replica->group, &response->replicas[response->replicas_count - 1]);
    }
    if (replica->is_internal) {
        array_reserve(report->coordinators, report->coordinator_capacity,
                      report->coordinator_count + 1);
        report->coordinators[report->coordinator_count++] = replica_group_id(replica->group);
    }
}

static void begin_report(struct scatter_part *part)
{
    struct broker_shard *shard = part->call.shard;
    /* Outside the request's budget: a broker that is short of memory must still report. */
    arena_init(&part->arena, GROUPS_BYTES_MAX / shard_count(shard->shard));
    struct report *report = memory_allocate_zeroed(sizeof *report);
    report->shard = shard;
    report->wanted = container_of(part->scatter, struct broker_report_work, scatter)->wanted;
    report->part = container_of(part, struct broker_report_part, part);
    struct survey_broker_response_shard *response = &report->part->response;
    *response = (struct survey_broker_response_shard){
        .is_short_of_room = shard->is_short_of_space,
        .connections = (int32_t)counter_read(&shard->stats.connections_open),
        .failed_replicas = (int32_t)counter_read(&replica_stats(shard->replicas)->groups_failed),
        .damaged_replicas = (int32_t)counter_read(&replica_stats(shard->replicas)->groups_damaged),
        .diverged_directories =
            (int32_t)counter_read(&replica_stats(shard->replicas)->diverged_directories),
        .upload_lag_ms = (int64_t)counter_read(&shard->stats.tier.upload_lag_ms),
        .paused_retentions = (int64_t)counter_read(&shard->stats.tier.paused_retentions),
        .objects_ahead = (int64_t)counter_read(&shard->stats.tier.objects_ahead),
        .lost_objects = (int64_t)counter_read(&shard->stats.tier.lost_objects),
        .replicas = allocate_rows(report, shard->partitions.count * sizeof *response->replicas),
    };
    size_t position = 0;
    struct partition *partition = NULL;
    while (!report->wanted.omits_replicas &&
           (partition = map_next(&shard->partitions, &position)) != NULL) {
        struct partition_view replica;
        if (partition_view(partition, &replica)) {
            copy_replica(report, partition, &replica);
        }
    }
    report->coordinator_count = report->wanted.omits_groups ? 0 : report->coordinator_count;
    report_continue(shard, &report);
}

const struct scatter_type broker_report_scatter_type = {
    .perform_part = begin_report,
    .part_bytes = sizeof(struct broker_report_part),
};
