/* SPDX-License-Identifier: Apache-2.0
 *
 * test_balance.c -- the planner's promises, on clusters that seeds draw.
 */
#include "random_cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define BROKERS_MAX 16
#define SEEDS 300

static struct balance_input cluster_of(uint64_t seed, struct cluster_shape shape)
{
    struct prng prng;
    prng_init(&prng, seed);
    return random_cluster(&prng, shape);
}

static uint32_t count_on(const struct balance_replicas *replicas, uint32_t broker)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < replicas->count; i++) {
        count += replicas->brokers[i] == broker;
    }
    return count;
}

static uint32_t most_in_a_rack(const struct balance_input *input,
                               const struct balance_replicas *replicas)
{
    uint32_t counts[BROKERS_MAX + 1] = {0};
    uint32_t most = 0;
    for (uint32_t i = 0; i < replicas->count; i++) {
        uint32_t count = ++counts[input->brokers[replicas->brokers[i]].rack];
        most = count > most ? count : most;
    }
    return most;
}

static int64_t bytes_on(const struct balance_input *input, uint32_t broker)
{
    int64_t bytes = 0;
    for (uint32_t i = 0; i < input->partition_count; i++) {
        bytes += count_on(&input->partitions[i].replicas, broker) * input->partitions[i].bytes;
    }
    return bytes;
}

/* Carries a move out, and checks what holds for every move. */
static void apply_move(struct balance_input *input, const struct balance_move *move)
{
    struct balance_partition *partition = &input->partitions[move->partition];
    bool is_forced = move->goal == BALANCE_LEAVING;
    uint32_t crowd = most_in_a_rack(input, &move->target);
    int64_t copied = 0;
    assert_int_equal(move->target.count, partition->replicas.count);
    assert_true(is_forced || !partition->is_explicit);
    assert_true(is_forced || move->goal == BALANCE_DEAD || !partition->is_moving);
    assert_true(is_forced || crowd <= most_in_a_rack(input, &partition->replicas) ||
                2 * crowd < move->target.count);
    assert_true(strlen(balance_goal_reason(move->goal)) > strlen(balance_goal_word(move->goal)));
    for (uint32_t i = 0; i < move->target.count; i++) {
        struct balance_broker *to = &input->brokers[move->target.brokers[i]];
        assert_int_equal(count_on(&move->target, move->target.brokers[i]), 1);
        if (count_on(&partition->replicas, move->target.brokers[i]) == 0) {
            assert_true(!to->is_leaving &&
                        to->state <= (is_forced ? BALANCE_BROKER_RESTARTING : BALANCE_BROKER_FIT));
            copied += partition->bytes;
        }
        to->disk_free_bytes -= partition->bytes;
        input->brokers[partition->replicas.brokers[i]].disk_free_bytes += partition->bytes;
    }
    assert_int_equal(copied, move->bytes);
    partition->replicas = move->target;
}

/* Returns the number of moves. */
static uint32_t apply_plan(struct balance_input *input, int64_t *bytes)
{
    struct balance_plan plan;
    balance_plan(input, &plan);
    for (uint32_t i = 0; i < plan.move_count; i++) {
        assert_true(i == 0 || plan.moves[i - 1].goal <= plan.moves[i].goal);
        apply_move(input, &plan.moves[i]);
        *bytes += plan.moves[i].bytes;
    }
    memory_free(plan.moves);
    return plan.move_count;
}

/* Plans until nothing moves, and returns the bytes that were copied. */
static int64_t settle(struct balance_input *input)
{
    int64_t bytes = 0;
    for (uint32_t plans = 0; apply_plan(input, &bytes) > 0; plans++) {
        assert_true(plans < 20);
    }
    return bytes;
}

static void give_disks(struct balance_input *input, uint32_t broker, int64_t percent_used)
{
    int64_t bytes = bytes_on(input, broker);
    input->brokers[broker].disk_total_bytes = bytes * 100 / percent_used;
    input->brokers[broker].disk_free_bytes = input->brokers[broker].disk_total_bytes - bytes;
}

static void test_any_cluster_comes_to_rest(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 3 * (uint64_t)SEEDS; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        uint32_t brokers = 5 + (uint32_t)prng_below(&prng, 8);
        const struct cluster_shape shape = {brokers,
                                            5 + (uint32_t)prng_below(&prng, brokers - 4),
                                            (uint32_t)prng_below(&prng, 5),
                                            1,
                                            80,
                                            1 + (uint32_t)prng_below(&prng, 60),
                                            (uint16_t)(1 + prng_below(&prng, 5))};
        struct balance_input input = random_cluster(&prng, shape);
        input.leader_rack = shape.racks > 0 && prng_below(&prng, 4) == 0;
        for (uint32_t i = 0; i < brokers; i++) {
            input.brokers[i].state = prng_below(&prng, 12) == 0
                                         ? (enum balance_broker_state)prng_below(&prng, 5)
                                         : BALANCE_BROKER_FIT;
            input.brokers[i].is_leaving = prng_below(&prng, 30) == 0;
            input.brokers[i].shard_count =
                seed % 4 == 0 ? (uint32_t)prng_below(&prng, 5) : (uint32_t)seed % 4;
            give_disks(&input, i, 5 + (int64_t)prng_below(&prng, 95));
        }
        for (uint32_t i = 0; i < shape.partitions; i++) {
            input.partitions[i].is_explicit = prng_below(&prng, 10) == 0;
            input.partitions[i].is_moving = prng_below(&prng, 20) == 0;
            input.partitions[i].bytes *= prng_below(&prng, 8) != 0;
        }
        (void)settle(&input);
        random_cluster_free(&input);
    }
}

static void test_three_brokers_grow_to_six_with_few_bytes(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct balance_input input =
            cluster_of(seed, (struct cluster_shape){6, 3, seed % 2 ? 3 : 0, 1U << seed % 5,
                                                    60 + (uint32_t)seed % 100,
                                                    1 + (uint32_t)seed % 7 * 15, 3});
        int64_t mean = bytes_on(&input, 0) / 2;
        int64_t copied = 0;
        (void)apply_plan(&input, &copied);
        for (uint32_t i = 0; i < 36; i++) {
            assert_in_range(bytes_on(&input, i / 6), 1, bytes_on(&input, i % 6) * 11 / 10);
        }
        assert_in_range(copied + settle(&input), 1, 3 * mean * 11 / 10);
        random_cluster_free(&input);
    }
}

static void test_racks_are_restored_and_leaders_go_to_theirs(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS / 10; seed++) {
        struct balance_input input =
            cluster_of(seed, (struct cluster_shape){12, 12, 3 + (uint32_t)seed % 2, 2, 100, 30, 3});
        input.leader_rack = 2;
        (void)apply_plan(&input, &(int64_t){0});
        for (uint32_t i = 0; i < input.partition_count; i++) {
            assert_int_equal(most_in_a_rack(&input, &input.partitions[i].replicas), 1);
            assert_int_equal(input.brokers[input.partitions[i].replicas.brokers[0]].rack, 2);
        }
        random_cluster_free(&input);
    }
}

/* With four racks, the replicas of one would have a place to go. */
static void test_only_a_broker_that_stays_down_alone_is_replaced(void **state)
{
    (void)state;
    struct balance_input input = cluster_of(1, (struct cluster_shape){12, 12, 4, 2, 200, 30, 3});
    (void)settle(&input);
    input.brokers[0].state = BALANCE_BROKER_DOWN;
    input.brokers[1].state = BALANCE_BROKER_RESTARTING;
    assert_int_equal(apply_plan(&input, &(int64_t){0}), 0);
    input.brokers[1].state = BALANCE_BROKER_FIT;
    input.brokers[0].state = input.brokers[4].state = input.brokers[8].state =
        BALANCE_BROKER_LONG_DOWN;
    assert_int_equal(apply_plan(&input, &(int64_t){0}), 0);
    input.brokers[4].state = input.brokers[8].state = BALANCE_BROKER_FIT;
    (void)apply_plan(&input, &(int64_t){0});
    assert_int_equal(bytes_on(&input, 0), 0);
    random_cluster_free(&input);
}

static void test_a_filling_disk_is_relieved_unless_all_are_as_full(void **state)
{
    (void)state;
    struct balance_input input = cluster_of(1, (struct cluster_shape){5, 5, 0, 2, 400, 30, 3});
    input.last_goal = BALANCE_DISK;
    for (uint32_t i = 0; i < 5; i++) {
        give_disks(&input, i, 95);
    }
    assert_int_equal(settle(&input), 0);
    give_disks(&input, 4, 10);
    input.brokers[0].state = BALANCE_BROKER_UNFIT;
    (void)settle(&input);
    assert_in_range(100 * input.brokers[0].disk_free_bytes / input.brokers[0].disk_total_bytes, 15,
                    25);
    random_cluster_free(&input);
}

static void test_a_leaving_broker_is_emptied_into_its_rack_where_there_is_room(void **state)
{
    (void)state;
    struct balance_input input = cluster_of(1, (struct cluster_shape){9, 3, 3, 2, 20, 30, 3});
    int64_t bytes = bytes_on(&input, 0);
    input.last_goal = BALANCE_LEAVING;
    input.brokers[0].is_leaving = true;
    input.partitions[0].is_explicit = true;
    input.broker_count = 3;
    assert_int_equal(settle(&input), 0); /* no broker can take over */
    input.broker_count = 9;
    input.brokers[3].replicas_max = 2;
    assert_int_equal(settle(&input), bytes);
    assert_int_equal(bytes_on(&input, 3) + bytes_on(&input, 6), bytes);
    uint32_t count = 0;
    for (uint32_t i = 0; i < input.partition_count; i++) {
        count += count_on(&input.partitions[i].replicas, 3);
    }
    assert_int_equal(count, 2);
    random_cluster_free(&input);
}

static void test_a_leaving_broker_waits_for_a_restart_in_its_rack(void **state)
{
    (void)state;
    struct balance_input input = cluster_of(1, (struct cluster_shape){6, 3, 3, 2, 20, 30, 3});
    int64_t bytes = bytes_on(&input, 0);
    input.last_goal = BALANCE_LEAVING;
    input.brokers[0].is_leaving = true;
    input.brokers[3].state = BALANCE_BROKER_DOWN;
    assert_int_equal(settle(&input), 0);
    input.brokers[3].state = BALANCE_BROKER_LONG_DOWN;
    assert_int_equal(settle(&input), bytes);
    random_cluster_free(&input);
}

/* Earlier releases sent leaders round the brokers in step with the shards. */
static void test_leaders_in_step_with_shards_are_spread(void **state)
{
    (void)state;
    for (uint32_t brokers = 3; brokers <= BROKERS_MAX; brokers++) {
        uint32_t leaders[BROKERS_MAX][16] = {{0}};
        struct balance_input input =
            cluster_of(1, (struct cluster_shape){brokers, brokers, 0, 16, brokers * 16 * 8, 1, 3});
        for (uint32_t i = 0; i < input.partition_count; i++) {
            input.partitions[i] = (struct balance_partition){
                .raft_group_id = 1001 + i, .bytes = 1 << 30, .load = 1 << 20, .replicas.count = 3};
            for (uint32_t j = 0; j < 3; j++) {
                input.partitions[i].replicas.brokers[j] =
                    (uint16_t)((i + (j == 0 ? 0 : 1 + (i / brokers + j - 1) % (brokers - 1))) %
                               brokers);
            }
        }
        (void)apply_plan(&input, &(int64_t){0});
        for (uint32_t i = 0; i < input.partition_count; i++) {
            assert_in_range(++leaders[input.partitions[i].replicas.brokers[0]][i % 16], 1, 10);
        }
        random_cluster_free(&input);
    }
}

static void test_a_hot_partition_stays_while_small_loads_vary(void **state)
{
    (void)state;
    struct balance_input input = cluster_of(1, (struct cluster_shape){3, 3, 0, 1, 9, 1, 3});
    uint32_t leader = 0;
    struct prng prng;
    prng_init(&prng, 1);
    for (uint32_t round = 0; round < 50; round++) {
        for (uint32_t i = 0; i < input.partition_count; i++) {
            input.partitions[i].topic = 0;
            input.partitions[i].load = i == 0 ? 10000000 : (int64_t)prng_below(&prng, 100000);
        }
        (void)settle(&input);
        leader = round == 0 ? input.partitions[0].replicas.brokers[0] : leader;
        assert_int_equal(input.partitions[0].replicas.brokers[0], leader);
    }
    random_cluster_free(&input);
}

static void test_leaders_stay_while_loads_vary_far_within_the_tolerance(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 20; seed++) {
        struct balance_input input = cluster_of(seed, (struct cluster_shape){3, 3, 0, 1, 9, 1, 3});
        struct prng prng;
        int64_t bytes = 0;
        prng_init(&prng, seed);
        for (uint32_t round = 0; round < 20; round++) {
            for (uint32_t i = 0; i < input.partition_count; i++) {
                input.partitions[i].load = 1024 + (int64_t)prng_below(&prng, 3000);
            }
            if (round == 0) {
                (void)settle(&input);
            }
            assert_int_equal(apply_plan(&input, &bytes), 0);
        }
        random_cluster_free(&input);
    }
}

static void test_replicas_stay_while_bytes_vary_far_within_the_tolerance(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 20; seed++) {
        struct balance_input input = cluster_of(seed, (struct cluster_shape){5, 5, 0, 3, 9, 1, 3});
        struct prng prng;
        int64_t bytes = 0;
        prng_init(&prng, seed);
        for (uint32_t round = 0; round < 20; round++) {
            for (uint32_t i = 0; i < input.partition_count; i++) {
                input.partitions[i].bytes = (int64_t)prng_below(&prng, 96 << 10);
            }
            if (round == 0) {
                (void)settle(&input);
            }
            assert_int_equal(apply_plan(&input, &bytes), 0);
        }
        random_cluster_free(&input);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_any_cluster_comes_to_rest),
        cmocka_unit_test(test_three_brokers_grow_to_six_with_few_bytes),
        cmocka_unit_test(test_racks_are_restored_and_leaders_go_to_theirs),
        cmocka_unit_test(test_only_a_broker_that_stays_down_alone_is_replaced),
        cmocka_unit_test(test_a_filling_disk_is_relieved_unless_all_are_as_full),
        cmocka_unit_test(test_a_leaving_broker_is_emptied_into_its_rack_where_there_is_room),
        cmocka_unit_test(test_a_leaving_broker_waits_for_a_restart_in_its_rack),
        cmocka_unit_test(test_leaders_in_step_with_shards_are_spread),
        cmocka_unit_test(test_a_hot_partition_stays_while_small_loads_vary),
        cmocka_unit_test(test_leaders_stay_while_loads_vary_far_within_the_tolerance),
        cmocka_unit_test(test_replicas_stay_while_bytes_vary_far_within_the_tolerance),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
