/* SPDX-License-Identifier: Apache-2.0
 *
 * memory.c -- malloc and its kin under one policy: no memory, no process.
 *
 * Locality: any thread.
 */
#include "base/memory.h"

#include "base/memory_use.h"
#include "base/trace.h"

#include <malloc.h>
#include <stdlib.h>
#include <string.h>

static _Noreturn void memory_exhausted(size_t size)
{
    trace_error("out of memory: cannot allocate %zu bytes", size);
    abort();
}

static void *hand_out(void *memory, size_t size)
{
    if (memory == NULL) {
        memory_exhausted(size);
    }
    memory_use_add((int64_t)malloc_usable_size(memory));
    return memory;
}

static void take_back(void *memory)
{
    if (memory != NULL) {
        memory_use_add(-(int64_t)malloc_usable_size(memory));
    }
}

void *memory_allocate(size_t size)
{
    return hand_out(malloc(size > 0 ? size : 1), size);
}

void *memory_allocate_zeroed(size_t size)
{
    return hand_out(calloc(1, size > 0 ? size : 1), size);
}

void *memory_reallocate(void *memory, size_t size)
{
    take_back(memory);
    return hand_out(realloc(memory, size > 0 ? size : 1), size);
}

char *memory_duplicate_string(const char *string)
{
    size_t size = strlen(string) + 1;
    char *copy = memory_allocate(size);
    memcpy(copy, string, size);
    return copy;
}

void memory_free(void *memory)
{
    take_back(memory);
    free(memory);
}
