/* SPDX-License-Identifier: Apache-2.0
 *
 * test_streams_model.c -- runs stream threads of three processes through lost responses, refused
 * writes, failovers, restarts, growing topics and changing configs.
 *
 * After every step, no active task runs twice, no process runs a task twice, and no thread was
 * refused for good.  At rest, all tasks run, evenly, with their standby tasks, and a failover
 * changes nothing.  `test_consumer_streams_model 1 SEED` repeats one seed.
 */
#include "base/prng.h"
#include "stream_thread.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { SEEDS = 60, ACTS = 4, STEPS_PER_ACT = 250, THREADS = 6, PROCESSES = 3 };

static const char *const processes[PROCESSES] = {"a", "b", "c"};
static const char *const instances[THREADS] = {"i0", "i1"};

struct model {
    struct stage *stage;
    uint64_t seed;
    struct prng prng;
    struct stream_thread threads[THREADS];
    bool is_running[THREADS];
};

static uint64_t promotions;

static void check(const struct model *model, bool holds, const char *rule)
{
    if (!holds) {
        fprintf(stderr, "seed %" PRIu64 ": %s\n", model->seed, rule);
        abort();
    }
}

static int32_t pick(struct model *model, int32_t bound)
{
    return (int32_t)prng_below(&model->prng, (uint64_t)bound);
}

static void check_threads(const struct model *model)
{
    for (int i = 0; i < THREADS; i++) {
        const struct stream_thread *one = &model->threads[i];
        check(model,
              !model->is_running[i] || one->error == WIRE_ERROR_NONE ||
                  wire_error_is_retriable(one->error) ||
                  one->error == WIRE_ERROR_UNRELEASED_INSTANCE_ID,
              "a thread was refused");
        for (int j = 0; model->is_running[i] && j < i; j++) {
            const struct stream_thread *other = &model->threads[j];
            uint32_t common = (one->running.active | one->running.standby) &
                              (other->running.active | other->running.standby);
            check(model, (one->running.active & other->running.active) == 0,
                  "an active task runs twice");
            check(model, one->process != other->process || common == 0,
                  "a process runs a task twice");
        }
    }
}

/* ---- Steps ---- */

static void start_or_stop(struct model *model, int index)
{
    struct stream_thread *thread = &model->threads[index];
    model->is_running[index] = !model->is_running[index];
    if (model->is_running[index]) {
        thread_start(thread, model->stage, processes[pick(model, PROCESSES)]);
        thread->instance_id = instances[index];
        thread->host = index % 2 == 0 ? "host" : NULL;
        return;
    }
    thread->running = (struct thread_tasks){0};
    if (pick(model, 8) != 0) { /* otherwise it crashes */
        thread->epoch = instances[index] != NULL ? MODERN_EPOCH_AWAY : MODERN_EPOCH_LEAVE;
        (void)thread_prepare(thread);
        thread_send(thread);
    }
}

static void move_thread(struct model *model)
{
    int index = pick(model, THREADS);
    struct stream_thread *thread = &model->threads[index];
    uint32_t standby = thread->running.standby;
    if (thread->is_waiting) {
        stage_finish_write(model->stage);
    } else if (pick(model, model->is_running[index] ? 25 : 5) == 0) {
        start_or_stop(model, index);
    } else if (model->is_running[index] && pick(model, 3) == 0) {
        thread_revoke(thread);
    } else if (model->is_running[index]) {
        (void)thread_prepare(thread);
        thread->loses_response = pick(model, 6) == 0;
        thread_send(thread);
        if (pick(model, 2) == 0) {
            stage_finish_writes(model->stage);
        }
    }
    promotions += (standby & thread->running.active) != 0;
}

static void fit_topics(struct stage *stage)
{
    stage_set_topic(stage, 1, stage->partition_counts[0]);
    stage_set_topic(stage, 2, stage->partition_counts[0]);
}

static void step(struct model *model)
{
    struct stage *stage = model->stage;
    int32_t choice = pick(model, 200);
    if (choice < 3) {
        stage_fail_over(stage, (size_t)pick(model, 3), (enum stage_source)choice);
    } else if (choice < 9) {
        stage->refuses_appends = choice == 3;
    } else if (choice == 9 && stage->partition_counts[0] < STAGE_PARTITIONS) {
        stage_set_topic(stage, 0, stage->partition_counts[0] + 1);
    } else if (choice < 18) {
        fit_topics(stage);
    } else if (choice < 20) {
        stage->settings.standby_count = pick(model, 3);
    } else if (choice < 45) {
        stage_pass(stage, 200);
    } else {
        move_thread(model);
    }
}

/* ---- Rest ---- */

static void play(struct model *model, int rounds)
{
    for (int round = 0; round < rounds; round++) {
        stage_pass(model->stage, 5000);
        stage_finish_writes(model->stage);
        for (int i = 0; i < THREADS; i++) {
            if (model->is_running[i]) {
                thread_revoke(&model->threads[i]);
                (void)thread_ask(&model->threads[i]);
                check_threads(model);
            }
        }
    }
}

static void check_tasks(const struct model *model, int32_t count)
{
    int32_t partitions = model->stage->partition_counts[0];
    int32_t active = 0;
    int32_t standby = 0;
    uint32_t used = 0;
    for (int i = 0; i < THREADS; i++) {
        const struct stream_thread *thread = &model->threads[i];
        int32_t own = __builtin_popcount(thread->running.active);
        if (model->is_running[i]) {
            check(model, own >= 2 * partitions / count && own <= (2 * partitions - 1) / count + 1,
                  "the active tasks are uneven");
            active += own;
            standby += __builtin_popcount(thread->running.standby);
            used |= 1u << (thread->process[0] - 'a');
        }
    }
    int32_t wanted = model->stage->settings.standby_count;
    wanted = wanted < __builtin_popcount(used) ? wanted : __builtin_popcount(used) - 1;
    check(model, active == 2 * partitions, "an active task does not run");
    check(model, standby == wanted * partitions, "a standby task does not run");
}

static void check_rest(struct model *model)
{
    struct stage *stage = model->stage;
    stage->refuses_appends = false;
    fit_topics(stage);
    play(model, STAGE_SESSION_MS / 5000 + 7);
    int32_t count = 0;
    for (int i = 0; i < THREADS; i++) {
        count += model->is_running[i];
    }
    check(model, stage_streams_view(stage).members_count == count, "the group has other members");
    if (count > 0) {
        size_t written = stage->log_count;
        check_tasks(model, count);
        stage_fail_over(stage, 0, (enum stage_source)pick(model, STAGE_SOURCES));
        play(model, 1);
        check(model, wire_string_equal(stage_streams_view(stage).group_state, "Stable"),
              "the group is not stable");
        check(model, stage->log_count == written, "a failover has changed the group");
    }
}

static void run(uint64_t seed)
{
    struct model model = {.stage = stage_new(), .seed = seed};
    prng_init(&model.prng, seed);
    model.stage->settings.assignment_interval_ms = 1000 * pick(&model, 2);
    model.stage->settings.standby_count = 1;
    model.stage->delays_jobs = seed % 4 == 0;
    for (int i = 0; i < ACTS; i++) {
        for (int j = 0; j < STEPS_PER_ACT; j++) {
            step(&model);
            check_threads(&model);
        }
        check_rest(&model);
    }
    stage_free(model.stage);
    for (int i = 0; i < THREADS; i++) {
        thread_free(&model.threads[i]);
    }
}

int main(int argc, char **argv)
{
    uint64_t count = argc > 1 ? strtoull(argv[1], NULL, 10) : SEEDS;
    uint64_t first = argc > 2 ? strtoull(argv[2], NULL, 10) : 1;
    for (uint64_t i = 0; i < count; i++) {
        run(first + i);
    }
    printf("%" PRIu64 " seeds, %" PRIu64 " promotions\n", count, promotions);
    return count < SEEDS || promotions > count / 2 ? EXIT_SUCCESS : EXIT_FAILURE;
}
