/* SPDX-License-Identifier: Apache-2.0
 *
 * fault_clock.c -- moves the clocks of a broker, into which the library is preloaded (LD_PRELOAD).
 *
 * FAULT_CLOCK_FILE names a file with two native 64-bit numbers, which a test may overwrite in
 * place: the seconds that are added to CLOCK_REALTIME, and those for CLOCK_BOOTTIME.  A suspended
 * machine moves both, and a paused virtual machine only the first.
 */
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t *shifts;

/* Runs before the broker's sandbox forbids the file. */
__attribute__((constructor)) static void map_shifts(void)
{
    const char *path = getenv("FAULT_CLOCK_FILE");
    int file = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    void *mapped = mmap(NULL, 2 * sizeof *shifts, PROT_READ, MAP_SHARED, file, 0);
    if (mapped == MAP_FAILED) {
        abort();
    }
    shifts = mapped;
    close(file);
}

int clock_gettime(clockid_t clock, struct timespec *time)
{
    int result = (int)syscall(SYS_clock_gettime, clock, time);
    if (result == 0 && shifts != NULL && (clock == CLOCK_REALTIME || clock == CLOCK_BOOTTIME)) {
        time->tv_sec += shifts[clock == CLOCK_BOOTTIME];
    }
    return result;
}
