/* SPDX-License-Identifier: Apache-2.0
 *
 * test_window.c -- the cases of a window that random histories (test_model.c) do not judge.
 */
#include "base/memory.h"
#include "share/records.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define OWNER 7
#define HOLDER ((struct share_holder){OWNER, OWNER})

static int set_up(void **state)
{
    struct share_window *window = memory_allocate_zeroed(sizeof *window);
    window->rules =
        (struct share_rules){.lock_ms = 1000, .delivery_count_limit = 5, .unfinished_max = 100};
    share_window_reset(window, 0);
    *state = window;
    return 0;
}

static int tear_down(void **state)
{
    share_window_free(*state);
    memory_free(*state);
    return 0;
}

/* Acquires from a log of one batch, and returns the number of records. */
static int64_t take(struct share_window *window, int64_t log_end)
{
    struct share_claim claim = {.holder = HOLDER};
    window->saved_version = window->version;
    share_window_acquire(window, &claim, (struct share_span){0, log_end});
    memory_free(claim.acquired);
    return -claim.records_left;
}

static void test_a_poison_record_gets_ever_fewer_neighbours(void **state)
{
    static const int64_t sizes[] = {15, 15, 15, 7, 1};
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        assert_int_equal(take(*state, 15), sizes[i]);
        share_window_release(*state, OWNER);
    }
    assert_int_equal(share_window_parked(*state), 1);
}

static void test_the_largest_state_is_bounded_and_can_be_read(void **state)
{
    static int8_t types[SHARE_UNFINISHED_MAX];
    struct share_window *window = *state;
    assert_int_equal(take(window, 1000000), SHARE_UNFINISHED_MAX);
    assert_int_equal(take(window, 1000000), 0);
    for (size_t i = 0; i < SHARE_UNFINISHED_MAX; i++) {
        types[i] = i % 2 == 0 ? SHARE_RELEASE : SHARE_ACCEPT;
    }
    const struct share_acknowledgement all = {0, SHARE_UNFINISHED_MAX - 1, types,
                                              SHARE_UNFINISHED_MAX};
    assert_int_equal(share_window_acknowledge(window, HOLDER, &all, 1), WIRE_ERROR_NONE);
    struct wire_writer writer;
    struct arena arena;
    share_state read;
    wire_writer_init(&writer, 0);
    arena_init(&arena, SHARE_STATE_DECODED_BYTES_MAX);
    share_state_encode_window((share_state){.raft_group_id = 1}, window, &writer);
    struct wire_bytes bytes = {writer.buf->data, (int32_t)writer.buf->length_bytes};
    assert_true(share_state_decode(&read, bytes, &arena));
    struct share_window restored = {.rules = window->rules};
    assert_true(share_state_restore(&read, &restored));
    assert_int_equal(restored.counts.unfinished, SHARE_UNFINISHED_MAX / 2);
    share_window_free(&restored);
    arena_free(&arena);
    wire_writer_free(&writer);
}

static void test_an_offer_ends_before_a_long_stretch_of_other_records(void **state)
{
    static const int8_t release = SHARE_RELEASE;
    const struct share_acknowledgement list[] = {{0, 0, &release, 1}, {50, 50, &release, 1}};
    struct share_window *window = *state;
    assert_int_equal(take(window, 60), 60);
    assert_int_equal(share_window_acknowledge(window, HOLDER, list, 2), WIRE_ERROR_NONE);
    window->saved_version = window->version;
    assert_int_equal(share_window_offer(window, 0, 70, 500, 48).end_offset, 1);
    assert_int_equal(share_window_offer(window, 0, 70, 500, 49).end_offset, 70);
    assert_int_equal(share_window_offer(window, 0, 70, 3, 49).end_offset, 61);
    assert_int_equal(share_window_offer(window, 0, 50, 500, 49).end_offset, 1);
}

static void test_a_window_follows_both_ends_of_its_log(void **state)
{
    struct share_window *window = *state;
    assert_int_equal(take(window, 10), 10);
    share_window_truncate(window, 10);
    share_window_truncate(window, 8);
    assert_int_equal(take(window, 10), 2);
    share_window_follow_start(window, 4);
    assert_int_equal(window->outcomes.of[SHARE_DROPPED_RETENTION], 4);
    share_window_follow_start(window, 30);
    assert_int_equal(window->outcomes.of[SHARE_DROPPED_RETENTION], 30);
    assert_int_equal(share_window_start_offset(window), 30);
}

static void test_malformed_acknowledgements_are_recognized(void **state)
{
    (void)state;
    static const int8_t types[] = {SHARE_ACCEPT, SHARE_RENEW, SHARE_RENEW + 1, -1};
    static const struct share_acknowledgement wrong[] = {
        {-1, 0, types, 1},    {3, 2, types, 1},     {0, 2, types, 2},        {0, 0, types, 0},
        {0, 0, types + 2, 1}, {0, 0, types + 3, 1}, {0, INT64_MAX, types, 2}};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        assert_int_equal(share_acknowledgements_check(&wrong[i], 1), -1);
    }
    const struct share_acknowledgement list[] = {
        {0, 1, types, 2}, {2, 9, types, 1}, {9, 9, types, 1}};
    assert_int_equal(share_acknowledgements_check(list, 2), SHARE_RENEW);
    assert_int_equal(share_acknowledgements_check(list, 3), -1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(test_a_poison_record_gets_ever_fewer_neighbours),
        TEST(test_the_largest_state_is_bounded_and_can_be_read),
        TEST(test_an_offer_ends_before_a_long_stretch_of_other_records),
        TEST(test_a_window_follows_both_ends_of_its_log),
        TEST(test_malformed_acknowledgements_are_recognized),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
