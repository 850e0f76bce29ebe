/* SPDX-License-Identifier: Apache-2.0
 *
 * test_sandbox.c -- restricts child processes, and tries what they may and may not do.
 */
#define _GNU_SOURCE
#include "directory.h"
#include "io/file.h"
#include "io/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#define LANDLOCK_VERSION_PORTS 4

/* cmocka's checks would let the child run the remaining tests. */
#define expect(condition) expect_at(condition, __LINE__)

static void expect_at(bool holds, int line)
{
    if (!holds) {
        fprintf(stderr, "line %d failed, errno %d\n", line, errno);
        _exit(1);
    }
}

/* Runs the function in a child with a new working directory, and returns its wait status. */
static int run_child(void (*function)(void))
{
    struct directory directory;
    directory_begin(&directory);
    pid_t child = fork();
    if (child == 0) {
        expect(chdir(directory.path) == 0 && io_sandbox_forbid_dumps() == 0);
        function();
        syscall(SYS_exit_group, 0); /* a sanitizer would make more calls in _exit() */
    }
    int status = -1;
    assert_int_equal(waitpid(child, &status, 0), child);
    directory_end(&directory);
    return status;
}

static int landlock_version(void)
{
    struct io_sandbox_paths paths;
    io_sandbox_paths_begin(&paths);
    if (paths.result != 0) {
        return 0;
    }
    close(paths.descriptor);
    return paths.version;
}

static bool is_refused(const char *path, int flags)
{
    return open(path, flags | O_CLOEXEC, 0600) < 0 && errno == EACCES;
}

static void use_files(void)
{
    expect(mkdir("data", 0700) == 0 && mkdir("live", 0700) == 0 && mkdir("archive", 0700) == 0);
    expect(io_path_replace("./other", "x", 1) == 0 && io_path_replace("archive/1", "x", 1) == 0);
    expect(symlink("../archive/1", "live/key") == 0);
    struct io_sandbox_paths paths;
    io_sandbox_paths_begin(&paths);
    io_sandbox_allow(&paths, "data", IO_SANDBOX_WRITE);
    io_sandbox_allow(&paths, "missing", IO_SANDBOX_READ);
    io_sandbox_allow_replaceable(&paths, "live/key");
    io_sandbox_allow_replaceable(&paths, "");
    expect(io_path_replace("archive/1", "renewed", 7) == 0);
    expect(io_sandbox_paths_enforce(&paths) == 0);

    expect(mkdir("data/a", 0700) == 0 && io_path_replace("data/a/file", "x", 1) == 0);
    expect(rename("data/a/file", "data/file") == 0 && truncate("data/file", 0) == 0);
    expect(io_directory_remove_tree("data/a") == 0 && io_directory_sync(".") == 0);
    expect(open("live/key", O_RDONLY | O_CLOEXEC) >= 0);
    expect(is_refused("live/key", O_WRONLY) && is_refused("other", O_RDONLY));
    expect(is_refused("new", O_WRONLY | O_CREAT) && unlink("other") != 0);
    expect(symlink("..", "data/link") != 0 && rename("other", "data/other") != 0);
}

static void only_allowed_files_are_reached(void **state)
{
    (void)state;
    if (landlock_version() == 0) {
        skip();
    }
    assert_int_equal(run_child(use_files), 0);
}

static void use_ports(void)
{
    struct io_sandbox_paths paths;
    io_sandbox_paths_begin(&paths);
    io_sandbox_allow_port(&paths, 0);
    expect(io_sandbox_paths_enforce(&paths) == 0);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof address;
    int first = socket(AF_INET, SOCK_STREAM, 0);
    expect(bind(first, &address, size) == 0 && getsockname(first, &address, &size) == 0);
    expect(bind(socket(AF_INET, SOCK_STREAM, 0), &address, size) != 0 && errno == EACCES);
}

static void only_allowed_ports_are_bound(void **state)
{
    (void)state;
    if (landlock_version() < LANDLOCK_VERSION_PORTS) {
        skip();
    }
    assert_int_equal(run_child(use_ports), 0);
}

static void make_dangerous_calls(void)
{
    expect(io_sandbox_refuse_dangerous_calls() == 0);
    expect(prctl(PR_GET_NO_NEW_PRIVS, 0L, 0L, 0L, 0L) == 1);
    expect(execl("missing", "missing", NULL) != 0 && errno == EPERM);
    expect(syscall(SYS_unshare, 0) != 0 && errno == EPERM);
    expect(chmod(".", 0700) == 0);
}

static void dangerous_calls_fail(void **state)
{
    (void)state;
    assert_int_equal(run_child(make_dangerous_calls), 0);
}

static void make_needless_calls(void)
{
    expect(io_sandbox_allow_only_needed_calls() == 0);
    expect(socket(AF_INET, SOCK_STREAM, 0) >= 0);
    expect(socket(AF_UNSPEC, SOCK_STREAM, 0) < 0 && errno == ENOSYS);
    expect(chmod(".", 0700) != 0 && errno == ENOSYS);
    expect(fork() < 0 && errno == ENOSYS);
    execl("missing", "missing", NULL);
}

static void needless_calls_fail_and_dangerous_ones_end_the_process(void **state)
{
    (void)state;
    int status = run_child(make_needless_calls);
    assert_true(WIFSIGNALED(status));
    assert_int_equal(WTERMSIG(status), SIGSYS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_allowed_files_are_reached),
        cmocka_unit_test(only_allowed_ports_are_bound),
        cmocka_unit_test(dangerous_calls_fail),
        cmocka_unit_test(needless_calls_fail_and_dangerous_ones_end_the_process),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
