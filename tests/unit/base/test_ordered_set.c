/* SPDX-License-Identifier: Apache-2.0
 *
 * test_ordered_set.c -- order and balance of the set, after any additions and removals.
 */
#include "base/memory.h"
#include "base/ordered_set.h"
#include "base/prng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define NUMBERS 200

struct element {
    struct ordered_node node;
    int number;
};

static int compare(const void *key, const struct ordered_node *node)
{
    return *(const int *)key - ((const struct element *)node)->number;
}

static void check_balance(const struct ordered_node *node)
{
    int lower = node->children[0] != NULL ? node->children[0]->height : 0;
    int higher = node->children[1] != NULL ? node->children[1]->height : 0;
    assert_in_range(lower - higher + 1, 0, 2);
    assert_int_equal(node->height, 1 + (lower > higher ? lower : higher));
}

static void check(const struct ordered_set *set, struct element *const *model)
{
    const struct ordered_node *above = NULL;
    size_t count = 0;
    for (int number = NUMBERS - 1; number >= 0; number--) {
        if (model[number] != NULL) {
            assert_ptr_equal(ordered_set_previous(set, above), model[number]);
            assert_ptr_equal(ordered_set_next(set, &model[number]->node), above);
            above = &model[number]->node;
            check_balance(above);
            count++;
        }
        assert_ptr_equal(ordered_set_find(set, &number), model[number]);
        assert_ptr_equal(ordered_set_seek(set, &number), above);
    }
    assert_ptr_equal(ordered_set_next(set, NULL), above);
    assert_int_equal(set->count, count);
}

static void test_the_set_stays_ordered_and_balanced(void **state)
{
    (void)state;
    struct element *model[NUMBERS] = {NULL};
    struct ordered_set set;
    struct prng prng;
    prng_init(&prng, 1);
    ordered_set_init(&set, compare);
    for (int step = 0; step < 10000; step++) {
        int number = step < 2 * NUMBERS ? step % NUMBERS : (int)prng_below(&prng, NUMBERS);
        bool was_there = model[number] != NULL;
        assert_int_equal(ordered_set_remove(&set, &number), was_there);
        model[number] = NULL;
        if (!was_there) {
            model[number] = memory_allocate(sizeof(struct element));
            model[number]->number = number;
            ordered_set_add(&set, &number, &model[number]->node);
        }
        check(&set, model);
    }
    ordered_set_clear(&set);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_set_stays_ordered_and_balanced),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
