/* SPDX-License-Identifier: Apache-2.0
 *
 * output_pipe.c -- see output_pipe.h.
 *
 * No event tells a writer that its pipe has become empty, so the wait polls, ever more slowly.
 */
#include "cli/tool/output_pipe.h"

#include "cli/tool/progress.h"
#include "cli/tool/units.h"

#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define QUICK_LOOKS 20 /* without a pause, for a reader that keeps up */
#define PAUSE_NS_MIN 20000
#define PAUSE_NS_MAX 10000000
#define KEEP_ALIVE_MS 200
#define PIPE_BYTES (1 << 20) /* Linux's default limit, and about that of a message */

static struct {
    sighandler_t handler; /* of SIGPIPE, before output_pipe_begin() */
    bool has_begun;
    bool is_socket;
    bool has_lost_reader;
} state;

static bool is_empty(void)
{
    int bytes = 0;
    if (ioctl(STDOUT_FILENO, state.is_socket ? TIOCOUTQ : FIONREAD, &bytes) != 0 || bytes != 0) {
        return false;
    }
    /* A reader that closes a socket discards the unread bytes, and leaves an error for them. */
    struct pollfd output = {.fd = STDOUT_FILENO};
    return !state.is_socket || (poll(&output, 1, 0) >= 0 && (output.revents & POLLERR) == 0);
}

static bool is_closed(long wait_ns)
{
    struct pollfd output = {.fd = STDOUT_FILENO};
    return ppoll(&output, 1, &(struct timespec){.tv_nsec = wait_ns}, NULL) > 0;
}

bool output_pipe_begin(void)
{
    struct stat output;
    mode_t mode = fstat(STDOUT_FILENO, &output) == 0 ? output.st_mode : 0;
    state.is_socket = S_ISSOCK(mode);
    state.has_begun = state.is_socket || S_ISFIFO(mode);
    if (state.has_begun) {
        state.handler = signal(SIGPIPE, SIG_IGN);
        /* A message that does not fit blocks the write, during which no lock is renewed. */
        (void)fcntl(STDOUT_FILENO, F_SETPIPE_SZ, PIPE_BYTES);
    }
    return state.has_begun;
}

bool output_pipe_await_reader(void (*keep_alive)(void *context), void *context)
{
    if (fflush(stdout) != 0 || ferror(stdout) != 0) {
        state.has_lost_reader = is_closed(0);
        return false;
    }
    for (int i = 0; i < QUICK_LOOKS && !is_empty(); i++) {
        (void)sched_yield();
    }
    int64_t due_ms = units_monotonic_ms() + KEEP_ALIVE_MS;
    for (long pause_ns = PAUSE_NS_MIN; !is_empty();
         pause_ns = MIN(pause_ns + pause_ns / 4, PAUSE_NS_MAX)) {
        if (is_closed(pause_ns)) {
            state.has_lost_reader = !is_empty();
            return !state.has_lost_reader;
        }
        if (units_monotonic_ms() < due_ms) {
            continue;
        }
        if (progress_is_interrupted()) {
            return is_empty();
        }
        if (keep_alive != NULL) {
            keep_alive(context);
        }
        due_ms = units_monotonic_ms() + KEEP_ALIVE_MS;
    }
    return true;
}

bool output_pipe_end(void)
{
    if (state.has_begun) {
        (void)signal(SIGPIPE, state.handler);
    }
    if (state.has_lost_reader) {
        (void)raise(SIGPIPE);
    }
    return !state.has_lost_reader;
}
