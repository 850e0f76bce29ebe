/* SPDX-License-Identifier: Apache-2.0
 *
 * stream_thread.c -- see stream_thread.h.
 */
#include "stream_thread.h"

#include "base/assert.h"

#include <stdio.h>

void thread_start(struct stream_thread *thread, struct stage *stage, const char *process)
{
    thread_free(thread);
    *thread = (struct stream_thread){.stage = stage, .process = process, .endpoints_epoch = -1};
    snprintf(thread->id, sizeof thread->id, "thread%d", ++stage->ids);
    arena_init(&thread->arena, 1u << 24);
}

void thread_free(struct stream_thread *thread)
{
    require(!thread->is_waiting);
    arena_free(&thread->arena);
}

static uint32_t mask_of(struct wire_string subtopology, const int32_t *partitions, int32_t count)
{
    uint32_t mask = 0;
    for (int32_t i = 0; i < count; i++) {
        mask |= 1u << (uint32_t)partitions[i] % STAGE_PARTITIONS;
    }
    return wire_string_equal(subtopology, "1") ? mask << STAGE_PARTITIONS : mask;
}

/* ---- The request ---- */

static struct streams_group_heartbeat_request_task_ids *list_tasks(struct arena *arena,
                                                                   uint32_t mask)
{
    struct streams_group_heartbeat_request_task_ids *tasks =
        arena_allocate_array(arena, 2, sizeof *tasks);
    for (int i = 0; i < 2; i++) {
        tasks[i].subtopology_id = wire_string_from(i == 0 ? "0" : "1");
        tasks[i].partitions = arena_allocate_array(arena, STAGE_PARTITIONS, sizeof(int32_t));
        for (int32_t j = 0; j < STAGE_PARTITIONS; j++) {
            if ((mask >> (i * STAGE_PARTITIONS + j) & 1) != 0) {
                tasks[i].partitions[tasks[i].partitions_count++] = j;
            }
        }
    }
    return tasks;
}

static struct streams_group_heartbeat_request_topology make_topology(struct arena *arena)
{
    static struct streams_group_heartbeat_request_key_value compact = {{"cleanup.policy", 14},
                                                                       {"compact", 7}};
    struct streams_group_heartbeat_request_subtopology *parts =
        arena_allocate_array(arena, 2, sizeof *parts);
    struct streams_group_heartbeat_request_topic_info *infos =
        arena_allocate_array(arena, 2, sizeof *infos);
    struct wire_string *names = arena_allocate_array(arena, 2, sizeof *names);
    names[0] = wire_string_from("t0");
    names[1] = infos[0].name = wire_string_from("t1");
    infos[1] = (struct streams_group_heartbeat_request_topic_info){{"t2", 2}, 0, 3, &compact, 1};
    parts[0].subtopology_id = wire_string_from("0");
    parts[0].source_topics = &names[0];
    parts[0].repartition_sink_topics = &names[1];
    parts[0].source_topics_count = parts[0].repartition_sink_topics_count = 1;
    parts[1].subtopology_id = wire_string_from("1");
    parts[1].repartition_source_topics = &infos[0];
    parts[1].state_changelog_topics = &infos[1];
    parts[1].repartition_source_topics_count = parts[1].state_changelog_topics_count = 1;
    return (struct streams_group_heartbeat_request_topology){1, parts, 2};
}

struct streams_group_heartbeat_request *thread_prepare(struct stream_thread *thread)
{
    static struct streams_group_heartbeat_request_key_value tag = {{"zone", 4}, {"east", 4}};
    struct streams_group_heartbeat_request *body = &thread->body;
    require(!thread->is_waiting);
    arena_reset(&thread->arena);
    streams_group_heartbeat_request_init(body);
    body->group_id = wire_string_from(STAGE_GROUP);
    body->member_id = wire_string_from(thread->id);
    body->member_epoch = thread->epoch;
    body->instance_id = wire_string_from(thread->instance_id);
    body->endpoint_information_epoch = thread->endpoints_epoch;
    if (thread->epoch == MODERN_EPOCH_JOIN) {
        body->rebalance_timeout_ms = STAGE_REBALANCE_MS;
        body->topology = make_topology(&thread->arena);
        body->topology_present = true;
        body->process_id = wire_string_from(thread->process);
        body->user_endpoint_present = thread->host != NULL;
        body->user_endpoint.host = wire_string_from(thread->host);
        body->client_tags = &tag;
        body->client_tags_count = 1;
        body->active_tasks_count = body->standby_tasks_count = body->warmup_tasks_count = 0;
    } else if (thread->tells_tasks || thread->running.active != thread->reported.active ||
               thread->running.standby != thread->reported.standby) {
        body->active_tasks = list_tasks(&thread->arena, thread->running.active);
        body->standby_tasks = list_tasks(&thread->arena, thread->running.standby);
        body->active_tasks_count = body->standby_tasks_count = 2;
        body->warmup_tasks_count = 0;
    }
    thread->reported = thread->running;
    return body;
}

/* ---- The response ---- */

static uint32_t read_tasks(const struct streams_group_heartbeat_response_task_ids *tasks,
                           int32_t count)
{
    uint32_t mask = 0;
    for (int32_t i = 0; i < count; i++) {
        mask |= mask_of(tasks[i].subtopology_id, tasks[i].partitions, tasks[i].partitions_count);
    }
    return mask;
}

/* The thread takes new tasks at once, and gives up old ones when it likes. */
static void responded(struct modern_heartbeat *common)
{
    struct stream_thread *thread = common->context;
    const struct streams_group_heartbeat_response *response = &thread->heartbeat.response;
    thread->is_waiting = false;
    thread->error = common->error;
    thread->tells_tasks = common->error != WIRE_ERROR_NONE || thread->loses_response;
    thread->loses_response = false;
    if (thread->tells_tasks) {
        return;
    }
    thread->epoch = response->member_epoch;
    thread->endpoints_epoch = response->endpoint_information_epoch;
    thread->statuses = 0;
    for (int32_t i = 0; i < response->status_count; i++) {
        thread->statuses |= 1u << response->status[i].status_code;
    }
    if (response->active_tasks_count >= 0) {
        thread->assigned.active = read_tasks(response->active_tasks, response->active_tasks_count);
        thread->assigned.standby =
            read_tasks(response->standby_tasks, response->standby_tasks_count);
        thread->running.active |= thread->assigned.active;
        thread->running.standby |= thread->assigned.standby;
        thread->running.standby &= ~thread->running.active;
    }
}

void thread_send(struct stream_thread *thread)
{
    thread->is_waiting = true;
    thread->heartbeat = (struct streams_heartbeat){
        .common = {.arena = &thread->arena, .done = responded, .context = thread},
        .body = &thread->body};
    streams_heartbeat(thread->stage->table, &thread->heartbeat);
}

enum wire_error thread_finish(struct stream_thread *thread)
{
    thread_send(thread);
    stage_finish_writes(thread->stage);
    return thread->error;
}

enum wire_error thread_ask(struct stream_thread *thread)
{
    (void)thread_prepare(thread);
    return thread_finish(thread);
}

void thread_revoke(struct stream_thread *thread)
{
    thread->running = thread->assigned;
}

enum wire_error thread_commit(const struct stream_thread *thread, int32_t epoch, int32_t partition)
{
    const struct consumer_commit commit = {.member_id = wire_string_from(thread->id),
                                           .generation = epoch,
                                           .knows_missing_groups = true};
    return stage_commit(thread->stage, commit, partition);
}

/* ---- Views ---- */

struct streams_group_describe_response_described_group stage_streams_view(struct stage *stage)
{
    struct streams_group_describe_response_described_group view;
    streams_group_describe_response_described_group_init(&view);
    arena_reset(&stage->arena);
    view.error_code = (int16_t)streams_describe(stage->table, wire_string_from(STAGE_GROUP),
                                                &stage->arena, &view);
    return view;
}

static uint32_t read_view(const struct streams_group_describe_response_task_ids *tasks,
                          int32_t count)
{
    uint32_t mask = 0;
    for (int32_t i = 0; i < count; i++) {
        mask |= mask_of(tasks[i].subtopology_id, tasks[i].partitions, tasks[i].partitions_count);
    }
    return mask;
}

struct thread_tasks thread_tasks_of(const struct streams_group_describe_response_assignment *view)
{
    return (struct thread_tasks){read_view(view->active_tasks, view->active_tasks_count),
                                 read_view(view->standby_tasks, view->standby_tasks_count)};
}
