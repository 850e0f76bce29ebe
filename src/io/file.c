/* SPDX-License-Identifier: Apache-2.0
 *
 * file.c -- open files: reading, writing, truncating, syncing.
 *
 * Calls interrupted by a signal are repeated; nothing else is.  A write, truncation or sync that
 * fails is logged here with the file's name, which nobody above holds.
 *
 * Locality: any thread that may block, see file.h.
 */
#define _GNU_SOURCE
#include "io/file.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "io/file_internal.h"
#include "io/file_pool_entry.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#define FILE_GATHER 128

struct io_file {
    _Atomic uint32_t references;
    int descriptor;              /* -1 in a pool */
    struct io_pool_entry *entry; /* NULL: in no pool */
    /* Held during a sync, because the kernel reports a failure to only one of two callers. */
    pthread_mutex_t sync_mutex;
    int sync_error;
    bool is_aligned;        /* opened for reading from the medium */
    bool leaves_page_cache; /* likewise, on a file system that reads through the page cache only */
};

int io_file_open(struct io_file **file, const char *path, enum io_open_mode mode)
{
    static const int flags[] = {
        [IO_OPEN_READ] = O_RDONLY,
        [IO_OPEN_READ_MEDIUM] = O_RDONLY | O_DIRECT,
        [IO_OPEN_WRITE] = O_RDWR,
        [IO_OPEN_CREATE] = O_RDWR | O_CREAT,
        [IO_OPEN_CREATE_NEW] = O_RDWR | O_CREAT | O_EXCL,
    };
    require(mode <= IO_OPEN_CREATE_NEW);
    int descriptor = io_descriptor_open(path, flags[mode] | O_NOFOLLOW);
    bool is_indirect = mode == IO_OPEN_READ_MEDIUM && descriptor < 0 && errno == EINVAL;
    if (is_indirect) {
        descriptor = io_descriptor_open(path, O_RDONLY | O_NOFOLLOW);
    }
    if (descriptor < 0) {
        return -errno;
    }
    struct io_file *opened = memory_allocate_zeroed(sizeof *opened);
    pthread_mutex_init(&opened->sync_mutex, NULL);
    atomic_init(&opened->references, 1);
    opened->descriptor = descriptor;
    opened->is_aligned = mode == IO_OPEN_READ_MEDIUM;
    opened->leaves_page_cache = is_indirect;
    *file = opened;
    return 0;
}

struct io_file *io_file_reference(struct io_file *file)
{
    uint32_t before = atomic_fetch_add_explicit(&file->references, 1, memory_order_relaxed);
    require(before > 0);
    return file;
}

void io_file_release(struct io_file *file)
{
    if (file == NULL) {
        return;
    }
    uint32_t before = atomic_fetch_sub_explicit(&file->references, 1, memory_order_acq_rel);
    require(before > 0);
    if (before > 1) {
        return;
    }
    if (file->entry != NULL) {
        io_pool_leave(file->entry);
    } else {
        close(file->descriptor);
    }
    pthread_mutex_destroy(&file->sync_mutex);
    memory_free(file);
}

bool io_file_pool_add(struct io_file_pool *pool, struct io_file *file, const char *path)
{
    require(file->entry == NULL && !file->is_aligned);
    struct stat status;
    if (pool == NULL || fstat(file->descriptor, &status) != 0) {
        return false;
    }
    file->entry = io_pool_enter(pool, path, file->descriptor,
                                (struct io_identity){status.st_dev, status.st_ino});
    file->descriptor = -1;
    return io_pool_covers(file->entry);
}

bool io_file_is_open(const struct io_file *file)
{
    return file->entry == NULL || io_pool_is_open(file->entry);
}

static int borrow(const struct io_file *file, enum io_borrow how)
{
    return file->entry != NULL ? io_pool_borrow(file->entry, how) : file->descriptor;
}

int io_file_borrow(const struct io_file *file)
{
    return borrow(file, IO_BORROW_OPENING);
}

void io_file_return(const struct io_file *file)
{
    if (file->entry != NULL) {
        io_pool_return(file->entry);
    }
}

/* Returns the descriptor after a write or truncation with this result. */
static int return_changed(struct io_file *file, int result)
{
    bool must_sync = file->entry != NULL && io_pool_note_change(file->entry);
    io_file_return(file);
    return result == 0 && must_sync ? io_file_sync(file) : result;
}

/* The error of a call that failed, logged: the result to return. */
static int file_failed(int descriptor, const char *what)
{
    int error = errno;
    char link[64];
    char path[PATH_MAX];
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    ssize_t length = readlink(link, path, sizeof path - 1);
    path[length > 0 ? length : 0] = 0;
    trace_error("%s %s failed: %s", what, path, strerror(error));
    return -error;
}

static int read_status(const struct io_file *file, struct stat *status)
{
    int descriptor = io_file_borrow(file);
    if (descriptor < 0) {
        return descriptor;
    }
    int result = fstat(descriptor, status) == 0 ? 0 : -errno;
    io_file_return(file);
    return result;
}

int io_file_size(const struct io_file *file, uint64_t *size)
{
    struct stat status;
    int result = read_status(file, &status);
    if (result == 0) {
        *size = (uint64_t)status.st_size;
    }
    return result;
}

int io_file_modified_ms(const struct io_file *file, int64_t *modified_ms)
{
    struct stat status;
    int result = read_status(file, &status);
    if (result == 0) {
        *modified_ms = (int64_t)status.st_mtim.tv_sec * 1000 + status.st_mtim.tv_nsec / 1000000;
    }
    return result;
}

int io_file_set_modified_ms(struct io_file *file, int64_t modified_ms)
{
    int64_t seconds = modified_ms / 1000 - (modified_ms % 1000 < 0);
    struct timespec times[2] = {
        {.tv_nsec = UTIME_OMIT},
        {.tv_sec = (time_t)seconds, .tv_nsec = (long)(modified_ms - seconds * 1000) * 1000000},
    };
    int descriptor = io_file_borrow(file);
    if (descriptor < 0) {
        return descriptor;
    }
    int result = futimens(descriptor, times) == 0 ? 0 : -errno;
    io_file_return(file);
    return result;
}

/* A direct read that ended early was at the end: going on from there would not be aligned. */
static int read_until(const struct io_file *file, int descriptor, uint64_t position, void *data,
                      size_t length, size_t *done)
{
    uint8_t *at = data;
    *done = 0;
    while (*done < length && !(file->is_aligned && *done % IO_MEDIUM_ALIGNMENT != 0)) {
        ssize_t got = pread(descriptor, at + *done, length - *done, (off_t)(position + *done));
        if (got < 0 && errno == EINTR) {
            continue;
        }
        if (got < 0) {
            return -errno;
        }
        if (got == 0) {
            break;
        }
        *done += (size_t)got;
    }
    return 0;
}

/* Reads from the page cache what is there; the rest comes into it and is let go again. */
static int read_leaving_page_cache(const struct io_file *file, uint64_t position, void *data,
                                   size_t length, size_t *done)
{
    int result = io_file_read_cached(file, position, data, length, done);
    if (result != 0 || *done == length) {
        return result;
    }
    size_t cached = *done / IO_MEDIUM_ALIGNMENT * IO_MEDIUM_ALIGNMENT;
    (void)posix_fadvise(file->descriptor, 0, 0, POSIX_FADV_RANDOM); /* no reading ahead */
    result = read_until(file, file->descriptor, position, data, length, done);
    (void)posix_fadvise(file->descriptor, (off_t)(position + cached), (off_t)(length - cached),
                        POSIX_FADV_DONTNEED);
    return result;
}

int io_file_read(const struct io_file *file, uint64_t position, void *data, size_t length,
                 size_t *done)
{
    require(!file->is_aligned || (position | length | (uintptr_t)data) % IO_MEDIUM_ALIGNMENT == 0);
    if (file->leaves_page_cache) {
        return read_leaving_page_cache(file, position, data, length, done);
    }
    *done = 0;
    int descriptor = io_file_borrow(file);
    if (descriptor < 0) {
        return descriptor;
    }
    int result = read_until(file, descriptor, position, data, length, done);
    io_file_return(file);
    return result;
}

/* A file system that cannot say what it has cached (EOPNOTSUPP) counts as having nothing cached. */
static int read_cached(int descriptor, uint64_t position, void *data, size_t length, size_t *done)
{
    uint8_t *at = data;
    *done = 0;
    while (*done < length) {
        struct iovec vector = {at + *done, length - *done};
        ssize_t got = preadv2(descriptor, &vector, 1, (off_t)(position + *done), RWF_NOWAIT);
        if (got < 0 && errno == EINTR) {
            continue;
        }
        if (got < 0 && errno != EAGAIN && errno != EOPNOTSUPP) {
            return -errno;
        }
        if (got <= 0) {
            break;
        }
        *done += (size_t)got;
    }
    return 0;
}

/* Opens a closed file, because one fetch may need more files at once than the pool keeps open. */
int io_file_read_cached(const struct io_file *file, uint64_t position, void *data, size_t length,
                        size_t *done)
{
    int descriptor = borrow(file, IO_BORROW_CACHED);
    if (descriptor < 0) {
        *done = 0;
        return 0;
    }
    int result = read_cached(descriptor, position, data, length, done);
    io_file_return(file);
    return result;
}

int io_file_write(struct io_file *file, uint64_t position, const void *data, size_t length)
{
    struct buf_slice slice = {NULL, data, length};
    return io_file_write_slices(file, position, &slice, 1);
}

/* Where a gathered write goes on: the slice and the bytes of it that are already written. */
struct file_cursor {
    const struct buf_slice *slices;
    uint32_t slice_count;
    uint32_t at;
    size_t offset;
};

static int file_gather(const struct file_cursor *cursor, struct iovec *vectors)
{
    int count = 0;
    size_t offset = cursor->offset;
    for (uint32_t i = cursor->at; i < cursor->slice_count && count < FILE_GATHER; i++) {
        const struct buf_slice *slice = &cursor->slices[i];
        if (slice->length_bytes > offset) {
            vectors[count].iov_base = (void *)(slice->data + offset);
            vectors[count].iov_len = slice->length_bytes - offset;
            count++;
        }
        offset = 0;
    }
    return count;
}

static void file_advance(struct file_cursor *cursor, size_t written)
{
    while (written > 0) {
        ensure(cursor->at < cursor->slice_count);
        size_t left = cursor->slices[cursor->at].length_bytes - cursor->offset;
        if (written < left) {
            cursor->offset += written;
            return;
        }
        written -= left;
        cursor->at++;
        cursor->offset = 0;
    }
}

static int write_slices(int descriptor, uint64_t position, const struct buf_slice *slices,
                        uint32_t slice_count)
{
    struct file_cursor cursor = {slices, slice_count, 0, 0};
    struct iovec vectors[FILE_GATHER];
    int count = file_gather(&cursor, vectors);
    while (count > 0) {
        ssize_t written = pwritev(descriptor, vectors, count, (off_t)position);
        if (written == 0) {
            errno = EIO;
        }
        if (written == 0 || (written < 0 && errno != EINTR)) {
            return file_failed(descriptor, "writing");
        }
        if (written > 0) {
            position += (uint64_t)written;
            file_advance(&cursor, (size_t)written);
        }
        count = file_gather(&cursor, vectors);
    }
    return 0;
}

int io_file_write_slices(struct io_file *file, uint64_t position, const struct buf_slice *slices,
                         uint32_t slice_count)
{
    int descriptor = borrow(file, IO_BORROW_WAITING);
    if (descriptor < 0) {
        return descriptor;
    }
    return return_changed(file, write_slices(descriptor, position, slices, slice_count));
}

int io_file_truncate(struct io_file *file, uint64_t size)
{
    int descriptor = borrow(file, IO_BORROW_WAITING);
    if (descriptor < 0) {
        return descriptor;
    }
    int result = 0;
    do {
        result = ftruncate(descriptor, (off_t)size);
    } while (result != 0 && errno == EINTR);
    return return_changed(file, result == 0 ? 0 : file_failed(descriptor, "truncating"));
}

/* fdatasync writes the file's size as well when that is needed to read the data back.  It is not
 * repeated after EINTR either: a sync is asked once. */
static int sync_descriptor(struct io_file *file, int descriptor)
{
    (void)file;
    return fdatasync(descriptor) == 0 ? 0 : file_failed(descriptor, "syncing");
}

int io_file_sync(struct io_file *file)
{
    pthread_mutex_lock(&file->sync_mutex);
    if (file->sync_error == 0) {
        file->sync_error = file->entry != NULL ? io_pool_sync(file->entry, sync_descriptor, file)
                                               : sync_descriptor(file, file->descriptor);
    }
    int result = file->sync_error;
    pthread_mutex_unlock(&file->sync_mutex);
    return result;
}

int io_file_sync_uncovered(struct io_file *file)
{
    if (file->entry == NULL || !io_pool_covers(file->entry)) {
        return io_file_sync(file);
    }
    pthread_mutex_lock(&file->sync_mutex);
    int result = file->sync_error;
    pthread_mutex_unlock(&file->sync_mutex);
    return result;
}
