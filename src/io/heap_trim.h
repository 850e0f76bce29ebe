/* SPDX-License-Identifier: Apache-2.0
 *
 * heap_trim.h -- returns the free pages of all arenas of glibc's allocator to the system.
 *
 * Locality: any thread.
 */
#ifndef IO_HEAP_TRIM_H
#define IO_HEAP_TRIM_H

/* Makes the caller's arena known.  Every thread that allocates much calls this, once or often. */
void io_heap_trim_add_thread(void);
/* May take milliseconds.  Only one thread calls this at a time. */
void io_heap_trim(void);

#endif
