/* SPDX-License-Identifier: Apache-2.0
 *
 * worker.h -- a thread beside the loop for work that may block; freed with io_job_thread_free().
 *
 * Locality: the loop's own thread.
 *
 * Private: others use io_work_submit().
 */
#ifndef IO_WORKER_H
#define IO_WORKER_H

#include "io/file.h"
#include "io/job_thread.h"

struct io_job_thread *io_worker_new(struct io_loop *loop, const char *name);
/* Returns a worker of low priority. */
struct io_job_thread *io_compute_worker_new(struct io_loop *loop, const char *name);
/* Starts the worker if need be.  The long worker stands in when the system refuses the thread,
 * because a client must not be able to end the process. */
void io_compute_worker_submit(struct io_loop *loop, struct io_job_thread *worker,
                              struct io_work *work);

#endif
