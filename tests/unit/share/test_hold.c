/* SPDX-License-Identifier: Apache-2.0
 *
 * test_hold.c -- tests when a queue's hold on retention moves, and what it gives up.
 */
#include "share/hold.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define GRACE_MS 1000

static struct share_hold hold;
static struct share_hold_facts facts;

static int begin(void **state)
{
    (void)state;
    hold = (struct share_hold){.offset = 10};
    facts = (struct share_hold_facts){.start_offset = 10, .grace_ms = GRACE_MS};
    return 0;
}

static bool review(int64_t now_ms, int64_t expired_offset, bool has_fetched)
{
    facts.now_ms = now_ms;
    facts.expired_offset = expired_offset;
    facts.has_fetched = has_fetched;
    return share_hold_review(&hold, &facts);
}

static void test_a_hold_moves_only_when_it_is_in_the_way(void **state)
{
    (void)state;
    facts.start_offset = 500;
    assert_false(review(1, 10, true));
    assert_true(review(2, 11, true));
    assert_int_equal(hold.offset, 500);
    assert_int_equal(share_hold_grace_left_ms(&hold, &facts), -1);
}

static void test_every_overdue_record_gets_a_whole_grace_period(void **state)
{
    (void)state;
    assert_true(review(5000, 20, false));
    assert_int_equal(share_hold_grace_left_ms(&hold, &facts), GRACE_MS);
    assert_true(review(5001, 25, true));
    assert_false(review(5999, 30, true));
    assert_int_equal(hold.offset, 10);
    assert_true(review(6000, 30, false));
    assert_int_equal(hold.offset, 20);
    assert_int_equal(share_hold_grace_left_ms(&hold, &facts), GRACE_MS);
}

static void test_a_group_that_does_its_overdue_records_loses_none(void **state)
{
    (void)state;
    assert_true(review(5000, 20, false));
    facts.start_offset = 20;
    assert_int_equal(share_hold_grace_left_ms(&hold, &facts), -1);
    assert_true(review(9000, 30, true));
    assert_int_equal(hold.offset, 20);
    assert_int_equal(share_hold_grace_left_ms(&hold, &facts), GRACE_MS);
}

static void test_a_raised_retention_ends_the_grace_period(void **state)
{
    (void)state;
    assert_true(review(5000, 20, true));
    assert_true(review(9000, 10, true));
    assert_int_equal(hold.offset, 10);
    assert_int_equal(share_hold_grace_left_ms(&hold, &facts), -1);
}

static void test_the_hold_of_a_group_without_fetches_ends(void **state)
{
    (void)state;
    assert_true(review(5000, 20, true));
    assert_true(review(6000, 30, false));
    assert_int_equal(hold.offset, SHARE_HOLD_ENDED);
    assert_int_equal(share_hold_grace_left_ms(&hold, &facts), -1);
    assert_false(review(7000, 40, false));
}

static void test_a_new_hold_takes_up_no_overdue_record(void **state)
{
    const struct share_hold ended = {.offset = SHARE_HOLD_ENDED};
    (void)state;
    facts.expired_offset = 5;
    assert_int_equal(share_hold_begin(NULL, 1, &facts).offset, 10);
    facts.expired_offset = 20;
    assert_int_equal(share_hold_begin(&ended, 1, &facts).offset, 20);
    hold = share_hold_begin(NULL, 1, &facts);
    assert_int_equal(hold.offset, 20);
    assert_false(review(5000, 20, true));
    assert_true(review(5001, 0, true)); /* retention.ms was raised in time */
    assert_int_equal(hold.offset, 10);
}

static void test_a_reset_does_not_renew_the_grace_period(void **state)
{
    (void)state;
    assert_true(review(5000, 20, false));
    facts.start_offset = 0;
    facts.has_fetched = true;
    facts.now_ms = 5600;
    hold = share_hold_begin(&hold, 1, &facts);
    assert_true(hold.offset == 10 && hold.state_epoch == 1);
    assert_int_equal(share_hold_grace_left_ms(&hold, &facts), GRACE_MS - 600);
    facts.now_ms = 6000;
    assert_int_equal(share_hold_begin(&hold, 2, &facts).offset, 20);
}

static void test_a_note_is_read_whole_or_refused(void **state)
{
    const struct share_hold written = {1, 2, 3, 4, true};
    struct wire_writer note;
    (void)state;
    wire_writer_init(&note, 0);
    share_hold_encode(wire_string_from("workers"), &written, &note);
    struct wire_string id;
    for (size_t length = 0; length <= wire_writer_length(&note); length++) {
        struct wire_cursor cursor;
        wire_cursor_init(&cursor, note.buf->data, length, NULL);
        assert_int_equal(share_hold_decode(&id, &hold, &cursor),
                         length == wire_writer_length(&note));
    }
    assert_true(wire_string_equal(id, "workers"));
    assert_true(hold.offset == 1 && hold.overdue_offset == 2 && hold.since_ms == 3 &&
                hold.state_epoch == 4 && hold.is_used);
    wire_writer_free(&note);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_a_hold_moves_only_when_it_is_in_the_way, begin),
        cmocka_unit_test_setup(test_every_overdue_record_gets_a_whole_grace_period, begin),
        cmocka_unit_test_setup(test_a_group_that_does_its_overdue_records_loses_none, begin),
        cmocka_unit_test_setup(test_a_raised_retention_ends_the_grace_period, begin),
        cmocka_unit_test_setup(test_the_hold_of_a_group_without_fetches_ends, begin),
        cmocka_unit_test_setup(test_a_new_hold_takes_up_no_overdue_record, begin),
        cmocka_unit_test_setup(test_a_reset_does_not_renew_the_grace_period, begin),
        cmocka_unit_test(test_a_note_is_read_whole_or_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
