/* SPDX-License-Identifier: Apache-2.0
 *
 * view.c -- puts the reports of brokers together.
 */
#include "admin/view/view.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/text.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ARENA_BYTES_MAX (SIZE_MAX / 2) /* the metadata and the size of responses bound a view */
#define REFRESH_MS_MAX 30000

struct cluster_view *view_new(void)
{
    struct cluster_view *view = memory_allocate_zeroed(sizeof *view);
    arena_init(&view->arena, ARENA_BYTES_MAX);
    map_init(&view->partitions);
    return view;
}

void view_free(struct cluster_view *view)
{
    if (view == NULL) {
        return;
    }
    for (size_t i = 0; i < view->broker_count; i++) {
        buf_release(view->brokers[i].report_bytes);
    }
    map_free(&view->partitions);
    arena_free(&view->arena);
    memory_free(view);
}

void *view_allocate(struct cluster_view *view, size_t count, size_t size_bytes)
{
    void *memory = arena_allocate_array(&view->arena, count, size_bytes);
    ensure(memory != NULL);
    return memory;
}

const char *view_text(struct arena *arena, struct wire_string text)
{
    if (text.length <= 0) {
        return "";
    }
    size_t length = (size_t)text.length;
    json_t *checked = json_stringn(text.data, length);
    bool is_valid = checked != NULL && memchr(text.data, 0, length) == NULL;
    json_decref(checked);
    char *copy = arena_allocate(arena, (is_valid ? length : 3 * length) + 1);
    ensure(copy != NULL);
    char *end = copy;
    for (size_t i = 0; i < length; i++) {
        unsigned char byte = (unsigned char)text.data[i];
        if (is_valid || (byte >= ' ' && byte <= '~' && byte != '%')) {
            *end++ = (char)byte;
        } else {
            end += snprintf(end, sizeof "%XX", "%%%02X", byte);
        }
    }
    return copy;
}

json_t *view_json_text(struct wire_string text)
{
    struct arena arena;
    arena_init(&arena, SIZE_MAX / 2);
    json_t *value = json_string(view_text(&arena, text));
    arena_free(&arena);
    return value;
}

/* ---- Finding ---- */

void view_index(struct cluster_view *view)
{
    for (size_t i = 0; i < view->topic_count; i++) {
        struct view_topic *topic = &view->topics[i];
        for (uint32_t j = 0; j < topic->partition_count; j++) {
            topic->partitions[j].topic = topic;
            map_put(&view->partitions, topic->partitions[j].raft_group_id, &topic->partitions[j]);
        }
    }
}

static int compare_broker(const void *id, const void *broker)
{
    uint32_t left = *(const uint32_t *)id;
    uint32_t right = ((const struct view_broker *)broker)->id;
    return (left > right) - (left < right);
}

struct view_broker *view_broker(const struct cluster_view *view, uint32_t id)
{
    return bsearch(&id, view->brokers, view->broker_count, sizeof *view->brokers, compare_broker);
}

/* Topics and groups begin with their names. */
const struct view_topic *view_topic(const struct cluster_view *view, const char *name)
{
    return bsearch(&name, view->topics, view->topic_count, sizeof *view->topics,
                   text_compare_first);
}

const struct view_group *view_group(const struct cluster_view *view, const char *name)
{
    return bsearch(&name, view->groups, view->group_count, sizeof *view->groups,
                   text_compare_first);
}

const struct view_group *view_queue(const struct cluster_view *view, const char *name)
{
    return bsearch(&name, view->queues, view->queue_count, sizeof *view->queues,
                   text_compare_first);
}

struct view_replica *view_replica(const struct view_partition *partition, uint32_t broker_id)
{
    for (uint32_t i = 0; partition != NULL && i < partition->replica_count; i++) {
        if (partition->replicas[i].broker_id == broker_id) {
            return &partition->replicas[i];
        }
    }
    return NULL;
}

/* ---- Broker reports ---- */

static void take_replica(struct cluster_view *view, struct view_broker *broker,
                         const struct survey_broker_response_replica *reported)
{
    struct view_replica *replica =
        view_replica(map_get(&view->partitions, (uint64_t)reported->raft_group_id), broker->id);
    add_known(&broker->size_bytes, reported->size_bytes);
    if (replica != NULL && reported->start_offset >= 0 && reported->end_offset >= 0 &&
        reported->records_in >= 0 && reported->bytes_in >= 0 && reported->bytes_out >= 0) {
        replica->reported = reported;
    }
}

static bool decode_report(struct cluster_view *view, struct view_broker *broker, struct buf *body)
{
    struct wire_cursor cursor;
    struct survey_broker_response report;
    broker->report_bytes = body;
    wire_cursor_init(&cursor, body->data, body->length_bytes, &view->arena);
    view->arena.limit_bytes = view->arena.used_bytes + 32 * body->length_bytes + 4096;
    bool is_read = survey_broker_response_decode(&report, broker->report_version, &cursor);
    view->arena.limit_bytes = ARENA_BYTES_MAX;
    if (is_read) {
        broker->backlogs = report;
    }
    return is_read;
}

void view_take_backlogs(struct cluster_view *view, struct view_broker *broker, struct buf *body)
{
    broker->has_missed_lag = body == NULL || !decode_report(view, broker, body);
}

void view_take_report(struct cluster_view *view, struct view_broker *broker, struct buf *body)
{
    bool is_read = decode_report(view, broker, body);
    broker->report_state = is_read ? REPORT_GIVEN : REPORT_SILENT;
    if (!is_read) {
        return;
    }
    const struct survey_broker_response report = broker->backlogs;
    broker->report = report;
    broker->fitness = fitness_from_wire(report.fitness); /* newer than the last ping */
    for (int32_t i = 0; i < report.shards_count; i++) {
        const struct survey_broker_response_shard *shard = &report.shards[i];
        broker->is_short_of_room = broker->is_short_of_room || shard->is_short_of_room;
        broker->upload_lag_ms = shard->upload_lag_ms > broker->upload_lag_ms
                                    ? shard->upload_lag_ms
                                    : broker->upload_lag_ms;
        add_known(&broker->paused_retentions, shard->paused_retentions);
        add_known(&broker->objects_ahead, shard->objects_ahead);
        add_known(&broker->lost_objects, shard->lost_objects);
        add_known(&broker->connections, shard->connections);
        add_known(&broker->failed_replicas, shard->failed_replicas);
        add_known(&broker->damaged_replicas, shard->damaged_replicas);
        add_known(&broker->stalled_partitions, shard->stalled_partitions);
        add_known(&broker->diverged_directories, shard->diverged_directories);
        add_known(&view->omitted_groups, shard->omitted_groups);
        view->group_count += (size_t)shard->groups_count;
        for (int32_t j = 0; j < shard->replicas_count; j++) {
            take_replica(view, broker, &shard->replicas[j]);
        }
    }
}

/* ---- Sums ---- */

static void add_traffic(struct traffic *sum, const struct traffic *part)
{
    for (int flow = 0; part->is_known && flow < FLOWS; flow++) {
        add_known(&sum->growth[flow], part->growth[flow]);
    }
    sum->is_known = sum->is_known || part->is_known;
}

/* A counter that has fallen belongs to a replica that has started again. */
static int64_t growth_of(int64_t now, int64_t before)
{
    return now >= before ? now - before : now;
}

static void sum_mirror(struct view_mirror *mirror,
                       const struct survey_broker_response_replica *replica)
{
    bool is_heard = replica->source_end_offset >= 0;
    int64_t silent_ms = replica->source_silent_ms;
    mirror->silent_ms = silent_ms > mirror->silent_ms ? silent_ms : mirror->silent_ms;
    mirror->is_unheard = mirror->is_unheard || !is_heard;
    if (is_heard) {
        add_known(&mirror->lag, replica->source_end_offset > replica->end_offset
                                    ? replica->source_end_offset - replica->end_offset
                                    : 0);
    }
}

static void sum_replica(struct cluster_view *view, struct view_partition *partition,
                        const struct view_replica *replica, const struct view_replica *before)
{
    static const struct survey_broker_response_replica nothing;
    const struct survey_broker_response_replica *now = replica->reported;
    const struct survey_broker_response_replica *then =
        before != NULL && before->reported != NULL ? before->reported : &nothing;
    struct view_broker *broker = view_broker(view, replica->broker_id);
    const struct traffic traffic = {
        .growth = {growth_of(now->records_in, then->records_in),
                   growth_of(now->bytes_in, then->bytes_in),
                   growth_of(now->bytes_out, then->bytes_out)},
        .is_known = broker->traffic.is_known,
    };
    for (int flow = 0; flow < FLOWS; flow++) {
        add_known(&partition->topic->totals[flow], traffic.growth[flow]);
    }
    add_traffic(&partition->traffic, &traffic);
    add_traffic(&broker->traffic, &traffic);
    add_known(&partition->topic->disk_bytes, now->size_bytes);
    if (partition->topic->mirror.source != NULL && replica->broker_id == partition->leader) {
        sum_mirror(&partition->topic->mirror, now);
    }
    bool stands_in = partition->reported == NULL && partition->leader != 0 && replica->is_in_sync;
    if (replica->broker_id == partition->leader || stands_in) {
        partition->reported = now;
    }
}

static void sum_partition(struct cluster_view *view, struct view_partition *partition,
                          const struct view_partition *before)
{
    struct view_topic *topic = partition->topic;
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        const struct view_replica *replica = &partition->replicas[i];
        if (replica->reported != NULL) {
            sum_replica(view, partition, replica, view_replica(before, replica->broker_id));
        }
    }
    struct view_broker *leader = view_broker(view, partition->leader);
    if (leader != NULL) {
        leader->leaders++;
        partition->traffic.is_known = leader->traffic.is_known;
    }
    if (partition->reported != NULL) {
        add_known(&topic->records,
                  partition->reported->end_offset - partition->reported->start_offset);
        add_known(&topic->size_bytes, partition->reported->size_bytes);
        add_known(&topic->remote_bytes, partition->reported->remote_bytes);
        add_known(&topic->own_remote_bytes,
                  partition->leader == view->own_id ? partition->reported->remote_bytes : UNKNOWN);
    }
    add_traffic(&topic->traffic, &partition->traffic);
    topic->leaderless += partition->leader == 0;
    topic->under_replicated += partition->is_under_replicated;
}

static void sum_topic(struct cluster_view *view, struct view_topic *topic,
                      const struct cluster_view *before)
{
    topic->records = topic->size_bytes = topic->disk_bytes = UNKNOWN;
    topic->remote_bytes = topic->own_remote_bytes = UNKNOWN;
    topic->mirror.lag = topic->mirror.silent_ms = UNKNOWN;
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        const struct view_partition *earlier =
            before != NULL ? map_get(&before->partitions, topic->partitions[i].raft_group_id)
                           : NULL;
        if (i == 0 && earlier != NULL) {
            memcpy(topic->totals, earlier->topic->totals, sizeof topic->totals);
        }
        sum_partition(view, &topic->partitions[i], earlier);
    }
    view->leaderless += topic->leaderless;
    view->under_replicated += topic->under_replicated;
}

/* Among groups with the same text, the shorter name is the one that view_text() has escaped. */
static int compare_groups(const void *left, const void *right)
{
    const struct view_group *one = left;
    const struct view_group *other = right;
    int order = strcmp(one->name, other->name);
    return order != 0 ? order : one->reported->name.length - other->reported->name.length;
}

/* The byte 0xFF is shown as "%FF", which may be the true name of another group.  The escaped text
 * then gives way: it gets a final '%', as often as needed.  No other escaped text ends so. */
static void separate_namesakes(struct cluster_view *view)
{
    for (size_t i = 0; i + 1 < view->group_count; i++) {
        struct view_group *group = &view->groups[i];
        size_t later_count = view->group_count - i - 1;
        while (bsearch(group, group + 1, later_count, sizeof *group, text_compare_first) != NULL) {
            size_t size = strlen(group->name) + sizeof "%";
            char *longer = view_allocate(view, size, 1);
            snprintf(longer, size, "%s%%", group->name);
            group->name = longer;
        }
    }
}

static int compare_kinds(const void *left, const void *right)
{
    int order = ((const struct view_group *)left)->reported->is_queue -
                ((const struct view_group *)right)->reported->is_queue;
    return order != 0 ? order : text_compare_first(left, right);
}

static void separate_queues(struct cluster_view *view)
{
    qsort(view->groups, view->group_count, sizeof *view->groups, compare_kinds);
    while (view->group_count > 0 && view->groups[view->group_count - 1].reported->is_queue) {
        view->group_count--;
        view->queue_count++;
    }
    view->queues = view->groups + view->group_count;
}

/* Two brokers can name one group for a moment, while its coordinator changes. */
static void list_groups(struct cluster_view *view)
{
    struct view_group *groups = view_allocate(view, view->group_count, sizeof *groups);
    size_t count = 0;
    for (size_t i = 0; i < view->broker_count; i++) {
        const struct view_broker *broker = &view->brokers[i];
        for (int32_t j = 0; j < broker->report.shards_count; j++) {
            const struct survey_broker_response_shard *shard = &broker->report.shards[j];
            for (int32_t k = 0; k < shard->groups_count; k++) {
                groups[count++] = (struct view_group){
                    .name = view_text(&view->arena, shard->groups[k].name),
                    .coordinator = broker->id,
                    .reported = &shard->groups[k],
                };
            }
        }
    }
    qsort(groups, count, sizeof *groups, compare_groups);
    view->groups = groups;
    view->group_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || compare_groups(&groups[i], &groups[i - 1]) != 0) {
            groups[view->group_count++] = groups[i];
        }
    }
    separate_namesakes(view);
    separate_queues(view);
}

void view_sum(struct cluster_view *view, const struct cluster_view *before)
{
    int64_t interval_ms = before != NULL ? view->clock_ms - before->clock_ms : 0;
    view->interval_ms = interval_ms <= VIEW_RATE_MS_MAX ? interval_ms : 0;
    for (size_t i = 0; i < view->broker_count; i++) {
        struct view_broker *broker = &view->brokers[i];
        const struct view_broker *earlier = before != NULL ? view_broker(before, broker->id) : NULL;
        broker->traffic.is_known = broker->report_state == REPORT_GIVEN && earlier != NULL &&
                                   earlier->report_state == REPORT_GIVEN;
        view->brokers_live += broker->is_live;
    }
    for (size_t i = 0; i < view->topic_count; i++) {
        sum_topic(view, &view->topics[i], before);
    }
    for (size_t i = 0; i < view->broker_count; i++) {
        add_traffic(&view->traffic, &view->brokers[i].traffic);
    }
    list_groups(view);
}

/* ---- Reading ---- */

double view_rate(const struct cluster_view *view, const struct traffic *traffic, enum flow flow)
{
    bool is_known = traffic->is_known && view->interval_ms > 0;
    return is_known ? (double)traffic->growth[flow] * 1e3 / (double)view->interval_ms : UNKNOWN;
}

const char *view_gap(const struct view_broker *broker)
{
    static const char *const reasons[] = {
        [REPORT_DOWN] = "is down",
        [REPORT_SILENT] = "does not answer",
    };
    return reasons[broker->has_missed_lag ? REPORT_SILENT : broker->report_state];
}

bool view_is_complete(const struct cluster_view *view)
{
    for (size_t i = 0; i < view->broker_count; i++) {
        if (view_gap(&view->brokers[i]) != NULL) {
            return false;
        }
    }
    return view->has_metadata && view->omitted_groups == 0;
}

int64_t view_refresh_ms(const struct cluster_view *view)
{
    size_t cost_ms = view->partitions.count / 2 + 2 * (view->topic_count + view->group_count);
    for (size_t i = 0; i < view->group_count; i++) {
        cost_ms += view->groups[i].position_count / 4;
    }
    for (size_t i = 0; i < view->queue_count; i++) {
        cost_ms += 2 + view->queues[i].share_count / 4;
    }
    return cost_ms < REFRESH_MS_MAX ? 1000 * (1 + (int64_t)cost_ms / 1000) : REFRESH_MS_MAX;
}
