/* SPDX-License-Identifier: Apache-2.0
 *
 * process.c -- see process.h.
 */
#include "io/process.h"

#include "base/memory_use.h"
#include "io/heap_trim.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#define RESERVE_MAX 512u

uint32_t io_process_descriptors_max(void)
{
    struct rlimit limit;
    bool is_bounded = getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < UINT32_MAX;
    return is_bounded ? (uint32_t)limit.rlim_cur : UINT32_MAX;
}

/* The kernel gives out the lowest number that is free, so the number of a new descriptor says how
 * many are open at least. */
uint32_t io_process_descriptors_left(void)
{
    uint32_t max = io_process_descriptors_max();
    uint32_t reserve = max / 8 < RESERVE_MAX ? max / 8 : RESERVE_MAX;
    int descriptor = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) {
        return 0;
    }
    close(descriptor);
    uint32_t in_use = (uint32_t)descriptor;
    return in_use < max - reserve ? max - reserve - in_use : 0;
}

/* When a sanitizer or a preloaded allocator replaces malloc(), the first trim initializes the
 * allocator of glibc, without a lock.  A second trim at that moment would crash. */
void io_process_trim_memory(void)
{
    static atomic_flag is_trimming = ATOMIC_FLAG_INIT;
    if (!atomic_flag_test_and_set(&is_trimming)) {
        io_heap_trim();
        atomic_flag_clear(&is_trimming);
    }
}

uint64_t io_process_take_memory_peak(void)
{
    return memory_use_take_peak();
}

bool io_process_boot_id(char id[IO_BOOT_ID_BYTES])
{
    int descriptor = open(IO_BOOT_ID_PATH, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) {
        return false;
    }
    bool is_read = read(descriptor, id, IO_BOOT_ID_BYTES) == IO_BOOT_ID_BYTES;
    close(descriptor);
    return is_read;
}

_Noreturn void io_process_end(int status)
{
    _Exit(status);
}
