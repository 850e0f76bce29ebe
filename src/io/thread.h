/* SPDX-License-Identifier: Apache-2.0
 *
 * thread.h -- starts the threads of the process.
 *
 * Private: for this folder alone.
 */
#ifndef IO_THREAD_H
#define IO_THREAD_H

#include <pthread.h>
#include <stddef.h>

/* Starts a thread with the given stack, which blocks all signals, because the main thread handles
 * them.  Returns 0, or a negative errno when the system refuses.  name: at most 15 characters. */
int io_thread_start(pthread_t *thread, const char *name, size_t stack_bytes,
                    void *(*run)(void *argument), void *argument);
/* Lowers the priority of the calling thread, which then displaces no other when it wakes up. */
void io_thread_give_way(void);
/* Lets the calling thread run on all processors of the process. */
void io_thread_unpin(void);

#endif
