/* SPDX-License-Identifier: Apache-2.0
 *
 * memory_use.h -- counts the bytes that base/memory.h has handed out, and their peak.
 *
 * The allocator's own statistics walk all free blocks under its locks.  Here a thread adds its part
 * to the shared count only when the part has reached MEMORY_USE_STEP_BYTES, in either direction.
 *
 * Locality: any thread.
 */
#ifndef BASE_MEMORY_USE_H
#define BASE_MEMORY_USE_H

#include <stdint.h>

#define MEMORY_USE_STEP_BYTES 65536

/* Notes allocated bytes, or freed ones as a negative number. */
void memory_use_add(int64_t bytes);
/* Returns the most bytes that were in use since the previous call.  Only one thread calls this. */
uint64_t memory_use_take_peak(void);

#endif
