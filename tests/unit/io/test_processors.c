/* SPDX-License-Identifier: Apache-2.0
 *
 * test_processors.c -- the quota of control groups, as files of both versions tell it.
 */
#include "directory.h"
#include "io/control_group.h"
#include "io/file.h"
#include "io/processors.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define PATH_BYTES 300

static struct directory directory;

static int begin(void **state)
{
    directory_begin(&directory);
    *state = &directory;
    return 0;
}

static int end(void **state)
{
    directory_end(*state);
    return 0;
}

static void put(const char *root, const char *path, const char *content)
{
    char full[PATH_BYTES];
    snprintf(full, sizeof full, "%s/%s", root, path);
    for (char *slash = strchr(full + strlen(root) + 1, '/'); slash != NULL;
         slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        assert_int_equal(io_directory_make(full), 0);
        *slash = '/';
    }
    assert_int_equal(io_path_replace(full, content, strlen(content)), 0);
}

static void test_version_2_counts_the_tightest_group_above(void **state)
{
    const char *root = ((const struct directory *)*state)->path;
    put(root, "proc/self/cgroup", "0::/system.slice/flotillad.service\n");
    assert_int_equal(io_processors_granted(root), UINT32_MAX);
    put(root, "sys/fs/cgroup/system.slice/flotillad.service/cpu.max", "max 100000\n");
    assert_int_equal(io_processors_granted(root), UINT32_MAX);
    put(root, "sys/fs/cgroup/system.slice/flotillad.service/cpu.max", "350000 100000\n");
    assert_int_equal(io_processors_granted(root), 4);
    put(root, "sys/fs/cgroup/system.slice/cpu.max", "200000 100000\n");
    assert_int_equal(io_processors_granted(root), 2);
}

static void test_a_container_sees_its_own_group_at_the_top(void **state)
{
    const char *root = ((const struct directory *)*state)->path;
    put(root, "proc/self/cgroup", "0::/\n");
    put(root, "sys/fs/cgroup/cpu.max", "50000 100000\n");
    assert_int_equal(io_processors_granted(root), 1);
    put(root, "proc/self/cgroup", "0::/docker/what-only-the-host-has\n");
    assert_int_equal(io_processors_granted(root), 1);
}

static void test_version_1_has_a_hierarchy_for_processors(void **state)
{
    const char *root = ((const struct directory *)*state)->path;
    put(root, "proc/self/cgroup", "5:memory:/m\n4:cpu,cpuacct:/a/b\n2:cpuset:/\n");
    put(root, "sys/fs/cgroup/cpu,cpuacct/a/b/cpu.cfs_period_us", "100000\n");
    put(root, "sys/fs/cgroup/cpu,cpuacct/a/b/cpu.cfs_quota_us", "-1\n");
    assert_int_equal(io_processors_granted(root), UINT32_MAX);
    put(root, "sys/fs/cgroup/cpu,cpuacct/a/b/cpu.cfs_quota_us", "250000\n");
    assert_int_equal(io_processors_granted(root), 3);
}

static void test_a_system_without_control_groups_grants_all(void **state)
{
    assert_int_equal(io_processors_granted(((const struct directory *)*state)->path), UINT32_MAX);
    assert_true(io_processors_allowed() >= 1);
}

static void test_memory_is_the_lowest_limit_of_both_versions(void **state)
{
    const char *root = ((const struct directory *)*state)->path;
    put(root, "proc/self/cgroup", "5:memory:/pod\n0::/pod/broker\n");
    put(root, "sys/fs/cgroup/memory/pod/memory.limit_in_bytes", "9223372036854771712\n");
    put(root, "sys/fs/cgroup/pod/broker/memory.max", "max\n");
    assert_int_equal(io_mebibytes_granted(root), UINT32_MAX);
    put(root, "sys/fs/cgroup/pod/memory.max", "8589934592\n");
    assert_int_equal(io_mebibytes_granted(root), 8192);
    put(root, "sys/fs/cgroup/pod/broker/memory.high", "1073741824\n");
    assert_int_equal(io_mebibytes_granted(root), 1024);
    put(root, "sys/fs/cgroup/memory/pod/memory.limit_in_bytes", "536870912\n");
    assert_int_equal(io_mebibytes_granted(root), 512);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_version_2_counts_the_tightest_group_above, begin, end),
        cmocka_unit_test_setup_teardown(test_a_container_sees_its_own_group_at_the_top, begin, end),
        cmocka_unit_test_setup_teardown(test_version_1_has_a_hierarchy_for_processors, begin, end),
        cmocka_unit_test_setup_teardown(test_a_system_without_control_groups_grants_all, begin,
                                        end),
        cmocka_unit_test_setup_teardown(test_memory_is_the_lowest_limit_of_both_versions, begin,
                                        end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
