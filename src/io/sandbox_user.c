/* SPDX-License-Identifier: Apache-2.0
 *
 * sandbox_user.c -- changes the user of the process, and hides its memory.  See sandbox.h.
 */
#define _GNU_SOURCE
#include "io/sandbox.h"

#include "base/assert.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <pwd.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#define USER_TEXT_BYTES 4096

/* Gives up all capabilities outside the mask. */
static int keep_capabilities(uint32_t mask)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct held[_LINUX_CAPABILITY_U32S_3] = {0};
    if (syscall(SYS_capget, &header, held) != 0) {
        return -errno;
    }
    mask &= held[0].permitted;
    struct __user_cap_data_struct kept[_LINUX_CAPABILITY_U32S_3] = {
        {.effective = mask, .permitted = mask}};
    return syscall(SYS_capset, &header, kept) == 0 ? 0 : -errno;
}

static int take_ids(const struct passwd *user)
{
    bool is_taken = prctl(PR_SET_KEEPCAPS, 1L, 0L, 0L, 0L) == 0 &&
                    initgroups(user->pw_name, user->pw_gid) == 0 &&
                    setresgid(user->pw_gid, user->pw_gid, user->pw_gid) == 0 &&
                    setresuid(user->pw_uid, user->pw_uid, user->pw_uid) == 0;
    return is_taken ? 0 : -errno;
}

int io_sandbox_become_user(const char *name, bool keeps_low_ports)
{
    char text[USER_TEXT_BYTES];
    struct passwd user;
    struct passwd *found = NULL;
    int result = -getpwnam_r(name, &user, text, sizeof text, &found);
    if (found == NULL) {
        return result != 0 ? result : -ENOENT;
    }
    if (getuid() != user.pw_uid || geteuid() != user.pw_uid) {
        result = take_ids(&user);
    }
    if (result == 0) {
        result = keep_capabilities(keeps_low_ports ? 1u << CAP_NET_BIND_SERVICE : 0);
    }
    if (result == 0 && user.pw_uid != 0) {
        bool is_root_again = setuid(0) == 0;
        ensure(!is_root_again);
    }
    return result;
}

int io_sandbox_forbid_dumps(void)
{
    if (setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0}) != 0) {
        return -errno;
    }
    /* The kernel ignores that limit when it hands dumps to a program, but it obeys this filter. */
    int filter = open("/proc/self/coredump_filter", O_WRONLY | O_CLOEXEC);
    bool is_filtered = filter >= 0 && write(filter, "0", 1) == 1;
    if (filter >= 0) {
        close(filter);
    }
    return is_filtered ? 0 : io_sandbox_forbid_tracing(); /* which forbids all dumps, too */
}

int io_sandbox_forbid_tracing(void)
{
    return prctl(PR_SET_DUMPABLE, 0L, 0L, 0L, 0L) == 0 ? 0 : -errno;
}
