/* SPDX-License-Identifier: Apache-2.0
 *
 * test_assignors.c -- the assignors on seeded groups.  Small groups are compared with the best of
 * all possible assignments, and large groups with properties.
 */
#include "base/arena.h"
#include "base/prng.h"
#include "consumer/assignor/assignor.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { MEMBERS_MAX = 5000, TOPICS_MAX = 500, PARTITIONS_MAX = 100000, NAME_SIZE = 16 };

/* Partitions are numbered through all topics. */
static struct {
    uint64_t seed;
    struct prng prng;
    struct arena arena;
    struct assignor_job job;
    struct assignor_member members[MEMBERS_MAX];
    struct assignor_topic topics[TOPICS_MAX];
    bool *subscribes[MEMBERS_MAX];
    int32_t loads[MEMBERS_MAX];
    int32_t count;
    int32_t topic_of[PARTITIONS_MAX];
    uint32_t racks[PARTITIONS_MAX];
    int32_t owners[PARTITIONS_MAX];
    int32_t before[PARTITIONS_MAX];
} world;

#define check(condition) check_holds(condition, #condition)

static void check_holds(bool holds, const char *text)
{
    if (!holds) {
        fail_msg("seed %d: %s", (int)world.seed, text);
    }
}

static int32_t below(int32_t bound)
{
    return (int32_t)prng_below(&world.prng, (uint64_t)bound);
}

static struct wire_string name_of(int32_t number)
{
    char *text = arena_allocate(&world.arena, NAME_SIZE);
    return (struct wire_string){text, snprintf(text, NAME_SIZE, "%05d", number)};
}

static bool is_near(int32_t partition, struct wire_string rack)
{
    return rack.length <= 0 || (world.racks[partition] >> (rack.data[4] - '0') & 1) != 0;
}

static bool is_in_rack(void *context, int32_t topic, int32_t partition, struct wire_string rack)
{
    (void)context;
    return is_near((int32_t)(world.topics[topic].owners - world.owners) + partition, rack);
}

static void begin(uint64_t seed)
{
    arena_reset(&world.arena);
    prng_init(&world.prng, seed);
    world.seed = seed;
    world.count = 0;
    world.job = (struct assignor_job){
        .members = world.members, .topics = world.topics, .is_in_rack = is_in_rack};
}

static void add_topic(int32_t partitions)
{
    world.topics[world.job.topic_count] =
        (struct assignor_topic){partitions, &world.owners[world.count]};
    for (int32_t i = 0; i < partitions; i++, world.count++) {
        world.topic_of[world.count] = world.job.topic_count;
        world.owners[world.count] = ASSIGNOR_NOBODY;
        world.racks[world.count] = UINT32_MAX;
    }
    world.job.topic_count++;
}

/* The member subscribes to each topic from first to last with this chance. */
static void add_member(int32_t first, int32_t last, int32_t per_cent)
{
    int32_t index = world.job.member_count++;
    size_t count = (size_t)world.job.topic_count;
    int32_t *topics = arena_allocate_array(&world.arena, count, sizeof *topics);
    struct assignor_member *member = &world.members[index];
    *member = (struct assignor_member){name_of(index), {NULL, -1}, {NULL, -1}, topics, 0};
    world.subscribes[index] = arena_allocate(&world.arena, count);
    for (int32_t topic = last; topic >= first; topic--) {
        if (below(100) < per_cent) {
            topics[member->topic_count++] = topic;
            world.subscribes[index][topic] = true;
        }
    }
}

static void add_members(int32_t count, int32_t per_cent)
{
    for (int32_t i = 0; i < count; i++) {
        add_member(0, world.job.topic_count - 1, per_cent);
    }
}

static void scatter_owners(void)
{
    int32_t owning = below(world.job.member_count + 1);
    for (int32_t i = 0; i < world.count; i++) {
        world.owners[i] = below(owning + 1) - 1;
    }
}

static void scatter_racks(int32_t racks)
{
    for (int32_t i = 0; i < world.job.member_count; i++) {
        world.members[i].rack = below(8) > 0 ? name_of(below(racks)) : wire_string_from("");
    }
    for (int32_t i = 0; i < world.count; i++) {
        world.racks[i] = 1u << below(racks) % 10;
        world.racks[i] |= (uint32_t)below(2) << below(racks) % 10;
    }
}

/* ---- Judging ---- */

struct cost {
    int64_t squares; /* of the loads: least when they are most even */
    int32_t far;
    int32_t moves;
};

static bool has_subscriber(int32_t partition)
{
    for (int32_t i = 0; i < world.job.member_count; i++) {
        if (world.subscribes[i][world.topic_of[partition]]) {
            return true;
        }
    }
    return false;
}

static struct cost cost_of(const int32_t *owners)
{
    struct cost cost = {0};
    memset(world.loads, 0, (size_t)world.job.member_count * sizeof world.loads[0]);
    for (int32_t i = 0; i < world.count; i++) {
        if (owners[i] != ASSIGNOR_NOBODY) {
            cost.squares += 2 * world.loads[owners[i]]++ + 1;
            cost.far += !is_near(i, world.members[owners[i]].rack);
            cost.moves += owners[i] != world.before[i];
        }
    }
    return cost;
}

static struct cost run(enum assignor assignor)
{
    memcpy(world.before, world.owners, (size_t)world.count * sizeof world.owners[0]);
    assignor_run(assignor, &world.job);
    for (int32_t i = 0; i < world.count; i++) {
        int32_t owner = world.owners[i];
        check(owner >= 0 ? world.subscribes[owner][world.topic_of[i]] : !has_subscriber(i));
    }
    return cost_of(world.owners);
}

static int64_t rank(struct cost cost)
{
    return (cost.squares * 100 + cost.far) * 100 + cost.moves;
}

/* Tries all owners for the partitions from this one on. */
static struct cost best_from(int32_t partition)
{
    static int32_t owners[100];
    if (partition == world.count) {
        return cost_of(owners);
    }
    if (!has_subscriber(partition)) {
        owners[partition] = ASSIGNOR_NOBODY;
        return best_from(partition + 1);
    }
    struct cost best = {.squares = INT32_MAX};
    for (int32_t i = 0; i < world.job.member_count; i++) {
        if (world.subscribes[i][world.topic_of[partition]]) {
            owners[partition] = i;
            struct cost cost = best_from(partition + 1);
            best = rank(cost) < rank(best) ? cost : best;
        }
    }
    return best;
}

static void check_loads(int32_t least, int32_t most)
{
    for (int32_t i = 0; i < world.job.member_count; i++) {
        check(world.loads[i] >= least && world.loads[i] <= most);
    }
}

/* ---- uniform ---- */

static void equal_subscriptions_move_the_fewest_partitions(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 1000; seed++) {
        begin(seed);
        add_topic(1 + below(3));
        add_topic(below(5));
        add_members(below(5), 100);
        scatter_owners();
        struct cost cost = run(ASSIGNOR_UNIFORM);
        check(rank(cost) == rank(best_from(0)));
    }
}

static void different_subscriptions_get_the_best_balance(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 2000; seed++) {
        begin(seed);
        while (world.count < 7) {
            add_topic(1 + below(3));
        }
        add_members(2 + below(4), 45);
        scatter_owners();
        int64_t best = best_from(0).squares;
        check(run(ASSIGNOR_UNIFORM).squares == best);
        check(run(ASSIGNOR_UNIFORM).moves == 0);
        scatter_racks(3);
        check(run(ASSIGNOR_UNIFORM).squares == best);
    }
}

static void a_staircase_is_flattened(void **state)
{
    (void)state;
    begin(0);
    for (int32_t i = 0; i < 40; i++) {
        add_topic(i < 20 ? 42 : 40);
    }
    for (int32_t i = 0; i <= 40; i++) {
        add_member(i > 0 ? i - 1 : 0, i < 40 ? i : 39, 100);
    }
    memcpy(world.owners, world.topic_of, sizeof world.owners);
    (void)run(ASSIGNOR_UNIFORM);
    check_loads(40, 40);
}

static void nested_subscriptions_move_only_the_share_of_a_new_member(void **state)
{
    (void)state;
    begin(0);
    for (int32_t i = 0; i < 20; i++) {
        add_topic(21);
    }
    for (int32_t i = 0; i < 20; i++) {
        add_member(0, i, 100);
    }
    (void)run(ASSIGNOR_UNIFORM);
    add_members(1, 100);
    check(run(ASSIGNOR_UNIFORM).moves == 20);
}

static void a_crowd_that_joins_at_once_is_balanced_beyond_the_budget_for_chains(void **state)
{
    (void)state;
    begin(0);
    for (int32_t i = 0; i < 50; i++) {
        add_topic(1000);
    }
    add_members(1, 100);
    (void)run(ASSIGNOR_UNIFORM);
    add_members(999, 50);
    (void)run(ASSIGNOR_UNIFORM);
    check_loads(50, 50);
}

static void a_new_member_gets_a_part_of_every_topic(void **state)
{
    (void)state;
    begin(0);
    for (int32_t i = 0; i < 4; i++) {
        add_topic(30);
    }
    add_members(1, 100);
    (void)run(ASSIGNOR_UNIFORM);
    add_members(1, 100);
    check(run(ASSIGNOR_UNIFORM).moves == 60);
    int32_t taken[4] = {0};
    for (int32_t i = 0; i < world.count; i++) {
        taken[world.topic_of[i]] += world.owners[i];
    }
    for (int32_t i = 0; i < 4; i++) {
        assert_in_range(taken[i], 12, 18);
    }
}

static void members_keep_their_lowest_partitions_as_in_kafka(void **state)
{
    (void)state;
    static const int32_t owners[3][6] = {
        {0, 0, 0, 0, 0, 0}, {0, 0, 0, 1, 1, 1}, {0, 0, 2, 1, 1, 2}};
    begin(0);
    add_topic(6);
    for (int32_t i = 0; i < 3; i++) {
        add_members(1, 100);
        (void)run(ASSIGNOR_UNIFORM);
        assert_memory_equal(world.owners, owners[i], sizeof owners[i]);
    }
}

static void large_groups_are_balanced_and_sticky(void **state)
{
    (void)state;
    for (int32_t per_cent = 10; per_cent <= 100; per_cent += 90) {
        begin((uint64_t)per_cent);
        for (int32_t i = 0; i < TOPICS_MAX; i++) {
            add_topic(PARTITIONS_MAX / TOPICS_MAX);
        }
        add_members(MEMBERS_MAX - 1, per_cent);
        (void)run(ASSIGNOR_UNIFORM);
        check_loads(20, 21);
        add_members(1, per_cent);
        assert_in_range(run(ASSIGNOR_UNIFORM).moves, 20, per_cent == 100 ? 20 : 60);
        check_loads(20, 20);
    }
}

/* ---- range ---- */

static void ranges_follow_instance_ids_and_then_member_ids(void **state)
{
    (void)state;
    begin(0);
    add_topic(6);
    add_topic(2);
    add_topic(3);
    add_member(0, 1, 100);
    add_member(0, 2, 100);
    add_member(0, 2, 100);
    add_member(0, 1, 100);
    world.members[2].instance_id = wire_string_from("ab");
    world.members[3].instance_id = wire_string_from("a");
    (void)run(ASSIGNOR_RANGE);
    const int32_t expected[] = {3, 3, 2, 2, 0, 1, 3, 2, 2, 2, 1};
    assert_memory_equal(world.owners, expected, sizeof expected);
    world.members[3].id = wire_string_from("restarted");
    check(run(ASSIGNOR_RANGE).moves == 0);
}

static void topics_of_a_join_keep_the_same_owners_across_racks(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 300; seed++) {
        begin(seed);
        int32_t count = 1 + below(30);
        add_topic(count);
        add_topic(1 + below(30));
        add_topic(count);
        add_members(1 + below(12), 100);
        add_member(1, 1, 50);
        scatter_racks(3);
        (void)run(ASSIGNOR_RANGE);
        assert_memory_equal(world.topics[0].owners, world.topics[2].owners,
                            (size_t)count * sizeof(int32_t));
    }
}

/* ---- Both ---- */

static void as_many_partitions_are_near_as_balance_allows(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 3000; seed++) {
        enum assignor assignor = (enum assignor)(seed % ASSIGNOR_COUNT);
        begin(seed);
        add_topic(1 + below(6));
        add_members(2 + below(3), 100);
        scatter_owners();
        scatter_racks(2 + below(3));
        world.members[0].rack = name_of(0); /* racks count only when some replica is near */
        world.racks[0] |= 1;
        struct cost cost = run(assignor);
        struct cost best = best_from(0);
        check(cost.squares == best.squares);
        check(cost.far == best.far);
        check(run(assignor).moves == 0);
    }
}

static void the_order_of_members_does_not_matter(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 100; seed++) {
        enum assignor assignor = (enum assignor)(seed % ASSIGNOR_COUNT);
        begin(seed);
        while (world.count < 200) {
            add_topic(1 + below(50));
        }
        struct assignor_member reversed[150];
        int32_t last = below(150);
        add_members(last + 1, 50 + below(100));
        scatter_racks(below(2) == 0 ? 4 : 4 * ASSIGNOR_RACKS_MAX);
        (void)run(assignor);
        for (int32_t i = 0; i <= last; i++) {
            reversed[last - i] = world.members[i];
        }
        for (int32_t i = 0; i < world.count; i++) {
            world.before[i] = world.owners[i] >= 0 ? last - world.owners[i] : ASSIGNOR_NOBODY;
            world.owners[i] = ASSIGNOR_NOBODY;
        }
        world.job.members = reversed;
        assignor_run(assignor, &world.job);
        check(cost_of(world.owners).moves == 0);
    }
}

static void assignors_have_names_and_accept_an_empty_job(void **state)
{
    (void)state;
    enum assignor assignor = ASSIGNOR_UNIFORM;
    assert_false(assignor_find(wire_string_from("sticky"), &assignor));
    assert_true(assignor_find(wire_string_from("range"), &assignor));
    assert_string_equal(assignor_name(assignor), "range");
    assignor_run(assignor, &(struct assignor_job){0});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(equal_subscriptions_move_the_fewest_partitions),
        cmocka_unit_test(different_subscriptions_get_the_best_balance),
        cmocka_unit_test(a_staircase_is_flattened),
        cmocka_unit_test(nested_subscriptions_move_only_the_share_of_a_new_member),
        cmocka_unit_test(a_crowd_that_joins_at_once_is_balanced_beyond_the_budget_for_chains),
        cmocka_unit_test(a_new_member_gets_a_part_of_every_topic),
        cmocka_unit_test(members_keep_their_lowest_partitions_as_in_kafka),
        cmocka_unit_test(large_groups_are_balanced_and_sticky),
        cmocka_unit_test(ranges_follow_instance_ids_and_then_member_ids),
        cmocka_unit_test(topics_of_a_join_keep_the_same_owners_across_racks),
        cmocka_unit_test(as_many_partitions_are_near_as_balance_allows),
        cmocka_unit_test(the_order_of_members_does_not_matter),
        cmocka_unit_test(assignors_have_names_and_accept_an_empty_job),
    };
    arena_init(&world.arena, 1u << 30);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_free(&world.arena);
    return failed;
}
