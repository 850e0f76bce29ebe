/* SPDX-License-Identifier: Apache-2.0
 *
 * memory_use.c -- see memory_use.h.
 */
#include "base/memory_use.h"

#include <stdatomic.h>

static _Thread_local int64_t thread_bytes; /* not yet in used_bytes */
static _Atomic int64_t used_bytes;
static _Atomic int64_t peak_bytes;

void memory_use_add(int64_t bytes)
{
    thread_bytes += bytes;
    if (thread_bytes > -MEMORY_USE_STEP_BYTES && thread_bytes < MEMORY_USE_STEP_BYTES) {
        return;
    }
    int64_t used = atomic_fetch_add(&used_bytes, thread_bytes) + thread_bytes;
    thread_bytes = 0;
    int64_t peak = atomic_load(&peak_bytes);
    while (used > peak && !atomic_compare_exchange_weak(&peak_bytes, &peak, used)) {
    }
}

uint64_t memory_use_take_peak(void)
{
    int64_t peak = atomic_exchange(&peak_bytes, atomic_load(&used_bytes));
    return peak > 0 ? (uint64_t)peak : 0;
}
