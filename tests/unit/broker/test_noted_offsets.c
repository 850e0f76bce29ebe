/* SPDX-License-Identifier: Apache-2.0
 *
 * test_noted_offsets.c -- tests that a full list skips no record, and which snapshots are refused.
 */
#include "broker/partition/noted_offsets.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* The entry with the time 10 * n has the offset n. */
static struct noted_offsets list_of(int64_t count)
{
    struct noted_offsets list = {0};
    for (int64_t n = 1; n <= count; n++) {
        noted_offsets_append(&list, (struct noted_offset){10 * n, n});
    }
    return list;
}

static bool restore(struct noted_offsets *list, const uint8_t *data, size_t length)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, data, length, NULL);
    *list = (struct noted_offsets){0};
    return noted_offsets_restore(list, &cursor);
}

static void a_full_list_answers_too_low_only_for_its_oldest_times(void **state)
{
    (void)state;
    const int64_t count = 3 * NOTED_OFFSETS_MAX;
    const struct noted_offsets list = list_of(count);
    for (int64_t n = 1; n <= count; n++) {
        int64_t expected = n > count - NOTED_OFFSETS_MAX + 1 ? n : 1;
        assert_int_equal(noted_offsets_since(&list, 10 * n), expected);
        assert_int_equal(noted_offsets_since(&list, 10 * n - 9), expected);
    }
    assert_int_equal(noted_offsets_since(&list, 10 * count + 1), INT64_MAX);
}

static void a_snapshot_is_restored_whole_or_refused(void **state)
{
    (void)state;
    struct noted_offsets restored;
    struct noted_offsets list = list_of(NOTED_OFFSETS_MAX);
    struct buf *section = noted_offsets_write(&list, 1);
    assert_true(restore(&restored, section->data, section->length_bytes));
    assert_int_equal(restored.count, NOTED_OFFSETS_MAX);
    assert_memory_equal(restored.at, list.at, sizeof list.at);
    for (size_t length = 0; length < section->length_bytes; length++) {
        assert_false(restore(&restored, section->data, length));
    }
    section->data[3] = NOTED_OFFSETS_MAX + 1;
    assert_false(restore(&restored, section->data, section->length_bytes));
    buf_release(section);

    list.at[5].time_ms = list.at[4].time_ms - 1;
    section = noted_offsets_write(&list, 1);
    assert_false(restore(&restored, section->data, section->length_bytes));
    buf_release(section);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_list_answers_too_low_only_for_its_oldest_times),
        cmocka_unit_test(a_snapshot_is_restored_whole_or_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
