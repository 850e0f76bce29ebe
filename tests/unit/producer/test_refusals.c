/* SPDX-License-Identifier: Apache-2.0
 *
 * test_refusals.c -- tests that no batch overtakes a refused one, and that no producer waits for
 * good.
 */
#include "producer_fixture.h"

#define BATCHES 3

static struct producer_table *table;
static int64_t end_offset;

static int make_table(void **state)
{
    (void)state;
    table = producer_table_new();
    end_offset = 0;
    return 0;
}

static int free_table(void **state)
{
    (void)state;
    producer_table_free(table);
    return 0;
}

static struct wire_batch batch_at(int32_t sequence)
{
    return fixture_batch(1, 0, sequence, 1);
}

/* Treats a batch that has arrived as a leader does.  Returns true when the batch is in the log. */
static bool judge(struct wire_batch batch, bool is_obstructed)
{
    int64_t offset = 0;
    enum wire_error error = WIRE_ERROR_NONE;
    if (is_obstructed || producer_must_wait(table, &batch)) {
        producer_refused(table, &batch);
        return false;
    }
    enum producer_verdict verdict = fixture_check(table, batch, &offset, &error);
    assert_int_equal(error, WIRE_ERROR_NONE);
    if (verdict == PRODUCER_APPEND) {
        fixture_commit(table, batch, end_offset++);
    }
    producer_taken(table, &batch);
    return true;
}

static bool offer(struct wire_batch batch, bool is_obstructed)
{
    producer_arrived(table, &batch);
    return judge(batch, is_obstructed);
}

enum fate { JUDGED, REFUSED_AT_ONCE, REFUSED_IN_LINE, FATES };

/* Sends the unanswered batches once; fates has a digit for each.  Returns the number of batches
 * that are then in the log. */
static int32_t play_round(int32_t first, int32_t stored, uint32_t fates)
{
    enum fate fate[BATCHES];
    for (int32_t i = stored; i < BATCHES; i++, fates /= FATES) {
        struct wire_batch batch = batch_at((int32_t)(((int64_t)first + i) & INT32_MAX));
        fate[i] = (enum fate)(fates % FATES);
        producer_arrived(table, &batch);
        if (fate[i] == REFUSED_AT_ONCE) {
            producer_refused(table, &batch);
        }
    }
    for (int32_t i = stored; i < BATCHES; i++) {
        struct wire_batch batch = batch_at((int32_t)(((int64_t)first + i) & INT32_MAX));
        if (fate[i] != REFUSED_AT_ONCE && judge(batch, fate[i] == REFUSED_IN_LINE)) {
            assert_int_equal(i, stored);
            stored++;
        }
    }
    return stored;
}

static void any_three_rounds_keep_the_order_and_tell_of_no_gap(void **state)
{
    (void)state;
    enum { ROUND = FATES * FATES * FATES };
    static const struct {
        int32_t first;
        bool is_known;
    } producers[] = {{0, false}, {7, false}, {7, true}, {INT32_MAX, true}, {INT32_MAX, false}};
    for (size_t i = 0; i < sizeof producers / sizeof producers[0]; i++) {
        for (uint32_t fates = 0; fates < ROUND * ROUND * ROUND; fates++) {
            int32_t stored = 0;
            producer_table_reset(table);
            if (producers[i].is_known) {
                fixture_commit(table, batch_at(producers[i].first - 1), end_offset++);
            }
            for (uint32_t round = 0, left = fates; round < 4; round++, left /= ROUND) {
                stored = play_round(producers[i].first, stored, left % ROUND);
            }
            assert_int_equal(stored, BATCHES);
        }
    }
}

static void two_connections_side_by_side_are_no_new_round(void **state)
{
    (void)state;
    for (int32_t i = 0; i < 2 * BATCHES; i++) {
        assert_false(offer(batch_at(i / 2), i < 2));
    }
    assert_true(offer(batch_at(0), false));
}

static void a_batch_that_never_comes_again_costs_two_rounds(void **state)
{
    (void)state;
    assert_false(offer(batch_at(4), true));
    assert_false(offer(batch_at(5), true));
    for (int round = 0; round < 3; round++) {
        assert_int_equal(offer(batch_at(6), false), round == 2);
        assert_int_equal(offer(batch_at(7), false), round == 2);
    }
}

static void a_new_epoch_and_a_plain_producer_wait_for_nothing(void **state)
{
    (void)state;
    assert_false(offer(batch_at(4), true));
    assert_true(offer(fixture_batch(1, 1, 0, 1), false));
    assert_false(offer(fixture_batch(-1, -1, -1, 1), true));
    assert_true(offer(fixture_batch(-1, -1, -1, 1), false));
}

static void a_forgotten_refusal_costs_a_round_and_no_record(void **state)
{
    (void)state;
    assert_false(offer(batch_at(4), false));
    for (int64_t id = 2; id < 2 + PRODUCER_REFUSALS_MAX; id++) {
        assert_false(offer(fixture_batch(id, 0, 0, 1), true));
    }
    assert_false(offer(batch_at(4), false));
    producer_expire(table, 0, 10, NULL, NULL);
    producer_expire(table, 11, 10, NULL, NULL);
    assert_false(offer(batch_at(4), false));
    producer_expire(table, 20, 10, NULL, NULL);
    producer_expire(table, 30, 10, NULL, NULL);
    assert_true(offer(batch_at(4), false));
}

static void a_refusal_reserves_the_memory_of_its_producer(void **state)
{
    (void)state;
    const struct wire_batch batch = batch_at(0);
    assert_true(producer_is_new(table, &batch));
    assert_false(offer(batch, true));
    size_t reserved_bytes = producer_table_bytes(table);
    assert_false(producer_is_new(table, &batch));
    assert_true(offer(batch, false));
    assert_int_equal(producer_table_bytes(table), reserved_bytes);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, make_table, free_table)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_refusal_reserves_the_memory_of_its_producer),
        TEST(any_three_rounds_keep_the_order_and_tell_of_no_gap),
        TEST(two_connections_side_by_side_are_no_new_round),
        TEST(a_batch_that_never_comes_again_costs_two_rounds),
        TEST(a_new_epoch_and_a_plain_producer_wait_for_nothing),
        TEST(a_forgotten_refusal_costs_a_round_and_no_record),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
