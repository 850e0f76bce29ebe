/* SPDX-License-Identifier: Apache-2.0
 *
 * test_sticky.c -- the promises of the sticky assignor, on random groups.
 */
#include "base/prng.h"
#include "consumer/assignor/sticky.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SEEDS = 1500, MEMBERS = 12, TASKS = 40, STANDBYS = 3, PLACES = TASKS * (1 + STANDBYS) };

struct group {
    struct sticky_job job;
    int32_t processes[MEMBERS];
    bool is_stateful[TASKS];
    struct sticky_claim claims[PLACES];
    int32_t places[PLACES];
};

static void init(struct group *group, int32_t members, int32_t processes, int32_t tasks,
                 int32_t standbys)
{
    *group = (struct group){.job = {group->processes, members, processes, group->is_stateful, tasks,
                                    standbys, group->claims, 0, group->places}};
    for (int32_t i = 0; i < members; i++) {
        group->processes[i] = i * processes / members;
    }
    for (int32_t i = 0; i < tasks; i++) {
        group->is_stateful[i] = true;
    }
}

static void claim(struct group *group, enum sticky_claim_kind kind, int32_t task, int32_t member)
{
    group->claims[group->job.claim_count++] = (struct sticky_claim){kind, task % 4, task, member};
}

static void claim_result(struct group *group)
{
    group->job.claim_count = 0;
    for (int32_t task = 0; task < group->job.task_count; task++) {
        const int32_t *places = sticky_places_of(&group->job, task);
        for (int32_t i = 0; i <= group->job.standby_count && places[i] >= 0; i++) {
            claim(group, i == 0 ? STICKY_WAS_ACTIVE : STICKY_WAS_STANDBY, task, places[i]);
        }
    }
}

/* Returns the number of active tasks that have left the members who claim them. */
static int32_t run(struct group *group)
{
    sticky_run(&group->job);
    int32_t moves = 0;
    for (size_t i = 0; i < group->job.claim_count; i++) {
        const struct sticky_claim *each = &group->claims[i];
        moves += each->kind == STICKY_WAS_ACTIVE &&
                 sticky_places_of(&group->job, each->task)[0] != each->member;
    }
    return moves;
}

static void assert_even(const int32_t *loads, int32_t count)
{
    for (int32_t i = 0; i < count * count; i++) {
        assert_true(loads[i / count] - loads[i % count] <= 1);
    }
}

static void assert_valid(const struct sticky_job *job)
{
    int32_t all[MEMBERS] = {0};
    int32_t stateful[MEMBERS] = {0};
    int32_t standbys =
        job->standby_count < job->process_count ? job->standby_count : job->process_count - 1;
    for (int32_t task = 0; task < job->task_count; task++) {
        const int32_t *places = sticky_places_of(job, task);
        uint32_t processes = 0;
        for (int32_t i = 0; i <= job->standby_count; i++) {
            assert_int_equal(places[i] >= 0, i <= (job->is_stateful[task] ? standbys : 0));
            uint32_t process = places[i] >= 0 ? 1u << job->processes[places[i]] : 0;
            assert_int_equal(processes & process, 0);
            processes |= process;
        }
        all[places[0]]++;
        stateful[places[0]] += job->is_stateful[task];
    }
    assert_even(all, job->member_count);
    assert_even(stateful, job->member_count);
}

static void random_groups_are_even_and_stay(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct prng prng;
        struct group group;
        prng_init(&prng, seed);
        uint64_t members = 1 + prng_below(&prng, MEMBERS);
        uint64_t tasks = 1 + prng_below(&prng, TASKS);
        init(&group, (int32_t)members, 1 + (int32_t)prng_below(&prng, members), (int32_t)tasks,
             (int32_t)prng_below(&prng, STANDBYS + 1));
        for (uint64_t i = 0; i < tasks; i++) {
            group.is_stateful[i] = prng_below(&prng, 3) != 0;
        }
        for (uint64_t i = prng_below(&prng, PLACES); i > 0; i--) {
            enum sticky_claim_kind kind = (enum sticky_claim_kind)prng_below(&prng, 3);
            int32_t task = (int32_t)prng_below(&prng, tasks);
            claim(&group, kind, task, (int32_t)prng_below(&prng, members));
        }
        (void)run(&group);
        assert_valid(&group.job);
        claim_result(&group);
        assert_int_equal(run(&group), 0);
        assert_valid(&group.job);
    }
}

static void a_new_member_takes_only_its_share(void **state)
{
    (void)state;
    struct group group;
    init(&group, 1, 1, 37, 1);
    (void)run(&group);
    for (int32_t count = 2; count <= MEMBERS; count++) {
        claim_result(&group);
        group.processes[count - 1] = count - 1;
        group.job.member_count = group.job.process_count = count;
        assert_int_equal(run(&group), 37 / count);
    }
}

static void a_member_gives_up_tasks_of_all_subtopologies(void **state)
{
    (void)state;
    struct group group;
    init(&group, 2, 2, 8, 0);
    for (int32_t task = 0; task < 8; task++) {
        claim(&group, STICKY_WAS_ACTIVE, task, 0);
    }
    (void)run(&group);
    assert_memory_equal(group.places, ((int32_t[]){0, 0, 1, 1, 0, 0, 1, 1}), 8 * sizeof(int32_t));
}

static void tasks_go_to_their_state(void **state)
{
    (void)state;
    struct group group;
    init(&group, 3, 3, 3, 1);
    claim(&group, STICKY_HAS_STATE, 0, 1);
    claim(&group, STICKY_WAS_STANDBY, 0, 2);
    claim(&group, STICKY_HAS_STATE, 2, 0);
    (void)run(&group);
    assert_memory_equal(group.places, ((int32_t[]){2, 1, 1, 0, 0, 2}), 6 * sizeof(int32_t));
}

static void few_tasks_are_spread_over_processes(void **state)
{
    (void)state;
    struct group group;
    init(&group, 12, 3, 3, 0);
    (void)run(&group);
    assert_memory_equal(group.places, ((int32_t[]){0, 4, 8}), 3 * sizeof(int32_t));
    init(&group, 0, 0, 1, 0);
    (void)run(&group);
    assert_int_equal(group.places[0], ASSIGNOR_NOBODY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(random_groups_are_even_and_stay),
        cmocka_unit_test(a_new_member_takes_only_its_share),
        cmocka_unit_test(a_member_gives_up_tasks_of_all_subtopologies),
        cmocka_unit_test(tasks_go_to_their_state),
        cmocka_unit_test(few_tasks_are_spread_over_processes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
