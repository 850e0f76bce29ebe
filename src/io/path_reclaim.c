/* SPDX-License-Identifier: Apache-2.0
 *
 * path_reclaim.c -- asks the kernel whether anybody still uses a file's bytes.
 *
 * sendfile() gives a socket the cached pages themselves, which it keeps after the file is closed.
 * The kernel does not drop such a page from the cache, so an empty cache proves that there is none.
 */
#define _GNU_SOURCE
#include "io/file.h"
#include "io/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#define PAGES_AT_ONCE 4096

/* The kernel grants a write lease only to the sole opener.  Another opener would signal this
 * process, so the signal is one that is ignored by default. */
static int check_sole_opener(int descriptor)
{
    if (fcntl(descriptor, F_SETSIG, SIGURG) != 0 || fcntl(descriptor, F_SETLEASE, F_WRLCK) != 0) {
        return errno == EAGAIN ? -EBUSY : -EOPNOTSUPP;
    }
    (void)fcntl(descriptor, F_SETLEASE, F_UNLCK);
    return 0;
}

static int check_uncached(int descriptor, size_t size)
{
    size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    int result = 0;
    for (size_t at = 0; result == 0 && at < size; at += PAGES_AT_ONCE * page_bytes) {
        unsigned char pages[PAGES_AT_ONCE];
        size_t length =
            size - at < PAGES_AT_ONCE * page_bytes ? size - at : PAGES_AT_ONCE * page_bytes;
        void *mapped = mmap(NULL, length, PROT_READ, MAP_SHARED, descriptor, (off_t)at);
        if (mapped == MAP_FAILED) {
            return -errno;
        }
        result = mincore(mapped, length, pages) == 0 ? 0 : -EOPNOTSUPP;
        for (size_t page = 0; result == 0 && page * page_bytes < length; page++) {
            result = (pages[page] & 1) != 0 ? -EBUSY : 0;
        }
        munmap(mapped, length);
    }
    return result;
}

static int reclaim(int descriptor)
{
    struct statfs file_system;
    struct stat status;
    if (fstatfs(descriptor, &file_system) != 0 || fstat(descriptor, &status) != 0) {
        return -errno;
    }
    if (file_system.f_type != XFS_SUPER_MAGIC && file_system.f_type != EXT4_SUPER_MAGIC) {
        return -EOPNOTSUPP;
    }
    int result = status.st_nlink == 1 ? check_sole_opener(descriptor) : -EBUSY;
    if (result != 0) {
        return result;
    }
    (void)posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED);
    return check_uncached(descriptor, (size_t)status.st_size);
}

int io_path_reclaim(const char *path)
{
    int descriptor = io_descriptor_open(path, O_RDWR | O_NOFOLLOW);
    if (descriptor < 0) {
        return -errno;
    }
    int result = reclaim(descriptor);
    io_descriptor_close(descriptor);
    return result;
}
