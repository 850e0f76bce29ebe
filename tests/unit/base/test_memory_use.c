/* SPDX-License-Identifier: Apache-2.0
 *
 * test_memory_use.c -- the peak of the heap follows every way to allocate and to free.
 */
#include "base/memory.h"
#include "base/memory_use.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define BLOCKS 4096
#define KIB ((size_t)1024)

static void assert_peak(uint64_t bytes)
{
    assert_in_range(memory_use_take_peak() + MEMORY_USE_STEP_BYTES, bytes,
                    bytes + bytes / 4 + (uint64_t)2 * MEMORY_USE_STEP_BYTES);
}

static void test_a_peak_is_reported_once(void **state)
{
    (void)state;
    static void *blocks[BLOCKS];
    for (size_t i = 0; i < BLOCKS; i++) {
        blocks[i] = i % 2 == 0 ? memory_allocate(KIB) : memory_allocate_zeroed(KIB);
    }
    assert_peak(BLOCKS * KIB);
    assert_peak(BLOCKS * KIB);
    for (size_t i = 0; i < BLOCKS; i++) {
        blocks[i] = memory_reallocate(blocks[i], 2 * KIB);
    }
    for (size_t i = 0; i < BLOCKS; i++) {
        memory_free(blocks[i]);
    }
    memory_free(NULL);
    assert_peak(2 * KIB * BLOCKS);
    assert_peak(0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_peak_is_reported_once)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
