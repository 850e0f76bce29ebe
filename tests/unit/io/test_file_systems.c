/* SPDX-License-Identifier: Apache-2.0
 *
 * test_file_systems.c -- file systems that are not as the usual ones: with quotas, which statvfs()
 * does not know, and such as cannot sync a directory.  The kernel's part is played.
 */
#define _GNU_SOURCE
#include "io/file.h"

#include "directory.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/quota.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

static struct dqblk of_user;
static struct dqblk of_group;

/* Stands before the C library's. */
long syscall(long number, ...)
{
    va_list arguments;
    va_start(arguments, number);
    int descriptor = va_arg(arguments, int);
    int command = va_arg(arguments, int);
    unsigned id = va_arg(arguments, unsigned);
    struct dqblk *quota = va_arg(arguments, struct dqblk *);
    va_end(arguments);
    assert_int_equal(number, SYS_quotactl_fd);
    assert_true(descriptor >= 0);
    bool is_user = command == QCMD(Q_GETQUOTA, USRQUOTA);
    assert_true(is_user || command == QCMD(Q_GETQUOTA, GRPQUOTA));
    assert_int_equal(id, is_user ? geteuid() : getegid());
    *quota = is_user ? of_user : of_group;
    if (quota->dqb_valid == 0) {
        errno = ESRCH;
        return -1;
    }
    return 0;
}

static int sync_error;

int fsync(int descriptor)
{
    assert_true(descriptor >= 0);
    errno = sync_error;
    return sync_error == 0 ? 0 : -1;
}

static void test_a_directory_that_cannot_be_synced(void **state)
{
    (void)state;
    struct directory directory;
    directory_begin(&directory);
    sync_error = EINVAL; /* fsync(2): "does not support synchronization" */
    assert_int_equal(io_directory_sync(directory.path), 0);
    sync_error = EIO;
    assert_int_equal(io_directory_sync(directory.path), -EIO);
    sync_error = 0;
    assert_int_equal(io_directory_sync(directory.path), 0);
    directory_end(&directory);
}

static void test_quotas_bound_the_room(void **state)
{
    (void)state;
    struct directory directory;
    struct io_free_space free;
    struct io_free_space room;
    directory_begin(&directory);
    assert_int_equal(io_path_free_space(directory.path, &free), 0);
    assert_true(free.free_bytes > 100 << 10 && free.free_files > 100);

    of_user = (struct dqblk){.dqb_valid = QIF_ALL, .dqb_curspace = 5000, .dqb_curinodes = 7};
    assert_int_equal(io_path_free_space(directory.path, &room), 0);
    assert_true(room.free_bytes > 100 << 10 && room.free_files > 100); /* counted, not limited */

    of_user.dqb_bhardlimit = 100;
    of_user.dqb_ihardlimit = 50;
    assert_int_equal(io_path_free_space(directory.path, &room), 0);
    assert_int_equal(room.free_bytes, 100 * 1024 - 5000);
    assert_int_equal(room.total_bytes - room.unusable_bytes, 100 * 1024);
    assert_int_equal(room.free_files, 43);

    of_group = of_user;
    of_group.dqb_bsoftlimit = 4;
    of_group.dqb_isoftlimit = 10;
    assert_int_equal(io_path_free_space(directory.path, &room), 0);
    assert_int_equal(room.free_bytes, 0);
    assert_int_equal(room.total_bytes - room.unusable_bytes, 4 * 1024);
    assert_int_equal(room.free_files, 3);
    directory_end(&directory);
}

static void test_held_room_is_taken_and_given_back(void **state)
{
    (void)state;
    struct directory directory;
    struct stat status;
    directory_begin(&directory);
    const char *path = directory_join(&directory, "held");
    int result = io_path_hold(path, 1 << 20);
    if (result != -EOPNOTSUPP) { /* not every file system can */
        assert_int_equal(result, 0);
        assert_int_equal(stat(path, &status), 0);
        assert_true(status.st_blocks * 512 >= 1 << 20);
    }
    assert_int_equal(io_path_remove(path), 0);
    directory_end(&directory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_directory_that_cannot_be_synced),
        cmocka_unit_test(test_quotas_bound_the_room),
        cmocka_unit_test(test_held_room_is_taken_and_given_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
