/* SPDX-License-Identifier: Apache-2.0
 *
 * test_lost_brokers.c -- tests the parser of an operator's order, and the list of data directories
 * that a broker refuses from its start.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include "broker/controller/lost_brokers_order.h"
#include "broker/controller/missing_votes.h"
#include "broker/peer/given_up_directories.h"

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool parse(struct lost_brokers_order *order, const char *text)
{
    return lost_brokers_order_parse(order, text, strlen(text));
}

static void test_an_order_names_brokers(void **state)
{
    (void)state;
    struct lost_brokers_order order;
    char text[LOST_BROKERS_TEXT_BYTES];
    assert_true(parse(&order, "recover 2,3\n"));
    assert_false(order.is_trial);
    assert_string_equal(lost_brokers_text(&order, text), "2,3");
    assert_true(parse(&order, "try 2147483647"));
    assert_true(order.is_trial);
    assert_string_equal(lost_brokers_text(&order, text), "2147483647");
    assert_false(order.is_from_newest);
    assert_true(parse(&order, "recover newest\n"));
    assert_true(order.is_from_newest && !order.is_trial && order.count == 0);
    assert_true(parse(&order, "try newest 2,3"));
    assert_true(order.is_from_newest && order.is_trial);
    assert_string_equal(lost_brokers_text(&order, text), "2,3");
}

static void test_other_texts_are_no_order(void **state)
{
    (void)state;
    static const char *const texts[] = {"",
                                        "recover",
                                        "recover ",
                                        "recover 0",
                                        "recover 2,",
                                        "recover 3,2",
                                        "recover 2,2",
                                        "recover 2 3",
                                        "recover 2147483648",
                                        "recover 2,3\n\n",
                                        "recover -2",
                                        "recover 2x",
                                        "recovers 2,3",
                                        "recover newest ",
                                        "recover newest2",
                                        "recover 2 newest",
                                        "newest",
                                        "2,3",
                                        "recover 99999999999999999999"};
    struct lost_brokers_order order;
    char many[2048] = "recover 1";
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        assert_false(parse(&order, texts[i]));
    }
    for (int id = 2; id <= LOST_BROKERS_MAX; id++) {
        snprintf(many + strlen(many), sizeof many - strlen(many), ",%d", id);
    }
    assert_true(parse(&order, many));
    snprintf(many + strlen(many), sizeof many - strlen(many), ",%d", LOST_BROKERS_MAX + 1);
    assert_false(parse(&order, many));
}

static void test_missing_brokers_are_named_once_and_in_order(void **state)
{
    (void)state;
    struct missing_votes_brokers brokers = {0};
    static const uint32_t ids[] = {5, 2, 9, 2, 5, 1};
    static const uint32_t sorted[] = {1, 2, 5, 9};
    for (size_t i = 0; i < sizeof ids / sizeof ids[0]; i++) {
        missing_votes_add(&brokers, ids[i]);
    }
    assert_int_equal(brokers.count, 4);
    assert_memory_equal(brokers.ids, sorted, sizeof sorted);
    for (uint32_t id = 100; id < 200; id++) {
        missing_votes_add(&brokers, id);
    }
    assert_int_equal(brokers.count, MISSING_VOTES_BROKERS_MAX);
}

/* A broker ignores a damaged list at its start, and writes it again. */
static void test_a_damaged_list_is_ignored(void **state)
{
    (void)state;
    static const unsigned char empty[] = {'F', 'L', 'G', 'U', 0, 0, 0, 1, 0, 0, 0, 0, 1, 2, 3, 4};
    struct given_up_directories given_up = {0};
    char directory[] = "/tmp/flotilla-given-up-XXXXXX";
    char path[64];
    assert_non_null(mkdtemp(directory));
    given_up_directories_load(&given_up, directory);
    assert_int_equal(given_up.count, 0);
    snprintf(path, sizeof path, "%s/given-up", directory);
    for (size_t length = 0; length <= sizeof empty; length += 4) {
        FILE *file = fopen(path, "w");
        assert_non_null(file);
        assert_int_equal(fwrite(empty, 1, length, file), length);
        assert_int_equal(fclose(file), 0);
        given_up_directories_load(&given_up, directory);
        assert_int_equal(given_up.count, 0);
        given_up_directories_free(&given_up);
        given_up = (struct given_up_directories){0};
    }
    unlink(path);
    rmdir(directory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_order_names_brokers),
        cmocka_unit_test(test_other_texts_are_no_order),
        cmocka_unit_test(test_missing_brokers_are_named_once_and_in_order),
        cmocka_unit_test(test_a_damaged_list_is_ignored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
