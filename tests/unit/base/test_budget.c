/* SPDX-License-Identifier: Apache-2.0
 *
 * test_budget.c -- the limits of a budget and of its pool, for arenas and bufs.
 */
#include "base/arena.h"
#include "base/budget.h"
#include "base/buf.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

#define MIB ((size_t)1 << 20)

static void test_arenas_take_from_one_budget(void **state)
{
    (void)state;
    struct budget budget;
    struct arena first;
    struct arena second;
    budget_init(&budget, 3 * MIB, NULL);
    arena_init_on_budget(&first, &budget);
    arena_init_on_budget(&second, &budget);
    assert_non_null(arena_allocate(&first, 2 * MIB));
    assert_null(arena_allocate(&second, 2 * MIB));
    assert_non_null(arena_allocate(&second, MIB));
    assert_null(arena_allocate(&first, 1));
    arena_free(&first);
    arena_free(&second);
}

static void test_an_arena_pays_once_for_memory_that_it_takes_again(void **state)
{
    (void)state;
    struct budget budget;
    struct arena arena;
    budget_init(&budget, 2 * MIB, NULL);
    arena_init_on_budget(&arena, &budget);
    for (int round = 0; round < 10; round++) {
        assert_non_null(arena_allocate(&arena, MIB));
        arena_reset(&arena);
    }
    assert_int_equal(budget_used_bytes(&budget), MIB);
    assert_non_null(arena_allocate(&arena, 2 * MIB));
    arena_free(&arena);
}

static void test_an_empty_pool_refuses_only_large_budgets(void **state)
{
    (void)state;
    struct budget pool;
    struct budget large;
    struct budget small;
    budget_init(&pool, MIB, NULL);
    budget_init(&large, MIB, &pool);
    budget_init(&small, MIB, &pool);
    assert_true(budget_take(&large, MIB));
    assert_true(budget_take(&small, BUDGET_SMALL_BYTES));
    assert_false(budget_take(&small, 1));
    assert_int_equal(budget_used_bytes(&small), BUDGET_SMALL_BYTES);
    budget_end(&large);
    assert_true(budget_take(&small, 1));
    budget_end(&small);
    assert_int_equal(budget_used_bytes(&pool), 0);
}

static void test_the_pool_counts_a_buf_until_its_last_reference(void **state)
{
    (void)state;
    struct budget pool;
    struct budget budget;
    budget_init(&pool, 2 * MIB, NULL);
    budget_init(&budget, MIB, &pool);
    assert_null(budget_new_buf(&budget, MIB + 1));
    struct buf *buf = buf_reference(budget_new_buf(&budget, MIB));
    struct buf *adopted = buf_new(MIB);
    struct buf *refused = buf_new(MIB);
    assert_true(budget_adopt_buf(&budget, buf) && budget_adopt_buf(&budget, adopted));
    assert_false(budget_adopt_buf(&budget, refused));
    buf_release(refused);
    buf_release(adopted);
    budget_end(&budget);
    buf_release(buf);
    assert_int_equal(budget_used_bytes(&pool), MIB);
    buf_release(buf);
    assert_int_equal(budget_used_bytes(&pool), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_arenas_take_from_one_budget),
        cmocka_unit_test(test_an_arena_pays_once_for_memory_that_it_takes_again),
        cmocka_unit_test(test_an_empty_pool_refuses_only_large_budgets),
        cmocka_unit_test(test_the_pool_counts_a_buf_until_its_last_reference),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
