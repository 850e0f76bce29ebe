/* SPDX-License-Identifier: Apache-2.0
 *
 * thread.c -- starting the few threads of the process.
 */
#define _GNU_SOURCE
#include "io/thread.h"

#include <sched.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#define NICENESS 5 /* a quarter of a processor beside a busy shard */

int io_thread_start(pthread_t *thread, const char *name, size_t stack_bytes,
                    void *(*run)(void *argument), void *argument)
{
    sigset_t all;
    sigset_t before;
    pthread_attr_t attributes;
    sigfillset(&all);
    /* A blocked fault ends the process before a sanitizer can say where it happened. */
    sigdelset(&all, SIGSEGV);
    sigdelset(&all, SIGBUS);
    sigdelset(&all, SIGFPE);
    sigdelset(&all, SIGILL);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pthread_attr_init(&attributes);
#ifdef __SANITIZE_THREAD__
    stack_bytes += (size_t)1 << 20; /* its thread-local state would leave only 128 KiB */
#endif
    pthread_attr_setstacksize(&attributes, stack_bytes);
    int error = pthread_create(thread, &attributes, run, argument);
    pthread_attr_destroy(&attributes);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (error == 0) {
        pthread_setname_np(*thread, name);
    }
    return -error;
}

void io_thread_unpin(void)
{
    cpu_set_t processors; /* of the main thread: the shard that started this one may be pinned */
    if (sched_getaffinity(getpid(), sizeof processors, &processors) == 0) {
        (void)sched_setaffinity(0, sizeof processors, &processors);
    }
}

/* Linux keeps policy and niceness for each thread.  A refusal costs latency, not correctness. */
void io_thread_give_way(void)
{
    io_thread_unpin();
    (void)sched_setscheduler(0, SCHED_BATCH, &(struct sched_param){0});
    (void)setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + NICENESS);
}
