/* SPDX-License-Identifier: Apache-2.0
 *
 * sandbox.h -- gives up rights of the process for good, so that a fault in it can do less harm.
 *
 * Results: 0, or a negative errno.
 *
 * Locality: the main thread, before any other exists.  The kernel restricts the calling thread, and
 * new threads inherit the restrictions.
 */
#ifndef IO_SANDBOX_H
#define IO_SANDBOX_H

#include <stdbool.h>
#include <stdint.h>

/* ---- The user and the memory (sandbox_user.c) ---- */

/* Takes the ids and groups of a user, and gives up all capabilities.  With keeps_low_ports, the
 * process may still listen on ports below 1024.  -ENOENT: there is no such user. */
int io_sandbox_become_user(const char *name, bool keeps_low_ports);
/* Keeps the memory of the process out of core dumps.  Call this before becoming another user. */
int io_sandbox_forbid_dumps(void);
/* Keeps other processes of the same user from reading the memory. */
int io_sandbox_forbid_tracing(void);

/* ---- Files and ports (sandbox_paths.c) ---- */

/* A list of allowed files and ports (Landlock).  The first failure stays, and
 * io_sandbox_paths_enforce() returns it. */
struct io_sandbox_paths {
    int descriptor;
    int version; /* of the kernel's Landlock */
    int result;
};

enum io_sandbox_access { IO_SANDBOX_READ, IO_SANDBOX_WRITE };

void io_sandbox_paths_begin(struct io_sandbox_paths *paths);
/* Allows a file, or all that is below a directory.  Follows symbolic links in path, and ignores a
 * path that the process cannot reach. */
void io_sandbox_allow(struct io_sandbox_paths *paths, const char *path,
                      enum io_sandbox_access access);
/* Allows reading a file and any file that replaces it.  The kernel knows files by inode, so this
 * allows the directory of the file and, for a symbolic link, that of its target. */
void io_sandbox_allow_replaceable(struct io_sandbox_paths *paths, const char *path);
/* Allows naming each port that the kernel may choose, so that further sockets can share it. */
void io_sandbox_allow_ephemeral_ports(struct io_sandbox_paths *paths);
/* Allows listening on a TCP port; 0: on ports that the kernel chooses. */
void io_sandbox_allow_port(struct io_sandbox_paths *paths, uint16_t port);
/* Forbids all other files and, from Linux 6.7 on, ports.  Directories can still be listed. */
int io_sandbox_paths_enforce(struct io_sandbox_paths *paths);

/* ---- System calls (sandbox_calls.c) ---- */

/* Lets the calls fail that start programs, enter other processes or change the system (EPERM). */
int io_sandbox_refuse_dangerous_calls(void);
/* Ends the process at those calls, and lets all others fail that a broker does not need (ENOSYS).
 */
int io_sandbox_allow_only_needed_calls(void);

#endif
