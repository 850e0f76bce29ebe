/* SPDX-License-Identifier: Apache-2.0
 *
 * sandbox_calls.c -- filters the system calls of the process, with seccomp.  See sandbox.h.
 *
 * An unknown call fails with ENOSYS instead of ending the process.  A newer C library may try a
 * newer call, and then falls back as it does on an old kernel.
 */
#define _GNU_SOURCE
#include "io/sandbox.h"

#include <errno.h>
#include <linux/netlink.h>
#include <linux/sockios.h>
#include <sched.h>
#include <seccomp.h>
#include <stddef.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>

/* clang-format off */
static const char *const dangerous_calls[] = {
    /* Programs and other processes. */
    "execve", "execveat", "ptrace", "process_vm_readv", "process_vm_writev", "pidfd_getfd",
    /* Mounts and namespaces. */
    "mount", "umount2", "move_mount", "mount_setattr", "open_tree", "fsopen", "fspick", "chroot",
    "pivot_root", "setns", "unshare", "open_by_handle_at",
    /* The kernel and the machine. */
    "init_module", "finit_module", "delete_module", "kexec_load", "kexec_file_load", "reboot",
    "swapon", "swapoff", "settimeofday", "clock_settime", "bpf", "userfaultfd", "io_uring_setup",
    NULL,
};

static const char *const needed_calls[] = {
    /* Files. */
    "open", "openat", "close", "read", "readv", "pread64", "preadv", "preadv2", "write", "writev",
    "pwrite64", "pwritev", "pwritev2", "lseek", "fsync", "fdatasync", "fallocate", "ftruncate",
    "fadvise64", "flock", "fcntl", "dup", "utimensat", "stat", "lstat", "fstat", "newfstatat",
    "statx", "statfs", "fstatfs", "quotactl_fd", "access", "faccessat", "faccessat2", "syncfs",
    "sync_file_range", "openat2",
    /* Directories. */
    "getdents64", "getcwd", "mkdir", "mkdirat", "rmdir", "rename", "renameat", "renameat2",
    "unlink", "unlinkat", "readlink", "readlinkat",
    /* Sockets. */
    "socketpair", "bind", "listen", "accept", "accept4", "connect", "shutdown", "getsockname",
    "getpeername", "getsockopt", "setsockopt", "recvfrom", "recvmsg", "sendto", "sendmsg",
    "sendmmsg", "sendfile",
    /* Waiting and time. */
    "epoll_create1", "epoll_ctl", "epoll_wait", "epoll_pwait", "eventfd2", "pipe", "pipe2", "poll",
    "ppoll", "select", "pselect6", "futex", "pause", "nanosleep", "clock_nanosleep",
    "clock_gettime", "clock_getres", "gettimeofday", "time", "restart_syscall",
    /* Memory. */
    "brk", "mmap", "mremap", "munmap", "mprotect", "madvise", "mincore",
    /* Threads and signals. */
    "exit", "exit_group", "rseq", "set_robust_list", "sched_yield", "sched_getaffinity",
    "sched_setaffinity", "sched_setscheduler", "setpriority", "rt_sigaction", "rt_sigprocmask",
    "rt_sigreturn", "rt_sigtimedwait", "tgkill",
    /* Facts about the process and the machine. */
    "getpid", "gettid", "getuid", "geteuid", "getgid", "getegid", "getrlimit", "prlimit64",
    "getpriority", "getrusage", "getrandom", "sysinfo", "uname",
    NULL,
};
/* clang-format on */

/* Calls that are needed with certain arguments.  clone3() hides its flags from a filter, so it
 * fails and the C library uses clone(). */
static const struct {
    int call;
    unsigned count;
    struct scmp_arg_cmp arguments[2];
} needed_forms[] = {
    {SCMP_SYS(clone), 1, {{0, SCMP_CMP_MASKED_EQ, CLONE_THREAD, CLONE_THREAD}}},
    {SCMP_SYS(socket), 1, {{0, SCMP_CMP_EQ, AF_INET, 0}}},
    {SCMP_SYS(socket), 1, {{0, SCMP_CMP_EQ, AF_INET6, 0}}},
    {SCMP_SYS(socket), 1, {{0, SCMP_CMP_EQ, AF_UNIX, 0}}}, /* local services that resolve names */
    {SCMP_SYS(socket), 2, {{0, SCMP_CMP_EQ, AF_NETLINK, 0}, {2, SCMP_CMP_EQ, NETLINK_ROUTE, 0}}},
    {SCMP_SYS(ioctl), 1, {{1, SCMP_CMP_EQ, FIONREAD, 0}}},
    {SCMP_SYS(ioctl), 1, {{1, SCMP_CMP_EQ, FIONBIO, 0}}},
    {SCMP_SYS(ioctl), 1, {{1, SCMP_CMP_EQ, SIOCOUTQ, 0}}},
    {SCMP_SYS(prctl), 1, {{0, SCMP_CMP_EQ, PR_SET_NAME, 0}}},
};

/* Skips names that the library does not know. */
static int add_calls(scmp_filter_ctx filter, uint32_t action, const char *const *names)
{
    int result = 0;
    for (; result == 0 && *names != NULL; names++) {
        int call = seccomp_syscall_resolve_name(*names);
        result = call == __NR_SCMP_ERROR ? 0 : seccomp_rule_add(filter, action, call, 0);
    }
    return result;
}

/* Loads the filter if result is 0, and frees it.  Loading sets no_new_privs. */
static int finish_filter(scmp_filter_ctx filter, int result)
{
    /* Before Linux 5.16, a filter would otherwise turn off a kind of speculation and cost speed. */
    (void)seccomp_attr_set(filter, SCMP_FLTATR_CTL_SSB, 1);
    (void)seccomp_attr_set(filter, SCMP_FLTATR_API_SYSRAWRC, 1);
    (void)seccomp_attr_set(filter, SCMP_FLTATR_ACT_BADARCH, SCMP_ACT_KILL_PROCESS);
    result = result == 0 ? seccomp_load(filter) : result;
    seccomp_release(filter);
    return result;
}

int io_sandbox_refuse_dangerous_calls(void)
{
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
    if (filter == NULL) {
        return -EOPNOTSUPP;
    }
    return finish_filter(filter, add_calls(filter, SCMP_ACT_ERRNO(EPERM), dangerous_calls));
}

int io_sandbox_allow_only_needed_calls(void)
{
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(ENOSYS));
    if (filter == NULL) {
        return -EOPNOTSUPP;
    }
    int result = add_calls(filter, SCMP_ACT_KILL_PROCESS, dangerous_calls);
    result = result == 0 ? add_calls(filter, SCMP_ACT_ALLOW, needed_calls) : result;
    for (size_t i = 0; result == 0 && i < sizeof needed_forms / sizeof needed_forms[0]; i++) {
        result = seccomp_rule_add_array(filter, SCMP_ACT_ALLOW, needed_forms[i].call,
                                        needed_forms[i].count, needed_forms[i].arguments);
    }
    return finish_filter(filter, result);
}
