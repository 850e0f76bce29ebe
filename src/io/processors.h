/* SPDX-License-Identifier: Apache-2.0
 *
 * processors.h -- the part of the machine's processors that this process may use.
 *
 * Locality: any thread that may block.
 *
 * Private: for this folder alone.
 */
#ifndef IO_PROCESSORS_H
#define IO_PROCESSORS_H

#include <stdbool.h>
#include <stdint.h>

/* Returns the number of processors on which the process may run (taskset, cpusets); at least 1. */
uint32_t io_processors_allowed(void);
/* Returns true when these are fewer than the machine has: someone has assigned them to this
 * process. */
bool io_processors_are_given(void);

#endif
