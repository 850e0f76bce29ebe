/* SPDX-License-Identifier: Apache-2.0
 *
 * job_thread.h -- a thread beside a loop.  Jobs go to the thread in order, and come back to the
 * loop when they have run.  The user defines the jobs (flusher.c, worker.c).
 *
 * Locality: the loop's own thread, except run, which the thread beside the loop calls.
 *
 * Private: for this folder alone.
 */
#ifndef IO_JOB_THREAD_H
#define IO_JOB_THREAD_H

#include "base/list.h"
#include "io/loop.h"

#include <stddef.h>

struct io_job_thread;

struct io_job_thread_kind {
    size_t stack_bytes;
    /* With further threads, jobs run in parallel and end in any order.  So many start with the
     * first thread, and the others when jobs would wait.  These end after some seconds without
     * need. */
    uint32_t more_threads_first;
    uint32_t more_threads_max;
    bool gives_way; /* see io_thread_give_way() */
    /* Executes a job, whose memory belongs to the thread from submit to done. */
    void (*run)(void *owner, struct list_node *job);
    /* Called on the loop's thread; may free the job and submit others. */
    void (*done)(struct list_node *job);
};

/* Returns a job thread, which starts with io_job_thread_begin() or the first job.  kind and name
 * (at most 15 characters) outlive it. */
struct io_job_thread *io_job_thread_new(struct io_loop *loop, const char *name,
                                        const struct io_job_thread_kind *kind, void *owner);
/* Runs all submitted jobs, but does not call done, because the submitters may be gone. */
void io_job_thread_free(struct io_job_thread *jobs);
/* Starts the thread.  Returns 0, or a negative errno when the system refuses it. */
int io_job_thread_begin(struct io_job_thread *jobs);
/* Submits a job.  Ends the process when the thread is not running and cannot be started. */
void io_job_thread_submit(struct io_job_thread *jobs, struct list_node *job);

#endif
