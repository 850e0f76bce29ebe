/* SPDX-License-Identifier: Apache-2.0
 *
 * test_path.c -- a path that is too long never names another file.
 */
#include "base/path.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static void a_path_is_whole_or_empty(void **state)
{
    (void)state;
    char path[PATH_BYTES_MAX];
    char directory[PATH_BYTES_MAX] = {0};
    assert_true(path_join(path, "data", "meta"));
    assert_string_equal(path, "data/meta");
    memset(directory, 'd', PATH_BYTES_MAX - sizeof "/meta");
    assert_true(path_join(path, directory, "meta"));
    assert_int_equal(strlen(path), PATH_BYTES_MAX - 1);
    assert_false(path_join(path, directory, "meta2"));
    assert_string_equal(path, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_path_is_whole_or_empty)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
