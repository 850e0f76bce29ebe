/* SPDX-License-Identifier: Apache-2.0
 *
 * sandbox_paths.c -- limits the process to some files and ports, with Landlock.  See sandbox.h.
 */
#define _GNU_SOURCE
#include "io/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/landlock.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define EPHEMERAL_PORTS_DEFAULT "32768 60999"

/* The versions of Landlock that added something.  Debian 12's headers end with version 2. */
#define VERSION_RENAME 2
#define VERSION_TRUNCATE 3
#define VERSION_PORTS 4
#define VERSION_SCOPES 6

#define RIGHT_RENAME (1ull << 13)
#define RIGHT_TRUNCATE (1ull << 14)
#define RIGHT_BIND_TCP 1ull
#define SCOPE_SIGNALS 2ull
#define RULE_PORT 2

struct ruleset {
    uint64_t file_rights;
    uint64_t network_rights;
    uint64_t scopes;
};

struct port_rule {
    uint64_t rights;
    uint64_t port;
};

#define FILE_RIGHTS (LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_WRITE_FILE | RIGHT_TRUNCATE)
/* Without symbolic links: the next start would follow them and allow their targets. */
#define DIRECTORY_RIGHTS                                                                           \
    (FILE_RIGHTS | RIGHT_RENAME | LANDLOCK_ACCESS_FS_MAKE_REG | LANDLOCK_ACCESS_FS_MAKE_DIR |      \
     LANDLOCK_ACCESS_FS_REMOVE_FILE | LANDLOCK_ACCESS_FS_REMOVE_DIR)

/* Returns the rights that need a rule.  Syncing a directory counts as listing it. */
static uint64_t restricted_rights(int version)
{
    uint64_t last = version >= VERSION_TRUNCATE ? RIGHT_TRUNCATE : RIGHT_RENAME;
    return (2 * last - 1) & ~LANDLOCK_ACCESS_FS_READ_DIR;
}

void io_sandbox_paths_begin(struct io_sandbox_paths *paths)
{
    int version =
        (int)syscall(SYS_landlock_create_ruleset, NULL, 0L, LANDLOCK_CREATE_RULESET_VERSION);
    *paths = (struct io_sandbox_paths){.descriptor = -1, .version = version, .result = -EOPNOTSUPP};
    if (version < VERSION_RENAME) {
        return;
    }
    const struct ruleset ruleset = {
        .file_rights = restricted_rights(version),
        .network_rights = version >= VERSION_PORTS ? RIGHT_BIND_TCP : 0,
        .scopes = version >= VERSION_SCOPES ? SCOPE_SIGNALS : 0,
    };
    paths->descriptor = (int)syscall(SYS_landlock_create_ruleset, &ruleset, sizeof ruleset, 0);
    paths->result = paths->descriptor >= 0 ? 0 : -errno;
}

/* EBADFD means a pipe, which needs no rule. */
static void add_rule(struct io_sandbox_paths *paths, int type, const void *rule)
{
    if (paths->result == 0 &&
        syscall(SYS_landlock_add_rule, paths->descriptor, type, rule, 0) != 0 && errno != EBADFD) {
        paths->result = -errno;
    }
}

void io_sandbox_allow(struct io_sandbox_paths *paths, const char *path,
                      enum io_sandbox_access access)
{
    struct landlock_path_beneath_attr rule = {.allowed_access = LANDLOCK_ACCESS_FS_READ_FILE,
                                              .parent_fd = open(path, O_PATH | O_CLOEXEC)};
    if (rule.parent_fd < 0) {
        return;
    }
    struct stat status;
    if (access == IO_SANDBOX_WRITE && fstat(rule.parent_fd, &status) == 0) {
        rule.allowed_access = (S_ISDIR(status.st_mode) ? DIRECTORY_RIGHTS : FILE_RIGHTS) &
                              restricted_rights(paths->version);
    }
    add_rule(paths, LANDLOCK_RULE_PATH_BENEATH, &rule);
    close(rule.parent_fd);
}

void io_sandbox_allow_replaceable(struct io_sandbox_paths *paths, const char *path)
{
    char copy[PATH_MAX];
    if (realpath(path, copy) == NULL) {
        return;
    }
    io_sandbox_allow(paths, dirname(copy), IO_SANDBOX_READ);
    snprintf(copy, sizeof copy, "%s", path);
    io_sandbox_allow(paths, dirname(copy), IO_SANDBOX_READ);
}

void io_sandbox_allow_ephemeral_ports(struct io_sandbox_paths *paths)
{
    char text[32] = "";
    int descriptor = open("/proc/sys/net/ipv4/ip_local_port_range", O_RDONLY | O_CLOEXEC);
    bool is_read = descriptor >= 0 && read(descriptor, text, sizeof text - 1) > 0;
    if (descriptor >= 0) {
        close(descriptor);
    }
    char *rest = NULL;
    long first = strtol(is_read ? text : EPHEMERAL_PORTS_DEFAULT, &rest, 10);
    long last = strtol(rest, NULL, 10);
    for (long port = first; port <= last; port++) {
        io_sandbox_allow_port(paths, (uint16_t)port);
    }
}

void io_sandbox_allow_port(struct io_sandbox_paths *paths, uint16_t port)
{
    if (paths->version >= VERSION_PORTS) {
        add_rule(paths, RULE_PORT, &(struct port_rule){RIGHT_BIND_TCP, port});
    }
}

int io_sandbox_paths_enforce(struct io_sandbox_paths *paths)
{
    if (paths->result == 0 && (prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) != 0 ||
                               syscall(SYS_landlock_restrict_self, paths->descriptor, 0) != 0)) {
        paths->result = -errno;
    }
    if (paths->descriptor >= 0) {
        close(paths->descriptor);
        paths->descriptor = -1;
    }
    return paths->result;
}
