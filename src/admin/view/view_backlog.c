/* SPDX-License-Identifier: Apache-2.0
 *
 * view_backlog.c -- see view_backlog.h.
 */
#include "admin/view/view_backlog.h"

#include "base/min_max.h"
#include "delay/obstacle.h"

#include <stdlib.h>

/* One queue's use of one partition. */
struct view_share {
    int64_t raft_group_id;                               /* first */
    const struct survey_broker_response_share *reported; /* NULL: not by its leader */
    bool is_stored;
    int32_t leader_epoch; /* in the last report */
    int64_t finished;     /* sum of the outcomes in that report */
    /* A leader may tell outcomes that it never stores.  The highest ones pass from view to view, so
     * that no counter falls under the next leader. */
    struct share_outcomes outcomes;
};

static const struct view_partition *partition_of(const struct cluster_view *view,
                                                 int64_t raft_group_id)
{
    return map_get(&view->partitions, (uint64_t)raft_group_id);
}

/* ---- Questions ---- */

static void ask_leader(const struct cluster_view *view, const struct view_partition *partition,
                       bool *is_asked)
{
    const struct view_broker *leader =
        partition != NULL ? view_broker(view, partition->leader) : NULL;
    if (leader != NULL && leader->is_live && leader->report_state == REPORT_NOT_ASKED) {
        is_asked[leader - view->brokers] = true;
    }
}

bool *view_ask_backlogs(struct cluster_view *view)
{
    bool *is_asked = view_allocate(view, view->broker_count, sizeof *is_asked);
    for (size_t i = 0; i < view->queue_count; i++) {
        const struct survey_broker_response_group *queue = view->queues[i].reported;
        ask_leader(view, partition_of(view, queue->state_group_id), is_asked);
        for (int32_t j = 0; j < queue->positions_count; j++) {
            ask_leader(view, partition_of(view, queue->positions[j].raft_group_id), is_asked);
        }
    }
    for (size_t i = 0; i < view->topic_count; i++) {
        const struct view_topic *topic = &view->topics[i];
        for (uint32_t j = 0; view_speaks_for_delay(view, topic) && j < topic->partition_count;
             j++) {
            ask_leader(view, &topic->partitions[j], is_asked);
        }
    }
    return is_asked;
}

/* ---- Queues ---- */

static int compare_shares(const void *left, const void *right)
{
    int64_t a = *(const int64_t *)left;
    int64_t b = *(const int64_t *)right;
    return (a > b) - (a < b);
}

/* Accepts the queue NULL. */
static struct view_share *find_share(const struct view_group *queue, int64_t raft_group_id)
{
    return queue != NULL ? bsearch(&raft_group_id, queue->shares, queue->share_count,
                                   sizeof *queue->shares, compare_shares)
                         : NULL;
}

static void list_shares(struct cluster_view *view, struct view_group *queue,
                        const struct view_group *before)
{
    queue->shares =
        view_allocate(view, (size_t)queue->reported->positions_count, sizeof *queue->shares);
    for (int32_t i = 0; i < queue->reported->positions_count; i++) {
        int64_t id = queue->reported->positions[i].raft_group_id;
        const struct view_share *was = find_share(before, id);
        if (partition_of(view, id) != NULL) {
            struct view_share *share = &queue->shares[queue->share_count++];
            *share = was != NULL ? *was : (struct view_share){.raft_group_id = id};
            share->reported = NULL;
            share->is_stored = false;
        }
    }
    qsort(queue->shares, queue->share_count, sizeof *queue->shares, compare_shares);
}

static void take_share(struct view_share *share, const struct survey_broker_response_share *row)
{
    int64_t finished = 0;
    for (int32_t i = 0; i < row->outcomes_count; i++) {
        add_known(&finished, row->outcomes[i]);
    }
    if (row->leader_epoch == share->leader_epoch && finished < share->finished) {
        share->outcomes = (struct share_outcomes){0}; /* the queue was reset */
    }
    share->leader_epoch = row->leader_epoch;
    share->finished = finished;
    share->reported = row;
    for (int32_t i = 0; i < SHARE_OUTCOMES && i < row->outcomes_count; i++) {
        share->outcomes.of[i] = max_i64(share->outcomes.of[i], row->outcomes[i]);
    }
}

/* Accepts the queue NULL. */
static void take_states(const struct cluster_view *view, struct view_group *queue,
                        uint32_t broker_id, const struct survey_broker_response_state *row)
{
    const struct view_partition *store =
        queue != NULL ? partition_of(view, queue->reported->state_group_id) : NULL;
    if (store == NULL || store->leader != broker_id) {
        return;
    }
    queue->knows_states = true;
    for (int32_t i = 0; i < row->raft_group_ids_count; i++) {
        struct view_share *share = find_share(queue, row->raft_group_ids[i]);
        if (share != NULL) {
            share->is_stored = true;
        }
    }
}

/* A coordinator also names partitions in which the queue has not begun.  Such a partition has no
 * jobs, unless it only waits for a leader. */
static bool is_unused(const struct cluster_view *view, const struct view_group *queue,
                      const struct view_share *share)
{
    return share->reported == NULL && queue->knows_states && !share->is_stored &&
           partition_of(view, share->raft_group_id)->leader != 0;
}

static void add_share(struct view_backlog *backlog, const struct view_share *share, int64_t now_ms)
{
    const struct survey_broker_response_share *row = share->reported;
    if (row == NULL) {
        backlog->is_partial = true;
        return;
    }
    add_known(&backlog->lag, row->lag);
    add_known(&backlog->held, row->acquired);
    add_known(&backlog->retrying, row->retrying);
    add_known(&backlog->archiving, row->archiving);
    add_known(&backlog->parked, row->parked);
    if (row->grace_left_ms >= 0 &&
        (backlog->grace_left_ms == UNKNOWN || row->grace_left_ms < backlog->grace_left_ms)) {
        backlog->grace_left_ms = row->grace_left_ms;
    }
    for (int i = 0; i < SHARE_OUTCOMES; i++) {
        add_known(&backlog->outcomes.of[i], share->outcomes.of[i]);
    }
    if (row->oldest_ms >= 0) {
        backlog->age_ms = max_i64(backlog->age_ms, max_i64(now_ms - row->oldest_ms, 0));
    }
    if (row->obstacle != SHARE_OBSTACLE_NONE) {
        backlog->obstacle = share_obstacle_text(row->obstacle);
    }
}

static void sum_queue(struct cluster_view *view, const struct view_group *queue)
{
    for (size_t i = 0; i < queue->share_count; i++) {
        if (is_unused(view, queue, &queue->shares[i])) {
            continue;
        }
        struct view_topic *topic = partition_of(view, queue->shares[i].raft_group_id)->topic;
        if (topic->backlogs == NULL || topic->backlogs->queue != queue) {
            struct view_backlog *backlog = view_allocate(view, 1, sizeof *backlog);
            *backlog = (struct view_backlog){.queue = queue,
                                             .topic = topic,
                                             .next = topic->backlogs,
                                             .age_ms = UNKNOWN,
                                             .grace_left_ms = UNKNOWN};
            topic->backlogs = backlog;
        }
        add_share(topic->backlogs, &queue->shares[i], view->time_ms);
    }
}

const char *backlog_progress(const struct view_backlog *backlog)
{
    if (backlog->obstacle != NULL) {
        return "stalled";
    }
    if (backlog->is_partial || backlog->lag == 0) {
        return backlog->is_partial ? "unknown" : "caught_up";
    }
    return backlog->queue->reported->workers > 0 ? "moving" : "stopped";
}

/* ---- Delay topics ---- */

static void add_delay(struct view_delay *delay, const struct survey_broker_response_delay *row)
{
    if (row->waiting > 0 && (delay->waiting == 0 || row->next_due_ms < delay->next_due_ms)) {
        delay->next_due_ms = row->next_due_ms;
    }
    add_known(&delay->waiting, row->waiting);
    delay->told_partitions += row->waiting >= 0;
    if (row->obstacle != DELAY_OBSTACLE_NONE) {
        delay->obstacle = delay_obstacle_text(row->obstacle);
    }
}

/* ---- Both ---- */

/* Ignores a former leader, which may not know yet that it is one. */
static void take_shard(const struct cluster_view *view, const struct map *queues,
                       uint32_t broker_id, const struct survey_broker_response_shard *shard)
{
    for (int32_t i = 0; i < shard->shares_count; i++) {
        const struct survey_broker_response_share *row = &shard->shares[i];
        struct view_share *share =
            find_share(map_get_bytes(queues, row->group_id.data, wire_string_bytes(row->group_id)),
                       row->raft_group_id);
        if (share != NULL && partition_of(view, row->raft_group_id)->leader == broker_id) {
            take_share(share, row);
        }
    }
    for (int32_t i = 0; i < shard->states_count; i++) {
        const struct wire_string id = shard->states[i].group_id;
        take_states(view, map_get_bytes(queues, id.data, wire_string_bytes(id)), broker_id,
                    &shard->states[i]);
    }
    for (int32_t i = 0; i < shard->delays_count; i++) {
        const struct view_partition *partition = partition_of(view, shard->delays[i].raft_group_id);
        if (partition != NULL && partition->leader == broker_id &&
            partition->topic->delay.target != NULL) {
            add_delay(&partition->topic->delay, &shard->delays[i]);
        }
    }
}

void view_sum_backlogs(struct cluster_view *view, const struct cluster_view *before)
{
    /* An old view could hide a reset behind a change of leader. */
    bool is_recent = before != NULL && view->interval_ms > 0;
    struct map queues; /* group id -> struct view_group */
    map_init(&queues);
    for (size_t i = 0; i < view->queue_count; i++) {
        struct view_group *queue = &view->queues[i];
        list_shares(view, queue, is_recent ? view_queue(before, queue->name) : NULL);
        map_put_bytes(&queues, queue->reported->name.data, wire_string_bytes(queue->reported->name),
                      queue);
    }
    for (size_t i = 0; i < view->broker_count; i++) {
        const struct view_broker *broker = &view->brokers[i];
        for (int32_t j = 0; j < broker->backlogs.shards_count; j++) {
            take_shard(view, &queues, broker->id, &broker->backlogs.shards[j]);
        }
    }
    map_free(&queues);
    for (size_t i = view->queue_count; i > 0; i--) { /* the topics' lists grow at the front */
        sum_queue(view, &view->queues[i - 1]);
    }
    for (size_t i = 0; i < view->topic_count; i++) {
        struct view_delay *delay = &view->topics[i].delay;
        bool is_whole = delay->told_partitions == view->topics[i].partition_count;
        delay->waiting = is_whole ? delay->waiting : UNKNOWN;
        delay->next_due_ms = delay->waiting > 0 ? delay->next_due_ms : UNKNOWN;
    }
}
