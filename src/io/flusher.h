/* SPDX-License-Identifier: Apache-2.0
 *
 * flusher.h -- the threads of a loop that make writes durable.
 *
 * Locality: the loop's own thread.
 *
 * Private: others use io_flush_submit().
 */
#ifndef IO_FLUSHER_H
#define IO_FLUSHER_H

#include "io/loop.h"

struct io_flusher;

/* Returns a flusher whose threads start with io_flusher_begin() or the first flush. */
struct io_flusher *io_flusher_new(struct io_loop *loop);
/* Starts the flusher's threads.  Returns 0, or a negative errno when the system refuses them. */
int io_flusher_begin(struct io_flusher *flusher);
/* Executes the queued flushes and ends the threads; done is not called any more. */
void io_flusher_free(struct io_flusher *flusher);

#endif
