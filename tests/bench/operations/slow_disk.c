/* SPDX-License-Identifier: Apache-2.0
 *
 * slow_disk.c -- gives the disk of a process a rate and a delay.  The library is preloaded
 * (LD_PRELOAD), into Flotilla and into a JVM alike.
 *
 * Writes return at once, as with a page cache.  A sync waits until the disk has taken the bytes of
 * earlier syncs and of its own file, and then for the delay.  Bytes that nobody syncs cost nothing.
 * SLOW_DISK names a file with a struct control, which slow_disk.py changes while the process runs.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define SECOND_US 1000000
#define FILE_SLOTS 65521

struct control {
    _Atomic int64_t delay_us;
    _Atomic int64_t megabytes_per_second; /* 0: no limit */
    _Atomic int64_t slowed_syncs;
};

static struct control *control;
static _Atomic int64_t unsynced_bytes[FILE_SLOTS]; /* by the remainder of the inode number */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static int64_t busy_until_us; /* guarded by the mutex */

__attribute__((constructor)) static void map_control(void)
{
    const char *path = getenv("SLOW_DISK");
    int descriptor = path != NULL ? open(path, O_RDWR | O_CLOEXEC) : -1;
    control = mmap(NULL, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0);
    if (control == MAP_FAILED) {
        abort();
    }
    close(descriptor);
}

static ssize_t count_written(int descriptor, ssize_t bytes)
{
    struct stat status;
    if (bytes > 0 && control != NULL && control->megabytes_per_second > 0 &&
        fstat(descriptor, &status) == 0 && S_ISREG(status.st_mode)) {
        unsynced_bytes[status.st_ino % FILE_SLOTS] += bytes;
    }
    return bytes;
}

static int64_t take_unsynced_bytes(long call, int descriptor)
{
    int64_t bytes = 0;
    struct stat status;
    if (call == SYS_syncfs) {
        for (size_t i = 0; i < FILE_SLOTS; i++) {
            bytes += atomic_exchange(&unsynced_bytes[i], 0);
        }
    } else if (fstat(descriptor, &status) == 0) {
        bytes = atomic_exchange(&unsynced_bytes[status.st_ino % FILE_SLOTS], 0);
    }
    return bytes;
}

/* Returns the time at which the disk has taken the bytes.  Threads share the rate. */
static int64_t queue_bytes(int64_t bytes, int64_t megabytes_per_second)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    int64_t end_us = now.tv_sec * SECOND_US + now.tv_nsec / 1000;
    if (megabytes_per_second > 0) {
        pthread_mutex_lock(&mutex);
        end_us = busy_until_us > end_us ? busy_until_us : end_us;
        end_us += bytes / megabytes_per_second;
        busy_until_us = end_us;
        pthread_mutex_unlock(&mutex);
    }
    return end_us;
}

static int sync_slowly(long call, int descriptor)
{
    if (control->delay_us > 0 || control->megabytes_per_second > 0) {
        int64_t bytes = take_unsynced_bytes(call, descriptor);
        int64_t end_us = queue_bytes(bytes, control->megabytes_per_second) + control->delay_us;
        struct timespec end = {.tv_sec = end_us / SECOND_US, .tv_nsec = end_us % SECOND_US * 1000};
        control->slowed_syncs++;
        while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &end, NULL) == EINTR) {
        }
    }
    return (int)syscall(call, descriptor);
}

/* Kafka appends with write(), and Flotilla with pwritev(). */
ssize_t write(int descriptor, const void *data, size_t size)
{
    return count_written(descriptor, syscall(SYS_write, descriptor, data, size));
}

ssize_t pwritev64(int descriptor, const struct iovec *vectors, int count, off64_t position)
{
    return count_written(descriptor, syscall(SYS_pwritev, descriptor, vectors, count, position, 0));
}

int fsync(int descriptor)
{
    return sync_slowly(SYS_fsync, descriptor);
}

int fdatasync(int descriptor)
{
    return sync_slowly(SYS_fdatasync, descriptor);
}

int syncfs(int descriptor)
{
    return sync_slowly(SYS_syncfs, descriptor);
}
