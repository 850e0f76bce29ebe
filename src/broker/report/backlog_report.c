/* SPDX-License-Identifier: Apache-2.0
 *
 * backlog_report.c -- copies the numbers of the share-partitions and delay topics that a shard
 * leads.
 *
 * Locality: the reporting shard.
 */
#include "base/array.h"
#include "broker/coordinator/share_coordinator.h"
#include "broker/delay/delay_status.h"
#include "broker/partition/partition.h"
#include "broker/report/broker_report.h"
#include "broker/share/share_offset_call.h"
#include "broker/state/broker_shard.h"

#include <string.h>

struct share_rows {
    struct broker_report_part *part;
    struct survey_broker_response_share *all;
    size_t count, capacity;
};

static void *keep(struct broker_report_part *part, const void *data, size_t bytes)
{
    void *copy = bytes > 0 ? arena_allocate(&part->part.arena, bytes) : NULL;
    return copy != NULL ? memcpy(copy, data, bytes) : NULL;
}

static void copy_share(struct wire_string group_id, uint64_t raft_group_id,
                       const struct share_progress *progress, void *context)
{
    struct share_rows *rows = context;
    const struct scatter_part *part = &rows->part->part;
    if (part->arena.used_bytes + rows->count * sizeof *rows->all >= part->arena.limit_bytes) {
        return;
    }
    const struct survey_broker_response_share row = {
        .group_id = {keep(rows->part, group_id.data, (size_t)group_id.length), group_id.length},
        .raft_group_id = (int64_t)raft_group_id,
        .leader_epoch = progress->leader_epoch,
        .lag = progress->lag,
        .oldest_ms = progress->oldest_ms,
        .acquired = progress->acquired,
        .retrying = progress->retrying,
        .archiving = progress->archiving,
        .parked = progress->parked,
        .grace_left_ms = progress->grace_left_ms,
        .obstacle = (int8_t)progress->obstacle,
        .outcomes = keep(rows->part, progress->outcomes.of, sizeof progress->outcomes.of),
        .outcomes_count = SHARE_OUTCOMES,
    };
    if (row.group_id.data != NULL && row.outcomes != NULL) {
        array_reserve(rows->all, rows->capacity, rows->count + 1);
        rows->all[rows->count++] = row;
    }
}

/* The partitions in which one share group has a state. */
struct stored {
    struct wire_string group_id;
    int64_t *ids;
    size_t count, capacity;
};

static void note_state(struct wire_string group_id, uint64_t raft_group_id, void *groups)
{
    struct stored *group = map_get_bytes(groups, group_id.data, (size_t)group_id.length);
    if (group == NULL) {
        group = memory_allocate_zeroed(sizeof *group);
        group->group_id = group_id;
        map_put_bytes(groups, group_id.data, (size_t)group_id.length, group);
    }
    array_reserve(group->ids, group->capacity, group->count + 1);
    group->ids[group->count++] = (int64_t)raft_group_id;
}

static void copy_states(struct broker_report_part *part)
{
    struct survey_broker_response_shard *response = &part->response;
    struct map groups; /* group id -> struct stored */
    map_init(&groups);
    share_coordinators_walk(part->part.call.shard, note_state, &groups);
    response->states =
        arena_allocate_array(&part->part.arena, groups.count, sizeof *response->states);
    size_t position = 0;
    struct stored *group = NULL;
    while ((group = map_next(&groups, &position)) != NULL) {
        const struct wire_string id = group->group_id;
        const struct survey_broker_response_state row = {
            .group_id = {keep(part, id.data, (size_t)id.length), id.length},
            .raft_group_ids = keep(part, group->ids, group->count * sizeof *group->ids),
            .raft_group_ids_count = (int32_t)group->count,
        };
        if (response->states != NULL && row.group_id.data != NULL && row.raft_group_ids != NULL) {
            response->states[response->states_count++] = row;
        }
        memory_free(group->ids);
        memory_free(group);
    }
    map_free(&groups);
}

static void copy_delays(struct broker_report_part *part)
{
    struct survey_broker_response_delay *rows = NULL;
    size_t count = 0;
    size_t capacity = 0;
    size_t position = 0;
    struct partition *partition = NULL;
    while ((partition = map_next(&part->part.call.shard->partitions, &position)) != NULL) {
        struct delay_status status;
        struct partition_view replica;
        if (delay_status_of(partition, &status) && partition_view(partition, &replica)) {
            array_reserve(rows, capacity, count + 1);
            rows[count++] = (struct survey_broker_response_delay){
                .raft_group_id = (int64_t)replica_group_id(replica.group),
                .waiting = status.is_complete ? (int64_t)status.waiting_count : -1,
                .next_due_ms = status.next_due_ms,
                .obstacle = (int8_t)status.obstacle,
            };
        }
    }
    part->response.delays = keep(part, rows, count * sizeof *rows);
    part->response.delays_count = (int32_t)count;
    memory_free(rows);
}

void backlog_report_fill(struct broker_report_part *part)
{
    struct share_rows rows = {.part = part};
    copy_states(part);
    share_progress_walk(part->part.call.shard, copy_share, &rows);
    part->part.arena.limit_bytes = SIZE_MAX;
    part->response.shares = keep(part, rows.all, rows.count * sizeof *rows.all);
    part->response.shares_count = (int32_t)rows.count;
    memory_free(rows.all);
    copy_delays(part);
}
