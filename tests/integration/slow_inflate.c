/* SPDX-License-Identifier: Apache-2.0
 *
 * slow_inflate.c -- preloaded into a broker: each decompression of a gzip batch computes for as
 * many milliseconds as SLOW_INFLATE_COMPUTE_MS says, and sleeps for SLOW_INFLATE_SLEEP_MS.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>
#include <zlib.h>

static long number_of(const char *variable)
{
    const char *text = getenv(variable);
    return text != NULL ? strtol(text, NULL, 10) : 0;
}

static long user_ms(void)
{
    struct rusage usage;
    getrusage(RUSAGE_THREAD, &usage);
    return usage.ru_utime.tv_sec * 1000 + usage.ru_utime.tv_usec / 1000;
}

int inflateEnd(z_streamp strm)
{
    int (*usual)(z_streamp) = (int (*)(z_streamp))dlsym(RTLD_NEXT, "inflateEnd");
    long end_ms = user_ms() + number_of("SLOW_INFLATE_COMPUTE_MS");
    while (user_ms() < end_ms) {
        for (volatile int i = 0; i < 1000000; i++) {
        }
    }
    long sleep_ms = number_of("SLOW_INFLATE_SLEEP_MS");
    struct timespec left = {.tv_sec = sleep_ms / 1000, .tv_nsec = sleep_ms % 1000 * 1000000};
    while (nanosleep(&left, &left) != 0) {
    }
    return usual(strm);
}
