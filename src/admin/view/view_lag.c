/* SPDX-License-Identifier: Apache-2.0
 *
 * view_lag.c -- see view_lag.h.
 */
#include "admin/view/view_lag.h"

#include "base/memory.h"
#include "base/min_max.h"
#include "broker/route/scatter.h"
#include "wire/measure_lag.h"

#include <stdlib.h>

struct lag_place {
    struct view_position *position;
    struct view_broker *broker;
    size_t rank; /* in its group, so that each group gets some of the first reads */
};

static int compare_numbers(int64_t left, int64_t right)
{
    return (left > right) - (left < right);
}

/* Retention may have deleted the record at the committed offset. */
static int64_t next_unread(const struct view_position *position)
{
    return max_i64(position->reported->offset, position->start_offset);
}

/* ---- Questions ---- */

static int compare_positions(const void *left, const void *right)
{
    const struct view_partition *a = ((const struct view_position *)left)->partition;
    const struct view_partition *b = ((const struct view_position *)right)->partition;
    return compare_numbers(a->topic != b->topic ? a->topic - b->topic : a - b, 0);
}

static void list_positions(struct cluster_view *view, struct view_group *group,
                           const struct view_group *before)
{
    struct map earlier; /* Raft group id -> position */
    map_init(&earlier);
    for (size_t i = 0; before != NULL && i < before->position_count; i++) {
        map_put(&earlier, before->positions[i].partition->raft_group_id, &before->positions[i]);
    }
    group->positions =
        view_allocate(view, (size_t)group->reported->positions_count, sizeof *group->positions);
    for (int32_t i = 0; i < group->reported->positions_count; i++) {
        const struct survey_broker_response_position *reported = &group->reported->positions[i];
        const struct view_partition *partition =
            map_get(&view->partitions, (uint64_t)reported->raft_group_id);
        const struct view_position *was = map_get(&earlier, (uint64_t)reported->raft_group_id);
        if (partition == NULL) {
            continue;
        }
        struct view_position *position = &group->positions[group->position_count++];
        *position = (struct view_position){.partition = partition,
                                           .reported = reported,
                                           .end_offset = UNKNOWN,
                                           .stable_offset = UNKNOWN};
        if (was != NULL) {
            position->look = was->look;
            position->start_offset = was->start_offset;
        }
        if (partition->reported != NULL) {
            position->start_offset = partition->reported->start_offset;
            position->end_offset = partition->reported->end_offset;
        }
    }
    map_free(&earlier);
    qsort(group->positions, group->position_count, sizeof *group->positions, compare_positions);
}

static bool may_be_asked(const struct view_broker *broker)
{
    return broker != NULL && broker->is_live && view_gap(broker) == NULL;
}

/* Returns the leader, else a replica in sync with it, else NULL. */
static struct view_broker *choose_broker(const struct cluster_view *view,
                                         const struct view_partition *partition)
{
    struct view_broker *broker = view_broker(view, partition->leader);
    for (uint32_t i = 0;
         partition->leader != 0 && !may_be_asked(broker) && i < partition->replica_count; i++) {
        if (partition->replicas[i].is_in_sync) {
            broker = view_broker(view, partition->replicas[i].broker_id);
        }
    }
    return may_be_asked(broker) ? broker : NULL;
}

static int compare_places(const void *left, const void *right)
{
    const struct lag_place *a = left;
    const struct lag_place *b = right;
    if (a->broker != b->broker) {
        return compare_numbers(a->broker->id, b->broker->id);
    }
    int order = compare_numbers(a->position->look.time_ms, b->position->look.time_ms);
    return order != 0 ? order : compare_numbers((int64_t)a->rank, (int64_t)b->rank);
}

struct lag_question *view_ask_lag(struct cluster_view *view, const struct cluster_view *before)
{
    size_t count = 0;
    for (size_t i = 0; i < view->group_count; i++) {
        struct view_group *group = &view->groups[i];
        list_positions(view, group, before != NULL ? view_group(before, group->name) : NULL);
        count += group->position_count;
    }
    struct lag_place *places = view_allocate(view, count, sizeof *places);
    count = 0;
    for (size_t i = 0; i < view->group_count; i++) {
        for (size_t rank = 0; rank < view->groups[i].position_count; rank++) {
            struct view_position *position = &view->groups[i].positions[rank];
            places[count] =
                (struct lag_place){position, choose_broker(view, position->partition), rank};
            count += places[count].broker != NULL;
        }
    }
    qsort(places, count, sizeof *places, compare_places);
    struct lag_question *questions = view_allocate(view, view->broker_count, sizeof *questions);
    for (size_t i = 0; i < count; i++) {
        struct lag_question *question = &questions[places[i].broker - view->brokers];
        if (question->count == 0) {
            *question = (struct lag_question){.broker = places[i].broker, .places = &places[i]};
        }
        question->count += question->count < SCATTER_ITEMS_MAX;
    }
    return questions;
}

static bool has_current_look(const struct view_position *position)
{
    const struct record_look *look = &position->look;
    return look->time_ms != 0 && look->offset == next_unread(position) &&
           (look->record_ms >= 0 || look->end_offset == position->end_offset);
}

struct buf *lag_question_encode(const struct lag_question *question)
{
    struct measure_lag_request request = {
        .places = memory_allocate(question->count * sizeof *request.places),
        .places_count = (int32_t)question->count,
    };
    for (size_t i = 0; i < question->count; i++) {
        const struct view_position *position = question->places[i].position;
        request.places[i] = (struct measure_lag_request_place){
            .raft_group_id = position->reported->raft_group_id,
            .offset = position->reported->offset,
            .wants_time = position->reported->offset >= 0 && !has_current_look(position),
        };
    }
    struct wire_writer writer;
    wire_writer_init(&writer, question->count * sizeof *request.places);
    measure_lag_request_encode(&request, MEASURE_LAG_VERSION_MAX, &writer);
    memory_free(request.places);
    return wire_writer_take(&writer);
}

/* ---- Answers ---- */

void view_take_lag(struct cluster_view *view, const struct lag_question *question,
                   const struct buf *body)
{
    question->broker->has_missed_lag = true;
    if (body == NULL) {
        return;
    }
    struct arena arena;
    struct wire_cursor cursor;
    struct measure_lag_response response;
    arena_init(&arena, question->count * sizeof *response.places + 64);
    wire_cursor_init(&cursor, body->data, body->length_bytes, &arena);
    bool is_read = measure_lag_response_decode(&response, MEASURE_LAG_VERSION_MAX, &cursor) &&
                   (size_t)response.places_count == question->count;
    question->broker->has_missed_lag = !is_read;
    for (size_t i = 0; is_read && i < question->count; i++) {
        struct view_position *position = question->places[i].position;
        const struct measure_lag_response_place *place = &response.places[i];
        position->start_offset = place->start_offset;
        position->end_offset = place->end_offset;
        position->stable_offset = place->stable_offset;
        if (place->was_read) {
            position->look =
                (struct record_look){view->time_ms, next_unread(position), place->record_ms,
                                     place->end_offset, place->record_offset};
        }
    }
    arena_free(&arena);
}

/* A position that has moved since its last look keeps the age that it had then. */
static int64_t age_of(const struct view_position *position, int64_t now_ms)
{
    const struct record_look *look = &position->look;
    if (look->time_ms == 0 || look->record_ms < 0) {
        return UNKNOWN;
    }
    return max_i64((has_current_look(position) ? now_ms : look->time_ms) - look->record_ms, 0);
}

/* A position behind the last stable offset belongs to a consumer that waits for no transaction. */
static bool is_held_back(const struct view_position *position)
{
    int64_t stable = position->stable_offset;
    return has_current_look(position) && position->lag.age_ms >= LAG_HELD_MS &&
           next_unread(position) <= stable && position->look.record_offset >= stable;
}

static void measure(struct view_position *position, int64_t now_ms)
{
    struct lag *lag = &position->lag;
    *lag = LAG_NONE;
    lag->partitions = 1;
    lag->committed_ms = position->reported->committed_ms;
    lag->moved_ms = position->reported->moved_ms;
    lag->has_moved = lag->moved_ms > now_ms - LAG_STILL_MS;
    if (position->end_offset < 0) {
        lag->is_partial = true;
    } else if (next_unread(position) >= position->end_offset) {
        lag->records = lag->age_ms = 0;
        position->look = (struct record_look){now_ms, UNKNOWN, now_ms, UNKNOWN, UNKNOWN};
    } else if (position->reported->offset < 0) {
        lag->uncommitted = 1; /* only the consumer knows at which end it has begun */
        lag->uncommitted_records = position->end_offset - next_unread(position);
    } else {
        lag->records = position->end_offset - next_unread(position);
        lag->age_ms = age_of(position, now_ms);
        lag->held_partitions = is_held_back(position);
        if (lag->age_ms >= LAG_STILL_MS && !lag->has_moved) {
            lag->still_partitions = 1;
            lag->still_ms = max_i64(lag->moved_ms, now_ms - lag->age_ms);
        }
    }
}

void lag_add(struct lag *sum, const struct lag *part)
{
    add_known(&sum->records, part->records);
    add_known(&sum->uncommitted_records, part->uncommitted_records);
    sum->age_ms = max_i64(sum->age_ms, part->records > 0 ? part->age_ms : UNKNOWN);
    sum->committed_ms = max_i64(sum->committed_ms, part->committed_ms);
    sum->moved_ms = max_i64(sum->moved_ms, part->moved_ms);
    sum->uncommitted += part->uncommitted;
    sum->is_partial = sum->is_partial || part->is_partial;
    sum->has_moved = sum->has_moved || part->has_moved;
    if (part->still_partitions > 0 &&
        (sum->still_partitions == 0 || part->still_ms < sum->still_ms)) {
        sum->still_ms = part->still_ms;
    }
    sum->still_partitions += part->still_partitions;
    sum->held_partitions += part->held_partitions;
    sum->partitions += part->partitions;
    if (sum->is_partial && sum->records == 0) {
        sum->records = UNKNOWN; /* a part may prove a lag, but never that there is none */
    }
}

int64_t lag_age_ms(const struct lag *lag)
{
    return lag->records == 0 ? 0 : lag->age_ms;
}

static bool begins_topic(const struct view_group *group, size_t place)
{
    return place == 0 ||
           group->positions[place].partition->topic != group->positions[place - 1].partition->topic;
}

static void sum_group(struct cluster_view *view, struct view_group *group)
{
    size_t topic_count = 0;
    for (size_t i = 0; i < group->position_count; i++) {
        topic_count += begins_topic(group, i);
    }
    group->readings = view_allocate(view, topic_count, sizeof *group->readings);
    for (size_t i = 0; i < group->position_count; i++) {
        struct view_topic *topic = group->positions[i].partition->topic;
        if (begins_topic(group, i)) {
            struct view_reading *reading = &group->readings[group->reading_count++];
            *reading = (struct view_reading){group, topic, topic->readings, LAG_NONE};
            topic->readings = reading;
        }
        measure(&group->positions[i], view->time_ms);
        lag_add(&topic->readings->lag, &group->positions[i].lag);
    }
}

void view_sum_lag(struct cluster_view *view)
{
    for (size_t i = view->group_count; i > 0; i--) { /* the topics' lists grow at the front */
        sum_group(view, &view->groups[i - 1]);
    }
}

bool lag_is_stalled(const struct view_group *group, const struct lag *lag)
{
    return lag->still_partitions > 0 && group->reported->members_count > 0;
}

const char *lag_progress(const struct view_group *group, const struct lag *lag)
{
    if (lag->records <= 0) {
        return lag->records == 0 && lag->uncommitted == 0 ? "caught_up" : "unknown";
    }
    if (group->reported->members_count > 0) {
        return lag->still_partitions > 0 ? "stalled" : "moving";
    }
    /* Consumers that assign partitions to themselves commit without being members. */
    return group->reported->has_had_members || !lag->has_moved ? "stopped" : "moving";
}
