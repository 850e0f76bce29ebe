/* SPDX-License-Identifier: Apache-2.0
 *
 * test_wal_reserve.c -- the size of a stream's reserve follows the free space and the file system.
 */
#include "log/wal/wal_reserve.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define PLENTY_BYTES (1ull << 40)

static int hold_result;

int wal_files_hold_reserve(const struct wal_files *files, uint64_t bytes)
{
    (void)files;
    (void)bytes;
    return hold_result;
}

int wal_files_free_reserve(const struct wal_files *files)
{
    (void)files;
    return 0;
}

static void grow(struct wal_reserve *reserve, uint64_t free_bytes, int result)
{
    hold_result = result;
    wal_reserve_plan_growth(reserve, free_bytes);
    wal_reserve_resize(reserve, NULL);
    wal_reserve_resized(reserve);
}

static void the_reserve_grows_to_its_maximum(void **state)
{
    (void)state;
    struct wal_reserve reserve = {0};
    for (int i = 0; i < 10 && !reserve.is_stuck; i++) {
        grow(&reserve, PLENTY_BYTES, 0);
    }
    assert_true(reserve.is_stuck);
    assert_int_equal(reserve.held_bytes, WAL_RESERVE_BYTES_MAX);
}

static void a_full_disk_leaves_the_reserve_as_it_is(void **state)
{
    (void)state;
    struct wal_reserve reserve = {.held_bytes = WAL_RESERVE_BYTES_MIN};
    grow(&reserve, WAL_RESERVE_BYTES_MAX, 0);
    assert_true(reserve.is_stuck && reserve.held_bytes == WAL_RESERVE_BYTES_MIN);
    grow(&reserve, PLENTY_BYTES, -ENOSPC);
    assert_true(reserve.is_stuck && reserve.held_bytes == WAL_RESERVE_BYTES_MIN);
}

static void a_file_system_that_holds_no_space_limits_nothing(void **state)
{
    (void)state;
    struct wal_reserve reserve = {0};
    grow(&reserve, PLENTY_BYTES, -EOPNOTSUPP);
    assert_int_equal(reserve.held_bytes, UINT64_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_reserve_grows_to_its_maximum),
        cmocka_unit_test(a_full_disk_leaves_the_reserve_as_it_is),
        cmocka_unit_test(a_file_system_that_holds_no_space_limits_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
