/* SPDX-License-Identifier: Apache-2.0
 *
 * processors.c -- see processors.h.
 */
#define _GNU_SOURCE
#include "io/processors.h"

#include <sched.h>
#include <unistd.h>

#define PROCESSORS_MAX 65536 /* at least the most processors that a kernel supports */

uint32_t io_processors_allowed(void)
{
    int count = 0;
    for (int size = CPU_SETSIZE; size <= PROCESSORS_MAX && count == 0; size *= 2) {
        size_t bytes = CPU_ALLOC_SIZE(size);
        cpu_set_t *allowed = CPU_ALLOC(size); /* the kernel refuses a set that is too small */
        if (allowed != NULL && sched_getaffinity(0, bytes, allowed) == 0) {
            count = CPU_COUNT_S(bytes, allowed);
        }
        CPU_FREE(allowed);
    }
    return count > 1 ? (uint32_t)count : 1;
}

bool io_processors_are_given(void)
{
    return (long)io_processors_allowed() < sysconf(_SC_NPROCESSORS_ONLN);
}
