/* SPDX-License-Identifier: Apache-2.0
 *
 * test_share.c -- tests the members of share groups, and the life of their state in partitions.
 */
#include "stage.h"

#include "base/prng.h"
#include "consumer/share/share.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { WORKERS = 7, T0 = 0xf, PENDING = -100 };

struct worker {
    struct modern_heartbeat heartbeat; /* first */
    char id[8];
    int32_t epoch;
    uint32_t names;
    uint64_t assigned;
    bool is_waiting;
};

static struct stage *stage;
static struct worker workers[WORKERS];
static struct share_task *tasks[STAGE_TOPICS];
static uint64_t states;  /* partitions whose leader has state of the group */
static uint64_t offline; /* partitions without a leader */
static int outcome;      /* of the last change or deletion */

/* ---- The host ---- */

static void start_task(void *owner, struct share_task *task)
{
    (void)owner;
    assert_null(tasks[task->topic_id.bytes[0]]);
    tasks[task->topic_id.bytes[0]] = task;
}

static void cancel_task(void *owner, struct share_task *task)
{
    (void)owner;
    tasks[task->topic_id.bytes[0]] = NULL;
}

static void finish_tasks(void)
{
    for (int topic = 0; topic < STAGE_TOPICS; topic++) {
        struct share_task *task = tasks[topic];
        for (int32_t i = 0; task != NULL && i < task->partition_count; i++) {
            uint64_t bit = 1ull << (topic * STAGE_PARTITIONS + task->partitions[i].index);
            task->partitions[i].is_done = (offline & bit) == 0;
            states = task->deletes ? states & ~(bit & ~offline) : states | (bit & ~offline);
        }
        if (task != NULL) {
            tasks[topic] = NULL;
            share_task_return(task);
        }
    }
}

static int set_up(void **state)
{
    *state = stage = stage_new();
    consumer_table_follow(stage->table);
    share_set_host(stage->table, &(struct share_host){start_task, cancel_task, NULL});
    consumer_table_lead(stage->table);
    memset(workers, 0, sizeof workers);
    states = offline = 0;
    return 0;
}

/* ---- Clients ---- */

static void beat_done(struct modern_heartbeat *heartbeat)
{
    struct worker *worker = (struct worker *)heartbeat;
    worker->is_waiting = false;
    if (heartbeat->error == WIRE_ERROR_NONE) {
        worker->epoch = heartbeat->response_epoch > 0 ? heartbeat->response_epoch : 0;
    } else if (!wire_error_is_retriable(heartbeat->error)) {
        worker->epoch = 0;
    }
    if (heartbeat->assignment.topic_count >= 0) {
        worker->assigned = stage_mask(&heartbeat->assignment);
        assert_int_equal(worker->assigned & ~states, 0);
    }
}

static void send_beat(int index, int32_t epoch, bool names_topics)
{
    static struct wire_string topics[STAGE_NAMES];
    struct worker *worker = &workers[index];
    int32_t count = 0;
    for (int i = 0; i < STAGE_NAMES; i++) {
        topics[count] = wire_string_from(stage_names[i]);
        count += (int32_t)(worker->names >> i & 1);
    }
    snprintf(worker->id, sizeof worker->id, "w%d", index);
    worker->is_waiting = true;
    worker->heartbeat = (struct modern_heartbeat){.group_id = wire_string_from(STAGE_GROUP),
                                                  .member_id = wire_string_from(worker->id),
                                                  .member_epoch = epoch,
                                                  .rack = wire_string_from(NULL),
                                                  .topics = topics,
                                                  .topic_count = names_topics ? count : -1,
                                                  .arena = &stage->arena,
                                                  .done = beat_done};
    share_heartbeat(stage->table, &worker->heartbeat);
}

static enum wire_error beat(int index, int32_t epoch, bool names_topics)
{
    send_beat(index, epoch, names_topics);
    stage_finish_writes(stage);
    assert_false(workers[index].is_waiting);
    return workers[index].heartbeat.error;
}

static void leave(int index)
{
    assert_int_equal(beat(index, MODERN_EPOCH_LEAVE, false), WIRE_ERROR_NONE);
    workers[index] = (struct worker){0};
}

static void play(int seconds)
{
    for (int i = 0; i < seconds; i++) {
        arena_reset(&stage->arena);
        stage_pass(stage, 1000);
        stage_finish_writes(stage);
        finish_tasks();
        for (int j = 0; j < WORKERS; j++) {
            if (workers[j].names != 0) {
                (void)beat(j, workers[j].epoch,
                           workers[j].epoch == 0 || workers[j].heartbeat.error != WIRE_ERROR_NONE);
            }
        }
    }
}

static void changed(struct share_change *change)
{
    outcome = (int)change->error;
}

static struct consumer_offset *change(void (*call)(struct consumer_table *, struct share_change *),
                                      const char *topic, int32_t partition)
{
    static struct consumer_offset offset;
    static struct share_change request;
    offset = (struct consumer_offset){.topic = wire_string_from(topic), .partition = partition};
    request = (struct share_change){wire_string_from(STAGE_GROUP), &offset, 1, changed, 0};
    outcome = PENDING;
    call(stage->table, &request);
    stage_finish_writes(stage);
    return &offset;
}

static void deleted(struct consumer_group_delete *deletion)
{
    outcome = (int)deletion->error;
}

static void delete_group(void)
{
    static struct consumer_group_delete request;
    request =
        (struct consumer_group_delete){.group_id = wire_string_from(STAGE_GROUP), .done = deleted};
    outcome = PENDING;
    consumer_group_delete(stage->table, &request);
}

static uint64_t listed(void)
{
    struct modern_assignment list;
    assert_int_equal(
        share_list_partitions(stage->table, wire_string_from(STAGE_GROUP), &stage->arena, &list),
        WIRE_ERROR_NONE);
    return stage_mask(&list);
}

static void work_and_leave(uint32_t names)
{
    workers[0].names = names;
    play(5);
    assert_int_equal(workers[0].assigned, stage_partitions(stage, names));
    leave(0);
}

/* ---- Tests ---- */

static void test_a_partition_is_stored_then_initialized_then_assigned(void **state)
{
    (void)state;
    workers[0].names = 1;
    offline = 2;
    send_beat(0, MODERN_EPOCH_JOIN, true);
    stage_pass(stage, 100);
    assert_null(tasks[0]);
    stage_finish_writes(stage);
    assert_int_equal(workers[0].heartbeat.interval_ms, 500);
    play(4);
    assert_int_equal(workers[0].assigned, T0 & ~2);
    offline = 0;
    stage_set_topic(stage, 0, 6);
    play(5);
    assert_int_equal(workers[0].assigned, 0x3f);
    size_t batches = stage->log_count;
    play(5);
    assert_int_equal(stage->log_count, batches);
    assert_int_equal(workers[0].heartbeat.interval_ms, 5000);
}

static void test_workers_divide_every_topic_evenly(void **state)
{
    (void)state;
    static const uint64_t stretches[][WORKERS] = {
        {15}, {3, 12}, {3, 6, 12}, {1, 2, 4, 8}, {1, 3, 6, 12, 8}};
    stage_set_topic(stage, 1, 1);
    for (int count = 1; count <= 5; count++) {
        workers[count - 1].names = 3;
        play(5);
        for (int i = 0; i < count; i++) {
            assert_int_equal(workers[i].assigned, stretches[count - 1][i] | 1u << STAGE_PARTITIONS);
        }
    }
}

static void test_epochs_and_limits_are_checked(void **state)
{
    (void)state;
    assert_int_equal(beat(0, 1, false), WIRE_ERROR_GROUP_ID_NOT_FOUND);
    assert_int_equal(beat(0, MODERN_EPOCH_JOIN, true), WIRE_ERROR_INVALID_REQUEST);
    assert_int_equal(beat(0, MODERN_EPOCH_AWAY, false), WIRE_ERROR_INVALID_REQUEST);
    workers[0].names = workers[1].names = 1;
    stage->settings.members_max = 1;
    play(5);
    assert_int_equal(workers[1].heartbeat.error, WIRE_ERROR_GROUP_MAX_SIZE_REACHED);
    assert_int_equal(beat(1, 1, false), WIRE_ERROR_UNKNOWN_MEMBER_ID);
    int32_t epoch = workers[0].epoch;
    assert_int_equal(beat(0, epoch - 1, false), WIRE_ERROR_NONE);
    assert_int_equal(workers[0].heartbeat.assignment.topic_count, 1);
    assert_int_equal(beat(0, epoch + 1, false), WIRE_ERROR_FENCED_MEMBER_EPOCH);
    workers[0].names = 0;
    play(STAGE_SESSION_MS / 1000 + 2);
    assert_int_equal(workers[1].assigned, T0);
}

static void test_the_kinds_of_groups_share_their_names(void **state)
{
    (void)state;
    work_and_leave(1);
    assert_int_equal(stage_view(stage).type, CONSUMER_TYPE_SHARE);
    assert_int_equal(actor_ask(actor_start(stage, 0, ACTOR_MODERN)), WIRE_ERROR_GROUP_ID_NOT_FOUND);
    assert_int_equal(actor_ask(actor_start(stage, 1, ACTOR_EAGER)),
                     WIRE_ERROR_INCONSISTENT_GROUP_PROTOCOL);
    const struct consumer_commit commit = {.generation = -1, .instance_id = {NULL, -1}};
    assert_int_equal(stage_commit(stage, commit, 0), WIRE_ERROR_GROUP_ID_NOT_FOUND);
    delete_group();
    play(3);
    assert_int_equal(outcome, WIRE_ERROR_NONE);
    assert_int_equal(stage_commit(stage, commit, 0), WIRE_ERROR_NONE);
    workers[0].names = 1;
    assert_int_equal(beat(0, MODERN_EPOCH_JOIN, true), WIRE_ERROR_GROUP_ID_NOT_FOUND);
}

static void test_only_an_empty_group_is_reset_or_deleted(void **state)
{
    (void)state;
    stage_set_topic(stage, 1, 2);
    (void)change(share_delete_topics, "t0", 0);
    assert_int_equal(outcome, WIRE_ERROR_GROUP_ID_NOT_FOUND);
    assert_int_equal(change(share_claim_partitions, "t0", 4)->error,
                     WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(change(share_claim_partitions, "t0", 2)->error, WIRE_ERROR_NONE);
    stage_fail_over(stage, 0, STAGE_SNAPSHOT);
    play(2);
    assert_true(listed() == (4 | 8) && states == 0); /* the last partition too */
    workers[0].names = 3;
    play(5);
    (void)change(share_claim_partitions, "t0", 2);
    assert_int_equal(outcome, WIRE_ERROR_NON_EMPTY_GROUP);
    leave(0);
    assert_int_equal(change(share_delete_topics, "t1", 0)->error, WIRE_ERROR_NONE);
    assert_int_equal(outcome, PENDING);
    play(2);
    assert_true(outcome == WIRE_ERROR_NONE && listed() == T0 && states == T0);
    assert_int_equal(change(share_delete_topics, "t1", 0)->error,
                     WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    play(1);
}

static void test_the_next_coordinator_completes_a_deletion(void **state)
{
    (void)state;
    work_and_leave(1);
    offline = 4;
    delete_group();
    workers[0].names = 1;
    assert_int_equal(beat(0, MODERN_EPOCH_JOIN, true), WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    play(12);
    assert_true(outcome == WIRE_ERROR_COORDINATOR_NOT_AVAILABLE && states == 4);
    assert_true(workers[0].epoch > 0 && workers[0].assigned == 0);
    leave(0);
    stage_fail_over(stage, 0, STAGE_COMPACTED_LOG);
    offline = 0;
    play(3);
    assert_int_equal(states, 0);
    work_and_leave(1);
}

static void test_a_group_outlasts_its_deleted_topics(void **state)
{
    (void)state;
    work_and_leave(1);
    stage_pass(stage, 10 * STAGE_RETENTION_MS);
    consumer_table_expire(stage->table);
    stage_finish_writes(stage);
    assert_int_equal(listed(), T0);
    stage_set_topic(stage, 0, 0);
    consumer_table_expire(stage->table);
    stage_finish_writes(stage);
    stage_fail_over(stage, 0, STAGE_APPLIED);
    assert_string_equal(stage_view(stage).state, "Empty");
}

static void test_a_group_whose_topic_never_comes_expires(void **state)
{
    (void)state;
    stage_set_topic(stage, 0, 0);
    work_and_leave(1);
    stage_pass(stage, 10 * STAGE_RETENTION_MS);
    consumer_table_expire(stage->table);
    stage_finish_writes(stage);
    stage_fail_over(stage, 0, STAGE_APPLIED);
    assert_string_equal(stage_view(stage).state, "Dead");
}

static void disturb(struct prng *prng)
{
    int index = (int)prng_below(prng, WORKERS);
    struct worker *worker = &workers[index];
    uint64_t choice = prng_below(prng, 12);
    if (choice < 4 && !worker->is_waiting) {
        worker->names = 1 + (uint32_t)prng_below(prng, 7);
        send_beat(index, choice == 0 ? MODERN_EPOCH_LEAVE : worker->epoch, true);
    } else if (choice == 4) {
        stage_fail_over(stage, prng_below(prng, 2),
                        (enum stage_source)prng_below(prng, STAGE_SOURCES));
    } else if (choice == 5) {
        stage->refuses_appends = prng_below(prng, 4) == 0;
        offline = prng_below(prng, 1u << 30);
    } else if (choice == 6) {
        int topic = index % STAGE_NAMES;
        stage_set_topic(stage, topic,
                        stage->partition_counts[topic] +
                            (stage->partition_counts[topic] < STAGE_PARTITIONS));
    } else if (choice == 7) {
        finish_tasks();
    } else if (choice < 10) {
        stage_finish_write(stage);
    } else {
        stage_pass(stage, 700);
    }
}

/* Afterwards each worker has a part of each of its topics, and the group's deletion leaves nothing.
 */
static void test_random_histories_settle(void **state)
{
    for (uint64_t seed = 1; seed <= 30; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        stage->settings.assignment_interval_ms = (int32_t)(seed % 2 * 1000);
        for (int step = 0; step < 150; step++) {
            disturb(&prng);
        }
        stage->refuses_appends = false;
        stage_finish_writes(stage);
        offline = 0;
        play(8);
        uint64_t wanted = 0;
        uint64_t assigned = 0;
        for (int i = 0; i < WORKERS; i++) {
            for (uint32_t name = 1; name < 1u << STAGE_NAMES; name <<= 1) {
                uint64_t partitions = stage_partitions(stage, name & workers[i].names);
                assert_true(partitions == 0 || (workers[i].assigned & partitions) != 0);
            }
            assert_int_equal(workers[i].assigned & ~stage_partitions(stage, workers[i].names), 0);
            wanted |= stage_partitions(stage, workers[i].names);
            assigned |= workers[i].assigned;
        }
        assert_int_equal(assigned, wanted);
        memset(workers, 0, sizeof workers);
        stage_pass(stage, STAGE_SESSION_MS);
        delete_group();
        play(4);
        assert_true(outcome == WIRE_ERROR_NONE && states == 0);
        stage_fail_over(stage, 0, STAGE_COMPACTED_LOG);
        assert_string_equal(stage_view(stage).state, "Dead");
        stage_free(stage);
        (void)set_up(state);
    }
}

#define share_test(test) cmocka_unit_test_setup_teardown(test, set_up, stage_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        share_test(test_a_partition_is_stored_then_initialized_then_assigned),
        share_test(test_workers_divide_every_topic_evenly),
        share_test(test_epochs_and_limits_are_checked),
        share_test(test_the_kinds_of_groups_share_their_names),
        share_test(test_only_an_empty_group_is_reset_or_deleted),
        share_test(test_the_next_coordinator_completes_a_deletion),
        share_test(test_a_group_outlasts_its_deleted_topics),
        share_test(test_a_group_whose_topic_never_comes_expires),
        share_test(test_random_histories_settle),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
