/* SPDX-License-Identifier: Apache-2.0
 *
 * test_model.c -- consumers of both protocols come and go at random, while topics change, answers
 * get lost, writes are refused and coordinators fail or lag behind the metadata.
 *
 *     test_consumer_model [SEEDS [FIRST]]
 *
 * The rules judge what clients see:
 *   - Two consumers never read the same partition.
 *   - A running modern consumer is never fenced, and no consumer gets a fatal error.
 *   - A modern consumer can commit for what it reads.
 *   - A new coordinator shows the same group as one that had finished its writes.
 *   - At rest, every subscribed partition has a reader, and nothing is written.
 *   - After the retention time, nothing is left of a group without members.
 */
#include "base/crc32c.h"
#include "base/prng.h"
#include "stage.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SEEDS 200
#define ACTS 4
#define STEPS_PER_ACT 1500
#define REST_SECONDS 200

struct model {
    struct stage *stage;
    struct prng prng;
    uint64_t seed;
    bool has_classics;
    uint64_t modern_percent; /* of the consumers that start now */
    bool is_deleted[STAGE_TOPICS];
    bool was_modern;
    bool had_members;
};

static uint64_t upgrades;
static uint64_t downgrades;

static void demand(const struct model *model, bool holds, const char *rule)
{
    if (holds) {
        return;
    }
    struct consumer_group_view view = stage_view(model->stage);
    printf("seed %" PRIu64 " at %" PRId64 " ms: %s; the %s group is %s\n", model->seed,
           model->stage->now_ms, rule, view.type == CONSUMER_TYPE_CONSUMER ? "modern" : "classic",
           view.state);
    for (int i = 0; i < STAGE_ACTORS; i++) {
        const struct actor *actor = &model->stage->actors[i];
        if (actor->is_running) {
            printf("  %d: kind %d, waits %d, epoch %d, error %d, reads %" PRIx64 " of %" PRIx64
                   "\n",
                   i, actor->kind, actor->is_waiting, actor->epoch, actor->error, actor->owned,
                   actor_wants(actor));
        }
    }
    exit(EXIT_FAILURE);
}

static int pick(struct model *model, int bound)
{
    return (int)prng_below(&model->prng, (uint64_t)bound);
}

/* ---- Rules ---- */

static bool is_bearable(const struct actor *actor)
{
    enum wire_error error = actor->error;
    if (error == WIRE_ERROR_NONE || error == WIRE_ERROR_REQUEST_TIMED_OUT ||
        error == WIRE_ERROR_NOT_COORDINATOR || error == WIRE_ERROR_COORDINATOR_NOT_AVAILABLE) {
        return true;
    }
    if (actor->kind == ACTOR_MODERN) {
        return error == WIRE_ERROR_UNRELEASED_INSTANCE_ID && actor->epoch == 0;
    }
    return error == WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS ||
           error == WIRE_ERROR_REBALANCE_IN_PROGRESS || error == WIRE_ERROR_MEMBER_ID_REQUIRED ||
           error == WIRE_ERROR_ILLEGAL_GENERATION || error == WIRE_ERROR_UNKNOWN_MEMBER_ID;
}

/* Returns the partitions that are being read. */
static uint64_t check_readers(const struct model *model)
{
    uint64_t existing = stage_partitions(model->stage, UINT32_MAX);
    uint64_t read = 0;
    for (int i = 0; i < STAGE_ACTORS; i++) {
        const struct actor *actor = &model->stage->actors[i];
        demand(model, (read & actor->owned) == 0, "a partition has two readers");
        demand(model, !actor->is_running || is_bearable(actor), "a consumer was thrown out");
        read |= actor->owned & existing;
    }
    return read;
}

static uint64_t digest(struct stage *stage)
{
    struct modern_group_view view = stage_modern_view(stage);
    uint64_t sum = (uint64_t)view.epoch << 48 | (uint64_t)view.assignment_epoch << 32;
    sum +=
        crc32c(0, view.state, strlen(view.state)) ^ crc32c(0, view.assignor, strlen(view.assignor));
    for (int32_t i = 0; i < view.member_count; i++) {
        const struct modern_member_view *member = &view.members[i];
        const int64_t facts[] = {member->epoch,
                                 member->topic_count,
                                 member->pattern.length,
                                 member->rack.length,
                                 member->instance_id.length,
                                 member->is_classic,
                                 (int64_t)stage_mask(&member->assignment),
                                 (int64_t)stage_mask(&member->target)};
        sum += crc32c(crc32c(0, member->id.data, (size_t)member->id.length), facts, sizeof facts);
    }
    return sum;
}

static void check_calm_fail_over(struct model *model)
{
    struct stage *stage = model->stage;
    stage->refuses_appends = false;
    stage_finish_writes(stage);
    stage_pass(stage, 1000);
    stage_finish_writes(stage);
    if (stage_view(stage).type == CONSUMER_TYPE_CONSUMER) {
        uint64_t before = digest(stage);
        stage_fail_over(stage, 0, (enum stage_source)pick(model, STAGE_SOURCES));
        demand(model, digest(stage) == before, "the next coordinator shows another group");
    }
}

static void check_commit(struct model *model, const struct actor *actor)
{
    int partition = pick(model, STAGE_PARTITIONS);
    if (actor->kind != ACTOR_MODERN || model->stage->refuses_appends || model->is_deleted[0] ||
        model->stage->hidden_topics != 0 || (actor->owned >> partition & 1) == 0) {
        return;
    }
    const struct consumer_commit commit = {.member_id = wire_string_from(actor->id),
                                           .generation = actor->epoch,
                                           .knows_missing_groups = true};
    demand(model, stage_commit(model->stage, commit, partition) == WIRE_ERROR_NONE,
           "the reader of a partition cannot commit");
}

static void rest(struct model *model)
{
    for (int i = 0; i < REST_SECONDS; i++) {
        stage_play(model->stage, 1);
        (void)check_readers(model);
    }
}

static void check_rest(struct model *model)
{
    struct stage *stage = model->stage;
    stage->refuses_appends = false;
    stage_hide_topics(stage, 0);
    rest(model);
    if (stage_view(stage).type == CONSUMER_TYPE_CLASSIC) {
        /* In the classic protocol, a restarted static member's subscription waits for the next
         * rebalance.  So the leader begins one. */
        stage->metadata_version++;
        rest(model);
    }
    uint64_t wanted = 0;
    int32_t running = 0;
    bool has_modern = false;
    for (int i = 0; i < STAGE_ACTORS; i++) {
        const struct actor *actor = &stage->actors[i];
        if (actor->is_running) {
            demand(model, (actor->owned & ~actor_wants(actor)) == 0, "a consumer reads too much");
            wanted |= actor_wants(actor);
            has_modern |= actor->kind == ACTOR_MODERN;
            running++;
        }
    }
    demand(model, check_readers(model) == wanted, "a partition has no reader");
    struct consumer_group_view view = stage_view(stage);
    demand(model, view.member_count == running, "the members are not the running consumers");
    demand(model, running == 0 || strcmp(view.state, "Stable") == 0, "the group is not stable");
    demand(model,
           running == 0 || (view.type == CONSUMER_TYPE_CONSUMER) == has_modern ||
               !stage->settings.may_downgrade,
           "the group has the wrong type");
    size_t log_count = stage->log_count;
    stage_play(stage, 3);
    demand(model, stage->log_count == log_count, "a group at rest writes");
}

static void check_end(struct model *model)
{
    struct stage *stage = model->stage;
    for (int i = 0; i < STAGE_ACTORS; i++) {
        actor_crash(&stage->actors[i]);
    }
    rest(model);
    stage_pass(stage, STAGE_RETENTION_MS);
    consumer_table_expire(stage->table);
    stage_finish_writes(stage);
    struct consumer_stats stats;
    consumer_table_stats(stage->table, &stats);
    demand(model, stats.groups == 0 && stats.records_unknown == 0, "the group has left remains");
}

/* ---- Events ---- */

static void subscribe(struct model *model, struct actor *actor)
{
    static const char *const patterns[] = {"", "", "t[01]", "t2"};
    uint32_t names = (uint32_t)pick(model, 1 << STAGE_NAMES);
    actor_subscribe(actor, names, actor->kind == ACTOR_MODERN ? patterns[pick(model, 4)] : NULL);
}

static void start(struct model *model, int index)
{
    static const char *const instances[STAGE_ACTORS] = {"first", "second"};
    static const char *const racks[] = {NULL, "east", "west"};
    bool is_modern = prng_below(&model->prng, 100) < model->modern_percent;
    struct actor *actor =
        actor_start(model->stage, index,
                    is_modern ? ACTOR_MODERN : (enum actor_kind)(ACTOR_EAGER + pick(model, 2)));
    actor->instance_id = instances[index];
    actor->rack = racks[pick(model, 3)];
    actor->assignor = pick(model, 8) == 0 ? "range" : NULL;
    subscribe(model, actor);
}

static void act(struct model *model)
{
    int index = pick(model, STAGE_ACTORS);
    struct actor *actor = &model->stage->actors[index];
    int chance = pick(model, 400);
    if (actor->is_waiting) {
        return;
    }
    if (!actor->is_running) {
        if (chance < 20) {
            start(model, index);
        }
    } else if (chance < 1) {
        actor_crash(actor);
    } else if (chance < 11) {
        actor_close(actor);
    } else if (chance < 18) {
        subscribe(model, actor);
    } else if (chance < 40) {
        check_commit(model, actor);
    } else if (chance < 120) {
        actor_revoke(actor);
    } else {
        actor->loses_answer = pick(model, 10) == 0;
        actor_send(actor);
    }
}

/* Classic consumers know topics only by name, so names come back only without them. */
static void change_topic(struct model *model)
{
    struct stage *stage = model->stage;
    int topic = pick(model, STAGE_NAMES);
    topic += model->is_deleted[topic] && !model->has_classics ? STAGE_NAMES : 0;
    if (model->is_deleted[topic] || pick(model, 8) == 0) {
        model->is_deleted[topic] = true;
        stage_set_topic(stage, topic, 0);
    } else if (stage->partition_counts[topic] + 2 <= STAGE_PARTITIONS) {
        stage_set_topic(stage, topic, stage->partition_counts[topic] + 2);
    }
}

static void step(struct model *model)
{
    struct stage *stage = model->stage;
    int chance = pick(model, 1000);
    if (chance < 3) {
        change_topic(model);
    } else if (chance < 7) {
        size_t survivors = (size_t)pick(model, 3);
        stage_fail_over(stage, survivors, (enum stage_source)pick(model, STAGE_SOURCES));
        stage_hide_topics(stage, pick(model, 2) == 0 ? 1u << pick(model, STAGE_NAMES) : 0);
    } else if (chance < 9) {
        check_calm_fail_over(model);
    } else if (chance < 12) {
        consumer_table_expire(stage->table);
    } else if (chance < 20) {
        stage_hide_topics(stage, 0);
    } else if (chance < 100) {
        stage->refuses_appends = pick(model, 20) == 0;
        stage_pass(stage, 300);
    } else if (chance < 300) {
        stage_finish_write(stage);
    } else {
        act(model);
    }
}

static void count_migration(struct model *model)
{
    struct consumer_stats stats;
    consumer_table_stats(model->stage->table, &stats);
    bool is_modern = stats.groups_of_type[CONSUMER_TYPE_CONSUMER] > 0;
    if (model->had_members && stats.members > 0) {
        upgrades += is_modern && !model->was_modern;
        downgrades += !is_modern && model->was_modern;
    }
    model->was_modern = is_modern;
    model->had_members = stats.members > 0;
}

static void run(uint64_t seed)
{
    struct model model = {.stage = stage_new(), .seed = seed, .has_classics = seed % 3 != 0};
    prng_init(&model.prng, seed);
    model.stage->settings.assignment_interval_ms = 1000 * pick(&model, 2);
    model.stage->settings.may_downgrade = pick(&model, 8) != 0;
    model.stage->delays_jobs = seed % 4 == 0;
    for (int i = 0; i < ACTS; i++) {
        model.modern_percent = model.has_classics ? prng_below(&model.prng, 50) : 100;
        for (int j = 0; j < STEPS_PER_ACT; j++) {
            step(&model);
            (void)check_readers(&model);
            count_migration(&model);
        }
        check_rest(&model);
    }
    check_end(&model);
    stage_free(model.stage);
}

int main(int argc, char **argv)
{
    uint64_t count = argc > 1 ? strtoull(argv[1], NULL, 10) : SEEDS;
    uint64_t first = argc > 2 ? strtoull(argv[2], NULL, 10) : 1;
    for (uint64_t i = 0; i < count; i++) {
        run(first + i);
    }
    printf("%" PRIu64 " seeds, %" PRIu64 " upgrades, %" PRIu64 " downgrades\n", count, upgrades,
           downgrades);
    return count < SEEDS || (upgrades > count / 2 && downgrades > count / 2) ? EXIT_SUCCESS
                                                                             : EXIT_FAILURE;
}
