/* SPDX-License-Identifier: Apache-2.0
 *
 * test_wal_room.c -- the size of a stream's room follows the free space and the file system.
 */
#include "log/wal_room.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define PLENTY_BYTES (1ull << 40)

static int hold_result;

int wal_files_hold_room(const struct wal_files *files, uint64_t bytes)
{
    (void)files;
    (void)bytes;
    return hold_result;
}

int wal_files_free_room(const struct wal_files *files)
{
    (void)files;
    return 0;
}

static void grow(struct wal_room *room, uint64_t free_bytes, int result)
{
    hold_result = result;
    wal_room_plan_growth(room, free_bytes);
    wal_room_resize(room, NULL);
    wal_room_resized(room);
}

static void the_room_grows_to_its_maximum(void **state)
{
    (void)state;
    struct wal_room room = {0};
    for (int i = 0; i < 10 && !room.is_stuck; i++) {
        grow(&room, PLENTY_BYTES, 0);
    }
    assert_true(room.is_stuck);
    assert_int_equal(room.held_bytes, WAL_ROOM_BYTES_MAX);
}

static void a_full_disk_leaves_the_room_as_it_is(void **state)
{
    (void)state;
    struct wal_room room = {.held_bytes = WAL_ROOM_BYTES_MIN};
    grow(&room, WAL_ROOM_BYTES_MAX, 0);
    assert_true(room.is_stuck && room.held_bytes == WAL_ROOM_BYTES_MIN);
    grow(&room, PLENTY_BYTES, -ENOSPC);
    assert_true(room.is_stuck && room.held_bytes == WAL_ROOM_BYTES_MIN);
}

static void a_file_system_that_holds_no_space_limits_nothing(void **state)
{
    (void)state;
    struct wal_room room = {0};
    grow(&room, PLENTY_BYTES, -EOPNOTSUPP);
    assert_int_equal(room.held_bytes, UINT64_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_room_grows_to_its_maximum),
        cmocka_unit_test(a_full_disk_leaves_the_room_as_it_is),
        cmocka_unit_test(a_file_system_that_holds_no_space_limits_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
