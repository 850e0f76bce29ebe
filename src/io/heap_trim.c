/* SPDX-License-Identifier: Apache-2.0
 *
 * heap_trim.c -- see heap_trim.h.
 *
 * malloc_trim() leaves out the free top of each thread's arena.  The top shrinks only at a large
 * free() in the same arena, and only above M_TRIM_THRESHOLD, which glibc raises up to 64 MiB.  A
 * threshold that is always low would make a busy broker fault in the same pages again and again.
 *
 * So we keep one small block of each arena.  A trim lowers the threshold for a moment, and grows
 * and shrinks these blocks: realloc() works in a block's own arena, whichever thread calls it.
 */
#include "io/heap_trim.h"

#include "base/memory.h"

#include <malloc.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#define ARENAS_MAX 1024
#define ARENA_ALIGNMENT (64u << 20)
#define SMALL_BYTES 2048 /* above the thread's cache, which also has blocks of other arenas */
#define LARGE_BYTES (96u << 10)
#define TOP_PAD_BYTES (128 << 10) /* glibc's default */
/* After any mallopt(), glibc no longer adapts its thresholds.  These are its own maxima. */
#define MMAP_THRESHOLD_BYTES (32 << 20)
#define TRIM_THRESHOLD_BYTES (2 * MMAP_THRESHOLD_BYTES)

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static void *blocks[ARENAS_MAX];
static size_t block_count;

static bool is_arena_known(const void *block)
{
    bool is_known = false;
    for (size_t i = 0; i < block_count; i++) {
        is_known |= (uintptr_t)blocks[i] / ARENA_ALIGNMENT == (uintptr_t)block / ARENA_ALIGNMENT;
    }
    return is_known;
}

void io_heap_trim_add_thread(void)
{
    static _Thread_local bool is_added;
    if (is_added) {
        return;
    }
    is_added = true;
    void *block = memory_allocate_zeroed(SMALL_BYTES);
    pthread_mutex_lock(&mutex);
    if (block_count < ARENAS_MAX && !is_arena_known(block)) {
        blocks[block_count++] = block;
    } else {
        memory_free(block);
    }
    pthread_mutex_unlock(&mutex);
}

void io_heap_trim(void)
{
    (void)mallopt(M_MMAP_THRESHOLD, MMAP_THRESHOLD_BYTES);
    (void)mallopt(M_TRIM_THRESHOLD, 0);
    (void)mallopt(M_TOP_PAD, 0);
    pthread_mutex_lock(&mutex);
    for (size_t i = 0; i < block_count; i++) {
        blocks[i] = memory_reallocate(memory_reallocate(blocks[i], LARGE_BYTES), SMALL_BYTES);
    }
    pthread_mutex_unlock(&mutex);
    (void)mallopt(M_TOP_PAD, TOP_PAD_BYTES);
    (void)mallopt(M_TRIM_THRESHOLD, TRIM_THRESHOLD_BYTES);
    (void)malloc_trim(0);
}
