/* SPDX-License-Identifier: Apache-2.0
 *
 * test_streams.c -- streams groups (KIP-1071), step by step.
 */
#include "consumer/progress.h"
#include "consumer/streams/streams_topology.h"
#include "stream_thread.h"
#include "wire/batch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define STATEFUL (0xfu << STAGE_PARTITIONS)
#define ALL (0xfu | STATEFUL)

typedef struct streams_group_heartbeat_request request;
typedef struct streams_group_heartbeat_request_subtopology subtopology;

struct scene {
    struct stage *stage;
    struct stream_thread anna;
    struct stream_thread bert;
};

static int set_up(void **state)
{
    struct scene *scene = *state = test_calloc(1, sizeof *scene);
    scene->stage = stage_new();
    stage_set_topic(scene->stage, 1, 4);
    stage_set_topic(scene->stage, 2, 4);
    thread_start(&scene->anna, scene->stage, "a");
    thread_start(&scene->bert, scene->stage, "b");
    return 0;
}

static int tear_down(void **state)
{
    struct scene *scene = *state;
    stage_free(scene->stage);
    thread_free(&scene->anna);
    thread_free(&scene->bert);
    test_free(scene);
    return 0;
}

static void beat(struct stream_thread *thread)
{
    thread_revoke(thread);
    assert_int_equal(thread_ask(thread), WIRE_ERROR_NONE);
}

static void settle(struct scene *scene)
{
    for (int i = 0; i < 4; i++) {
        beat(&scene->anna);
        beat(&scene->bert);
    }
}

static void leave(struct stream_thread *thread)
{
    thread->epoch = MODERN_EPOCH_LEAVE;
    beat(thread);
    thread_start(thread, thread->stage, thread->process);
}

static void assert_status(struct stream_thread *thread, enum streams_status status,
                          const char *detail)
{
    beat(thread);
    assert_int_equal(thread->statuses, 1u << status);
    assert_true(wire_string_equal(thread->heartbeat.response.status[0].status_detail, detail));
}

static void the_group_waits_for_its_topics(void **state)
{
    struct scene *scene = *state;
    struct stream_thread *anna = &scene->anna;
    const struct create_topics_request *creation = &anna->heartbeat.creation;
    stage_hide_topics(scene->stage, 7);
    assert_status(anna, STREAMS_MISSING_SOURCE_TOPICS, "Source topics are missing: t0.");
    assert_int_equal(anna->heartbeat.response.heartbeat_interval_ms, 5000);
    assert_int_equal(creation->topics_count, 0);
    assert_string_equal(stage_view(scene->stage).state, "NotReady");

    stage_hide_topics(scene->stage, 6);
    assert_status(anna, STREAMS_MISSING_INTERNAL_TOPICS, "Internal topics are missing: t1, t2.");
    assert_int_equal(creation->topics_count, 2);
    assert_int_equal(creation->topics[0].replication_factor, -1);
    assert_int_equal(creation->topics[1].replication_factor, 3);
    assert_int_equal(creation->topics[1].num_partitions, 4);
    assert_true(wire_string_equal(creation->topics[1].configs[0].value, "compact"));
    beat(anna);
    assert_int_equal(creation->topics_count, 0);
    stage_pass(scene->stage, 1000);
    beat(anna);
    assert_int_equal(creation->topics_count, 2);
    assert_int_equal(anna->assigned.active, 0);

    stage_hide_topics(scene->stage, 0);
    beat(anna);
    assert_int_equal(anna->assigned.active, ALL);
    stage_set_topic(scene->stage, 0, 5);
    assert_status(anna, STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
                  "The internal topic t1 has 4 partitions, but needs 5. Reset the application, or "
                  "add the partitions.");
    assert_int_equal(anna->assigned.active, 0);
}

static void joined_topics_get_the_same_partitions(void **state)
{
    static int16_t indexes[] = {0, 1};
    static struct wire_string sources[] = {{"t2", 2}, {"t0", 2}};
    struct scene *scene = *state;
    struct stream_thread *anna = &scene->anna;
    stage_set_topic(scene->stage, 1, 0);
    stage_set_topic(scene->stage, 2, 3);
    for (int32_t count = 1; count <= 2; count++) {
        struct streams_group_heartbeat_request_copartition_group joined = {indexes, count,   NULL,
                                                                           0,       indexes, 1};
        subtopology *part = &thread_prepare(anna)->topology.subtopologies[1];
        part->source_topics = sources;
        part->source_topics_count = count;
        part->state_changelog_topics_count = 0;
        part->copartition_groups = &joined;
        part->copartition_groups_count = 1;
        assert_int_equal(thread_finish(anna), WIRE_ERROR_NONE);
        if (count == 1) {
            assert_int_equal(anna->heartbeat.creation.topics[0].num_partitions, 3);
        } else {
            assert_int_equal(anna->statuses, 1u << STREAMS_INCORRECTLY_PARTITIONED_TOPICS);
        }
        leave(anna);
    }
}

/* A stream of 4 partitions gets a new key, joins a table of 3, and is grouped again. */
static void a_join_sizes_the_topics_behind_it(void **state)
{
    (void)state;
    const struct streams_topology_record_topic_info flexible = {0};
    int16_t first = 0;
    struct streams_topology_record_copartition_group joined = {.source_topics = &first,
                                                               .source_topics_count = 1,
                                                               .repartition_source_topics = &first,
                                                               .repartition_source_topics_count =
                                                                   1};
    const struct streams_topology_record_subtopology records[] = {
        {.source_topics_count = 1, .repartition_sink_topics_count = 1},
        {.source_topics_count = 1,
         .repartition_sink_topics_count = 1,
         .copartition_groups = &joined,
         .copartition_groups_count = 1},
        {.source_topics_count = 0}};
    struct streams_topic topics[] = {
        {.name = {"stream", 6}, .use = STREAMS_SOURCE, .existing = 4},
        {.name = {"table", 5}, .use = STREAMS_SOURCE, .existing = 3},
        {.name = {"keyed", 5}, .use = STREAMS_REPARTITION, .info = &flexible, .existing = 3},
        {.name = {"grouped", 7}, .use = STREAMS_REPARTITION, .info = &flexible}};
    struct streams_topic *at[] = {&topics[0], &topics[1], &topics[2], &topics[3]};
    struct streams_subtopology parts[] = {
        {.record = &records[0], .inputs = &at[0], .input_count = 1, .sinks = &at[2]},
        {.record = &records[1], .inputs = &at[1], .input_count = 2, .sinks = &at[3]},
        {.record = &records[2], .inputs = &at[3], .input_count = 1}};
    struct streams_topology topology = {
        .topics = topics, .topic_count = 4, .subtopologies = parts, .subtopology_count = 3};
    streams_configure(&topology);
    assert_int_equal(topics[3].needed, 3);
    for (topics[3].existing = 3; topics[3].existing <= 4; topics[3].existing++) {
        streams_configure(&topology); /* an earlier release has made the topic with 4 */
        assert_int_equal(topology.status, STREAMS_READY);
        assert_int_equal(parts[2].task_count, topics[3].existing);
    }
    streams_configure(&topology);
    assert_int_equal(topology.status, STREAMS_INCORRECTLY_PARTITIONED_TOPICS);
}

/* Returns NONE after the last flaw. */
static enum wire_error spoil_topology(request *body, int flaw)
{
    static int16_t beyond = 1;
    static struct streams_group_heartbeat_request_copartition_group joined = {
        .source_topics = &beyond, .source_topics_count = 1};
    static const char long_text[65];
    subtopology *parts = body->topology.subtopologies;
    switch (flaw) {
    case 0:
        body->topology.epoch = -1;
        break;
    case 1:
        parts[1].subtopology_id = parts[0].subtopology_id;
        break;
    case 2:
        parts[1].subtopology_id = (struct wire_string){long_text, sizeof long_text};
        break;
    case 3:
        parts[0].source_topics_count = 0;
        break;
    case 4:
        parts[0].repartition_sink_topics_count = 0;
        break;
    case 5:
        parts[1].state_changelog_topics[0].partitions = 4;
        break;
    case 6:
        parts[1].repartition_source_topics[0].partitions = -1;
        break;
    case 7:
        parts[0].copartition_groups = &joined;
        parts[0].copartition_groups_count = 1;
        break;
    case 8:
        parts[0].source_topic_regex_count = 1;
        return WIRE_ERROR_INVALID_REQUEST;
    case 9:
        body->topology_present = false;
        return WIRE_ERROR_INVALID_REQUEST;
    default:
        return WIRE_ERROR_NONE;
    }
    return WIRE_ERROR_STREAMS_INVALID_TOPOLOGY;
}

static void invalid_topologies_leave_no_group(void **state)
{
    struct scene *scene = *state;
    enum wire_error error;
    for (int i = 0; (error = spoil_topology(thread_prepare(&scene->anna), i)) != WIRE_ERROR_NONE;
         i++) {
        assert_int_equal(thread_finish(&scene->anna), error);
        assert_string_equal(stage_view(scene->stage).state, "Dead");
    }
}

static void topologies_have_limits(void **state)
{
    static struct wire_string names[STREAMS_TOPICS_MAX];
    static const char text[100];
    struct scene *scene = *state;
    for (int32_t i = 0; i < STREAMS_TOPICS_MAX; i++) {
        names[i] = (struct wire_string){text, sizeof text};
    }
    for (int32_t count = STREAMS_TOPICS_MAX / 2; count <= STREAMS_TOPICS_MAX; count *= 2) {
        subtopology *part = thread_prepare(&scene->anna)->topology.subtopologies;
        part->source_topics = names;
        part->source_topics_count = count;
        assert_int_equal(thread_finish(&scene->anna), WIRE_ERROR_STREAMS_INVALID_TOPOLOGY);
    }
    stage_set_topic(scene->stage, 0, STREAMS_TASKS_MAX / 2 + 1);
    assert_status(&scene->anna, STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
                  "The topology has over 100,000 tasks. Split the application.");
}

static void only_an_empty_group_takes_another_topology(void **state)
{
    struct scene *scene = *state;
    beat(&scene->anna);
    thread_prepare(&scene->bert)->topology.epoch = 2;
    assert_int_equal(thread_finish(&scene->bert), WIRE_ERROR_INVALID_REQUEST);
    leave(&scene->anna);
    assert_int_equal(thread_finish(&scene->bert), WIRE_ERROR_NONE);
    stage_fail_over(scene->stage, 0, STAGE_COMPACTED_LOG);
    beat(&scene->anna);
    assert_int_equal(scene->anna.statuses, 1u << STREAMS_STALE_TOPOLOGY);
}

static void the_first_assignment_waits_for_more_members(void **state)
{
    struct scene *scene = *state;
    scene->stage->settings.initial_delay_ms = 3000;
    settle(scene);
    assert_int_equal(scene->anna.statuses, 1u << STREAMS_ASSIGNMENT_DELAYED);
    struct streams_group_heartbeat_request_task_offset offsets[] = {
        {{"1", 1}, 0, 7}, {{"1", 1}, 1, 7}, {{"1", 1}, 99, 7}, {{"gone", 4}, 0, 7}};
    request *body = thread_prepare(&scene->bert);
    body->task_offsets = offsets;
    body->task_offsets_count = 4;
    stage_pass(scene->stage, 3000);
    assert_int_equal(thread_finish(&scene->bert), WIRE_ERROR_NONE);
    assert_int_equal(scene->bert.assigned.active & STATEFUL, 3u << STAGE_PARTITIONS);
    assert_int_equal(stage_streams_view(scene->stage).members[1].task_offsets_count, 3);
}

static void tasks_change_roles_without_a_gap(void **state)
{
    struct scene *scene = *state;
    struct stream_thread *anna = &scene->anna;
    struct stream_thread *bert = &scene->bert;
    scene->stage->settings.standby_count = 1;
    beat(anna);
    beat(bert);
    assert_int_equal(bert->assigned.active, 0);
    beat(anna);
    assert_int_equal((anna->assigned.active & STATEFUL) ^ anna->assigned.standby, STATEFUL);
    settle(scene);
    assert_int_equal(anna->running.active ^ bert->running.active, ALL);
    assert_int_equal(bert->running.standby, anna->running.active & STATEFUL);
    leave(anna);
    beat(bert);
    assert_int_equal(bert->assigned.active, ALL);
    assert_int_equal(bert->assigned.standby, 0);
}

static void members_learn_of_endpoints(void **state)
{
    struct scene *scene = *state;
    const struct streams_group_heartbeat_response *response = &scene->bert.heartbeat.response;
    scene->stage->settings.standby_count = 1;
    scene->anna.host = "anna.example";
    settle(scene);
    assert_int_equal(response->partitions_by_user_endpoint_count, -1);
    stage_pass(scene->stage, 100);
    stage_fail_over(scene->stage, 0, STAGE_SNAPSHOT);
    beat(&scene->bert);
    const struct streams_group_heartbeat_response_endpoint_to_partitions *endpoint =
        response->partitions_by_user_endpoint;
    assert_int_equal(response->partitions_by_user_endpoint_count, 1);
    assert_true(wire_string_equal(endpoint->user_endpoint.host, "anna.example"));
    assert_int_equal(endpoint->active_partitions_count, 2);
    assert_int_equal(endpoint->standby_partitions_count, 1);
    assert_true(wire_string_equal(endpoint->standby_partitions[0].topic, "t1"));
    assert_int_equal(endpoint->standby_partitions[0].partitions_count, 2);
    leave(&scene->anna);
    beat(&scene->bert);
    assert_int_equal(response->partitions_by_user_endpoint_count, 0);
}

static void a_shutdown_lasts_until_the_group_is_empty(void **state)
{
    struct scene *scene = *state;
    settle(scene);
    scene->anna.epoch = MODERN_EPOCH_LEAVE;
    thread_prepare(&scene->anna)->shutdown_application = true;
    assert_int_equal(thread_finish(&scene->anna), WIRE_ERROR_NONE);
    assert_status(&scene->bert, STREAMS_SHUTDOWN_APPLICATION,
                  "The member thread1 has asked the application to shut down.");
    leave(&scene->bert);
    beat(&scene->bert);
    assert_int_equal(scene->bert.statuses, 0);
}

static void commits_need_the_task_since_their_epoch(void **state)
{
    struct scene *scene = *state;
    struct stream_thread *anna = &scene->anna;
    settle(scene);
    int32_t old_epoch = anna->epoch;
    int32_t kept = __builtin_ctz(anna->running.active);
    int32_t gained = __builtin_ctz(scene->bert.running.active);
    assert_int_equal(thread_commit(&scene->bert, old_epoch, gained), WIRE_ERROR_NONE);
    struct stream_thread zombie = scene->bert;
    leave(&scene->bert);
    beat(anna);
    stage_fail_over(scene->stage, 0, STAGE_COMPACTED_LOG);
    assert_int_equal(thread_commit(&zombie, old_epoch, gained), WIRE_ERROR_UNKNOWN_MEMBER_ID);
    assert_int_equal(thread_commit(anna, old_epoch, kept), WIRE_ERROR_NONE);
    assert_int_equal(thread_commit(anna, old_epoch, gained), WIRE_ERROR_STALE_MEMBER_EPOCH);
    assert_int_equal(thread_commit(anna, anna->epoch + 1, kept), WIRE_ERROR_STALE_MEMBER_EPOCH);
    assert_int_equal(thread_commit(anna, anna->epoch, gained), WIRE_ERROR_NONE);
}

static void wrong_heartbeats_change_nothing(void **state)
{
    struct scene *scene = *state;
    struct stream_thread *anna = &scene->anna;
    beat(anna);
    size_t written = scene->stage->log_count;
    thread_prepare(anna)->active_tasks[0].partitions[0] = 4;
    assert_int_equal(thread_finish(anna), WIRE_ERROR_INVALID_REQUEST);
    thread_prepare(anna)->standby_tasks[0].subtopology_id = wire_string_from("2");
    assert_int_equal(thread_finish(anna), WIRE_ERROR_INVALID_REQUEST);
    thread_prepare(anna)->warmup_tasks_count = -1;
    assert_int_equal(thread_finish(anna), WIRE_ERROR_INVALID_REQUEST);
    thread_prepare(anna)->process_id = wire_string_from("b");
    assert_int_equal(thread_finish(anna), WIRE_ERROR_INVALID_REQUEST);
    thread_prepare(anna)->topology_present = true;
    assert_int_equal(thread_finish(anna), WIRE_ERROR_INVALID_REQUEST);
    thread_prepare(anna)->member_epoch++;
    assert_int_equal(thread_finish(anna), WIRE_ERROR_FENCED_MEMBER_EPOCH);
    assert_int_equal(scene->stage->log_count, written);
}

static void an_exhausted_arena_fails_the_response(void **state)
{
    struct scene *scene = *state;
    scene->anna.host = "anna.example";
    enum wire_error error = WIRE_ERROR_UNKNOWN_SERVER_ERROR;
    for (size_t room = 0; error != WIRE_ERROR_NONE; room += 16) {
        assert_int_equal(error, WIRE_ERROR_UNKNOWN_SERVER_ERROR);
        scene->anna.arena.limit_bytes = SIZE_MAX;
        (void)thread_prepare(&scene->anna);
        scene->anna.arena.limit_bytes = scene->anna.arena.used_bytes + room;
        error = thread_finish(&scene->anna);
    }
    assert_int_equal(scene->anna.assigned.active, ALL);
    scene->stage->arena.limit_bytes = 0;
    while (stage_streams_view(scene->stage).error_code == WIRE_ERROR_UNKNOWN_SERVER_ERROR) {
        scene->stage->arena.limit_bytes += 16;
    }
    struct streams_group_describe_response_described_group view = stage_streams_view(scene->stage);
    assert_int_equal(thread_tasks_of(&view.members[0].target_assignment).active, ALL);
    assert_true(wire_string_equal(view.members[0].client_tags[0].value, "east"));
    assert_int_equal(view.topology.subtopologies[1].state_changelog_topics[0].partitions, 4);
}

static void an_empty_group_changes_between_classic_and_streams(void **state)
{
    struct scene *scene = *state;
    struct stage *stage = scene->stage;
    beat(&scene->anna);
    assert_int_equal(thread_commit(&scene->anna, scene->anna.epoch, 0), WIRE_ERROR_NONE);
    assert_int_equal(actor_ask(actor_start(stage, 0, ACTOR_EAGER)),
                     WIRE_ERROR_INCONSISTENT_GROUP_PROTOCOL);
    assert_int_equal(actor_ask(actor_start(stage, 0, ACTOR_MODERN)), WIRE_ERROR_GROUP_ID_NOT_FOUND);
    leave(&scene->anna);
    struct actor *classic = actor_start(stage, 0, ACTOR_EAGER);
    stage_play(stage, 5);
    stage_fail_over(stage, 0, STAGE_COMPACTED_LOG);
    assert_int_equal(classic->owned, 0xf);
    assert_int_equal(thread_ask(&scene->anna), WIRE_ERROR_GROUP_ID_NOT_FOUND);
    actor_close(classic);
    beat(&scene->anna);
    stage_fail_over(stage, 0, STAGE_COMPACTED_LOG);
    assert_int_equal(stage_view(stage).type, CONSUMER_TYPE_STREAMS);
    struct consumer_stats stats;
    consumer_table_stats(stage->table, &stats);
    assert_true(stats.offsets == 1 && stats.members == 1 && stats.records_unknown == 0);
}

static void offsets_expire_after_the_last_member(void **state)
{
    struct scene *scene = *state;
    struct stage *stage = scene->stage;
    stage->settings.session_timeout_ms = 2 * STAGE_RETENTION_MS;
    beat(&scene->anna);
    assert_int_equal(thread_commit(&scene->anna, scene->anna.epoch, 0), WIRE_ERROR_NONE);
    for (int round = 0; round < 3; round++) {
        struct consumer_stats stats;
        stage_pass(stage, STAGE_RETENTION_MS);
        consumer_table_expire(stage->table);
        stage_finish_writes(stage);
        stage_fail_over(stage, 0, round == 2 ? STAGE_COMPACTED_LOG : STAGE_APPLIED);
        consumer_table_stats(stage->table, &stats);
        assert_int_equal(stats.offsets, round < 2);
        assert_int_equal(stats.groups, round < 2);
        if (round == 1) {
            leave(&scene->anna);
        }
    }
}

static bool pass_member(void *context, const struct consumer_reader *reader)
{
    return context != NULL && reader->id.length > 0;
}

static bool count_partition(void *context, struct wire_string topic, int32_t partition)
{
    *(uint32_t *)context += 1u << ((topic.data[1] - '0') * STAGE_PARTITIONS + partition);
    return true;
}

static void members_read_the_inputs_of_their_active_tasks(void **state)
{
    struct scene *scene = *state;
    const struct consumer_progress_visitor visitor = {pass_member, count_partition, NULL};
    uint32_t read = 0;
    scene->stage->settings.standby_count = 1;
    settle(scene);
    assert_true(consumer_progress_walk(scene->stage->table, wire_string_from(STAGE_GROUP), &visitor,
                                       &read));
    assert_int_equal(read, ALL);
}

/* A damaged record costs at most the membership. */
static void members_join_again_after_damaged_records(void **state)
{
    struct scene *scene = *state;
    for (int type = 17; type <= 23; type += type == 17 ? 2 : 1) {
        bool is_named = type == 19 || type == 21 || type == 22;
        char key[64];
        beat(&scene->anna);
        int length = snprintf(key, sizeof key, "%c%c%c%c%s%c%c%s", 0, type, 0, 7, STAGE_GROUP, 0,
                              (int)strlen(scene->anna.id), scene->anna.id);
        stage_apply(scene->stage, wire_batch_build(key, is_named ? length : 11, "bad", 3, 0));
        stage_fail_over(scene->stage, 0, STAGE_APPLIED);
        assert_int_equal(thread_ask(&scene->anna), WIRE_ERROR_UNKNOWN_MEMBER_ID);
        thread_start(&scene->anna, scene->stage, "a");
        beat(&scene->anna);
        stage_fail_over(scene->stage, 0, STAGE_APPLIED);
        beat(&scene->anna);
        assert_int_equal(scene->anna.assigned.active, ALL);
    }
}

#define scene_test(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_join_sizes_the_topics_behind_it),
        scene_test(the_group_waits_for_its_topics),
        scene_test(joined_topics_get_the_same_partitions),
        scene_test(invalid_topologies_leave_no_group),
        scene_test(topologies_have_limits),
        scene_test(only_an_empty_group_takes_another_topology),
        scene_test(the_first_assignment_waits_for_more_members),
        scene_test(tasks_change_roles_without_a_gap),
        scene_test(members_learn_of_endpoints),
        scene_test(a_shutdown_lasts_until_the_group_is_empty),
        scene_test(commits_need_the_task_since_their_epoch),
        scene_test(wrong_heartbeats_change_nothing),
        scene_test(an_exhausted_arena_fails_the_response),
        scene_test(an_empty_group_changes_between_classic_and_streams),
        scene_test(offsets_expire_after_the_last_member),
        scene_test(members_read_the_inputs_of_their_active_tasks),
        scene_test(members_join_again_after_damaged_records),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
